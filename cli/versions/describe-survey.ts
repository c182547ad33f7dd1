import { allowCommand } from "../../provider/errors/commands";
import { type Message, msg } from "../../provider/errors/message";
import { type CurrentStack, render } from "../../provider/errors/render";
import { groupBy } from "../../provider/model/text";
import type { Paint } from "../command-line/terminal";
import { wrapLine } from "../../provider/errors/wrap";
import { mergeAdvisories, type Option, type Row, type Survey } from "./survey";
import type { Level } from "./targets";
import { renderScreen } from "../../provider/errors/screen";
import { labels, surveyTable, withoutRepeats } from "./survey-table";
import { entryKinds, withVersion } from "../../provider/errors/allow-entries";

export interface Layout {
  readonly paint: Paint;
  readonly columns: number;
  readonly stack?: CurrentStack | undefined;
}

/** The table, then what each row needs, then the advisories. */
export function describeSurvey(survey: Survey, layout: Layout): string {
  const wrap = (line: Message): readonly string[] =>
    wrapLine(render(line, layout.stack), layout.columns, 2);
  const options = withoutRepeats(survey.rows).filter((row) => row.kind === "option");
  const pending = options.some(({ hops }) => hops > 0);
  const next = survey.isLive
    ? " Run plan for all checks and remedies."
    : " Run path for the text of each advisory.";
  const sections = [
    [
      ...surveyTable(survey, layout),
      ...survey.notYet.flatMap((line) => wrap(msg`Not yet: ${line}`)),
      ...reasons(survey.rows, layout).flatMap(wrap),
    ],
    [
      ...describeRefusals(options, layout),
      ...describeHazards(options, layout),
      ...describeAllowCommands(options, survey, layout),
    ],
    mergeAdvisories(options).flatMap((match) => describeAdvisoryMatch(match, layout)),
    [
      ...survey.notes,
      // For a live cluster, the preview names those on the path that was chosen.
      ...(survey.isLive ? [] : survey.reviewNotes),
      `Release data of ${survey.updated}.${pending ? next : ""}`,
    ].flatMap(wrap),
  ];
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => `${lines.join("\n")}\n`)
    .join("\n");
}

function reasons(rows: readonly Row[], { stack }: Layout): readonly string[] {
  const missing = rows.filter((row) => row.kind === "none");
  return [...groupBy(missing, ({ reason }) => render(reason, stack))].map(([reason, same]) =>
    same.length === rows.length ? reason : `${labelsOf(same)}: ${reason}`,
  );
}

function labelsOf(rows: readonly { readonly level: Level }[]): string {
  return [...new Set(rows.map(({ level }) => labels[level]))].join(", ");
}

/** A heading line, and indented paragraphs below it. */
function entry(
  heading: string,
  paragraphs: readonly Message[],
  { columns, stack }: Layout,
): string[] {
  return [
    ...wrapLine(heading, columns, 2),
    ...paragraphs.flatMap((text) =>
      renderScreen(text, stack)
        .trim()
        .split("\n")
        .flatMap((line) => wrapLine(`  ${line}`, columns, 2)),
    ),
  ];
}

/** The refusals that no entry of `allow` ends. */
function describeRefusals(options: readonly Option[], layout: Layout): readonly string[] {
  const refusals = options
    .flatMap((option) => option.refusals.map((refusal) => ({ ...refusal, level: option.level })))
    .filter(({ hazard }) => hazard === undefined);
  const byMessage = groupBy(refusals, ({ message }) => render(message, layout.stack));
  return [...byMessage.values()].flatMap((same) => {
    const [{ code, message }] = same;
    return entry(`${layout.paint.bad("refused")} ${code} (${labelsOf(same)})`, [message], layout);
  });
}

function describeHazards(options: readonly Option[], layout: Layout): readonly string[] {
  const hazards = new Set(options.flatMap(({ needsAllow }) => needsAllow));
  return [...hazards].flatMap((hazard) => {
    const rows = options.filter(({ needsAllow }) => needsAllow.includes(hazard));
    const heading = `${layout.paint.warn("hazard")} ${hazard} (${labelsOf(rows)})`;
    return entry(heading, [`${entryKinds[hazard].risks}.`], layout);
  });
}

/** The command replaces the list, so each row needs one with all its hazards. */
function describeAllowCommands(
  options: readonly Option[],
  { allowed, isLive }: Survey,
  layout: Layout,
): readonly string[] {
  const hazardous = options.filter(({ needsAllow }) => needsAllow.length > 0);
  // A flag lasts for one command, so it needs no version.
  const entriesOf = ({ needsAllow, installs }: Option): readonly string[] =>
    needsAllow.map((hazard) => withVersion(hazard, isLive ? installs : []));
  const byEntries = groupBy(hazardous, (row) => entriesOf(row).join());
  return [...byEntries.values()].flatMap((rows) => {
    const entries = entriesOf(rows[0]);
    const flags = entries.map((each) => `--allow ${each}`).join(" ");
    const remedy = isLive ? allowCommand(allowed, ...entries) : flags;
    return entry(`To accept the hazards of ${labelsOf(rows)}:`, [remedy], layout);
  });
}

type MergedAdvisory = ReturnType<typeof mergeAdvisories>[number];

/** Most notes concern versions that the user will not choose, so their text waits for the plan. */
function describeAdvisoryMatch(
  { advisory, isCertain, levels }: MergedAdvisory,
  layout: Layout,
): readonly string[] {
  const { paint } = layout;
  const colours = { blocker: paint.bad, warning: paint.warn, note: paint.faint };
  const rows = labelsOf(levels.map((level) => ({ level })));
  const scope = isCertain ? rows : `may apply to ${rows}`;
  const { severity, code, message, summary = message } = advisory;
  const heading = `${colours[severity](severity)} ${code} (${scope})`;
  return entry(heading, severity === "note" ? [] : [summary], layout);
}
