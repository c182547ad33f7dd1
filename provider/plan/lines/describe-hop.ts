import {
  describeMove,
  type Hop,
  isRebootOnly,
  type RebootCause,
  type UpgradeNode,
  reasonClauses,
  clausePhrases,
  type ReasonClause,
  lastKubernetes,
} from "../../model/plan";
import type { ClusterSnapshot } from "../../model/snapshot";
import { isOlder, type Version } from "../../model/version";
import type { PlanInput } from "../plan-hops";
import { approximately, hopDuration, nodesDuration, type Pace } from "./estimate";
import {
  fitClauses,
  fitLine,
  type FittedClauses,
  namesOrCount,
  noteLines,
  nodeLabel,
} from "./fit-line";
import type { ImageChange } from "./image-changes";
import { counted } from "../../model/text";
import { overrideName } from "../../errors/commands";
import { entryKinds } from "../../errors/allow-entries";
import { ownKubelets } from "../../model/changes/node-patches";

/** The level of detail of a plan: one line per node, counts of identical upgrades, or hops only. */
export type Detail = "nodes" | "counts" | "hops";

/** A hop and its position in the plan. */
export interface HopPosition {
  readonly hop: Hop;
  /** Starts at 1. */
  readonly number: number;
  readonly of: number;
  /** No other hop of its kind comes before it. */
  readonly isFirstOfKind: boolean;
  /** Changes to images and extensions in this hop. */
  readonly images: readonly ImageChange[];
}

/** The heading, hazards, notes, images and nodes of a hop, at the given level of detail. */
export function describeHop(
  position: HopPosition,
  context: PlanInput & { readonly pace: Pace },
  detail: Detail,
): readonly string[] {
  const { hop, images } = position;
  const nodes = hop.changes.filter((change) => change.kind !== "upgrade-kubernetes");
  const scope = detail === "hops" ? nodeCount(nodes) : observedParts(position, context);
  const heading = fitHeading(position, `${scope}${deferredKubelets(hop)}`, context.pace);
  const clauses = reasonClauses(hop);
  const notes = clauses.slice(clauses.length - heading.rest.length);
  const lines = [heading.line, ...hazardLines(hop), ...notes.flatMap(describeNote)];
  switch (detail) {
    case "nodes":
      return [...lines, ...images.map(imageLine), ...describeEachNode(nodes, context.pace)];
    case "counts":
      return [...lines, ...images.map(imageLine), ...describeEqualNodes(nodes, context.pace)];
    case "hops":
      return lines;
  }
}

/** `hop 3 of 10: Talos 1.9.5 → 1.10.9 (Talos 1.9 accepts Kubernetes only up to 1.32), ~10 min` */
function fitHeading({ hop, number, of }: HopPosition, scope: string, pace: Pace): FittedClauses {
  const position = of === 1 ? "" : `hop ${String(number)} of ${String(of)}: `;
  const time = approximately(hopDuration(hop, pace));
  const clauses = reasonClauses(hop).map((clause) => clausePhrases(clause).join("; "));
  return fitClauses(`${position}${describeMove(hop)}${scope}`, clauses, `, ${time}`);
}

/** Only the run knows which node has its kubelet by then, so the lines of the nodes do not list it. */
function deferredKubelets({ kind, changes }: Hop): string {
  const version = kind === "talos" ? lastKubernetes(changes) : undefined;
  return version === undefined ? "" : ` with kubelet ${version}`;
}

function nodeCount(nodes: readonly UpgradeNode[]): string {
  return nodes.length === 0 ? "" : ` on ${counted(nodes.length, "node")}`;
}

/** Only the first Kubernetes hop can start from a partly upgraded cluster. */
function observedParts(
  { hop, isFirstOfKind }: HopPosition,
  { snapshot, request }: PlanInput,
): string {
  const [change] = hop.changes;
  if (change?.kind !== "upgrade-kubernetes") return "";
  const { deferred } = change;
  if (deferred === undefined) return isFirstOfKind ? kubernetesParts(snapshot, hop.to) : "";
  const own = ownKubelets(change, { snapshot, request }).length;
  return own === 0 ? " without kubelets" : ` with ${counted(own, "kubelet")}`;
}

function hazardLines({ hazards }: Hop): string[] {
  return hazards.map((hazard) => fitLine(`hazard ${hazard}: ${entryKinds[hazard].risks}`));
}

function describeNote(clause: ReasonClause): readonly string[] {
  return noteLines(clausePhrases(clause, "").join("; "));
}

function imageLine({ nodes, text }: ImageChange): string {
  return fitLine(`${text} on ${namesOrCount(nodes)}`);
}

/** `[cp-2 10.0.0.3] Talos 1.12.0 → 1.13.0, reboot, ~2 min`, one for each node. */
function describeEachNode(nodes: readonly UpgradeNode[], pace: Pace): readonly string[] {
  return nodes.map((node) => {
    const time = approximately(nodesDuration([node], pace));
    return fitLine(`${nodeLabel(node.node, node.address)} ${move(node)}, ${time}`);
  });
}

/** `3 control-plane nodes: Talos 1.12.0 → 1.13.0, reboot, one at a time, ~6 min` */
function describeEqualNodes(nodes: readonly UpgradeNode[], pace: Pace): readonly string[] {
  const groups = new Map<string, UpgradeNode[]>();
  for (const node of nodes) {
    const key = `${node.kind} ${move(node)}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [node]);
    group?.push(node);
  }
  return [...groups.values()].flatMap((group) => describeGroup(group, pace));
}

function describeGroup(group: readonly UpgradeNode[], pace: Pace): readonly string[] {
  const [first] = group;
  if (first === undefined || group.length === 1) return describeEachNode(group, pace);
  const isWorker = first.kind === "upgrade-worker";
  const scope = counted(group.length, isWorker ? "worker" : "control-plane node");
  const order = isWorker && pace.workerConcurrency > 1 ? "in waves" : "one at a time";
  const time = approximately(nodesDuration(group, pace));
  return [fitLine(`${scope}: ${move(first)}, ${order}, ${time}`)];
}

const causeNames: Readonly<Record<RebootCause, string>> = {
  requested: "rebootRequest",
  staged: "its staged configuration",
};

function move(change: UpgradeNode): string {
  const { from, to, legacy, lostExtensions, overrides = [], causes } = change;
  const reboot = causes
    ? `reboot for ${causes.map((each) => causeNames[each]).join(" and ")}`
    : "reboot";
  if (isRebootOnly(change)) return reboot;
  const what = from === to ? describeReinstall(to, lostExtensions) : `Talos ${from} → ${to}`;
  return [what, ...overrides.map(overrideName), ...(legacy ? ["legacy path"] : []), reboot].join(
    ", ",
  );
}

function describeReinstall(
  version: Version,
  lostExtensions: readonly string[] | undefined,
): string {
  if (lostExtensions === undefined) return `Talos ${version} stays, new image`;
  const lost = lostExtensions.length === 0 ? "extensions" : lostExtensions.join(", ");
  return `Talos ${version} again, for lost ${lost}`;
}

/**
 * The Kubernetes components that are older than a version, such as ` on 1 kubelet`. Empty if every control-plane node
 * and kubelet is older.
 */
function kubernetesParts(snapshot: ClusterSnapshot, to: Version): string {
  const controlPlane = snapshot.nodes.filter(({ role }) => role === "controlplane");
  const old = controlPlane.filter(({ components }) =>
    components.some(({ version }) => isOlder(version, to)),
  ).length;
  const proxies = snapshot.kubeProxy.filter(({ version }) => isOlder(version, to)).length;
  const kubelets = snapshot.nodes.filter((node) => isOlder(node.kubeletVersion, to)).length;
  if (old === controlPlane.length && kubelets === snapshot.nodes.length) return "";
  const parts = [
    ...(old === 0 ? [] : [counted(old, "control-plane node")]),
    ...(old === 0 && proxies > 0 ? [counted(proxies, "kube-proxy pod")] : []),
    ...(kubelets === 0 ? [] : [counted(kubelets, "kubelet")]),
  ];
  return parts.length === 0 ? "" : ` on ${parts.join(" and ")}`;
}
