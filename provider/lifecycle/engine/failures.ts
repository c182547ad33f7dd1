import { joinMessages, type Message, msg, redactMessage, toParts } from "../../errors/message";
import { addedEntries } from "../../errors/commands";
import { openScreen, type Screen } from "../../errors/screen";
import { explain } from "../../errors/catalogue";
import { adviceOf, subjectsOf, UpgradeError } from "../../errors/upgrade-error";
import { type ValidationError, invalidInputsError } from "../../inputs/validation-error";
import { lastRunFailed } from "../../model/diagnosis";
import type { Finding, Refusal } from "../../model/plan";
import { groupBy } from "../../model/text";
import { findingText } from "../../findings/describe";
import { digestFindings } from "../../findings/digest";
import { countRows, rowsPerBlocker } from "../../findings/rows";
import { PortError } from "../../ports";
import { engineText } from "../../adapters/system/engine-log";
import { wrapDiagnostic } from "../../adapters/system/wrap-diagnostic";
import type { parseRequest } from "../../inputs/parse-request";
import type { Request } from "../../model/request";
import { oneAllowCommand, countAllowCommands, deferAllowCommands } from "../../errors/one-command";

export { describeFinding } from "../../findings/describe";
export { mergeFindings } from "../../findings/merge";

/**
 * A check failure. `property` is empty because the engine would print its value, even a secret one
 * (pulumi/pulumi pkg/resource/deploy/step_generator.go, issueCheckFailures). The reason names the argument.
 */
export interface Failure {
  readonly property: "";
  readonly reason: string;
}

/** A check failure before it is rendered. */
export interface CheckProblem {
  readonly text: Message;
  /** Absent for a validation error. */
  readonly code?: string;
  /** The nodes and objects that it is about. */
  readonly subjects?: readonly (string | undefined)[];
}

export function renderFailures(
  problems: readonly CheckProblem[],
  screen: Screen = openScreen(undefined),
): Failure[] {
  return problems.map((problem) => ({
    property: "",
    reason: wrapDiagnostic(engineText(screen(describeProblem(problem))), { startsOnOwnLine: true }),
  }));
}

export function describeProblem({ text, code }: CheckProblem): Message {
  return code === undefined ? text : msg`${text} (${code})`;
}

export function failuresOfErrors(validationErrors: readonly ValidationError[]): CheckProblem[] {
  return validationErrors.map(({ property, reason }) => ({ text: msg`${property} ${reason}` }));
}

export function failuresOfRefusals(refusals: readonly Refusal[]): CheckProblem[] {
  return refusals.map(({ code, message, node }) => ({ text: message, code, subjects: [node] }));
}

/** What the blockers may take of a refusal's screen, besides `rowsPerBlocker`. */
const blockerRows = 10;

/** One failure for each kind of blocker, or for each of its remedies if there is room. */
export function failuresOfBlockers(findings: readonly Finding[]): CheckProblem[] {
  const blockers = findings.filter(({ severity }) => severity === "blocker");
  const byCode = groupBy(blockers, ({ code }) => code);
  const { decisions } = digestFindings(blockers, blockerRows + (rowsPerBlocker - 1) * byCode.size);
  return decisions.map((finding) => ({
    text: findingText(finding),
    code: finding.code,
    subjects: [finding.node],
  }));
}

/** All that refuses a plan. If several hazards and blockers have entries for `allow`, one command at the end adds them all. */
export function failuresOfPlan(
  refusals: readonly Refusal[],
  findings: readonly Finding[],
): readonly CheckProblem[] {
  const ofHazards = refusals.filter(({ hazard }) => hazard !== undefined);
  const others = failuresOfRefusals(refusals.filter((each) => !ofHazards.includes(each)));
  const problems = [...failuresOfRefusals(ofHazards), ...failuresOfBlockers(findings)];
  const command = allowCommandFor(ofHazards, findings);
  const shown = problems.map(({ text }) => text);
  const isComplete =
    countAllowCommands(shown) === 1 &&
    addedEntries(command ?? "").every((entry) => shown.flatMap(addedEntries).includes(entry));
  if (command === undefined || isComplete)
    return [...failuresOfRefusals(refusals), ...failuresOfBlockers(findings)];
  const deferred = problems.map((problem, index) => {
    const text = deferAllowCommands(problem.text);
    const isLast = index === problems.length - 1;
    return {
      ...problem,
      text: isLast ? msg`${text}\nTo add all of these entries to allow: ${command}` : text,
    };
  });
  return [...others, ...deferred];
}

/** The one command for the entries of several hazards and blockers. */
export function allowCommandFor(
  refusals: readonly Refusal[],
  findings: readonly Finding[],
): Message | undefined {
  return oneAllowCommand([
    ...refusals.flatMap(({ hazard, message }) => (hazard === undefined ? [] : [message])),
    ...findings.flatMap(({ severity, remedy }) => (severity === "blocker" ? [remedy] : [])),
  ]);
}

/** Pulumi's prefix takes a row of each. */
function rowsOf(problems: readonly CheckProblem[]): number {
  return problems.reduce((sum, problem) => sum + 1 + countRows(describeProblem(problem)), 0);
}

/** The rows that the problems take beyond what a screen grants each of their codes. */
export function excessRows(problems: readonly CheckProblem[]): number {
  return rowsOf(problems) - rowsPerBlocker * new Set(problems.map(({ code }) => code)).size;
}

/** People open the newest failed job, so its error starts with the failure that has led to it. */
export function withLastFailure(
  problems: readonly CheckProblem[],
  findings: readonly Finding[],
): readonly CheckProblem[] {
  const [first, ...others] = problems;
  const failure = findings.find(({ code }) => code === lastRunFailed);
  if (first === undefined || failure === undefined) return problems;
  const withFailure = (message: string): readonly CheckProblem[] => [
    { ...first, text: msg`${describeLastFailure({ ...failure, message })}\n${first.text}` },
    ...others,
  ];
  // The failed job and `status` have all the evidence. Records without a headline have nothing else.
  const { headline = failure.message, message } = failure;
  const [cause = "", ...evidence] = message.slice(headline.length).split(/(?<=\.)(?= [A-Z])/);
  const shown = (): readonly CheckProblem[] => withFailure([headline, cause, ...evidence].join(""));
  while (evidence.length > 0 && rowsOf(shown()) > nextJobRows) evidence.pop();
  return shown();
}

const nextJobRows = 12;

/** The way back is printed once: in the error of a refusal or of the retry, and otherwise in a warning. */
export function withoutRepeatedAdvice(
  findings: readonly Finding[],
  problems: readonly CheckProblem[],
  isRetrying: boolean,
): readonly Finding[] {
  if (problems.length > 0) return findings.filter(({ code }) => code !== lastRunFailed);
  if (!isRetrying) return findings;
  return findings.map((each) => ({ ...each, remedy: each.remedyInRetry ?? each.remedy }));
}

/** For the refusals that follow an earlier failure, whose remedy may have the command for the way back. */
export function withoutRepeatedWayBack(
  refusals: readonly Refusal[],
  failure: Pick<Finding, "remedy"> | undefined,
): readonly Refusal[] {
  const settings = toParts(failure?.remedy ?? "").flatMap((part) =>
    typeof part === "object" && part.kind === "config" ? part.path : [],
  );
  return refusals.map(({ withoutWayBack: short, ...refusal }) =>
    short && settings.includes(short.setting) ? { ...refusal, message: short.message } : refusal,
  );
}

/** The check failure for an UpgradeError. */
export function failureOfError(error: UpgradeError): CheckProblem {
  const { code, values } = error;
  const { title, why } = explain(code, values);
  // Redacted separately, since redacting a truncated key removes everything after it.
  return {
    text: msg`${title} ${redactMessage(why)} ${adviceOf(code, values)}`,
    code,
    subjects: subjectsOf(error),
  };
}

/** Whether the cluster was only unreachable, so that a preview continues with old values. False if it denied access. */
export function isUnreachable(error: UpgradeError): boolean {
  if (error.code === "CLUSTER_EMPTY" || error.code === "ETCD_WITHOUT_LEADER") return true;
  if (error.code !== "CLUSTER_UNREACHABLE") return false;
  return !(error.cause instanceof PortError) || error.cause.kind === "unreachable";
}

/** Throws UpgradeError if the inputs are invalid or unknown. */
export function requireRequest(parsed: ReturnType<typeof parseRequest>): Request {
  if (parsed.kind === "invalid") throw invalidInputsError(parsed.validationErrors);
  if (parsed.kind === "unknown") throw new UpgradeError("INPUTS_UNKNOWN");
  return parsed.request;
}

/** The headline, the evidence and the next step, for the top of a refusal. */
export function describeLastFailure({ headline = "", message, remedy }: Finding): Message {
  const lines = [headline, message.slice(headline.length).trimStart(), remedy];
  return joinMessages(
    lines.filter((line) => line !== ""),
    "\n",
  );
}
