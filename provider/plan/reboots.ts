import { desiredSystem } from "../model/desired-system";
import type { Node } from "../model/node";
import {
  type Finding,
  type Hop,
  type RebootCause,
  rebootedNames,
  type UpgradeNode,
} from "../model/plan";
import { currentRebootRequest, isRebootDue } from "../model/reboot-request";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { listed } from "../model/text";
import { isAtLeastMinor, lowestVersion } from "../model/version";
import { hasControlPlaneDowntime } from "./etcd-refusals";
import { requestedNodes } from "./requested";
import { kubernetesVersionsOf } from "../model/snapshot";

interface Cluster {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  /** The nodes whose staged configuration replaces one that has failed. */
  readonly corrected?: readonly string[] | undefined;
}

/**
 * Adds the due reboots to the hops of an upgrade. A node's first upgrade serves as its reboot. The other nodes reboot
 * last, so that they delay no repair, unless their reboot is one. A staged configuration is activated before a
 * Kubernetes hop that has not begun, which may depend on it.
 */
export function withReboots(hops: readonly Hop[], cluster: Cluster): readonly Hop[] {
  const due = dueReboots(cluster);
  if (due.size === 0) return hops;
  const take = (isTaken: (change: UpgradeNode) => boolean): readonly Hop[] => {
    const changes = [...due.values()].filter(isTaken);
    for (const { node } of changes) due.delete(node);
    return rebootHop(changes, cluster.snapshot);
  };
  const withCauses = (change: Hop["changes"][number]): Hop["changes"][number] => {
    if (!("node" in change)) return change;
    const { causes, repairsConfiguration } = due.get(change.node) ?? {};
    due.delete(change.node);
    if (repairsConfiguration) return { ...change, causes, repairsConfiguration };
    return causes ? { ...change, causes } : change;
  };
  const upgradedFirst = rebootedNames(hops[0]?.changes ?? []);
  const repairs = take(
    (change) => change.repairsConfiguration === true && !upgradedFirst.includes(change.node),
  );
  const running = kubernetesVersionsOf(cluster.snapshot);
  const upgrades = hops.flatMap((hop) =>
    hop.kind === "kubernetes"
      ? [...take(({ causes = [] }) => causes.includes("staged") && !running.includes(hop.to)), hop]
      : { ...hop, changes: hop.changes.map(withCauses) },
  );
  return [...repairs, ...upgrades, ...take(() => true)];
}

/** By node name, in the order of an upgrade. */
function dueReboots({ snapshot, request, corrected = [] }: Cluster): Map<string, UpgradeNode> {
  if (request.rebootRequest === undefined && !request.rebootIfStaged) return new Map();
  const current = currentRebootRequest(request, snapshot.nodes);
  const entries = requestedNodes(snapshot, request).flatMap((node) => {
    const causes: RebootCause[] = [];
    if (isRebootDue(current, node)) causes.push("requested");
    if (request.rebootIfStaged && node.staged) causes.push("staged");
    if (causes.length === 0) return [];
    let reboot = planReboot(node, causes, request);
    if (corrected.includes(node.name)) reboot = { ...reboot, repairsConfiguration: true };
    return [[node.name, reboot] as const];
  });
  return new Map(entries);
}

function planReboot(node: Node, causes: readonly RebootCause[], request: Request): UpgradeNode {
  const { rebootMode = request.rebootMode } = desiredSystem(node, request);
  return {
    kind: node.role === "controlplane" ? "upgrade-control-plane-node" : "upgrade-worker",
    node: node.name,
    address: node.address,
    from: node.talosVersion,
    to: node.talosVersion,
    image: "",
    legacy: false,
    rebootMode,
    causes,
  };
}

function rebootHop(changes: readonly UpgradeNode[], snapshot: ClusterSnapshot): readonly Hop[] {
  // Of all nodes, so that it stays the same during the hop.
  const to = lowestVersion(snapshot.nodes.map(({ talosVersion }) => talosVersion));
  if (changes.length === 0 || to === undefined) return [];
  const hazards: Hop["hazards"] = hasControlPlaneDowntime(changes, snapshot)
    ? ["control-plane-downtime"]
    : [];
  return [{ kind: "reboot", from: to, to, reason: "no version changes", hazards, changes }];
}

/** Up to 1.9, a staged configuration is only a file (v1.9.5 …/v1alpha1_server.go, ApplyConfiguration). */
export function stagingFindings(snapshot: ClusterSnapshot, request: Request): readonly Finding[] {
  const nodes = request.rebootIfStaged ? requestedNodes(snapshot, request) : [];
  const names = nodes.filter((node) => !isAtLeastMinor(node.talosVersion, 10));
  if (names.length === 0) return [];
  return [
    {
      code: "staging-not-reported",
      severity: "warning",
      node: undefined,
      message: `Talos before 1.10 does not report a staged machine configuration, so rebootIfStaged has no effect on ${listed(names.map(({ name }) => name))}.`,
      remedy: "To activate one, set rebootRequest to a new value.",
    },
  ];
}
