import type {
  ReportedNode,
  ReportedRun,
  UpgradeBackup,
  UpgradeReport,
} from "../../provider/model/state";
import {
  counted,
  describeDuration,
  groupBy,
  printable,
  printableData,
} from "../../provider/model/text";
import { phaseName } from "../../provider/model/timeline";
import { isDone } from "../../provider/report/report";
import { rolledBackFrom } from "../../provider/report/reported-nodes";
import type { Terminal } from "../command-line/terminal";
import {
  drawRow,
  phaseSymbols,
  type Chart,
  chartOf,
  type Row,
  describeDowntime,
  describeLongestWait,
  describeTimeSpent,
} from "./chart";
import { alignColumns } from "../../provider/model/table";

/** Shorter waits are not listed. */
const minWaitMs = 30_000;

/** An upgrade's report, and that of its rehearsal if there was one. */
export interface ReportWithRehearsal {
  readonly report: UpgradeReport;
  readonly rehearsal: UpgradeReport | undefined;
}

/** Renders the report as text for a terminal. */
export function describeReport(
  upgrade: ReportWithRehearsal,
  { columns, stdout: paint }: Pick<Terminal, "columns" | "stdout">,
): string {
  const report = forDisplay(upgrade.report);
  const picture = chartOf(report);
  const rehearsed = upgrade.rehearsal && chartOf(forDisplay(upgrade.rehearsal));
  const facts = [
    ...(rehearsed ? [["Rehearsed", describeRehearsed(picture, rehearsed)] as const] : []),
    ...factsOf(report, picture),
  ];
  const lines = [
    ...wrap(titleOf(report), columns).map(paint.strong),
    ...wrap(outcomeOf(report), columns).map(isDone(report) ? paint.good : paint.bad),
    ...describeRuns(report).flatMap((run) => wrap(run, columns)),
    "",
    ...drawNodes(report, picture, columns),
    "",
    ...facts.map(([name, text]) => {
      const wrapped = wrap(`${name}: ${text}`, columns).join("\n");
      return `${paint.strong(name)}${wrapped.slice(name.length)}`;
    }),
  ];
  return `${lines.join("\n")}\n`;
}

/** Escapes control characters. Only errors and warnings keep their line breaks. */
export function forDisplay(report: UpgradeReport): UpgradeReport {
  const lines = (text: string): string => printable(text, { multiline: true });
  return {
    ...printableData(report),
    runs: report.runs.map(({ problem, ...run }) => ({
      ...printableData(run),
      ...(problem !== undefined && { problem: lines(problem) }),
    })),
    warnings: report.warnings.map(lines),
  };
}

/** Indents every line but the first. Never breaks a word, so that a path can be copied. */
function wrap(text: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const paragraph of text.split("\n")) {
    const [first = "", ...words] = paragraph.split(" ");
    let line = lines.length === 0 ? first : `  ${first}`;
    for (const word of words) {
      if (line.length + 1 + word.length <= columns) line += ` ${word}`;
      else {
        lines.push(line);
        line = `  ${word}`;
      }
    }
    lines.push(line);
  }
  return lines;
}

/** `production: Talos 1.12.4 → 1.13.9, Kubernetes 1.34.2 → 1.35.5`. */
export function titleOf({ cluster, nodes, to }: UpgradeReport): string {
  const from = (name: "talosVersion" | "kubeletVersion"): string =>
    [...new Set(nodes.map(({ before }) => before[name]))].sort().join(", ");
  const move = (what: string, was: string, wanted: string | null): string[] =>
    wanted === null || was === wanted ? [] : [`${what} ${was} → ${wanted}`];
  const moves = [
    ...move("Talos", from("talosVersion"), to.talosVersion),
    ...move("Kubernetes", from("kubeletVersion"), to.kubernetesVersion),
    ...countByVersion(nodes, ({ requestedTalosVersion: version, before }) =>
      version === before.talosVersion ? undefined : version,
    ).map(([version, count]) => `Talos ${version} on ${count}`),
    ...countByVersion(nodes, rolledBackFrom).map(
      ([version, count]) => `rolled back from Talos ${version} on ${count}`,
    ),
  ];
  return `${cluster}: ${moves.length === 0 ? "no version change" : moves.join(", ")}`;
}

/** Each version that `versionOf` returns, with a count such as `2 nodes`. */
export function countByVersion(
  nodes: readonly ReportedNode[],
  versionOf: (node: ReportedNode) => string | undefined,
): readonly (readonly [version: string, count: string])[] {
  const versions = nodes.flatMap((node) => versionOf(node) ?? []);
  return [...groupBy(versions, (version) => version)].map(([version, same]) => [
    version,
    counted(same.length, "node"),
  ]);
}

export function outcomeOf(report: UpgradeReport): string {
  const { length } = chartOf(report);
  const interrupted = report.runs.length === 1 ? "" : ` in ${counted(report.runs.length, "run")}`;
  if (isDone(report)) return `Done after ${describeDuration(length)}${interrupted}.`;
  const { problem } = report.runs.at(-1) ?? {};
  const [title] = (problem ?? "The run was killed or is still running.").split("\n");
  return `Not done after ${describeDuration(length)}${interrupted}: ${title ?? ""}`;
}

/** A line for each run: when, and who started it. */
export function describeRuns({ runs }: Pick<UpgradeReport, "runs">): readonly string[] {
  return runs.map(
    (run, index) =>
      `${runs.length === 1 ? "" : `Run ${index + 1}: `}${periodOf(run)} by ${run.by}${run.toolVersion === undefined ? "" : `, with version ${run.toolVersion}`}`,
  );
}

/** `2026-01-03 22:00 to 22:10 UTC+1`, in the time zone of this machine. */
function periodOf({ began, ended }: ReportedRun): string {
  const from = localTime(began);
  if (ended === undefined) return `started ${from.day} ${from.time} ${from.zone}`;
  const to = localTime(ended);
  const start = `${from.day} ${from.time}${from.zone === to.zone ? "" : ` ${from.zone}`}`;
  return `${start} to ${from.day === to.day ? "" : `${to.day} `}${to.time} ${to.zone}`;
}

function localTime(at: string): Readonly<Record<"day" | "time" | "zone", string>> {
  const date = new Date(at);
  const east = -date.getTimezoneOffset();
  const [day = "", time = ""] = new Date(date.getTime() + east * 60_000).toJSON().split("T");
  const minutes = east % 60 === 0 ? "" : `:${String(Math.abs(east) % 60).padStart(2, "0")}`;
  const offset = `${east < 0 ? "-" : "+"}${Math.floor(Math.abs(east) / 60)}${minutes}`;
  return { day, time: time.slice(0, 5), zone: east === 0 ? "UTC" : `UTC${offset}` };
}

/** Narrower bars show nothing; they get a line of their own instead. */
const narrowestBar = 16;

function drawNodes(report: UpgradeReport, picture: Chart, columns: number): readonly string[] {
  const noteOf = rowNotes(report);
  const rows = picture.rows.filter(({ of }) => of !== "cluster");
  const labels = alignColumns(rows.map((row) => [row.name, noteOf(row)]));
  const drawn = rows.flatMap((row, index) => {
    const start = `  ${labels[index] ?? ""}  `;
    const room = columns - start.length;
    if (room >= narrowestBar) return `${start}${drawRow(row, picture.length, room)}`.trimEnd();
    const bar = drawRow(row, picture.length, Math.max(columns - 4, narrowestBar));
    const label = wrap(`${row.name}: ${noteOf(row)}`, columns - 2).map((line) => `  ${line}`);
    return bar === "" ? label : [...label, `    ${bar}`];
  });
  const legend = Object.entries(phaseSymbols).map(
    ([does, letter]) => `${letter} ${phaseName(does)}`,
  );
  return [...drawn, `  ${legend.join("  ")}`];
}

/** The text next to a row's name: a node's versions and downtime, or how long a workload was unavailable. */
export function rowNotes({ nodes }: Pick<UpgradeReport, "nodes">): (row: Row) => string {
  const byName = new Map(nodes.map((node) => [node.name, node]));
  return (row) => {
    if (row.of === "workload") return `unavailable ${describeTimeSpent(row)}`;
    const node = byName.get(row.name);
    if (node === undefined) return "";
    const down = describeDowntime(row);
    const move = describeMove(node);
    return down === undefined ? move : `${move}, down ${down}`;
  };
}

/** `1.12.4 → 1.13.9`, or `1.12.4 → 1.13.9 → 1.12.4, rolled back`. */
function describeMove(node: ReportedNode): string {
  const { before, after } = node;
  if (after === null) return `${before.talosVersion} → ?`;
  return [
    talosVersionsOf(node).join(" → "),
    ...(rolledBackFrom(node) === undefined ? [] : ["rolled back"]),
    ...(before.schematic === after.schematic ? [] : ["schematic changed"]),
  ].join(", ");
}

/** The node's Talos versions in order, including one that was rolled back. */
export function talosVersionsOf(node: ReportedNode): readonly string[] {
  return [node.before.talosVersion, rolledBackFrom(node), node.after?.talosVersion]
    .filter((version) => version !== undefined)
    .filter((version, index, all) => version !== all[index - 1]);
}

/** Compares the rehearsal with the actual upgrade. */
export function describeRehearsed(real: Chart, rehearsed: Chart): string {
  const namesIn = ({ rows }: Chart, of: Row["of"]): readonly string[] =>
    rows.filter((row) => row.of === of && row.bars.length > 0).map(({ name }) => name);
  const nodes = [real, rehearsed].map((picture) => namesIn(picture, "node").join());
  const pauseIn = ({ rows }: Chart, workload: string): string => {
    const row = rows.find(({ of, name }) => of === "workload" && name === workload);
    return describeTimeSpent(row ?? { bars: [] });
  };
  const paused = new Set([...namesIn(real, "workload"), ...namesIn(rehearsed, "workload")]);
  return [
    describeDuration(rehearsed.length),
    `nodes in ${nodes[0] === nodes[1] ? "the same" : "a different"} order`,
    ...[...paused].map(
      (name) => `${name} unavailable ${pauseIn(rehearsed, name)} (actual: ${pauseIn(real, name)})`,
    ),
  ].join("; ");
}

type Fact = readonly [name: string, text: string];

/** Everything that the timeline does not show. */
export function factsOf(report: UpgradeReport, { rows }: Chart): readonly Fact[] {
  const { checks, warnings, runs } = report;
  const waits = rows.flatMap(({ of, name, bars }) =>
    bars
      .filter(
        ({ from, until, why, waitedMs = until - from }) =>
          why !== undefined && waitedMs >= minWaitMs,
      )
      .filter(({ does }) => does !== "installs" && does !== "reboots")
      .map((bar): Fact => {
        const { does } = bar;
        const who = of === "cluster" ? does : `${name}, ${phaseName(does)}`;
        return ["Waited", `${who}, ${describeLongestWait(bar)}`];
      }),
  );
  const passed = checks.flatMap(({ name, skipped }) => (skipped === undefined ? name : []));
  const { problem } = runs.at(-1) ?? {};
  return [
    ...runs
      .slice(0, -1)
      .map((run, index): Fact => [
        `Run ${index + 1} interrupted`,
        run.problem ?? "It recorded no result, so it was probably killed.",
      ]),
    ...(problem === undefined ? [] : [["Stopped", problem] as const]),
    ...waits,
    ...tallyFacts("Switchovers", report.switchovers),
    ...tallyFacts("Evictions", report.evictions),
    ...backupFacts(report),
    ...(passed.length === 0
      ? []
      : [[`${counted(passed.length, "check")} passed`, passed.join(", ")] as const]),
    ...checks.flatMap(({ name, skipped }): readonly Fact[] =>
      skipped === undefined ? [] : [["Not checked", `${name}, because ${skipped}`]],
    ),
    ...warnings.map((text): Fact => ["Warning", text]),
  ];
}

/** A line for each workload, the highest count first. */
function tallyFacts(title: string, tally: UpgradeReport["evictions"]): readonly Fact[] {
  if (tally === undefined || tally.total === 0) return [];
  const { total, workloads } = tally;
  const lines = workloads
    .toSorted((left, right) => right.count - left.count || (left.name < right.name ? -1 : 1))
    .map(({ name, count }) => `${name}: ${count}`);
  const rest = workloads.reduce((left, { count }) => left - count, total);
  return [
    [
      title,
      [`${total} in total`, ...lines, ...(rest > 0 ? [`other workloads: ${rest}`] : [])].join("\n"),
    ],
  ];
}

function backupFacts({ backup, backups, runs }: UpgradeReport): readonly Fact[] {
  if (backups !== undefined)
    return backups.map((each) => [
      each.beforeUpgrade ? "Backup before the upgrade" : "Backup when resumed",
      describeBackup(each),
    ]);
  if (backup === null) return [];
  // Reports of 0.2.0 name only the newest.
  const hint = "\nIt may not be the one from before the upgrade: list-backups shows all.";
  return [["Backup", `${describeBackup(backup)}${runs.length === 1 ? "" : hint}`]];
}

/** Each location has its own line, to be copied. */
function describeBackup({
  path,
  places,
  size,
  proof,
  problem,
}: Omit<UpgradeBackup, "beforeUpgrade">): string {
  if (size === undefined) return `known only from the Lease\n${path}`;
  const verified = proof === undefined ? (problem ?? "not verified") : `verified (${proof})`;
  return [`${(size / 1_000_000).toFixed(1)} MB, ${verified}`, ...(places ?? [path])].join("\n");
}
