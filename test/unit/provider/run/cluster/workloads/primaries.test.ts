import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import { recordTimeline } from "../../../../../../provider/report/timeline";
import { locatePrimaries } from "../../../../../../provider/run/cluster/workloads/primaries";
import { runUpgrade } from "../../../../../../provider/run/run";
import {
  type CloudNativePgOptions,
  installCloudNativePg,
} from "../../../../../../simulator/cluster/add-ons/cloudnative-pg";
import { simulate, type Simulation } from "../../../../../simulation/simulate";

type Options = NonNullable<Parameters<typeof simulate>[0]>;

/** The primary starts on the first node that takes workloads. Kubernetes is up to date. */
async function withDatabase({ sim, request = {} }: Options, options: CloudNativePgOptions = {}) {
  const simulation = simulate({ sim: { kubernetesVersion: "1.35.1", ...sim }, request });
  installCloudNativePg(simulation.sim, options);
  await simulation.settle(simulation.start().ports.clock.sleep(60_000));
  return simulation;
}

async function upgrade({ start, settle }: Simulation) {
  const { upgrade: run } = start();
  const timeline = recordTimeline(run.ports.reporter, run.ports.clock);
  const ports = { ...run.ports, reporter: timeline.reporter };
  const result = await settle(runUpgrade({ ...run, ports }));
  assert.equal(result.kind === "failed" ? result.error.message : "", "");
  return timeline;
}

describe("an upgrade of nodes with a database", () => {
  const parallel = { workersParallel: { kind: "count", count: 3 } } as const;
  const cases: Record<string, Options> = {
    "on workers": { sim: { workers: 3 } },
    "on workers that are upgraded in parallel": { sim: { workers: 5 }, request: parallel },
    "on control-plane nodes": { sim: { workers: 0 } },
  };
  for (const [title, options] of Object.entries(cases))
    it(`switches the primary over once: ${title}`, async () => {
      const { switchovers } = await upgrade(await withDatabase(options));
      assert.deepEqual(switchovers.workloads, [{ name: "database/postgres", count: 1 }]);
    });

  for (const [switchoverMs, withoutPrimary] of [
    [20_000, 0],
    [600_000, 1],
  ] as const)
    it(`upgrades ${withoutPrimary} nodes during a switchover of ${switchoverMs / 1_000} s`, async () => {
      const simulation = await withDatabase({ sim: { workers: 3 } }, { switchoverMs });
      const { upgrade: run } = simulation.start();
      const { kubernetes, talosctl } = run.ports;
      let count = 0;
      const upgrade: typeof talosctl.upgrade = async (...args) => {
        const pods = await kubernetes.podsIn("database");
        if (pods.every(({ labels }) => labels["role"] !== "primary")) count += 1;
        return talosctl.upgrade(...args);
      };
      const ports = { ...run.ports, talosctl: { ...talosctl, upgrade } };
      const result = await simulation.settle(runUpgrade({ ...run, ports }));
      assert.notEqual(result.kind, "failed");
      assert.equal(count, withoutPrimary);
    });

  it("keeps the order of the groups", async () => {
    const workerGroups = ["kubernetes.io/hostname=demo-worker-1"];
    const simulation = await withDatabase({ sim: { workers: 3 }, request: { workerGroups } });
    const { tracks, switchovers } = await upgrade(simulation);
    assert.equal(tracks.find(({ name }) => name.includes("worker"))?.name, "demo-worker-1");
    assert.equal(switchovers.total, 2);
  });

  for (const [instances, expected] of [
    [1, true],
    [3, false],
  ] as const)
    it(`reports ${expected ? "the" : "no"} downtime of ${instances} instances`, async () => {
      const options = { instances, enablePDB: instances > 1 };
      const { tracks } = await upgrade(await withDatabase({ sim: { workers: 3 } }, options));
      assert.equal(
        tracks.some(({ name }) => name === "database/postgres"),
        expected,
      );
    });
});

describe("locatePrimaries", () => {
  it("finds none if the pods cannot be read", async () => {
    const simulation = await withDatabase({ sim: { workers: 3 } });
    const run = await simulation.start().begin();
    assert.deepEqual([...(await simulation.settle(locatePrimaries(run)))], [["demo-worker-1", 1]]);
    const podsIn = () => Promise.reject(new PortError({ kind: "unreachable", message: "down" }));
    const ports = { ...run.ports, kubernetes: { ...run.ports.kubernetes, podsIn } };
    assert.equal((await locatePrimaries({ ...run, ports })).size, 0);
  });
});
