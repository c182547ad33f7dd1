import { createRequire } from "node:module";
import type * as Cel from "@bufbuild/cel";
import { messageOf } from "../errors/message-of";
import { type Fields, isFields } from "../model/fields";

/** The variables available to an expression. */
const roots = ["object", "spec", "status", "metadata"] as const;

/**
 * Type names, as in `type(status.replicas) == int` (cel-spec doc/langdef.md, Values). `google` is the prefix of the
 * timestamp and duration types.
 */
const types = "bool bytes double google int list map null_type string type uint".split(" ");

/** Why an expression is not true for an object. */
export interface Problem {
  /** A predicate, such as `is false`. */
  readonly verdict: string;
  /** The values that the expression has read, and CEL's error, which may quote them. It starts with a colon, or is empty. */
  readonly details: string;
}

type Compiled =
  /** `problemWith` returns undefined if the expression is true. */
  | { readonly kind: "expression"; readonly problemWith: (object: Fields) => Problem | undefined }
  /** `reason` is a clause without a full stop. */
  | { readonly kind: "invalid"; readonly reason: string };

/** Compiles an expression over `object`, `spec`, `status` and `metadata`. */
export function compileExpression(text: string): Compiled {
  // Loaded lazily, since most stacks have no expressions.
  const cel = createRequire(__filename)("@bufbuild/cel") as typeof Cel;
  const { celEnv, isCelError, parse, plan } = cel;
  let evaluate: (bindings: Record<string, Cel.CelInput>) => Cel.CelResult;
  let names: Names;
  try {
    const parsed = parse(text);
    names = namesIn(parsed);
    evaluate = plan(celEnv(), parsed);
  } catch (error) {
    const message = messageOf(error);
    return {
      kind: "invalid",
      reason: `is not valid CEL: ${message.replace(/^<input>:(\d+):(\d+)/, "line $1, column $2")}`,
    };
  }
  const [unknownName] = names.unbound;
  if (unknownName !== undefined)
    return {
      kind: "invalid",
      reason: `uses the unknown variable "${unknownName}" (available: ${roots.join(", ")})`,
    };
  const problemWith = (object: Fields): Problem | undefined => {
    const result = evaluate(bindingsOf(object));
    if (result === true) return undefined;
    const found = describeValues(names.paths, object);
    if (isCelError(result))
      return { verdict: "cannot be evaluated", details: `: ${result.message}${found}` };
    return { verdict: result === false ? "is false" : "does not return a boolean", details: found };
  };
  return { kind: "expression", problemWith };
}

/** Integral numbers become CEL integers, as they do in Kubernetes. */
function toCel(value: unknown): Cel.CelInput {
  if (Array.isArray(value)) return value.map(toCel);
  if (isFields(value))
    return new Map(Object.entries(value).map(([key, each]) => [key, toCel(each)] as const));
  if (typeof value === "number") return Number.isSafeInteger(value) ? BigInt(value) : value;
  return typeof value === "string" || typeof value === "boolean" ? value : null;
}

function bindingsOf(object: Fields): Record<string, Cel.CelInput> {
  const parts = roots.map((root) => [
    root,
    toCel(root === "object" ? object : (object[root] ?? {})),
  ]);
  return Object.fromEntries(parts) as Record<string, Cel.CelInput>;
}

interface Names {
  /** Field paths, such as `["status", "ceph", "health"]`. */
  readonly paths: readonly (readonly string[])[];
  /** Identifiers that are not a root variable, a type or a macro's variable. */
  readonly unbound: readonly string[];
}

/** Collects the identifiers and field paths of a syntax tree (cel-spec proto/cel/expr/syntax.proto). */
function namesIn(tree: unknown): Names {
  const paths: (readonly string[])[] = [];
  const used = new Set<string>();
  const bound = new Set<string>([...roots, ...types]);
  const visit = (node: unknown): void => {
    if (Array.isArray(node)) {
      for (const each of node) visit(each);
      return;
    }
    if (!isFields(node)) return;
    const path = pathOf(node);
    if (path !== undefined) {
      used.add(path[0] ?? "");
      paths.push(path);
      return;
    }
    for (const name of ["iterVar", "iterVar2", "accuVar"]) {
      const variable = node[name];
      if (typeof variable === "string" && variable !== "") bound.add(variable);
    }
    for (const each of Object.values(node)) visit(each);
  };
  visit(tree);
  return {
    paths: paths.filter(
      ([root = "", ...rest]) => rest.length > 0 && roots.some((each) => each === root),
    ),
    unbound: [...used].filter((name) => !bound.has(name)),
  };
}

/** The path of an identifier or a chain of field selections; undefined for any other node. */
function pathOf(node: Fields): readonly string[] | undefined {
  const { case: kind, value } = node;
  if (!isFields(value)) return undefined;
  if (kind === "identExpr") return [String(value["name"])];
  if (kind !== "selectExpr") return undefined;
  const operand = isFields(value["operand"]) ? value["operand"]["exprKind"] : undefined;
  const before = isFields(operand) ? pathOf(operand) : undefined;
  return before && [...before, String(value["field"])];
}

const maxValues = 4;
const maxValueLength = 80;

/** The values of the fields that the expression reads: `: status.ceph.health is "HEALTH_WARN"`. */
function describeValues(paths: Names["paths"], object: Fields): string {
  const texts = new Set(paths.map((path) => `${path.join(".")} is ${textAt(path, object)}`));
  const summary = [...texts].slice(0, maxValues).join(", ");
  return summary === "" ? "" : `: ${summary}`;
}

function textAt([root = "", ...rest]: readonly string[], object: Fields): string {
  const start: unknown = root === "object" ? object : object[root];
  const found = rest.reduce<unknown>(
    (value, key) => (isFields(value) ? value[key] : undefined),
    start,
  );
  if (found === undefined) return "missing";
  const text = JSON.stringify(found);
  return text.length <= maxValueLength ? text : `${text.slice(0, maxValueLength)}…`;
}
