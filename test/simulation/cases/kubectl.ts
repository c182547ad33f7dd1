import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { actAs } from "../../../simulator/cluster/record";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { mergePatch } from "../../../simulator/kubernetes-api/patches";
import { paste } from "../../support/paste";

const kinds: Readonly<Record<string, string>> = {
  node: "Node",
  nodes: "Node",
  pod: "Pod",
  daemonset: "DaemonSet",
  "settings.longhorn.io": "Setting",
  "clusters.postgresql.cnpg.io": "Cluster",
};

const options = {
  namespace: { type: "string", short: "n" },
  patch: { type: "string", short: "p" },
  type: { type: "string" },
  overwrite: { type: "boolean" },
  kubeconfig: { type: "string" },
} as const;

/** Pastes a screen into a shell, and applies its kubectl commands to the cluster. Returns how many changed an object. */
export function pasteKubectl(sim: SimulatedCluster, screen: string): number {
  const calls = paste(screen).filter(
    ([tool, verb = ""]) => tool === "kubectl" && !["get", "describe"].includes(verb),
  );
  for (const [, ...args] of calls) runKubectl(sim, args);
  return calls.length;
}

function runKubectl(sim: SimulatedCluster, args: string[]): void {
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const [verb = "", ...words] = positionals;
  const [resource = "", ...rest] = verb === "uncordon" ? ["node", ...words] : words;
  const kind = kinds[resource] ?? assert.fail(`Unknown resource: ${resource}`);
  const changes = rest.filter((word) => /=|-$/.test(word));
  for (const name of rest.filter((word) => !changes.includes(word))) {
    const live =
      sim.kubernetes.get(kind, values.namespace, name) ?? assert.fail(`No ${kind} ${name}`);
    const patch: unknown =
      verb === "patch" ? JSON.parse(values.patch ?? "") : patchOf(verb, changes, live);
    assert.equal(values.type, verb === "patch" ? "merge" : undefined);
    actAs(sim, "operator", () =>
      sim.kubernetes.update(mergePatch(live, patch) as KubernetesObject),
    );
  }
}

function patchOf(verb: string, changes: readonly string[], live: KubernetesObject): object {
  const entries = changes.map((each) =>
    each.includes("=") ? each.split(/=(.*)/) : [each.slice(0, -1), null],
  );
  const metadata = Object.fromEntries(entries) as object;
  if (verb === "label") return { metadata: { labels: metadata } };
  if (verb === "annotate") return { metadata: { annotations: metadata } };
  if (verb === "uncordon") return { spec: { unschedulable: null } };
  assert.equal(verb, "taint");
  const { taints = [] } = live.spec as { taints?: readonly Record<"key" | "effect", string>[] };
  return {
    spec: { taints: taints.filter(({ key, effect }) => !(`${key}:${effect}` in metadata)) },
  };
}
