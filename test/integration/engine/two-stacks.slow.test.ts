import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { parseManifest } from "../../../provider/backup/manifest";
import type { LastUpgrade, UpgradeReport } from "../../../provider/model/state";
import { armFault } from "../../../simulator/cluster/faults";
import { findPulumi } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { runProgram } from "../../unit/cli/run-program";
import { fail, succeed } from "./support/engine";
import { openFixture, type Fixture, whenLogged } from "./support/fixture";

describe("engine: two stacks share a backup directory and run at the same time", () => {
  const dir = join(projectRoot(), "scratch", "engine", randomUUID());
  const directory = join(dir, "backups");
  const fixtures = new Map<string, Fixture>();

  const fixtureOf = (stack: string): Fixture => fixtures.get(stack) ?? assert.fail(stack);
  const up = (stack: string) =>
    fixtureOf(stack).engine.start(stack, "up", "--yes", "--skip-preview");

  async function report(stack: string) {
    const env = {
      PATH: [(await findPulumi()).directory, process.env["PATH"]].join(delimiter),
      PULUMI_BACKEND_URL: `file://${join(dir, "state")}`,
      PULUMI_HOME: join(dir, "home"),
      PULUMI_CONFIG_PASSPHRASE: "",
    };
    const options = { cwd: join(dir, "config"), env };
    const words = ["report", "--stack", stack, "--directory", directory, "--json"];
    const { exitCode, stdout, stderr } = await runProgram(options, ...words);
    assert.notEqual(exitCode, 1, stderr);
    return { exitCode, ...(JSON.parse(stdout) as UpgradeReport) };
  }

  before(async () => {
    // Both clusters are called demo.
    for (const [stack, seed, workers] of [
      ["prod", 1, 2],
      ["test", 2, 1],
    ] as const) {
      const sim = { seed, workers, talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
      const fixture = await openFixture({ sim, engine: { directory: dir } });
      fixtures.set(stack, fixture);
      await fixture.openStack(stack);
      fixture.engine.configure(stack, { ...fixture.settings, talosVersion: "1.13.0" });
    }
  });

  after(() => {
    for (const fixture of fixtures.values()) fixture.close();
  });

  it("reports each stack's own upgrade", async () => {
    const fault = { kind: "node-stays-down", node: "demo-worker-1" } as const;
    const letBoot = armFault(fixtureOf("prod").simulator.sim, fault);
    const [prod, test] = [up("prod"), up("test")];
    const stopping = prod.waitForOutput(/Stopping: /);
    await whenLogged(
      fixtureOf("prod"),
      ({ node, action }) => node === "demo-worker-1" && action === "down",
    );
    prod.signal("SIGINT");
    await stopping;
    letBoot();
    fail(await prod.ended);
    succeed(await test.ended);
    const reports = [await report("prod"), await report("test")];
    assert.deepEqual(
      reports.map(({ exitCode, nodes }) => [exitCode, nodes.length]),
      [
        [2, 3],
        [0, 2],
      ],
    );
    for (const { clusterUid } of reports)
      for (const name of [`durations-${clusterUid}.json`, `talosctl-${clusterUid}.log`])
        assert.ok(readdirSync(directory).includes(name), name);
  });

  it("resumes one without touching the other, and names the backup from before the upgrade", async () => {
    const untouched = await report("test");
    succeed(await up("prod").ended);
    assert.deepEqual(await report("test"), untouched);
    const { exitCode, runs, backups = [] } = await report("prod");
    assert.deepEqual([exitCode, runs.length], [0, 2]);
    const { lastUpgrade } = await fixtureOf("prod").engine.outputs("prod");
    assert.deepEqual((lastUpgrade as LastUpgrade).backups, backups);
    const described = backups.map(({ path, beforeUpgrade }) => {
      const manifest = parseManifest(
        readFileSync(path.replace(/snapshot\.age$/, "manifest.json"), "utf8"),
      );
      return [beforeUpgrade, manifest?.upgrade, manifest?.highestVersions?.talos];
    });
    assert.deepEqual(described, [
      [true, "before", undefined],
      [false, "resumed", "1.13.0"],
    ]);
  });
});
