import { isAlias, isMap, isScalar, isSeq, Scalar, type Node } from "yaml";
import { fromYaml, maxFileLength, unreadableYaml, yamlDocuments } from "../../model/parse-yaml";
import { hasUnwritableCharacters, resolvePlainScalar } from "./go-yaml";
import { closestName, nameOfKey } from "../validation-error";

/** A parsed schematic before its fields are validated. */
export type Tree =
  /** Always a string: a quoted or block scalar, or a string in an object. */
  | { readonly kind: "text"; readonly text: string }
  /** A plain scalar, whose type depends on the field. */
  | { readonly kind: "plain"; readonly text: string }
  | { readonly kind: "list"; readonly items: readonly Tree[] }
  | { readonly kind: "map"; readonly entries: readonly TreeEntry[] };

export interface TreeEntry {
  readonly key: string;
  /** False for a plain key, which YAML may resolve to a number or a boolean. */
  readonly isQuoted: boolean;
  readonly value: Tree;
}

const maxDepth = 32;

const tagProblem = "uses a YAML tag (!name): remove it";

class Unreadable extends Error {}

/** Parses YAML text or an object into a tree. Returns the reason as a string if that fails. */
export function readTree(value: unknown): Tree | string {
  try {
    return typeof value === "string" ? treeOfText(value) : treeOfObject(value, 0);
  } catch (error) {
    if (error instanceof Unreadable) return error.message;
    throw error;
  }
}

function treeOfText(text: string): Tree {
  if (/[^\P{Cc}\t\r\n]|\r(?!\n)/u.test(text)) throw new Unreadable("contains a control character");
  const read = fromYaml(text, maxFileLength, (yaml) => yamlDocuments(yaml, { schema: "failsafe" }));
  if (read.kind === "problem") throw new Unreadable(read.problem);
  const documents = read.value;
  const [document, second] = documents;
  const error = documents.flatMap(({ errors }) => errors)[0];
  if (error !== undefined) throw new Unreadable(unreadableYaml(text, error));
  if (document?.contents == null) throw new Unreadable("is empty");
  if (second !== undefined) throw new Unreadable("contains more than one YAML document");
  return treeOfNode(document.contents, 0);
}

function treeOfNode(node: Node | null, depth: number): Tree {
  if (depth > maxDepth) throw new Unreadable("is nested too deeply");
  if (node === null) return { kind: "plain", text: "" };
  if (isAlias(node) || node.anchor !== undefined) {
    throw new Unreadable("uses an anchor or alias (&name, *name): write the value out");
  }
  if (isScalar(node)) return treeOfScalar(node);
  if (node.tag !== undefined) throw new Unreadable(tagProblem);
  if (isSeq<Node | null>(node)) {
    return { kind: "list", items: node.items.map((item) => treeOfNode(item, depth + 1)) };
  }
  if (!isMap<Node, Node | null>(node))
    throw new Unreadable("has something that is not a YAML value");
  return {
    kind: "map",
    entries: node.items.map(({ key, value }) => ({
      ...treeOfKey(key),
      value: treeOfNode(value, depth + 1),
    })),
  };
}

function treeOfKey(key: Node): Pick<TreeEntry, "key" | "isQuoted"> {
  if (!isScalar(key)) throw new Unreadable("has a key that is not text");
  const tree = treeOfScalar(key);
  return { key: tree.text, isQuoted: tree.kind === "text" };
}

function treeOfScalar({ tag, type, value }: Scalar): Tree & { kind: "text" | "plain" } {
  if (tag !== undefined && tag !== "tag:yaml.org,2002:str") throw new Unreadable(tagProblem);
  const isPlain = type === Scalar.PLAIN && tag === undefined;
  return { kind: isPlain ? "plain" : "text", text: typeof value === "string" ? value : "" };
}

function treeOfObject(value: unknown, depth: number): Tree {
  if (depth > maxDepth) throw new Unreadable("is nested too deeply");
  if (value === null) return { kind: "plain", text: "null" };
  if (typeof value === "string") return { kind: "text", text: value };
  if (typeof value === "number" || typeof value === "boolean") {
    return { kind: "plain", text: String(value) };
  }
  if (Array.isArray(value)) {
    return { kind: "list", items: value.map((item: unknown) => treeOfObject(item, depth + 1)) };
  }
  if (typeof value !== "object") throw new Unreadable("must be YAML text or an object");
  const entries = Object.entries(value).filter(([, part]) => part !== undefined);
  return {
    kind: "map",
    entries: entries.map(([key, part]: [string, unknown]) => ({
      key,
      isQuoted: true,
      value: treeOfObject(part, depth + 1),
    })),
  };
}

/** A field of a schematic. An absent or invalid field reads as empty, and errors are reported. */
export interface Field {
  readonly tree: Tree | undefined;
  report(problem: string): void;
  text(): string;
  boolean(): boolean;
  /** An integer from 0 to `largest`. */
  integer(largest: bigint): bigint;
  list<Item>(read: (item: Field) => Item): Item[];
  /** Returns an accessor for the subfields, and reports any that are not in `names`. */
  group(names: readonly string[]): (name: string) => Field;
}

/** YAML 1.1 booleans that a boolean field still accepts, quoted or not. */
const booleanWords = new Map<string, boolean>([
  ...["y", "Y", "yes", "on"].map((word) => [word, true] as const),
  ...["n", "N", "no", "off"].map((word) => [word, false] as const),
]);

/** A field with its path, such as `customization.meta[0].key`; the root has the empty path. */
export function openField(
  tree: Tree | undefined,
  path: string,
  onError: (problem: string) => void,
): Field {
  const report = (problem: string): void => {
    onError(path === "" ? problem : `${path} ${problem}`);
  };
  const present = isNull(tree) ? undefined : tree;
  const field: Field = {
    tree: present,
    report,
    text: () => textIn(present, report),
    boolean: () => readBoolean(present, report),
    integer: (largest) => readInteger(present, largest, report),
    list: (read) => {
      if (present === undefined) return [];
      if (present.kind !== "list") report("must be a list");
      // Go's decoder leaves out items that are null.
      const items = present.kind === "list" ? present.items.filter((item) => !isNull(item)) : [];
      return items.map((item, index) => read(openField(item, `${path}[${index}]`, onError)));
    },
    group: (names) => {
      const entries = entriesIn(present, { names, path, report, onError });
      return (name) => openField(entries.get(name), joined(path, name), onError);
    },
  };
  return field;
}

function isNull(tree: Tree | undefined): boolean {
  return tree?.kind === "plain" && resolvePlainScalar(tree.text).kind === "null";
}

function joined(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}

function textIn(tree: Tree | undefined, report: Field["report"]): string {
  if (tree === undefined) return "";
  if (tree.kind !== "text" && tree.kind !== "plain") {
    report("must be text");
    return "";
  }
  if (!hasUnwritableCharacters(tree.text)) return tree.text;
  report("has a character that YAML does not allow (a byte order mark or a Unicode line end)");
  return "";
}

function readBoolean(tree: Tree | undefined, report: Field["report"]): boolean {
  if (tree === undefined) return false;
  if (tree.kind === "text" || tree.kind === "plain") {
    const meaning = tree.kind === "plain" ? resolvePlainScalar(tree.text) : undefined;
    const value = meaning?.kind === "boolean" ? meaning.value : booleanWords.get(tree.text);
    if (value !== undefined) return value;
  }
  report("must be true or false");
  return false;
}

function readInteger(tree: Tree | undefined, largest: bigint, report: Field["report"]): bigint {
  if (tree === undefined) return 0n;
  const meaning = tree.kind === "plain" ? resolvePlainScalar(tree.text) : undefined;
  if (meaning?.kind === "integer" && meaning.value >= 0n && meaning.value <= largest) {
    return meaning.value;
  }
  report(`must be a whole number from 0 to ${String(largest)}, unquoted`);
  return 0n;
}

interface Group {
  readonly names: readonly string[];
  readonly path: string;
  readonly report: Field["report"];
  readonly onError: (problem: string) => void;
}

function entriesIn(tree: Tree | undefined, group: Group): Map<string, Tree> {
  if (tree === undefined) return new Map();
  if (tree.kind !== "map") {
    group.report(
      group.path === ""
        ? "must be a map with fields such as customization"
        : "must be a map of fields",
    );
    return new Map();
  }
  for (const { key } of tree.entries) {
    if (!group.names.includes(key)) group.onError(unknownField(key, group));
  }
  return new Map(tree.entries.map(({ key, value }) => [key, value]));
}

function unknownField(key: string, { names, path }: Group): string {
  const suggestion = closestName(key, names);
  const hint =
    suggestion === undefined
      ? `; the known fields are ${names.join(", ")}`
      : `; did you mean ${suggestion}?`;
  return `${joined(path, nameOfKey(key))} is an unknown field${hint}`;
}
