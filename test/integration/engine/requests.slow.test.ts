import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import type { LastUpgrade } from "../../../provider/model/state";
import { findEtcd, findEtcdutl } from "../../../scripts/find-tools";
import { clusterIn } from "./support/engine";
import { mutationsOf, openFixture, runningOn, type Fixture } from "./support/fixture";

describe("engine: upgradeType", function () {
  let fixture: Fixture;
  const backups = () =>
    fixture.simulator.sim.log.filter(({ action }) => action === "etcd-snapshot");

  before(async () => {
    const environment = {
      PULUMI_TALOS_UPGRADE_ETCD: await findEtcd(),
      PULUMI_TALOS_UPGRADE_ETCDUTL: await findEtcdutl(),
    };
    fixture = await openFixture({
      checker: { controlPlaneMayStop: true },
      engine: { environment },
    });
    await fixture.openStack("dev");
  });

  after(() => {
    fixture.close();
  });

  it("k8s upgrades only Kubernetes, and needs no Talos version", async () => {
    const request = { talosVersion: undefined, kubernetesVersion: "1.35.1" };
    fixture.configure({ ...request, upgradeType: "k8s" });
    await fixture.succeeds("up");
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.12.0 1.35.1",
      "demo-worker-1 1.12.0 1.35.1",
    ]);
    assert.equal(backups().length, 1);
    assert.ok(!mutationsOf(fixture).some(({ action }) => action === "upgrade"));
  });

  it("os upgrades only Talos, and needs no Kubernetes version", async () => {
    const backup = { ...(fixture.settings["backup"] as object), proof: "restore" };
    const request = { talosVersion: "1.13.0", kubernetesVersion: undefined };
    fixture.configure({ ...request, upgradeType: "os", backup });
    await fixture.succeeds("up");
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.35.1",
      "demo-worker-1 1.13.0 1.35.1",
    ]);
    assert.equal(backups().length, 2);
    const { lastUpgrade } = await fixture.engine.outputs("dev");
    const taken = (lastUpgrade as LastUpgrade).backup;
    assert.ok(taken?.proof === "restore" && (taken.keys ?? 0) > 0, JSON.stringify(taken));
    const dir = (backup as unknown as { readonly directory: string }).directory;
    assert.deepEqual(
      readdirSync(dir).filter(
        (name) =>
          !/^\.gitignore$|^talosctl.*\.log$|\.snapshot\.age$|\.machine-configuration\.yaml\.age$|\.json$/.test(
            name,
          ),
      ),
      [],
    );
    assert.deepEqual(fixture.simulator.sim.violations, []);
  });

  it("both finds nothing left to do", async () => {
    const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", upgradeType: "both" };
    fixture.configure(request);
    await fixture.succeeds("preview --expect-no-changes");
  });
});

describe("engine: a schematic given as a customization", function () {
  let fixture: Fixture;
  const extensions = ["siderolabs/iscsi-tools", "siderolabs/util-linux-tools", "siderolabs/zfs"];
  const schematic = {
    customization: { systemExtensions: { officialExtensions: extensions } },
  };

  before(async () => {
    fixture = await openFixture({ sim: { controlPlanes: 1, workers: 0 } });
    await fixture.openStack("dev");
    await fixture.succeeds("up");
  });

  after(() => {
    fixture.close();
  });

  it("shows the added extension and the new schematic in a preview, without creating it", async () => {
    fixture.configure({ schematic });
    const digest = await fixture.engine.preview("dev");
    const plan = clusterIn(digest).newState?.inputs?.["plan"] as readonly string[];
    assert.ok(
      plan.some((line) => /zfs/.test(line)),
      plan.join("\n"),
    );
    const messages = (digest.diagnostics ?? []).map(({ message }) => message).join("\n");
    assert.match(messages, /\(schematic-new\)/);
    assert.deepEqual(mutationsOf(fixture), []);
    assert.ok(!fixture.simulator.sim.log.some(({ action }) => action === "schematic-created"));
  });

  it("is applied like any other upgrade", async () => {
    await fixture.succeeds("up");
    const [node] = [...fixture.simulator.sim.nodes.values()];
    assert.equal(node?.running.talosVersion, "1.12.0");
    assert.deepEqual(node.running.extensions.map(({ name }) => name).toSorted(), [
      "iscsi-tools",
      "util-linux-tools",
      "zfs",
    ]);
    await fixture.succeeds("preview --expect-no-changes");
  });

  it("refuses one that would lose an extension, with both lists", async () => {
    const fewer = extensions.filter((name) => !name.endsWith("zfs"));
    fixture.configure({
      schematic: { customization: { systemExtensions: { officialExtensions: fewer } } },
    });
    const output = await fixture.fails("preview");
    assert.match(output, /EXTENSIONS_WOULD_BE_LOST/);
    assert.match(output, /zfs/);
    assert.match(output, /generic-image/);
  });
});

/** A daily window of four hours that opens in this many hours. */
function windowIn(hours: number): object {
  const at = (after: number): string =>
    new Date(Date.now() + after * 3_600_000).toISOString().slice(11, 16);
  return { start: at(hours), end: at(hours + 4) };
}

describe("engine: maintenance windows", function () {
  let fixture: Fixture;
  const request = (...maintenanceWindows: readonly object[]) => {
    fixture.configure({ talosVersion: "1.12.4", maintenanceWindows });
  };

  before(async () => {
    fixture = await openFixture();
    await fixture.openStack("dev");
    await fixture.succeeds("up");
  });

  after(() => {
    fixture.close();
  });

  it("refuse an upgrade while none is open, before anything is touched", async () => {
    request(windowIn(10));
    const output = await fixture.fails("up");
    assert.match(output, /No maintenance window is open until \w{3} \d\d:\d\d \(UTC\)/);
    assert.match(output, /Changed so far: nothing\.[^]*Code: RUN_STOPPED/);
    assert.deepEqual(mutationsOf(fixture), []);
    assert.match(fixture.engine.state("dev"), /demo-control-plane-1/);
  });

  it("allow the same upgrade while one is open", async () => {
    request(windowIn(10), windowIn(-1));
    await fixture.succeeds("up");
    for (const { name, running } of fixture.simulator.sim.nodes.values()) {
      assert.equal(running.talosVersion, "1.12.4", name);
    }
  });
});
