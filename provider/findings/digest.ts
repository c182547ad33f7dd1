import { type Message, msg, uniqueMessages } from "../errors/message";
import { lastRunFailed } from "../model/diagnosis";
import type { Finding } from "../model/plan";
import { groupBy } from "../model/text";
import { describeFinding } from "./describe";
import { effectTable, isEffect } from "./effects";
import { importanceOf, type Importance, importances, isDecision } from "./importance";
import { mergeFindings, objectsOf, summarizeFindings } from "./merge";
import { countRows } from "./rows";

/** The findings as one screen shows them, in this order. */
export interface Digest {
  /** Blockers, losses, required actions and warnings. */
  readonly decisions: readonly Finding[];
  /** The table of expected effects, and the settings that would reduce them. */
  readonly effects: readonly Message[];
  readonly notes: readonly Finding[];
  /** Names the notes for which there was no room; empty if there are none. */
  readonly rest: string;
  /** Whether `plan --details` has more. */
  readonly isShortened: boolean;
}

/** A `statement` is the short form without its remedy. */
type Form = "full" | "short" | "statement" | "code";

/** The forms in the first and the second round of shortening. Each round starts with the least important findings. */
const forms: Readonly<Record<Importance, readonly [Form, Form]>> = {
  routine: ["code", "code"],
  note: ["statement", "code"],
  warning: ["short", "statement"],
  vital: ["short", "short"],
  blocker: ["full", "short"],
};

/** The findings that have one code and one severity. */
interface Kind {
  readonly findings: readonly [Finding, ...Finding[]];
  readonly form: Form;
  readonly shown: readonly Finding[];
  readonly rows: number;
}

/**
 * Merges the findings, and chooses shorter forms until they fit into `maxRows`, not counting commands. No sentence is
 * cut, so the result may be longer.
 */
export function digestFindings(findings: readonly Finding[], maxRows: number): Digest {
  const predicted = findings.filter(isEffect);
  const tips = uniqueMessages(predicted.flatMap(({ tip }) => tip ?? []));
  const effects = [...effectTable(predicted), ...tips];
  const room = effects.reduce((rows, line) => rows - countRows(line), maxRows);
  const others = findings.filter((finding) => !isEffect(finding));
  const kinds = [...groupBy(others, ({ severity, code }) => `${severity} ${code}`).values()]
    .toSorted(([left], [right]) => rankOf(left) - rankOf(right))
    .map((group) => inForm(group, "full"));
  for (const round of [0, 1] as const)
    for (const [index, kind] of [...kinds.entries()].toReversed()) {
      if (rowsOf(kinds) <= room) break;
      const shorter = inForm(kind.findings, formOf(kind.findings, round));
      if (shorter.rows < kind.rows) kinds[index] = shorter;
    }
  const shown = kinds.flatMap((kind) => kind.shown);
  return {
    decisions: shown.filter(isDecision),
    effects,
    notes: shown.filter((finding) => !isDecision(finding)),
    rest: describeRest(kinds),
    isShortened:
      predicted.length > 0 ||
      kinds.some(({ form }) => form !== "full") ||
      // A message names at most three of its objects.
      shown.some((finding) => objectsOf(finding).length > 3),
  };
}

/** No step of the plan names the add-ons that will change. */
const addOnChanges: readonly string[] = ["manifest-changes-unknown", "manifest-changes-workload"];
const maxListedAddOns = 6;

function formOf(findings: Kind["findings"], round: 0 | 1): Form {
  const [first] = findings;
  // The explanation of a failure is short already, and its commands are the way out.
  if (first.code === lastRunFailed) return "full";
  const form = forms[importanceOf(first)][round];
  const isListed = addOnChanges.includes(first.code) && findings.length <= maxListedAddOns;
  return form === "code" && isListed ? "statement" : form;
}

function rankOf(finding: Finding): number {
  return finding.code === lastRunFailed ? -1 : importances.indexOf(importanceOf(finding));
}

function rowsOf(kinds: readonly Kind[]): number {
  const rest = describeRest(kinds);
  return kinds.reduce((sum, { rows }) => sum + rows, rest === "" ? 0 : countRows(rest));
}

function describeRest(kinds: readonly Kind[]): string {
  const codes = kinds.flatMap(({ form, findings }) => (form === "code" ? findings[0].code : []));
  return codes.length === 0 ? "" : `More notes: ${codes.join(", ")}.`;
}

function inForm(findings: Kind["findings"], form: Form): Kind {
  const shown = shorten(findings, form);
  const rows = shown.map((finding) => countRows(msg`warning: ${describeFinding(finding)}`));
  return { findings, form, shown, rows: rows.reduce((sum, each) => sum + each, 0) };
}

function shorten(findings: Kind["findings"], form: Form): readonly Finding[] {
  if (form === "code") return [];
  if (form === "full") return mergeFindings(findings);
  const short = summarizeFindings(findings);
  const remedy = isDecision(findings[0]) ? "For the remedy, see plan --details." : "";
  return form === "short" ? short : short.map((finding) => ({ ...finding, remedy }));
}
