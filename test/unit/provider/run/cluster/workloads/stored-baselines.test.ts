import assert from "node:assert/strict";
import {
  baselineAnnotation,
  type WorkloadBaseline,
} from "../../../../../../provider/model/fallback";
import {
  clearBaselines,
  storeBaselines,
  storeBeforeEviction,
} from "../../../../../../provider/run/cluster/workloads/stored-baselines";
import { recordBaseline } from "../../../../../../provider/run/cluster/workloads/workload-baseline";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { simulate } from "../../../../../simulation/simulate";

const [holder, node, other] = ["demo-control-plane-1", "demo-worker-1", "demo-worker-2"];
const database = "StatefulSet data/db";

async function begin() {
  const simulation = simulate({ sim: { controlPlanes: 1, workers: 2, workloads: [] } });
  const { sim, settle } = simulation;
  const engine = simulation.start();
  const run = await engine.begin();
  await settle(recordBaseline(run, [holder, node, other]));
  const drain = (name: string, ready: WorkloadBaseline["ready"]): Promise<void> => {
    run.progress.workloadBaselines.set(name, { ready, resources: {} });
    return storeBeforeEviction(run, name);
  };
  const annotated = (): string[] =>
    sim.kubernetes
      .list("Node")
      .flatMap(({ metadata }) => (metadata.annotations?.[baselineAnnotation] ? metadata.name : []));
  /** How many ready members of the database the next run expects, for each node that has a number. */
  const expected = async (): Promise<Record<string, number>> => {
    const next = await simulation.start().begin();
    await settle(recordBaseline(next, [holder, node, other]));
    const entries = [...next.progress.workloadBaselines].flatMap(([name, { ready }]) =>
      ready[database] === undefined ? [] : [[name, ready[database]] as const],
    );
    return Object.fromEntries(entries);
  };
  return { sim, settle, run, drain, annotated, expected, lines: engine.ports.reporter.lines };
}

type Cluster = Awaited<ReturnType<typeof begin>>;

describe("stored baselines", () => {
  const rows: readonly (readonly [string, (cluster: Cluster) => unknown, object])[] = [
    ["the Node stays", () => undefined, { [node]: 3 }],
    [
      "the Node is deleted",
      ({ sim }) => armFault(sim, { kind: "operator-removes-worker", node }),
      { [holder]: 3 },
    ],
    [
      "the Node is replaced under its name",
      ({ sim }) => armFault(sim, { kind: "operator-replaces-worker", node }),
      { [holder]: 3 },
    ],
    [
      "a user removes the Node's annotation",
      ({ run, settle }) =>
        settle(run.ports.kubernetes.annotateNode(node, { [baselineAnnotation]: null })),
      {},
    ],
    [
      "another node recovers, and the Node is deleted",
      async ({ sim, run, settle, drain }) => {
        await settle(drain(other, { "StatefulSet data/queue": 2 }));
        await settle(clearBaselines(run, [other, holder]));
        armFault(sim, { kind: "operator-removes-worker", node });
      },
      { [holder]: 3 },
    ],
  ];
  for (const [title, happen, expected] of rows)
    it(`are ${Object.keys(expected).length > 0 ? "" : "not "}expected by the next run if ${title}`, async () => {
      const cluster = await begin();
      await cluster.settle(cluster.drain(node, { [database]: 3, "Deployment a/web": 2 }));
      await happen(cluster);
      assert.deepEqual(await cluster.expected(), expected);
    });

  it("are not written before the eviction of stateless pods, and leave nothing behind", async () => {
    const { run, settle, drain, annotated } = await begin();
    await settle(drain(node, { "Deployment a/web": 2, "DaemonSet a/agent": 1 }));
    assert.deepEqual(annotated(), []);
    await settle(Promise.all([drain(node, { [database]: 3 }), drain(other, { [database]: 3 })]));
    assert.deepEqual(annotated(), [holder, node, other]);
    await settle(clearBaselines(run, [node, other]));
    assert.deepEqual(annotated(), []);
  });

  it("lose stateless workloads first, with a warning, if they are too large", async () => {
    const { run, settle, expected, lines } = await begin();
    const many = Array.from({ length: 20_000 }, (_, at) => [`Deployment a/web-${at}`, 1] as const);
    const ready = { ...Object.fromEntries(many), [database]: 3 };
    run.progress.workloadBaselines.set(node, { ready, resources: {} });
    await settle(storeBaselines(run, [node]));
    assert.deepEqual(await expected(), { [node]: 3 });
    assert.equal(lines.filter(({ kind }) => kind === "warn").length, 1);
  });
});
