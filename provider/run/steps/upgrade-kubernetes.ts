import { UpgradeError } from "../../errors/upgrade-error";
import { imageFlags, customRepositories } from "../../model/images";
import type { UpgradeKubernetes } from "../../model/plan";
import {
  apiServerVersionsOf,
  type ClusterSnapshot,
  kubernetesVersionsOf,
} from "../../model/snapshot";
import { describeDuration } from "../../model/text";
import { highestVersion, lowestVersion, minorDistance, type Version } from "../../model/version";
import type { CommandResult, Reporter } from "../../ports";
import { failuresOf, runChecks } from "../../verify/check";
import { controlPlaneComponents, kubeProxy, nodesReady } from "../../verify/checks";
import { waitFor } from "../../verify/wait-for";
import { expectationOf, requireHealthChecks } from "../checks";
import { recordChange, continuedHop, forgetChangedNodes } from "../begun-hop";
import { requireComponentsReady } from "../kubernetes/broken-components";
import { type ApiServerWatch, watchApiServers } from "../kubernetes/watch-api-servers";
import { merge, storeBaselines } from "../workloads/stored-baselines";
import { renewBackup } from "../backup";
import { guardEtcd } from "../etcd/quorum";
import { pendingKubernetes, pendingKubelets } from "../progress";
import {
  requireBackup,
  requireControlPlaneNode,
  type RunState,
  type Step,
  requireNothing,
} from "../run-state";
import { stopError, throwIfStopped } from "../stopping";
import {
  describeOutcome,
  waitForExit,
  startCommand,
  type StartedCommand,
} from "../talosctl-command";
import { keepingEdits } from "../kubernetes/keep-edits";
import { pullAll } from "./images";
import { patchControlPlane } from "../kubernetes/patch-control-plane";
import { recordEarlierProblems } from "./check-drains";
import { recordBaseline } from "../workloads/workload-baseline";
import { backUpEtcd } from "./back-up";
import { requireChangedNodesHealthy } from "../observation/observe-changes";
import { runsChange } from "../observation/changed-nodes";

// talosctl waits for kube-proxy and the network plugin, which are replaced one node at a time.
const minTimeoutMs = 3_600_000;
const nodeMs = 120_000;
// After talosctl fails, a change that it started may still complete within the time a static pod needs to start
// (talosctl itself waits 5 min: pkg/cluster/kubernetes/talos_managed.go).
const afterFailureMs = 60_000;
const pollIntervalMs = 60_000;
// As long as talosctl waits for a static pod.
const stalledMs = 300_000;
// After the last version change, talosctl waits up to 5 min for each DaemonSet and Deployment that it applied.
const lingerMs = 600_000;

/** Used while talosctl reports its own progress. */
const silentReporter: Reporter = {
  emit: () => undefined,
  info: () => undefined,
  warn: () => undefined,
};

/** The control plane and the manifests. The kubelets follow in their own step. */
export const upgradeKubernetes: Step = {
  name: "upgrade-kubernetes",
  title: "Upgrade Kubernetes",
  repeats: "once",
  changesCluster: true,
  isDue: (run) => pendingKubernetes(run) !== undefined,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }, nodes) =>
    timeouts.kubernetesMs ?? Math.max(minTimeoutMs, nodes * nodeMs),
  action: runUpgradeK8s,
  verify: requireReached,
};

async function runUpgradeK8s(run: RunState, deadlineMs: number): Promise<void> {
  const change = pendingKubernetes(run);
  if (change === undefined) return;
  const hasOnlyKubelets = hasOnlyKubeletsLeft(run, change.to);
  // Each kubelet's turn begins with the health checks.
  if (!hasOnlyKubelets) await requireHealthChecks(run, `before Kubernetes went to ${change.to}`);
  await renewBackup(run);
  await guardEtcd(run);
  await recordWorkloads(run);
  run.progress.kubernetesVersion = undefined;
  if (hasOnlyKubelets) return;
  forgetOverwrittenNodes(run);
  // A missing image must stop the hop before its control plane changes.
  await pullAll(run, pendingKubelets(run), run.request.timeouts.nodeMs);
  // The pulls take a while. Every kube-apiserver restarts in turn, and with it the only clients of etcd.
  await guardEtcd(run);
  const started = run.ports.clock.now();
  // talosctl skips finished components, so a partial upgrade is not used for duration estimates.
  const components = run.snapshot.nodes.flatMap((node) => node.components);
  const isFullUpgrade = components.every(({ version }) => version !== change.to);
  await keepingEdits(run, change, async (prune) => {
    recordChange(run, change);
    await patchControlPlane(run, change.to);
    const mayComplete = await retryWhileProgressing(run, { ...change, prune }, deadlineMs);
    if (mayComplete) await completeManifests(run, { ...change, prune }, deadlineMs);
  });
  if (isFullUpgrade)
    run.progress.timings.push({ kind: "kubernetesMs", ms: run.ports.clock.now() - started });
}

/** What must work after the hop. It is stored, so that the retry of a failed run requires the same. */
async function recordWorkloads(run: RunState): Promise<void> {
  const nodes = run.snapshot.nodes.map(({ name }) => name);
  if (run.progress.baseline === undefined)
    await recordEarlierProblems(run, { hasLeftoverCordon: false });
  // Also learns which pods work, and which fail already.
  await requireChangedNodesHealthy(run);
  const { workloadBaselines } = run.progress;
  const earlier = new Map(workloadBaselines);
  await recordBaseline(run, nodes, { withReplicas: true });
  // What has broken since the run started stays required.
  for (const [node, baseline] of earlier)
    workloadBaselines.set(node, merge(baseline, workloadBaselines.get(node) ?? {}));
  await storeBaselines(run, nodes);
}

/** Once the control plane is ahead again, what an outdated configuration has reverted would look like a rollback. */
function forgetOverwrittenNodes(run: RunState): void {
  const overwritten = (continuedHop(run)?.nodes ?? []).filter((each) => !runsChange(run, each));
  if (overwritten.length > 0)
    forgetChangedNodes(
      run,
      overwritten.map(({ node }) => node),
    );
}

/** No version shows whether the manifests were applied. A repair skips the verification, but also applies them first. */
function hasOnlyKubeletsLeft(run: RunState, version: Version): boolean {
  const { nodes = [], isControlPlaneVerified } = continuedHop(run) ?? {};
  const hasManifests =
    isControlPlaneVerified ?? nodes.some(({ patched }) => patched?.kind === "kubelet");
  return hasManifests && countLagging(run.snapshot, version) === 0;
}

/**
 * Reruns talosctl as long as each attempt makes progress, because its connection breaks when the API servers restart.
 * Returns whether it exited before applying the manifests.
 */
async function retryWhileProgressing(
  run: RunState,
  change: UpgradeKubernetes,
  deadlineMs: number,
): Promise<boolean> {
  const { clock, reporter } = run.ports;
  const until = clock.now() + deadlineMs;
  let { snapshot } = run;
  for (;;) {
    const crashes = watchApiServers(run.ports, change.to);
    const options = { deadlineMs: until - clock.now(), crashes };
    const result = await runTalosctl({ ...run, snapshot }, change, options);
    if (result?.exitCode === 0) return false;
    const mayRetry = hasFailed(run, result) || crashes.hasSeenCrash();
    // Another attempt could carry a broken component to the next node.
    if (mayRetry) {
      await requireComponentsReady(run, change.to);
      await waitForApi(run, change.to);
    }
    try {
      await requireVersions(run, result, { hasManifests: !mayRetry });
      return mayRetry;
    } catch (error) {
      if (error instanceof UpgradeError && error.code === "COMPONENT_NOT_READY") throw error;
      const seen = mayRetry ? await run.observe().catch(() => undefined) : undefined;
      const hasProgressed =
        seen !== undefined && countLagging(seen, change.to) < countLagging(snapshot, change.to);
      if (result === undefined || !hasProgressed || clock.now() >= until) throw error;
      snapshot = seen;
      reporter.info(
        `Kubernetes is partly upgraded; running talosctl again: ${describeOutcome(result)}`,
      );
      await guardEtcd(run);
    }
  }
}

/** The only API server may still be restarting, and progress cannot be seen without it. The caller reports a timeout. */
async function waitForApi(run: RunState, version: Version): Promise<void> {
  await waitFor(run.ports, {
    what: "the Kubernetes API to respond",
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    interruption: () => stopError(run, `during the upgrade of Kubernetes to ${version}`),
    poll: async () => ({ kind: "passed", value: await run.observe() }),
  });
}

/** Returns talosctl's result; undefined if it hangs although the upgrade is complete. */
async function runTalosctl(
  run: RunState,
  { from, to, prune }: UpgradeKubernetes,
  { deadlineMs, crashes }: { readonly deadlineMs: number; readonly crashes: ApiServerWatch },
): Promise<CommandResult | undefined> {
  const { address } = requireControlPlaneNode(run);
  const images = customRepositories(run.snapshot.nodes);
  const controller = new AbortController();
  const reportProgress = kubernetesProgressReporter(run.ports.reporter);
  const command = startCommand(
    run.ports.talosctl.upgradeKubernetes(
      {
        node: address,
        from: startVersion(run, to) ?? from,
        to,
        prune,
        images,
        skipsKubelets: true,
      },
      {
        deadlineMs,
        // An interrupt stops talosctl between two of its changes, as Ctrl-C would.
        signal: AbortSignal.any([controller.signal, run.stopping.signal]),
        onLine: (line) => {
          crashes.onLine(line);
          reportProgress(line);
        },
      },
    ),
  );
  await waitUntilDoneOrEnded(run, command, { version: to, crashes });
  if (crashes.hasSeenCrash()) controller.abort();
  await waitForExit(run.ports.clock, command, lingerMs);
  controller.abort();
  const failure = command.failure();
  if (failure !== undefined) throw failure;
  return command.result();
}

/** talosctl accepts one minor at most. A pod that is further behind only catches up with the API servers. */
function startVersion(run: RunState, to: Version): Version | undefined {
  const lowest = lowestOfPods(run);
  if (lowest === undefined || minorDistance(lowest, to) <= 1) return lowest;
  return highestVersion(apiServerVersionsOf(run.snapshot));
}

/** Ignores kubelets, as talosctl does: an upgrade interrupted at the kubelets resumes from the components' version. */
function lowestOfPods({ snapshot }: RunState): Version | undefined {
  const components = snapshot.nodes.flatMap((node) => node.components);
  return lowestVersion([...components, ...snapshot.kubeProxy].map(({ version }) => version));
}

/** Whether talosctl failed by itself, rather than being stopped or killed. */
function hasFailed({ stopping }: RunState, result: CommandResult | undefined): boolean {
  return !stopping.signal.aborted && result?.exitCode !== undefined && result.exitCode !== 0;
}

/**
 * The manifests are applied last, and one that is rejected, such as a changed Job, blocks the rest
 * (siderolabs/talos#11603, go-kubernetes v0.2.36 kubernetes/ssa/apply.go). A second attempt skips everything that is
 * already done (v1.13.0 pkg/cluster/kubernetes/talos_managed.go).
 */
async function completeManifests(
  run: RunState,
  change: UpgradeKubernetes,
  deadlineMs: number,
): Promise<void> {
  const result = await retryDuringRollout(run, change, deadlineMs);
  if (result?.exitCode !== 0) await requireVersions(run, result);
  if (result === undefined || !hasFailed(run, result)) return;
  warnOfManifests(run, change.to, `${describeOutcome(result)}. Fix the cause, then run`);
}

/** In a large cluster, the rollout of kube-proxy takes longer than talosctl waits for it. Returns the last result. */
async function retryDuringRollout(
  run: RunState,
  change: UpgradeKubernetes,
  deadlineMs: number,
): Promise<CommandResult | undefined> {
  const { clock } = run.ports;
  const until = clock.now() + deadlineMs;
  let before = await readLagging(run, change.to);
  for (;;) {
    const crashes = watchApiServers(run.ports, change.to);
    const result = await runTalosctl(run, change, { deadlineMs: until - clock.now(), crashes });
    if (!hasFailed(run, result) || crashes.hasSeenCrash()) return result;
    const after = await readLagging(run, change.to);
    const hasProgressed = before !== undefined && after !== undefined && after < before;
    if (!hasProgressed || clock.now() >= until) return result;
    before = after;
  }
}

/** Undefined if the cluster cannot be read. */
async function readLagging(run: RunState, version: Version): Promise<number | undefined> {
  const snapshot = await run.observe({}).catch(() => undefined);
  return snapshot && countLagging(snapshot, version);
}

export const applyLeftManifests: Step = {
  name: "apply-manifests",
  title: "Apply the manifests of an interrupted run",
  repeats: "once",
  changesCluster: true,
  isDue: (run) => versionOfLeftManifests(run) !== undefined,
  precondition: requireNothing,
  deadlineMs: upgradeKubernetes.deadlineMs,
  action: async (run, deadlineMs) => {
    const to = versionOfLeftManifests(run);
    if (to === undefined) return;
    if (run.snapshot.nodes.some(({ role, staged }) => role === "controlplane" && staged)) {
      warnOfManifests(
        run,
        to,
        "applying them would discard a staged configuration. Once that is active, run",
      );
      return;
    }
    if (run.progress.backup === undefined)
      await backUpEtcd.action(run, run.request.timeouts.backupMs);
    run.record.note({ kind: "step-started", step: applyLeftManifests.name });
    const change = { kind: "upgrade-kubernetes", from: to, to, prune: false } as const;
    await keepingEdits(run, change, () => completeManifests(run, change, deadlineMs));
    throwIfStopped(run, "while it applied the manifests");
  },
  // Only talosctl knows the result, and its failure has been reported.
  verify: () => Promise.resolve(),
};

/**
 * A run can end before the manifests although every version is reached: earlier releases changed the kubelets first, and
 * many clusters have no kube-proxy. A pending Kubernetes hop applies the manifests anyway.
 */
function versionOfLeftManifests({ unresolved, planned, snapshot }: RunState): Version | undefined {
  if (unresolved.step !== upgradeKubernetes.name && unresolved.step !== applyLeftManifests.name)
    return undefined;
  if (planned.plan.hops.some(({ kind }) => kind === "kubernetes")) return undefined;
  const [version, ...others] = new Set(kubernetesVersionsOf(snapshot));
  const isReached = others.length === 0 && version === (unresolved.hop?.to ?? version);
  return isReached ? version : undefined;
}

function warnOfManifests(run: RunState, to: Version, advice: string): void {
  const { address } = requireControlPlaneNode(run);
  // Without --from, talosctl starts from the oldest kube-proxy pod (v1.13.0 pkg/cluster/kubernetes/detect.go).
  const from = run.snapshot.unmanagedKubeProxy === undefined ? [] : ["--from", to];
  const again = [
    ...from,
    "--to",
    to,
    ...imageFlags(customRepositories(run.snapshot.nodes)),
    "--upgrade-kubelet=false",
    "-n",
    address,
  ];
  run.ports.reporter.warn(
    `Kubernetes runs ${to}, but some of its manifests, such as CoreDNS, may be old or missing: ${advice} (before talosctl 1.13 without the last flag): talosctl upgrade-k8s ${again.join(" ")} --manifests-no-prune`,
  );
}

async function requireReached(run: RunState): Promise<void> {
  await requireVersions(run, undefined);
  run.progress.hasUnverifiedKubernetes = true;
}

/**
 * Polls the cluster while talosctl runs, so that one that hangs after a complete upgrade does not block the run. Also
 * reports what it waits for, which talosctl does not.
 */
async function waitUntilDoneOrEnded(
  run: RunState,
  command: StartedCommand,
  { version, crashes }: { readonly version: Version; readonly crashes: ApiServerWatch },
): Promise<void> {
  const silentRun = { ...run, ports: { ...run.ports, reporter: silentReporter } };
  const { clock, reporter } = run.ports;
  let unchanged = { missing: "", since: clock.now() };
  while (!command.hasEnded()) {
    await crashes.waitForExit(command, pollIntervalMs);
    if (command.hasEnded() || crashes.hasSeenCrash()) return;
    const missing = await waitForKubernetes(silentRun, { version, deadlineMs: 0 });
    if (missing === undefined) return;
    if (missing !== unchanged.missing) unchanged = { missing, since: clock.now() };
    const unchangedMs = clock.now() - unchanged.since;
    if (unchangedMs >= stalledMs)
      reporter.emit({
        kind: "status",
        text: `Kubernetes: no progress for ${describeDuration(unchangedMs)}: ${missing}`,
        isTimer: true,
      });
  }
}

/** talosctl's result only affects the timeout and the error message. */
async function requireVersions(
  run: RunState,
  failed: CommandResult | undefined,
  { hasManifests }: Pick<WantedKubernetes, "hasManifests"> = {},
): Promise<void> {
  const change = pendingKubernetes(run);
  if (change === undefined) return;
  const missing = await waitForKubernetes(run, {
    version: change.to,
    deadlineMs: failed === undefined ? run.request.timeouts.verifyMs : afterFailureMs,
    ...(hasManifests === undefined ? {} : { hasManifests }),
  });
  if (missing === undefined) return;
  if (run.stopping.signal.aborted) {
    const where = `during the upgrade of Kubernetes to ${change.to}, when talosctl was interrupted; still missing: ${missing}`;
    throwIfStopped(run, where);
  }
  await requireComponentsReady(run, change.to);
  const outcome = failed === undefined ? "talosctl reported no failure" : describeOutcome(failed);
  throw new UpgradeError("KUBERNETES_NOT_UPGRADED", {
    values: { from: change.from, to: change.to, outcome, missing },
  });
}

const intervalMs = 5_000;

interface WantedKubernetes {
  readonly version: Version;
  readonly deadlineMs: number;
  /** Set to false if the manifests may not have been applied, since only they upgrade kube-proxy. Default: true. */
  readonly hasManifests?: boolean;
}

/**
 * Waits until every control-plane component and kube-proxy runs the version. The deadline restarts on progress, since the
 * duration grows with the number of nodes. Returns what is missing if it times out.
 */
export async function waitForKubernetes(
  run: RunState,
  wanted: WantedKubernetes,
): Promise<string | undefined> {
  const { hasManifests = true } = wanted;
  const all = [controlPlaneComponents, kubeProxy, nodesReady];
  const checks = all.filter((check) => hasManifests || check !== kubeProxy);
  const { talos, kubernetes, clock } = run.ports;
  let progress = { missing: Infinity, at: clock.now() };
  const result = await waitFor(run.ports, {
    what: `the control plane to run Kubernetes ${wanted.version}`,
    deadlineMs: wanted.deadlineMs,
    intervalMs,
    poll: async () => {
      // The rollout of kube-proxy grows with the cluster. Every node is read only if a stale watch may hide progress.
      const isStalled = clock.now() - progress.at > Math.max(intervalMs, wanted.deadlineMs / 2);
      const snapshot = await run.observe(isStalled ? undefined : {});
      const expected = { ...expectationOf(run, snapshot), kubernetesVersion: wanted.version };
      const subject = { snapshot, expected, talos, kubernetes };
      const failures = failuresOf(await runChecks(checks, subject));
      if (failures.length === 0) return { kind: "passed", value: undefined };
      const missing = countLagging(snapshot, wanted.version);
      if (missing < progress.missing) progress = { missing, at: clock.now() };
      return { kind: "waiting", reason: failures.join("; "), missing };
    },
  });
  return result.kind === "passed" ? undefined : result.lastReason;
}

function countLagging({ nodes, kubeProxy }: ClusterSnapshot, version: Version): number {
  const components = nodes.flatMap((node) => node.components.map((component) => component.version));
  const proxies = kubeProxy.map((proxy) => (proxy.ready ? proxy.version : undefined));
  return [...components, ...proxies].filter((runs) => runs !== version).length;
}

// An allowlist, because `upgrade-k8s` also prints manifest diffs, which may contain Secrets
// (pkg/cluster/kubernetes/upgrade.go, v1.9 to v1.14).
const steps = /^(automatically detected|discovered|checking|updating|waiting for)/i;
const nodeSteps = /^[<>] "[0-9a-f.:]+": (?:pre-pulling|successfully updated|skipped)/;

/** Reports and logs the progress lines of `upgrade-k8s`, and drops the rest of its output. */
export function kubernetesProgressReporter(reporter: Reporter): (line: string) => void {
  let component = "";
  let nodes = 0;
  return (line) => {
    const text = line.trim();
    if (!steps.test(text) && !nodeSteps.test(text)) return;
    reporter.detail?.(`Kubernetes: ${text}`);
    const [, next] = /^updating "?([\w-]+)/.exec(text) ?? [];
    if (next !== undefined) {
      [component, nodes] = [next, 0];
      reporter.emit({ kind: "status", text: `Kubernetes: upgrading ${component}` });
    } else if (text.endsWith("successfully updated")) {
      nodes += 1;
      reporter.emit({
        kind: "status",
        text: `Kubernetes: upgraded ${component} on ${nodes} ${nodes === 1 ? "node" : "nodes"}`,
      });
    }
  };
}
