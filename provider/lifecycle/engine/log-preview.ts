import { type Message, msg } from "../../errors/message";
import { render } from "../../errors/render";
import type { UpgradeError } from "../../errors/upgrade-error";
import { containsUnknown } from "../../inputs/unknown-values";
import { textIn } from "../../model/fields";
import { gateClosed, paused } from "../../model/gate";
import type { Planned } from "../../model/plan";
import type { Request } from "../../model/request";
import { kubernetesVersionsOf, talosVersionsOf } from "../../model/snapshot";
import { unusedRetryWarnings } from "../../plan/fallbacks";
import { fullSummary } from "../../plan/lines/describe";
import { rowNames } from "../../plan/lines/row-names";
import { describeVersionCounts } from "../../plan/lines/version-counts";
import { windowsClosed } from "../../preflight/rules/nodes";
import type { Dependencies, Progress } from "../connect/dependencies";
import { isLeaseHeldByOther } from "../../model/concurrent-run";
import { describeProblem, failureOfError } from "./failures";
import { type Preview, scopedRequest } from "./preview";
import type { Properties } from "./properties";
import type { StoredState } from "./stored-state";
import { describeRevert } from "./stored-configurations";
import { deriveState, ifSameCluster } from "../../state/read-state";
import { planUpgrade } from "./plan-upgrade";
import { logFindings } from "./log-findings";
import { failedVersionFindings } from "../../plan/failed-versions";

/**
 * Logs the plan's summary, since most terminals truncate the diff. It is a warning if creating the resource would
 * upgrade a running cluster.
 */
export function logPending(
  progress: Pick<Progress, "info" | "warn" | "addRows">,
  { snapshot, planned, findings }: Pick<Preview, "snapshot" | "planned" | "findings">,
  { storedUid }: { readonly storedUid: string | undefined },
): void {
  const areHooksPending = planned.plan.changes.some(({ kind }) => kind === "finish-hooks");
  if (planned.kind === "refused" && areHooksPending && !isLeaseHeldByOther(findings))
    progress.warn(
      "An interrupted run did not run your afterRun hooks, and pulumi up cannot run them while the plan is refused. Changes made by beforeRun, such as noout, are still in effect. Undo them manually if this takes long.",
    );
  const isBlocked = findings.some(({ severity }) => severity === "blocker");
  if (planned.kind === "refused" || isBlocked || planned.plan.hops.length === 0) return;
  progress.addRows?.(rowNames(planned.plan, snapshot.nodes));
  const summary = fullSummary(planned.plan, findings);
  // The engine shows these again when the run is over, so they must still be true then.
  const mustWait = findings.some(({ code }) => [windowsClosed, gateClosed, paused].includes(code));
  if (storedUid !== undefined || mustWait) {
    progress.info(`Plan: ${summary}.`);
  } else {
    progress.warn(
      `The first pulumi up UPGRADES A RUNNING CLUSTER: ${summary}.${adoptionAdvice(snapshot)}`,
    );
  }
}

/** Only for a preview: an update prints its log again when it ends, and the counts would be outdated by then. */
export function logVersionCounts(
  progress: Pick<Progress, "info">,
  { snapshot, planned }: Pick<Preview, "snapshot" | "planned">,
  request: Request,
): void {
  const { hops, waiting = [] } = planned.plan;
  if ([...hops, ...waiting].some(({ kind }) => kind !== "reboot"))
    progress.info(`${describeVersionCounts(snapshot, request)}.`);
}

/** Empty for a cluster with mixed versions, which no single version describes. */
function adoptionAdvice(snapshot: Preview["snapshot"]): string {
  const [talos, otherTalos] = new Set(talosVersionsOf(snapshot));
  const [kubernetes, otherKubernetes] = new Set(kubernetesVersionsOf(snapshot));
  if (talos === undefined || otherTalos !== undefined) return "";
  if (kubernetes === undefined || otherKubernetes !== undefined) return "";
  return ` To only adopt the cluster, set the versions from before the upgrade: talosVersion: ${talos} and kubernetesVersion: ${kubernetes}.`;
}

/** Explains that `pulumi up` will apply a plan that the preview cannot show. */
export async function logUnknownInputs(
  given: Properties,
  { openProgress }: Pick<Dependencies, "openProgress">,
) {
  const names = Object.keys(given).filter((name) => containsUnknown(given[name]));
  const progress = openProgress(textIn(given["__urn"]));
  progress.info(
    `What is pending is not known yet, because ${names.join(", ")} will come from a resource that is still to be created. pulumi up computes the plan then, and applies it immediately.`,
  );
  await progress.end();
}

/** `pulumi up` checks twice, and prints each warning more than once, so only its preview explains the consequences. */
export function warnUnreachable(progress: Progress, error: UpgradeError, isPreview: boolean): void {
  const { reason, reasons, run } = error.values;
  if (error.code === "ETCD_WITHOUT_LEADER") {
    const message = describeProblem(failureOfError(error));
    progress.warn(msg`${message} This preview plans nothing and keeps the old values.`);
    return;
  }
  const why = reason ?? reasons ?? "it does not respond";
  const known = run === undefined ? "" : msg` ${run}`;
  if (!isPreview) {
    progress.warn(msg`THE CLUSTER CANNOT BE REACHED (${why}).${known}`);
    return;
  }
  progress.warn(
    msg`THE CLUSTER CANNOT BE REACHED (${why}), so this preview plans nothing and keeps the old values.${known} What is pending is unknown. If the only control-plane node is being upgraded, wait until it has booted. If the requested versions differ from the state, pulumi up will fail before it changes anything.`,
  );
}

/**
 * Logs what `check` cannot know without the state: that an update will be refused because of a node that fell back
 * and has lost its annotation, which `retry-fallback` entries in `allow` have no effect, which versions have failed
 * before, and that something else has taken Kubernetes back.
 */
export async function logFromState(
  preview: Pick<Preview, "snapshot" | "planned" | "state" | "matrix">,
  { request, stored }: { readonly request: Request; readonly stored: StoredState },
  { files, openProgress }: Pick<Dependencies, "files" | "openProgress">,
): Promise<void> {
  const state = deriveState(preview.state, preview.snapshot, stored);
  const replanned =
    stored.fallbacks.length === 0 && state.rejected.length === preview.state.rejected.length
      ? preview.planned
      : await planUpgrade({ ...preview, request: scopedRequest(request, preview), state }, files);
  const known = fallbackRefusals(preview.planned).map((message) => render(message));
  const hidden = fallbackRefusals(replanned).filter((message) => !known.includes(render(message)));
  const idle = unusedRetryWarnings(
    preview.snapshot,
    [...state.fallbacks, ...state.rejected],
    request,
  );
  const revert = describeRevert(preview.snapshot, stored, request);
  const history = ifSameCluster(stored, preview.snapshot)?.versionHistory;
  const failed = failedVersionFindings(preview.planned, state.unresolved, history);
  if (hidden.length + idle.length + failed.length === 0 && revert === undefined) return;
  const progress = openProgress(request.urn);
  for (const message of hidden) progress.warn(msg`pulumi up will be refused. ${message}`);
  logFindings(progress, failed);
  for (const line of idle) progress.info(line);
  if (revert !== undefined) progress.warn(revert);
  await progress.end();
}

function fallbackRefusals(planned: Planned): readonly Message[] {
  const refusals = planned.kind === "refused" ? planned.refusals : [];
  return refusals.flatMap(({ code, message }) => (code === "NODE_FELL_BACK_BEFORE" ? message : []));
}

/** For the preview of a `pulumi up` with `onUnreachable: fail`. */
export function warnUpdateWillFail(progress: Progress, error: UpgradeError): void {
  progress.warn(
    msg`Unless the cluster is back by then, the update will record for later stacks that it is unreachable, and fail. ${describeProblem(failureOfError(error))}`,
  );
}
