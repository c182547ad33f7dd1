import {
  type Finding,
  type Hop,
  type Plan,
  type UpgradeNode,
  isRebootOnly,
} from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { StepDurations } from "../../model/state";
import type { NodePatch } from "../../model/changes/parts";
import { ownKubelets } from "../../model/changes/node-patches";
import type { BegunHop } from "../../model/unresolved";
import { isOlder, minorDistance } from "../../model/version";
import { lastWatchMs, secondTryOf } from "../../model/watches";
import { waveSizes, workerLimit } from "../../model/waves";

const minute = 60_000;

/** Used until a run has measured them. `assumedPace` replaces that of Kubernetes with one for the size of the cluster. */
export const defaultDurations: Required<StepDurations> = {
  kubernetesMs: 5 * minute,
  controlPlaneNodeMs: 3 * minute,
  workerMs: 3 * minute,
};

/** The parts of a Kubernetes hop that no run has measured, fitted to `npm run bench -- --only estimates`. */
const assumedMs = {
  /** The backup, the pulls, the manifests and the first kubelet's observation. */
  hop: 140_000,
  /** The part of `hop` that observes the first kubelet. The last watch runs during it. */
  firstKubeletWatch: 60_000,
  /** Without its kubelet. */
  controlPlaneNode: 62_000,
  /** kube-proxy rolls out one node at a time, whatever `workers.parallel` is. */
  proxyOfWorker: 18_000,
  /** For each control-plane node, and for each wave of workers. */
  kubelet: 38_000,
  /** Across a minor, a control-plane node restarts its API server several times. */
  minorPerControlPlaneNode: 80_000,
};

/** The expected step durations and the worker concurrency. */
export interface Pace {
  readonly durations: Required<StepDurations>;
  /** The size of the widest wave. At least 1. */
  readonly workerConcurrency: number;
  /** What a Kubernetes minor takes longer than a patch. Default: nothing. */
  readonly minorMs?: number;
  /** What a drain adds to a kubelet, as a part of a node's upgrade. Default: `measuredDrainShare`. */
  readonly drainShare?: number;
  /** The pause between two nodes. */
  readonly nodePauseMs?: number | undefined;
  /** The kubelets that a Kubernetes hop changes. Default: none. */
  readonly kubeletsOf?: (hop: Hop) => readonly NodePatch[];
  /** The part of `kubernetesMs` that remains if a hop changes only these kubelets. Default: all of it. */
  readonly shareWith?: (kubelets: readonly NodePatch[]) => number;
  /** How many workers have had the hop's change, so that its next wave is wider. Default: none. */
  readonly passedIn?: (hop: Hop) => number;
  /** The watch of a second try, and that of the last node. Default: none. */
  readonly watchesOf?: (hop: Hop) => number;
  /** Soaks between nodes of one kind: the maximum number and the duration of each. */
  readonly soaks?: {
    readonly kind: UpgradeNode["kind"];
    readonly most: number;
    readonly ms: number;
  };
}

/** A hop with drains is measured without its kubelets, so this share covers their whole turns. */
const measuredDrainShare = 0.5;

/** The part of a node's upgrade that remains without the installation. */
const rebootShare = 0.75;

/** What the patch of a kubelet adds to the turn of a node that is drained for its boot anyway. */
const deferredKubeletMs = 15_000;

/** Milliseconds that a hop is expected to take. */
export function hopDuration(hop: Hop, pace: Pace): number {
  const nodes = hop.changes.filter((change) => change.kind !== "upgrade-kubernetes");
  const kubelets = hop.kind === "kubernetes" ? (pace.kubeletsOf?.(hop) ?? []) : [];
  const turns = [...nodes, ...kubelets];
  const drained = kubelets.filter(({ isDrained }) => isDrained);
  const { kind, most, ms } = pace.soaks ?? { kind: undefined, most: 0, ms: 0 };
  const defers = defersKubelets(hop);
  // A soak follows a node only if another one does, which may be in a later hop.
  const soaked = turns.filter((change) => change.kind === kind).length - (defers ? 0 : 1);
  const share = defers ? (pace.shareWith?.(kubelets) ?? 1) : 1;
  const passed = pace.passedIn?.(hop) ?? 0;
  const { durations, minorMs = 0, drainShare = measuredDrainShare } = pace;
  const isMinor = hop.kind === "kubernetes" && minorDistance(hop.from, hop.to) !== 0;
  return (
    (hop.changes.length - nodes.length) * durations.kubernetesMs * share +
    (isMinor ? minorMs : 0) +
    nodesDuration(nodes, pace, passed) +
    nodesDuration(drained, pace) * drainShare +
    Math.max(0, turns.length - 1) * (pace.nodePauseMs ?? 0) +
    Math.min(Math.max(0, soaked), most) * ms +
    (pace.watchesOf?.(hop) ?? 0)
  );
}

function defersKubelets({ changes }: Hop): boolean {
  return changes.some((each) => each.kind === "upgrade-kubernetes" && each.deferred !== undefined);
}

/** If only one node runs applications, they all meet an upgrade there. Elsewhere most have moved to a changed node before. */
function watchesDuration(hop: Hop, { snapshot: { nodes }, request, lastHop }: PaceContext): number {
  const hosts = nodes.filter(({ role }) => role === "worker").length || nodes.length;
  const isWatched = hosts === 1 && isOlder(hop.from, hop.to) && !defersKubelets(hop);
  const overlapMs = hop.kind === "kubernetes" ? assumedMs.firstKubeletWatch : 0;
  const lastMs = isWatched ? lastWatchMs(request) - overlapMs : 0;
  return lastMs + (secondTryOf(lastHop, hop)?.watchMs ?? 0);
}

/** The names of the workers that the hop changes, by a boot or by their kubelets. */
export function workerTurns(hop: Hop, { kubeletsOf }: Pace): readonly string[] {
  const kubelets = hop.kind === "kubernetes" ? (kubeletsOf?.(hop) ?? []) : [];
  return [...hop.changes, ...kubelets].flatMap((change) =>
    change.kind === "upgrade-worker" ? change.node : [],
  );
}

/**
 * Milliseconds that these nodes are expected to take: control-plane nodes one at a time, then the workers in waves, after
 * `passed` others.
 */
export function nodesDuration(
  nodes: readonly Pick<UpgradeNode, "kind" | "kubelet">[],
  { durations, workerConcurrency }: Pace,
  passed = 0,
): number {
  const { controlPlaneNodes, workers } = countByRole(nodes);
  const waves = waveSizes(workers, workerConcurrency, passed).length;
  const upgradeMs = controlPlaneNodes * durations.controlPlaneNodeMs + waves * durations.workerMs;
  const hasKubelets = nodes.some(({ kubelet }) => kubelet !== undefined);
  const kubeletsMs = hasKubelets ? (controlPlaneNodes + waves) * deferredKubeletMs : 0;
  return (nodes.every(isRebootOnly) ? upgradeMs * rebootShare : upgradeMs) + kubeletsMs;
}

type Size = Readonly<Record<"controlPlaneNodes" | "workers", number>>;

function countByRole(changes: readonly Pick<UpgradeNode, "kind">[]): Size {
  const workers = changes.filter(({ kind }) => kind === "upgrade-worker").length;
  return { controlPlaneNodes: changes.length - workers, workers };
}

/** `~2 min`, `~1 h 20 min`: rounded to the minute, and at least one. */
export function approximately(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / minute));
  if (minutes < 60) return `~${String(minutes)} min`;
  const rest = minutes % 60;
  const hours = `~${String(Math.floor(minutes / 60))} h`;
  return rest === 0 ? hours : `${hours} ${String(rest)} min`;
}

/** What an estimate depends on. */
interface PaceContext {
  readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  readonly request: Pick<
    Request,
    "workersParallel" | "soakMs" | "workerGroups" | "nodePauseMs" | "kubeletDrains"
  >;
  /** What the last run measured. Missing values fall back to `assumedPace`. */
  readonly durations?: StepDurations;
  /** That of an unfinished upgrade. */
  readonly lastHop?: Pick<BegunHop, "secondTry"> | undefined;
}

/** The pace of a cluster of this size that no run has measured. */
export function assumedPace(size: Size, workerConcurrency = 1): Pace {
  const withoutKubeletsMs =
    assumedMs.hop +
    size.controlPlaneNodes * assumedMs.controlPlaneNode +
    size.workers * assumedMs.proxyOfWorker;
  const withKubeletsMs = ({ controlPlaneNodes, workers }: Size): number =>
    withoutKubeletsMs +
    (controlPlaneNodes + waveSizes(workers, workerConcurrency).length) * assumedMs.kubelet;
  const kubernetesMs = withKubeletsMs(size);
  return {
    durations: { ...defaultDurations, kubernetesMs },
    workerConcurrency,
    shareWith: (kubelets) => withKubeletsMs(countByRole(kubelets)) / kubernetesMs,
    minorMs: size.controlPlaneNodes * assumedMs.minorPerControlPlaneNode,
    drainShare: 0.15,
  };
}

export function paceOf(context: PaceContext): Pace {
  const { snapshot, request, durations } = context;
  const workers = snapshot.nodes.filter(({ role }) => role === "worker").length;
  const hasWorkers = workers > 0;
  const size = { controlPlaneNodes: snapshot.nodes.length - workers, workers };
  const assumed = assumedPace(size, workerLimit(request.workersParallel, snapshot.nodes));
  return {
    ...assumed,
    // A measurement may be of a minor, and may lack the kubelets, so nothing is added or taken away for those.
    ...(durations?.kubernetesMs !== undefined && {
      minorMs: 0,
      shareWith: () => 1,
      drainShare: measuredDrainShare,
    }),
    durations: { ...assumed.durations, ...durations },
    ...(request.nodePauseMs !== undefined && { nodePauseMs: request.nodePauseMs }),
    kubeletsOf: ({ changes }) =>
      changes.flatMap((change) =>
        change.kind === "upgrade-kubernetes" ? ownKubelets(change, { snapshot, request }) : [],
      ),
    watchesOf: (hop) => watchesDuration(hop, context),
    // One after the first node of each group and one between groups. Workers that match no selector form a group too.
    soaks: {
      kind: hasWorkers ? "upgrade-worker" : "upgrade-control-plane-node",
      most: hasWorkers ? 2 * request.workerGroups.length + 1 : 1,
      ms: request.soakMs,
    },
  };
}

/** The pace for what is left of a plan that is being run. The workers that are no longer in a hop have passed. */
export function paceDuring({ hops }: Pick<Plan, "hops">, context: PaceContext): Pace {
  const pace = paceOf(context);
  const passedIn = (left: Hop): number => {
    const atStart = hops.find(({ kind, to }) => kind === left.kind && to === left.to) ?? left;
    return Math.max(0, workerTurns(atStart, pace).length - workerTurns(left, pace).length);
  };
  return { ...pace, passedIn };
}

/** Milliseconds that a whole plan is expected to take. */
export function planDuration({ hops }: Pick<Plan, "hops">, context: PaceContext): number {
  const pace = paceOf(context);
  return hops.reduce((sum, hop) => sum + hopDuration(hop, pace), 0);
}

/** Milliseconds that the preflight checks expect on top of that. */
export function addedDuration(findings: readonly Finding[]): number {
  return findings.reduce((sum, { addedMs = 0 }) => sum + addedMs, 0);
}
