import type { ResourceHealth } from "../../../model/fallback";
import { nameOf } from "../../../model/text";
import { parseWorkloadKey, workloadKey, type WorkloadRef } from "../../../workloads/workload";

/** What a baseline expects of custom resources. */
export type HealthExpectation =
  /** The `safe` expression of the resource's add-on holds. */
  | { readonly kind: "safe"; readonly resource: WorkloadRef }
  /** These conventional signals in its status are healthy. */
  | {
      readonly kind: "signals";
      readonly resource: WorkloadRef;
      readonly signals: readonly string[];
    }
  /** Every resource of the same kind is safe, other than the named ones. */
  | {
      readonly kind: "all-safe";
      readonly resource: WorkloadRef;
      readonly except: readonly string[];
    };

// The stored form maps a key to a list of strings. It has wildcards for a whole kind, and this marker for `safe`.
const safeMarker = "safe";

export function kindKey(resource: WorkloadRef): string {
  return workloadKey({ ...resource, namespace: "*", name: "*" });
}

/** The last expectation of a resource wins. */
export function toStoredHealth(expectations: readonly HealthExpectation[]): ResourceHealth {
  return Object.fromEntries(expectations.map(toEntry));
}

function toEntry(expectation: HealthExpectation): readonly [string, readonly string[]] {
  switch (expectation.kind) {
    case "safe":
      return [workloadKey(expectation.resource), [safeMarker]];
    case "signals":
      return [workloadKey(expectation.resource), expectation.signals];
    case "all-safe":
      return [kindKey(expectation.resource), [safeMarker, ...expectation.except]];
  }
}

export function parseStoredHealth(baseline: ResourceHealth): readonly HealthExpectation[] {
  return Object.entries(baseline).map(([key, values]): HealthExpectation => {
    const resource = parseWorkloadKey(key);
    if (key === kindKey(resource))
      return { kind: "all-safe", resource, except: values.filter((value) => value !== safeMarker) };
    if (values.includes(safeMarker)) return { kind: "safe", resource };
    return { kind: "signals", resource, signals: values };
  });
}

/** A baseline in which these resources are safe. */
export function safeBaseline(resources: readonly WorkloadRef[]): ResourceHealth {
  return toStoredHealth(resources.map((resource) => ({ kind: "safe", resource })));
}

export function expectsHealthy(baseline: ResourceHealth, resource: WorkloadRef): boolean {
  if (workloadKey(resource) in baseline) return true;
  const exceptions = baseline[kindKey(resource)];
  return exceptions !== undefined && !exceptions.includes(nameOf(resource));
}
