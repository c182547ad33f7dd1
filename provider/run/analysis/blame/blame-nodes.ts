import type { UpgradeError } from "../../../errors/upgrade-error";
import type { Change } from "../../../model/changes/hop-changes";
import { type Evidence, isMachineSignal, type SignalName } from "../../../model/regression";
import { unlessPortError } from "../../../ports";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import { templateKey } from "../../../workloads/workload";
import { worksAgain } from "../signals/counter-test";
import { hasKind, isOfHealth } from "../../job/error-kinds";
import { concludeRegression } from "../../job/regressions";
import { continuesRecentJob } from "../../job/hop/begun-hop";
import { nodesWithChange, nodesWithOnlyKubelet, runsChange } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { needsRollbackTest, type ObservedRegression } from "../../job/owners/judge";
import type { TurnOutcome } from "../../job/owners/turns";
import { changedTurn, outcomeOf } from "../../upgrade/node/changed-turns";
import {
  findFault,
  isAnotherNodeFailing,
  isHealthyNow,
  listFailingOwnPods,
  recoversOnOldSystem,
} from "./node-faults";
import type { NodeTurn } from "../../upgrade/node/node-turn";
import { wasInterrupted } from "../../upgrade/node/resumed-turn";

/** Only its own rollback shows whether a node would work without its change. */
const definite: Evidence = { withChange: "keeps-failing", withoutChange: "needs-rollback" };
const failing: Evidence = { withChange: "fails", withoutChange: "untested" };
const unknown: Evidence = { withChange: "unknown", withoutChange: "untested" };

/** Later jobs find these again through the node's annotations, so the run record does not list them. */
function ofNode(
  node: string,
  evidence: Evidence,
  { isBroken }: { readonly isBroken: boolean },
): ObservedRegression {
  const impact = isBroken ? "node" : "workload";
  const symptom = "the node is not healthy";
  return {
    signal: "node",
    subject: node,
    nodes: [node],
    symptom,
    impact,
    evidence,
    isUnverified: isBroken,
  };
}

function ofFault(
  node: string,
  signal: SignalName,
  state: { readonly isBroken: boolean },
): ObservedRegression {
  return { ...ofNode(node, definite, state), signal, mayBeTransient: isMachineSignal(signal) };
}

/** What a turn that has failed shows of its own node. The cause can also be another node or a workload. */
export async function blameFailedTurn(
  turn: NodeTurn,
  error: unknown,
): Promise<ObservedRegression | undefined> {
  const { name } = turn.node;
  if (hasKind(error, "out-of-reach")) return undefined;
  if (hasKind(error, "bad-boot")) return ofNode(name, definite, { isBroken: true });
  if (hasKind(error, "stuck")) return ofNode(name, unknown, { isBroken: true });
  if (hasKind(error, "fell-back"))
    return ofNode(name, failing, { isBroken: !(await recoversOnOldSystem(turn)) });
  if (!turn.hasBooted) return ofNode(name, unknown, { isBroken: turn.wasContained });
  const isBroken = !(await isHealthyNow(turn)) || (await hasFailedVerification(turn, error));
  if (!isOfHealth(error)) return ofNode(name, unknown, { isBroken });
  const signal = await findFault(turn);
  if (signal === undefined) return ofNode(name, isBroken ? failing : unknown, { isBroken });
  // The node had passed its own checks, and a power cut during the wait for its pods fails them too.
  const isOfBoots = signal === "node" && hasKind(error, "workloads") && (await hasRebooted(turn));
  return ofFault(name, isOfBoots ? "boots" : signal, { isBroken });
}

async function hasRebooted({ run, node, change }: NodeTurn): Promise<boolean> {
  const live = await unlessPortError(run.ports.talos.bootId(change.address));
  const requested = run.changes.upgraded.get(node.name)?.bootId;
  return live !== undefined && requested !== undefined && live !== requested;
}

/** One healthy probe does not refute that, since a container in a crash loop is ready now and then. */
async function hasFailedVerification(turn: NodeTurn, error: unknown): Promise<boolean> {
  if (turn.cordon === undefined) return false;
  return !hasKind(error, "cluster") || !(await isAnotherNodeFailing(turn));
}

/** After a wait has found the cluster unhealthy, reports each changed node that has a part in it. */
export async function blameChangedNodes(run: RunState, error: UpgradeError): Promise<void> {
  const hop = run.hopRecord.current;
  if (hop === undefined || hop.kind === "kubernetes") return;
  if (!isOfHealth(error)) return;
  // A node that is already known to be broken also fails the pods and checks of others.
  if (run.regressions.judgedNodes("reverted").length > 0) {
    await blameBrokenMembers(run);
    return blameSameFailures(run);
  }
  const nodes = await unlessPortError(run.ports.kubernetes.nodes());
  const unready = new Set(nodes?.filter(({ ready }) => !ready).map(({ name }) => name));
  for (const changed of run.changes.own.toReversed()) {
    const { node } = changed;
    const outcome = outcomeOf(run, node);
    if (outcome === "failed" || outcome === "awaits-rollback") continue;
    const regression = await blameEarlierNode(run, changed, outcome);
    if (regression !== undefined) concludeRegression(run, regression);
    else if (unready.has(node) && runsChange(run, changed))
      concludeRegression(run, ofNode(node, failing, { isBroken: false }));
  }
}

/** No worker can break a control-plane node, and none can be rolled back while that node is unhealthy. */
async function blameBrokenMembers(run: RunState): Promise<void> {
  const reverted = run.regressions.judgedNodes("reverted");
  const members = run.changes.own.filter(({ isControlPlane }) => isControlPlane);
  if (members.some(({ node }) => reverted.includes(node))) return;
  for (const changed of members.toReversed()) {
    const regression = await blameEarlierNode(run, changed, outcomeOf(run, changed.node));
    if (regression?.signal === "node") concludeRegression(run, regression);
  }
}

/** A DaemonSet whose failure a rollback is about to test may also fail on the nodes that passed earlier. */
async function blameSameFailures(run: RunState): Promise<void> {
  const due = run.regressions.due();
  if (due.some(({ signal }) => signal !== "workloads")) return;
  const tested = run.regressions.judgedNodes("reverted");
  const templates = new Set((await listFailingOwnPods(run, tested)).map(templateKey));
  if (templates.size === 0) return;
  const skipped = [...due.map(({ subject }) => subject), ...nodesWithOnlyKubelet(run)];
  const others = [...nodesWithChange(run)].filter((node) => !skipped.includes(node));
  for (const pod of await listFailingOwnPods(run, others)) {
    if (!templates.has(templateKey(pod))) continue;
    const regression = ofNode(pod.node, definite, { isBroken: false });
    concludeRegression(run, { ...regression, signal: "workloads" });
  }
}

async function blameEarlierNode(
  run: RunState,
  changed: Change,
  outcome: TurnOutcome | undefined,
): Promise<ObservedRegression | undefined> {
  // A node of an earlier run may have worked for days, unless that run is recent, or was interrupted during its turn.
  const mayAct = run.progress.backup !== undefined || run.request.rollbackOnFailure;
  const isRecent = outcome !== undefined || (wasInterrupted(run, changed.node) && mayAct);
  const isFollowed = !isRecent && mayAct && continuesRecentJob(run);
  const turn = isRecent || isFollowed ? changedTurn(run, changed) : undefined;
  const signal = turn && (await findFault(turn));
  // The signals observe its pods in every job.
  if (isFollowed && signal !== "node") return undefined;
  if (turn === undefined || signal === undefined) return undefined;
  // A fault that all nodes have would otherwise leave none in service.
  const isBroken = outcome !== "followed" && !isFollowed && !(await isHealthyNow(turn));
  return ofFault(changed.node, signal, { isBroken });
}

/** After a rollback that was a test: confirms the failures that persist on changed nodes, while the restored ones work. */
export async function confirmSideBySide(
  run: RunState,
  restored: readonly NodeTurn[],
): Promise<boolean> {
  const others = run.regressions
    .concluded()
    .filter((each) => each.signal === "workloads" && needsRollbackTest(each))
    .filter(({ nodes }) => !nodes.some((node) => run.changes.isRolledBack(node)));
  if (others.length === 0) return false;
  for (const turn of restored) if ((await findFault(turn)) !== undefined) return false;
  const recovering = await findRecoveringNodes(
    run,
    others.map(({ subject }) => subject),
  );
  let hasConfirmed = false;
  for (const regression of others) {
    const changed = run.changes.of(regression.subject);
    const turn = changed && changedTurn(run, changed);
    const hasEnded = recovering.includes(regression.subject);
    const persists = !hasEnded && turn !== undefined && (await findFault(turn)) !== undefined;
    const withChange = persists ? "keeps-failing" : "works";
    concludeRegression(run, { ...regression, evidence: { withChange, withoutChange: "works" } });
    hasConfirmed ||= persists;
  }
  return hasConfirmed;
}

/** The cause may have ended during the rollback, while the pods are still in their backoff. One pod of each workload is watched. */
async function findRecoveringNodes(
  run: RunState,
  nodes: readonly string[],
): Promise<readonly string[]> {
  const pods = await listFailingOwnPods(run, nodes);
  const hasRecovered = new Map<string, boolean>();
  const failing = new Set<string>();
  for (const pod of pods) {
    if (failing.has(pod.node)) continue;
    const works = hasRecovered.get(templateKey(pod)) ?? (await worksAgain(run, pod, minSteadyMs));
    hasRecovered.set(templateKey(pod), works);
    if (!works) failing.add(pod.node);
  }
  return pods.map(({ node }) => node).filter((node) => !failing.has(node));
}
