import assert from "node:assert/strict";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import {
  application,
  labelNode,
  recordWaves,
  talosPatch,
  waveCluster,
  widest,
  workersOf,
} from "./wave-cluster";

const parallel = { ...talosPatch, workers: { parallel: 3 } };

describe("a worker joins others", () => {
  it("only if the pods of all of them fit on the remaining nodes", async () => {
    // Each worker has room for three of the seven pods, so three of five workers cannot be down.
    const stack = await waveCluster({ workers: 5, hasApps: false });
    installObjects(stack.sim, [application("Deployment", "web", { cpu: "1200m", replicas: 7 })]);
    const record = recordWaves(stack);
    assert.equal((await stack.up(parallel)).code, "done");
    assert.equal(widest(record), 2);
    assert.ok(record.longestPendingMs < 10_000, `${record.longestPendingMs} ms`);
  });

  it("as soon as their replicas that cannot be surged are ready again", async () => {
    const stack = await waveCluster({ workers: 5, isRecreated: true });
    const record = recordWaves(stack);
    assert.equal((await stack.up(parallel)).code, "done");
    assert.ok(widest(record) > 1);
    assert.deepEqual(record.startedDuringPause, []);
  });

  it("only if they share no StatefulSet", async () => {
    const stack = await waveCluster({ workers: 3, hasApps: false });
    installObjects(stack.sim, [application("StatefulSet", "queue", { replicas: 3 })]);
    const record = recordWaves(stack);
    assert.equal((await stack.up(parallel)).code, "done");
    assert.equal(widest(record), 1);
  });

  it("only if their zone keeps a worker", async () => {
    const stack = await waveCluster({ workers: 3 });
    for (const name of workersOf(stack).slice(1))
      labelNode(stack, name, { "topology.kubernetes.io/zone": "east" });
    const record = recordWaves(stack);
    assert.equal((await stack.up(parallel)).code, "done");
    assert.equal(widest(record), 1);
  });

  it("only if a DaemonSet keeps a node", async () => {
    const stack = await waveCluster({ workers: 3, hasApps: false });
    for (const name of workersOf(stack).slice(1)) labelNode(stack, name, { edge: "true" });
    const pod = { nodeSelector: { edge: "true" } };
    installObjects(stack.sim, [application("DaemonSet", "ingress", { pod })]);
    const record = recordWaves(stack);
    assert.equal((await stack.up(parallel)).code, "done");
    assert.equal(widest(record), 1);
  });

  it("by default only within their zone, also if their names alternate between zones", async () => {
    const stack = await waveCluster({ workers: 9, hasApps: false });
    const zoneOf = (name: string): number => workersOf(stack).indexOf(name) % 3;
    for (const name of workersOf(stack))
      labelNode(stack, name, { "topology.kubernetes.io/zone": `zone-${zoneOf(name)}` });
    const record = recordWaves(stack);
    assert.equal((await stack.up({ ...talosPatch, workers: {} })).code, "done");
    assert.equal(widest(record), 2);
    for (const wave of record.waves) assert.equal(new Set(wave.map(zoneOf)).size, 1, wave.join());
  });
});
