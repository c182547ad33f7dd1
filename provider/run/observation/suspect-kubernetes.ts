import { configSetCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { listed } from "../../model/text";
import { timeOfDay, unlessPortError } from "../../ports";
import { isPullFailing, isStalled } from "../../workloads/failing-pods";
import { isActive, needsEviction, type PodFacts } from "../../workloads/pod";
import { workloadKey, workloadName, workloadOf } from "../../workloads/workload";
import type { RunState } from "../run-state";

/** A pod that has been unready for less time may only be starting. */
const startMs = 120_000;

/**
 * For the error of a Talos hop whose drains were the first to start pods under new kubelets. Undefined unless such pods
 * fail on nodes that still run the old Talos.
 */
export async function suspectKubernetes(run: RunState): Promise<Message | undefined> {
  const { hop, workloadBaselines } = run.progress;
  // A Talos hop is recorded only after its first drain.
  const isFirstDrain = hop?.kind === "kubernetes" && hop.isUpgrade && run.hop?.kind === "talos";
  const version = isFirstDrain ? hop.to : hop?.afterKubernetes;
  if (hop === undefined || version === undefined) return undefined;

  const unchanged = run.snapshot.nodes
    .filter(
      ({ name, kubernetesReady }) =>
        kubernetesReady && hop.nodes.every(({ node }) => node !== name),
    )
    .map(({ name }) => name);
  const expected = new Set(
    [...workloadBaselines.values()].flatMap(({ ready }) => Object.keys(ready)),
  );
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}))) ?? [];
  const failing = pods
    .filter((pod) => unchanged.includes(pod.node) && expected.has(workloadKey(workloadOf(pod))))
    .filter((pod) => failsToStart(run, pod));
  if (failing.length === 0) return undefined;
  const workloads = listed([...new Set(failing.map(workloadName))]);
  return msg`Suspect the upgrade to Kubernetes ${version}, rather than Talos: pods of ${workloads} also fail on nodes whose Talos has not changed. Request another patch of Kubernetes. To test it on one node first, run: ${configSetCommand("drain.kubelets", "always")}`;
}

function failsToStart({ ports, progress }: RunState, pod: PodFacts): boolean {
  if (pod.ready || !isActive(pod) || !needsEviction(pod) || isPullFailing(pod)) return false;
  // A retry finds the victims of the first run among the pods that were unready at its start.
  if (progress.kubernetesVersion !== undefined && progress.baseline?.unreadyPods.has(pod.uid))
    return false;
  return isStalled(pod) || timeOfDay(ports.clock) - (pod.readyChangedAt ?? Infinity) >= startMs;
}
