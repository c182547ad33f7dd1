import { type Message, msg, uniqueMessages } from "../../provider/errors/message";
import type { Screen } from "../../provider/errors/screen";
import { describeFinding } from "../../provider/findings/describe";
import { digestFindings } from "../../provider/findings/digest";
import { groupEffects, isEffect, labelOf } from "../../provider/findings/effects";
import { isDecision } from "../../provider/findings/importance";
import { mergeFindings } from "../../provider/findings/merge";
import { detailsPointer } from "../../provider/lifecycle/engine/log-findings";
import type { Finding, FindingObject, Severity } from "../../provider/model/plan";
import { printable } from "../../provider/model/text";
import type { Paint } from "../command-line/terminal";
import { alignColumns } from "../../provider/model/table";

/** The lines of a heading and what follows it. Empty if there is nothing to show. */
export type Section = readonly string[];

interface Output {
  readonly paint: Paint;
  readonly screen: Screen;
}

/** A heading and a blank line for each of three sections, and the pointer to the details. */
const headingRows = 8;

/** What to decide, the table of effects and the notes, in at most `maxRows` besides commands. */
export function summarySections(
  findings: readonly Finding[],
  maxRows: number,
  output: Output,
): readonly Section[] {
  const digest = digestFindings(findings, maxRows - headingRows);
  const { decisions, effects, notes, rest, isShortened } = digest;
  const describe = (finding: Finding): string => describeOne(finding, output);
  return [
    section("Before you upgrade", decisions.map(describe), output),
    section("During the upgrade", effects.map(output.screen), output),
    section("Notes", [...notes.map(describe), ...(rest === "" ? [] : [rest])], output),
    isShortened ? [output.screen(detailsPointer)] : [],
  ];
}

/** Every finding in full, with a row for each object. */
export function detailSections(findings: readonly Finding[], output: Output): readonly Section[] {
  const predicted = findings.filter(isEffect);
  const merged = mergeFindings(findings.filter((finding) => !isEffect(finding)));
  const describe = (finding: Finding): readonly string[] => [
    describeOne(finding, output),
    ...objectRows(finding.objects ?? []),
  ];
  const advice = uniqueMessages(predicted.flatMap(({ tip }) => tip ?? []));
  return [
    section("Before you upgrade", merged.filter(isDecision).flatMap(describe), output),
    ...groupEffects(predicted).map(({ label, objects }) =>
      section(`${label} (${codesOf(predicted, objects)})`, objectRows(objects), output),
    ),
    [...effectRemedies(predicted), ...advice].map(output.screen),
    section("Notes", merged.filter((each) => !isDecision(each)).flatMap(describe), output),
  ];
}

function codesOf(findings: readonly Finding[], [first]: readonly FindingObject[]): string {
  return findings.find(({ objects = [] }) => objects.some((each) => each === first))?.code ?? "";
}

/** The advice of `last-replica` names the workloads of each node, so its rows have it instead. */
function effectRemedies(findings: readonly Finding[]): readonly Message[] {
  const general = findings.filter(({ pauses }) => pauses === undefined);
  return uniqueMessages(general.map(({ remedy, code }) => msg`${remedy} (${code})`));
}

function section(title: string, lines: readonly string[], { paint }: Output): Section {
  return lines.length === 0 ? [] : [paint.strong(title), ...lines];
}

/** A longer name shifts only its own row. */
const maxNameWidth = 56;

function objectRows(objects: readonly FindingObject[]): readonly string[] {
  const rows = objects.map((object) => [
    [object.kind ?? [], labelOf(object)].flat().join(" "),
    object.node ?? "",
    object.reason ?? "",
  ]);
  return alignColumns(rows, maxNameWidth).map((line) => printable(`  ${line}`).trimEnd());
}

function describeOne(finding: Finding, { paint, screen }: Output): string {
  const severity = colourOf(finding.severity, paint)(finding.severity.padEnd("blocker".length));
  return screen(msg`${severity}  ${describeFinding(finding)}`).replaceAll("\n", "\n  ");
}

function colourOf(severity: Severity, { bad, warn, faint }: Paint): (text: string) => string {
  switch (severity) {
    case "blocker":
      return bad;
    case "warning":
      return warn;
    case "note":
      return faint;
  }
}
