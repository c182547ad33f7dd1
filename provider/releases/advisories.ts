import { type Fields, isFields } from "../model/fields";
import type { Role } from "../model/node";
import type { Finding, Hop } from "../model/plan";
import type { Advisory, Condition } from "../model/releases";
import { listed } from "../model/texts";
import { isBetween } from "./matrix";

/** What conditions can ask about a node. A field is undefined if it is not known. */
export interface AdvisoryNode {
  readonly name: string;
  readonly role: Role;
  readonly extensions: readonly string[] | undefined;
  /** The documents of its machine configuration, which are secret. */
  readonly documents: readonly Fields[] | undefined;
}

/** An advisory that applies to a plan. It holds no configuration values. */
export interface AdvisoryMatch {
  readonly advisory: Advisory;
  /** Sorted. */
  readonly nodes: readonly string[];
  /** The configuration paths and extensions that met the condition, sorted. */
  readonly evidence: readonly string[];
  /** False if the condition could be decided for none of the nodes. */
  readonly isCertain: boolean;
}

/** The advisories that apply, or may apply, to these hops of these nodes, in the order given. */
export function matchAdvisories(
  advisories: readonly Advisory[],
  hops: readonly Pick<Hop, "changes">[],
  nodes: readonly AdvisoryNode[],
): readonly AdvisoryMatch[] {
  const changes = hops.flatMap((hop) => hop.changes);
  return advisories.flatMap((advisory) => {
    const isKubernetes = advisory.component === "kubernetes";
    const covered = changes.filter(
      ({ kind, from, to }) =>
        (kind === "upgrade-kubernetes") === isKubernetes && isBetween(advisory, from, to),
    );
    if (covered.length === 0) return [];
    const names = new Set(covered.flatMap((change) => ("node" in change ? change.node : [])));
    const results = nodes
      .filter(({ name }) => isKubernetes || names.has(name))
      .map((node) => ({ name: node.name, result: evaluate(advisory.when ?? {}, node) }))
      .filter(({ result }) => result !== "no");
    if (results.length === 0) return [];
    const certain = results.filter(({ result }) => result !== "unknown");
    const isCertain = certain.length > 0;
    return {
      advisory,
      nodes: (isCertain ? certain : results).map(({ name }) => name).sort(),
      evidence: [...new Set(results.flatMap(({ result }) => evidenceOf(result)))].sort(),
      isCertain,
    };
  });
}

/** One finding for all nodes. */
export function advisoryFinding({ advisory, nodes, evidence, isCertain }: AdvisoryMatch): Finding {
  const { code, severity, message, remedy, source, when } = advisory;
  const where = listed(nodes, 10);
  const details = !isCertain
    ? ` The machine configuration of ${where} could not be checked for this.`
    : evidence.length > 0
      ? ` Found on ${where}: ${listed(evidence, 10)}.`
      : when === undefined
        ? ""
        : ` This affects ${where}.`;
  return {
    code,
    severity,
    node: undefined,
    message: `${message}${details}`,
    remedy: `${remedy} See ${source}`,
  };
}

/** A condition that holds gives its evidence. */
type Result = readonly string[] | "no" | "unknown";

function evidenceOf(result: Result): readonly string[] {
  return typeof result === "string" ? [] : result;
}

function evaluate(condition: Condition, node: AdvisoryNode): Result {
  const { role, extension, kind, path, all = [], any, not } = condition;
  if (role !== undefined && role !== node.role) return "no";
  const inNode = (each: Condition): Result => evaluate(each, node);
  const results = [
    ...(extension === undefined ? [] : [findExtensions(extension, node)]),
    ...(kind === undefined && path === undefined ? [] : [findFields(condition, node)]),
    ...all.map(inNode),
    ...(any === undefined ? [] : [anyOf(any.map(inNode))]),
    ...(not === undefined ? [] : [negate(inNode(not))]),
  ];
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

function resultOf(found: readonly string[] | undefined): Result {
  return found === undefined ? "unknown" : found.length === 0 ? "no" : found;
}

function findExtensions(pattern: string, { extensions }: AdvisoryNode): Result {
  return resultOf(extensions?.filter((name) => matches(name, pattern)));
}

function findFields({ kind, path, value }: Condition, node: AdvisoryNode): Result {
  const found = node.documents?.flatMap((document) => {
    const own = typeof document["kind"] === "string" ? document["kind"] : undefined;
    if (kind !== undefined && (own === undefined || !matches(own, kind))) return [];
    const paths = pathsIn(document, path?.split(".") ?? [], value);
    return paths.map((keys) => [own ?? "", keys.join(".")].join(" ").trim());
  });
  return resultOf(found);
}

/** The keys that lead to each matching field. A field that is null counts as absent. */
function pathsIn(
  field: unknown,
  patterns: readonly string[],
  value: string | undefined,
): readonly (readonly string[])[] {
  if (Array.isArray(field)) return field.flatMap((item) => pathsIn(item, patterns, value));
  const [pattern, ...rest] = patterns;
  if (pattern === undefined) {
    if (value === undefined) return field === null ? [] : [[]];
    const isScalar = ["string", "number", "boolean"].includes(typeof field);
    return isScalar && matches(String(field), value) ? [[]] : [];
  }
  if (!isFields(field)) return [];
  return Object.keys(field)
    .filter((key) => matches(key, pattern))
    .flatMap((key) => pathsIn(field[key], rest, value).map((keys) => [key, ...keys]));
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
