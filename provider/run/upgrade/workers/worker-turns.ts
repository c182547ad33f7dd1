import { runsImage } from "../../../model/images";
import { type Node, takesPods } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import type { Parallelism } from "../../../model/request";
import type { ClusterSnapshot } from "../../../model/snapshot";
import { groupReader } from "../../../plan/requested";
import { nameOf } from "../../../model/text";
import type { KubernetesApi, PdbFacts } from "../../../ports";
import { disruptedPods } from "../../cluster/drain/pods";
import { awaitOtherReplicas, lastReplicas, namesOf } from "../../cluster/drain/last-replicas";
import { sharedResource } from "../../cluster/workloads/workload-health";
import { parallelStorageRisks } from "../../cluster/workloads/protect-storage";
import { withRetry } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";
import { canBeBlockedBy } from "../../../ports/inspection";
import { namespacesOf } from "../../cluster/drain/assess";
import type { PodFacts } from "../../../workloads/pod";
import type { WorkloadRef } from "../../../workloads/workload";
import { areReplacedFirst, type LastHost } from "./surging-workers";

/** The inputs for choosing the next worker. */
export interface Turns {
  /** The pending workers, in plan order. May include running ones. */
  readonly pending: readonly UpgradeNode[];
  readonly running: readonly UpgradeNode[];
  /** Workers that are blocked by running ones. */
  readonly waiting?: readonly UpgradeNode[];
  /** Maximum number of parallel upgrades; at least 1. */
  readonly limit: number;
  readonly nodes: ClusterSnapshot["nodes"];
  /** Images that a worker has booted in this run. A node's image cannot always be derived from what it runs. */
  readonly booted: ReadonlySet<string>;
  /** Label selectors in order. */
  readonly groups: readonly string[];
  /** The number of primaries on each node. Default: none. */
  readonly primaries?: ReadonlyMap<string, number>;
}

/**
 * The worker to start now; undefined if none may. Each group finishes before the next starts, its workers with primaries
 * go last, and a new image is first tried on a single worker.
 */
export function nextWorker(turns: Turns): UpgradeNode | undefined {
  const { pending, running, waiting = [], limit, nodes } = turns;
  const names = new Set([...running, ...waiting].map(({ node }) => node));
  const groupOf = groupReader(turns.groups);
  const groupIndexOf = ({ node }: UpgradeNode): number => groupOf(nodeNamed(node, nodes));
  const count = ({ node }: UpgradeNode): number => turns.primaries?.get(node) ?? 0;
  const left = pending.filter(({ node }) => !names.has(node));
  const [first] = left;
  const next =
    first === undefined || count(first) === 0
      ? first
      : left
          .filter((change) => groupIndexOf(change) === groupIndexOf(first))
          .toSorted((a, b) => count(a) - count(b))[0];
  if (next === undefined || running.length >= limit) return undefined;
  if (running.length === 0) return next;
  if (![next, ...running].every((change) => isImageTested(change, turns))) return undefined;
  // The primary could move to a worker that is still waiting.
  if (waiting.some((change) => count(change) < count(next))) return undefined;
  const before = [...running, ...waiting];
  return before.every((change) => groupIndexOf(change) >= groupIndexOf(next)) ? next : undefined;
}

/**
 * Whether a worker already runs the image, which allows parallel upgrades. Workers that are still pending do not count.
 */
function isImageTested({ image }: UpgradeNode, { nodes, booted, pending }: Turns): boolean {
  if (booted.has(image)) return true;
  const pendingNames = new Set(pending.map(({ node }) => node));
  return nodes.some(
    (node) => node.role === "worker" && !pendingNames.has(node.name) && runsImage(node, image),
  );
}

function nodeNamed(name: string, nodes: ClusterSnapshot["nodes"]): Pick<Node, "labels"> {
  return nodes.find((node) => node.name === name) ?? { labels: {} };
}

/**
 * How many workers may be down at once: at least one, but one schedulable worker must remain for the evicted pods. A
 * worker that only the run has cordoned counts as schedulable.
 */
export function workerLimit(
  parallelism: Parallelism,
  nodes: readonly Pick<Node, "role" | "unschedulable" | "cordonState">[],
): number {
  const workers = nodes.filter(({ role }) => role === "worker");
  const schedulable = workers.filter(takesPods).length;
  const requested =
    parallelism.kind === "count"
      ? parallelism.count
      : Math.floor((workers.length * parallelism.percent) / 100);
  return Math.max(1, Math.min(requested, schedulable - 1));
}

type WorkerTurn =
  /** `last` lists the workloads that have their last ready replica on the node. */
  | { readonly kind: "go"; readonly last: readonly WorkloadRef[] }
  | { readonly kind: "wait"; readonly reason: string };

interface Situation {
  /** The change stops no pod. */
  readonly isInPlace?: boolean;
  /** All running workers have finished their drains. */
  readonly areOthersDrained?: boolean;
}

/**
 * Decides whether a node may start in parallel with the running ones. It waits if it would stop a workload's last ready
 * replica or has a volume's last healthy replica, or if both drains need the same PDB or disrupt the same custom resource.
 * With none running, it may always start.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED; with none running, the errors of `awaitOtherReplicas`.
 */
export async function checkTurn(
  run: RunState,
  node: string,
  running: readonly string[],
  situation: Situation = {},
): Promise<WorkerTurn> {
  if (running.length === 0) return { kind: "go", last: await awaitOtherReplicas(run, node) };
  const last = await lastReplicas(run, node, running);
  if (last.length > 0 && !(await keepsServing(run, { node, last, running }, situation))) {
    const reason = `it has the last ready replica of ${namesOf(last)} while ${running.join(", ")} is down`;
    return { kind: "wait", reason };
  }
  const copies = await parallelStorageRisks(run, node, running);
  if (copies !== undefined)
    return { kind: "wait", reason: `${copies} while ${running.join(", ")} is down` };
  const shared = await sharedResource(run, node, running);
  if (shared !== undefined)
    return {
      kind: "wait",
      reason: `${shared} must recover from the upgrade of ${running.join(", ")}`,
    };
  const reason = await withRetry(run.ports, {
    node,
    what: "its PodDisruptionBudgets to be listed",
    request: () => parallelPdbObstacle(run.ports.kubernetes, node, running),
  });
  return reason === undefined ? { kind: "go", last } : { kind: "wait", reason };
}

async function keepsServing(
  run: RunState,
  host: LastHost,
  { isInPlace = false, areOthersDrained = false }: Situation,
): Promise<boolean> {
  // A replacement must not land on a worker that is about to be drained, or compete with its pods for room.
  if (!isInPlace && !areOthersDrained) return false;
  const own = await lastReplicas(run, host.node, []);
  const sharesWorkload = own.length < host.last.length;
  if (sharesWorkload) return false;
  return isInPlace || areReplacedFirst(run, host);
}

/**
 * Why a PDB makes the node wait for the running ones; undefined if its drain can start. Two drains that need the same
 * PDB would starve each other. Throws PortError.
 */
export async function parallelPdbObstacle(
  kubernetes: Pick<KubernetesApi, "podsOnNode" | "pdbs">,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  const pods = await disruptedPods(kubernetes, node);
  if (pods.length === 0) return undefined;
  const pdbs = pdbsCovering(pods, await kubernetes.pdbs(namespacesOf(pods), { liveFor: pods }));
  if (pdbs.length === 0) return undefined;
  const exhausted = pdbs.find(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  if (exhausted !== undefined)
    return `PodDisruptionBudget ${nameOf(exhausted)} allows no disruption now`;
  for (const other of running) {
    const [shared] = pdbsCovering(await disruptedPods(kubernetes, other), pdbs);
    if (shared !== undefined)
      return `pods of PodDisruptionBudget ${nameOf(shared)} are still leaving ${other}`;
  }
  return undefined;
}

function pdbsCovering(pods: readonly PodFacts[], pdbs: readonly PdbFacts[]): readonly PdbFacts[] {
  return pdbs.filter((pdb) => pods.some((pod) => canBeBlockedBy(pod, pdb)));
}
