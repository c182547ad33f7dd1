import type { Hop, Plan, UpgradeKubernetes } from "../../model/plan";
import type { ProgressEvent } from "../../model/progress-event";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { ReportedNode } from "../../model/state";
import { approximately } from "./estimate";

type Hops = Pick<Plan, "hops">;

interface RunStart {
  readonly plan: Hops;
  readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  /** The nodes as the first run of this upgrade found them. */
  readonly found: readonly ReportedNode[];
  readonly estimate: (hop: Hop) => number;
  /** What the preflight checks have added to the plan's estimate. */
  readonly addedMs: number;
}

/** `2/5 done, ~4 min`, and its first part. */
export interface Overview {
  readonly text: string;
  readonly count: string;
}

export interface ProgressLine {
  /** Call with every new plan. */
  readonly onPlan: (plan: Hops) => Overview;
  /** Call when a part of a node has a new version. Undefined for Talos, which the next plan shows. */
  readonly onUpgraded: (
    event: Extract<ProgressEvent, { kind: "node-upgraded" }>,
  ) => Overview | undefined;
}

/**
 * Counts each reboot as one, and in a Kubernetes hop each node's control plane, each kubelet, and the hop's end. New
 * work raises the total, and a node that is rolled back no longer counts as done.
 */
export function progressLine(start: RunStart): ProgressLine {
  const versions = componentVersions(start.snapshot);
  const pendingIn = (hop: Hop): readonly string[] => {
    const { kind, to, changes } = hop;
    const components = kind === "kubernetes" ? pendingComponents(hop, versions) : [];
    const nodes = changes.map((change) => ("node" in change ? change.node : ""));
    return [...components, ...nodes].map((name) => `${kind} ${to} ${name}`);
  };
  const timeLeft = (hop: Hop): number => {
    const all = versions.size + 1 - deferredKubelets(hop).size;
    const share = hop.kind === "kubernetes" ? Math.min(1, pendingIn(hop).length / all) : 1;
    return start.estimate(hop) * share;
  };
  // The added time is spent in the turns of nodes: their reboots and their kubelets.
  const turnsIn = ({ hops }: Hops): number =>
    rebootsIn({ hops }) + hops.flatMap(pendingIn).filter((key) => key.includes(" kubelet ")).length;
  const turnsAtStart = Math.max(1, turnsIn(start.plan));
  let { plan } = start;
  let done = countCompleted(start);
  let before: ReadonlySet<string> = new Set();
  const seen = new Set<string>();
  const update = (): Overview => {
    const pending = plan.hops.flatMap(pendingIn);
    const left = pending.length;
    const undone = pending.filter((key) => seen.has(key) && !before.has(key)).length;
    const finished = Math.max(0, before.size + undone - left);
    done = Math.max(0, done + finished - undone);
    before = new Set(pending);
    for (const key of pending) seen.add(key);
    const count = `${done}/${done + left} done`;
    const addedMs = start.addedMs * Math.min(1, turnsIn(plan) / turnsAtStart);
    const ms = plan.hops.reduce((sum, hop) => sum + timeLeft(hop), addedMs);
    return { count, text: left === 0 ? count : `${count}, ${approximately(ms)}` };
  };
  return {
    onPlan: (next) => {
      plan = next;
      return update();
    },
    onUpgraded: (event) => {
      const name = `${event.component ?? ""} ${event.node}`;
      if (!versions.has(name)) return undefined;
      versions.set(name, event.version);
      return update();
    },
  };
}

/** A kubelet that changes with its node's Talos is a part of that reboot. */
function pendingComponents(hop: Hop, versions: ReadonlyMap<string, string>): readonly string[] {
  const deferred = deferredKubelets(hop);
  const behind = [...versions].filter(([, now]) => now !== hop.to).map(([name]) => name);
  const own = behind.filter((name) => !deferred.has(name));
  const triesFirst = deferralOf(hop)?.triesFirst === true;
  const lacksFirst = triesFirst && [...deferred].every((name) => behind.includes(name));
  return lacksFirst ? [...own, "kubelet first"] : own;
}

function deferredKubelets(hop: Hop): ReadonlySet<string> {
  return new Set(deferralOf(hop)?.nodes.map((node) => `kubelet ${node}`));
}

function deferralOf({ changes: [change] }: Hop): UpgradeKubernetes["deferred"] {
  return change?.kind === "upgrade-kubernetes" ? change.deferred : undefined;
}

function rebootsIn({ hops }: Hops): number {
  return hops.flatMap(({ changes }) => changes).filter((change) => "node" in change).length;
}

/** By `kubelet <node>` and `control plane <node>`. A control plane whose components differ has none of their versions. */
function componentVersions({ nodes }: RunStart["snapshot"]): Map<string, string> {
  const versions = new Map<string, string>();
  for (const { name, role, kubeletVersion, components } of nodes) {
    versions.set(`kubelet ${name}`, kubeletVersion);
    if (role === "controlplane")
      versions.set(
        `control plane ${name}`,
        [...new Set(components.map(({ version }) => version))].join(),
      );
  }
  return versions;
}

/** The work of a resumed upgrade: what has changed since the first run observed it, and is no longer in the plan. */
function countCompleted({ plan: { hops }, snapshot, found }: RunStart): number {
  const systems = new Map(found.map(({ name, before }) => [name, before]));
  const pending = new Set(
    hops.flatMap(({ changes }) => changes.map((each) => ("node" in each ? each.node : ""))),
  );
  const versions = componentVersions(snapshot);
  const target = hops.findLast(({ kind }) => kind === "kubernetes")?.to;
  const done = new Set<string>();
  for (const { name, talosVersion, schematic, kubeletVersion } of snapshot.nodes) {
    const before = systems.get(name);
    if (before === undefined) continue;
    if (before.kubeletVersion !== kubeletVersion) done.add("");
    if (before.talosVersion !== talosVersion || before.schematic !== (schematic?.id ?? ""))
      done.add(name);
    for (const component of [`kubelet ${name}`, `control plane ${name}`]) {
      const version = versions.get(component) ?? before.kubeletVersion;
      if (version !== before.kubeletVersion && version === (target ?? version)) done.add(component);
    }
  }
  return [...done].filter((name) => !pending.has(name)).length;
}
