import { type Role } from "../../model/node";
import { counted } from "../../model/text";

/** Pulumi truncates longer text in previews. Counted in bytes, which is stricter than characters. */
const maxLineBytes = 150;

const ellipsis = "…";

/** Truncates a line that is too long for Pulumi's preview. */
export function fitLine(line: string): string {
  return truncate(line, maxLineBytes);
}

/** A line with the clauses that fit, and the remaining clauses. */
export interface FittedClauses {
  readonly line: string;
  readonly rest: readonly string[];
}

/** Adds as many whole clauses as fit: `Talos 1.12.0 → 1.13.0 (the requested version), ~2 min`. */
export function fitClauses(
  before: string,
  clauses: readonly string[],
  after: string,
): FittedClauses {
  const format = (count: number): string =>
    count === 0 ? `${before}${after}` : `${before} (${clauses.slice(0, count).join("; ")})${after}`;
  const counts = clauses.map((_, index) => clauses.length - index);
  const count = counts.find((each) => sizeOf(format(each)) <= maxLineBytes) ?? 0;
  return { line: fitLine(format(count)), rest: clauses.slice(count) };
}

/** Continues a note that is too long for Pulumi's preview on further lines, between two words. */
export function noteLines(text: string): readonly string[] {
  const lines: string[] = [];
  let line = "note:";
  for (const [index, word] of text.split(" ").entries()) {
    if (index > 0 && sizeOf(`${line} ${word}`) > maxLineBytes) {
      lines.push(line);
      line = "note, continued:";
    }
    line += ` ${word}`;
  }
  return [...lines, line].map(fitLine);
}

/** Puts user-supplied text between two fixed strings, collapsed to one line and truncated to fit. */
export function fitReason(before: string, reason: string, after: string): string {
  const text = reason.replace(/[\s\p{Cc}]+/gu, " ").trim();
  const room = Math.max(minClauseBytes, maxLineBytes - sizeOf(before) - sizeOf(after));
  return fitLine(`${before}${truncate(text === "" ? "no reason given" : text, room)}${after}`);
}

/** A clause truncated below this length is useless. */
const minClauseBytes = 20;

/** The first 12 of the 64 hex digits identify a schematic well enough. */
export function shortSchematic(id: string): string {
  return `${id.slice(0, 12)}${ellipsis}`;
}

function truncate(text: string, size: number): string {
  if (sizeOf(text) <= size) return text;
  const letters = Array.from(text);
  let left = size - sizeOf(ellipsis);
  const end = letters.findIndex((letter) => (left -= sizeOf(letter)) < 0);
  return `${letters.slice(0, end).join("")}${ellipsis}`;
}

function sizeOf(text: string): number {
  return Buffer.byteLength(text);
}

/** Longer node names are truncated. The address still identifies the node. */
const maxNameLength = 60;

/** `[cp-2 10.0.0.3]`. */
export function nodeLabel(name: string, address: string): string {
  return `[${shortName(name)} ${address}]`;
}

/** `demo-worker-1` or `12 nodes`: up to three by name. */
export function namesOrCount(names: readonly string[]): string {
  if (names.length > 3) return counted(names.length, "node");
  return names.map(shortName).join(", ");
}

export function roleNoun(role: Role): string {
  return role === "controlplane" ? "control-plane node" : "worker";
}

function shortName(name: string): string {
  return name.length <= maxNameLength ? name : `${name.slice(0, maxNameLength - 1)}…`;
}
