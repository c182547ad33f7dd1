import { UpgradeError } from "../../errors/upgrade-error";
import { imageFlags, ownRepositories } from "../../model/images";
import type { UpgradeKubernetes } from "../../model/plan";
import type { ClusterSnapshot } from "../../model/snapshot";
import { describeDuration } from "../../model/text";
import { lowestVersion, type Version } from "../../model/version";
import type { CommandResult, Reporter } from "../../ports";
import { failuresOf, runChecks } from "../../verify/check";
import {
  controlPlaneComponents,
  kubeletVersions,
  kubeProxy,
  nodesReady,
} from "../../verify/checks";
import { waitFor } from "../../verify/wait-for";
import { expectationOf, requireOwnChecks } from "../checks";
import { guardEtcd } from "../etcd/quorum";
import { pendingKubernetes } from "../progress";
import { requireBackup, requireControlPlaneNode, type RunState, type Step } from "../run-state";
import { throwIfStopped } from "../stopping";
import { describeOutcome, letEnd, startCommand, type StartedCommand } from "../talosctl-command";

// talosctl upgrades one kubelet after the other and waits for each (v1.13.0 pkg/cluster/kubernetes/talos_managed.go).
const leastMs = 3_600_000;
const nodeMs = 120_000;
// What talosctl began comes to its end by itself, if it does, within the time that a static pod may take
// (5 min in pkg/cluster/kubernetes/talos_managed.go is its own patience).
const afterFailureMs = 60_000;
const lookEveryMs = 60_000;
// As long as talosctl waits for a static pod.
const standstillMs = 300_000;
// After the last version moves, talosctl waits up to 5 min for each DaemonSet and Deployment that it wrote.
const lingerMs = 600_000;

/** While talosctl tells its own progress, ours is silent. */
const nobody: Reporter = { status: () => undefined, info: () => undefined, warn: () => undefined };

export const upgradeKubernetes: Step = {
  name: "upgrade-kubernetes",
  title: "Upgrade Kubernetes",
  repeats: "once",
  changesCluster: true,
  isDue: (run) => pendingKubernetes(run) !== undefined,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }, nodes) => timeouts.kubernetesMs ?? Math.max(leastMs, nodes * nodeMs),
  action: runTalosctlAndLook,
  proof: requireReached,
};

async function runTalosctlAndLook(run: RunState, deadlineMs: number): Promise<void> {
  const change = pendingKubernetes(run);
  if (change === undefined) return;
  await requireOwnChecks(run, `before Kubernetes went to ${change.to}`);
  // Every kube-apiserver restarts in turn, and with it the only clients of etcd.
  await guardEtcd(run);
  const started = run.ports.clock.now();
  // talosctl skips what is done, and the rest tells nothing of how long the next upgrade takes.
  const components = run.snapshot.nodes.flatMap((node) => node.components);
  const isWhole = components.every(({ version }) => version !== change.to);
  run.record.kubernetesVersion = undefined;
  run.record.begun.push(change);
  const mayComplete = await runWhileItMoves(run, change, deadlineMs);
  if (mayComplete) await completeManifests(run, change, deadlineMs);
  if (isWhole)
    run.record.timings.push({ kind: "kubernetesMs", ms: run.ports.clock.now() - started });
}

/**
 * Runs talosctl again as long as each time more runs the version: its connection breaks when the API servers
 * restart. Gives whether it ended before it wrote the manifests.
 */
async function runWhileItMoves(
  run: RunState,
  change: UpgradeKubernetes,
  deadlineMs: number,
): Promise<boolean> {
  const { clock, reporter } = run.ports;
  const until = clock.now() + deadlineMs;
  let { snapshot } = run;
  for (;;) {
    const result = await runTalosctl({ ...run, snapshot }, change, until - clock.now());
    if (result?.exitCode === 0) return false;
    const mayGoOn = hasFailed(run, result);
    try {
      await requireVersions(run, result, { hasManifests: !mayGoOn });
      return mayGoOn;
    } catch (error) {
      const seen = mayGoOn ? await run.observe().catch(() => undefined) : undefined;
      const hasMoved =
        seen !== undefined && countLagging(seen, change.to) < countLagging(snapshot, change.to);
      if (result === undefined || !hasMoved || clock.now() >= until) throw error;
      snapshot = seen;
      reporter.info(`Kubernetes is half-way, so talosctl is run again: ${describeOutcome(result)}`);
      await guardEtcd(run);
    }
  }
}

/** Gives how talosctl ended; undefined for one that hangs although all is done. */
async function runTalosctl(
  run: RunState,
  { from, to, prune }: UpgradeKubernetes,
  deadlineMs: number,
): Promise<CommandResult | undefined> {
  const { address } = requireControlPlaneNode(run);
  const images = ownRepositories(run.snapshot.nodes);
  const ending = new AbortController();
  const command = startCommand(
    run.ports.talosctl.upgradeKubernetes(
      { node: address, from: lowestOfPods(run) ?? from, to, prune, images },
      {
        deadlineMs,
        // An interrupt of talosctl ends it between two of its own changes, as it would for a person.
        signal: AbortSignal.any([ending.signal, run.stopping.signal]),
        onLine: tellKubernetesProgress(run.ports.reporter),
      },
    ),
  );
  await waitUntilDoneOrEnded(run, command, to);
  await letEnd(run.ports.clock, command, lingerMs);
  ending.abort();
  const failure = command.failure();
  if (failure !== undefined) throw failure;
  return command.result();
}

/**
 * Kubelets do not count, as for talosctl: a run that was broken off among them goes on from the others'
 * version.
 */
function lowestOfPods({ snapshot }: RunState): Version | undefined {
  const components = snapshot.nodes.flatMap((node) => node.components);
  return lowestVersion([...components, ...snapshot.kubeProxy].map(({ version }) => version));
}

/** By itself: one that we or others ended tells nothing. */
function hasFailed({ stopping }: RunState, result: CommandResult | undefined): boolean {
  return !stopping.signal.aborted && result?.exitCode !== undefined && result.exitCode !== 0;
}

/**
 * The manifests come last, and one that cannot be written, such as a changed Job, keeps the others from it
 * (siderolabs/talos#11603, go-kubernetes v0.2.36 kubernetes/ssa/apply.go). One more try skips all that is
 * done (v1.13.0 pkg/cluster/kubernetes/talos_managed.go).
 */
async function completeManifests(
  run: RunState,
  change: UpgradeKubernetes,
  deadlineMs: number,
): Promise<void> {
  const result = await runTalosctl(run, change, deadlineMs);
  if (result?.exitCode !== 0) await requireVersions(run, result);
  if (result === undefined || !hasFailed(run, result)) return;
  warnOfManifests(run, change.to, `${describeOutcome(result)}. Repair the cause, then run`);
}

/**
 * Only kube-proxy tells by its version that talosctl got as far as the manifests, and many clusters have none. A
 * later hop of Kubernetes writes them anyway.
 */
export function warnOfLeftManifests(run: RunState): void {
  if (run.leftStep !== upgradeKubernetes.name) return;
  if (run.planned.plan.hops.some(({ kind }) => kind === "kubernetes")) return;
  const version = lowestOfPods(run);
  if (version === undefined || countLagging(run.snapshot, version) > 0) return;
  warnOfManifests(run, version, "the previous run ended early. When this one is done, run");
}

function warnOfManifests(run: RunState, to: Version, advice: string): void {
  const { address } = requireControlPlaneNode(run);
  // Without --from, talosctl starts from the oldest kube-proxy pod (v1.13.0 pkg/cluster/kubernetes/detect.go).
  const from = run.snapshot.unmanagedKubeProxy === undefined ? [] : ["--from", to];
  const again = [
    ...from,
    "--to",
    to,
    ...imageFlags(ownRepositories(run.snapshot.nodes)),
    "-n",
    address,
  ];
  run.ports.reporter.warn(
    `Kubernetes runs ${to}, but some of its manifests, such as CoreDNS, may be old or missing: ${advice} (before talosctl 1.13 without the last flag): talosctl upgrade-k8s ${again.join(" ")} --manifests-no-prune`,
  );
}

async function requireReached(run: RunState): Promise<void> {
  await requireVersions(run, undefined);
  run.record.kubernetesVersion = pendingKubernetes(run)?.to;
  run.record.hasUnverifiedKubernetes = true;
  // talosctl moves all kubelets in one go, past any gate.
  await requireOwnChecks(run, "after the upgrade of Kubernetes, before the next change");
}

/**
 * A talosctl that hangs although everything runs its version must not hold the run until its deadline. One that waits
 * does not say what for: a kubelet that does not start lets it wait for ever (v1.13.0 pkg/cluster/kubernetes/kubelet.go).
 */
async function waitUntilDoneOrEnded(
  run: RunState,
  command: StartedCommand,
  version: Version,
): Promise<void> {
  let seen = run.snapshot;
  const observe = async () => (seen = await run.observe());
  const unheard = { ...run, observe, ports: { ...run.ports, reporter: nobody } };
  const { clock, reporter } = run.ports;
  let told: string | undefined;
  let still = { missing: "", since: clock.now() };
  while (!command.hasEnded()) {
    await letEnd(clock, command, lookEveryMs);
    if (command.hasEnded()) return;
    const before = seen;
    const missing = await waitForKubernetes(unheard, { version, deadlineMs: 0 });
    if (missing === undefined) return;
    if (missing !== still.missing) still = { missing, since: clock.now() };
    const stillMs = clock.now() - still.since;
    const away = seen === before ? undefined : describeKubeletAway(before, seen);
    if (away !== undefined && away !== told) reporter.warn(away);
    told = away ?? told;
    if (away !== undefined) reporter.status(away);
    else if (stillMs >= standstillMs)
      reporter.status(`Kubernetes: no progress for ${describeDuration(stillMs)}: ${missing}`);
  }
}

/** One that only restarts is back by the next look. */
function describeKubeletAway(before: ClusterSnapshot, now: ClusterSnapshot): string | undefined {
  const notReady = ({ nodes }: ClusterSnapshot) => nodes.filter((node) => !node.kubernetesReady);
  const names = new Set(notReady(before).map(({ name }) => name));
  const node = notReady(now).find(({ name }) => names.has(name));
  if (node === undefined) return undefined;
  return `${node.name} is not Ready, and Kubernetes will evict its pods within minutes. See why: talosctl logs kubelet -n ${node.address}`;
}

/** The exit code decides nothing but how long it is worth to wait, and what the error says. */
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
  const outcome = failed === undefined ? "talosctl reported no failure" : describeOutcome(failed);
  throw new UpgradeError("KUBERNETES_NOT_UPGRADED", {
    values: { from: change.from, to: change.to, outcome, missing },
  });
}

const intervalMs = 5_000;

interface WantedKubernetes {
  readonly version: Version;
  readonly deadlineMs: number;
  /** False where the manifests may not be written yet, which alone bring kube-proxy to its version; true by default. */
  readonly hasManifests?: boolean;
}

/**
 * Waits until every component, kube-proxy and kubelet runs the version. Gives what is missing when nothing
 * has moved for the time of the deadline: a big cluster takes as long as it has nodes.
 */
export async function waitForKubernetes(
  run: RunState,
  wanted: WantedKubernetes,
): Promise<string | undefined> {
  const { hasManifests = true } = wanted;
  const all = [controlPlaneComponents, kubeProxy, kubeletVersions, nodesReady];
  const checks = all.filter((check) => hasManifests || check !== kubeProxy);
  const { talos, kubernetes } = run.ports;
  const result = await waitFor(run.ports, {
    what: `Kubernetes ${wanted.version} everywhere`,
    deadlineMs: wanted.deadlineMs,
    intervalMs,
    look: async () => {
      const snapshot = await run.observe();
      const expected = { ...expectationOf(run, snapshot), kubernetesVersion: wanted.version };
      const subject = { snapshot, expected, talos, kubernetes };
      const failures = failuresOf(await runChecks(checks, subject));
      if (failures.length === 0) return { kind: "passed", value: undefined };
      const missing = countLagging(snapshot, wanted.version);
      return { kind: "waiting", reason: failures.join("; "), missing };
    },
  });
  return result.kind === "passed" ? undefined : result.lastAnswer;
}

function countLagging({ nodes, kubeProxy }: ClusterSnapshot, version: Version): number {
  const kubelets = nodes.map(({ kubeletVersion }) => kubeletVersion);
  const components = nodes.flatMap((node) => node.components.map((component) => component.version));
  const proxies = kubeProxy.map((proxy) => (proxy.ready ? proxy.version : undefined));
  return [...kubelets, ...components, ...proxies].filter((runs) => runs !== version).length;
}

// Whitelisted, because between these lines `upgrade-k8s` prints differences of manifests, which may be Secrets
// (pkg/cluster/kubernetes/upgrade.go, v1.9 to v1.14).
const steps = /^(automatically detected|discovered|checking|updating|waiting for)/i;
const nodeSteps = /^[<>] "[0-9a-f.:]+": (?:pre-pulling|successfully updated|skipped)/;

/** Tells how far `upgrade-k8s` is, and logs the lines that say so; the rest of its output is dropped. */
export function tellKubernetesProgress(reporter: Reporter): (line: string) => void {
  let component = "";
  let nodes = 0;
  return (line) => {
    const text = line.trim();
    if (!steps.test(text) && !nodeSteps.test(text)) return;
    reporter.detail?.(`Kubernetes: ${text}`);
    const [, next] = /^updating "?([\w-]+)/.exec(text) ?? [];
    if (next !== undefined) {
      [component, nodes] = [next, 0];
      reporter.status(`Kubernetes: upgrading ${component}`);
    } else if (text.endsWith("successfully updated")) {
      nodes += 1;
      reporter.status(
        `Kubernetes: upgraded ${component} on ${nodes} ${nodes === 1 ? "node" : "nodes"}`,
      );
    }
  };
}
