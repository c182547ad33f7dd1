import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import { minorDistance } from "../../model/version";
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
