import type { PdbFacts } from "../../../../provider/ports";
import type { PodFacts } from "../../../../provider/workloads/pod";

/** A pod of a Deployment on `demo-worker-1`. */
export function buildPodFacts(facts: Partial<PodFacts> = {}): PodFacts {
  return {
    namespace: "default",
    name: "web-1",
    uid: "uid-web-1",
    node: "demo-worker-1",
    labels: { app: "web" },
    images: ["registry.k8s.io/pause:3.10"],
    phase: "Running",
    ready: true,
    isMirror: false,
    controller: { kind: "ReplicaSet", name: "web" },
    containers: [],
    hasLocalData: false,
    terminating: false,
    finalizers: [],
    toleratesCordon: false,
    ...facts,
  };
}

export function buildPdbFacts(facts: Partial<PdbFacts> = {}): PdbFacts {
  return {
    namespace: "default",
    name: "web",
    pods: ["web-1", "web-2"],
    disruptionsAllowed: 0,
    currentHealthy: 2,
    desiredHealthy: 2,
    evictsUnreadyPods: false,
    expectedPods: 2,
    controller: undefined,
    ...facts,
  };
}
