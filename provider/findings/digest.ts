import { type Message, msg, uniqueMessages } from "../errors/message";
import { lastRunFailed } from "../model/diagnosis";
import type { Finding } from "../model/plan";
import { groupBy } from "../model/text";
import { describeFinding } from "./describe";
import { effectTable, isEffect } from "./effects";
import { importanceOf, type Importance, importances } from "./importance";
import { mergeFindings, mergeMessages, objectsOf } from "./merge";
import { countRows, screenColumns } from "./rows";

/** The findings as one screen shows them, in this order. */
export interface Digest {
  /** Blockers, losses, required actions and warnings. */
  readonly decisions: readonly Finding[];
  /** The table of expected effects, and the settings that would reduce them. */
  readonly effects: readonly Message[];
  readonly notes: readonly Finding[];
  /** Names the codes for which there was no room; empty if there are none. */
  readonly rest: string;
  /** Whether `plan --details` has more. */
  readonly isShortened: boolean;
  readonly cutsDecisions: boolean;
}

/** What a screen may grow by for each code that blocks. */
export const rowsPerBlocker = 5;

/** From the longest to the shortest. */
type Form =
  /** One paragraph for each different remedy. */
  | "full"
  /** Each different message, without its remedy. */
  | "statements"
  /** One paragraph, with the first remedy. */
  | "merged"
  /** The first sentence of the message, and the remedy. */
  | "brief"
  | "message"
  | "sentence"
  | "row"
  | "code";

/**
 * What gives way first when the screen is too long. A blocker keeps its remedy, and a loss or a required action keeps a
 * row of its own.
 */
const steps: readonly (readonly [Importance, Form])[] = [
  ["routine", "message"],
  ["note", "message"],
  ["routine", "code"],
  ["note", "sentence"],
  ["warning", "merged"],
  ["vital", "merged"],
  ["note", "code"],
  ["blocker", "merged"],
  ["warning", "message"],
  ["warning", "sentence"],
  ["warning", "row"],
  ["vital", "brief"],
  ["blocker", "brief"],
  ["vital", "sentence"],
  ["warning", "code"],
  ["vital", "row"],
];

/** The findings that have one code and one severity. */
interface Kind {
  readonly findings: readonly [Finding, ...Finding[]];
  readonly importance: Importance;
  readonly form: Form;
  readonly shown: readonly Finding[];
  readonly rows: number;
}

/** Merges the findings, and shortens the least important until they fit into `maxRows`, not counting commands. */
export function digestFindings(findings: readonly Finding[], maxRows: number): Digest {
  const predicted = findings.filter(isEffect);
  const others = findings.filter((finding) => !isEffect(finding));
  const groups = groupBy(others, ({ severity, code }) => `${severity} ${code}`);
  const kinds = [...groups.values()].map((group) => inForm(group, "full")).toSorted(byImportance);
  const tips = uniqueMessages(predicted.flatMap(({ tip }) => tip ?? []));
  const tableIn = (maxLines: number): Message[] => [...effectTable(predicted, maxLines), ...tips];
  let effects = tableIn(3);
  const fits = (): boolean =>
    effects.reduce((rows, line) => rows + countRows(line), rowsOf(kinds)) <= maxRows;
  for (const [importance, form] of steps) {
    if (importance === "vital" && form === "brief" && !fits()) effects = tableIn(1);
    for (const [index, kind] of [...kinds.entries()].toReversed()) {
      if (kind.importance !== importance || fits()) continue;
      kinds[index] = inForm(kind.findings, shortestForm(kind) ?? form);
    }
  }
  const isNote = ({ importance }: Kind): boolean =>
    importance === "note" || importance === "routine";
  return {
    decisions: kinds.filter((kind) => !isNote(kind)).flatMap(({ shown }) => shown),
    effects,
    notes: kinds.filter(isNote).flatMap(({ shown }) => shown),
    rest: describeRest(kinds),
    isShortened: predicted.length > 0 || kinds.some(isIncomplete),
    cutsDecisions: kinds.some(
      (kind) => !isNote(kind) && kind.rows < inForm(kind.findings, "full").rows,
    ),
  };
}

/** No step of the plan names the add-ons that will change. */
const addOnChanges: readonly string[] = ["manifest-changes-unknown", "manifest-changes-workload"];
const maxListedAddOns = 6;

/** Undefined if the findings may be shortened in every step. */
function shortestForm({ findings }: Kind): Form | undefined {
  const [{ code, severity }] = findings;
  // The explanation of a failure is short already, and its commands are the way out.
  if (code === lastRunFailed) return "full";
  const isListed = addOnChanges.includes(code) && findings.length <= maxListedAddOns;
  return isListed && severity !== "blocker" ? "statements" : undefined;
}

function byImportance(left: Kind, right: Kind): number {
  const rank = ({ importance, findings }: Kind): number =>
    findings[0].code === lastRunFailed ? -1 : importances.indexOf(importance);
  return rank(left) - rank(right);
}

/** A message names at most three of its objects. */
function isIncomplete({ form, shown }: Kind): boolean {
  return form !== "full" || shown.some((finding) => objectsOf(finding).length > 3);
}

function rowsOf(kinds: readonly Kind[]): number {
  const rest = describeRest(kinds);
  return kinds.reduce((sum, { rows }) => sum + rows, rest === "" ? 0 : countRows(rest));
}

function describeRest(kinds: readonly Kind[]): string {
  const omitted = kinds.filter(({ form }) => form === "code").map(({ findings }) => findings[0]);
  return [...groupBy(omitted, ({ severity }) => severity)]
    .map(([severity, group]) => `More ${severity}s: ${group.map(({ code }) => code).join(", ")}.`)
    .join(" ");
}

/** The widest label that a screen puts before a finding. */
const label = "warning: ";

function inForm(findings: Kind["findings"], form: Form): Kind {
  const shown = shorten(findings, form);
  const rows = shown.map((finding) => countRows(msg`${label}${describeFinding(finding)}`));
  const importance = importanceOf(findings[0]);
  return { findings, importance, form, shown, rows: rows.reduce((sum, each) => sum + each, 0) };
}

function shorten(findings: Kind["findings"], form: Form): readonly Finding[] {
  const variants = mergeFindings(findings);
  const { remedy = "" } = variants[0] ?? {};
  const merged = { ...mergeMessages(findings, 3), remedy };
  switch (form) {
    case "full":
      return variants;
    case "statements":
      return variants.map((variant) => ({ ...variant, remedy: "" }));
    case "merged":
      return [merged];
    case "brief":
      return [{ ...clip(merged, findings, 2), remedy }];
    case "message":
      return [{ ...merged, remedy: "" }];
    case "sentence":
      return [clip(merged, findings, 2)];
    case "row":
      return [clip({ ...merged, node: undefined }, findings, 1)];
    case "code":
      return [];
  }
}

/** As much of the first sentence as fits into the rows, and how many objects or findings it stands for. */
function clip(merged: Finding, findings: Kind["findings"], rows: number): Finding {
  const names = new Set(findings.flatMap(({ objects }) => objects?.map(({ name }) => name) ?? []));
  const count = names.size > 0 ? names.size : findings.length;
  const total = count > 1 && merged.severity !== "note" ? ` ${count} are affected.` : "";
  const [sentence = ""] = findings[0].message.split(/(?<=\.) (?=[A-Z])|\n/, 1);
  const words = sentence.slice(0, rows * screenColumns).split(" ");
  const withMessage = (text: string): Finding => ({ ...merged, message: text + total, remedy: "" });
  const isComplete = findings.length === 1 && count <= 3;
  let clipped = isComplete ? { ...merged, message: sentence, remedy: "" } : withMessage(sentence);
  while (words.length > 1 && countRows(msg`${label}${describeFinding(clipped)}`) > rows) {
    words.pop();
    clipped = withMessage(`${words.join(" ")} …`);
  }
  return clipped;
}
