import { addToAllow, allowCommand } from "../../provider/errors/commands";
import { type Message, msg } from "../../provider/errors/message";
import { type CurrentStack, render } from "../../provider/errors/render";
import { counted, groupBy, listed } from "../../provider/model/text";
import type { Version } from "../../provider/model/version";
import { approximately } from "../../provider/plan/lines/estimate";
import { hazardMeanings } from "../../provider/plan/refusal";
import type { Paint } from "../command-line/terminal";
import { wrapLine } from "../command-line/wrap";
import { mergeAdvisories, type Option, type Row, type Survey } from "./survey";
import type { Level } from "./targets";
import { renderScreen } from "../../provider/errors/screen";

export interface Layout {
  readonly paint: Paint;
  readonly columns: number;
  readonly stack?: CurrentStack | undefined;
}

const labels: Readonly<Record<Level, string>> = {
  patch: "Patch",
  minor: "Next minor",
  newest: "Newest",
};

const labelWidth = 13;

/** The table, then what each row needs, then the advisories. */
export function describeSurvey(survey: Survey, layout: Layout): string {
  const wrap = (line: Message): readonly string[] =>
    wrapLine(render(line, layout.stack), layout.columns, 2);
  const options = withoutRepeats(survey.rows).filter((row) => row.kind === "option");
  const pending = options.some(({ hops }) => hops > 0);
  const sections = [
    [
      ...table(survey, layout),
      ...survey.notYet.flatMap((line) => wrap(msg`Not yet: ${line}`)),
      ...reasons(survey.rows, layout).flatMap(wrap),
    ],
    needs(options, survey, layout),
    advisories(options, survey, layout),
    [
      ...survey.notes,
      // For a live cluster, the preview names those on the path that was chosen.
      ...(survey.isLive ? [] : survey.reviewNotes),
      `Release data of ${survey.updated}.${pending ? " Run plan for all checks and remedies." : ""}`,
    ].flatMap(wrap),
  ];
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => `${lines.join("\n")}\n`)
    .join("\n");
}

function isSame(left: Row, right: Row): boolean {
  if (left.kind === "none" || right.kind === "none") return false;
  return left.talos === right.talos && left.kubernetes === right.kubernetes;
}

function withoutRepeats(rows: readonly Row[]): readonly Row[] {
  return rows.filter((row, index) => !rows.slice(0, index).some((other) => isSame(row, other)));
}

function table(
  { running, rows, isComplete }: Survey,
  { paint, columns }: Layout,
): readonly string[] {
  const talos = `Talos ${span(running.talos)}`;
  const talosWidth = Math.max(15, talos.length + 3);
  const header = `${"Running".padEnd(labelWidth)}${talos.padEnd(talosWidth)}Kubernetes ${span(running.kubernetes)}`;
  if (rows.every((row) => row.kind === "none")) return [paint.strong(header)];
  if (isComplete && rows.every((row) => row.kind === "option" && isCurrent(row)))
    return [paint.strong(header), paint.good("Up to date: there is no newer version to take.")];
  const lines = rows.flatMap((row) => {
    const label = labels[row.level].padEnd(labelWidth);
    if (row.kind === "none") return `${label}none`;
    const start = `${label}${row.talos.padEnd(talosWidth)}${`${row.kubernetes} `.padEnd(11)}`;
    const first = rows.find((other) => isSame(row, other)) ?? row;
    const isRepeat = first !== row && !isCurrent(row);
    const clauses = isRepeat ? [`same as ${labels[first.level]}`] : summary(row);
    return fill(clauses, columns - start.length).map(
      (line, index) => `${index === 0 ? start : " ".repeat(start.length)}${line}`,
    );
  });
  return [paint.strong(header), ...lines];
}

function isCurrent({ hops, refusals, held, failed }: Option): boolean {
  return hops === 0 && [refusals, held, failed].every(({ length }) => length === 0);
}

function span(versions: readonly Version[]): string {
  return versions.length > 1 ? `${versions[0]} to ${versions.at(-1)}` : (versions[0] ?? "unknown");
}

function summary(option: Option): readonly string[] {
  const { hops, reboots, durationMs, advisories, isBlocked, held, failed } = option;
  const mayBlock = advisories.some(
    (each) => !each.isCertain && each.advisory.severity === "blocker",
  );
  const count = advisories.length;
  return [
    ...failed.map((component) => `${option[component]} has failed here`),
    held.length > 0 && `Talos held on ${counted(held.length, "node")}`,
    hops === 0 && held.length === 0 && "already running",
    hops > 1 && counted(hops, "hop"),
    hops > 0 && reboots === 0 && held.length === 0 && "no reboot",
    reboots > 0 && counted(reboots, "reboot"),
    hops > 0 && approximately(durationMs),
    count > 0 && `${count} ${count === 1 ? "advisory" : "advisories"}`,
    ...option.needsAllow.map((hazard) => `needs ${hazard}`),
    isBlocked ? "blocked" : mayBlock && "may be blocked",
  ].filter((clause) => clause !== false);
}

/** Joins clauses into lines, breaking only between them. */
function fill(clauses: readonly string[], width: number): readonly string[] {
  const lines: string[] = [];
  for (const clause of clauses) {
    const last = lines.pop();
    if (last === undefined) lines.push(clause);
    else if (last.length + clause.length + 3 <= width) lines.push(`${last}, ${clause}`);
    else lines.push(`${last},`, clause);
  }
  return lines;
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

function needs(options: readonly Option[], { allowed, isLive }: Survey, layout: Layout): string[] {
  const { warn, bad } = layout.paint;
  const hazards = [...new Set(options.flatMap(({ needsAllow }) => needsAllow))].flatMap(
    (hazard) => {
      const rows = options.filter((option) => option.needsAllow.includes(hazard));
      return entry(
        `${warn("hazard")} ${hazard} (${labelsOf(rows)})`,
        [`${hazardMeanings[hazard].means}.`],
        layout,
      );
    },
  );
  const all = options.flatMap(({ level, refusals }) =>
    refusals.filter(({ hazard }) => hazard === undefined).map((each) => ({ ...each, level })),
  );
  const refusals = [...groupBy(all, ({ message }) => render(message, layout.stack))].flatMap(
    ([, same]) =>
      entry(`${bad("refused")} ${same[0]?.code} (${labelsOf(same)})`, [same[0].message], layout),
  );
  // The command replaces the list, so each row needs one with all its hazards.
  const hazardous = options.filter(({ needsAllow }) => needsAllow.length > 0);
  const commands = [...groupBy(hazardous, ({ needsAllow }) => needsAllow.join()).values()].flatMap(
    (rows) => {
      const [{ needsAllow }] = rows;
      const flags = needsAllow.map((hazard) => `--allow ${hazard}`).join(" ");
      const remedy = isLive ? allowCommand(allowed, ...needsAllow) : flags;
      return entry(`To accept the hazards of ${labelsOf(rows)}:`, [remedy], layout);
    },
  );
  return [...refusals, ...hazards, ...commands];
}

function advisories(
  options: readonly Option[],
  { isLive }: Survey,
  layout: Layout,
): readonly string[] {
  const { bad, warn, faint } = layout.paint;
  const colours = { blocker: bad, warning: warn, note: faint };
  return mergeAdvisories(options).flatMap((match) => {
    const { advisory, remedy = advisory.remedy, commands = [] } = match;
    const { code, severity, hazard, message, source } = advisory;
    const allow = hazard && severity === "blocker" ? msg` Then ${addToAllow(hazard)}.` : "";
    const rows = `${match.isCertain ? "" : "may apply to "}${labelsOf(match.levels.map((level) => ({ level })))}`;
    const evidence = match.evidence.length > 0 && isLive;
    const found = evidence ? ` Found on ${listed(match.nodes)}: ${listed(match.evidence)}.` : "";
    const heading = `${colours[severity](severity)} ${code} (${rows})`;
    // What blocks nothing has time until the plan, which prints its remedy.
    if (isLive && severity !== "blocker") return entry(heading, [`${message}${found}`], layout);
    return [
      ...entry(heading, [msg`${message}${found} ${remedy}${allow}`], layout),
      ...[...commands, source].map((line) => `  ${line}`),
    ];
  });
}
