import { UpgradeError } from "../../../errors/upgrade-error";
import {
  type ObservedEtcd,
  leadershipFingerprint,
  hasLeader,
  membersOf,
  survivesLoss,
} from "../../../model/etcd";
import {
  findEtcdProblems,
  checkMemberLoss,
  type Obstacle,
  mergeObstacles,
} from "../../../model/etcd-health";
import { isSameMachine, type Node } from "../../../model/node";
import { controlPlaneOf, type EtcdView } from "../../../model/snapshot";
import { PortError, timeOfDay } from "../../../ports";
import { waitForCatchUp } from "../../../ports/waiting";
import { asWaiting, firstLineOf } from "../../../verify/wait-for";
import { isRecentlyConfirmed } from "../checks/checks";
import type { Condition, Verdict } from "../../../verify/await-conditions";
import { requireConditions } from "../workloads/require-conditions";
import type { RunState } from "../../job/run-state";
import { handOffLeadership, leads, readEtcd } from "./leadership";
import { failedMemberOf } from "../../../model/plan";
import { allows } from "../../../model/allow";

// An election after a member rejoins takes seconds. The rest is margin for a slow disk.
const guardTimeoutMs = 120_000;
/** Time between two polls that must pass consecutively. */
const guardIntervalMs = 2_000;
// If the same member keeps being re-elected, the others are too slow to lead.
const maxHandOffs = 3;

/**
 * A control-plane node can go down: etcd is healthy twice in a row, with the same leader and term, and has quorum
 * without the node. Since 1.13, Talos no longer checks this itself (internal/app/lifecycle/lifecycle.go). If the node is
 * the leader, leadership is transferred and the check starts again.
 */
export function keepsQuorum(run: RunState, node: Node): Condition {
  let handOffs = 0;
  return etcdCondition(run, {
    subject: node.name,
    node: node.name,
    what: "etcd to be safe without it",
    obstacles: (seen) => obstaclesTo(run, seen, node.name),
    prepare: async ({ etcd, nodes }) => {
      if (!leads(etcd, node.name)) return false;
      if (handOffs === maxHandOffs) {
        const reason = `it was elected again after each of ${maxHandOffs} hand-offs`;
        throw new UpgradeError("LEADER_NOT_HANDED_OFF", { values: { node: node.name, reason } });
      }
      handOffs += 1;
      const leader = nodes.find(({ name }) => name === node.name) ?? node;
      await handOffLeadership(run.ports, { node: leader, controlPlane: nodes });
      return true;
    },
  });
}

/**
 * Waits until the control-plane components can restart: etcd is healthy twice in a row, with the same leader and term.
 * No member goes down, so one or two voting members are enough.
 *
 * @throws UpgradeError QUORUM_AT_RISK, RUN_STOPPED.
 */
export async function guardEtcd(run: RunState): Promise<void> {
  await requireConditions(run, [etcdIsHealthy(run)], { before: "before Kubernetes was changed" });
}

/** Like `guardEtcd`, between the restarts of two API servers. One pass is enough, since they do not disturb etcd. */
export async function awaitEtcdHealth(run: RunState): Promise<void> {
  const { confirmMs: _, ...condition } = etcdIsHealthy(run);
  await requireConditions(run, [condition], {
    before: "before the next control-plane node was changed",
  });
}

function etcdIsHealthy(run: RunState): Condition {
  return etcdCondition(run, {
    subject: "the control plane",
    what: "etcd to be healthy",
    obstacles: findEtcdProblems,
    prepare: () => Promise.resolve(false),
  });
}

interface Guard {
  /** What is about to restart. */
  readonly subject: string;
  /** The node that is about to go down, if any. */
  readonly node?: string;
  readonly what: string;
  readonly obstacles: (seen: ObservedEtcd) => readonly Obstacle[];
  /** Runs once etcd is safe. Returns whether it changed etcd. */
  readonly prepare: (seen: ControlPlaneStatus) => Promise<boolean>;
}

function etcdCondition(run: RunState, guard: Guard): Condition {
  const readEveryMember = memberReader(run, guard.node);
  const { progress, ports } = run;
  let seen: ControlPlaneStatus;
  const probe = async (): Promise<Verdict> => {
    seen = await readEveryMember();
    const obstacles = guard.obstacles(seen);
    if (obstacles.length > 0) {
      const { what, remedy } = mergeObstacles(obstacles);
      return { kind: "waiting", reason: what, remedy };
    }
    const key = leadershipFingerprint(seen.etcd);
    return { kind: "passed", key, isConfirmed: isRecentlyConfirmed(run, key) };
  };
  return {
    what: guard.what,
    intervalMs: guardIntervalMs,
    confirmMs: guardIntervalMs,
    deadline: {
      ms: guardTimeoutMs,
      error: (what, remedy) => quorumAtRisk(guard.subject, { what, remedy }),
    },
    probe: async () => {
      const verdict = await probe().catch(asWaiting);
      if (verdict.kind !== "passed") progress.health.invalidate();
      return verdict;
    },
    onPassed: () => {
      const leaderAndTerm = leadershipFingerprint(seen.etcd);
      progress.health.confirm({ at: timeOfDay(ports.clock), leaderAndTerm, isComplete: false });
      return guard.prepare(seen);
    },
  };
}

export function quorumAtRisk(node: string, { what, remedy }: Obstacle): UpgradeError {
  return new UpgradeError("QUORUM_AT_RISK", { values: { node, obstacles: what, remedy } });
}

/** Rechecks the conditions of `keepsQuorum` once. False if the node is the leader, a member is unreachable, or an outage has made the result stale. */
export async function isSafeNow(run: RunState, node: Node): Promise<boolean> {
  const outages = run.ports.connection?.outages();
  const seen = await checkOnce(run, node.name, memberReader(run, node.name));
  if (run.ports.connection?.outages() !== outages) return false;
  return seen.obstacles.length === 0 && !leads(seen.etcd, node.name);
}

/**
 * Returns a function that lists why the node must not go down right now, ignoring leadership. The node's own member may
 * lag, since the installer writes to the same disk.
 */
export function obstacleReader(run: RunState, node: string): () => Promise<readonly Obstacle[]> {
  const readEveryMember = memberReader(run, node);
  const readOthers = async (): Promise<ControlPlaneStatus> => {
    const seen = await readEveryMember();
    const etcd = seen.etcd.map((view) =>
      view.node === node ? { ...view, raftAppliedIndex: Number.MAX_SAFE_INTEGER } : view,
    );
    return { ...seen, etcd };
  };
  return async () => (await checkOnce(run, node, readOthers)).obstacles;
}

async function checkOnce(
  run: RunState,
  node: string,
  readEveryMember: () => Promise<ControlPlaneStatus>,
): Promise<{ readonly etcd: readonly EtcdView[]; readonly obstacles: readonly Obstacle[] }> {
  try {
    const seen = await readEveryMember();
    return { etcd: seen.etcd, obstacles: obstaclesTo(run, seen, node) };
  } catch (error) {
    // Without quorum the Kubernetes API is down too, so the members' current addresses cannot be looked up.
    if (!(error instanceof PortError) && !(error instanceof UpgradeError)) throw error;
    return { etcd: [], obstacles: [{ what: firstLineOf(error), remedy: "" }] };
  }
}

/** Why no control-plane node may go down now; empty if one may. `allow` can permit a loss of quorum. */
function obstaclesTo(
  run: Pick<RunState, "direction" | "planned" | "request">,
  seen: ObservedEtcd,
  node: string,
): readonly Obstacle[] {
  const allowsDowntime = allows(run.request, "control-plane-downtime");
  const failed = failedMember(run, node);
  if (failed !== undefined) return obstaclesToRollback(seen, failed, { allowsDowntime });
  return [...findEtcdProblems(seen), ...(allowsDowntime ? [] : checkMemberLoss(seen.etcd))];
}

/** The member that need not be healthy while this node goes down: its own, if its change may have broken it. */
function failedMember(
  { direction, planned }: Pick<RunState, "direction" | "planned">,
  node: string | undefined,
): string | undefined {
  if (direction.kind === "revert") return direction.node;
  return failedMemberOf(planned.plan.hops) === node ? node : undefined;
}

/** Why a node whose own member may be broken must not go down. All other members must be healthy, and have quorum. */
export function obstaclesToRollback(
  seen: ObservedEtcd,
  failed: string,
  { allowsDowntime }: { readonly allowsDowntime: boolean },
): readonly Obstacle[] {
  const controlPlane = [...seen.nodes, ...seen.unreadable].filter(({ role }) => role !== "worker");
  // With so few members, quorum is lost for as long as this one is broken.
  if (allowsDowntime && !survivesLoss(Math.max(controlPlane.length, membersOf(seen.etcd).length)))
    return [];
  const problems = findEtcdProblems(seen).filter(
    ({ node, fact }) => node !== failed || fact === "alarm",
  );
  return [...problems, ...checkMemberLoss(seen.etcd)];
}

/** Every member's view, and the control-plane nodes that were queried. */
interface ControlPlaneStatus extends ObservedEtcd {
  readonly nodes: readonly Node[];
}

/**
 * Reads every member at its last known address. If one is unreachable or unknown, observes the cluster and reads all of
 * them again.
 */
function memberReader(
  run: RunState,
  leaving: string | undefined,
): () => Promise<ControlPlaneStatus> {
  const { talos, clock } = run.ports;
  const { unreadable } = run.snapshot;
  const failed = failedMember(run, leaving);
  let nodes: readonly Node[] = controlPlaneOf(run.snapshot);
  const read = async (): Promise<ControlPlaneStatus> => {
    const queried = nodes;
    const readStatus = ({ node }: EtcdView) =>
      talos.etcdStatus(queried.find(({ name }) => name === node)?.address ?? node);
    const etcd = await waitForCatchUp({ clock, readStatus }, await readViews(run, queried, failed));
    return { etcd, nodes: queried, unreadable };
  };
  return async () => {
    const seen = await read().catch(() => undefined);
    if (seen !== undefined && (failed !== undefined || !listsUnknown(seen.etcd))) return seen;
    nodes = await controlPlaneNow(run, nodes);
    return read();
  };
}

/** Requests to a broken member hang, so one that may have failed is read only if it leads. */
async function readViews(
  { ports, direction }: RunState,
  nodes: readonly Node[],
  failed: string | undefined,
): Promise<readonly EtcdView[]> {
  if (failed === undefined) return readEtcd(ports.talos, nodes);
  if (direction.kind === "revert" && direction.isOffline) return [];
  const others = await readEtcd(
    ports.talos,
    nodes.filter(({ name }) => name !== failed),
  );
  const ids = others.map(({ memberId }) => memberId);
  const isLeader = others.some((view) => hasLeader(view) && !ids.includes(view.leaderId));
  return isLeader ? readEtcd(ports.talos, nodes) : others;
}

function listsUnknown(views: readonly EtcdView[]): boolean {
  const queried = new Set(views.map(({ memberId }) => memberId));
  return views.some(({ members }) => members.some(({ id }) => !queried.has(id)));
}

/**
 * The known control-plane nodes at their current addresses, which DHCP may have changed, plus any that have joined. A
 * node that is unreadable, or whose name another machine has taken, keeps its last known state. Throws the
 * observation's PortError or UpgradeError.
 */
export async function controlPlaneNow(
  run: Pick<RunState, "observe">,
  known: readonly Node[],
): Promise<readonly Node[]> {
  const seen = await run.observe();
  const followed = known.map((node) => {
    const now = seen.nodes.find(({ name }) => name === node.name);
    if (now === undefined || !isSameMachine(node, now)) return node;
    return { ...node, address: now.address };
  });
  const joined = seen.nodes.filter(
    ({ name, role }) => role === "controlplane" && known.every((node) => node.name !== name),
  );
  return [...followed, ...joined];
}
