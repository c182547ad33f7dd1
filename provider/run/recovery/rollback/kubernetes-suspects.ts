import { type Change, type PatchChange, patchChanges } from "../../../model/changes/hop-changes";
import { begunRollouts, clusterWideChange } from "../../../model/changes/kubernetes-change";
import {
  configuredVersion,
  runningTag,
  patchStateOn,
} from "../../../model/changes/kubernetes-images";
import type { ClusterSnapshot } from "../../../model/snapshot";
import {
  findMachine,
  type KubernetesChange,
  type WorkloadRollout,
  type BegunHop,
} from "../../../model/unresolved";
import { minorDistance } from "../../../model/version";
import { describeWorkload } from "../../../workloads/workload";
import { isConfirmed, type ObservedRegression } from "../../job/owners/judge";
import { whyPatchStays } from "../../upgrade/kubernetes/patch-images";
import { isRestorable, type RestorableRollout } from "../../upgrade/manifests/restore-add-ons";
import type { RunState } from "../../job/run-state";
import { noteRefusal } from "./outcomes";
import type { PatchedNode } from "./revert-patch";

/** The parts of a Kubernetes hop that are undone together, before the cluster is tested again. */
export interface Round {
  readonly kubelets: readonly PatchedNode[];
  readonly addOns: readonly RestorableRollout[];
  readonly controlPlane: readonly PatchedNode[];
}

export const emptyRound: Round = { kubelets: [], addOns: [], controlPlane: [] };

/** What is known about the cause of a failure. */
export interface Blame {
  /** The nodes whose kubelet is the likeliest cause. */
  readonly kubelets: readonly string[];
  /** The nodes on which a control-plane component fails. */
  readonly components: readonly string[];
  /** The rollouts that fail themselves. */
  readonly rollouts: readonly WorkloadRollout[];
}

export function assignBlame(
  hop: BegunHop | undefined,
  regressions: readonly ObservedRegression[],
): Blame {
  // A node that reboots takes its components down, whatever they run.
  const ofCluster = regressions.filter(
    ({ nodes, signal }) => nodes.length === 0 && signal !== "boots",
  );
  const isNamed = (name: string): boolean =>
    ofCluster.some(({ subject, workload = subject }) => workload === name);
  const hasFailingComponent = ({ node, hasFailed, patched }: PatchChange): boolean =>
    hasFailed === true ||
    isNamed(node) ||
    Object.keys(patched.previousTags).some((name) => isNamed(`Pod kube-system/${name}-${node}`));
  return {
    kubelets: [...new Set(regressions.flatMap(({ nodes }) => nodes))],
    components: patchChanges(hop, "control-plane")
      .filter(hasFailingComponent)
      .map(({ node }) => node),
    rollouts: begunRollouts(hop?.kubernetes).filter((each) => isNamed(describeWorkload(each))),
  };
}

/** The rollouts that fail themselves, or else all of them, unless the evidence points at another part. */
export function suspectRollouts(
  hop: BegunHop | undefined,
  regressions: readonly ObservedRegression[],
): readonly WorkloadRollout[] {
  const { rollouts, components } = assignBlame(hop, regressions);
  if (rollouts.length > 0) return rollouts;
  const isOfKubelet = (each: ObservedRegression): boolean =>
    each.signal === "kubelet" || (each.nodes.length > 0 && isConfirmed(each));
  const isExplained = components.length > 0 || regressions.some(isOfKubelet);
  return regressions.length === 0 || isExplained ? [] : begunRollouts(hop?.kubernetes);
}

/** What the rounds are planned from. The printed way back has no run, and must name the same parts. */
interface RevertScope {
  readonly hop: BegunHop | undefined;
  readonly snapshot: ClusterSnapshot;
  /** The patches that the snapshot may not show yet. */
  readonly patched?: RunState["changes"]["patched"];
  readonly mayRevert: (changed: Pick<Change, "node" | "from">) => boolean;
}

export function planRounds(run: RunState, blame: Blame): readonly Round[] {
  const hop = run.hopRecord.current;
  const { patched } = run.changes;
  return orderRounds(
    { hop, patched, snapshot: run.snapshot, mayRevert: (changed) => mayRevert(run, changed) },
    blame,
  );
}

function mayRevert(run: RunState, changed: Pick<Change, "node" | "from">): boolean {
  const reason = run.stopping.reason()?.reason ?? whyPatchStays(run, changed);
  if (reason !== undefined) noteRefusal(run, changed.node, reason);
  return reason === undefined;
}

/**
 * What `rollbackOnFailure` undoes, the likeliest part first. A kubelet's revert takes seconds and costs no reboot, so if
 * one is reverted, all are. Within a minor, anything else goes back as a whole.
 */
export function orderRounds(scope: RevertScope, blame: Blame): readonly Round[] {
  const change = clusterWideChange(scope.hop);
  const kubelets = revertibleKubelets(scope, blame);
  const ofCluster = change === undefined ? emptyRound : clusterRound(scope, change, blame);
  let rounds = [{ ...emptyRound, kubelets }, ofCluster];
  if (blame.kubelets.length > 0) {
    if (!kubelets.some(({ node }) => blame.kubelets.includes(node.name))) return [];
  } else if (
    blame.rollouts.length > 0 &&
    blame.components.length === 0 &&
    !blame.rollouts.some(isRestorable)
  ) {
    return [];
  } else if (change !== undefined && isWithinMinor(scope.hop)) {
    rounds = [{ ...ofCluster, kubelets: [...kubelets, ...ofCluster.kubelets] }];
  } else {
    rounds = rounds.toReversed();
  }
  return rounds.filter(
    (round) => round.kubelets.length + round.addOns.length + round.controlPlane.length > 0,
  );
}

function isWithinMinor(hop: BegunHop | undefined): boolean {
  return patchChanges(hop, "control-plane").every(({ from, to }) => minorDistance(from, to) === 0);
}

function revertibleKubelets(scope: RevertScope, blame: Blame): readonly PatchedNode[] {
  const changed = patchChanges(scope.hop, "kubelet").toReversed();
  return blamedFirst(reversible(scope, changed), blame.kubelets);
}

function blamedFirst(
  patches: readonly PatchedNode[],
  blamed: readonly string[],
): readonly PatchedNode[] {
  return [...new Set([...patches.filter(({ node }) => blamed.includes(node.name)), ...patches])];
}

export function reversible(
  scope: RevertScope,
  changed: readonly PatchChange[],
): readonly PatchedNode[] {
  return changed.flatMap((each) => {
    const node = findMachine(each, scope.snapshot.nodes);
    const [part] = each.parts;
    if (node === undefined) return [];
    const isDue =
      each.rollback !== undefined ||
      patchStateOn(part, node) === "applied" ||
      scope.patched?.get(node.name) === "apply";
    return isDue && scope.mayRevert(each) ? { node, part } : [];
  });
}

function clusterRound(scope: RevertScope, change: KubernetesChange, blame: Blame): Round {
  if (!scope.mayRevert({ node: "Kubernetes", from: change.from })) return emptyRound;
  const addOns = change.rollouts.filter(isRestorable);
  const patches = blamedFirst(
    reversible(scope, patchChanges(scope.hop, "control-plane").toReversed()),
    blame.components,
  );
  if (isWithinMinor(scope.hop))
    return { kubelets: finishedKubelets(scope, patches), addOns, controlPlane: patches };
  return {
    ...emptyRound,
    addOns,
    controlPlane: blame.components.length > 0 ? acrossMinor(patches) : [],
  };
}

/**
 * An API server of a newer minor may have stored objects that the old one cannot read, so only a first one that has
 * failed goes back. The other components may always be a minor behind.
 */
function acrossMinor(patches: readonly PatchedNode[]): readonly PatchedNode[] {
  const others = patches.flatMap(({ node, part }) => {
    const { "kube-apiserver": _kept, ...previousTags } = part.previousTags;
    return Object.keys(previousTags).length === 0 ? [] : { node, part: { ...part, previousTags } };
  });
  return others.length === 0 && patches.length === 1 ? patches : others;
}

/** The kubelets that the record no longer lists return to the version of the control plane. */
function finishedKubelets(
  scope: RevertScope,
  [first]: readonly PatchedNode[],
): readonly PatchedNode[] {
  if (first === undefined) return [];
  const { from, to } = first.part;
  const listed = patchChanges(scope.hop, "kubelet").map(({ node }) => node);
  return scope.snapshot.nodes
    .filter((node) => !listed.includes(node.name) && configuredVersion(node, "kubelet") === to)
    .filter(({ name }) => scope.mayRevert({ node: name, from }))
    .toSorted((left, right) => Number(left.kubernetesReady) - Number(right.kubernetesReady))
    .map((node) => {
      const previousTags = { kubelet: runningTag(node, "kubelet", from) };
      return { node, part: { kind: "kubelet", from, to, previousTags } };
    });
}
