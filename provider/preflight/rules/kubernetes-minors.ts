import type { Finding } from "../../model/plan";
import { minorDistance, minorOf } from "../../model/version";
import { type Facts, kubernetesMoves } from "../facts";

/** Kubernetes does not support a downgrade of the control plane to an earlier minor. */
export function irreversibleMinor({ plan, request }: Facts): readonly Finding[] {
  const minor = kubernetesMoves(plan).find(({ from, to }) => minorDistance(from, to) > 0);
  // With rollbackOnFailure, the plan has a finding with the same code.
  if (minor === undefined || request.rollbackOnFailure) return [];
  return [
    {
      code: "no-rollback",
      severity: "note",
      message: `The upgrade to Kubernetes ${minorOf(minor.to)} cannot be undone.`,
      remedy: "Upgrade a test cluster first.",
    },
  ];
}
