import { hasChangeOf, type HopChange } from "../../../model/changes/has-change";
import {
  type Change,
  kubeletsOfTalosHop,
  ownChanges,
  patchChanges,
} from "../../../model/changes/hop-changes";
import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { describeParts, isRunningOn } from "../../../model/changes/part-traits";
import { isSameMachine, type Node } from "../../../model/node";
import { type Hop, rebootedNames, lastKubernetes } from "../../../model/plan";
import { listed } from "../../../model/text";
import { type BegunHop, ifSameHop, type Verified, findMachine } from "../../../model/unresolved";
import { isOlder } from "../../../model/version";
import { isRollback } from "../../../state/repair";
import { pendingHop, pendingNodeNames } from "../progress";
import { isReverting, type KnownFacts, type RunState } from "../run-state";
import { continuedHop } from "./begun-hop";
import { type ChangeState, classifyNode, hasOwnChange, isControl } from "./change-state";
import { hopPolicy, isBrokenVersion } from "./hop-policy";
import { type HopStage } from "../analysis";

/** A node that runs the change of the current hop, and has passed its verification. */
export type ObservedNode = Change & { readonly verified: Verified };

interface ClassifiedNode {
  readonly name: string;
  readonly state: ChangeState;
  /** Undefined unless the hop's record lists it. */
  readonly entry: Change | undefined;
}

/** The nodes of the hop's record in the order of their change, and then all others. */
function classifyNodes(run: KnownFacts): readonly ClassifiedNode[] {
  const hop = run.hopRecord.current;
  const upgrading = upgradingHop(run, hop);
  const entries = new Map(run.changes.own.map((entry) => [entry.node, entry]));
  const live = new Map(run.snapshot.nodes.map((node) => [node.name, node]));
  const withOnlyKubelet = nodesWithOnlyKubelet(run);
  // Without a record, the plan still says which nodes lack the change.
  const pending = hop === undefined ? pendingNodeNames(run) : pendingNames(run);
  const runsPrevious = ({ name, talosVersion, kubeletVersion }: Node): boolean => {
    // The version that a repair replaces has failed too.
    if (isBrokenVersion(run, hop?.kind === "kubernetes" ? kubeletVersion : talosVersion))
      return false;
    return pending.has(name) || (hop?.kind === "talos" && talosVersion !== hop.to);
  };
  return [...new Set([...entries.keys(), ...live.keys()])].map((name) => {
    const [entry, node] = [entries.get(name), live.get(name)];
    const state = classifyNode({
      isRecorded: entry !== undefined && !isBackForRetry(run, entry),
      runsRecordedChange: entry ? runsChange(run, entry) : withOnlyKubelet.includes(name),
      hasChange: upgrading !== undefined && node !== undefined && hasChangeOf(upgrading, node),
      isInTurn: entry !== undefined && isInTurn(run, entry),
      isRolledBack: run.changes.isRolledBack(name),
      runsPrevious: node !== undefined && runsPrevious(node),
    });
    return { name, state, entry };
  });
}

function namesOf(run: KnownFacts, selects: (node: ClassifiedNode) => boolean): readonly string[] {
  return classifyNodes(run)
    .filter(selects)
    .map(({ name }) => name);
}

/** A node is back in service a while before its observation starts. */
function isInTurn({ changes, progress }: KnownFacts, { node, verified, to }: Change): boolean {
  if (progress.nodes.inFlight.has(node)) return true;
  return verified === undefined && changes.upgraded.get(node)?.to === to;
}

/** The nodes that stay under observation until their hop ends, also in a repair: the next release may be bad too. */
export function observedNodes(run: KnownFacts, stage: HopStage): readonly ObservedNode[] {
  const hop = stage === "ending" ? run.hopRecord.current : hopUnderWay(run);
  if (hop === undefined || isReverting(run)) return [];
  const pending = pendingNames(run);
  const stillHasChange = ({ state, name }: ClassifiedNode, { patched }: Change): boolean => {
    if (patched !== undefined || run.changes.upgraded.has(name)) return state.kind === "changed";
    // Another machine may have taken the name of a node that an earlier run has booted, and gets its pods.
    return (state.kind === "changed" || state.kind === "foreign") && !pending.has(name);
  };
  return classifyNodes(run).flatMap((each) => {
    const { entry } = each;
    if (entry === undefined || !isComparable(entry)) return [];
    return stillHasChange(each, entry) ? entry : [];
  });
}

/** A plain reboot and a downgrade leave nothing to compare. */
function isComparable(changed: Change): changed is ObservedNode {
  if (changed.verified === undefined || changed.rollback !== undefined) return false;
  return !isDowngraded(changed) && changed.parts.length > 0;
}

function hopUnderWay(run: KnownFacts): BegunHop | undefined {
  // The plan has no hop left while the last of several parallel workers is verified.
  return spreadingHop(run) ?? ifSameHop(run.hopRecord.current, run.plannedHop);
}

/** The recorded hop, if the next hop of the plan takes its change to further nodes. */
export function spreadingHop(run: Pick<RunState, "hopRecord" | "planned">): BegunHop | undefined {
  const hop = run.hopRecord.current;
  const { changes = [] } = pendingHop(run.planned.plan) ?? {};
  const isTakenOver = hop?.kind === "kubernetes" && lastKubernetes(changes) === hop.to;
  return isTakenOver ? hop : continuedHop(run);
}

/**
 * In a Talos hop, the nodes that have the new kubelet and their old Talos. They are observed like changed nodes, unless
 * they are the only ones left on which a pod can be tried without the new Talos.
 */
export function nodesWithOnlyKubelet(run: KnownFacts): readonly string[] {
  const hop = run.hopRecord.current;
  if (hop?.kind !== "talos" || !hop.isUpgrade || hop.kubernetes === undefined) return [];
  const { to } = hop.kubernetes;
  const begun = new Set(run.changes.nodes);
  const waiting = run.snapshot.nodes.filter(
    ({ name, talosVersion }) => !begun.has(name) && talosVersion !== hop.to,
  );
  if (waiting.every(({ kubeletVersion }) => kubeletVersion === to)) return [];
  const { inFlight } = run.progress.nodes;
  return patchChanges(hop, "kubelet")
    .filter((each) => findMachine(each, waiting)?.kubeletVersion === to)
    .map(({ node }) => node)
    .filter((node) => !inFlight.has(node) && run.changes.patched.get(node) !== "revert");
}

/** Whether a pod that works on a node says anything about these `nodes`. A node with only the new kubelet is no evidence for Talos. */
export function witnessesFor(
  run: KnownFacts,
  nodes: readonly string[],
): (witness: string) => boolean {
  const withoutTalos = nodesWithOnlyKubelet(run);
  const needsTalos = nodes.some((node) => !withoutTalos.includes(node));
  return (witness) => !needsTalos || !withoutTalos.includes(witness);
}

/**
 * The subjects of earlier regressions, while a repair has yet to reach a node on which one of them fails. They may depend
 * on each other, like the members of a quorum.
 */
export function awaitingRepair(run: KnownFacts): ReadonlySet<string> {
  const excused = hopPolicy(run).excused?.regressions ?? [];
  const regressions =
    run.unresolved.hopAtStart?.regressions?.filter(({ subject }) => excused.includes(subject)) ??
    [];
  if (regressions.length === 0) return new Set();
  const pending = [...rebootedNames(run.planned.plan.changes), ...pendingNodeNames(run)];
  const awaitsControlPlane =
    run.planned.plan.hops[0]?.kind === "kubernetes" && !continuedHop(run)?.isControlPlaneVerified;
  const isAwaited = regressions.some(({ nodes }) =>
    nodes.length === 0
      ? pending.length > 0 || awaitsControlPlane
      : nodes.some((node) => pending.includes(node)),
  );
  return new Set(isAwaited ? regressions.map(({ subject }) => subject) : []);
}

/** Whether the pods of all nodes are observed: once the control plane has changed, no node is unchanged. */
export function isClusterObserved(run: KnownFacts): boolean {
  const hop = run.hopRecord.current;
  if (hop?.kind !== "kubernetes" || clusterWideChange(hop) === undefined) return false;
  if (hopPolicy(run).excused === undefined) return true;
  // Until then, a repair has not replaced what all pods depend on.
  return (
    run.progress.verification.isPending("kubernetes") ||
    continuedHop(run)?.isControlPlaneVerified === true
  );
}

/** The parallel workers whose change has begun, and that are not under observation yet. */
export function changingNodes(run: KnownFacts): readonly string[] {
  return namesOf(run, ({ state }) => state.kind === "changing");
}

/** A downgrade is the way back, which no comparison may hold up. */
export function isDowngraded({ from, to }: Change): boolean {
  return isOlder(to, from);
}

/** Whether the node will be observed while another one is drained, so that a fault which shows later still stops the hop. */
export function staysObserved(run: KnownFacts, node: string): boolean {
  const hop = run.hopRecord.current;
  if (hop === undefined || hop.isRepair || isReverting(run)) return false;
  const isChanged = run.changes.of(node)?.before !== undefined;
  const begun = new Set(run.changes.nodes);
  return isChanged && [...pendingNames(run)].some((name) => !begun.has(name));
}

/** Whether another machine has taken the name of a node that an earlier run changed. */
export function isReplaced({ verified, systemUuid = "", nodeId }: Change, live: Node): boolean {
  return !isSameMachine(live, verified ?? { systemUuid, nodeId });
}

/** False once the node has returned to its previous system or configuration. */
export function runsChange(run: Pick<RunState, "changes" | "snapshot">, changed: Change): boolean {
  const { changes, snapshot } = run;
  const own = changed.kind === "boot" ? changes.upgraded : changes.patched;
  if (own.has(changed.node)) return !changes.isRolledBack(changed.node);
  const live = snapshot.nodes.find(({ name }) => name === changed.node);
  if (live === undefined || live.bootId === changed.before?.bootId) return false;
  if (isReplaced(changed, live)) return false;
  return isRunningOn(changed.parts, live);
}

export function nodesWithChange(run: KnownFacts): ReadonlySet<string> {
  return new Set(namesOf(run, ({ state }) => hasOwnChange(state)));
}

/** Those of the `failing` nodes that still have the change, and all that got it later, and so have had less time to fail. */
export function changesSince(run: KnownFacts, failing: readonly string[]): readonly string[] {
  const recorded = classifyNodes(run).filter(({ entry }) => entry !== undefined);
  const first = recorded.findIndex(({ name }) => failing.includes(name));
  return (first < 0 ? [] : recorded.slice(first))
    .filter(({ state }) => hasOwnChange(state))
    .map(({ name }) => name);
}

/** The nodes that an interrupted run has changed without verifying them, and that are in service again. */
export function unobservedNodes(run: KnownFacts): readonly string[] {
  const { nodes } = run.progress;
  return namesOf(
    run,
    ({ state, entry }) =>
      state.kind === "changed" && entry !== undefined && entry.verified === undefined,
  ).filter((name) => !run.changes.upgraded.has(name) && nodes.statusOf(name) === "in-service");
}

/** The nodes that run what the hop replaces, and so can show whether a pod works without the change. */
export function unchangedNodes(run: KnownFacts): readonly string[] {
  const controls = new Set(namesOf(run, ({ state }) => isControl(state)));
  return run.snapshot.nodes.map(({ name }) => name).filter((name) => controls.has(name));
}

/** An earlier job has rolled the node's Talos back, and this one has not installed it again. */
function isBackForRetry(run: KnownFacts, { node, from, rollback }: Change): boolean {
  const { hopRecord, changes, snapshot } = run;
  const hop = hopRecord.current;
  if (hop?.kind !== "talos" || !hop.wasCleared || from === hop.to || rollback) return false;
  if (changes.begun.some((change) => "node" in change && change.node === node)) return false;
  return snapshot.nodes.some(({ name, talosVersion }) => name === node && talosVersion === from);
}

function pendingNames(run: KnownFacts): ReadonlySet<string> {
  return spreadingHop(run) === undefined ? new Set() : pendingNodeNames(run);
}

/** Such as `Talos 1.13.4`, or `Talos 1.13.4 with kubelet 1.35.0`. */
export function describeChange(run: Pick<RunState, "hopRecord">, changed: Change): string {
  const kubelet = kubeletsOfTalosHop(run.hopRecord.current).find(
    ({ node }) => node === changed.node,
  );
  return describeParts([...changed.parts, ...(kubelet?.parts ?? [])]);
}

/** The nodes that run what the current hop installs, whether or not a run has recorded that. None is a control. */
export function nodesRunningChange(run: KnownFacts): ReadonlySet<string> {
  return new Set(namesOf(run, ({ state }) => hasOwnChange(state) || state.kind === "foreign"));
}

/** The recorded hop, or else the pending one. Undefined for a downgrade: the version that it returns to has worked. */
function upgradingHop(run: KnownFacts, recorded: BegunHop | undefined): HopChange | undefined {
  if (recorded !== undefined)
    return isOlder(recorded.to, recorded.from ?? recorded.to) ? undefined : recorded;
  const next = pendingHop(run.planned.plan);
  return next === undefined || isRollback(next) ? undefined : describePending(next);
}

function describePending({ kind, to, changes }: Hop): HopChange {
  const isUpgrade = changes.some(({ from }) => isOlder(from, to));
  return {
    kind,
    to,
    isUpgrade,
    nodes: changes.flatMap((each) => ("image" in each ? { image: each.image } : [])),
  };
}

/**
 * The nodes that had the hop's change when this job began, and have no entry: that is lost, or someone else has changed
 * them. They are observed, but no run can roll them back. Before a hop's first change this is about that hop, while
 * `classifyNodes` is still about the recorded one.
 */
export function unrecordedNodes(run: KnownFacts): readonly string[] {
  const current = hopUnderWay(run);
  const hop = upgradingHop(run, current);
  if (hop === undefined || isReverting(run)) return [];
  const recorded = new Set(ownChanges(current).map(({ node }) => node));
  const running = (nodes: readonly Node[]): readonly string[] =>
    nodes.filter((node) => hasChangeOf(hop, node)).map(({ name }) => name);
  const earlier = new Set(running(run.before.nodes));
  return running(run.snapshot.nodes).filter(
    (name) =>
      earlier.has(name) &&
      !recorded.has(name) &&
      run.progress.nodes.statusOf(name) === "in-service",
  );
}

/** The names of all nodes whose pods are observed while the hop is under way. */
export function hostsOfChange(run: KnownFacts): readonly string[] {
  return [
    ...observedNodes(run, "under-way").map(({ node }) => node),
    ...unrecordedNodes(run),
    ...nodesWithOnlyKubelet(run),
  ];
}

/** Says what this run cannot do, because the record of the upgrade lacks something. */
export function announceLostFacts(run: RunState): void {
  const { reporter } = run.ports;
  const hop = continuedHop(run);
  if (hop === undefined) return;
  const withoutBaseline = ownChanges(hop).filter(
    ({ image, before }) => image !== "" && before === undefined,
  );
  const names = [...unrecordedNodes(run), ...withoutBaseline.map(({ node }) => node)];
  if (names.length > 0 && hop.kind === "talos")
    reporter.warn(
      `No record says what these nodes had before Talos ${hop.to}: ${listed(names)}. A failing pod or pod network on one of them stops the upgrade, but the run cannot roll it back.`,
    );
  if (hop.isIncomplete)
    reporter.warn(
      "The run record had no room for all workloads that were failing before the upgrade. One of them may stop this run, and one that has begun to fail since the last run may not be rolled back.",
    );
}
