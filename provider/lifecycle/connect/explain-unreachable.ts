import {
  type BackupSettings,
  findBackups,
  type FindPorts,
} from "../../backup/archive/find-backups";
import type { BackedUpCluster } from "../../backup/archive/read-backups";
import { UpgradeError, hasCode } from "../../errors/upgrade-error";
import { hasLeader } from "../../model/etcd";
import { discoverControlPlane } from "../../observe/discovered-members";
import { type ServiceFacts, type TalosApi, isPortError } from "../../ports";
import { lineOf } from "../../model/text";
import { unreachableAfter } from "../../ports/waiting";
import { describeUnread } from "../../backup/archive/describe-unread";

interface DiagnosisPorts extends FindPorts {
  readonly talos: Pick<TalosApi, "members" | "services" | "etcdStatus" | "etcdMembership">;
}

interface Cluster {
  readonly request: BackupSettings;
  readonly identity: BackedUpCluster;
  /** Host names or addresses from the talosconfig. */
  readonly endpoints: readonly string[];
}

/** The etcd member of one control-plane node. `working` includes a member that may not be queried. */
type MemberState =
  | { readonly kind: "working" }
  | {
      readonly kind: "no-leader" | "restarting" | "broken" | "unreachable";
      readonly description: string;
    };

/** Timeout of each of the two rounds of requests. It is short because the user has already waited. */
const timeout = { ms: 2_000, message: "request timed out" };

/** How long etcd may be Preparing in a normal boot, during which it may pull its image. */
const preparingMs = 5 * 60_000;

/** Since Talos 1.15, only these phases show it: the service is not listed (v1.15.0 …/controllers/etcd/service.go). */
const phasesWithoutData: ReadonlySet<string | undefined> = new Set(["joining", "left"]);

/**
 * Diagnoses an unreachable cluster. Returns ETCD_WITHOUT_LEADER, with the newest backup, if Talos reports that etcd has
 * lost its data or its quorum. Undefined if etcd works, or will once a rebooting node is back.
 */
export async function explainUnreachable(
  error: unknown,
  ports: DiagnosisPorts,
  cluster: Cluster,
): Promise<UpgradeError | undefined> {
  if (!hasCode(error, "CLUSTER_UNREACHABLE")) return undefined;
  const members = await readMemberStates(ports, cluster.endpoints);
  if (!isLost(members)) return undefined;
  const states = members.flatMap((member) => (member.kind === "working" ? [] : member.description));
  const values = { states: states.sort().join("; "), ...(await findNewestBackup(ports, cluster)) };
  return new UpgradeError("ETCD_WITHOUT_LEADER", { values, cause: error });
}

const storeMs = 15_000;

/** The location and time of the newest backup, and the stores that may have a newer one. */
async function findNewestBackup(
  ports: FindPorts,
  { request, identity }: Cluster,
): Promise<Readonly<Record<string, string>>> {
  const search = { request, cluster: identity, deadlineMs: storeMs };
  const { backups, unread } = await findBackups(ports, search);
  const [newest] = backups;
  // Clusters that were created from the same secrets differ only in their UID, which was in etcd.
  const isAmbiguous = new Set(backups.map(({ manifest }) => manifest.cluster.uid)).size > 1;
  return {
    ...(unread.length > 0 && { unread: lineOf(unread.map(describeUnread).join("; ")) }),
    ...(newest !== undefined &&
      !isAmbiguous && {
        backup: newest.snapshotLocation,
        takenAt: new Date(newest.manifest.takenAt).toISOString().replace(/\.\d+/, ""),
      }),
  };
}

function isLost(members: readonly MemberState[]): boolean {
  const count = (kind: MemberState["kind"]): number =>
    members.filter((member) => member.kind === kind).length;
  if (count("working") > 0 || count("unreachable") === members.length) return false;
  // A single member lacks a leader only while it starts.
  if (members.length === 1) return count("broken") === 1;
  // An upgrade never restarts two members at once.
  const isOneRebootAway = count("restarting") === 1 && count("no-leader") + 1 > members.length / 2;
  return !isOneRebootAway;
}

async function readMemberStates(
  ports: DiagnosisPorts,
  endpoints: readonly string[],
): Promise<readonly MemberState[]> {
  const members = (endpoint?: string) =>
    unreachableAfter(ports.clock, timeout, ports.talos.members(endpoint));
  const discovered = await discoverControlPlane({ members }, endpoints);
  const nodes =
    discovered.length > 0 ? discovered : endpoints.map((name) => ({ name, addresses: [name] }));
  return Promise.all(
    nodes.map(({ name, addresses: [address = name] }) =>
      readMemberState(ports, lineOf(name), address),
    ),
  );
}

/** Calls to an etcd that is not running block, so the state of its service has to explain them. */
async function readMemberState(
  ports: DiagnosisPorts,
  name: string,
  address: string,
): Promise<MemberState> {
  const [status, services, membership] = await Promise.allSettled([
    unreachableAfter(ports.clock, timeout, ports.talos.etcdStatus(address)),
    unreachableAfter(ports.clock, timeout, ports.talos.services(address)),
    unreachableAfter(ports.clock, timeout, ports.talos.etcdMembership(address)),
  ]);
  if (status.status === "fulfilled") {
    if (hasLeader(status.value)) return { kind: "working" };
    return { kind: "no-leader", description: `etcd on ${name} has no leader` };
  }
  if (services.status === "rejected") {
    if (!isPortError(services.reason, "unreachable")) return { kind: "working" };
    return { kind: "unreachable", description: `${name} is unreachable` };
  }
  if (membership.status === "fulfilled" && phasesWithoutData.has(membership.value?.phase))
    return { kind: "broken", description: `etcd on ${name} has no data` };
  const etcd = services.value.find(({ id }) => id === "etcd");
  if (etcd === undefined)
    return { kind: "restarting", description: `etcd on ${name} has not started` };
  if (etcd.running && etcd.healthy) return { kind: "working" };
  return {
    kind: isBroken(etcd, ports.clock.now()) ? "broken" : "restarting",
    description: `etcd on ${name} is in state ${lineOf(`${etcd.state} (${etcd.lastEvent})`)}`,
  };
}

/**
 * Up to Talos 1.14, etcd without data is Preparing for 30 minutes and then Failed. With damaged data, it is restarted forever (v1.13.0
 * internal/app/machined/pkg/system/services/etcd.go, …/system/runner/restart/restart.go).
 */
function isBroken({ state, lastEvent, lastEventAt }: ServiceFacts, now: number): boolean {
  if (state === "Preparing") return now - (lastEventAt ?? now) > preparingMs;
  if (state === "Failed") return !lastEvent.includes("failed to pull image");
  return lastEvent.includes("going to restart");
}
