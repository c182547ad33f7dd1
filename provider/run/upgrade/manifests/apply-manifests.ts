import { UpgradeError } from "../../../errors/upgrade-error";
import {
  begunRollouts,
  isKubeProxy,
  kubeProxyWorkload,
} from "../../../model/changes/kubernetes-change";
import { configuredVersion, imageAt } from "../../../model/changes/kubernetes-images";
import type { UpgradeKubernetes } from "../../../model/plan";
import { controlPlaneOf } from "../../../model/snapshot";
import type { WorkloadRollout } from "../../../model/unresolved";
import type { Version } from "../../../model/version";
import { fallbackRefusals } from "../../../plan/fallbacks";
import { refusalError } from "../../../plan/refusal";
import { unlessPortError } from "../../../ports";
import { patchRejection } from "../../../state/held-kubernetes";
import { withRetry } from "../../../verify/wait-for";
import { hasImageVersion, revisionOf, templateOf } from "../../../workloads/templates";
import { guardEtcd } from "../../cluster/etcd/quorum";
import { hopPolicy } from "../../job/hop/hop-policy";
import { checkManifests, keepingEdits } from "../kubernetes/keep-edits";
import { readConfigured } from "../kubernetes/patch-images";
import { replaceImages } from "../kubernetes/replace-images";
import { requireControlPlaneVersion } from "../../job/hop/other-writers";
import { requireControlPlaneNode, type RunState } from "../../job/run-state";
import { abortError, ignoringGracefulStops, throwIfStopped } from "../../job/stopping";
import {
  describeOutcome,
  type StartedCommand,
  waitForExit,
} from "../../job/connection/talosctl-command";
import { restartForNewSettings, saveAddOnSettings } from "./add-on-settings";
import { requirePaths } from "./data-path";
import { findUndone, holdFailedTemplates } from "./held-templates";
import { tryNewProxy } from "./proxy-canary";
import {
  noteRollouts,
  readObject,
  readShippedWorkloads,
  recordedRollouts,
  recordRevisions,
} from "./record-rollouts";
import { isRestorable, restoreIfPossible, setKubeProxyImage } from "./restore-add-ons";
import { undoUnfinishedTrial } from "./trial-template";
import { type StartedUpgrade, startUpgradeK8s } from "./upgrade-k8s";
import {
  concludeRollout,
  lastingFailureFinder,
  observeRollouts,
  requireRollouts,
  type RolloutFailure,
} from "./verify-rollouts";
import { allows } from "../../../model/allow";
import { keepingStaged } from "../kubernetes/keep-staged";
import type { Request } from "../../../model/request";

const maxAttempts = 3;
const retryDelayMs = 5_000;
const pollIntervalMs = 15_000;
/** talosctl waits up to five minutes for a rollout. One that takes much longer hangs. */
const attemptMs = 900_000;
const exitMs = 30_000;
const minTimeoutMs = 3_600_000;
const timeoutPerNodeMs = 120_000;

/** talosctl waits for kube-proxy and the network plugin, which are replaced one node at a time. */
export function manifestsTimeoutMs({ timeouts }: Pick<Request, "timeouts">, nodes: number): number {
  return timeouts.kubernetesMs ?? Math.max(minTimeoutMs, nodes * timeoutPerNodeMs);
}

/** `isHeld`: they would install a template that has failed, so only kube-proxy's image changes. */
interface PreparedManifests {
  readonly change: UpgradeKubernetes;
  readonly isHeld: boolean;
}

/**
 * Call before the control plane changes. A repair restores the add-ons that have failed here.
 *
 * @throws UpgradeError PLAN_REFUSED, and those of `checkManifests`.
 */
export async function prepareManifests(
  run: RunState,
  change: UpgradeKubernetes,
): Promise<PreparedManifests> {
  await undoUnfinishedTrial(run, change.to);
  const proxy = recordedRollouts(run)
    .filter(isRestorable)
    .find((each) => isKubeProxy(each) && each.isSuspect);
  if (proxy?.after !== undefined && hasImageVersion(proxy.after, change.to))
    await requireNotUndone(run, proxy, change);
  else if (proxy !== undefined && hopPolicy(run).startsWithFailedParts)
    await restoreIfPossible(run, proxy);
  const isHeld = await holdFailedTemplates(run, await readShippedWorkloads(run));
  if (!isHeld) await checkManifests(run);
  return { change, isHeld };
}

/**
 * Applies Talos' manifests, and verifies what they roll out.
 *
 * @throws UpgradeError KUBERNETES_NOT_UPGRADED, ROLLOUT_FAILED, RUN_STOPPED, and those of `keepingEdits` and `requirePaths`.
 */
export async function applyManifests(
  run: RunState,
  { change, isHeld }: PreparedManifests,
): Promise<void> {
  // The trial needs the new manifest, and talosctl may read it before Talos has rendered talosctl's own patch.
  if (isHeld || run.snapshot.kubeProxy.length > 0) {
    await requireNotReverted(run, change.to);
    await configureKubeProxy(run, change.to);
  }
  await recordRevisions(run, await readShippedWorkloads(run));
  if (isHeld) await setOnlyKubeProxy(run, change);
  else await applyAll(run, change);
  await withRetry(run.ports, {
    what: "the workloads of Talos' manifests to be read",
    request: async () => {
      await noteRollouts(run);
      if (!isHeld) await restartForNewSettings(run);
    },
  });
  const rollouts = begunRollouts(run.hopRecord.current?.kubernetes);
  run.hopRecord.amendKubernetes({ rollouts });
  await requireRollouts(run, rollouts);
  run.comparisons.paths.expire();
  await requirePaths(run);
}

/** A scheduled job must not install again what an operator has rolled back. */
async function requireNotUndone(
  run: RunState,
  proxy: WorkloadRollout,
  change: UpgradeKubernetes,
): Promise<void> {
  const version = change.to;
  if (allows(run.request, "retry-fallback", version)) return;
  if ((await findUndone(run, [proxy])) === undefined) return;
  const rejection = patchRejection(requireControlPlaneNode(run).name, {
    ...change,
    kind: "control-plane",
  });
  run.record.note({ kind: "rejected", rejection });
  throw refusalError(fallbackRefusals([rejection], run));
}

async function applyAll(run: RunState, change: UpgradeKubernetes): Promise<void> {
  await saveAddOnSettings(run);
  await keepingEdits(run, change, async (prune) => {
    await tryNewProxy(run, change, { isHeld: false });
    // talosctl applies the active configuration of each control-plane node again.
    const nodes = await Promise.all(
      controlPlaneOf(run.snapshot).map((node) => readConfigured(run, node)),
    );
    await keepingStaged(run, nodes, () => runUntilApplied(run, { ...change, prune }));
  });
}

async function setOnlyKubeProxy(run: RunState, change: UpgradeKubernetes): Promise<void> {
  await tryNewProxy(run, change, { isHeld: true });
  if (run.snapshot.kubeProxy.length > 0)
    await setKubeProxyImage(run, imageAt(requireControlPlaneNode(run), "kube-proxy", change.to));
}

/** Sets kube-proxy's image in the machine configurations. Throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST. */
export async function configureKubeProxy(
  run: RunState,
  version: Version,
  { onlyFrom }: { readonly onlyFrom?: Version | undefined } = {},
): Promise<void> {
  for (const known of controlPlaneOf(run.snapshot)) {
    const node = await readConfigured(run, known);
    const configured = configuredVersion(node, "kube-proxy");
    if (configured !== version && (onlyFrom === undefined || configured === onlyFrom))
      await replaceImages(run, node, { "kube-proxy": imageAt(node, "kube-proxy", version) });
  }
}

/**
 * Neither exit code is conclusive. talosctl fails if a rollout outlasts its wait, and succeeds with the old kube-proxy if
 * Talos has not rendered the new manifest yet. Another attempt skips what is done, and waits for no earlier rollout
 * (v1.13.0 pkg/cluster/kubernetes/talos_managed.go).
 */
async function runUntilApplied(run: RunState, change: UpgradeKubernetes): Promise<void> {
  const { clock, reporter } = run.ports;
  const { from, to } = change;
  const until = clock.now() + manifestsTimeoutMs(run.request, run.snapshot.nodes.length);
  for (let attempt = 1; ; attempt += 1) {
    await requireNotReverted(run, to);
    const command = await runTalosctl(run, change, Math.min(attemptMs, until - clock.now()));
    const result = command.result();
    if (result?.exitCode !== 0 && run.stopping.signal.aborted)
      throwIfStopped(
        run,
        `during the upgrade of Kubernetes to ${to}, when talosctl was interrupted`,
      );
    const hasProxy = await hasKubeProxyImage(run, to);
    // The trial sets that image too, so it is necessary, but no evidence.
    if (hasProxy && result?.exitCode === 0 && command.hasReachedManifests()) return;
    const outcome = result === undefined ? "talosctl did not exit" : describeOutcome(result);
    if (attempt === maxAttempts || clock.now() + retryDelayMs >= until) {
      // A manifest that is rejected, such as a changed Job, blocks those after it (siderolabs/talos#11603).
      const missing = hasProxy
        ? "Talos' manifests, such as CoreDNS"
        : "the new image in the DaemonSet kube-proxy";
      const remedy = "Fix what keeps talosctl from applying the manifests.";
      throw new UpgradeError("KUBERNETES_NOT_UPGRADED", {
        values: { from, to, outcome, missing, remedy },
      });
    }
    reporter.info(`The manifests may not be applied yet; running talosctl again: ${outcome}`);
    await clock.sleep(retryDelayMs);
    await guardEtcd(ignoringGracefulStops(run));
  }
}

/** talosctl would upgrade a reverted control plane itself, without the checks between the nodes. */
async function requireNotReverted(run: RunState, version: Version): Promise<void> {
  const known = new Set(run.before.nodes.map(({ systemUuid }) => systemUuid));
  const reads = run.snapshot.nodes
    .filter(({ role, systemUuid }) => role === "controlplane" && known.has(systemUuid))
    .map((node) => readConfigured(run, node));
  requireControlPlaneVersion(await Promise.all(reads), version);
}

/** The command has no result if it does not exit. Throws UpgradeError ROLLOUT_FAILED. */
async function runTalosctl(
  run: RunState,
  change: UpgradeKubernetes,
  deadlineMs: number,
): Promise<StartedUpgrade> {
  const controller = new AbortController();
  const command = startUpgradeK8s(run, change, { deadlineMs, signal: controller.signal });
  try {
    const failure = await watchRollouts(run, command, deadlineMs + exitMs);
    if (failure !== undefined) throw concludeRollout(run, failure);
  } finally {
    controller.abort();
    await waitForExit(run.ports.clock, command, exitMs);
  }
  const error = command.failure();
  if (error !== undefined) throw error;
  return command;
}

/** Returns when talosctl exits or the time is up, or with a failure that it would keep waiting for. */
async function watchRollouts(
  run: RunState,
  command: StartedCommand,
  deadlineMs: number,
): Promise<RolloutFailure | undefined> {
  const { clock } = run.ports;
  const until = clock.now() + deadlineMs;
  const findLasting = lastingFailureFinder(run);
  // What has failed before may be about to be replaced.
  const earlier = new Set(recordedRollouts(run).map(({ after }) => after?.digest));
  const observe = async (): Promise<readonly RolloutFailure[]> => {
    await noteRollouts(run);
    const begun = begunRollouts(run.hopRecord.current?.kubernetes);
    return observeRollouts(
      run,
      begun.filter(({ after }) => !earlier.has(after?.digest)),
    );
  };
  for (;;) {
    await waitForExit(clock, command, pollIntervalMs);
    if (command.hasEnded() || clock.now() >= until) return undefined;
    const failure = findLasting((await unlessPortError(observe())) ?? []);
    if (failure !== undefined) return failure;
  }
}

async function hasKubeProxyImage(run: RunState, version: Version): Promise<boolean> {
  if (run.snapshot.kubeProxy.length === 0) return true;
  const live = await withRetry(run.ports, {
    what: "the DaemonSet kube-proxy to be read",
    deadlineMs: run.request.timeouts.verifyMs,
    interruption: () => abortError(run, `during the upgrade of Kubernetes to ${version}`),
    request: () => readObject(run, kubeProxyWorkload),
  });
  return live === undefined || hasImageVersion(revisionOf(templateOf(live)), version);
}
