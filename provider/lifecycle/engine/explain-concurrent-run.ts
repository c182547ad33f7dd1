import type { Finding, Planned, Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { Clock } from "../../ports";
import type { LeaseFacts, Leases } from "../../ports/leases";
import { createLeaseWatch } from "../../lease/await-turn";
import { hasHolderEnded, heldSince, holderOf, inFlightOn, renewedWhen } from "../../lease/lease";

/** Code of the finding that stands for all that another run's work brings about. */
const underWay = "upgrade-under-way";

/** Code of the finding that another run is at work while all of the cluster answers. */
const atWork = "upgrader-at-work";

/** What is refused while a node is down, and no longer when it is back. */
const passingRefusals: ReadonlySet<string> = new Set([
  "NODE_UNREADABLE",
  "WORKER_MISSING",
  "NODE_UNREGISTERED",
  "ETCD_NOT_WHOLE",
]);

const passingFindings: ReadonlySet<string> = new Set([
  "etcd-learner",
  "etcd-member-lists-differ",
  "etcd-member-missing",
  "etcd-member-not-started",
  "etcd-member-without-node",
]);

/** Whether the plan is refused for what may be another run's work. */
export function isRefusedForConcurrentRun(planned: Planned): boolean {
  return planned.kind === "refused" && planned.refusals.some(isPassingRefusal);
}

/** Whether another run changes the cluster, so that what is pending is not known yet. */
export function isUnderWay(findings: readonly Pick<Finding, "code">[]): boolean {
  return findings.some(({ code }) => code === underWay);
}

/** Whether another run holds the lease, whatever it does. */
export function isSomebodyAtWork(findings: readonly Pick<Finding, "code">[]): boolean {
  return findings.some(({ code }) => code === underWay || code === atWork);
}

interface Seen {
  readonly snapshot: Pick<ClusterSnapshot, "unreadable">;
  readonly planned: Planned;
  readonly findings: readonly Finding[];
}

interface LeaseReading {
  readonly leases: Pick<Leases, "read">;
  readonly clock: Pick<Clock, "now">;
  readonly request: Pick<Request, "lease" | "timeouts">;
}

/**
 * Whether the holder of a lease, or what he had begun, may still be at work, by his clock and ours: one who died long
 * ago explains nothing of what is away now.
 */
export function mayBeAtWork(
  { holder, renewedAt, durationMs }: LeaseFacts,
  { clock, request }: Omit<LeaseReading, "leases">,
): boolean {
  if (holder === "") return false;
  const longest = (durationMs ?? request.lease.durationMs) + request.timeouts.nodeMs;
  return renewedAt === undefined || clock.now() - renewedAt < longest;
}

/**
 * Tells by one warning who holds the lease. A node that is down because he upgrades it is no fault that anybody is to
 * repair: the warning stands in place of all that passes with his work. Never throws.
 */
export async function explainConcurrentRun<T extends Seen>(
  seen: T,
  reading: LeaseReading,
): Promise<T> {
  const { snapshot, planned, findings } = seen;
  const lease = await reading.leases.read(reading.request.lease).catch(() => undefined);
  if (lease === undefined || !mayBeAtWork(lease, reading)) return seen;
  if (!isRefusedForConcurrentRun(planned) && !findings.some(isPassingBlocker))
    return { ...seen, findings: [describeHolder(lease, reading), ...findings] };
  const lasting = findings.filter((finding) => !isPassingBlocker(finding));
  return {
    ...seen,
    planned: withoutUnrest(planned),
    findings: [describeWork(lease, snapshot, reading), ...lasting],
  };
}

function withoutUnrest(planned: Planned): Planned {
  if (planned.kind === "plan") return planned;
  const refusals = planned.refusals.filter((refusal) => !isPassingRefusal(refusal));
  return refusals.length === 0 ? { kind: "plan", plan: planned.plan } : { ...planned, refusals };
}

function describeWork(
  lease: LeaseFacts,
  { unreadable }: Seen["snapshot"],
  reading: Omit<LeaseReading, "leases">,
): Finding {
  const holder = describeHolder(lease, reading);
  const names = unreadable.map(({ name }) => name).join(", ");
  const away = names === "" ? "" : ` ${names} cannot be read now.`;
  return {
    ...holder,
    code: underWay,
    message: `${holder.message}${away} A node or etcd member that is away is part of that. What is pending is fully known only afterwards.`,
    remedy: isDead(lease, reading)
      ? afterDeath
      : `Do not repair or remove anything now. ${holder.remedy}`,
  };
}

function describeHolder(lease: LeaseFacts, reading: Omit<LeaseReading, "leases">): Finding {
  const now = reading.clock.now();
  const inFlight = inFlightOn(lease);
  const what = inFlight === "" ? "" : `; in flight: ${inFlight}`;
  const whose = `${holderOf(lease)} has held its lease for ${heldSince(lease, now)}, renewed ${renewedWhen(lease, now)}${what}`;
  return {
    code: atWork,
    severity: "warning",
    node: undefined,
    message: `An upgrade of this cluster is under way: ${whose}.`,
    remedy: isDead(lease, reading) ? afterDeath : besideWork,
  };
}

function isDead(lease: LeaseFacts, { clock, request }: Omit<LeaseReading, "leases">): boolean {
  const watch = createLeaseWatch(clock, request.lease.durationMs);
  return hasHolderEnded(lease) || watch.see(lease).mayBeAbandoned;
}

const besideWork =
  "Until it is done, pulumi up fails with LEASE_HELD, or waits if you set lease.waitSeconds.";

const afterDeath =
  "That run seems to be dead, but what it started continues by itself. pulumi up waits until the cluster has stopped changing, then continues. Repair only a node that stays away.";

function isPassingRefusal({ code }: Refusal): boolean {
  return passingRefusals.has(code);
}

function isPassingBlocker({ code, severity }: Finding): boolean {
  return severity === "blocker" && passingFindings.has(code);
}
