import { UpgradeError } from "../../../errors/upgrade-error";
import { patchChanges, toChange } from "../../../model/changes/hop-changes";
import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { isSameMachine } from "../../../model/node";
import { type Evidence, type Regression, updateEvidence } from "../../../model/regression";
import { describeDuration } from "../../../model/text";
import { type BegunHop, changedAt, ifSameHop } from "../../../model/unresolved";
import { talosVersionIn } from "../../../observe/find-candidates";
import type { KubernetesNodeFacts } from "../../../ports";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import { isOverruled, overruleCommand, warnOverruled } from "../../job/allow/overruling";
import { readNodesWithRetry } from "../../job/connection/retried-reads";
import { findNode } from "../../cluster/cordon/cordon";
import { recoveryAfterRevert, reportRegression, reportWorking } from "../../job/regressions";
import type { ObservedRegression } from "../../job/owners/judge";
import {
  changingNodes,
  describeChange,
  isClusterObserved,
  isDowngraded,
  type ObservedNode,
  observedNodes,
  runsChange,
  unchangedNodes,
} from "../../job/hop/changed-nodes";
import { hopPolicy } from "../../job/hop/hop-policy";
import { pendingHop } from "../../job/progress";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import type { Signal, SignalReport } from "./signal";
import type { HopStage, Selection } from "../../job/analysis";

/** A changed node must not reboot by itself. */
export const bootSignal: Signal = { observe, retest };

const signal = "boots";
/** The kernel panics in public reports came within 20 minutes of a boot. */
const maxStableMs = 30 * 60_000;
const intervalMs = 10_000;

type Nodes = ReadonlyMap<string, KubernetesNodeFacts>;

/** One boot does not show why, since a power cut looks the same as a kernel panic. A second one does. */
async function observe(run: RunState, { stage }: Selection): Promise<readonly SignalReport[]> {
  const changed = [...observedNodes(run, stage), ...otherNodesOfCluster(run, stage)];
  if (changed.length === 0) return [];
  const watched = await readNodesWithRetry(run, { source: "watch" });
  const returned = changed.filter((each) => hasReturnedBetweenJobs(run, each, watched));
  for (const { node } of changed) run.comparisons.observedBoots.add(node);
  const needsWait = (observed: ObservedNode, nodes: Nodes): boolean =>
    (hasRebooted(observed, nodes) && !hasOtherTalos(run, observed.node, nodes)) ||
    returned.includes(observed) ||
    hasRegression(run, observed.node);
  if (!changed.some((observed) => needsWait(observed, watched))) return [];
  // The watch may lag.
  const before = await readNodesWithRetry(run, { source: "live" });
  for (const observed of changed.filter((each) => needsWait(each, before))) {
    const bootId = before.get(observed.node)?.bootId ?? observed.verified.bootId;
    recordUnrequestedBoot(run, observed, bootId);
    const event = returned.includes(observed) ? "may have rebooted" : "has rebooted";
    if (isOverruled(run, signal)) {
      warnOverruled(run, signal, `${observed.node} ${event} without a request`);
      reportWorking(run, { signal, subject: observed.node });
      continue;
    }
    const regression = await awaitStableBoot(run, observed, { bootId, event });
    reportRegression(run, regression);
    if (regression.evidence.withChange === "works") continue;
    const after = await readNodesWithRetry(run, { source: "live" });
    const isAlone = !hasAnotherRebooted(run, observed.node, { before, after });
    const withoutChange = controlResult(run, { before, after }, isAlone);
    const tested = { ...updateEvidence(regression, { withoutChange }), mayBeTransient: isAlone };
    const isShared =
      !isRecorded(run, observed.node) || (withoutChange === "untested" && isClusterObserved(run));
    return [toReport(run, isShared ? ofCluster(tested) : tested)];
  }
  return [];
}

function hasRegression({ regressions }: KnownFacts, node: string): boolean {
  return regressions.find({ signal, subject: node }) !== undefined;
}

/** A node without a new kubelet reboots. The power supply may explain that too, so the control plane is not undone for it. */
function ofCluster(regression: Regression): ObservedRegression {
  const tested = updateEvidence(regression, { withoutChange: "needs-rollback" });
  return { ...tested, nodes: [], impact: "cluster", mayBeTransient: true };
}

/** A new kube-proxy or add-on can crash the kernel of any node, including one whose turn has yet to come. */
function otherNodesOfCluster(run: KnownFacts, stage: HopStage): readonly ObservedNode[] {
  const hop = run.hopRecord.current;
  if (hop?.kubernetes === undefined || !observesAllBoots(run, hop, stage)) return [];
  const { from, at } = hop.kubernetes;
  const recorded = new Set(observedNodes(run, stage).map(({ node }) => node));
  const isRebootedByHop = (node: string): boolean =>
    hop.kind !== "kubernetes" &&
    (run.changes.of(node) !== undefined || run.changes.upgraded.get(node)?.to === hop.to);
  return run.snapshot.nodes.flatMap(({ name: node, role, systemUuid }) => {
    // A job that only verifies the upgrade begins no hop, and so has noted no boots.
    const bootId = run.comparisons.boots.get(node) ?? (hasRegression(run, node) ? "" : undefined);
    const isWatched = !isRebootedByHop(node) || (!hop.isUpgrade && hasRegression(run, node));
    if (bootId === undefined || recorded.has(node) || !isWatched) return [];
    const verified = { at, bootId, systemUuid, unhealthy: [] };
    const isControlPlane = role === "controlplane";
    return { ...toChange({ node, isControlPlane, from, image: "" }, hop), verified };
  });
}

/** A repair or a way back is meant to end those reboots, and does not wait for them until its end. */
function observesAllBoots(run: KnownFacts, hop: BegunHop, stage: HopStage): boolean {
  if (hop.kind === "kubernetes")
    return isClusterObserved(run) || (hop.isRepair && stage === "ending");
  if (clusterWideChange(hop) === undefined) return false;
  if (pendingHop(run.planned.plan) === undefined) return stage === "ending";
  return hop.isUpgrade && !hop.isRepair && ifSameHop(hop, run.plannedHop) !== undefined;
}

/** The record has no boot of a node that the hop has not changed itself. A reboot between two jobs shows only in its Ready condition. */
function hasReturnedBetweenJobs(run: KnownFacts, observed: ObservedNode, nodes: Nodes): boolean {
  const { node, verified } = observed;
  const { times, ready } = nodes.get(node) ?? {};
  const { at } = run.unresolved.hopAtStart?.kubernetes ?? {};
  // The restart of a kubelet can change that condition too.
  const kubelet = patchChanges(run.hopRecord.current, "kubelet").find((each) => each.node === node);
  if (kubelet?.patched.isApplied || run.comparisons.observedBoots.has(node)) return false;
  // A repair is meant to end those reboots.
  if (hopPolicy(run).excused !== undefined) return false;
  if (!ready || times === undefined || at === undefined || at !== verified.at) return false;
  const isRecent = clusterNow(run) - times.readyChanged < requiredUptimeMs(run, observed);
  return times.created < at && at < times.readyChanged && isRecent;
}

/** Someone else has upgraded a node that the hop has not changed, which explains its reboot. */
function hasOtherTalos(run: KnownFacts, node: string, nodes: Nodes): boolean {
  const version = talosVersionIn(nodes.get(node)?.osImage ?? "");
  if (version === undefined || isRecorded(run, node)) return false;
  return version !== run.comparisons.talosAtStart.get(node);
}

/** Whether the hop has upgraded the node itself. */
function isRecorded(run: KnownFacts, node: string): boolean {
  const changed = run.changes.of(node);
  if (changed === undefined || isDowngraded(changed)) return false;
  return (
    changed.kind === "boot" || changed.verified !== undefined || changed.patched.isApplied === true
  );
}

function toReport(run: RunState, regression: ObservedRegression): SignalReport {
  const { to = "" } = run.hopRecord.current?.kubernetes ?? {};
  const changed = run.changes.own.find(({ node }) => regression.nodes.includes(node));
  const values = {
    node: regression.subject,
    change: changed === undefined ? `Kubernetes ${to}` : describeChange(run, changed),
    accept: overruleCommand(run, [signal]),
  };
  const toError = (): UpgradeError => new UpgradeError("CHANGED_NODE_REBOOTED", { values });
  if (changed === undefined) return { ...regression, toError };
  // The nodes that were changed later have had less time to fail. A parallel worker may have finished during the wait.
  const exposed = [
    ...observedNodes(run, "ending").map(({ node }) => node),
    ...changingNodes(run),
    ...failedNodes(run),
  ];
  return { ...regression, exposed, toError };
}

/** The nodes that have booted the change, and then failed in their turn. They are not under observation. */
function failedNodes(run: KnownFacts): readonly string[] {
  const hop = run.hopRecord.current;
  return run.changes.own
    .filter((each) => each.verified === undefined && runsChange(run, each))
    .map(({ node }) => node)
    .filter((node) => run.turns.find(node, hop) !== undefined);
}

function hasAnotherRebooted(run: KnownFacts, failing: string, wait: Wait): boolean {
  const observed = observedNodes(run, "ending").filter(
    (each) => hasRebooted(each, wait.after) || hasRegression(run, each.node),
  );
  return [
    ...observed.map(({ node }) => node),
    ...failedNodes(run).filter((node) => hasNewBoot(node, wait)),
  ].some((node) => node !== failing);
}

function hasNewBoot(node: string, { before, after }: Wait): boolean {
  return after.get(node)?.bootId !== before.get(node)?.bootId;
}

/** The node must stay up without the change. Meanwhile the other changed nodes get the time to show the same fault. */
async function retest(
  run: RunState,
  regression: ObservedRegression,
): Promise<SignalReport | undefined> {
  const { subject: node, steadyMs = maxStableMs } = regression;
  if (regression.signal !== signal) return undefined;
  const { clock, kubernetes } = run.ports;
  const before = await readNodesWithRetry(run, { source: "live" });
  const until = clock.now() + steadyMs;
  const result = await waitFor<boolean>(run.ports, {
    node,
    what: `it to stay up for ${describeDuration(steadyMs)}`,
    deadlineMs: steadyMs + run.request.timeouts.verifyMs,
    intervalMs,
    interruption: () => abortError(run, `while ${node} was observed after its rollback`),
    poll: async () => {
      const live = await findNode(kubernetes, node);
      if (live === undefined) throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node } });
      if (live.bootId !== before.get(node)?.bootId) return { kind: "passed", value: false };
      if (live.ready && clock.now() >= until) return { kind: "passed", value: true };
      return { kind: "waiting", reason: "it kept rebooting before its rollback" };
    },
  });
  const after = await readNodesWithRetry(run, { source: "live" });
  const tested = {
    ...regression,
    mayBeTransient: regression.mayBeTransient && !hasAnotherRebooted(run, node, { before, after }),
  };
  const hasStayedUp = result.kind === "passed" && result.value;
  const withoutChange = hasStayedUp ? recoveryAfterRevert(run, tested) : "keeps-failing";
  return toReport(run, updateEvidence(tested, { withoutChange }));
}

/** A new machine may have taken the name. */
function hasRebooted({ node, verified }: ObservedNode, nodes: Nodes): boolean {
  const live = nodes.get(node);
  if (live === undefined || !isSameMachine(live, verified)) return false;
  return live.bootId !== "" && live.bootId !== verified.bootId;
}

/** Someone may have installed again, which overwrites the previous system, so the node can no longer be rolled back. */
function recordUnrequestedBoot(
  run: RunState,
  { node, verified }: ObservedNode,
  bootId: string,
): void {
  run.comparisons.boots.set(node, bootId);
  if (!isRecorded(run, node)) return;
  run.changes.amend(node, { verified: { ...verified, bootId }, reversibleWith: undefined });
}

/** The first boot has lasted at most since the first change that affects the node. A fault that repeats shows again within twice that time. */
function requiredUptimeMs(run: KnownFacts, observed: ObservedNode): number {
  const recorded = run.regressions.find({ signal, subject: observed.node })?.steadyMs;
  if (recorded !== undefined) return recorded;
  const at = clusterWideChange(run.hopRecord.current)?.at ?? changedAt(observed);
  if (at === undefined) return maxStableMs;
  // The clock of the machine that recorded the change may be ahead.
  const sinceChangeMs = Math.abs(clusterNow(run) - at);
  return Math.round(Math.min(maxStableMs, 2 * sinceChangeMs));
}

/** Waits until this boot has lasted longer than the previous one, or the node reboots again. */
async function awaitStableBoot(
  run: RunState,
  observed: ObservedNode,
  { bootId, event }: { readonly bootId: string; readonly event: string },
): Promise<Regression> {
  const { node, verified } = observed;
  const { kubernetes, reporter } = run.ports;
  const steadyMs = requiredUptimeMs(run, observed);
  const seen = (withChange: Evidence["withChange"]): Regression => ({
    signal,
    subject: node,
    ...(isRecorded(run, node)
      ? { nodes: [node], symptom: "the node has rebooted without a request", impact: "node" }
      : { nodes: [], symptom: `${node} has rebooted without a request`, impact: "cluster" }),
    evidence: { withChange, withoutChange: "untested" },
    steadyMs,
  });
  reportRegression(run, seen("fails"));
  const poll = async (): Promise<PollResult<Regression>> => {
    const live = await findNode(kubernetes, node);
    if (live === undefined || !isSameMachine(live, verified))
      return { kind: "passed", value: seen("works") };
    if (live.bootId !== bootId) return { kind: "passed", value: seen("keeps-failing") };
    const upMs = live.ready && live.times ? clusterNow(run) - live.times.readyChanged : 0;
    if (upMs < steadyMs) {
      reportRegression(run, seen("fails"));
      return { kind: "waiting", reason: `it ${event} without a request` };
    }
    reporter.warn(
      `${node}: ${event} since its upgrade, and has been Ready for ${describeDuration(upMs)}`,
    );
    return { kind: "passed", value: seen("works") };
  };
  const result = await waitFor(run.ports, {
    node,
    what: `it to stay up for ${describeDuration(steadyMs)}`,
    awaitsResponse: true,
    deadlineMs: steadyMs + run.request.timeouts.verifyMs,
    intervalMs,
    interruption: () => abortError(run, `after ${node} had rebooted by itself`),
    poll,
  });
  return result.kind === "passed" ? result.value : seen("fails");
}

/** The nodes at the start and at the end of a wait. */
interface Wait {
  readonly before: Nodes;
  readonly after: Nodes;
}

/** A single machine may have a bad power supply. If unchanged nodes reboot too, the upgrade must not go on either. */
function controlResult(run: KnownFacts, wait: Wait, isAlone: boolean): Evidence["withoutChange"] {
  const controls = unchangedNodes(run);
  if (controls.some((node) => hasNewBoot(node, wait))) return "untested";
  return isAlone || controls.length === 0 ? "needs-rollback" : "works";
}
