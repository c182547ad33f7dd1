import { stripVTControlCharacters } from "node:util";
import { type Message, msg } from "../errors/message";
import { render } from "../errors/render";

/** The first of the names, and how many more there are: `a, b, c and 4 more`. */
export function listed(names: readonly string[], limit = 3): string {
  const shown = names.slice(0, limit).join(", ");
  const rest = names.length - limit;
  return rest > 0 ? `${shown} and ${rest} more` : shown;
}

/** `a`, `a, b`, or `[a,b]`, which is what a shell leaves of an unquoted `["a","b"]`. */
export function splitNames(text: string): string[] {
  const names = text.trim().replace(/^\[(.*)\]$/s, "$1");
  return names.split(",").flatMap((name) => name.trim() || []);
}

/** `1 pod`, `2 pods`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** `namespace/name`. */
export function nameOf(object: { readonly namespace: string; readonly name: string }): string {
  return object.namespace === "" ? object.name : `${object.namespace}/${object.name}`;
}

/** The executable of a command. Arguments may be secret, and some users put them in the first item. */
export function executableOf([first = ""]: readonly string[]): string {
  return /^[\p{L}\p{N}_.:\\/+~-]+/u.exec(first)?.[0] ?? "a program";
}

/** Orders by name, whatever the locale. */
export function byName(left: { readonly name: string }, right: { readonly name: string }): number {
  return left.name < right.name ? -1 : left.name > right.name ? 1 : 0;
}

/** Groups in the order in which their keys first appear. Unlike `Map.groupBy`, it types each group as non-empty. */
export function groupBy<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
): ReadonlyMap<string, readonly [Item, ...Item[]]> {
  return Map.groupBy(items, keyOf) as Map<string, [Item, ...Item[]]>;
}

const ipAddress = /\d{1,3}(?:\.\d{1,3}){3}|(?:[0-9a-f]{0,4}:){2,7}[0-9a-f]{0,4}/gi;

/** For comparing texts about different nodes. */
export function withoutNode(text: string, node: string | undefined): string {
  if (node === undefined) return text;
  return `of a node: ${text.replaceAll(node, "").replaceAll(ipAddress, "")}`;
}

/**
 * Merges reports that differ only in their node's name and address. `textOf` returns the full text of a report. The
 * texts are only compared with each other, so their wording does not matter.
 */
export function mergeByNode<
  Report extends { readonly node?: string | undefined; readonly message: Message },
>(all: readonly Report[], textOf: (report: Report) => Message): readonly Report[] {
  const groups = groupBy(all, (report) => withoutNode(render(textOf(report)), report.node));
  return [...groups.values()].flatMap(([first, ...others]) => {
    const names = [...new Set(others.flatMap(({ node }) => node ?? []))];
    if (names.length === 0) return [first];
    const fullStop = /[^.!?]$/.test(render(first.message)) ? "." : "";
    return [
      {
        ...first,
        message: msg`${first.message}${fullStop} The same applies to ${listed(names, 10)}.`,
      },
    ];
  });
}

/** Formats milliseconds: `40 s`, `3 min 20 s`, `1 h 5 min`. */
export function describeDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return join(`${minutes} min`, seconds % 60, "s");
  return join(`${Math.floor(minutes / 60)} h`, minutes % 60, "min");
}

function join(whole: string, rest: number, unit: string): string {
  return rest === 0 ? whole : `${whole} ${rest} ${unit}`;
}

/** C0, DEL, C1, bidirectional controls, and the Unicode line and paragraph separators. */
const controls = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

/**
 * Makes untrusted text safe for a terminal: control characters are shown as JSON escapes (`\u001b`), so JSON stays
 * valid and keeps its value. The result is a single line, unless `multiline` keeps newlines and tabs.
 */
export function printable(text: string, { multiline = false } = {}): string {
  return (multiline ? text.replaceAll("\r\n", "\n") : text).replace(controls, (control) => {
    if (control === "\n") return multiline ? control : "\\n";
    if (control === "\t") return multiline ? control : " ";
    return `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

/**
 * A copy of JSON data for display, with every string and key made `printable`. Once text is laid out, a newline from
 * a name cannot be distinguished from one of ours, so data from a file passes through this first.
 */
export function printableData<Data>(data: Data): Data {
  if (typeof data === "string") return printable(data) as Data;
  if (Array.isArray(data)) return data.map(printableData) as Data;
  if (typeof data !== "object" || data === null) return data;
  if (Object.getPrototypeOf(data) !== Object.prototype) return data;
  return Object.fromEntries(
    Object.entries(data).map(([key, value]) => [printable(key), printableData(value)]),
  ) as Data;
}

/** For text that may have several lines: only the first starts at the margin, so the others cannot pass for our own. */
export function indentContinuation(text: string): string {
  return text.replace(/\n(?=[^ \n])/g, "\n  ");
}

const maxTextLength = 200;

/** Sanitizes untrusted text: one line of limited length, without control characters. */
export function boundedLine(text: string, maxLength: number): string {
  const line = text
    .slice(0, 4 * maxLength)
    .replace(/[\p{C}\p{Z}]+/gu, " ")
    .trim();
  return line.length <= maxLength ? line : `${line.slice(0, maxLength)}…`;
}

/** Untrusted text on one line, without terminal escape sequences or other control characters. */
export function singleLine(text: string): string {
  return stripVTControlCharacters(text)
    .replace(/[\p{Cc}\p{Zl}\p{Zp}]+ */gu, " ")
    .trim();
}

/** `boundedLine` with room for a name or a clause. */
export function lineOf(text: string): string {
  return boundedLine(text, maxTextLength);
}
