import { type Fields, fieldsOf, isFields, parseJson, textIn } from "../model/fields";
import type {
  CommandCheck,
  Expectation,
  HealthCheck,
  ObjectCheck,
  PrometheusCheck,
} from "../model/request";
import { isSelected } from "../model/kubernetes-objects";
import { programIn } from "../model/texts";
import { type KubernetesApi, type ObjectSelection, PortError } from "../ports";
import type { ServiceWay } from "../ports/services";
import type { Outside } from "../ports/outside";
import { compileExpression, type Expression } from "./expression";

interface Asked {
  readonly kubernetes: Pick<KubernetesApi, "objects"> & Partial<ServiceWay>;
  readonly outside: Pick<Outside, "run" | "send">;
  /** Interrupts commands; by default nothing does. */
  readonly signal?: AbortSignal;
}

/** A check that does not pass, and why: one clause without full stop. What cannot be answered does not pass either. */
export interface Closed {
  readonly check: HealthCheck;
  readonly reason: string;
}

/** Asks each of the checks once, with one list for each kind of objects. Never throws. */
export async function askHealthChecks(
  checks: readonly HealthCheck[],
  asked: Asked,
): Promise<readonly Closed[]> {
  const list = sharedLists(checks, asked.kubernetes);
  const answers = await Promise.all(
    checks.map(async (check) => {
      const reason = await problemOf(check, asked, list).catch(reasonOf);
      return reason === undefined ? [] : [{ check, reason }];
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
): Promise<string | undefined> {
  switch (check.kind) {
    case "object":
      return problemWithObjects(check, list);
    case "prometheus":
      return problemWithSamples(check, asked);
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

const questionMs = 10_000;

async function problemWithSamples(
  { url, query, expect }: PrometheusCheck,
  { kubernetes, outside }: Asked,
): Promise<string | undefined> {
  const { href } = new URL(`${url.replace(/\/+$/, "")}/api/v1/query`);
  const address = `${href}?query=${encodeURIComponent(query)}`;
  const inside = await kubernetes.askService?.(address);
  const { status, text } =
    inside === undefined
      ? await outside.send({ method: "GET", url: address, deadlineMs: questionMs })
      : { status: 200, text: inside };
  const samples = samplesIn(parseJson(text));
  if (status !== 200 || samples === undefined)
    return `Prometheus answers ${status} to \`${query}\``;
  return problemWithValues(samples, expect, query);
}

/** The values of a vector or a scalar; undefined for what is neither (Prometheus: HTTP API, instant queries). */
function samplesIn(answer: unknown): readonly number[] | undefined {
  const { resultType, result } = fieldsOf(fieldsOf(answer)["data"]);
  if (!Array.isArray(result)) return undefined;
  if (resultType === "scalar") return [numberIn(result)];
  if (resultType !== "vector") return undefined;
  return result.map((sample: unknown) => {
    const value = isFields(sample) ? sample["value"] : undefined;
    return Array.isArray(value) ? numberIn(value) : Number.NaN;
  });
}

/** Prometheus writes `+Inf`. */
function numberIn([, value]: readonly unknown[]): number {
  return Number(String(value).replace(/Inf$/, "Infinity"));
}

function problemWithValues(
  values: readonly number[],
  expect: Expectation,
  query: string,
): string | undefined {
  if (expect.kind === "empty") {
    if (values.length === 0) return undefined;
    return `\`${query}\` has ${values.length} ${values.length === 1 ? "result" : "results"}, where none is expected`;
  }
  if (values.length === 0) return `\`${query}\` has no result`;
  const { kind, limit } = expect;
  const wrong = values.find((value) => !(kind === "below" ? value < limit : value > limit));
  return wrong === undefined ? undefined : `\`${query}\` is ${wrong}, not ${kind} ${limit}`;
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
