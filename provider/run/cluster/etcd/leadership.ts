import { UpgradeError } from "../../../errors/upgrade-error";
import { hasLeader } from "../../../model/etcd";
import type { Node } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import type { EtcdView } from "../../../model/snapshot";
import { type Ports, type TalosApi, unlessPortError } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import { describeOutcome } from "../../job/connection/talosctl-command";

const commandMs = 30_000;
// etcd transfers leadership within an election timeout, 1 s by default. The rest is margin for heavy load.
const transferTimeoutMs = 20_000;
const intervalMs = 1_000;
const attempts = 3;

type HandOffPorts = Pick<Ports, "talos" | "talosctl" | "clock" | "reporter">;

/** The member that is about to go down, and all control-plane nodes. */
interface HandOff {
  readonly node: Pick<Node, "name" | "address">;
  readonly controlPlane: readonly Pick<Node, "name" | "address">[];
}

/** Whether this node's member is the leader of a cluster with other voting members. */
export function leads(views: readonly EtcdView[], node: string): boolean {
  const own = views.find((view) => view.node === node);
  if (own === undefined) return false;
  const voters = own.members.filter(({ isLearner }) => !isLearner).length;
  return voters > 1 && own.leaderId === own.memberId;
}

/**
 * Transfers etcd leadership and waits until all members agree on a new leader. An election during the reboot would
 * block writes until it times out. The members' status decides the result, not talosctl's exit code.
 *
 * @throws UpgradeError LEADER_NOT_HANDED_OFF.
 */
export async function handOffLeadership(ports: HandOffPorts, handOff: HandOff): Promise<void> {
  const { name, address } = handOff.node;
  let reason = "";
  for (let attempt = 1; attempt <= attempts; attempt += 1) {
    ports.reporter.emit({
      kind: "status",
      node: name,
      text: "is the etcd leader; transferring leadership to another member",
    });
    const outcome = await ports.talosctl.forfeitLeadership(address, { deadlineMs: commandMs });
    const problem = await waitUntilResolved(ports, {
      node: name,
      what: "every member to follow a new leader",
      awaitsResponse: true,
      deadlineMs: transferTimeoutMs,
      intervalMs,
      findProblem: async () =>
        findLeaderProblem(await readEtcd(ports.talos, handOff.controlPlane), name),
    });
    if (problem === undefined) return;
    reason = problem + (outcome.exitCode === 0 ? "" : `; ${describeOutcome(outcome)}`);
  }
  throw new UpgradeError("LEADER_NOT_HANDED_OFF", { values: { node: name, reason } });
}

function findLeaderProblem(views: readonly EtcdView[], node: string): string | undefined {
  const leaders = new Set(views.map(({ leaderId }) => leaderId));
  if (leaders.size > 1) return "the members follow different leaders";
  if (!views.every(hasLeader)) return "etcd has no leader";
  return leads(views, node) ? "it is still the leader" : undefined;
}

/**
 * The next control-plane node to upgrade. Among those with the fewest primaries, it is the first in plan order that is
 * not the etcd leader right now, or else the leader: transferring leadership pauses writes for less time than a
 * switchover. An unreachable member counts as a follower and is left to the quorum guard.
 */
export async function chooseControlPlaneNode(
  talos: Pick<TalosApi, "etcdStatus">,
  pending: readonly [UpgradeNode, ...UpgradeNode[]],
  primaries: ReadonlyMap<string, number> = new Map(),
): Promise<UpgradeNode> {
  const count = ({ node }: UpgradeNode): number => primaries.get(node) ?? 0;
  const fewest = Math.min(...pending.map(count));
  const candidates = pending.filter((change) => count(change) === fewest);
  for (const change of candidates) {
    if (!(await isLeader(talos, change.address))) return change;
  }
  return candidates[0] ?? pending[0];
}

async function isLeader(talos: Pick<TalosApi, "etcdStatus">, address: string): Promise<boolean> {
  const status = await unlessPortError(talos.etcdStatus(address));
  return status !== undefined && hasLeader(status) && status.memberId === status.leaderId;
}

type EtcdReads = Pick<TalosApi, "etcdStatus" | "etcdMembers" | "etcdAlarms">;

/** Reads each member's view of etcd, or only the status for a learner. Throws PortError if a member is unreachable. */
export async function readEtcd(
  talos: EtcdReads,
  nodes: readonly Pick<Node, "name" | "address">[],
): Promise<readonly EtcdView[]> {
  return Promise.all(nodes.map((node) => readView(talos, node)));
}

async function readView(
  talos: EtcdReads,
  { name, address }: Pick<Node, "name" | "address">,
): Promise<EtcdView> {
  const lists = Promise.all([talos.etcdMembers(address), talos.etcdAlarms(address)]);
  // A learner rejects these requests.
  lists.catch(() => undefined);
  const status = await talos.etcdStatus(address);
  if (status.isLearner) return { node: name, ...status, members: [], alarms: [] };
  const [members, alarms] = await lists;
  return { node: name, ...status, members, alarms };
}
