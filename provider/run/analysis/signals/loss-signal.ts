import type { Change } from "../../../model/changes/hop-changes";
import { isSameMachine } from "../../../model/node";
import {
  type Evidence,
  lossSignals,
  type Regression,
  updateEvidence,
} from "../../../model/regression";
import type { NodeBaseline } from "../../../model/unresolved";
import { PortError, unlessPortError } from "../../../ports";
import { requestLimiter } from "../../../ports/requests";
import { type NoAnswer, type PollResult, waitFor, withRetry } from "../../../verify/wait-for";
import { findNode } from "../../cluster/cordon/cordon";
import { reportRegression, reportWorking } from "../../job/regressions";
import {
  changingNodes,
  isDowngraded,
  isReplaced,
  observedNodes,
  runsChange,
  changesSince,
} from "../../job/hop/changed-nodes";
import { clusterNow } from "../../job/cluster-time";
import { isReverting, jobCache, type KnownFacts, type RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { isCleared, isConfirmed } from "../../job/owners/judge";
import { readLossControl } from "./loss-controls";
import { lossReport } from "./loss-error";
import { listKnownTargets } from "../../cluster/network/network-paths";
import { withoutBaseline } from "../../cluster/network/pod-paths";
import {
  compareNode,
  type Comparison,
  isNetworkUnproven,
  type NodeLoss,
  recordedLoss,
} from "./node-losses";
import type { Signal, SignalReport } from "./signal";
import { withAssumedBaselines } from "./assumed-baselines";
import { isLossAllowed } from "../../job/allow/overruling";
import type { Selection } from "../../job/analysis";

/** A changed node must keep its pod network and its inventory. */
export const lossSignal: Signal = { observe, retest };

const intervalMs = 3_000;
/** For the routes and tunnels of a node that has booted, counted from when its network agent is ready. */
export const convergenceMs = 200_000;
/** For links, DHCP and DNS after a boot. */
const hostNetworkMs = 90_000;
/** Longer than Kubernetes takes to report the pods of a dead node as unready. */
const lateLossMs = 60_000;
/** Enough for a slow boot of another node, or for three crashes of a service. */
const undecidedMs = 20 * 60_000;
/** Added while a loss can be neither confirmed nor ruled out. */
const unreadableMs = 60_000;
/** A fault that shows this soon after a node's change may be about to show on the nodes that followed it. */
const recentMs = 30 * 60_000;
/** Between two nodes, so that the load per node does not grow with the cluster. */
const nodesPerRound = 3;
/** Probes that hang must leave connections for the renewal of the Lease. */
const concurrentNodes = 3;

const limit = jobCache(() => requestLimiter(concurrentNodes));

/** A changed node that can be compared. */
type Subject = Change & {
  readonly before: NodeBaseline;
  readonly address: string;
  readonly isPathTestDue: boolean;
};

interface Case {
  readonly subject: Subject;
  readonly loss: NodeLoss;
  readonly regression: Regression;
  /** A clause, if it works without the change. */
  readonly detail: string;
}

/** Compares one node with its baseline. `address` is for a node that may have got a new one. */
export function observeLoss(
  run: RunState,
  node: string,
  address?: string,
): Promise<readonly SignalReport[]> {
  const changed = run.changes.own.filter((each) => each.node === node);
  const subjects = subjectsOf(run, changed).map((each) => ({
    ...each,
    address: address ?? each.address,
  }));
  return examineAll(run, subjects);
}

/**
 * The same for the nodes under observation. While the hop is under way they take turns. A node that has not shown its
 * network yet is compared as soon as it has a pod.
 */
async function observe(run: RunState, { stage }: Selection): Promise<readonly SignalReport[]> {
  const { comparisons } = run;
  const lastTime = ({ node }: Subject): number => comparisons.lastComparedAt(node) ?? 0;
  const all = subjectsOf(run, withAssumedBaselines(run, observedNodes(run, stage))).toSorted(
    (a, b) => lastTime(a) - lastTime(b),
  );
  const withPaths = all.filter(({ before }) => before.fromPods?.paths.length);
  const pathsDue = comparisons.paths.takeDue(
    withPaths.map(({ node }) => node),
    run.ports.clock.now(),
  );
  const due: Subject[] = [];
  for (const [index, subject] of all.entries()) {
    const isPathTestDue = pathsDue.includes(subject.node);
    const isItsTurn =
      isPathTestDue ||
      stage === "ending" ||
      index < nodesPerRound ||
      comparisons.lastComparedAt(subject.node) === undefined;
    if (isItsTurn || (await canShowNetwork(run, subject))) due.push({ ...subject, isPathTestDue });
  }
  return examineAll(run, due);
}

async function retest(run: RunState, regression: Regression): Promise<SignalReport | undefined> {
  const signal = lossSignals.find((each) => each === regression.signal);
  const changed = run.changes.of(regression.subject);
  if (signal === undefined || changed === undefined) return undefined;
  const failing = run.regressions.concluded().filter((each) => each.signal === signal);
  const persists = (await observeLoss(run, changed.node)).some((each) => each.signal === signal);
  const tested = updateEvidence(regression, {
    withoutChange: persists ? "keeps-failing" : "works",
  });
  const nodes = failing.flatMap((each) => each.nodes);
  const exposed = changesSince(run, nodes);
  return lossReport(run, { ...tested, exposed }, { changed, signal, detail: "it has ended" });
}

async function canShowNetwork(run: RunState, subject: Subject): Promise<boolean> {
  if (!isNetworkUnproven(run, subject)) return false;
  const pods = await unlessPortError(listKnownTargets(run, [subject.node]));
  return pods !== undefined && pods.length > 0;
}

function subjectsOf(run: KnownFacts, changed: readonly Change[]): readonly Subject[] {
  const nodes = new Map(run.snapshot.nodes.map((node) => [node.name, node]));
  return changed.flatMap((each) => {
    const { before } = each;
    const live = nodes.get(each.node);
    if (before === undefined || live === undefined) return [];
    if (isDowngraded(each)) return [];
    if (!run.changes.upgraded.has(each.node) && isReplaced(each, live)) return [];
    return { ...each, before, address: run.addresses.of(live), isPathTestDue: true };
  });
}

/** A broken node also fails the paths of the nodes at the other end, so those are left out. */
async function examineAll(
  run: RunState,
  subjects: readonly Subject[],
): Promise<readonly SignalReport[]> {
  const cases = (await Promise.all(subjects.map((subject) => examine(run, subject)))).flat();
  const confirmed = cases.filter(({ regression }) => isConfirmed(regression));
  const reported = confirmed.length > 0 ? confirmed : cases;
  for (const each of cases) if (!reported.includes(each)) reportWorking(run, each.regression);
  const exposed = confirmed.length > 0 ? await findExposed(run, confirmed) : [];
  return reported.map(({ subject, loss, regression, detail }) => {
    const needsPod = loss.signal === "pod-network" && !isOfPodNetwork(loss);
    const lasting = { signal: loss.signal, changed: subject, detail, needsPod };
    return lossReport(run, { ...regression, exposed }, lasting);
  });
}

/** Whether a probe has failed, as opposed to one that is missing. */
function isOfPodNetwork({ network, path }: NodeLoss): boolean {
  return network !== undefined || path !== undefined;
}

function toRegression({ node }: Subject, loss: NodeLoss, evidence: Evidence): Regression {
  const { signal, symptom } = loss;
  const impact = isOfPodNetwork(loss) ? "pod-network" : "node";
  return { signal, subject: node, nodes: [node], symptom, impact, evidence };
}

async function examine(run: RunState, subject: Subject): Promise<readonly Case[]> {
  const { node, before } = subject;
  const known = recordedLoss(run, node);
  const comparison = await awaitComparison(run, subject);
  // The node would otherwise pass once its unreachable pods have moved away.
  const needsEvidence = known !== undefined && isConfirmed(known);
  const loss =
    comparison.loss ?? (needsEvidence ? unrefutedLoss(run, subject, comparison) : undefined);
  for (const signal of lossSignals)
    if (signal !== loss?.signal) reportWorking(run, { signal, subject: node });
  if (loss === undefined) return [];
  const { detail = "", suspect = node, ...control } = await readLossControl(run, subject, loss);
  const withChange = (await isUndecided(run, subject, loss)) ? "fails" : "keeps-failing";
  const regression = {
    ...toRegression(subject, loss, { withChange, ...control }),
    nodes: [suspect],
  };
  if (!isCleared(regression)) return [{ subject, loss, regression, detail }];
  reportRegression(run, regression);
  run.ports.reporter.warn(
    `${node}: ${loss.path ? "a path of " : ""}its pod network is no longer checked, because a NetworkPolicy has changed and ${loss.symptom}`,
  );
  const remaining = withoutLoss(run, node, before, loss);
  run.changes.amend(node, { before: remaining });
  return examine(run, { ...subject, before: remaining });
}

function withoutLoss(
  run: RunState,
  node: string,
  before: NodeBaseline,
  loss: NodeLoss,
): NodeBaseline {
  if (loss.path === undefined || before.fromPods === undefined)
    return { ...before, network: undefined };
  const { path } = loss.path;
  const waived = withoutBaseline([path], "a NetworkPolicy has changed");
  run.comparisons.paths.note(node, waived, run.ports.clock.now());
  const paths = before.fromPods.paths.filter((each) => each !== path);
  return { ...before, fromPods: { ...before.fromPods, paths } };
}

/** The loss that an earlier comparison has recorded, unless this one shows that it is over. */
function unrefutedLoss(
  run: KnownFacts,
  subject: Subject,
  comparison: Comparison,
): NodeLoss | undefined {
  const loss = recordedLoss(run, subject.node);
  if (loss === undefined || isLossAllowed(run, loss.signal) || !runsChange(run, subject))
    return undefined;
  if (isIntact(comparison, loss)) return undefined;
  return { signal: loss.signal, symptom: `nothing shows that its ${loss.signal} has recovered` };
}

function isIntact(comparison: Comparison, { signal }: Pick<NodeLoss, "signal">): boolean {
  return signal === "pod-network" ? comparison.isNetworkIntact : comparison.isInventoryIntact;
}

/** Gives a loss time to end, and returns the last comparison. One that cannot be read does not end the wait at once. */
async function awaitComparison(run: RunState, subject: Subject): Promise<Comparison> {
  const { clock } = run.ports;
  let last = await awaitAnswer(run, subject);
  const first = last.loss ?? unrefutedLoss(run, subject, last);
  if (first === undefined) return last;
  let loss = first;
  let since = clock.now();
  const poll = async (): Promise<PollResult<undefined> | NoAnswer> => {
    last = await compare(run, subject);
    if (last.loss === undefined && last.noAnswer !== undefined)
      return { kind: "no-answer", reason: last.noAnswer };
    if (last.loss !== undefined && last.loss.signal !== loss.signal) since = clock.now();
    loss = last.loss ?? loss;
    if (last.loss !== undefined && (await isUndecided(run, subject, loss))) {
      since = clock.now();
      return { kind: "waiting", reason: loss.symptom };
    }
    const limitMs =
      graceMs(run, subject, loss, since) + (last.loss === undefined ? unreadableMs : 0);
    if (isIntact(last, loss) || clock.now() - since >= limitMs)
      return { kind: "passed", value: undefined };
    const seen = toRegression(subject, loss, { withChange: "fails", withoutChange: "untested" });
    reportRegression(run, run.regressions.find(seen) ?? seen, since);
    return { kind: "waiting", reason: loss.symptom };
  };
  await waitFor(run.ports, {
    node: subject.node,
    what: "it to be as healthy as before its change",
    deadlineMs: undecidedMs + run.request.timeouts.recoveryMs + convergenceMs + unreadableMs,
    intervalMs,
    interruption: () => abortError(run, `while ${subject.node} was degraded`),
    poll,
  });
  return last;
}

/** The first comparison that shows a loss, or in which every request got a response. */
async function awaitAnswer(run: RunState, subject: Subject): Promise<Comparison> {
  const request = async (): Promise<Comparison> => {
    const comparison = await compare(run, subject);
    if (comparison.loss !== undefined || comparison.noAnswer === undefined) return comparison;
    throw new PortError({ kind: "unreachable", message: comparison.noAnswer });
  };
  const wait = { node: subject.node, what: "it to be compared with its earlier state" };
  // A cancelled run still verifies its node, so a request to stop does not end this wait.
  return withRetry(run.ports, { ...wait, request });
}

/** A service that has restarted may stay up, and a cable without a switch has no carrier while its other end reboots. */
async function isUndecided(run: RunState, { node }: Subject, loss: NodeLoss): Promise<boolean> {
  if (loss.inventory?.kind === "service-restart") return true;
  if (loss.inventory?.kind !== "carrier") return false;
  const others = run.snapshot.nodes.filter(
    ({ name }) => name !== node && run.progress.nodes.inFlight.has(name),
  );
  const bootIds = await Promise.all(
    others.map(({ address }) => unlessPortError(run.ports.talos.bootId(address))),
  );
  return bootIds.includes(undefined);
}

/** How long a loss that began at `since` may last. After a boot, the node is still cordoned, so waiting costs no requests. */
function graceMs(
  run: KnownFacts,
  { node, verified, before }: Subject,
  { signal }: NodeLoss,
  since: number,
): number {
  const upgraded = run.changes.upgraded.get(node);
  if (verified === undefined || upgraded?.isRolledBack) {
    if (signal === "extension-service") return run.request.timeouts.recoveryMs;
    return signal === "pod-network" ? convergenceMs : hostNetworkMs;
  }
  if (signal !== "pod-network" || upgraded === undefined) return lateLossMs;
  // A node without pods has passed its verification before its network had to work.
  const bootedAt = run.comparisons.firstComparedAt(before) ?? since;
  return Math.max(lateLossMs, bootedAt + convergenceMs - since);
}

function compare(run: RunState, subject: Subject): Promise<Comparison> {
  const { node, before } = subject;
  run.comparisons.noteComparison(node, before, run.ports.clock.now());
  return limit(run)(() => compareSameMachine(run, subject));
}

/** Since the last snapshot, another machine may have taken the node's name. */
async function compareSameMachine(run: RunState, subject: Subject): Promise<Comparison> {
  const { node: name, address, before } = subject;
  const comparison = await compareNode(run, { name, address }, before, subject);
  if (comparison.loss === undefined && comparison.noAnswer === undefined) return comparison;
  if (await isOtherMachine(run, subject))
    return { loss: undefined, isNetworkIntact: false, isInventoryIntact: false };
  return comparison;
}

/** A board's UUID can change with its Talos, so it identifies the machine only while that runs the verified system. */
async function isOtherMachine(run: RunState, { node, verified }: Subject): Promise<boolean> {
  if (verified === undefined || isReverting(run) || run.changes.isRolledBack(node)) return false;
  const live = await unlessPortError(findNode(run.ports.kubernetes, node));
  return live !== undefined && !isSameMachine(live, verified);
}

/**
 * Another changed node is exposed if it has the same loss. A broken pod network may also be hidden on a node that has had
 * no pod to show it or less time, or is still rebooting.
 */
async function findExposed(run: RunState, confirmed: readonly Case[]): Promise<readonly string[]> {
  const broken = confirmed.map(({ subject }) => subject.node);
  const signals = new Set(confirmed.map(({ loss }) => loss.signal));
  const firstAt = Math.min(...confirmed.map(({ subject }) => subject.before.at));
  const isRecent = clusterNow(run) - firstAt < recentMs;
  const rebooting = changingNodes(run);
  const exposed = [...new Set([...broken, ...(signals.has("pod-network") ? rebooting : [])])];
  const others = subjectsOf(run, observedNodes(run, "ending")).filter(
    ({ node }) => !broken.includes(node),
  );
  for (const other of others) {
    const { loss } = await compare(run, { ...other, isPathTestDue: signals.has("pod-network") });
    const hasHadLessTime = isRecent && other.before.at > firstAt;
    const mayHideIt =
      signals.has("pod-network") && (isNetworkUnproven(run, other) || hasHadLessTime);
    // A control-plane node's own requests also fail if they go to a broken node.
    const isOwnLoss = loss?.network?.failed.some(({ pod }) => !broken.includes(pod.node)) ?? true;
    if (mayHideIt || (loss !== undefined && signals.has(loss.signal) && isOwnLoss))
      exposed.push(other.node);
  }
  return exposed.filter((node) => !broken.includes(node));
}
