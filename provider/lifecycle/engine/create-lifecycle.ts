import { isDeepStrictEqual } from "node:util";
import { msg } from "../../errors/message";
import { takingNoBackup } from "../../inputs/backup-directory";
import {
  checkBackupDirectory,
  warnIfBackupEphemeral,
} from "../../backup/directory/persistent-directory";
import { UpgradeError } from "../../errors/upgrade-error";
import { isHistoryBehind, timesIn, withRestarts } from "../../state/read-history";
import { historyAfterObservation } from "../../state/version-history";
import { parseRequest } from "../../inputs/parse-request";
import { unknownValue } from "../../inputs/unknown-values";
import { fieldsOf, isFields, textIn } from "../../model/fields";
import { lastRunFailed } from "../../model/diagnosis";
import { type Gate, openOutage } from "../../model/gate";
import { hasClusterChanges, type Finding, type Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import { assertKnownCluster } from "../../observe/identity";
import { toLiveState } from "../../observe/summary";
import { addedDuration } from "../../plan/lines/estimate";
import { timeOfDay } from "../../ports";
import { weakRole } from "../../preflight/rules/access";
import { describeDroppedDefaults } from "../../settings/dropped-defaults";
import { describeMisplaced } from "../../settings/unread-settings";
import { engineText } from "../../adapters/system/engine-log";
import { toWire } from "../../adapters/system/to-wire";
import { authorityOf } from "../../adapters/talos/credentials";
import { accessFacts } from "../../adapters/talos/facts";
import { listHeldBack } from "../../state/version-rollbacks";
import { applyProfile } from "../connect/profile-file";
import { readTalosconfig } from "../connect/read-access";
import { providerCallWrapper, readCurrentStack } from "../connect/stack-context";
import type { Dependencies } from "../connect/dependencies";
import { awaitNewCluster, mayBootstrapCluster } from "./await-new-cluster";
import { countAccessChanges, needsAccessUpdate } from "./changed-access";
import { changedInputs } from "./changed-inputs";
import { compareWithPreview } from "./compare-with-preview";
import { withLastBackup } from "./add-last-backup";
import { isLeaseHeldByOther, isUpgradeInProgress } from "../../model/concurrent-run";
import {
  type CheckProblem,
  excessRows,
  type Failure,
  failureOfError,
  failuresOfBlockers,
  failuresOfErrors,
  isUnreachable,
  renderFailures,
  requireRequest,
  withLastFailure,
  withoutRepeatedAdvice,
  withoutRepeatedWayBack,
  failuresOfPlan,
} from "./failures";
import { logDeletion } from "./log-deletion";
import {
  type Preview,
  previewCache,
  type PreviewCache,
  previewUpgrade,
  scopedRequest,
} from "./preview";
import { outputsFor } from "./outputs";
import { type ComputedInputs, inputsOf, type Properties, withoutComputed } from "./properties";
import { differsFromState, isOutdated } from "./state-differences";
import { readStoredState, type StoredState } from "./stored-state";
import {
  logFromState,
  logPending,
  logVersionCounts,
  logUnknownInputs,
  warnUnreachable,
  warnUpdateWillFail,
} from "./log-preview";
import { confirmProblem, describeOutage } from "./observe-health";
import { inProject } from "../../gate/stack-names";
import { parseUrn } from "../../model/urn";
import { isClosed } from "./read-gate";
import { upgrade, type UpgradeCall } from "./upgrade";
import { withNodesAtStart } from "../../model/desired-system";
import { ifSameCluster, deriveState } from "../../state/read-state";
import { currentRebootRequest, mayHaveReboots, newRebootRequest } from "../../model/reboot-request";
import { repeatsEtcdRefusal } from "../../preflight/rules/etcd";
import { allowFindings } from "../../plan/unused-allow";
import { notifyExpiry } from "./notify-expiry";
import { forgetRefusals, notifyProblems } from "./notify-refusal";
import { releaseDespiteBlockers } from "./release-first";
import { countingRows, logFindings, type Occasion, previewRows } from "./log-findings";
import {
  type ClusterStack,
  configurationFindings,
  readClusterStack,
} from "./configuration-findings";
import { previewBackup } from "./precautions";
import { isRollback } from "../../state/repair";
import { unpinnedContext } from "./unpinned-context";
import { asRefusal } from "../../plan/refusal";

/** The methods that the engine calls, as in Pulumi's dynamic.ResourceProvider. */
export interface Lifecycle {
  readonly check: (olds: Properties, news: Properties) => Promise<CheckResult>;
  readonly diff: (id: string, olds: Properties, news: Properties) => Promise<{ changes: boolean }>;
  readonly create: (inputs: Properties) => Promise<{ id: string; outs: Properties }>;
  readonly read: (id: string, outputs: Properties) => Promise<{ id: string; props: Properties }>;
  readonly update: (
    id: string,
    olds: Properties,
    news: Properties,
  ) => Promise<{ outs: Properties }>;
  readonly delete: (id: string, outputs: Properties) => Promise<void>;
}

export function createLifecycle(shared: Dependencies): Lifecycle {
  const cache = previewCache(shared.clock);
  // By URN. The later calls get neither the old inputs nor what `check` has removed.
  const checked = new Map<unknown, Checked>();
  const providerCall = providerCallWrapper(shared);
  const contextOf = (inputs: Properties, given: Dependencies): LifecycleContext => {
    const last = checked.get(inputs["__urn"]);
    const { project } = parseUrn(textIn(inputs["__urn"]));
    const dependencies = inProject({ organization: last?.organization, project }, given);
    return { dependencies, cache, checked: last };
  };
  const apply = (call: Pick<UpgradeCall, "inputs" | "olds" | "id">, given: Dependencies) => {
    const { dependencies, checked: last } = contextOf(call.inputs, given);
    const state = call.olds && readStoredState(call.olds);
    const history = state?.versionHistory;
    const versionHistory = history && withRestarts(history, call.inputs["__restarts"]);
    const stored = state && { ...state, versionHistory };
    cache.clear();
    const { closedGate, unreachable, unchecked, blockers, addedMs } = last ?? {};
    return upgrade(
      { ...call, stored, closedGate, unreachable, unchecked, blockers, addedMs },
      dependencies,
    );
  };
  return {
    check: providerCall((given, olds, { __run: run, __secretSettings: _notStored, ...news }) => {
      const { isPreview, organization, owner, clusterStack } = fieldsOf(run);
      const call = {
        olds,
        isPreview: isPreview === true,
        isUpdate: isPreview === false,
        organization: textIn(organization),
        owner: textIn(owner),
        clusterStack: readClusterStack(clusterStack),
      };
      checked.set(news["__urn"], call);
      return check(olds, news, contextOf(news, given));
    }),
    diff: providerCall(async (given, _id, olds, news) => {
      const context = contextOf(news, given);
      const before = context.checked?.olds;
      delete context.checked?.olds;
      const changes = await hasChanges(olds, news, context);
      if (!changes || before === undefined) return { changes };
      return given.withDetailedDiff?.(changedInputs(before, news)) ?? { changes };
    }),
    create: providerCall(async (given, inputs) => {
      const { id, outputs } = await apply({ inputs, id: undefined }, given);
      return { id, outs: outputs };
    }),
    read: providerCall((given, id, outputs) => read(id, outputs, given)),
    update: providerCall(async (given, id, olds, inputs) => {
      const { outputs } = await apply({ inputs, olds, id }, given);
      return { outs: outputs };
    }),
    delete: providerCall((given, _id, outputs) => logDeletion(outputs, given)),
  };
}

interface LifecycleContext {
  readonly dependencies: Dependencies;
  readonly cache: PreviewCache;
  /** Undefined in a refresh, which calls `diff` without `check`. */
  readonly checked: Checked | undefined;
}

/** What `check` knows about a resource. */
interface Checked {
  /** The old inputs, until `diff` has used them. */
  olds?: Properties;
  readonly isPreview: boolean;
  /** The program has said that it is no preview. Other callers say neither. */
  readonly isUpdate: boolean;
  /** The organization of the running stack. */
  readonly organization: string | undefined;
  /** The program's `ConfigurationOwner`. */
  readonly owner: string | undefined;
  readonly clusterStack: ClusterStack | undefined;
  /** The gate because of which blockers were let through. It holds for this update, even if it opens meanwhile. */
  closedGate?: Gate | undefined;
  /** The error with which the update must fail. A failure of `check` would store nothing for later stacks. */
  unreachable?: UpgradeError;
  unchecked?: UpgradeError;
  /** The blockers with which the update must fail, once it has released the contained nodes. */
  blockers?: readonly Refusal[];
  addedMs?: number;
}

/** The completed inputs and their validation failures. */
interface CheckResult {
  readonly inputs: Properties;
  readonly failures: readonly Failure[];
}

type CheckOutcome =
  | {
      readonly computed: ComputedInputs;
      readonly lastRestart?: string | undefined;
      /** The cluster was read, and nothing is pending or unverified. */
      readonly isIdle?: boolean;
    }
  | { readonly failures: readonly CheckProblem[] };

/**
 * Validates the inputs and adds what is pending on the cluster as the input `plan`, so that a preview shows it as a
 * property diff. Validation errors and refusals are returned as failures. Changes nothing, except that an update
 * notes on the Lease what it has sent to webhooks.
 */
async function check(
  olds: Properties,
  news: Properties,
  context: LifecycleContext,
): Promise<CheckResult> {
  const isUpdate = context.checked?.isUpdate === true;
  const refuse = async (
    inputs: Properties,
    problems: readonly CheckProblem[],
  ): Promise<CheckResult> => {
    if (isUpdate) await notifyProblems(inputs, problems, context.dependencies);
    return { inputs: news, failures: renderFailures(problems, context.dependencies.screen) };
  };
  let given: Properties;
  try {
    given = await applyProfile(withoutComputed(news), context.dependencies.files);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    return refuse(news, [failureOfError(error)]);
  }
  const { misplaced } = await readCurrentStack(news["__urn"], context.dependencies);
  if (misplaced.length > 0) given = { ...given, __misplacedSettings: misplaced };
  const storedUid = textIn(olds["clusterUid"]);
  const reboot = storedUid === undefined ? fulfilledReboot(given, context) : olds["__reboot"];
  if (reboot !== undefined) given = { ...given, __reboot: reboot };
  const outcome = await checkInputs(given, storedUid, context);
  if ("failures" in outcome) return refuse(given, outcome.failures);
  if (isUpdate && outcome.isIdle === true) await forgetRefusals(given, context.dependencies);
  // Pulumi stores new inputs even without an update, so later stacks learn of restarts while the preview stays empty.
  const restarts = timesIn([...timesIn(olds["__restarts"]), outcome.lastRestart]);
  const computed = { ...outcome.computed, ...(restarts.length > 0 && { __restarts: restarts }) };
  return {
    inputs: toWire({ ...given, ...computed, ...countAccessChanges(olds, given) }) as Properties,
    failures: [],
  };
}

/** The value of `rebootRequest` with which the resource is created requests nothing. */
function fulfilledReboot(given: Properties, { dependencies }: LifecycleContext): unknown {
  const parsed = parseRequest(given, dependencies.inputContext());
  const value = parsed.kind === "request" ? parsed.request.rebootRequest : undefined;
  return value && newRebootRequest(value, []);
}

async function checkInputs(
  given: Properties,
  storedUid: string | undefined,
  context: LifecycleContext,
): Promise<CheckOutcome> {
  const parsed = parseRequest(given, context.dependencies.inputContext());
  switch (parsed.kind) {
    case "invalid":
      return { failures: failuresOfErrors(parsed.validationErrors) };
    case "unknown":
      await logUnknownInputs(given, context.dependencies);
      return { computed: { plan: unknownValue, clusterUid: storedUid } };
    case "request": {
      const { request } = parsed;
      const mayBeNew = storedUid === undefined && mayBootstrapCluster(request);
      const onlyWarns = mayBeNew && given["onUnreachable"] === undefined;
      return checkRequest(
        onlyWarns ? { ...request, onUnreachable: "warn" } : request,
        storedUid,
        context,
      );
    }
  }
}

async function checkRequest(
  request: Request,
  storedUid: string | undefined,
  { dependencies, cache, checked }: LifecycleContext,
): Promise<CheckOutcome> {
  const progress = countingRows(dependencies.openProgress(request.urn));
  for (const problem of request.misplacedSettings ?? []) progress.warn(describeMisplaced(problem));
  try {
    const talosconfig = await readTalosconfig(request, dependencies);
    const { access } = talosconfig;
    // Without the role, no other check could read the cluster.
    const refused = failuresOfBlockers(weakRole({ access: accessFacts(access.certificate) }));
    if (refused.length > 0) return { failures: refused };
    await checkBackupDirectory(request, dependencies);
    if (request.backupVerification === "restore") await dependencies.restorations.assertReady();
    if (storedUid === undefined && checked?.isUpdate === true)
      await awaitNewCluster(request, progress, dependencies);
    const preview = await cache.get(request, () =>
      previewUpgrade({ ...request, storedClusterUid: storedUid }, dependencies),
    );
    const isPreview = checked?.isPreview === true;
    await compareWithPreview(preview, { request, isPreview }, dependencies);
    const due = preview.findings.map((finding) => warnIfPostponed(finding, preview));
    if (checked !== undefined && due.some((each, index) => each !== preview.findings[index]))
      checked.closedGate = preview.gate;
    // Also behind a closed gate, because that update would store the UID.
    const { plan } = preview.planned;
    const unpinned = unpinnedContext({ request, talosconfig, storedUid, plan });
    const findings = [...unpinned, ...due];
    if (checked !== undefined) checked.addedMs = addedDuration(findings);
    const problems = findProblems({ ...preview, findings });
    const occasion = occasionOf(checked, preview, problems);
    logPending(progress, preview, { storedUid });
    if (isPreview) logVersionCounts(progress, preview, request);
    const backup = await previewBackup(request, preview, {
      dependencies,
      progress,
      occasion,
      talosAuthority: authorityOf(access),
    });
    if (hasClusterChanges(preview.planned.plan)) {
      await warnIfBackupEphemeral(request, dependencies, progress);
      const files = await readCurrentStack(request.urn, dependencies);
      const dropped = describeDroppedDefaults(files, dependencies.stack?.namespace);
      if (dropped !== undefined) progress.warn(dropped);
    }
    const isRetrying = !isPreview && !isClosed(preview.gate);
    const scoped = scopedRequest(request, preview);
    const shown = [
      ...withoutRepeatedAdvice(findings, problems, isRetrying),
      ...pausedRefusals(preview),
      ...allowFindings({ ...preview, request: scoped, storedUid }),
      ...(problems.length > 0 ? [] : configurationFindings(preview.planned, checked)),
      ...backup,
    ];
    const maxRows = previewRows(preview.planned.plan) - progress.rows() - excessRows(problems);
    logFindings(progress, shown, occasion, maxRows);
    assertKnownCluster({ storedUid, liveUid: preview.snapshot.clusterUid, request: scoped });
    if (checked?.isUpdate === true) await notifyExpiry(request, findings, dependencies);
    if (problems.length === 0) return computeInputs(preview, request);
    const release = unpinned.length > 0 ? undefined : releaseDespiteBlockers(preview, request);
    if (release === undefined || checked === undefined || !leadsToUpdate(checked, dependencies))
      return { failures: problems };
    checked.blockers = findings.filter(({ severity }) => severity === "blocker").map(asRefusal);
    for (const { message } of checked.blockers) progress.warn(message);
    return computeInputs({ ...preview, planned: release }, request);
  } catch (thrown) {
    if (!(thrown instanceof UpgradeError)) throw thrown;
    const mustFail = isUnreachable(thrown) && request.onUnreachable === "fail";
    if (mustFail && storedUid !== undefined && checked && leadsToUpdate(checked, dependencies)) {
      checked.unreachable = thrown;
      if (checked.isPreview) warnUpdateWillFail(progress, thrown);
      return { computed: { plan: [], clusterUid: storedUid } };
    }
    const error = await withLastBackup(thrown, { request, clusterUid: storedUid }, dependencies);
    if (isUnreachable(error) && request.onUnreachable === "warn") {
      warnUnreachable(progress, error, checked?.isPreview === true);
      if (checked !== undefined) checked.unchecked = thrown;
      return { computed: { plan: [], clusterUid: storedUid } };
    }
    return { failures: [failureOfError(error)] };
  } finally {
    await progress.end();
  }
}

function occasionOf(
  checked: Checked | undefined,
  { planned, findings }: Preview,
  problems: readonly CheckProblem[],
): Occasion {
  if (checked?.isPreview !== true && checked?.isUpdate !== true) return undefined;
  if (problems.length > 0)
    return findings.some(({ code }) => code === lastRunFailed) ? "after-failure" : "refusal";
  if (checked.isPreview) return "preview";
  return isRollback(planned.plan.hops[0]) ? "rollback" : "update";
}

/** The preview of a `pulumi up` must pass, or its update could not store that the cluster is unreachable. */
function leadsToUpdate({ isPreview }: Checked, { isPulumiUp }: Dependencies): boolean {
  return !isPreview || isPulumiUp?.() === true;
}

/** A blocker must not fail a scheduled job for an upgrade that would not start anyway. */
function warnIfPostponed(finding: Finding, { gate, postponed = [] }: Preview): Finding {
  const isPostponed = gate?.pause !== undefined || postponed.includes(finding.code);
  if (finding.severity !== "blocker" || !isPostponed) return finding;
  const remedy = msg`This blocks the upgrade once it may start. ${finding.remedy}`;
  return { ...finding, severity: "warning", remedy };
}

/** During a pause the preview passes, but it must not look as if the requested versions were accepted. */
export function pausedRefusals({
  planned,
  gate,
}: Pick<Preview, "planned" | "gate">): readonly Finding[] {
  if (planned.kind !== "refused" || gate?.pause === undefined) return [];
  return planned.refusals.map(({ code, message }) => ({
    code: "refused-after-pause",
    severity: "warning",
    message: `Once the pause ends, this request is refused with ${code}.`,
    remedy: message,
  }));
}

function findProblems({ snapshot, planned, findings, gate }: Preview): readonly CheckProblem[] {
  const refusals = planned.kind === "refused" && gate?.pause === undefined ? planned.refusals : [];
  const others = findings.filter((finding) => !repeatsEtcdRefusal(finding, refusals, snapshot));
  const failure = findings.find(({ code }) => code === lastRunFailed);
  const problems = failuresOfPlan(withoutRepeatedWayBack(refusals, failure), others);
  return withLastFailure(problems, findings);
}

function computeInputs({ snapshot, planned, state }: Preview, request: Request): CheckOutcome {
  const lines = planned.plan.lines.map((line) => engineText(line, { multiline: false }));
  const { clusterUid, lastRestart } = snapshot;
  const reboot = currentRebootRequest(request, snapshot.nodes);
  const computed = { plan: lines, clusterUid, ...(reboot && { __reboot: reboot }) };
  return { computed, lastRestart, isIdle: lines.length === 0 && !state.unresolved.isUnverified };
}

/**
 * Whether the live cluster differs from the request, or the state does not yet record that it matches. If the cluster
 * is unreachable, the state decides. Never requests a replacement.
 */
async function hasChanges(
  olds: Properties,
  news: Properties,
  context: LifecycleContext,
): Promise<boolean> {
  if (context.checked?.unreachable !== undefined) return true;
  const state = readStoredState(olds);
  const parsed = parseRequest(
    withoutComputed(news),
    takingNoBackup(context.dependencies.inputContext()),
  );
  if (parsed.kind !== "request") return true;
  const { request } = parsed;
  const { dependencies, cache, checked } = context;
  try {
    const preview = await cache.get(request, () => previewUpgrade(request, dependencies));
    await logFromState(preview, { request, stored: state }, dependencies);
    const matched = withNodesAtStart(request, preview.snapshot.nodes);
    return (
      isPending(preview, state) ||
      isOutdated(matched, state, toLiveState(preview.snapshot)) ||
      hasStaleGateOutputs(olds, preview) ||
      listHeldBack(state.versionHistory, { ...preview, request }).length > 0 ||
      (await hasHealthChanged({ request, state, preview }, context)) ||
      (checked !== undefined &&
        (await needsAccessUpdate({ outputs: olds, inputs: news }, request, dependencies.files)))
    );
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    // `check` has reported any other error. A refresh calls `diff` without `check`.
    if (!isUnreachable(error) || differsFromState(request, state)) return true;
    if (checked?.isPreview === false && mayHaveReboots(request)) return true;
    return checked?.isPreview === false && openOutage(state.versionHistory) === undefined;
  }
}

/** The state records only changes of health, so that a healthy cluster keeps its empty preview. */
async function hasHealthChanged(
  { request, state, preview }: { request: Request; state: StoredState; preview: Preview },
  { dependencies, checked }: LifecycleContext,
): Promise<boolean> {
  if (checked === undefined) return false;
  const { healthChecks: checks } = request;
  const cluster = checks.length === 0 ? undefined : await dependencies.openCluster(request);
  const { isPreview } = checked;
  const isRecorded = openOutage(state.versionHistory) !== undefined;
  const progress = dependencies.openProgress(request.urn);
  // The update confirms a new problem, and prints its warning. None follows if a recorded one persists.
  const isQuick = isPreview || !isRecorded;
  const problem = await confirmProblem(
    {
      snapshot: preview.snapshot,
      checks,
      isPreview,
      cluster,
      progress,
      isNew: !isRecorded,
      isQuick,
    },
    dependencies,
  ).finally(() => cluster?.close());
  if (problem !== undefined && (isRecorded || isPreview)) progress.warn(describeOutage(problem));
  await progress.end();
  return isRecorded === (problem === undefined);
}

/** With nothing pending: a new pause, a gate that no longer applies, or versions that later stacks cannot count yet. */
function hasStaleGateOutputs(olds: Properties, { snapshot, state, gate }: Preview): boolean {
  if (gate?.pause !== undefined)
    return !isDeepStrictEqual(fieldsOf(olds["gate"])["pause"], gate.pause);
  if (isFields(olds["gate"])) return true;
  // An update would add no version then, and every preview would show it again.
  if (snapshot.unreadable.length > 0) return false;
  return isHistoryBehind(olds, state.fallbacks);
}

function isPending(
  { snapshot, planned, findings, state }: Preview,
  { clusterUid, versionHistory }: StoredState,
): boolean {
  if (clusterUid !== undefined && clusterUid !== snapshot.clusterUid) return true;
  if (isUpgradeInProgress(findings)) return true;
  // Pulumi repeats a failed update by itself, but not after a refresh or a kill.
  if (state.unresolved.isUnverified && !isLeaseHeldByOther(findings)) return true;
  if (versionHistory?.lastRun?.result === "failed") return true;
  return planned.kind === "refused" || planned.plan.changes.length > 0;
}

/**
 * Refreshes the outputs. If the cluster is unreadable or is a different cluster, keeps the old values and warns: a
 * refresh must never make the engine forget a cluster.
 */
async function read(
  id: string,
  outputs: Properties,
  dependencies: Dependencies,
): Promise<{ id: string; props: Properties }> {
  const progress = dependencies.openProgress(textIn(outputs["__urn"]));
  try {
    return { id, props: { ...outputs, ...(await liveOutputs(outputs, dependencies)) } };
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    progress.warn(
      msg`Cannot read the live values, so the old ones are kept. A refresh uses the credentials of the last pulumi up that changed the resource. ${error.text}`,
    );
    return { id, props: { ...outputs } };
  } finally {
    await progress.end();
  }
}

async function liveOutputs(outputs: Properties, dependencies: Dependencies): Promise<Properties> {
  const stored = readStoredState(outputs);
  const inputs = inputsOf(outputs);
  const request = requireRequest(parseRequest(inputs, takingNoBackup(dependencies.inputContext())));
  const ungated = { ...request, after: undefined };
  const { snapshot, planned, state } = await previewUpgrade(ungated, dependencies);
  const { lastUpgrade, talosctl, fallbacks, report } = stored;
  const liveUid = snapshot.clusterUid;
  assertKnownCluster({
    storedUid: stored.clusterUid,
    liveUid,
    request: scopedRequest(request, { snapshot, state }),
  });
  const plan = planned.plan.lines;
  const observation = {
    snapshot,
    request,
    hops: [],
    unresolved: state.unresolved,
    fallbacks: deriveState(state, snapshot, stored).fallbacks,
    storedNodes: ifSameCluster(stored, snapshot)?.nodes ?? [],
    isRebuilt: ifSameCluster(stored, snapshot) === undefined,
    now: new Date(timeOfDay(dependencies.clock)).toISOString(),
  };
  // In state of an earlier release, a history that starts now would restart the soak time.
  const versionHistory = isFields(outputs["versionHistory"])
    ? historyAfterObservation(stored.versionHistory, observation)
    : undefined;
  return outputsFor(inputs, {
    snapshot,
    plan,
    lastUpgrade,
    talosctl,
    fallbacks,
    report,
    versionHistory,
  });
}
