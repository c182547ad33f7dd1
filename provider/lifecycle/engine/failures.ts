import { explain } from "../../errors/catalogue";
import { redact } from "../../errors/redact";
import { adviceOf, UpgradeError } from "../../errors/upgrade-error";
import { type ValidationError, invalidInputsError } from "../../inputs/validation-error";
import type { Finding, Refusal } from "../../model/plan";
import { mergeByNode } from "../../model/text";
import { PortError, type Reporter } from "../../ports";
import { engineText } from "../../adapters/system/engine-log";
import type { parseRequest } from "../../inputs/parse-request";
import type { Request } from "../../model/request";

/**
 * A check failure. `property` is empty because the engine would print its value, even a secret one
 * (pulumi/pulumi pkg/resource/deploy/step_generator.go, issueCheckFailures). The reason names the argument.
 */
export interface Failure {
  readonly property: "";
  readonly reason: string;
}

function failure(reason: string): Failure {
  return { property: "", reason: engineText(reason) };
}

export function failuresOfErrors(validationErrors: readonly ValidationError[]): Failure[] {
  return validationErrors.map(({ property, reason }) => failure(`${property} ${reason}`));
}

export function failuresOfRefusals(refusals: readonly Refusal[]): Failure[] {
  return refusals.map(({ code, message }) => failure(`${message} (${code})`));
}

/** Merges findings that differ only in their node. */
export function mergeFindings(findings: readonly Finding[]): readonly Finding[] {
  return mergeByNode(findings, ({ code, severity, message, remedy }) =>
    [code, severity, message, remedy].join(" "),
  );
}

/** One failure for each blocker. */
export function failuresOfBlockers(findings: readonly Finding[]): Failure[] {
  return mergeFindings(findings)
    .filter(({ severity }) => severity === "blocker")
    .map((finding) => failure(describeFinding(finding)));
}

/** Adds advice to the last failure, before its code. */
export function withAdvice(failures: readonly Failure[], advice: string | undefined): Failure[] {
  return failures.map((each, index) =>
    advice === undefined || index < failures.length - 1
      ? each
      : failure(
          each.reason.replace(/ (\([\w-]+\))$/, (_all, code: string) => `\n${advice}\n${code}`),
        ),
  );
}

/** The check failure for an UpgradeError. */
export function failureOfError({ code, values }: UpgradeError): Failure {
  const { title, why } = explain(code, values);
  // Redacted separately, since redacting a truncated key removes everything after it.
  return failure(`${title} ${redact(why)} ${adviceOf(code, values)} (${code})`);
}

/** Whether the cluster was only unreachable, so that a preview continues with old values. False if it denied access. */
export function isUnreachable(error: UpgradeError): boolean {
  if (error.code === "CLUSTER_EMPTY" || error.code === "ETCD_WITHOUT_LEADER") return true;
  if (error.code !== "CLUSTER_UNREACHABLE") return false;
  return !(error.cause instanceof PortError) || error.cause.kind === "unreachable";
}

/** Logs preflight warnings and notes. Blockers become failures instead. */
export function logFindings(
  reporter: Pick<Reporter, "info" | "warn">,
  findings: readonly Finding[],
): void {
  for (const finding of mergeFindings(findings)) {
    if (finding.severity === "warning") reporter.warn(describeFinding(finding));
    if (finding.severity === "note") reporter.info(describeFinding(finding));
  }
}

/** One self-contained line: node, message, remedy and code. */
export function describeFinding({ code, node, message, remedy }: Finding): string {
  const where = node === undefined || message.startsWith(`${node}: `) ? "" : `[${node}] `;
  return `${where}${message} ${remedy} (${code})`;
}

/** Throws UpgradeError if the inputs are invalid or unknown. */
export function requireRequest(parsed: ReturnType<typeof parseRequest>): Request {
  if (parsed.kind === "invalid") throw invalidInputsError(parsed.validationErrors);
  if (parsed.kind === "unknown") throw new UpgradeError("INPUTS_UNKNOWN");
  return parsed.request;
}
