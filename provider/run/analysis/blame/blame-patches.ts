import type { UpgradeError } from "../../../errors/upgrade-error";
import {
  allChanges,
  kubeletsOfTalosHop,
  type PatchChange,
} from "../../../model/changes/hop-changes";
import { begunRollouts, clusterWideChange } from "../../../model/changes/kubernetes-change";
import { isPatch } from "../../../model/changes/parts";
import { patchStateOn } from "../../../model/changes/kubernetes-images";
import { type BegunHop, findMachine } from "../../../model/unresolved";
import { configurationReader } from "../../../observe/configuration-reader";
import { unlessPortError } from "../../../ports";
import { isPullFailing } from "../../../workloads/failing-pods";
import type { PodFacts } from "../../../workloads/pod";
import { isSystemTemplate, templateKey } from "../../../workloads/workload";
import { readFromNode } from "../../job/connection/follow-node";
import { hasKind, isOfHealth, kindOfCode } from "../../job/error-kinds";
import { concludeRegression } from "../../job/regressions";
import { continuesRecentJob, hasChangedKubernetes } from "../../job/hop/begun-hop";
import { runsChange } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { patchEffects } from "../../upgrade/kubernetes/patch-effects";
import { concludeRollout, observeRollouts } from "../../upgrade/manifests/verify-rollouts";
import { pollPods } from "../signals/pod-regressions";
import type { ObservedRegression } from "../../job/owners/judge";
import { excuseOf } from "../../cluster/workloads/excuses";
import { mayBeSlow } from "../../cluster/workloads/start-times";
import { findLosses } from "../../cluster/workloads/workload-baseline";
import { healthCheckRegression } from "./blame-health-checks";

/** `nodes` are those whose kubelet is the likeliest cause. Without any, it concerns the whole cluster. */
export function kubernetesRegression(
  signal: "kubelet" | "control-plane" | "system" | "workloads",
  subject: string,
  nodes: readonly string[],
): ObservedRegression {
  return {
    signal,
    subject,
    nodes,
    symptom: signal === "workloads" ? "workloads have not recovered" : "a component is not ready",
    impact: nodes.length > 0 ? "workload" : "cluster",
    evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback" },
  };
}

/** For a failure of which only the error's code is known. */
export function regressionOfCode(code: string, nodes: readonly string[]): ObservedRegression {
  const kind = kindOfCode(code);
  if (kind === "health-check") return healthCheckRegression(nodes);
  const isOfPods =
    kind === "workloads" || ["CHANGED_NODE_UNHEALTHY", "CHANGE_BREAKS_PODS"].includes(code);
  return kubernetesRegression(isOfPods ? "workloads" : "system", "", nodes);
}

/**
 * After a wait has found the cluster unhealthy, reports the parts of Kubernetes that are involved. In a Talos hop, those are
 * the kubelets of the nodes that have yet to boot it.
 */
export async function blameKubernetesParts(run: RunState, error: UpgradeError): Promise<void> {
  const hop = run.hopRecord.current;
  if (hop === undefined || !isOfHealth(error)) return;
  // The first kubelet was patched in the hop before.
  const patched = new Set(run.changes.begun.filter(isPatch).map(({ node }) => node));
  const { to } = hop.kubernetes ?? hop;
  // What an earlier run has verified may have worked for days.
  const wasInterrupted = run.unresolved.failure === undefined;
  const running = runningPatches(run, hop);
  const recent = running.filter(
    (each) =>
      patched.has(each.node) ||
      each.hasFailed === true ||
      (wasInterrupted && !each.patched.isWatched),
  );
  for (const changed of (continuesRecentJob(run) ? running : recent).toReversed())
    await blameComponents(run, changed);

  const ofCluster = hop.kind === "kubernetes" ? hop.kubernetes : undefined;
  if (hop.kind !== "kubernetes" && recent.length === 0) return;
  const isClusterRecent =
    ofCluster !== undefined &&
    (hasChangedKubernetes(run) || (wasInterrupted && !hop.isControlPlaneVerified));
  const rollouts = begunRollouts(ofCluster).filter(({ isSuspect }) => isClusterRecent || isSuspect);
  const kubelets = recent.filter(({ kind }) => kind === "kubelet").map(({ node }) => node);
  const isOfWorkloads = hasKind(error, "workloads");
  const losses = (isOfWorkloads ? await unlessPortError(locateLosses(run)) : undefined) ?? [];
  const hosts = losses.map(({ node }) => node);
  // A broken kubelet also fails the add-ons of its node, but not those of another.
  const isOfKubelets =
    kubelets.length > 0 &&
    losses.every(({ node, isOfSystem }) => !isOfSystem || kubelets.includes(node));
  if (!isOfKubelets && run.regressions.due().length === 0)
    for (const failure of (await unlessPortError(observeRollouts(run, rollouts))) ?? [])
      if (failure.kind === "failing") concludeRollout(run, failure);

  const signal = losses.some(({ isOfSystem }) => isOfSystem) ? "system" : "workloads";
  const hasFailedRollout = run.regressions.concluded().some((each) => each.signal === "rollout");
  const nodes = hasFailedRollout ? [] : kubelets.filter((node) => hosts.includes(node));
  const isOfCluster = hosts.length > 0 && isClusterRecent && clusterWideChange(hop) !== undefined;
  if (nodes.length > 0 || isOfCluster)
    concludeRegression(run, kubernetesRegression(signal, to, nodes));
}

function runningPatches(run: RunState, hop: BegunHop): readonly PatchChange[] {
  const running = allChanges(hop).filter((each) => runsChange(run, each));
  if (hop.kind === "kubernetes") return running.filter((each) => each.kind !== "boot");
  const booted = running.filter(({ kind }) => kind === "boot").map(({ node }) => node);
  return kubeletsOfTalosHop(hop).filter(({ node }) => !booted.includes(node));
}

async function blameComponents(run: RunState, changed: PatchChange): Promise<void> {
  const { talos } = run.ports;
  const live = findMachine(changed, run.snapshot.nodes);
  const [part] = changed.parts;
  if (live === undefined || !(await patchEffects[part.kind].isDown(run, live, part.to))) return;
  // A component also restarts when the owner of the machine configurations sets another version.
  const target = { node: live.name, address: run.addresses.of(live) };
  const active = await unlessPortError(
    readFromNode(run.ports, target, (address) => talos.machineConfiguration(address)),
  );
  if (active !== undefined && patchStateOn(part, configurationReader(talos)(active)) !== "applied")
    return;
  const nodes = part.kind === "kubelet" ? [live.name] : [];
  concludeRegression(run, kubernetesRegression(part.kind, live.name, nodes));
}

/**
 * The nodes on which something is missing that worked before the change. A template that has never worked is the user's
 * own rollout. Throws PortError.
 */
async function locateLosses(
  run: RunState,
): Promise<readonly { readonly node: string; readonly isOfSystem: boolean }[]> {
  await pollPods(run, "ending");
  const losses = await findLosses(run, [...run.progress.workloadBaselines.keys()], {});
  const hasRegressed = (pod: PodFacts): boolean =>
    excuseOf(run, pod) === undefined &&
    run.workloads.isTestable(pod) &&
    !isPullFailing(pod) &&
    !mayBeSlow(run, pod);
  return losses.flatMap(({ node, workloads, resources, unhealthy }) => {
    const unready = workloads.flatMap(({ unreadyPods }) => unreadyPods);
    const hosts = unready
      .filter(hasRegressed)
      .map((pod) => ({ node: pod.node || node, isOfSystem: isSystemTemplate(templateKey(pod)) }));
    // A custom resource is also unhealthy while its pods are.
    const isOwn = resources.length > 0 || (unhealthy.length > 0 && unready.length === 0);
    return isOwn ? [{ node, isOfSystem: resources.length > 0 }, ...hosts] : hosts;
  });
}
