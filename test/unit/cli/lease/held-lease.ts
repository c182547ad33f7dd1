import type { LeaseFacts } from "../../../../provider/ports/leases";
import type { LeaseAccess } from "../../../../cli/lease";
import { defaultLease } from "../../../../provider/inputs/defaults";
import { inFlightMark } from "../../../../provider/lease/lease";
import { memoryLeases, type MemoryLeases } from "../../provider/lifecycle/support/memory-leases";

export const holder = "alice@laptop, stack dev, process 4711, run 8f2a";

/** A lease ten minutes after alice took it, with what a test changes; none for undefined. */
export async function heldLease(
  how: Partial<LeaseFacts> | undefined,
): Promise<LeaseAccess & { readonly leases: MemoryLeases }> {
  const leases = memoryLeases();
  if (how !== undefined) {
    await leases.create({
      namespace: defaultLease.namespace,
      name: defaultLease.name,
      holder,
      durationMs: 120_000,
      acquiredAt: 0,
      renewedAt: 570_000,
      transitions: 0,
      annotations: { [inFlightMark]: "demo-worker-1" },
      ...how,
    });
  }
  leases.writes.length = 0;
  return {
    leases,
    request: defaultLease,
    clock: { now: () => 600_000 },
  };
}
