import { type Role } from "../../model/node";
import { counted } from "../../model/text";

/** The engine cuts a longer text in its previews (in bytes or characters: the narrower counts). */
const longestLine = 150;

const ellipsis = "…";

/** The line, cut where it is too long for the engine's preview. */
export function fitLine(line: string): string {
  return cut(line, longestLine);
}

/** Clauses about what is needed in any case, and those that found no room there. */
export interface FittedClauses {
  readonly line: string;
  readonly rest: readonly string[];
}

/**
 * As many of the clauses as fit: `Talos 1.12.0 → 1.13.0 (the requested version), ~2 min`. A first one that is too
 * long alone is shortened.
 */
export function fitClauses(
  before: string,
  clauses: readonly string[],
  after: string,
): FittedClauses {
  const whole = (count: number): string =>
    count === 0 ? `${before}${after}` : `${before} (${clauses.slice(0, count).join("; ")})${after}`;
  const counts = clauses.map((_, index) => clauses.length - index);
  const count = counts.find((each) => sizeOf(whole(each)) <= longestLine) ?? 0;
  const [first = "", ...others] = clauses;
  const room = longestLine - sizeOf(whole(0)) - sizeOf(" ()");
  if (count > 0 || first === "" || room < leastClause) {
    return { line: fitLine(whole(count)), rest: clauses.slice(count) };
  }
  return { line: `${before} (${cut(first, room)})${after}`, rest: others };
}

/** A quoted text between two of ours, as one line and cut if too long. */
export function fitReason(before: string, reason: string, after: string): string {
  const text = reason.replace(/[\s\p{Cc}]+/gu, " ").trim();
  const room = Math.max(leastClause, longestLine - sizeOf(before) - sizeOf(after));
  return fitLine(`${before}${cut(text === "" ? "no reason given" : text, room)}${after}`);
}

/** Less of a clause than this tells nothing. */
const leastClause = 20;

/** 12 of the 64 digits of a schematic id tell it apart. */
export function shortSchematic(id: string): string {
  return `${id.slice(0, 12)}${ellipsis}`;
}

function cut(text: string, size: number): string {
  if (sizeOf(text) <= size) return text;
  const letters = Array.from(text);
  let left = size - sizeOf(ellipsis);
  const end = letters.findIndex((letter) => (left -= sizeOf(letter)) < 0);
  return `${letters.slice(0, end).join("")}${ellipsis}`;
}

function sizeOf(text: string): number {
  return Buffer.byteLength(text);
}

/** Longest name of a node that stands whole in a line; its address tells it apart then. */
const longestName = 60;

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
  return name.length <= longestName ? name : `${name.slice(0, longestName - 1)}…`;
}
