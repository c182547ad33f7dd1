import { UpgradeError } from "../../../errors/upgrade-error";
import { begunRollouts } from "../../../model/changes/kubernetes-change";
import {
  hasClusterChanges,
  type Plan,
  type ProfileVersions,
  type UpdateProfile,
  lastKubernetes,
} from "../../../model/plan";
import { kubernetesVersionsOf, talosVersionsOf } from "../../../model/snapshot";
import {
  checks,
  controlPlaneComponents,
  coredns,
  etcdAlarms,
  etcdMembers,
  kubeletVersions,
  kubeProxy,
  machinesRunning,
  nodesReady,
} from "../../../verify/checks";
import {
  continuedHop,
  hasChangedKubernetes,
  recordSuspectRollouts,
  recordVerifiedControlPlane,
} from "../../job/hop/begun-hop";
import { requireHealthChecks, waitForChecks } from "../../cluster/checks/checks";
import { requireExcusedPdbs } from "../../cluster/drain/excused-pdbs";
import { hopPolicy } from "../../job/hop/hop-policy";
import { forgetAddOnSettings } from "../manifests/add-on-settings";
import { requirePodNetwork } from "../manifests/data-path";
import { undoUnfinishedTrial } from "../manifests/trial-template";
import { requireRollouts, requireSuspectRollouts } from "../manifests/verify-rollouts";
import { pendingHop, pendingKubelets, pendingKubernetes } from "../../job/progress";
import { requireBackup, type RunState, type Step } from "../../job/run-state";
import { ignoringGracefulStops, throwIfStopped } from "../../job/stopping";
import { clearBaselines } from "../../cluster/workloads/stored-baselines";
import { probeRecovery, requireRecovery } from "../../cluster/workloads/workload-baseline";
import { checkRemainingFailures } from "./remaining-failures";
import { finishWatches } from "../node/last-watch";
import { watchSecondTry } from "../node/second-try";
import { finishKubeletWatches } from "../node/watch-kubelet";
import type { NamedResult } from "../../../verify/check";
import { requireSteadyControlPlane } from "../kubernetes/steady-control-plane";

export const verifyCluster: Step = {
  name: "verify-cluster",
  title: "Verify the cluster",
  // A run takes a backup only if it has something to change.
  isDue: ({ progress, unresolved }) => progress.backup !== undefined || unresolved.isUnverified,
  precondition: requireNothingPending,
  action: passAll,
};

async function passAll(run: RunState): Promise<void> {
  const all = await awaitAllChecks(run, "the whole cluster to pass every check");
  const results = all.filter(({ result }) => result.kind !== "skipped" || !result.isInapplicable);
  run.progress.checks = results.map(({ name, result }) =>
    result.kind === "skipped" ? { name, skipped: result.reason } : { name },
  );
  for (const { name, result } of results) {
    if (result.kind === "skipped") {
      run.ports.reporter.info(`Not checked: ${name}, because ${result.reason}.`);
    }
  }
  await finishKubeletWatches(run);
  await run.analysis.endObservation(run);
  await requireEarlierDataPath(run);
  await requireExcusedPdbs(run);
  await requireHealthChecks(ignoringGracefulStops(run), "after the last change");
  if (run.request.healthChecks.length > 0)
    await run.analysis.requirePodsHealthy(run, { stage: "ending" });
  await requireSteadyControlPlane(run);
  await checkRemainingFailures(run);
  await forgetAddOnSettings(run);
}

async function awaitAllChecks(run: RunState, what: string): Promise<readonly NamedResult[]> {
  await finishWatches(run);
  const deadlineMs = run.request.timeouts.verifyMs;
  return waitForChecks(run, { what, checks, deadlineMs, isRepeated: true });
}

/** An earlier run may have failed on it after its last change of Kubernetes. */
export async function requireEarlierDataPath(run: RunState): Promise<void> {
  await undoUnfinishedTrial(run);
  if (!hasChangedKubernetes(run)) await requirePodNetwork(run);
  if (hopPolicy(run).verifiesEarlierRunsFirst) await requireSuspectRollouts(run);
}

function requireNothingPending(run: RunState): void {
  const { plan } = run.planned;
  if (!hasClusterChanges(plan)) return;
  // A run that lost its Lease cannot remove its own annotations, so they are still pending. Report the lost Lease.
  throwIfStopped(run, "before the remaining changes");
  const lines = plan.lines.join("; ");
  throw new UpgradeError("STILL_PENDING", { values: { lines } });
}

/** What the new control plane breaks also fails under an old kubelet, where it would look like someone else's fault. */
export const verifyControlPlane: Step = {
  name: "verify-control-plane",
  title: "Verify the workloads on the new control plane",
  isDue: (run) => pendingKubelets(run).length > 0 && !continuedHop(run)?.isControlPlaneVerified,
  precondition: requireBackup,
  // The health checks are a condition of the first kubelet's turn.
  action: async (run) => {
    await run.analysis.requirePodsHealthy(run, { stage: "under-way" });
    await requireRecovery(run, [...run.progress.workloadBaselines.keys()]);
    // A pod may have crashed during that wait.
    await run.analysis.requirePodsHealthy(run, { stage: "under-way" });
    recordVerifiedControlPlane(run);
  },
};

export const verifyKubernetes: Step = {
  name: "verify-kubernetes",
  title: "Verify every component and kubelet",
  isDue: ({ progress }) => progress.verification.isPending("kubernetes"),
  precondition: requireBackup,
  action: async (run) => {
    const { hopRecord, progress, planned, plannedHop: hop, snapshot } = run;
    const pending = planned.plan.hops.filter(({ kind }) => kind === "kubernetes");
    // If a kubelet is ahead, the new plan leaves all kubelets to the next hop, instead of downgrading that one.
    const leavesKubelets =
      pending.length > 0 && snapshot.nodes.some(({ kubeletVersion }) => kubeletVersion !== hop?.to);
    const isReached = !leavesKubelets && pending.every(({ to }) => to !== hop?.to);
    const defersKubelets = pendingKubernetes(run)?.deferred !== undefined;
    if (isReached || defersKubelets) progress.verification.expectKubernetes(hop?.to);
    // The hop that takes the kubelets over watches them.
    await (defersKubelets ? watchSecondTry(run) : finishWatches(run));
    await run.analysis.endObservation(run);
    const nodes = [...progress.workloadBaselines.keys()];
    // Probed early, so that the workloads are confirmed in the same period as the checks.
    const recoveredAt = await probeRecovery(run, nodes);
    await requirePodNetwork(run);
    await requireRollouts(run, begunRollouts(hopRecord.current?.kubernetes));
    await waitForChecks(run, {
      what: "Kubernetes to be healthy again",
      checks: [
        nodesReady,
        machinesRunning,
        kubeletVersions,
        controlPlaneComponents,
        kubeProxy,
        coredns,
        etcdMembers,
        etcdAlarms,
      ],
      deadlineMs: run.request.timeouts.verifyMs,
    });
    await requireHealthChecks(run, "after the upgrade of Kubernetes, before the next change");
    // The kubelets have restarted, so every device plugin has to register again.
    await requireRecovery(run, nodes, "NODE_HAS_LESS", { recoveredAt });
    // If a repair follows, the baselines stay stored, and what it excuses is required after it.
    const isComplete = hopPolicy(run).excused === undefined;
    if (isComplete) await clearBaselines(run, nodes);
    // A pod may have crashed during those waits.
    await run.analysis.requirePodsHealthy(run, { stage: "ending" });
    // From now on, the kubelets can go back only together with the control plane.
    if (isReached) run.changes.forget(run.changes.nodes);
    if (isComplete) recordSuspectRollouts(run, []);
    progress.verification.complete("kubernetes");
    if (!defersKubelets) return;
    hopRecord.amendKubernetes({ isVerified: true });
    run.planned = await run.plan(run.snapshot);
  },
};

/** Between two hops; after the last one `verify-cluster` does the same. */
export const verifyTalos: Step = {
  name: "verify-talos",
  title: "Verify the cluster before the next hop",
  isDue: ({ progress, planned }) =>
    progress.verification.isPending("talos") && pendingHop(planned.plan) !== undefined,
  precondition: requireBackup,
  action: requireHealthyCluster,
};

async function requireHealthyCluster(run: RunState): Promise<void> {
  await awaitAllChecks(run, "the whole cluster to pass every check before the next hop");
  await finishKubeletWatches(run);
  await run.analysis.endObservation(run);
  run.progress.verification.complete("talos");
}

/** Configurations that are generated from the profile while the upgrade is stopped must not undo a finished hop. */
export const updateProfileAfterHop: Step = {
  name: "update-profile-after-hop",
  title: "Write the hop's version into the cluster profile",
  isDue: (run) => profileAfterHop(run) !== undefined,
  precondition: requireBackup,
  action: (run) => writeProfile(run, profileAfterHop(run)),
};

/** Only a version that the plan would write anyway: any other one in the profile may be the request itself. */
function profileAfterHop({
  plannedHop: hop,
  planned,
  snapshot,
}: Pick<RunState, "planned" | "plannedHop" | "snapshot">): UpdateProfile | undefined {
  const change = pendingProfile(planned.plan);
  if (hop === undefined || change === undefined || pendingHop(planned.plan) === undefined)
    return undefined;
  const reached = {
    Talos: hop.kind === "talos" ? hop.to : undefined,
    Kubernetes: lastKubernetes(hop.changes),
  };
  const running = { Talos: talosVersionsOf(snapshot), Kubernetes: kubernetesVersionsOf(snapshot) };
  const moves = change.moves.flatMap((move) => {
    const to = reached[move.component];
    if (to === undefined || move.from === to) return [];
    return running[move.component].every((version) => version === to) ? { ...move, to } : [];
  });
  return moves.length === 0 ? undefined : { ...change, moves };
}

export const updateProfile: Step = {
  name: "update-profile",
  title: "Write the versions into the cluster profile",
  isDue: (run) => pendingProfile(run.planned.plan) !== undefined,
  // The profile must never list a version that the cluster does not run.
  precondition: requireNothingPending,
  action: async (run) => {
    await writeProfile(run, pendingProfile(run.planned.plan));
    const path = pendingProfile(run.planned.plan)?.path;
    if (path !== undefined) throw new UpgradeError("PROFILE_NOT_UPDATED", { values: { path } });
  },
};

function pendingProfile(plan: Plan): UpdateProfile | undefined {
  return plan.changes.find((change) => change.kind === "update-profile");
}

async function writeProfile(run: RunState, change: UpdateProfile | undefined): Promise<void> {
  if (change === undefined) return;
  await run.updateProfile(change.path, versionsOf(change));
  run.progress.notes.addOnce(`updated the profile ${change.path}`);
  // The plan compares the file with the request, so it must be read again.
  run.planned = await run.plan(run.snapshot);
}

function versionsOf({ moves }: UpdateProfile): Partial<ProfileVersions> {
  const names = { Talos: "talosVersion", Kubernetes: "kubernetesVersion" };
  return Object.fromEntries(moves.map(({ component, to }) => [names[component], to]));
}
