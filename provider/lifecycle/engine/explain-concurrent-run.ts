import { msg } from "../../errors/message";
import { leaseHeldCode, upgradeInProgressCode } from "../../model/concurrent-run";
import type { Finding, Planned, Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { Clock } from "../../ports";
import type { LeaseFacts, Leases } from "../../ports/leases";
import { createLeaseWatch } from "../../lease/await-turn";
import { hasHolderEnded, heldSince, inFlightOn, renewedWhen } from "../../lease/lease";
import { describeRestore, isLeaseFromBackup, restoreAdvice } from "../../lease/restored";
import { holderOf } from "../../model/holder";

/** Refusals that apply only while a node is down. */
const transientRefusals: ReadonlySet<string> = new Set([
  "NODE_UNREADABLE",
  "WORKER_MISSING",
  "NODE_UNREGISTERED",
  "ETCD_NOT_WHOLE",
]);

const transientFindings: ReadonlySet<string> = new Set([
  "etcd-learner",
  "etcd-member-lists-differ",
  "etcd-member-missing",
  "etcd-member-not-started",
  "etcd-member-without-node",
]);

/** Whether the plan is refused for a reason that another run may be causing. */
export function isRefusedForConcurrentRun(planned: Planned): boolean {
  return planned.kind === "refused" && planned.refusals.some(isTransientRefusal);
}

interface PreviewResult {
  readonly snapshot: Pick<ClusterSnapshot, "unreadable" | "etcd">;
  readonly planned: Planned;
  readonly findings: readonly Finding[];
}

interface LeaseContext {
  readonly leases: Pick<Leases, "read">;
  readonly clock: Pick<Clock, "now">;
  readonly request: Pick<Request, "lease" | "timeouts">;
}

/**
 * Whether the Lease holder, or an operation that it started, may still be active. A holder that died long ago does
 * not explain a node that is down now.
 */
export function mayBeActive(
  { holder, renewedAt, durationMs }: LeaseFacts,
  { clock, request }: Omit<LeaseContext, "leases">,
): boolean {
  if (holder === "") return false;
  const longest = (durationMs ?? request.lease.durationMs) + request.timeouts.nodeMs;
  return renewedAt === undefined || clock.now() - renewedAt < longest;
}

/**
 * Adds a warning that names the Lease holder. It replaces the transient refusals and blockers, because a node that is
 * down for its upgrade must not be repaired. Never throws.
 */
export async function explainConcurrentRun<T extends PreviewResult>(
  preview: T,
  context: LeaseContext,
): Promise<T> {
  const { snapshot, planned } = preview;
  let { findings } = preview;
  const lease = await context.leases.read(context.request.lease).catch(() => undefined);
  if (lease === undefined) return preview;
  if (isDead(lease, context) && isLeaseFromBackup(lease, snapshot.etcd))
    return { ...preview, findings: [describeRestoredCluster(lease), ...findings] };
  if (!mayBeActive(lease, context)) return preview;
  // A live run is verifying the node that it has cordoned.
  if (!isDead(lease, context)) findings = findings.filter(({ code }) => code !== "node-contained");
  if (!isRefusedForConcurrentRun(planned) && !findings.some(isTransientBlocker))
    return { ...preview, findings: [describeHolder(lease, context), ...findings] };
  const persistent = findings.filter((finding) => !isTransientBlocker(finding));
  return {
    ...preview,
    planned: withoutTransientRefusals(planned),
    findings: [describeUpgradeInProgress(lease, snapshot, context), ...persistent],
  };
}

/** The Lease is held only because a restored backup contained it. */
function describeRestoredCluster(lease: LeaseFacts): Finding {
  const message = describeRestore(lease);
  return { code: "etcd-restored", severity: "warning", message, remedy: restoreAdvice };
}

function withoutTransientRefusals(planned: Planned): Planned {
  if (planned.kind === "plan") return planned;
  const refusals = planned.refusals.filter((refusal) => !isTransientRefusal(refusal));
  return refusals.length === 0 ? { kind: "plan", plan: planned.plan } : { ...planned, refusals };
}

function describeUpgradeInProgress(
  lease: LeaseFacts,
  { unreadable }: PreviewResult["snapshot"],
  context: Omit<LeaseContext, "leases">,
): Finding {
  const holder = describeHolder(lease, context);
  const names = unreadable.map(({ name }) => name).join(", ");
  const unreadableNote = names === "" ? "" : ` ${names} cannot be read now.`;
  return {
    ...holder,
    code: upgradeInProgressCode,
    message: `${holder.message}${unreadableNote} A node or etcd member is expected to be down during an upgrade. What is pending is fully known only afterwards.`,
    remedy: isDead(lease, context)
      ? deadRunAdvice
      : msg`Do not repair or remove anything now. ${holder.remedy}`,
  };
}

function describeHolder(lease: LeaseFacts, context: Omit<LeaseContext, "leases">): Finding {
  const now = context.clock.now();
  const inFlight = inFlightOn(lease);
  const what = inFlight === "" ? "" : `; in progress: ${inFlight}`;
  const whose = `${holderOf(lease)} has owned its Lease for ${heldSince(lease, now)}, renewed ${renewedWhen(lease, now)}${what}`;
  return {
    code: leaseHeldCode,
    severity: "warning",
    message: `An upgrade of this cluster is in progress: ${whose}.`,
    remedy: isDead(lease, context) ? deadRunAdvice : activeRunAdvice,
  };
}

function isDead(lease: LeaseFacts, { clock, request }: Omit<LeaseContext, "leases">): boolean {
  const watch = createLeaseWatch(clock, request.lease.durationMs);
  return hasHolderEnded(lease) || watch.see(lease).mayBeAbandoned;
}

const activeRunAdvice =
  "Until it is done, pulumi up fails with LEASE_HELD, or waits if you set lease.waitSeconds.";

const deadRunAdvice =
  "That run appears to have died, but operations that it started continue on their own. pulumi up waits until the cluster has stopped changing, then continues. Repair a node only if it stays down.";

function isTransientRefusal({ code }: Refusal): boolean {
  return transientRefusals.has(code);
}

function isTransientBlocker({ code, severity }: Finding): boolean {
  return severity === "blocker" && transientFindings.has(code);
}
