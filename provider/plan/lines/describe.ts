import { configuredVersion } from "../../model/changes/kubernetes-images";
import type { Fallback } from "../../model/fallback";
import {
  describeMove,
  type Finding,
  type Hop,
  type PendingChange,
  type Plan,
  type RestoreCordon,
} from "../../model/plan";
import type { StepDurations } from "../../model/state";
import { type BegunHop, findMachine } from "../../model/unresolved";
import { kubeletsToRevertFirst } from "../way-back";
import { lowestVersion } from "../../model/version";
import type { PlanInput } from "../plan-hops";
import { describeHop, type Detail, type HopPosition } from "./describe-hop";
import { describeDrift, describeLocks } from "./drift";
import { waveSizes } from "../../model/waves";
import {
  addedDuration,
  approximately,
  hopDuration,
  type Pace,
  paceOf,
  workerTurns,
} from "./estimate";
import { fitClauses, fitLine } from "./fit-line";
import { extensionChanges, imageChanges } from "./image-changes";
import { counted, groupBy } from "../../model/text";

/** Above this many lines, identical upgrades are summarized as counts. */
const maxLines = 40;

/** What the description depends on, besides the plan. */
interface DescribeContext extends PlanInput {
  readonly durations?: StepDurations;
  readonly fallbacks?: readonly Fallback[];
  readonly lastHop?: BegunHop | undefined;
}

type Pending = Pick<Plan, "changes" | "hops">;

/**
 * Describes a plan in execution order, in at most 40 lines of at most 150 bytes. Empty if nothing is pending. The lines
 * contain no secrets and nothing volatile, such as the time, the etcd leader or readiness.
 */
export function describePlan(pending: Pending, context: DescribeContext): readonly string[] {
  const { changes, hops } = pending;
  if (changes.every(({ kind }) => kind === "update-profile" || kind === "finish-hooks"))
    return [...hookLines(changes), ...profileLines(changes)];
  const outline = { changes, hops: hopPositions(hops, context), pace: paceOf(context), context };
  const details: readonly Detail[] = ["nodes", "counts", "hops"];
  // The first level prints one line per change, so skip it if there are too many changes.
  for (const detail of details.slice(changes.length > maxLines ? 1 : 0)) {
    const lines = describeWith(outline, detail);
    if (lines.length <= maxLines) return lines;
  }
  const lines = describeWith(outline, "hops");
  const kept = lines.slice(0, maxLines - 1);
  return [...kept, `and ${counted(lines.length - kept.length, "more line")}`];
}

interface Outline {
  readonly changes: readonly PendingChange[];
  readonly hops: readonly HopPosition[];
  readonly pace: Pace;
  readonly context: DescribeContext;
}

function describeWith(
  { changes, hops, pace, context }: Outline,
  detail: Detail,
): readonly string[] {
  const planned = hops.map(({ hop }) => hop);
  const reverts = kubeletReverts(planned, context);
  const summary = hops.length === 0 ? [] : [describeSummary(planned, pace, reverts)];
  return [
    ...summary,
    ...describeDrift(context, detail),
    ...describeLocks(context, detail),
    backupLine(context.request),
    ...rollbackLines(changes),
    ...cordonLines(changes, detail),
    ...taintLines(changes),
    ...autoscalerLines(changes),
    ...clearLines(changes, detail),
    ...reverts.map((move) => `first revert ${move}, which may be the cause of the failure`),
    ...leaderLines(hops),
    ...waveLines(planned, pace),
    ...hops.flatMap((position) => describeHop(position, { ...context, pace }, detail)),
    ...hookLines(changes),
    ...profileLines(changes),
  ];
}

/** Does not say which backup is reused: backups expire, and the plan must not change over time. */
function backupLine({ backupStorage: { maxAgeMs } }: DescribeContext["request"]): string {
  const line = "back up etcd before the first change";
  return maxAgeMs === undefined
    ? line
    : `${line}, unless a backup is younger than ${String(maxAgeMs / 1000)} s`;
}

/** The etcd leader and the primaries can change at any time, so the plan cannot list the nodes in their final order. */
function leaderLines(hops: readonly HopPosition[]): readonly string[] {
  const hasSeveral = hops.some(
    ({ hop }) => hop.changes.filter(({ kind }) => kind === "upgrade-control-plane-node").length > 1,
  );
  const verb = hops.every(({ hop }) => hop.kind === "reboot") ? "reboot" : "upgrade";
  return hasSeveral
    ? [`${verb} control-plane nodes one at a time, database primaries and the etcd leader last`]
    : [];
}

/** `upgrade workers in waves of 1, 2, 4 and then up to 6`. The run narrows a wave wherever the workloads require it. */
function waveLines(hops: readonly Hop[], pace: Pace): readonly string[] {
  const sizes = waveSizes(mostWorkers(hops, pace), pace.workerConcurrency);
  const widest = Math.max(1, ...sizes);
  if (widest === 1) return [];
  const growing = sizes.slice(0, sizes.indexOf(widest));
  const verb = hops.every(({ kind }) => kind === "reboot") ? "reboot" : "upgrade";
  return [`${verb} workers in waves of ${growing.join(", ")} and then up to ${String(widest)}`];
}

/** The workers of the hop that changes the most. */
function mostWorkers(hops: readonly Hop[], pace: Pace): number {
  return Math.max(0, ...hops.map((hop) => workerTurns(hop, pace).length));
}

function hopPositions(
  hops: readonly Hop[],
  { snapshot, request }: DescribeContext,
): readonly HopPosition[] {
  const images = imageChanges(hops, snapshot);
  const extensions = extensionChanges(hops, snapshot, request);
  return hops.map((hop, index) => ({
    hop,
    number: index + 1,
    of: hops.length,
    isFirstOfKind: hops.findIndex(({ kind }) => kind === hop.kind) === index,
    images: [...(images[index] ?? []), ...(extensions[index] ?? [])],
  }));
}

function rollbackLines(changes: readonly PendingChange[]): readonly string[] {
  return changes
    .filter((change) => change.kind === "roll-back")
    .map(({ node }) => fitLine(`finish the rollback of node ${node}`));
}

/** Such as `3 kubelets 1.35.5 → 1.35.4`. */
function kubeletReverts(
  hops: readonly Hop[],
  { lastHop, snapshot }: DescribeContext,
): readonly string[] {
  const { to } = lastHop?.kubernetes ?? {};
  const pending = kubeletsToRevertFirst(hops, lastHop).filter((changed) => {
    const node = findMachine(changed, snapshot.nodes);
    return node !== undefined && configuredVersion(node, "kubelet") === to;
  });
  const previous = lowestVersion(pending.map(({ from }) => from));
  if (to === undefined || previous === undefined) return [];
  return [`${counted(pending.length, "kubelet")} ${to} → ${previous}`];
}

function cordonLines(changes: readonly PendingChange[], detail: Detail): readonly string[] {
  const cordons = changes.filter((change) => change.kind === "restore-cordon");
  if (detail === "nodes" || cordons.length < 2) return cordons.map(describeCordon);
  return [`undo ${counted(cordons.length, "cordon")} of an interrupted run`];
}

function describeCordon({ node, staysCordoned }: RestoreCordon): string {
  if (staysCordoned) {
    return fitLine(
      `remove the annotation of an interrupted run from node ${node}, which stays cordoned`,
    );
  }
  return fitLine(`uncordon node ${node}, which an interrupted run left cordoned`);
}

function taintLines(changes: readonly PendingChange[]): readonly string[] {
  return changes
    .filter((change) => change.kind === "remove-taints")
    .map(
      ({ nodes }) => `remove the taint of an interrupted run from ${counted(nodes.length, "node")}`,
    );
}

function autoscalerLines(changes: readonly PendingChange[]): readonly string[] {
  return changes
    .filter((change) => change.kind === "restore-autoscaler-annotations")
    .map(
      ({ nodes }) =>
        `restore the autoscaler annotations that an interrupted run changed on ${counted(nodes.length, "node")}`,
    );
}

function clearLines(changes: readonly PendingChange[], detail: Detail): readonly string[] {
  const clears = changes.filter((change) => change.kind === "lift-fallback");
  if (detail === "nodes" || clears.length < 2) {
    return clears.map(({ node }) =>
      fitLine(`remove the annotation of an earlier upgrade from node ${node}`),
    );
  }
  return [`remove the upgrade annotations from ${counted(clears.length, "node")}`];
}

function hookLines(changes: readonly PendingChange[]): readonly string[] {
  return changes.some(({ kind }) => kind === "finish-hooks")
    ? ["run the afterRun hooks that an interrupted run did not finish"]
    : [];
}

function profileLines(changes: readonly PendingChange[]): readonly string[] {
  return changes
    .filter((change) => change.kind === "update-profile")
    .map(({ path, moves }) => {
      const clauses = moves.map(({ component, from, to }) => `${component} ${from} → ${to}`);
      return fitClauses(`update the profile ${path}`, clauses, "").line;
    });
}

/** `2 hops, 15 reboots, ~44 min, up to 3 workers at once: Kubernetes 1.35.1 → 1.36.8, Talos 1.13.4 → 1.13.14`. */
export function describeSummary(
  hops: readonly Hop[],
  pace: Pace,
  reverts: readonly string[] = [],
): string {
  // A resumed hop may begin with its widest wave.
  const widest = Math.min(mostWorkers(hops, pace), pace.workerConcurrency);
  const parts = [
    ...(hops.length === 1 ? [] : [counted(hops.length, "hop")]),
    ...rebootsOf(hops),
    approximately(hops.reduce((sum, hop) => sum + hopDuration(hop, pace), 0)),
    ...(widest < 2 ? [] : [`up to ${String(widest)} workers at once`]),
  ];
  const moves = [
    // A hop of Kubernetes names the kubelets' final version.
    ...(hops.some(({ kind }) => kind === "kubernetes") ? moveOf(hops, "kubernetes") : reverts),
    ...remainingKubelets(hops),
    ...moveOf(hops, "talos"),
    ...moveOf(hops, "reboot"),
  ];
  return fitLine(`${parts.join(", ")}: ${moves.join(", ")}`);
}

/** What a plan without hops does, whichever run has left that work. */
const cleanUps: Readonly<Partial<Record<PendingChange["kind"], string>>> = {
  "roll-back": "finish a rollback",
  "restore-cordon": "undo a run's cordons",
  "remove-taints": "remove a run's taints",
  "restore-autoscaler-annotations": "restore autoscaler annotations",
  "lift-fallback": "remove the upgrade annotations",
  "finish-hooks": "run the afterRun hooks",
  "update-profile": "update the profile",
};

/** The whole plan in one line. Undefined if it changes nothing. */
export function summarizePlan({ hops, changes, lines }: Plan): string | undefined {
  if (hops.length > 0) return lines[0];
  const steps = new Set(changes.flatMap(({ kind }) => cleanUps[kind] ?? []));
  return steps.size === 0 ? undefined : [...steps].join(", ");
}

/** The plan's first line, with the time that the findings add to its estimate. */
export function fullSummary(
  { lines: [summary = ""], estimatedMs }: Plan,
  findings: readonly Finding[],
): string {
  if (estimatedMs === undefined) return summary;
  const totalMs = estimatedMs + addedDuration(findings);
  return summary.replace(approximately(estimatedMs), approximately(totalMs));
}

/** The kubelets that a finished Kubernetes hop has left to the reboots. */
function remainingKubelets(hops: readonly Hop[]): string[] {
  if (hops.some(({ kind }) => kind === "kubernetes")) return [];
  const kubelets = hops
    .flatMap(({ changes }) => changes)
    .flatMap((change) => ("node" in change ? (change.kubelet ?? []) : []));
  const from = lowestVersion(kubelets.map((kubelet) => kubelet.from));
  const to = kubelets.at(-1)?.to;
  if (from === undefined || to === undefined) return [];
  return [`${counted(kubelets.length, "kubelet")} ${from} → ${to}`];
}

function rebootsOf(hops: readonly Hop[]): string[] {
  const nodes = hops.flatMap(({ changes }) =>
    changes.flatMap((change) => (change.kind === "upgrade-kubernetes" ? [] : [change.node])),
  );
  if (nodes.length === 0) return [];
  const different = new Set(nodes).size;
  if (different === nodes.length) return [counted(nodes.length, "reboot")];
  return [`${counted(nodes.length, "reboot")} of ${counted(different, "node")}`];
}

/** If overrides send nodes to different versions: `Talos 1.14.8 on 4 nodes and 1.13.9 on 1 node`. */
function describeTargets(hops: readonly Hop[]): string | undefined {
  const changes = hops.flatMap((hop) => hop.changes).filter((change) => "node" in change);
  const last = new Map(changes.map(({ node, to }) => [node, to]));
  const targets = [...groupBy([...last.values()], (to) => to)];
  if (targets.length < 2) return undefined;
  const parts = targets.map(([to, nodes]) => `${to} on ${counted(nodes.length, "node")}`);
  return `Talos ${parts.join(" and ")}`;
}

function moveOf(hops: readonly Hop[], kind: Hop["kind"]): string[] {
  const ofKind = hops.filter((hop) => hop.kind === kind);
  if (kind === "reboot") return ofKind.slice(0, 1).map(describeMove);
  const targets = describeTargets(ofKind);
  if (targets !== undefined) return [targets];
  const from = ofKind[0]?.from;
  const to = ofKind.at(-1)?.to;
  if (from === undefined || to === undefined) return [];
  const name = kind === "talos" ? "Talos" : "Kubernetes";
  if (from !== to) return [`${name} ${from} → ${to}`];
  // A Kubernetes hop starts from the lowest running version.
  return [kind === "talos" ? `new image of Talos ${to}` : `Kubernetes back to ${to}`];
}
