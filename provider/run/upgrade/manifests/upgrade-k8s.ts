import { UpgradeError } from "../../../errors/upgrade-error";
import { customRepositories } from "../../../model/images";
import type { UpgradeKubernetes } from "../../../model/plan";
import { apiServerVersionsOf } from "../../../model/snapshot";
import { highestVersion, lowestVersion, minorDistance, type Version } from "../../../model/version";
import type { CommandResult, Reporter, UpgradeKubernetesCommand } from "../../../ports";
import { requireControlPlaneNode, type RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import {
  describeOutcome,
  startCommand,
  type StartedCommand,
} from "../../job/connection/talosctl-command";

const checksMs = 300_000;
const maxCheckAttempts = 3;
const retryDelayMs = 10_000;

/**
 * Runs talosctl's checks for removed APIs, flags and feature gates.
 *
 * @throws UpgradeError KUBERNETES_NOT_UPGRADED, RUN_STOPPED.
 */
export async function requireUpgradeChecks(
  run: RunState,
  change: UpgradeKubernetes,
): Promise<void> {
  const { from, to } = change;
  for (let attempt = 1; ; attempt += 1) {
    const failed = await runChecks(run, change);
    throwIfStopped(run, `before Kubernetes went to ${to}`);
    if (failed === undefined) return;
    if (attempt === maxCheckAttempts) {
      const missing = `a successful run of talosctl upgrade-k8s --dry-run --to ${to}`;
      const remedy = "Fix what talosctl reports, such as a removed API or flag.";
      const values = { from, to, outcome: describeOutcome(failed), missing, remedy };
      throw new UpgradeError("KUBERNETES_NOT_UPGRADED", { values });
    }
    await run.ports.clock.sleep(retryDelayMs);
  }
}

/**
 * Returns the result unless the checks have passed. The dry run is ended there: it would go on to apply each machine
 * configuration unchanged, and to try the manifests on the old API servers (v1.13.0 pkg/cluster/kubernetes/talos_managed.go).
 */
async function runChecks(
  run: RunState,
  change: UpgradeKubernetes,
): Promise<CommandResult | undefined> {
  const passed = new AbortController();
  const reportProgress = kubernetesProgressReporter(run.ports.reporter);
  const result = await run.ports.talosctl.upgradeKubernetes(
    { ...commandFor(run, change), isDryRun: true },
    {
      deadlineMs: checksMs,
      signal: AbortSignal.any([passed.signal, run.stopping.signal]),
      onLine: (line) => {
        if (line.startsWith("updating ")) passed.abort();
        if (!passed.signal.aborted) reportProgress(line);
      },
    },
  );
  return passed.signal.aborted || result.exitCode === 0 ? undefined : result;
}

export interface StartedUpgrade extends StartedCommand {
  readonly hasReachedManifests: () => boolean;
}

/** Call once the control plane has its version, so that talosctl only applies the manifests. */
export function startUpgradeK8s(
  run: RunState,
  change: UpgradeKubernetes,
  { deadlineMs, signal }: { readonly deadlineMs: number; readonly signal: AbortSignal },
): StartedUpgrade {
  const reportProgress = kubernetesProgressReporter(run.ports.reporter);
  let hasReached = false;
  const command = startCommand(
    run.ports.talosctl.upgradeKubernetes(commandFor(run, change), {
      deadlineMs,
      // An interrupt stops talosctl between two of its changes, as Ctrl-C would.
      signal: AbortSignal.any([signal, run.stopping.signal]),
      onLine: (line) => {
        hasReached ||= line.trim().startsWith("updating manifests");
        reportProgress(line);
      },
    }),
  );
  return { ...command, hasReachedManifests: () => hasReached };
}

function commandFor(
  run: Pick<RunState, "snapshot">,
  { from, to, prune }: UpgradeKubernetes,
): UpgradeKubernetesCommand {
  return {
    node: requireControlPlaneNode(run).address,
    from: startVersion(run, to) ?? from,
    to,
    prune,
    images: customRepositories(run.snapshot.nodes),
    skipsKubelets: true,
  };
}

/** talosctl accepts one minor at most. A pod that is further behind only catches up with the API servers. */
function startVersion(run: Pick<RunState, "snapshot">, to: Version): Version | undefined {
  const lowest = lowestOfPods(run);
  if (lowest === undefined || minorDistance(lowest, to) <= 1) return lowest;
  return highestVersion(apiServerVersionsOf(run.snapshot));
}

/** Ignores kubelets, as talosctl does: an upgrade interrupted at the kubelets resumes from the components' version. */
function lowestOfPods({ snapshot }: Pick<RunState, "snapshot">): Version | undefined {
  const components = snapshot.nodes.flatMap((node) => node.components);
  return lowestVersion([...components, ...snapshot.kubeProxy].map(({ version }) => version));
}

// An allowlist, because `upgrade-k8s` also prints manifest diffs, which may contain Secrets
// (pkg/cluster/kubernetes/upgrade.go, v1.9 to v1.14).
const steps = /^(automatically detected|discovered|checking|updating|waiting for)/i;
const nodeSteps = /^[<>] "[0-9a-f.:]+": (?:pre-pulling|successfully updated|skipped)/;

/** Reports and logs the progress lines of `upgrade-k8s`, and drops the rest of its output. */
export function kubernetesProgressReporter(reporter: Reporter): (line: string) => void {
  return (line) => {
    const text = line.trim();
    if (!steps.test(text) && !nodeSteps.test(text)) return;
    reporter.detail?.(`Kubernetes: ${text}`);
    // It also lists the components of the control plane, which have their version already.
    const [, next] = /^updating (kube-proxy|manifests)/.exec(text) ?? [];
    if (next !== undefined)
      reporter.emit({ kind: "status", text: `Kubernetes: upgrading ${next}` });
  };
}
