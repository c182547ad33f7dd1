import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { changeOutOfBand } from "../../../simulator/control/control-server";
import { changeFactory } from "../../../simulator/cluster/factory/releases";
import { type CommandOutcome, fail, succeed } from "./support/engine";
import { mutationsOf, openFixture, runningOn, type Fixture } from "./support/fixture";

describe("engine: a multi-hop upgrade", function () {
  let fixture: Fixture;
  const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const planFile = (): string => join(fixture.engine.directory, "plan.json");
  const run = (...argv: readonly string[]): Promise<CommandOutcome> =>
    fixture.engine.run("dev", ...argv);

  before(async () => {
    fixture = await openFixture({
      sim: { controlPlanes: 1, workers: 1, talosVersion: "1.11.6", kubernetesVersion: "1.34.1" },
      engine: { environment: { PULUMI_EXPERIMENTAL: "true" } },
    });
    changeFactory(fixture.simulator.sim, { published: ["1.12.90"] });
    await fixture.openStack("dev");
    succeed(await run("up", "--yes", "--skip-preview"));
    fixture.configure(request);
  });

  after(() => {
    fixture.close();
  });

  it("shows every hop with its reason, and no time of day", async () => {
    const plan = await fixture.plan();
    assert.deepEqual(
      plan.filter((line) => line.startsWith("hop ")).map((line) => line.replace(/, ~.*$/, "")),
      [
        "hop 1 of 3: Talos 1.11.6 → 1.12.90 (Talos 1.11 accepts Kubernetes only up to 1.34)",
        "hop 2 of 3: Kubernetes 1.34.1 → 1.35.1 with 1 kubelet (the requested version)",
        "hop 3 of 3: Talos 1.12.90 → 1.13.0 with kubelet 1.35.1 (the requested version)",
      ],
    );
    assert.ok(plan.every((line) => !/\d{2}:\d{2}|20\d\d-/.test(line)));
    assert.deepEqual(mutationsOf(fixture), []);
  });

  it("refuses an outdated saved plan before any change", async () => {
    succeed(await run("preview", "--save-plan", planFile()));
    assert.match(readFileSync(planFile(), "utf8"), /hop 1 of 3/);
    changeOutOfBand(fixture.simulator.sim, { node: "demo-worker-1", talosVersion: "1.12.90" });
    const output = fail(await run("up", "--yes", "--skip-preview", "--plan", planFile()));
    assert.match(output, /violates plan/);
    assert.deepEqual(mutationsOf(fixture), []);
    rmSync(planFile());
  });

  it("completes with one backup, from a saved plan that a new patch release does not change", async () => {
    succeed(await run("preview", "--save-plan", planFile()));
    changeFactory(fixture.simulator.sim, { published: ["1.12.91"] });
    const { output } = succeed(await run("up", "--yes", "--skip-preview", "--plan", planFile()));
    assert.match(output, /Hop 3 of 3: Talos 1\.12\.90 → 1\.13\.0/i);
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.35.1",
      "demo-worker-1 1.13.0 1.35.1",
    ]);
    const snapshots = fixture.simulator.sim.log.filter(({ action }) => action === "etcd-snapshot");
    assert.equal(snapshots.length, 1);
    succeed(await run("preview", "--expect-no-changes"));
  });

  it("stores the measured durations for the next estimate", async () => {
    const { lastUpgrade } = await fixture.engine.outputs("dev");
    const { durations } = lastUpgrade as { durations: Record<string, number> };
    // A Kubernetes hop that leaves kubelets to Talos is no measure of a whole one.
    const kinds = ["controlPlaneNodeMs", "workerMs"];
    assert.deepEqual(Object.keys(durations).toSorted(), kinds);
    const backups = join(fixture.engine.directory, "backups");
    const file = join(
      backups,
      readdirSync(backups).find((name) => name.startsWith("durations-")) ?? "",
    );
    assert.deepEqual(JSON.parse(readFileSync(file, "utf8")), durations);
  });
});
