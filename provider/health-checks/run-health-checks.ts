import { messageOf } from "../errors/message-of";
import { type Fields, fieldsOf, textIn } from "../model/fields";
import type { CommandCheck, HealthCheck, ObjectCheck } from "../model/request";
import { isSelected } from "../model/kubernetes-objects";
import { executableOf } from "../model/text";
import type { KubernetesApi, ObjectSelection, Reporter } from "../ports";
import type { ServiceProxy } from "../ports/services";
import type { External } from "../ports/external";
import { compileExpression, type Problem } from "./expression";
import { type CheckFailure, runPrometheusCheck } from "./prometheus";
import { listingOnce } from "../ports/requests";

interface Clients {
  readonly kubernetes: Pick<KubernetesApi, "objects"> & Partial<ServiceProxy>;
  readonly external: Pick<External, "run" | "send">;
  /** Aborts running commands. */
  readonly signal?: AbortSignal;
  /** Fail queries while a restarted Prometheus warms up. Default: false. */
  readonly detectRestart?: boolean;
  /** See `hasVersionSkew`. Default: false. */
  readonly hasSkew?: boolean;
}

/** A health check that failed or could not be evaluated. */
export interface FailedCheck extends CheckFailure {
  readonly check: HealthCheck;
  /** A request failed, so the check was not evaluated. */
  readonly isUnreadable?: boolean;
}

/** Shows what failed checks have read. Unlike errors, warnings and statuses, these lines are neither stored nor sent. */
export function logCheckOutput(
  failed: readonly FailedCheck[],
  reporter: Pick<Reporter, "info">,
): void {
  for (const line of failed.map(describeOutput)) if (line !== undefined) reporter.info(line);
}

/** Only for the terminal. */
export function describeOutput({ check, output }: FailedCheck): string | undefined {
  if (output === undefined) return undefined;
  return `Health check ${nameOfCheck(check)} ${check.kind === "command" ? "printed" : "read"}: ${output}`;
}

/** Runs each check once, with one list request per object kind. Never throws. */
export async function runHealthChecks(
  checks: readonly HealthCheck[],
  clients: Clients,
): Promise<readonly FailedCheck[]> {
  const list = sharedLists(checks, clients.kubernetes);
  const results = await Promise.all(
    checks.map(async (check) => {
      const problem = await problemOf(check, clients, list).catch((error: unknown) => ({
        reason: messageOf(error),
        isUnreadable: true,
      }));
      if (problem === undefined) return [];
      return [{ check, ...(typeof problem === "string" ? { reason: problem } : problem) }];
    }),
  );
  return results.flat();
}

/** The display name of a check: its description, or else its target. */
export function nameOfCheck(check: HealthCheck): string {
  if (check.description !== undefined) return check.description;
  switch (check.kind) {
    case "object":
      return [check.objectKind, check.namespace, check.name]
        .filter((part) => part !== undefined)
        .join(" ");
    case "prometheus":
      return `Prometheus query ${check.query}`;
    case "command":
      return `command ${executableOf(check.command)}`;
  }
}

/** The check's name and the reason. A reason that starts with the failing object may have that name already. */
export function describeFailedCheck({ check, reason }: FailedCheck): string {
  const name = nameOfCheck(check);
  const isNamed = reason.startsWith(`${name} `) || reason.startsWith(`${name}:`);
  return isNamed ? reason : `${name}: ${reason}`;
}

type ListObjects = (check: ObjectCheck) => Promise<readonly Fields[] | undefined>;

function problemOf(
  check: HealthCheck,
  clients: Clients,
  list: ListObjects,
): Promise<CheckFailure | string | undefined> {
  switch (check.kind) {
    case "object":
      return problemWithObjects(check, list);
    case "prometheus":
      return runPrometheusCheck(check, clients);
    case "command":
      return problemWithCommand(check, clients);
  }
}

/** Lists each kind once for all checks, within one namespace if all its checks use the same one. */
function sharedLists(
  checks: readonly HealthCheck[],
  kubernetes: Clients["kubernetes"],
): ListObjects {
  const { objects } = listingOnce(kubernetes);
  const selectionOf = ({ apiVersion, objectKind }: ObjectCheck): ObjectSelection => {
    const namespaces = new Set(
      checks.flatMap((other) =>
        other.kind === "object" &&
        other.apiVersion === apiVersion &&
        other.objectKind === objectKind
          ? [other.namespace]
          : [],
      ),
    );
    const [only] = namespaces;
    return { apiVersion, kind: objectKind, namespace: namespaces.size === 1 ? only : undefined };
  };
  return (check) => objects(selectionOf(check));
}

async function problemWithObjects(
  check: ObjectCheck,
  list: ListObjects,
): Promise<CheckFailure | string | undefined> {
  const compiled = compileExpression(check.expression);
  if (compiled.kind === "invalid") return `the expression ${compiled.reason}`;
  const all = await list(check);
  const { apiVersion, objectKind } = check;
  if (all === undefined) return `the API server does not serve ${objectKind} in ${apiVersion}`;
  const selected = all.filter((object) => matchesCheck(check, fieldsOf(object["metadata"])));
  const isNarrowed = [check.name, check.namespace, check.labels].some((part) => part !== undefined);
  if (selected.length === 0) return isNarrowed ? `no matching ${objectKind} exists` : undefined;
  for (const object of selected) {
    // List items of built-in kinds have no apiVersion or kind.
    const found = compiled.problemWith({ apiVersion, kind: objectKind, ...object });
    if (found !== undefined) return describeProblem(check, object, found);
  }
  return undefined;
}

function matchesCheck({ name, namespace, labels }: ObjectCheck, metadata: Fields): boolean {
  if (name !== undefined && metadata["name"] !== name) return false;
  if (namespace !== undefined && textIn(metadata["namespace"]) !== undefined)
    if (metadata["namespace"] !== namespace) return false;
  if (labels === undefined) return true;
  return isSelected(labels, fieldsOf(metadata["labels"]) as Readonly<Record<string, string>>);
}

function describeProblem(
  { objectKind, expression }: ObjectCheck,
  object: Fields,
  { verdict, details }: Problem,
): CheckFailure {
  const { name, namespace } = fieldsOf(object["metadata"]);
  const objectName = [namespace, name].flatMap((part) => textIn(part) ?? []).join("/");
  // Never print the content of a Secret, or the value that it is compared with.
  if (objectKind === "Secret")
    return { reason: `${objectKind} ${objectName}: its expr is not true` };
  const reason = `${objectKind} ${objectName}: \`${expression}\` ${verdict}`;
  return details === "" ? { reason } : { reason, output: details.slice(": ".length) };
}

async function problemWithCommand(
  { command, timeoutMs }: CommandCheck,
  { external, signal }: Clients,
): Promise<Omit<FailedCheck, "check"> | undefined> {
  const { exitCode, outcome, output } = await external.run({
    command,
    environment: {},
    deadlineMs: timeoutMs,
    ...(signal && { signal }),
  });
  return exitCode === 0 ? undefined : { reason: outcome, output };
}
