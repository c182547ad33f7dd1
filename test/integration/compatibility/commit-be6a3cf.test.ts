import assert from "node:assert/strict";
import { baseOfEvidence, isBackupFile } from "../../../provider/backup/file-names";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { cordonedNodes, nodeAnnotations } from "../../simulation/node-objects";
import { talosconfig } from "../../simulation/runner/fixture";
import type { StackState } from "../../simulation/runner/pulumi";
import { runScenario, type ScenarioName, versions, worker } from "./interrupted-runs";
import { fileOf } from "./stored-stack";

type StoredObject = Pick<KubernetesObject, "metadata" | "spec">;

interface Stored {
  readonly bootIds: Readonly<Record<string, readonly string[]>>;
  readonly state: StackState;
  readonly lease: StoredObject;
  readonly nodes: readonly StoredObject[];
  /** The detached pods. */
  readonly pods: readonly StoredObject[];
  /** File names. */
  readonly evidence: readonly string[];
}

const hourMs = 3_600_000;
const detached = "talos-upgrade.pulumi.com/detached";

/** Today's package brings the machines to the same point. All that it has stored is then replaced by the fixture. */
async function restore(name: ScenarioName) {
  const stack = await runScenario(name);
  const { sim } = stack;
  const { store } = internalsOf(sim);
  const text = fileOf(`commit-be6a3cf/${name}`);
  const old = JSON.parse(text) as Stored;
  const pod = store
    .peekAll("Pod")
    .find(({ metadata }) => detachedPods(sim).includes(metadata.name));
  // The simulator may generate other identifiers than it did then.
  const pairs = (before: unknown, now: unknown) =>
    [before].flat().map((id, at) => [id, [now].flat()[at]] as const);
  const identifiers = new Map([
    ...pairs(old.state.id, stack.state.id),
    ...pairs(old.state.outputs["systemUuids"], stack.state.outputs["systemUuids"]),
    ...Object.entries(old.bootIds).flatMap(([node, ids]) => pairs(ids, stack.bootIds[node])),
    ...pairs(old.pods[0]?.metadata.annotations?.[detached], pod?.metadata.annotations?.[detached]),
    ['"removed"', JSON.stringify(await talosconfig())],
  ]);
  const stored = JSON.parse(
    text.replace(/[\da-f-]{36}|\b[\da-f]{10}\b|"removed"/g, (id) =>
      String(identifiers.get(id) ?? id),
    ),
  ) as Stored;

  const overwrite = (object: KubernetesObject | undefined, { metadata, spec }: StoredObject) => {
    assert.ok(object, `${metadata.name} does not exist`);
    const { labels = {}, annotations = {} } = metadata;
    const replaced = { ...object.metadata, labels, annotations };
    store.write({ ...object, metadata: replaced, spec: spec ?? object.spec });
  };
  overwrite(store.peek("Lease", "kube-system", stored.lease.metadata.name), stored.lease);
  for (const node of stored.nodes)
    overwrite(store.peek("Node", undefined, node.metadata.name), node);
  for (const each of stored.pods) overwrite(pod, each);
  Object.assign(stack.state, stored.state);
  stack.messages.length = 0;
  const start = sim.log.length;
  return {
    ...stack,
    stored,
    nextJob: async (...request: Parameters<typeof stack.up>) => {
      await stack.wait(hourMs);
      return (await stack.up(...request)).code;
    },
    /** What has happened to machines since. */
    changes: () =>
      sim.log
        .slice(start)
        .map(({ action }) => action)
        .filter((action) => ["installed", "down", "rollback"].includes(action)),
    slots: () => {
      const { running, fallback } = sim.nodes.get(worker) ?? assert.fail();
      return [running.talosVersion, fallback?.talosVersion];
    },
  };
}

/**
 * Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed.
 * The expected results are that package's own.
 */
describe("data stored by the package of commit be6a3cf", () => {
  it("finishes a pending installation with one reboot, and keeps the previous system", async () => {
    const { nextJob, changes, slots } = await restore("installation");
    assert.deepEqual([await nextJob(), await nextJob()], ["done", "same"]);
    assert.deepEqual(changes(), ["installed", "down"]);
    assert.deepEqual(slots(), ["1.13.4", "1.13.0"]);
  });

  it("finishes an open rollback without repeating it, and refuses that version", async () => {
    const { sim, nextJob, changes, slots } = await restore("open-rollback");
    assert.deepEqual([await nextJob(), await nextJob()], ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual(changes(), ["down"]);
    assert.deepEqual([slots()[0], cordonedNodes(sim)], ["1.13.0", []]);
  });

  it("keeps refusing a version that was rolled back, and sends that failure once", async () => {
    const { nextJob, changes, messages } = await restore("rolled-back");
    const refused = "NODE_FELL_BACK_BEFORE";
    assert.deepEqual([await nextJob(), await nextJob()], [refused, refused]);
    assert.deepEqual([changes(), messages.length], [[], 1]);
  });

  it("clears a detached pod, the load balancer label and the cordon of a killed drain", async () => {
    const { sim, stored, nextJob, changes } = await restore("drain");
    const label = "node.kubernetes.io/exclude-from-external-load-balancers";
    const labelOf = () => sim.kubernetes.get("Node", undefined, worker)?.metadata.labels?.[label];
    assert.deepEqual([stored.pods.length, labelOf()], [1, "pulumi-talos-upgrade"]);
    assert.deepEqual([await nextJob(versions), await nextJob(versions)], ["done", "same"]);
    assert.deepEqual([detachedPods(sim), cordonedNodes(sim), changes()], [[], [], []]);
    assert.deepEqual([labelOf(), nodeAnnotations(sim, worker)], [undefined, {}]);
  });

  it("counts a node's stored logs as part of their backup", () => {
    const [name = ""] = (JSON.parse(fileOf("commit-be6a3cf/rolled-back")) as Stored).evidence;
    assert.ok(isBackupFile(name));
    assert.equal(baseOfEvidence(name), "demo-7405-20260101T000002Z");
  });
});
