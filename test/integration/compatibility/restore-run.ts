import assert from "node:assert/strict";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { talosconfig } from "../../simulation/runner/fixture";
import type { StackState } from "../../simulation/runner/pulumi";
import { runScenario, type ScenarioName, worker } from "./interrupted-runs";
import { fileOf } from "./stored-stack";

type StoredObject = Pick<KubernetesObject, "metadata" | "spec">;

export interface Stored {
  readonly bootIds: Readonly<Record<string, readonly string[]>>;
  readonly state: StackState;
  readonly lease: StoredObject;
  readonly nodes: readonly StoredObject[];
  /** The detached pods. */
  readonly pods: readonly StoredObject[];
  /** The DaemonSet of kube-proxy, if its rollout was paused. */
  readonly proxy?: StoredObject;
  /** What ran a new version of Kubernetes, for the scenarios that upgrade it. */
  readonly upgraded?: readonly string[];
  /** File names. */
  readonly evidence: readonly string[];
}

const hourMs = 3_600_000;
const detached = "talos-upgrade.pulumi.com/detached";

/** Today's package brings the machines to the same point. All that it has stored is then replaced by the fixture. */
export async function restoreRun(commit: string, name: ScenarioName) {
  const stack = await runScenario(name);
  const { sim } = stack;
  const { store } = internalsOf(sim);
  const text = fileOf(`commit-${commit}/${name}`);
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
  if (stored.proxy) overwrite(store.peek("DaemonSet", "kube-system", "kube-proxy"), stored.proxy);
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
