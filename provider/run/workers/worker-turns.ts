import { runsImage } from "../../model/images";
import type { Node } from "../../model/node";
import type { UpgradeNode } from "../../model/plan";
import type { Parallelism } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { groupReader } from "../../plan/requested";
import { describeDuration, listed, nameOf } from "../../model/text";
import type { BudgetFacts, KubernetesApi, PodFacts } from "../../ports";
import { type Fields, fieldsOf, listOf } from "../../model/fields";
import { evictablePods } from "../drain/pods";
import { lastReplicas, lastReplicasAlone, namesOf, type Workload } from "../drain/last-replicas";
import { budgetsOf } from "../drain/obstacles";
import { lastCopiesBeside } from "../node/protect-storage";
import { withRetry } from "../../verify/wait-for";
import { requireOwnChecks } from "../checks";
import type { RunState } from "../run-state";
import { recordBaseline, requireRecovery } from "../node/workload-baseline";
import { throwIfStopped } from "../stopping";

/** What decides whose turn it is. */
export interface Turns {
  /** The workers that wait, in the plan's order; those that are running may be among them. */
  readonly pending: readonly UpgradeNode[];
  readonly running: readonly UpgradeNode[];
  /** Those that must wait for others to get out of their way; none by default. */
  readonly waiting?: readonly UpgradeNode[];
  /** At most so many at once; from 1 on. */
  readonly limit: number;
  readonly nodes: ClusterSnapshot["nodes"];
  /** Images that a worker has booted in this run: what a node runs does not always tell its image. */
  readonly booted: ReadonlySet<string>;
  /** Label selectors in order. */
  readonly groups: readonly string[];
}

/**
 * The worker to be started now; undefined while none may. A group is finished before the next begins, and a
 * new image is tried by one worker alone.
 */
export function nextWorker(turns: Turns): UpgradeNode | undefined {
  const { pending, running, waiting = [], limit, nodes } = turns;
  const names = new Set([...running, ...waiting].map(({ node }) => node));
  const next = pending.find(({ node }) => !names.has(node));
  if (next === undefined || running.length >= limit) return undefined;
  if (running.length === 0) return next;
  if (![next, ...running].every((change) => isProven(change, turns))) return undefined;
  const groupOf = groupReader(turns.groups);
  const placeOf = ({ node }: UpgradeNode): number => groupOf(nodeCalled(node, nodes));
  const before = [...running, ...waiting];
  return before.every((change) => placeOf(change) >= placeOf(next)) ? next : undefined;
}

/**
 * Whether a worker runs the image already, so that more than one may get it at once. One that is to get it
 * again proves nothing.
 */
function isProven({ image }: UpgradeNode, { nodes, booted, pending }: Turns): boolean {
  if (booted.has(image)) return true;
  const unproven = new Set(pending.map(({ node }) => node));
  return nodes.some(
    (node) => node.role === "worker" && !unproven.has(node.name) && runsImage(node, image),
  );
}

function nodeCalled(name: string, nodes: ClusterSnapshot["nodes"]): Pick<Node, "labels"> {
  return nodes.find((node) => node.name === name) ?? { labels: {} };
}

/**
 * How many workers may be down at once: at least one, and one schedulable worker stays to take the pods of
 * the others. A worker that only we have cordoned counts as schedulable.
 */
export function workerLimit(
  parallelism: Parallelism,
  nodes: readonly Pick<Node, "role" | "unschedulable" | "cordonMark">[],
): number {
  const workers = nodes.filter(({ role }) => role === "worker");
  const schedulable = workers.filter((worker) => !staysCordoned(worker)).length;
  const requested =
    parallelism.kind === "count"
      ? parallelism.count
      : Math.floor((workers.length * parallelism.percent) / 100);
  return Math.max(1, Math.min(requested, schedulable - 1));
}

function staysCordoned({
  unschedulable,
  cordonMark,
}: Pick<Node, "unschedulable" | "cordonMark">): boolean {
  return unschedulable && cordonMark !== "false";
}

type WorkerTurn =
  /** With the workloads that pause while the node is away. */
  | { readonly kind: "go"; readonly last: readonly Workload[] }
  | { readonly kind: "wait"; readonly reason: string };

/**
 * Whether a node may go now beside those that run. It waits where it has the last ready replica of a workload
 * or the last good copy of a volume, or where both drains need one budget. Alone, each may go.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED; alone, of `lastReplicasAlone`.
 */
export async function askForTurn(
  run: RunState,
  node: string,
  running: readonly string[],
): Promise<WorkerTurn> {
  if (running.length === 0) return { kind: "go", last: await lastReplicasAlone(run, node) };
  const last = await lastReplicas(run, node, running);
  if (last.length > 0) {
    const reason = `it has the last ready replica of ${namesOf(last)} while ${running.join(", ")} is away`;
    return { kind: "wait", reason };
  }
  const copies = await lastCopiesBeside(run, node, running);
  if (copies !== undefined)
    return { kind: "wait", reason: `${copies} while ${running.join(", ")} is away` };
  const reason = await withRetry(run.ports, {
    node,
    what: "an answer about its disruption budgets",
    ask: () => budgetObstacleBeside(run.ports.kubernetes, node, running),
  });
  return reason === undefined ? { kind: "go", last } : { kind: "wait", reason };
}

/**
 * Why a node must wait while others run; undefined where its drain can begin. Two drains that need one budget
 * would starve each other. Throws PortError.
 */
export async function budgetObstacleBeside(
  kubernetes: Pick<KubernetesApi, "podsOnNode" | "budgets">,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  const pods = await evictablePods(kubernetes, node);
  if (pods.length === 0) return undefined;
  const budgets = guarding(pods, await kubernetes.budgets());
  if (budgets.length === 0) return undefined;
  const spent = budgets.find(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  if (spent !== undefined) return `budget ${nameOf(spent)} allows no disruption now`;
  for (const other of running) {
    const [shared] = guarding(await evictablePods(kubernetes, other), budgets);
    if (shared !== undefined) return `pods of budget ${nameOf(shared)} are still leaving ${other}`;
  }
  return undefined;
}

function guarding(
  pods: readonly PodFacts[],
  budgets: readonly BudgetFacts[],
): readonly BudgetFacts[] {
  const names = new Set(pods.flatMap((pod) => budgetsOf(pod, budgets).map(nameOf)));
  return budgets.filter((budget) => names.has(nameOf(budget)));
}

const lookMs = 30_000;

/**
 * Watches the pods of upgraded nodes for the requested time, with the user's health checks. What was ready at
 * its beginning must be ready at its end.
 *
 * @throws UpgradeError SOAK_FAILED, HEALTH_CHECK_CLOSED, RUN_STOPPED.
 */
export async function soak(run: RunState, after: string): Promise<void> {
  const { ports, request, snapshot } = run;
  const { clock, reporter } = ports;
  const nodes = snapshot.nodes.map(({ name }) => name);
  await recordBaseline(run, nodes, { withReplicas: true });
  const before = await readRestarts(run);
  const until = clock.now() + request.soakMs;
  const what = "the soak period to end";
  const endWait = reporter.waits?.({ node: after, what });
  try {
    for (let left = request.soakMs; left > 0; left = until - clock.now()) {
      throwIfStopped(run, `while the pods of ${after} were watched`);
      reporter.status(`${after}: waiting for ${what}: ${describeDuration(left)} left`);
      await clock.sleep(Math.min(lookMs, left));
      await requireOwnChecks(run, `while the pods of ${after} were watched`);
    }
  } finally {
    endWait?.();
  }
  await requireRecovery(run, nodes, "SOAK_FAILED");
  const restarted = [...(await readRestarts(run))].filter(
    ([pod, restarts]) => restarts > (before.get(pod) ?? 0),
  );
  if (restarted.length > 0)
    reporter.warn(
      `${after}: containers restarted while its pods were watched, in ${listed(restarted.map(([pod]) => pod))}`,
    );
}

/** How often the containers of each pod have restarted. */
function readRestarts({ ports }: RunState): Promise<ReadonlyMap<string, number>> {
  return withRetry(ports, {
    node: "cluster",
    what: "Kubernetes to list its pods",
    ask: async () => {
      const all = { apiVersion: "v1", kind: "Pod", namespace: undefined };
      const pods = (await ports.kubernetes.objects(all)) ?? [];
      return new Map(pods.map((pod) => [podName(pod), restartsOf(pod)]));
    },
  });
}

function podName({ metadata }: Fields): string {
  const { namespace, name } = fieldsOf(metadata);
  return `${String(namespace)}/${String(name)}`;
}

function restartsOf({ status }: Fields): number {
  const containers = listOf(fieldsOf(status)["containerStatuses"]);
  return containers.reduce((sum, { restartCount }) => sum + (Number(restartCount) || 0), 0);
}
