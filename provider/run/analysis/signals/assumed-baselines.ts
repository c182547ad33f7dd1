import { type Change, toChange } from "../../../model/changes/hop-changes";
import { getOrCreate } from "../../../model/memoize";
import type { Node } from "../../../model/node";
import { controlPlaneOf } from "../../../model/snapshot";
import type { NodeBaseline } from "../../../model/unresolved";
import { probeWorkload } from "../../../model/probe-pod";
import { unrecordedNodes } from "../../job/hop/changed-nodes";
import { clusterNow } from "../../job/cluster-time";
import { jobCache, type RunState } from "../../job/run-state";

/** A comparison is remembered by the identity of its baseline. */
const assumed = jobCache(() => new Map<string, NodeBaseline>());

/**
 * Adds the nodes whose entry is lost, and gives each that lacks a baseline one in which a new pod was reachable. A node
 * must not pass only because nothing says that its pod network has worked.
 */
export function withAssumedBaselines(run: RunState, changed: readonly Change[]): readonly Change[] {
  const hop = run.hopRecord.current;
  if (hop?.kind !== "talos" || run.snapshot.nodes.length === 1) return changed;
  const entries = new Map(changed.map((each) => [each.node, each]));
  const unrecorded = new Set(unrecordedNodes(run));
  const { from = hop.from ?? hop.to, image = "" } = run.changes.own[0] ?? {};
  for (const node of run.snapshot.nodes) {
    const { name, role, systemUuid, nodeId } = node;
    const isControlPlane = role === "controlplane";
    const entry = unrecorded.has(name)
      ? toChange({ node: name, isControlPlane, from, image, systemUuid, nodeId }, hop)
      : entries.get(name);
    if (entry === undefined || entries.get(name)?.before !== undefined) continue;
    const before = getOrCreate(assumed(run), name, () => assumeBaseline(run, node));
    entries.set(name, { ...entry, before });
  }
  return [...entries.values()];
}

function assumeBaseline(run: RunState, { name, role }: Node): NodeBaseline {
  const others = controlPlaneOf(run.snapshot).filter((node) => node.name !== name);
  // The endpoint may lead to a control-plane node's own API server.
  const servers = role === "worker" ? [""] : others.map((node) => node.name);
  const network = { servers, peers: [], templates: [probeWorkload] };
  return { at: clusterNow(run), bootId: "", network };
}
