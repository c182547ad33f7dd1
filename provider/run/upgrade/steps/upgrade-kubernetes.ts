import { ownChanges } from "../../../model/changes/hop-changes";
import type { Node } from "../../../model/node";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../../../model/snapshot";
import { minorDistance, type Version } from "../../../model/version";
import { awaitNodeConditions } from "../../cluster/conditions/node-conditions";
import { renewBackup, backUpUnlessRetry } from "../../cluster/etcd/backup";
import { awaitEtcdHealth, guardEtcd } from "../../cluster/etcd/quorum";
import { continuedHop, recordChange, hasDeferredKubelets } from "../../job/hop/begun-hop";
import { runsChange } from "../../job/hop/changed-nodes";
import { hopPolicy } from "../../job/hop/hop-policy";
import { pullAll } from "../../cluster/images/pull-image";
import { pendingKubelets, pendingKubernetes } from "../../job/progress";
import {
  type KnownFacts,
  requireBackup,
  requireControlPlaneNode,
  type RunState,
  type Step,
} from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { patchControlPlane } from "../kubernetes/patch-control-plane";
import { applyManifests, prepareManifests } from "../manifests/apply-manifests";
import { measureDataPath, requirePodNetwork } from "../manifests/data-path";
import { requireNoPodDown } from "../manifests/pods-down";
import { recordedRollouts } from "../manifests/record-rollouts";
import { requireUpgradeChecks } from "../manifests/upgrade-k8s";
import { storeBaselines } from "../../cluster/workloads/stored-baselines";
import { listMissingKeys, extendBaseline } from "../../cluster/workloads/workload-baseline";
import { recordEarlierProblems } from "./check-drains";
import { repairFailedKubelets } from "./upgrade-kubelets";
import { requireSteadyControlPlane } from "../kubernetes/steady-control-plane";

/** The control plane and the manifests. The kubelets follow in their own step. */
export const upgradeKubernetes: Step = {
  name: "upgrade-kubernetes",
  title: "Upgrade Kubernetes",
  changesCluster: true,
  isDue: (run) => pendingKubernetes(run) !== undefined,
  precondition: requireBackup,
  action: async (run) => {
    await changeControlPlane(run);
    // Each component and rollout is ready by now. `verify-kubernetes` checks them together.
    run.progress.verification.schedule("kubernetes");
  },
};

async function changeControlPlane(run: RunState): Promise<void> {
  const change = pendingKubernetes(run);
  if (change === undefined) return;
  if (continuedHop(run) !== undefined && hopPolicy(run).verifiesEarlierRunsFirst)
    await requireSteadyControlPlane(run);
  await renewBackup(run);
  await guardEtcd(run);
  await recordWorkloads(run);
  run.progress.verification.expectKubernetes(undefined);
  await measureEarlierFailures(run, change.to);
  if (hasOnlyKubeletsLeft(run, change.to)) return requirePodNetwork(run);
  run.progress.dataPath = hopPolicy(run).excused?.dataPath ?? (await measureDataPath(run));
  forgetOverwrittenNodes(run);
  // A missing image must stop the hop before its control plane changes.
  await pullAll(run, pendingKubelets(run));
  const manifests = await prepareManifests(run, change);
  await repairFailedKubelets(run);
  const started = run.ports.clock.now();
  // A partial upgrade is not used for duration estimates.
  const components = run.snapshot.nodes.flatMap((node) => node.components);
  const isFullUpgrade =
    change.deferred === undefined && components.every(({ version }) => version !== change.to);
  if (components.some(({ version }) => minorDistance(version, change.to) > 0))
    await requireUpgradeChecks(run, change);
  await patchControlPlane(run, change.to, {
    before: async (node) => {
      await checkBeforeChange(run, node);
      await run.analysis.recordBaseline(run, node, "control-plane");
    },
    after: ({ name }) => run.analysis.verifyChange(run, name, "control-plane"),
  });
  await awaitEtcdHealth(run);
  await checkBeforeChange(run, requireControlPlaneNode(run));
  throwIfStopped(run, `before the manifests of Kubernetes ${change.to} were applied`);
  recordChange(run, change);
  await applyManifests(run, manifests);
  if (isFullUpgrade)
    run.progress.timings.add({ kind: "kubernetesMs", ms: run.ports.clock.now() - started });
}

async function checkBeforeChange(run: RunState, node: Node): Promise<void> {
  await requireNoPodDown(run);
  await requirePodNetwork(run);
  await awaitNodeConditions({ run, node, conditions: {} }, "in-place");
  await renewBackup(run);
  run.changes.amendControlPlane(({ patched }) => ({ patched: { ...patched, isWatched: true } }));
}

/** What must work after the hop. It is stored, so that the retry of a failed run requires the same. */
async function recordWorkloads(run: RunState): Promise<void> {
  const nodes = run.snapshot.nodes.map(({ name }) => name);
  if (run.progress.baseline === undefined)
    await recordEarlierProblems(run, { hasLeftoverCordon: false });
  // Also learns which pods work, and which fail already.
  await run.analysis.requireChangedNodesHealthy(run);
  await extendBaseline(run, nodes);
  await storeBaselines(run, nodes);
}

/** The baselines of a repair are from before the failure, and only its end can meet them. */
async function measureEarlierFailures(run: RunState, version: Version): Promise<void> {
  const { excused } = hopPolicy(run);
  if (excused === undefined || excused.workloads !== undefined) return;
  const workloads = await listMissingKeys(run);
  run.repair.measured.set(version, { workloads, dataPath: await measureDataPath(run) });
}

/** Once the control plane is ahead again, what an outdated configuration has reverted would look like a rollback. */
function forgetOverwrittenNodes(run: RunState): void {
  const overwritten = ownChanges(continuedHop(run)).filter((each) => !runsChange(run, each));
  if (overwritten.length > 0) run.changes.forget(overwritten.map(({ node }) => node));
}

/** No version shows whether the manifests were applied. The repair of an add-on needs them again. */
function hasOnlyKubeletsLeft(run: KnownFacts, version: Version): boolean {
  const hasSuspectAddOn = recordedRollouts(run).some(({ isSuspect }) => isSuspect);
  if (hasSuspectAddOn && hopPolicy(run).startsWithFailedParts) return false;
  const isVerified =
    continuedHop(run)?.isControlPlaneVerified === true ||
    (hasDeferredKubelets(run) && run.hopRecord.current?.kubernetes?.to === version);
  return isVerified && countLagging(run.snapshot, version) === 0;
}

export const applyLeftManifests: Step = {
  name: "apply-manifests",
  title: "Apply the manifests of an interrupted run",
  changesCluster: true,
  isDue: (run) => versionOfLeftManifests(run) !== undefined,
  action: async (run) => {
    const to = versionOfLeftManifests(run);
    if (to === undefined) return;
    if (run.progress.backup === undefined) await backUpUnlessRetry(run);
    run.record.note({ kind: "step-started", step: applyLeftManifests.name });
    const change = { kind: "upgrade-kubernetes", from: to, to, prune: false } as const;
    await applyManifests(run, await prepareManifests(run, change));
    throwIfStopped(run, "while it applied the manifests");
  },
};

/**
 * A run can end before the manifests although every version is reached: earlier releases changed the kubelets first, and
 * many clusters have no kube-proxy. A pending Kubernetes hop applies the manifests anyway.
 */
function versionOfLeftManifests({
  unresolved,
  planned,
  snapshot,
}: Pick<RunState, "planned" | "snapshot" | "unresolved">): Version | undefined {
  if (unresolved.step !== upgradeKubernetes.name && unresolved.step !== applyLeftManifests.name)
    return undefined;
  if (planned.plan.hops.some(({ kind }) => kind === "kubernetes")) return undefined;
  const [version, ...others] = new Set(kubernetesVersionsOf(snapshot));
  const isReached = others.length === 0 && version === (unresolved.hopAtStart?.to ?? version);
  return isReached ? version : undefined;
}

function countLagging({ nodes, kubeProxy }: ClusterSnapshot, version: Version): number {
  const components = nodes.flatMap((node) => node.components.map((component) => component.version));
  const proxies = kubeProxy.map((proxy) => (proxy.ready ? proxy.version : undefined));
  return [...components, ...proxies].filter((runs) => runs !== version).length;
}
