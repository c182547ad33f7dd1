import { internalsOf } from "../internals";
import { podCreationFailure } from "../kubernetes/admission";
import { behaviorAnnotations } from "../kubernetes/pod-behavior";
import { startPod } from "../kubernetes/pods";
import { isFinished, phaseOf, referenceTo } from "../kubernetes/read-objects";
import { chooseNode } from "../kubernetes/schedule";
import { addOperator } from "../reconcile";
import type { SimulatedCluster } from "../types";
import { installObjects, pauseImage } from "./install-objects";
import { definitionObject, pdbObject, workloadObject } from "./stateful-operators";

export interface CiRunnersOptions {
  /** `gitlab` (the default) runs bare pods; those of `arc`, the Actions Runner Controller, have an EphemeralRunner. */
  readonly kind?: "gitlab" | "arc";
  /** How many jobs run at once. 2 by default. */
  readonly concurrent?: number;
  /** 240 by default. The first jobs are already under way and end sooner. */
  readonly jobSeconds?: number;
  /** Total number of jobs. 40 by default. */
  readonly jobs?: number;
  /** Each pod has a PDB with `minAvailable: 1` (gitlab-org/gitlab-runner!6331, `pod_disruption_budget`). */
  readonly hasPdb?: boolean;
}

export interface CiRunners {
  /** The pods that were evicted, deleted or shut down before their job had ended. */
  readonly interrupted: readonly string[];
}

const namespace = "ci";
const runnerKind = { apiVersion: "actions.github.com/v1alpha1", kind: "EphemeralRunner" };

/** The pause between two jobs, in milliseconds. */
const idleMs = 30_000;

/** Installs CI runners. They set no timer for the next job: it starts with the first change after the pause. */
export function installCiRunners(sim: SimulatedCluster, options: CiRunnersOptions = {}): CiRunners {
  const { kind = "gitlab", concurrent = 2, jobSeconds = 240, jobs = 40, hasPdb = false } = options;
  const { store } = internalsOf(sim);
  const name = kind === "gitlab" ? "gitlab-runner" : "arc-gha-rs-controller";
  const manager = workloadObject("Deployment", { namespace, name, image: pauseImage });
  const slots = Array.from({ length: concurrent }, () => ({ pod: "", freeAt: 0 }));
  const interrupted: string[] = [];
  let started = 0;
  addOperator(sim, () => {
    for (const slot of slots) {
      if (slot.pod !== "") {
        const pod = store.peek("Pod", namespace, slot.pod);
        if (pod !== undefined && !isFinished(pod)) continue;
        if (pod === undefined || phaseOf(pod) !== "Succeeded") interrupted.push(slot.pod);
        for (const each of ["Pod", "PodDisruptionBudget", runnerKind.kind])
          store.delete(each, namespace, slot.pod);
        slot.pod = "";
        slot.freeAt = sim.clock.now() + idleMs;
      }
      if (started >= jobs || sim.clock.now() < slot.freeAt) continue;
      if (podCreationFailure(sim, manager) !== undefined) continue;
      started += 1;
      slot.pod = `${kind}-job-${String(started)}`;
      const runSeconds = Math.ceil(jobSeconds * Math.min(1, started / concurrent));
      startJobPod(sim, slot.pod, { isOwned: kind === "arc", hasPdb, runSeconds });
    }
  });
  const definitions =
    kind === "arc" ? [definitionObject(runnerKind.apiVersion, runnerKind.kind)] : [];
  installObjects(sim, [...definitions, manager]);
  return { interrupted };
}

function startJobPod(
  sim: SimulatedCluster,
  name: string,
  job: { readonly isOwned: boolean; readonly hasPdb: boolean; readonly runSeconds: number },
): void {
  const { store } = internalsOf(sim);
  const metadata = { name, namespace };
  const runner = { ...runnerKind, metadata, spec: {} };
  const labels = {
    [job.isOwned ? "actions.github.com/runner" : "job.runner.gitlab.com/pod"]: name,
  };
  const template = {
    metadata: { annotations: behaviorAnnotations({ runSeconds: job.runSeconds }) },
    spec: { restartPolicy: "Never", containers: [{ name: "build", image: pauseImage }] },
  };
  const pod = startPod(sim, {
    ...metadata,
    labels,
    owner: job.isOwned ? referenceTo(store.create(runner)) : undefined,
    template,
    node: chooseNode(sim, { ...runner, spec: { template } }, store.peekAll("Pod", namespace)),
  });
  if (!job.hasPdb) return;
  const spec = { minAvailable: 1, selector: { matchLabels: labels } };
  const ownerReferences = [{ ...referenceTo(pod), controller: false }];
  store.create(pdbObject({ ...metadata, ownerReferences }, spec));
}
