import { type Fields, isFields } from "../model/fields";
import type { Role } from "../model/node";
import type { Condition } from "../model/releases";
import { getOrCreate } from "../model/memoize";

/** The node properties that conditions can test. A field is undefined if it is not known. */
export interface ConditionSubject {
  readonly role: Role;
  readonly extensions: readonly string[] | undefined;
  /** The documents of its machine configuration, which are secret. */
  readonly documents: readonly Fields[] | undefined;
}

/** An extension or a configuration field that met a condition. It holds names only, never a field's value. */
export interface Evidence {
  /** Such as `cluster.etcd.extraArgs.cipher-suites` or `KubeProxyConfig mode`. */
  readonly text: string;
  /** Absent unless these alone identify a field: not in a list, and not in one of several named documents. */
  readonly field?: { readonly kind: string | undefined; readonly keys: readonly string[] };
}

/** A condition that holds gives its evidence. */
export type Result = readonly Evidence[] | "no" | "unknown";

export function evidenceOf(result: Result): readonly Evidence[] {
  return typeof result === "string" ? [] : result;
}

type Evaluate = (condition: Condition, node: ConditionSubject) => Result;

/** Evaluates conditions on the nodes of one cluster, in three-valued logic. */
export function conditionEvaluator(nodes: readonly ConditionSubject[]): Evaluate {
  const clusterResults = new Map<Condition, Result>();
  // The evidence belongs to other nodes.
  const onAnyNode = (condition: Condition): Result =>
    anyOf(nodes.map((node) => withoutEvidence(evaluate(condition, node))));
  const evaluate: Evaluate = (condition, node) => {
    const { role, extension, kind, path, anyNode, all = [], any, not } = condition;
    if (role !== undefined && role !== node.role) return "no";
    const onNode = (each: Condition): Result => evaluate(each, node);
    return allOf([
      extension === undefined ? [] : findExtensions(extension, node),
      kind === undefined && path === undefined ? [] : findFields(condition, node),
      anyNode === undefined ? [] : getOrCreate(clusterResults, anyNode, onAnyNode),
      ...all.map(onNode),
      any === undefined ? [] : anyOf(any.map(onNode)),
      not === undefined ? [] : negate(onNode(not)),
    ]);
  };
  return evaluate;
}

function allOf(results: readonly Result[]): Result {
  if (results.includes("no")) return "no";
  return results.includes("unknown") ? "unknown" : results.flatMap(evidenceOf);
}

function anyOf(results: readonly Result[]): Result {
  if (results.some((result) => typeof result !== "string")) return results.flatMap(evidenceOf);
  return results.includes("unknown") ? "unknown" : "no";
}

function negate(result: Result): Result {
  return result === "unknown" ? result : result === "no" ? [] : "no";
}

function withoutEvidence(result: Result): Result {
  return typeof result === "string" ? result : [];
}

function resultOf(found: readonly Evidence[] | undefined): Result {
  return found === undefined ? "unknown" : found.length === 0 ? "no" : found;
}

function findExtensions(pattern: string, { extensions }: ConditionSubject): Result {
  return resultOf(extensions?.filter((name) => matches(name, pattern)).map((text) => ({ text })));
}

function findFields(condition: Condition, { documents }: ConditionSubject): Result {
  const patterns = condition.path?.split(".") ?? [];
  const found = documents?.flatMap((document) => {
    const kind = typeof document["kind"] === "string" ? document["kind"] : undefined;
    if (condition.kind !== undefined && (kind === undefined || !matches(kind, condition.kind)))
      return [];
    return fieldsAt(document, patterns, condition).map(({ keys, isInList }): Evidence => {
      const text = [kind ?? "", keys.join(".")].join(" ").trim();
      const isIdentified = keys.length > 0 && !isInList && !("name" in document);
      return isIdentified ? { text, field: { kind, keys } } : { text };
    });
  });
  return resultOf(found);
}

interface FieldPath {
  readonly keys: readonly string[];
  readonly isInList: boolean;
}

function fieldsAt(
  field: unknown,
  patterns: readonly string[],
  condition: Condition,
): readonly FieldPath[] {
  const [pattern, ...rest] = patterns;
  if (pattern === undefined || (pattern === "**" && !(field instanceof Object)))
    return isWanted(field, condition) ? [{ keys: [], isInList: false }] : [];
  if (Array.isArray(field)) {
    const paths = field.flatMap((item) => fieldsAt(item, patterns, condition));
    return paths.map(({ keys }) => ({ keys, isInList: true }));
  }
  if (!isFields(field)) return [];
  return Object.keys(field)
    .filter((key) => matches(key, pattern))
    .flatMap((key) =>
      fieldsAt(field[key], pattern === "**" ? patterns : rest, condition).map((path) => ({
        ...path,
        keys: [key, ...path.keys],
      })),
    );
}

/** A key without a value counts as present: Talos passes such an entry of `extraArgs` on. */
function isWanted(field: unknown, condition: Condition): boolean {
  const { value, type } = condition;
  if (value === undefined && type === undefined) return true;
  if (Array.isArray(field)) return field.some((item) => isWanted(item, condition));
  if (type === "integer" && !Number.isInteger(field)) return false;
  const isScalar = ["string", "number", "boolean"].includes(typeof field);
  return isScalar && matches(String(field), value ?? "*");
}

/** `*` matches any text. A regular expression would backtrack on a pattern with many of them. */
function matches(text: string, pattern: string): boolean {
  const [first = "", ...parts] = pattern.split("*");
  const last = parts.pop();
  if (last === undefined) return text === pattern;
  if (!text.startsWith(first)) return false;
  let position = first.length;
  for (const part of parts) {
    const index = text.indexOf(part, position);
    if (index === -1) return false;
    position = index + part.length;
  }
  return text.length - last.length >= position && text.endsWith(last);
}
