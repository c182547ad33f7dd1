/** A value as Go's encoder receives it. */
export type GoValue =
  | { readonly kind: "text"; readonly text: string }
  /** Numbers, booleans and null, which are written verbatim. */
  | { readonly kind: "verbatim"; readonly text: string }
  | { readonly kind: "list"; readonly items: readonly GoValue[] }
  | { readonly kind: "map"; readonly entries: readonly (readonly [string, GoValue])[] };

/** The position of a value: the column of its block, and whether that block is a list item. */
interface Position {
  readonly column: number;
  readonly isItem: boolean;
}

/**
 * Encodes a document like `yaml.Marshal` of go.yaml.in/yaml v3 and v4: four-space indentation, indented list items, and
 * an item's first key on the line of its dash. Ends with a newline.
 */
export function goYaml(map: GoValue & { readonly kind: "map" }): string {
  return `${block(map, 0)}\n`;
}

function block(value: GoValue & { readonly kind: "list" | "map" }, column: number): string {
  const lines =
    value.kind === "list"
      ? value.items.map((item) => `- ${inItem(item, column)}`)
      : value.entries.map(([key, part]) => `${goScalar(key, 0)}:${afterKey(part, column)}`);
  return lines.join(`\n${" ".repeat(column)}`);
}

function afterKey(value: GoValue, column: number): string {
  const inner = deeper({ column, isItem: false });
  if (value.kind === "text") return ` ${goScalar(value.text, inner)}`;
  if (value.kind === "verbatim") return ` ${value.text}`;
  return isEmpty(value) ? ` ${emptyText(value)}` : `\n${" ".repeat(inner)}${block(value, inner)}`;
}

function inItem(value: GoValue, column: number): string {
  const inner = deeper({ column, isItem: true });
  if (value.kind === "text") return goScalar(value.text, inner);
  if (value.kind === "verbatim") return value.text;
  return isEmpty(value) ? emptyText(value) : block(value, inner);
}

function deeper({ column, isItem }: Position): number {
  return isItem ? column + 2 : 4 * Math.floor((column + 4) / 4);
}

function isEmpty(value: GoValue & { readonly kind: "list" | "map" }): boolean {
  return (value.kind === "list" ? value.items : value.entries).length === 0;
}

function emptyText({ kind }: { readonly kind: "list" | "map" }): string {
  return kind === "list" ? "[]" : "{}";
}

/** YAML 1.1 booleans and base-60 numbers, which Go still quotes for older parsers. */
const oldBooleans = /^(?:y|Y|yes|Yes|YES|on|On|ON|n|N|no|No|NO|off|Off|OFF)$/;
const base60 = /^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/;

/**
 * Encodes a string like Go's YAML (go.yaml.in/yaml v3 and v4: `stringv`, `analyzeScalar`): plain if possible,
 * double-quoted if it would resolve to another type, single-quoted if only its syntax requires quotes, and as a literal
 * block if it has several lines. `indentation` is the number of spaces for block lines. Lines are never folded.
 */
export function goScalar(text: string, indentation: number): string {
  if (text.includes("\n")) {
    return isBlockAllowed(text) ? literalBlock(text, indentation) : doubleQuoted(text);
  }
  if (resolvePlainScalar(text).kind !== "text" || oldBooleans.test(text) || base60.test(text)) {
    return doubleQuoted(text);
  }
  if (hasSpecialCharacters(text) || text.includes("\t")) return doubleQuoted(text);
  return isPlainAllowed(text) ? text : `'${text.replaceAll("'", "''")}'`;
}

/** Characters that do not survive a round trip through Go's YAML: byte order marks and Unicode line separators. */
export function hasUnwritableCharacters(text: string): boolean {
  return /[\u0085\u2028\u2029\uFEFF]|\p{Surrogate}/u.test(text);
}

function isPlainAllowed(text: string): boolean {
  if (text.startsWith(" ") || text.endsWith(" ")) return false;
  if (text.startsWith("---") || text.startsWith("...")) return false;
  if (/^[#,[\]{}&*!|>'"%@`]/.test(text) || /^[?:-](?: |$)/.test(text)) return false;
  return !/:(?: |$)/.test(text) && !/ #/.test(text);
}

/** Characters that Go's YAML always escapes: control characters, and everything above U+FFFD. */
function hasSpecialCharacters(text: string): boolean {
  return /[^\t\n\x20-\x7E\u00A0-\uD7FF\uE000-\uFFFD]/u.test(text);
}

function isBlockAllowed(text: string): boolean {
  const hasContent = /\S/.test(text);
  return hasContent && !text.endsWith(" ") && !text.includes(" \n") && !hasSpecialCharacters(text);
}

function literalBlock(text: string, indentation: number): string {
  const startsWithSpace = text.startsWith(" ") ? "4" : "";
  const chomping = text.endsWith("\n") ? (/(?:^|\n)\n$/.test(text) ? "+" : "") : "-";
  const lines = (text.endsWith("\n") ? text.slice(0, -1) : text).split("\n");
  const indented = lines.map((line) => (line === "" ? "" : " ".repeat(indentation) + line));
  return [`|${startsWithSpace}${chomping}`, ...indented].join("\n");
}

const escapes: Readonly<Record<string, string>> = {
  "\0": "0",
  "\x07": "a",
  "\b": "b",
  "\t": "t",
  "\n": "n",
  "\v": "v",
  "\f": "f",
  "\r": "r",
  "\x1B": "e",
  '"': '"',
  "\\": "\\",
};

function doubleQuoted(text: string): string {
  return `"${text.replace(/[^\x20\x21\x23-\x5B\x5D-\x7E\u00A0-\uD7FF\uE000-\uFFFD]/gu, escapeOf)}"`;
}

function escapeOf(character: string): string {
  const known = escapes[character];
  if (known !== undefined) return `\\${known}`;
  const code = character.codePointAt(0) ?? 0;
  const digits = code.toString(16).toUpperCase();
  if (code <= 0xff) return `\\x${digits.padStart(2, "0")}`;
  return code <= 0xffff ? `\\u${digits.padStart(4, "0")}` : `\\U${digits.padStart(8, "0")}`;
}

/** The type that Go's YAML resolves a plain scalar to (go.yaml.in/yaml v3 and v4, `resolve`). */
type Resolved =
  | { readonly kind: "null" | "timestamp" | "merge" | "text" }
  | { readonly kind: "boolean"; readonly value: boolean }
  | { readonly kind: "integer"; readonly value: bigint }
  | { readonly kind: "float"; readonly value: number };

const words = new Map<string, Resolved>([
  ...["", "~", "null", "Null", "NULL"].map((word) => [word, { kind: "null" }] as const),
  ...["true", "True", "TRUE"].map((word) => [word, { kind: "boolean", value: true }] as const),
  ...["false", "False", "FALSE"].map((word) => [word, { kind: "boolean", value: false }] as const),
  ...[".nan", ".NaN", ".NAN"].map((word) => [word, { kind: "float", value: NaN }] as const),
  ...[".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"].map(
    (word) => [word, { kind: "float", value: Infinity }] as const,
  ),
  ...["-.inf", "-.Inf", "-.INF"].map(
    (word) => [word, { kind: "float", value: -Infinity }] as const,
  ),
  ...["-0", "-0.0"].map((word) => [word, { kind: "float", value: -0 }] as const),
  ["<<", { kind: "merge" }],
]);

const floatPattern = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;
const integerPattern =
  /^(?<sign>[-+]?)(?:(?<decimal>0|[1-9]\d*)|0[xX](?<hex>[0-9a-fA-F]+)|0[oO]?(?<octal>[0-7]+)|0[bB](?<binary>[01]+))$/;
const smallest = -(2n ** 63n);
const largest = 2n ** 64n - 1n;

export function resolvePlainScalar(text: string): Resolved {
  const word = words.get(text);
  if (word !== undefined) return word;
  if (text.startsWith(".")) return resolveFloat(text) ?? { kind: "text" };
  if (!/^[-+0-9]/.test(text)) return { kind: "text" };
  if (isTimestamp(text)) return { kind: "timestamp" };
  const digits = text.replaceAll("_", "");
  return resolveInteger(digits) ?? resolveFloat(digits) ?? { kind: "text" };
}

function resolveFloat(text: string): Resolved | undefined {
  const value = Number(text);
  // Go refuses a number that is too large for a float.
  if (!floatPattern.test(text) || !Number.isFinite(value)) return undefined;
  return { kind: "float", value };
}

function resolveInteger(text: string): Resolved | undefined {
  const parts = integerPattern.exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { sign = "", decimal, hex, octal, binary } = parts;
  const size = BigInt(
    decimal ??
      (hex === undefined ? (octal === undefined ? `0b${binary ?? ""}` : `0o${octal}`) : `0x${hex}`),
  );
  const value = sign === "-" ? -size : size;
  // Above the largest signed integer Go parses an unsigned one, which must have no sign.
  const isReadable = sign === "" ? value <= largest : value >= smallest && value < 2n ** 63n;
  return isReadable ? { kind: "integer", value } : undefined;
}

const timestampPattern =
  /^(?<year>\d{4})-(?<month>\d{1,2})-(?<day>\d{1,2})(?:(?:[Tt](?<time>[\d:.,]+)(?:Z|[-+](?<zone>\d\d:\d\d)))| (?<bare>[\d:.,]+))?$/;
const timePattern = /^(?<hour>\d{1,2}):(?<minute>\d{1,2}):(?<second>\d{1,2})(?:[.,]\d+)?$/;

/** The four forms of `parseTimestamp`: a date, or a date with a time and its zone, or with a space and a time. */
function isTimestamp(text: string): boolean {
  const parts = timestampPattern.exec(text)?.groups;
  if (parts === undefined) return false;
  const [year, month, day] = [Number(parts.year), Number(parts.month), Number(parts.day)];
  if (month < 1 || month > 12 || day < 1 || day > daysOf(year, month)) return false;
  const time = parts.time ?? parts.bare;
  return (time === undefined || isTime(time)) && isZone(parts.zone);
}

function isTime(text: string): boolean {
  const parts = timePattern.exec(text)?.groups;
  if (parts === undefined) return false;
  return Number(parts.hour) < 24 && Number(parts.minute) < 60 && Number(parts.second) < 60;
}

function isZone(zone: string | undefined): boolean {
  if (zone === undefined) return true;
  const [hours, minutes] = zone.split(":").map(Number);
  return (hours ?? 99) <= 24 && (minutes ?? 99) < 60;
}

function daysOf(year: number, month: number): number {
  const isLeap = (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0;
  return [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][month - 1] ?? 0;
}

/** `strconv.FormatFloat(value, 'g', -1, 64)`: the shortest digits, with an exponent below 1e-4 and from 1e+06 on. */
export function goFloat(value: number): string {
  if (Number.isNaN(value)) return ".nan";
  if (!Number.isFinite(value)) return value > 0 ? ".inf" : "-.inf";
  if (Object.is(value, -0)) return "-0";
  const [digits = "", exponentText = "0"] = value.toExponential().split("e");
  const exponent = Number(exponentText);
  if (exponent >= -4 && exponent < 6) return String(value);
  const sign = exponent < 0 ? "-" : "+";
  return `${digits}e${sign}${String(Math.abs(exponent)).padStart(2, "0")}`;
}

/**
 * The order of keys in Go's YAML (go.yaml.in/yaml v3 and v4, `keyList.Less`): numbers by size, other characters
 * before letters.
 */
export function compareKeys(left: string, right: string): number {
  if (left === right) return 0;
  return isBefore(Array.from(left), Array.from(right)) ? -1 : 1;
}

function isBefore(left: readonly string[], right: readonly string[]): boolean {
  const index = left.findIndex((character, at) => character !== right[at]);
  const [first, second] = [left[index], right[index]];
  if (first === undefined) return true;
  if (second === undefined) return false;
  const isInNumber = isDigit(left[index - 1]);
  const [isLetter, isOtherLetter] = [isLetterCharacter(first), isLetterCharacter(second)];
  if (isLetter && isOtherLetter) return codeOf(first) < codeOf(second);
  if (isLetter || isOtherLetter) return isInNumber ? isLetter : isOtherLetter;
  return isSmallerNumber(left, right, index);
}

/** Compares the digits from the first difference on. A zero inside a number is weighted by the digits before it. */
function isSmallerNumber(
  left: readonly string[],
  right: readonly string[],
  index: number,
): boolean {
  const isZero = left[index] === "0" || right[index] === "0";
  const lead = isZero && hasNonZeroDigitBefore(left, index) ? "1" : "";
  const [first, second] = [digitsFrom(left, index), digitsFrom(right, index)];
  const [value, other] = [BigInt(`${lead}${first}` || 0), BigInt(`${lead}${second}` || 0)];
  if (value !== other) return value < other;
  if (first.length !== second.length) return first.length < second.length;
  return codeOf(left[index] ?? "") < codeOf(right[index] ?? "");
}

function hasNonZeroDigitBefore(characters: readonly string[], index: number): boolean {
  const before = characters.slice(0, index);
  const start = before.findLastIndex((character) => !isDigit(character)) + 1;
  return before.slice(start).some((character) => character !== "0");
}

function digitsFrom(characters: readonly string[], index: number): string {
  const rest = characters.slice(index);
  const end = rest.findIndex((character) => !isDigit(character));
  return rest.slice(0, end === -1 ? rest.length : end).join("");
}

function isDigit(character: string | undefined): boolean {
  return character !== undefined && /^[0-9]$/.test(character);
}

function isLetterCharacter(character: string): boolean {
  return /^\p{L}$/u.test(character);
}

function codeOf(character: string): number {
  return character.codePointAt(0) ?? 0;
}
