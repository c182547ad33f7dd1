import { allowCommand } from "../../errors/commands";
import { UpgradeError } from "../../errors/upgrade-error";
import { acceptLossEntry, allowEntries } from "../../model/allow";
import type { ChangedNode, NodeBaseline } from "../../model/unresolved";
import { requestLimiter } from "../../ports/requests";
import { type PollResult, waitFor } from "../../verify/wait-for";
import { updateChangedNode } from "../begun-hop";
import { perRun, type RunState } from "../run-state";
import { stopError } from "../stopping";
import { type Blame, blameLoss } from "./blame-loss";
import {
  describeChange,
  type HopStage,
  isDowngraded,
  isReplaced,
  comparedNodes,
  runsChange,
} from "./changed-nodes";
import { setTaints } from "./counter-test";
import {
  type Comparison,
  compareNode,
  isLossAllowed,
  isNetworkUnproven,
  type NodeLoss,
} from "./node-losses";
import { recordVerdict } from "./verdict";
import { timeOfDay, unlessPortError } from "../../ports";
import { listKnownTargets } from "./network-paths";
import { removeTaints } from "../drain/taints";

const intervalMs = 3_000;
/** For the routes and tunnels of a node that has booted, counted from when its network agent is ready. */
const convergenceMs = 90_000;
/** Longer than Kubernetes takes to report the pods of a dead node as unready. */
const lateLossMs = 60_000;
/** Added while a loss can be neither confirmed nor ruled out. */
const unreadableMs = 60_000;
/** A fault that shows this soon after a node's change may be about to show on the nodes that followed it. */
const recentMs = 30 * 60_000;
/** Between two nodes, so that the load per node does not grow with the cluster. */
const nodesPerRound = 3;
/** Probes that hang must leave connections for the renewal of the Lease. */
const concurrentNodes = 3;

const memory = perRun(() => ({
  /** When each node was last compared. */
  comparedAt: new Map<string, number>(),
  limit: requestLimiter(concurrentNodes),
}));

/** A changed node that can be compared. */
interface Subject extends ChangedNode {
  readonly before: NodeBaseline;
  readonly address: string;
}

interface Case {
  readonly subject: Subject;
  readonly loss: NodeLoss;
  readonly blame: Blame;
}

/**
 * Requires that a node which has rebooted has its pod network and its inventory back. `address` is for a node that may
 * have got a new one.
 *
 * @throws UpgradeError CHANGE_BREAKS_NODE, CHANGED_NODE_DEGRADED, RUN_STOPPED.
 */
export async function requireNoLoss(run: RunState, node: string, address?: string): Promise<void> {
  const changed = run.progress.hop?.nodes.filter((each) => each.node === node) ?? [];
  for (const subject of subjectsOf(run, changed))
    await requireIntact(run, [{ ...subject, address: address ?? subject.address }]);
}

/**
 * The same for the nodes under observation. While the hop is under way they take turns. A node that has not shown its
 * network yet is compared as soon as it has a pod.
 */
export async function requireNoLateLoss(run: RunState, stage: HopStage): Promise<void> {
  const { comparedAt } = memory(run);
  const lastTime = ({ node }: Subject): number => comparedAt.get(node) ?? 0;
  const all = subjectsOf(run, comparedNodes(run, stage)).toSorted(
    (a, b) => lastTime(a) - lastTime(b),
  );
  const due: Subject[] = [];
  for (const [index, subject] of all.entries()) {
    const isItsTurn = stage === "ending" || index < nodesPerRound || !comparedAt.has(subject.node);
    if (isItsTurn || (await canShowNetwork(run, subject))) due.push(subject);
  }
  await requireIntact(run, due);
}

async function canShowNetwork(run: RunState, subject: Subject): Promise<boolean> {
  if (!isNetworkUnproven(run, subject)) return false;
  const pods = await unlessPortError(listKnownTargets(run, [subject.node]));
  return pods !== undefined && pods.length > 0;
}

function subjectsOf(run: RunState, changed: readonly ChangedNode[]): readonly Subject[] {
  const nodes = new Map(run.snapshot.nodes.map((node) => [node.name, node]));
  return changed.flatMap((each) => {
    const { before } = each;
    const live = nodes.get(each.node);
    if (before === undefined || live === undefined) return [];
    if (isDowngraded(run, each)) return [];
    if (!run.progress.upgraded.has(each.node) && isReplaced(each, live)) return [];
    return { ...each, before, address: live.address };
  });
}

/** A broken node also fails the paths of the nodes at the other end, so a guilty one is reported first. */
async function requireIntact(run: RunState, subjects: readonly Subject[]): Promise<void> {
  const cases = (await Promise.all(subjects.map((subject) => examine(run, subject)))).flat();
  const guilty = cases.filter(({ blame }) => blame.kind === "guilty");
  const reported = guilty[0] ?? cases[0];
  if (reported === undefined) return;
  for (const { subject, loss, blame } of guilty.length > 0 ? guilty : cases) {
    const isGuilty = blame.kind === "guilty";
    updateChangedNode(run, subject.node, { loss: { signal: loss.signal, isGuilty } });
  }
  const error = lossError(run, reported);
  if (guilty.length > 0) await declareGuilty(run, guilty, error);
  throw error;
}

async function examine(run: RunState, subject: Subject): Promise<readonly Case[]> {
  const { node, before } = subject;
  const comparison = await awaitComparison(run, subject);
  // A guilty node must show that it has recovered. It would otherwise pass once its unreachable pods have moved away.
  const needsEvidence = subject.loss?.isGuilty === true;
  const loss =
    comparison.loss ?? (needsEvidence ? unrefutedLoss(run, subject, comparison) : undefined);
  if (loss === undefined) {
    if (subject.loss !== undefined) updateChangedNode(run, node, { loss: undefined });
    return [];
  }
  const blame: Blame = runsChange(run, subject)
    ? await blameLoss(run, subject, loss)
    : { kind: "unknown" };
  if (blame.kind !== "innocent") return [{ subject, loss, blame }];
  run.ports.reporter.warn(
    `${node}: its pod network is no longer checked, because a NetworkPolicy has changed and ${loss.symptom}`,
  );
  const withoutNetwork = { ...before, network: undefined };
  updateChangedNode(run, node, { before: withoutNetwork });
  return examine(run, { ...subject, before: withoutNetwork });
}

/** The loss that an earlier comparison has recorded, unless this one shows that it is over. */
function unrefutedLoss(
  run: RunState,
  subject: Subject,
  comparison: Comparison,
): NodeLoss | undefined {
  const { loss } = subject;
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
  let last = await compare(run, subject);
  const first = last.loss ?? unrefutedLoss(run, subject, last);
  if (first === undefined) return last;
  let loss = first;
  let since = clock.now();
  const poll = async (): Promise<PollResult<undefined>> => {
    last = await compare(run, subject);
    if (last.loss !== undefined && last.loss.signal !== loss.signal) since = clock.now();
    loss = last.loss ?? loss;
    const limitMs = graceMs(run, subject, loss) + (last.loss === undefined ? unreadableMs : 0);
    if (isIntact(last, loss) || clock.now() - since >= limitMs)
      return { kind: "passed", value: undefined };
    return { kind: "waiting", reason: loss.symptom };
  };
  await waitFor(run.ports, {
    node: subject.node,
    what: "it to be as healthy as before its change",
    deadlineMs: run.request.timeouts.recoveryMs + convergenceMs + unreadableMs,
    intervalMs,
    interruption: () => stopError(run, `while ${subject.node} was degraded`),
    poll,
  });
  return last;
}

/** After a boot, the node is still cordoned, and an extension service may take minutes to start. */
function graceMs(
  { request, progress }: RunState,
  { node, verified }: Subject,
  { signal }: NodeLoss,
): number {
  if (verified !== undefined && !progress.upgraded.get(node)?.isRolledBack) return lateLossMs;
  return signal === "extension-service" ? request.timeouts.recoveryMs : convergenceMs;
}

function compare(run: RunState, { node, address, before }: Subject): Promise<Comparison> {
  const { comparedAt, limit } = memory(run);
  comparedAt.set(node, run.ports.clock.now());
  return limit(() => compareNode(run, { name: node, address }, before));
}

function lossError(run: RunState, { subject, loss, blame }: Case): UpgradeError {
  const entry = acceptLossEntry(loss.signal, run.progress.hop?.to ?? "");
  const values = {
    node: subject.node,
    change: runsChange(run, subject) ? describeChange(run, subject) : "its previous system",
    from: subject.from,
    symptom: loss.symptom,
    ...(loss.signal === "pod-network" && loss.network === undefined && { needsPod: "yes" }),
    accept: allowCommand(allowEntries(run.request), entry),
  };
  if (blame.kind !== "guilty") return new UpgradeError("CHANGED_NODE_DEGRADED", { values });
  return new UpgradeError("CHANGE_BREAKS_NODE", {
    values: { ...values, evidence: blame.evidence },
  });
}

/**
 * Another changed node is exposed if it has the same loss. A broken pod network may also be hidden on a node that has had
 * no pod to show it or less time, or is still rebooting.
 */
async function declareGuilty(
  run: RunState,
  guilty: readonly Case[],
  error: UpgradeError,
): Promise<void> {
  const broken = guilty.map(({ subject }) => subject.node);
  const signals = new Set(guilty.map(({ loss }) => loss.signal));
  const firstAt = Math.min(...guilty.map(({ subject }) => subject.before.at));
  const isRecent = timeOfDay(run.ports.clock) - firstAt < recentMs;
  const { hop, nodes } = run.progress;
  const rebooting = (hop?.nodes ?? [])
    .map(({ node }) => node)
    .filter((node) => nodes.inFlight.has(node));
  const exposed = [...new Set([...broken, ...(signals.has("pod-network") ? rebooting : [])])];
  const others = subjectsOf(run, comparedNodes(run, "ending")).filter(
    ({ node }) => !broken.includes(node),
  );
  for (const other of others) {
    const { loss } = await compare(run, other);
    const hasHadLessTime = isRecent && other.before.at > firstAt;
    const mayHideIt =
      signals.has("pod-network") && (isNetworkUnproven(run, other) || hasHadLessTime);
    // A control-plane node's own requests also fail if they go to a broken node.
    const isOwnLoss = loss?.network?.failed.some(({ pod }) => !broken.includes(pod.node)) ?? true;
    if (mayHideIt || (loss !== undefined && signals.has(loss.signal) && isOwnLoss))
      exposed.push(other.node);
  }
  const isolated = guilty
    .filter(({ loss }) => loss.network !== undefined)
    .map(({ subject }) => subject.node);
  recordVerdict(run, { error, exposed, broken, isolated });
  // The taints of this run, or of a killed one, would keep pods away from the unchanged nodes.
  const tainted = run.before.nodes.filter((node) => node.hasWaitingTaint).map(({ name }) => name);
  await removeTaints(run, tainted);
  await setTaints(
    run,
    exposed.filter((node) => !broken.includes(node)),
    "present",
  );
}
