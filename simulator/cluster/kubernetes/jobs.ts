import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { World } from "../types";
import { podCreationFailure } from "./admission";
import { ownedBy } from "./owners";
import { behaviorOf } from "./pod-behavior";
import { freshPodName, startPod, templateOf } from "./pods";
import { hasCondition, isActive, phaseOf, referenceTo, withCondition } from "./read-objects";

/**
 * Plays the Job controller for one completion: a pod that is evicted or fails is replaced until one succeeds. Jobs
 * whose template has no `runSeconds` are left alone.
 */
export function reconcileJobs(world: World): void {
  for (const job of internalsOf(world).store.peekAll("Job"))
    if (!hasCondition(job, "Complete") && behaviorOf(templateOf(job)).runSeconds !== undefined)
      reconcileJob(world, job);
}

function reconcileJob(world: World, job: KubernetesObject): void {
  const { store } = internalsOf(world);
  const { namespace = "default", name } = job.metadata;
  const pods = ownedBy(store.peekAll("Pod", namespace), job);
  if (pods.some((pod) => phaseOf(pod) === "Succeeded")) {
    const conditions = withCondition(world, [], { type: "Complete", status: "True" });
    store.write({ ...job, status: { succeeded: 1, conditions } });
    return;
  }
  if (pods.some(isActive) || podCreationFailure(world, job) !== undefined) return;
  startPod(world, {
    namespace,
    name: freshPodName(world, { namespace, prefix: name }),
    labels: { "batch.kubernetes.io/job-name": name, "job-name": name },
    owner: referenceTo(job),
    template: templateOf(job),
    node: undefined,
  });
  store.write({ ...job, status: { active: 1 } });
}
