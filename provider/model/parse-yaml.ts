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
 * Reads YAML in linear time. The library itself compares each key with all before it, and quotes the whole line for
 * each error (yaml 2.9.1, compose/util-map-includes.js and errors.js): a long text would take hours.
 */
interface YamlSchema {
  /**
   * `failsafe` interprets no scalar, so that `1.10` stays `1.10`. Default: `core`, or what the text's `%YAML`
   * names.
   */
  readonly schema?: "core" | "failsafe";
}

/** The first document, with its errors. A second one is an error of it. */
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

/** The value of the only document. Throws what the parser has against it; that quotes nothing. */
export function yamlValue(text: string, schema: YamlSchema = {}): unknown {
  const document = yamlDocument(text, schema);
  const [error] = document.errors;
  if (error !== undefined) throw error;
  return document.toJS();
}

const linear = { prettyErrors: false, uniqueKeys: false } as const;

/** The document with an error for a key that stands twice in a map, and with the place of its first error. */
function checked(document: Document.Parsed, lines: LineCounter): Document.Parsed {
  const twice = keyTwice(document.contents);
  if (twice !== undefined) {
    const [start, end] = twice.range ?? [0, 0];
    const text = "Map keys must be unique";
    document.errors.push(new YAMLParseError([start, end], "DUPLICATE_KEY", text));
  }
  const [first] = document.errors;
  if (first !== undefined) {
    first.linePos = [lines.linePos(first.pos[0]), lines.linePos(first.pos[1])];
  }
  return document;
}

/** The first key that an earlier one of the same map equals; keys that are lists or maps are equal to none. */
function keyTwice(node: Node | null): Node | undefined {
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
      ? (keyTwice(item.key as Node | null) ?? keyTwice(item.value as Node | null))
      : keyTwice(item as Node | null);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The problem is a clause without subject and full stop. It quotes nothing, since the text may be secret. */
type FromYaml<T> =
  | { readonly kind: "value"; readonly value: T }
  | { readonly kind: "problem"; readonly problem: string };

/** Longest text that people write by hand, in characters: reading much more of it takes minutes. */
export const longestFile = 250_000;

/** Longest text that comes from a cluster, in characters: definitions of custom resources have a few million. */
export const longestAnswer = 8_000_000;

/** Reads YAML by the given function of the parser. Whatever that throws is a problem. */
export function fromYaml<T>(text: string, longest: number, read: (text: string) => T): FromYaml<T> {
  if (text.length > longest) return problem(`is longer than ${longest} characters`);
  if (isTooDeep(text)) return problem("is nested too deeply");
  try {
    return { kind: "value", value: read(text) };
  } catch (error) {
    return problem(unreadableYaml(text, error instanceof YAMLParseError ? error : undefined));
  }
}

/** Where the parser stumbled: `is not readable YAML: line 3 is indented with a tab`. Quotes nothing. */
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

/** The values of a document, of which none holds itself: aliases can make such. For use within `fromYaml`. */
export function withoutCircles<T>(value: T): T {
  if (isDeeperThan(deepest, value)) throw new Error("a value that holds itself");
  return value;
}

function problem(text: string): FromYaml<never> {
  return { kind: "problem", problem: text };
}

/**
 * The deepest nesting that is read: more than any real document, less than the stack holds. Near the end of the
 * stack V8 ends the process instead of throwing (Node 20, "RegExpCompiler Allocation failed").
 */
export const deepest = 400;

/** Whether a YAML text may be nested too deeply to read. It estimates the depth and never too low. */
export function isTooDeep(text: string): boolean {
  // Columns at which the levels that are open in block style began.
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
    if (columns.length + brackets > deepest) return true;
  }
  return false;
}

/** What stands no further to the left has ended. */
function openLevel(columns: number[], column: number): void {
  while ((columns.at(-1) ?? -1) >= column) columns.pop();
  columns.push(column);
}

/** Of an entry of a list, a complex key or its value: a further level can begin behind it on the same line. */
function isIndicator(character: string | undefined): boolean {
  return character === "-" || character === "?" || character === ":";
}

function isBlank(character: string | undefined): boolean {
  return character === " " || character === "\t" || character === "\r";
}

/** Whether lists and objects are nested more deeply than that, as circles are. Not recursive, to spare the stack. */
export function isDeeperThan(levels: number, value: unknown): boolean {
  let level = new Set([value].filter(isHolder));
  for (let depth = 1; level.size > 0; depth += 1) {
    if (depth > levels) return true;
    level = new Set([...level].flatMap((each) => Object.values(each).filter(isHolder)));
  }
  return false;
}

function isHolder(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
