import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import type { ServiceFacts } from "../../../../provider/ports";
import type {
  Check,
  CheckResult,
  CheckSubject,
  Expectation,
} from "../../../../provider/verify/check";

/** The expectation for an unchanged cluster. */
export function expectationFor(
  before: ClusterSnapshot,
  request: Partial<Expectation> = {},
): Expectation {
  return {
    before,
    talosVersions: new Map(),
    schematics: new Map(),
    previousBootIds: new Map(),
    kubernetesVersion: undefined,
    inFlight: new Set(),
    ...request,
  };
}

/** A healthy, running service by default. */
export function buildService(facts: Partial<ServiceFacts>): ServiceFacts {
  return {
    id: "apid",
    state: "Running",
    running: true,
    healthy: true,
    lastEvent: "",
    lastEventAt: undefined,
    ...facts,
  };
}

/** Machines without diagnostics. */
export const healthyTalos: CheckSubject["talos"] = {
  diagnostics: () => Promise.resolve([]),
  services: () => Promise.resolve([buildService({ id: "kubelet" })]),
};

export function subjectFor(
  snapshot: ClusterSnapshot,
  parts: Partial<CheckSubject> = {},
): CheckSubject {
  return {
    snapshot,
    expected: expectationFor(snapshot),
    talos: healthyTalos,
    kubernetes: { workload: () => Promise.resolve({ desired: 2, ready: 2 }) },
    ...parts,
  };
}

/** The reason for which a check failed or was skipped; empty when it passed. */
export async function reasonOf(check: Check, subject: CheckSubject): Promise<string> {
  const result: CheckResult = await check.run(subject);
  return result.kind === "passed" ? "" : `${result.kind}: ${result.reason}`;
}
