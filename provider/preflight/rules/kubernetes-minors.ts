import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import { minorDistance, minorOf } from "../../model/version";
import { type Facts, isSingleNode, kubernetesMoves } from "../facts";

/** Kubernetes' version skew policy requires a drain before a kubelet changes its minor. */
export function undrainedKubelets(facts: Facts): readonly Finding[] {
  if (facts.request.kubeletDrains !== "never" || isSingleNode(facts)) return [];
  if (kubernetesMoves(facts.plan).every(({ from, to }) => minorDistance(from, to) === 0)) return [];
  return [
    {
      code: "kubelets-not-drained",
      severity: "note",
      message: "The kubelets get a new minor without the drain that Kubernetes requires.",
      remedy: msg`Run ${configSetCommand("drain.kubelets", "minor")} to drain each node first, which also tests new pods.`,
    },
  ];
}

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
