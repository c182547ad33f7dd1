import { type Fields, fieldsOf, textIn } from "../model/fields";
import type { CommandCheck, HealthCheck, ObjectCheck } from "../model/request";
import { isSelected } from "../model/kubernetes-objects";
import { programIn } from "../model/text";
import { type KubernetesApi, type ObjectSelection, PortError } from "../ports";
import type { ServiceProxy } from "../ports/services";
import type { External } from "../ports/external";
import { compileExpression, type Expression } from "./expression";
import { type CheckFailure, runPrometheusCheck } from "./prometheus";

interface Asked {
  readonly kubernetes: Pick<KubernetesApi, "objects"> & Partial<ServiceProxy>;
  readonly outside: Pick<External, "run" | "send">;
  /** Interrupts commands; by default nothing does. */
  readonly signal?: AbortSignal;
  /** Whether queries fail while a restarted Prometheus warms up; by default they do not. */
  readonly detectRestart?: boolean;
}

/** A check that does not pass, and why: one clause without full stop. What cannot be answered does not pass either. */
export interface Closed extends CheckFailure {
  readonly check: HealthCheck;
}

/** Asks each of the checks once, with one list for each kind of objects. Never throws. */
export async function runHealthChecks(
  checks: readonly HealthCheck[],
  asked: Asked,
): Promise<readonly Closed[]> {
  const list = sharedLists(checks, asked.kubernetes);
  const answers = await Promise.all(
    checks.map(async (check) => {
      const problem = await problemOf(check, asked, list).catch(reasonOf);
      if (problem === undefined) return [];
      return [{ check, ...(typeof problem === "string" ? { reason: problem } : problem) }];
    }),
  );
  return answers.flat();
}

/** What people call a check: their description, or what it asks. */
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
      return `command ${programIn(check.command)}`;
  }
}

type ListObjects = (check: ObjectCheck) => Promise<readonly Fields[] | undefined>;

function problemOf(
  check: HealthCheck,
  asked: Asked,
  list: ListObjects,
): Promise<CheckFailure | string | undefined> {
  switch (check.kind) {
    case "object":
      return problemWithObjects(check, list);
    case "prometheus":
      return runPrometheusCheck(check, asked);
    case "command":
      return problemWithCommand(check, asked);
  }
}

/** One list of a kind for all who ask for it: of one namespace where they all do. */
function sharedLists(checks: readonly HealthCheck[], kubernetes: Asked["kubernetes"]): ListObjects {
  const listed = new Map<string, Promise<readonly Fields[] | undefined>>();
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
  return (check) => {
    const selection = selectionOf(check);
    const key = `${selection.apiVersion} ${selection.kind}`;
    const known = listed.get(key) ?? kubernetes.objects(selection);
    listed.set(key, known);
    return known;
  };
}

async function problemWithObjects(
  check: ObjectCheck,
  list: ListObjects,
): Promise<string | undefined> {
  const compiled = compileExpression(check.expression);
  if (compiled.kind === "mistake") return `the expression ${compiled.reason}`;
  const all = await list(check);
  const { apiVersion, objectKind } = check;
  if (all === undefined) return `the cluster has no ${objectKind} of ${apiVersion}`;
  const chosen = all.filter((object) => isChosen(check, fieldsOf(object["metadata"])));
  const isNarrowed = [check.name, check.namespace, check.labels].some((part) => part !== undefined);
  if (chosen.length === 0) return isNarrowed ? `there is no such ${objectKind}` : undefined;
  for (const object of chosen) {
    const problem = problemWith(compiled.expression, check, object);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function isChosen({ name, namespace, labels }: ObjectCheck, metadata: Fields): boolean {
  if (name !== undefined && metadata["name"] !== name) return false;
  if (namespace !== undefined && textIn(metadata["namespace"]) !== undefined)
    if (metadata["namespace"] !== namespace) return false;
  if (labels === undefined) return true;
  return isSelected(labels, fieldsOf(metadata["labels"]) as Readonly<Record<string, string>>);
}

function problemWith(
  { problemWith: ask }: Expression,
  { apiVersion, objectKind, expression }: ObjectCheck,
  object: Fields,
): string | undefined {
  // Items of the lists of built-in kinds lack both.
  const found = ask({ apiVersion, kind: objectKind, ...object });
  if (found === undefined) return undefined;
  const { name, namespace } = fieldsOf(object["metadata"]);
  const place = [namespace, name].flatMap((part) => textIn(part) ?? []).join("/");
  // Neither the content of a Secret nor what it is compared with is told.
  if (objectKind === "Secret") return `${objectKind} ${place}: its expr does not hold`;
  return `${objectKind} ${place}: \`${expression}\` ${found}`;
}

async function problemWithCommand(
  { command, timeoutMs }: CommandCheck,
  { outside, signal }: Asked,
): Promise<string | undefined> {
  const deadlineMs = Math.min(timeoutMs, longestCommandMs);
  const { exitCode, outcome } = await outside.run({
    ...{ command, environment: {}, deadlineMs },
    ...(signal && { signal }),
  });
  return exitCode === 0 ? undefined : outcome;
}

/** One look must not take the time in which many could be taken. */
const longestCommandMs = 60_000;

function reasonOf(error: unknown): string {
  if (error instanceof PortError) return error.message;
  return error instanceof Error ? error.message : String(error);
}
