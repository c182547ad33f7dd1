import { hasCode, quoteWithAdvice, UpgradeError, withValues } from "../../../errors/upgrade-error";
import type { ClusterSnapshot } from "../../../model/snapshot";
import { highestVersion, minorDistance, minorOf, type Version } from "../../../model/version";
import { requireBackup, type RunState, type Step } from "../../job/run-state";
import { recordBaseline } from "../../cluster/workloads/workload-baseline";
import { hasClusterChanges } from "../../../model/plan";
import { recordHooks, factsOfRun, runHooks } from "../../job/notify/hooks";
import { requireHealthChecks } from "../../cluster/checks/checks";
import { withRepairAdvice } from "../../../plan/declared-repair";
import { isOfGuards } from "../../job/error-kinds";

export const checkTalosctl: Step = {
  name: "check-talosctl",
  title: "Compare the talosctl client with the cluster",
  isDue: () => true,
  action: compare,
};

// A missing or broken talosctl must not fail an upgrade that has already finished.
async function compare(run: RunState): Promise<void> {
  const { talosctl, reporter } = run.ports;
  try {
    const version = await talosctl.version();
    const advice = adviceFor(version, run.snapshot);
    run.progress.talosctl = { path: talosctl.path, version, advice };
    if (advice !== "") reporter.warn(advice);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    reporter.warn(quoteWithAdvice(error));
  }
}

/**
 * talosctl should match the minor version of the nodes. An older one does not support newer nodes (v1.11
 * `upgrade-k8s`).
 */
function adviceFor(client: Version, snapshot: ClusterSnapshot): string {
  const newest = highestVersion(snapshot.nodes.map(({ talosVersion }) => talosVersion));
  if (newest === undefined || minorDistance(newest, client) === 0) return "";
  const minor = minorOf(newest);
  const which = minorDistance(newest, client) < 0 ? "older" : "newer";
  return `talosctl ${client} is ${which} than the cluster; install ${minor}, such as ${newest}.`;
}

export const recordVersions: Step = {
  name: "record-versions",
  title: "Record the running versions",
  isDue: ({ planned }) => hasClusterChanges(planned.plan),
  action: recordAll,
};

async function recordAll(run: RunState): Promise<void> {
  const { before, ports } = run;
  for (const { name, talosVersion, kubeletVersion, schematic } of before.nodes) {
    const image =
      schematic === undefined ? "no schematic" : `schematic ${schematic.id.slice(0, 12)}`;
    ports.reporter.info(
      `${name}: Talos ${talosVersion}, Kubernetes ${kubeletVersion}, ${image}`,
      "progress",
    );
  }
  await recordBaseline(
    run,
    before.nodes.map(({ name }) => name),
  );
}

/**
 * Runs the user's health checks before any change. A contained node may be why one fails, so it is released first if
 * the checks run again before the next change.
 */
export const runUserHealthChecks: Step = {
  name: "ask-own-checks",
  title: "Run the configured health checks",
  isDue: ({ request, planned, unresolved, progress }) =>
    request.healthChecks.length > 0 &&
    (progress.nodes.outOfService.size === 0 || planned.plan.hops[0]?.kind === "kubernetes") &&
    (hasClusterChanges(planned.plan) || unresolved.isUnverified),
  action: requireChecksOrRepair,
};

/** The running release may be what fails a check, which must not keep its fix out. */
async function requireChecksOrRepair(run: RunState): Promise<void> {
  try {
    await requireHealthChecks(run, "before it changed anything");
  } catch (error) {
    if (!hasCode(error, "HEALTH_CHECK_CLOSED") || isOfGuards(error)) throw error;
    throw withValues(error, { repair: withRepairAdvice("", { ...run, plan: run.planned.plan }) });
  }
}

/** After the backup, since hooks may change the cluster. */
export const beginHooks: Step = {
  name: "begin-hooks",
  title: "Run the beforeRun hooks",
  isDue: ({ request: { hooks }, planned }) =>
    hooks.beforeRun.length + hooks.afterRun.length > 0 && hasClusterChanges(planned.plan),
  precondition: requireBackup,
  action: async (run) => {
    // Undo a killed run's hooks first. Otherwise a hook that saves the current state would save their changes.
    if (run.progress.areHooksOpen)
      await runHooks(run, { moment: "afterRun", ...factsOfRun(run), outcome: "interrupted" });
    recordHooks(run, { areOpen: true });
    // Before a hook runs, so that the next run can undo its effects.
    await run.record.flush();
    await runHooks(run, { moment: "beforeRun", ...factsOfRun(run) });
  },
};
