import type { LeaseFacts } from "../../../../provider/ports/leases";
import type { LeaseAccess } from "../../../../cli/lease";
import { defaultLease } from "../../../../provider/inputs/defaults";
import { inFlightAnnotation } from "../../../../provider/lease/lease";
import { memoryLeases, type MemoryLeases } from "../../provider/lifecycle/support/memory-leases";

export const holder = "alice@laptop, stack dev, process 4711, run 8f2a";

/** A Lease that alice acquired ten minutes ago, with overrides. Undefined creates no Lease. */
export async function heldLease(
  overrides: Partial<LeaseFacts> | undefined,
): Promise<LeaseAccess & { readonly leases: MemoryLeases }> {
  const leases = memoryLeases();
  if (overrides !== undefined) {
    await leases.create({
      namespace: defaultLease.namespace,
      name: defaultLease.name,
      holder,
      durationMs: 120_000,
      acquiredAt: 0,
      renewedAt: 570_000,
      transitions: 0,
      annotations: { [inFlightAnnotation]: "demo-worker-1" },
      ...overrides,
    });
  }
  leases.writes.length = 0;
  return {
    leases,
    request: defaultLease,
    clock: { now: () => 600_000 },
  };
}
