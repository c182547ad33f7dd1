import { takingNoBackup } from "../../backup/directory/validate-directory";
import { tellLastingBackup } from "../../backup/directory/persistent-directory";
import { rememberSecrets } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { mistakesError } from "../../inputs/validation-error";
import { parseRequest } from "../../inputs/parse-request";
import { unknownValue } from "../../inputs/unknown-values";
import { textIn } from "../../model/fields";
import type { Request } from "../../model/request";
import { assertKnownCluster } from "../../observe/identity";
import { toLiveState } from "../../observe/summary";
import { timeOfDay } from "../../ports";
import { checkAccess } from "../../preflight/preflight";
import { hasClusterChanges } from "../../run/progress";
import { engineText } from "../../adapters/system/engine-log";
import { toWire } from "../../adapters/system/to-wire";
import { authorityOf } from "../../adapters/talos/credentials";
import { accessFacts } from "../../adapters/talos/facts";
import { completedByProfile } from "../connect/profile-file";
import { readTalosconfig } from "../connect/read-access";
import type { Dependencies } from "../dependencies";
import { changedInputs } from "./changed-inputs";
import { withLastBackup } from "./add-last-backup";
import { isUnderWay } from "./explain-concurrent-run";
import {
  type Failure,
  failureOfError,
  failuresOfBlockers,
  failuresOfErrors,
  failuresOfRefusals,
  isUnreachable,
  tellFindings,
} from "./failures";
import { type Preview, previewCache, type PreviewCache, previewUpgrade } from "./preview";
import {
  type ComputedInputs,
  differsFromState,
  inputsOf,
  isOutdated,
  outputsFor,
  type Properties,
  readStoredState,
  type StoredState,
  withoutComputed,
} from "./outputs";
import { tellBackup, tellFallbacks, tellPending, tellUnknown, warnOfSilence } from "./log-preview";
import { upgrade } from "./upgrade";

/** What the engine may ask; the shape is that of Pulumi's dynamic.ResourceProvider. */
export interface Lifecycle {
  readonly check: (olds: Properties, news: Properties) => Promise<Checked>;
  readonly diff: (id: string, olds: Properties, news: Properties) => Promise<Difference>;
  readonly create: (inputs: Properties) => Promise<{ id: string; outs: Properties }>;
  readonly read: (id: string, outputs: Properties) => Promise<{ id: string; props: Properties }>;
  readonly update: (
    id: string,
    olds: Properties,
    news: Properties,
  ) => Promise<{ outs: Properties }>;
  readonly delete: (id: string, outputs: Properties) => Promise<void>;
}

/** The answers to the engine's calls, in a world that is reached through the joints. */
export function createLifecycle(dependencies: Dependencies): Lifecycle {
  const cache = previewCache(dependencies.clock);
  // By URN. `diff` gets only the old outputs; the `check` before it gets the old inputs.
  const oldInputs = new Map<unknown, Properties>();
  return {
    check: keepingSecrets((olds, news) => {
      oldInputs.set(news["__urn"], olds);
      return check(olds, news, { dependencies, cache });
    }),
    diff: keepingSecrets(async (_id, olds, news) => {
      const before = oldInputs.get(news["__urn"]);
      oldInputs.delete(news["__urn"]);
      const result = await diff(olds, news, { dependencies, cache });
      if (!result.changes || before === undefined) return result;
      return dependencies.withDetailedDiff?.(changedInputs(before, news)) ?? result;
    }),
    create: keepingSecrets(async (inputs) => {
      cache.forget();
      const { id, outputs } = await upgrade(
        { inputs, stored: undefined, id: undefined },
        dependencies,
      );
      return { id, outs: outputs };
    }),
    read: keepingSecrets((id, outputs) => read(id, outputs, dependencies)),
    update: keepingSecrets(async (id, olds, news) => {
      cache.forget();
      const stored = readStoredState(olds);
      const { outputs } = await upgrade({ inputs: news, stored, id }, dependencies);
      return { outs: outputs };
    }),
    delete: keepingSecrets((_id, outputs) => sayNothingIsTouched(outputs, dependencies)),
  };
}

/** Pulumi hands every secret over in clear text, and prints all that is thrown, with its stack. */
function keepingSecrets<Given extends readonly unknown[], Answer>(
  answer: (...given: Given) => Promise<Answer>,
): (...given: Given) => Promise<Answer> {
  return async (...given) => {
    rememberSecrets(JSON.stringify(given));
    try {
      return await answer(...given);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      error.message = engineText(error.message);
      error.stack = engineText(error.stack ?? "");
      throw error;
    }
  };
}

interface AnswerParts {
  readonly dependencies: Dependencies;
  readonly cache: PreviewCache;
}

/** The inputs, completed, and all that is wrong with them. */
interface Checked {
  readonly inputs: Properties;
  readonly failures: readonly Failure[];
}

type Answer =
  | { readonly kind: "computed"; readonly computed: ComputedInputs }
  | { readonly kind: "failures"; readonly failures: readonly Failure[] };

/**
 * Validates the inputs and adds what is pending on the cluster as the input `plan`, so that a preview shows it as a
 * property diff. Changes nothing. Every mistake and every refusal comes back as a failure.
 */
async function check(olds: Properties, news: Properties, parts: AnswerParts): Promise<Checked> {
  let given: Properties;
  try {
    given = await completedByProfile(withoutComputed(news), parts.dependencies.files);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    return { inputs: news, failures: [failureOfError(error)] };
  }
  const answer = await answerTo(given, textIn(olds["clusterUid"]), parts);
  if (answer.kind === "failures") return { inputs: news, failures: answer.failures };
  return { inputs: toWire({ ...given, ...answer.computed }) as Properties, failures: [] };
}

async function answerTo(
  given: Properties,
  storedUid: string | undefined,
  parts: AnswerParts,
): Promise<Answer> {
  const parsed = parseRequest(given, parts.dependencies.inputContext());
  switch (parsed.kind) {
    case "invalid":
      return { kind: "failures", failures: failuresOfErrors(parsed.validationErrors) };
    case "unknown":
      await tellUnknown(given, parts.dependencies);
      return { kind: "computed", computed: { plan: unknownValue, clusterUid: storedUid } };
    case "request":
      return answerToRequest(parsed.request, storedUid, parts);
  }
}

async function answerToRequest(
  request: Request,
  storedUid: string | undefined,
  { dependencies, cache }: AnswerParts,
): Promise<Answer> {
  const progress = dependencies.openProgress(request.urn);
  try {
    const { access } = await readTalosconfig(request, dependencies);
    const refused = failuresOfBlockers(
      checkAccess(accessFacts(access.certificate), timeOfDay(dependencies.clock)),
    );
    if (refused.length > 0) return { kind: "failures", failures: refused };
    await dependencies.assertCanHoldBackups(request.backupDirectory);
    if (request.backupProof === "restore") await dependencies.restorations.assertReady();
    const preview = await cache.get(request, () => previewUpgrade(request, dependencies));
    tellPending(progress, preview, { storedUid });
    tellFindings(progress, preview.findings);
    await tellBackup(request, preview, {
      dependencies,
      progress,
      talosAuthority: authorityOf(access),
    });
    if (hasClusterChanges(preview.planned.plan))
      await tellLastingBackup(request, dependencies, progress);
    return answerToPreview(preview, request, storedUid);
  } catch (thrown) {
    if (!(thrown instanceof UpgradeError)) throw thrown;
    const error = await withLastBackup(thrown, { request, clusterUid: storedUid }, dependencies);
    if (isUnreachable(error) && request.onUnreachable === "warn") {
      warnOfSilence(progress, error);
      return { kind: "computed", computed: { plan: [], clusterUid: storedUid } };
    }
    return { kind: "failures", failures: [failureOfError(error)] };
  } finally {
    await progress.end();
  }
}

function answerToPreview(
  { snapshot, planned, findings }: Preview,
  { allow }: Request,
  storedUid: string | undefined,
): Answer {
  assertKnownCluster({ storedUid, liveUid: snapshot.clusterUid, allow });
  const refusals = planned.kind === "refused" ? planned.refusals : [];
  // What a refusal says already is not said again.
  const others = findings.filter(
    (finding) => !refusals.some(({ message }) => message.includes(finding.message)),
  );
  const failures = [...failuresOfRefusals(refusals), ...failuresOfBlockers(others)];
  if (failures.length > 0) return { kind: "failures", failures };
  const lines = planned.plan.lines.map((line) => engineText(line, { multiline: false }));
  return { kind: "computed", computed: { plan: lines, clusterUid: snapshot.clusterUid } };
}

interface Difference {
  readonly changes: boolean;
}

/**
 * Whether the live cluster differs from the request, or state does not know yet that it has reached it. A cluster
 * that cannot be reached is judged by state. Never asks for a replacement.
 */
async function diff(olds: Properties, news: Properties, parts: AnswerParts): Promise<Difference> {
  const state = readStoredState(olds);
  const parsed = parseRequest(
    withoutComputed(news),
    takingNoBackup(parts.dependencies.inputContext()),
  );
  if (parsed.kind !== "request") return { changes: true };
  return { changes: await hasPendingChanges(parsed.request, state, parts) };
}

async function hasPendingChanges(
  request: Request,
  state: StoredState,
  { dependencies, cache }: AnswerParts,
): Promise<boolean> {
  try {
    const preview = await cache.get(request, () => previewUpgrade(request, dependencies));
    await tellFallbacks(preview, { request, stored: state, dependencies });
    return isPending(preview, state) || isOutdated(request, state, toLiveState(preview.snapshot));
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    // `check` has told what else is wrong; a refresh asks for the difference without a check before it.
    return isUnreachable(error) ? differsFromState(request, state) : true;
  }
}

function isPending({ snapshot, planned, findings }: Preview, { clusterUid }: StoredState): boolean {
  if (clusterUid !== undefined && clusterUid !== snapshot.clusterUid) return true;
  if (isUnderWay(findings)) return true;
  return planned.kind === "refused" || planned.plan.changes.length > 0;
}

/**
 * The outputs with live values. A cluster that cannot be read, or is another one, keeps the old values with a
 * warning: a refresh must never make the engine forget a cluster.
 */
async function read(
  id: string,
  outputs: Properties,
  dependencies: Dependencies,
): Promise<{ id: string; props: Properties }> {
  const urn = outputs["__urn"];
  const progress = dependencies.openProgress(typeof urn === "string" ? urn : undefined);
  try {
    return { id, props: { ...outputs, ...(await liveOutputs(outputs, dependencies)) } };
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    progress.warn(
      `Cannot read the live values, so the old ones are kept. A refresh uses the credentials of the last pulumi up that had something to do. ${error.message}`,
    );
    return { id, props: { ...outputs } };
  } finally {
    await progress.end();
  }
}

async function liveOutputs(outputs: Properties, dependencies: Dependencies): Promise<Properties> {
  const stored = readStoredState(outputs);
  const inputs = inputsOf(outputs);
  const parsed = parseRequest(inputs, takingNoBackup(dependencies.inputContext()));
  if (parsed.kind === "invalid") throw mistakesError(parsed.validationErrors);
  if (parsed.kind === "unknown") throw new UpgradeError("INPUTS_UNKNOWN");
  const { snapshot, planned } = await previewUpgrade(parsed.request, dependencies);
  const { lastUpgrade, talosctl, fallbacks, report } = stored;
  const liveUid = snapshot.clusterUid;
  assertKnownCluster({ storedUid: stored.clusterUid, liveUid, allow: parsed.request.allow });
  const plan = planned.plan.lines;
  return outputsFor(inputs, { snapshot, plan, lastUpgrade, talosctl, fallbacks, report });
}

async function sayNothingIsTouched(outputs: Properties, dependencies: Dependencies): Promise<void> {
  const urn = outputs["__urn"];
  const progress = dependencies.openProgress(typeof urn === "string" ? urn : undefined);
  progress.info(
    "Pulumi removes this resource from its state. Nothing on the cluster is touched: its nodes keep running as they are.",
  );
  await progress.end();
}
