import { UpgradeError } from "../errors/upgrade-error";
import { isPortError } from "../ports";
import { type LeaseFacts, leaseName } from "../ports/leases";
import { awaitTurn, type LeasePorts, type LeaseWait } from "./await-turn";
import { hasHolderEnded, inFlightOn, withoutHolder } from "./lease";
import { releaseLease } from "./hold-lease";
import { type Holder, holderIdentity, holderOf } from "../model/holder";
import { unknownRecordOn } from "../state/record-version";

export interface Claim extends LeaseWait {
  readonly holder: Holder;
}

/**
 * Acquires the Lease as soon as `awaitTurn` allows it. A free Lease is acquired immediately.
 *
 * @throws UpgradeError LEASE_HELD, LEASE_FORBIDDEN, LEASE_TAKEOVER_UNSAFE, RUN_RECORD_UNSUPPORTED or the interruption's
 * error; PortError if the lease cannot be read.
 */
export async function claimLease(ports: LeasePorts, claim: Claim): Promise<LeaseFacts> {
  const { leases } = ports;
  let hasWritten = false;
  try {
    return await awaitTurn(ports, claim, async (mayBeTaken) => {
      const found = await leases.read(claim.request);
      if (found === undefined) {
        hasWritten = true;
        return leases.create({ ...claim.request, ...contentFor(ports, claim) });
      }
      const unknown = unknownRecordOn(found);
      if (unknown !== undefined)
        throw new UpgradeError("RUN_RECORD_UNSUPPORTED", { values: unknown });
      if (found.holder === holderIdentity(claim.holder)) return found;
      if (!(await mayBeTaken(found))) return undefined;
      hasWritten = true;
      const ours = await take(ports, claim, found);
      const state = hasHolderEnded(found) ? "left by its holder" : "abandoned";
      if (found.holder !== "") ports.reporter.warn(describeTakeover(found, state, "takes it over"));
      return ours;
    });
  } catch (error) {
    // The write may have succeeded with its response lost. In that case only this run can release the Lease.
    if (hasWritten) await releaseIfHeld(ports, claim);
    if (!isPortError(error, "not-permitted")) throw error;
    const values = { reason: error.message, namespace: claim.request.namespace };
    throw new UpgradeError("LEASE_FORBIDDEN", { values, cause: error });
  }
}

/** Replaces the resource version that was read, so a holder that has renewed since then keeps the Lease. */
function take(ports: LeasePorts, claim: Claim, found: LeaseFacts): Promise<LeaseFacts> {
  const { annotations } = withoutHolder(found);
  const transitions = found.transitions + 1;
  return ports.leases.replace({ ...found, ...contentFor(ports, claim), annotations, transitions });
}

function describeTakeover(found: LeaseFacts, state: string, action: string): string {
  const inFlight = inFlightOn(found);
  const was = inFlight === "" ? "" : `; in flight: ${inFlight}`;
  return `The Lease ${leaseName(found)} of ${holderOf(found)} was ${state}. This run ${action}${was}.`;
}

async function releaseIfHeld(ports: LeasePorts, { request, holder }: Claim): Promise<void> {
  // If the Lease cannot be read, it is left to expire.
  const found = await ports.leases.read(request).catch(() => undefined);
  if (found?.holder === holderIdentity(holder)) await releaseLease(ports, found);
}

function contentFor({ clock }: LeasePorts, { holder, request }: Claim) {
  const now = clock.now();
  return {
    holder: holderIdentity(holder),
    durationMs: request.durationMs,
    acquiredAt: now,
    renewedAt: now,
    transitions: 0,
    annotations: {},
  };
}

/**
 * Waits until no other run holds the Lease, and removes a dead holder from it. Returns whether there was a holder.
 *
 * @throws The errors of `awaitTurn`.
 */
export async function waitForRelease(ports: LeasePorts, turn: LeaseWait): Promise<boolean> {
  const { leases, reporter } = ports;
  let wasHeld = false;
  return awaitTurn(ports, turn, async (mayBeTaken) => {
    const found = await leases.read(turn.request);
    if (found === undefined || found.holder === "") return wasHeld;
    wasHeld = true;
    if (!(await mayBeTaken(found))) return undefined;
    await leases.replace(withoutHolder(found));
    reporter.warn(describeTakeover(found, "abandoned", "releases it"));
    return true;
  });
}
