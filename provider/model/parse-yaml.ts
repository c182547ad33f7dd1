import {
  type Document,
  isCollection,
  isMap,
  isPair,
  isScalar,
  LineCounter,
  type Node,
  parseAllDocuments,
  parseDocument,
  YAMLParseError,
} from "yaml";
import { invisibleInYaml, invisibleInYamlSyntax } from "./invisible-characters";

/**
 * This module parses YAML in linear time. By default the library compares each key with all earlier ones, and quotes the
 * whole line for each error (yaml 2.9.1, compose/util-map-includes.js and errors.js), which takes hours on large input.
 */
interface YamlSchema {
  /**
   * `failsafe` interprets no scalar, so that `1.10` stays `1.10`. Default: `core`, or what the text's `%YAML`
   * names.
   */
  readonly schema?: "core" | "failsafe";
  /** Whether the key `<<` merges mappings, as in YAML 1.1. */
  readonly merge?: boolean;
}

/** The first document, with its errors. A second document is an error. */
export function yamlDocument(text: string, schema: YamlSchema = {}): Document.Parsed {
  const lineCounter = new LineCounter();
  const options = { ...schema, ...linear, lineCounter, logLevel: "error" } as const;
  return checked(parseDocument(text, options), lineCounter);
}

/** All documents, with their errors. */
export function yamlDocuments(text: string, schema: YamlSchema = {}): Document.Parsed[] {
  const lineCounter = new LineCounter();
  const options = { ...schema, ...linear, lineCounter, logLevel: "silent" } as const;
  const documents = Array.from(parseAllDocuments(text, options));
  return documents.map((document) => checked(document, lineCounter));
}

/** The value of the only document. Throws the parser's first error, which does not quote the text. */
export function yamlValue(text: string, schema: YamlSchema = {}): unknown {
  const document = yamlDocument(text, schema);
  const [error] = document.errors;
  if (error !== undefined) throw error;
  return document.toJS();
}

const linear = { prettyErrors: false, uniqueKeys: false } as const;

/** Adds an error for a duplicate key, and the position of the first error. */
function checked(document: Document.Parsed, lines: LineCounter): Document.Parsed {
  const duplicate = duplicateKey(document.contents);
  if (duplicate !== undefined) {
    const [start, end] = duplicate.range ?? [0, 0];
    const text = "Map keys must be unique";
    document.errors.push(new YAMLParseError([start, end], "DUPLICATE_KEY", text));
  }
  const [first] = document.errors;
  if (first !== undefined) {
    first.linePos = [lines.linePos(first.pos[0]), lines.linePos(first.pos[1])];
  }
  return document;
}

/** The first duplicate key of any map. Keys that are lists or maps are not compared. */
function duplicateKey(node: Node | null): Node | undefined {
  if (!isCollection(node)) return undefined;
  const keys = new Set<unknown>();
  const isKeyed = isMap(node);
  for (const item of node.items) {
    const key = isPair(item) ? (item.key as Node | null) : undefined;
    if (isKeyed && isScalar(key)) {
      if (keys.has(key.value)) return key;
      keys.add(key.value);
    }
    const found = isPair(item)
      ? (duplicateKey(item.key as Node | null) ?? duplicateKey(item.value as Node | null))
      : duplicateKey(item as Node | null);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** `problem` is a clause without subject or full stop. It never quotes the text, which may be secret. */
export type FromYaml<T> =
  | { readonly kind: "value"; readonly value: T }
  | { readonly kind: "problem"; readonly problem: string };

/** Maximum length of a user-written file, in characters. Parsing much more takes minutes. */
export const maxFileLength = 250_000;

/** Maximum length of a response from a cluster, in characters. CRDs can have a few million. */
export const maxResponseLength = 8_000_000;

/** Parses YAML with the given function. Anything that it throws becomes a problem. */
export function fromYaml<T>(
  text: string,
  maxLength: number,
  read: (text: string) => T,
): FromYaml<T> {
  if (text.length > maxLength) return problem(`is longer than ${maxLength} characters`);
  if (isTooDeep(text)) return problem("is nested too deeply");
  try {
    return { kind: "value", value: read(text) };
  } catch (error) {
    return problem(unreadableYaml(text, error instanceof YAMLParseError ? error : undefined));
  }
}

/** Describes a parse error without quoting the text: `is not readable YAML: line 3 is indented with a tab`. */
export function unreadableYaml(
  text: string,
  error: Pick<YAMLParseError, "code" | "linePos"> | undefined,
): string {
  const what = "is not readable YAML";
  const fence = /^\s*```/.exec(text) ?? /\n```[ \t\r\n]*$/.exec(text);
  if (fence !== null) return `${what}: remove the lines with \`\`\`, which were copied along`;
  const misplaced = invisibleInYamlSyntax(text);
  if (misplaced !== undefined) return `${what}: ${misplaced}`;
  if (text.includes("\r") && !text.includes("\n"))
    return `${what}: its lines end with a carriage return alone: save it with LF line endings`;
  const [start] = error?.linePos ?? [];
  if (error === undefined || start === undefined) return what;
  const line = `line ${start.line}`;
  if (error.code === "TAB_AS_INDENT") return `${what}: ${line} is indented with a tab: use spaces`;
  const code = error.code.toLowerCase().replaceAll("_", " ");
  const invisible = invisibleInYaml(text);
  return `${what}: ${line}, column ${start.col} (${code})${invisible === undefined ? "" : `; ${invisible}`}`;
}

/** Rejects circular values, which aliases can create. For use within `fromYaml`. */
export function rejectCircular<T>(value: T): T {
  if (isDeeperThan(maxYamlDepth, value)) throw new Error("circular value");
  return value;
}

function problem(text: string): FromYaml<never> {
  return { kind: "problem", problem: text };
}

/**
 * Maximum nesting depth: more than any real document, less than the stack allows. Near the stack limit V8 aborts the
 * process instead of throwing (Node 20, "RegExpCompiler Allocation failed").
 */
export const maxYamlDepth = 400;

/** Whether a YAML text may be nested too deeply to parse. It never underestimates the depth. */
export function isTooDeep(text: string): boolean {
  // The start columns of the open block-style levels.
  const columns: number[] = [];
  let brackets = 0;
  let lineStart = 0;
  let isLeading = true;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === "\n") {
      lineStart = at + 1;
      isLeading = true;
    } else if (isLeading && !isBlank(character)) {
      openLevel(columns, at - lineStart);
      isLeading = isIndicator(character) && isBlank(text[at + 1]);
    }
    if (character === "[" || character === "{") brackets += 1;
    if (character === "]" || character === "}") brackets = Math.max(0, brackets - 1);
    if (columns.length + brackets > maxYamlDepth) return true;
  }
  return false;
}

/** Closes the levels at or to the right of this column, and opens a new one. */
function openLevel(columns: number[], column: number): void {
  while ((columns.at(-1) ?? -1) >= column) columns.pop();
  columns.push(column);
}

/** A sequence entry, complex key or value indicator, after which another level can start on the same line. */
function isIndicator(character: string | undefined): boolean {
  return character === "-" || character === "?" || character === ":";
}

function isBlank(character: string | undefined): boolean {
  return character === " " || character === "\t" || character === "\r";
}

/** Whether a value is nested more deeply than `levels`, as circular ones are. Iterative, to avoid a stack overflow. */
export function isDeeperThan(levels: number, value: unknown): boolean {
  let level = new Set([value].filter(isContainer));
  for (let depth = 1; level.size > 0; depth += 1) {
    if (depth > levels) return true;
    level = new Set([...level].flatMap((each) => Object.values(each).filter(isContainer)));
  }
  return false;
}

function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
