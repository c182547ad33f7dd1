import assert from "node:assert/strict";
import { type CellEnd, type Interruption, runCell } from "./cell";
import { nameOf, type Row } from "./rows";
import { type EventKind, eventKinds } from "./record-events";

/** Only catches hangs: the largest table takes half an hour of one core. */
export const tableTimeoutMs = 4 * 3_600_000;

/** Part of a table: each of its rows is interrupted in each of its ways. */
interface TablePart {
  readonly rows: readonly Row[];
  readonly interruptions: readonly Interruption[];
  /** Fewer interruptions than this mean that events are no longer recorded. */
  readonly least: number;
  /** The events of a row and an interruption, by their indexes. Default: every event. */
  readonly momentsOf?: (row: number, interruption: number) => Moments;
}

/** Runs and prints the table. Throws if a cell failed. */
export async function runTable(
  title: string,
  { rows, interruptions, least, momentsOf = () => everyMoment }: TablePart,
): Promise<readonly TableRow[]> {
  const results: TableRow[] = [];
  for (const [index, row] of rows.entries())
    for (const [column, interruption] of interruptions.entries())
      results.push(await runRow(row, interruption, momentsOf(index, column)));
  process.stdout.write(`${tableLines(title, results).join("\n")}\n`);
  assert.deepEqual(
    results.flatMap(({ failures }) => failures),
    [],
  );
  const all = results.reduce((total, { counts }) => total + allOf(counts), 0);
  assert.ok(all >= least, `only ${all} interruptions`);
  return results;
}

/** The results of one interruption on one row. */
interface TableRow {
  readonly row: Row;
  readonly interruption: Interruption;
  /** Number of interruptions by kind of event. */
  readonly counts: ReadonlyMap<EventKind, number>;
  readonly takeovers: number;
  /** Runs that were needed after the interrupted ones. */
  readonly runs: number;
  /** One line for each failure, with the command that replays it. */
  readonly failures: readonly string[];
}

const maxFailures = 10;

/** The numbers of the events to interrupt. */
export interface Moments {
  readonly first: number;
  /** Odd, because some interruptions alternate between two ways. */
  readonly every: number;
}

const everyMoment: Moments = { first: 1, every: 1 };

/** Interrupts the row at each of these events. */
export async function runRow(
  row: Row,
  interruption: Interruption,
  { first, every }: Moments = everyMoment,
): Promise<TableRow> {
  const counts = new Map<EventKind, number>();
  const failures: string[] = [];
  let takeovers = 0;
  let runs = 0;
  for (let moment = first; failures.length < maxFailures; moment += every) {
    const end = await tryCell({ row, interruption, moment }, failures);
    if (end === undefined) continue;
    if (end.event === undefined) break;
    counts.set(end.event.kind, (counts.get(end.event.kind) ?? 0) + 1);
    runs += end.runs;
    if (end.tookOver) takeovers += 1;
  }
  return { row, interruption, counts, takeovers, runs, failures };
}

interface Cell {
  readonly row: Row;
  readonly interruption: Interruption;
  readonly moment: number;
}

async function tryCell(cell: Cell, failures: string[]): Promise<CellEnd | undefined> {
  const { row, interruption, moment } = cell;
  try {
    return await runCell(row, interruption, moment);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    failures.push(`${message.replace(/\s+/g, " ")} — ${replayCommand(cell)}`);
    return undefined;
  }
}

/** The command that replays this cell as a timeline. */
function replayCommand({ row, interruption, moment }: Cell): string {
  return `npm run simulate -- --interrupt "${nameOf(row)}" --by "${interruption.name}" --event ${moment}`;
}

export function tableLines(title: string, results: readonly TableRow[]): readonly string[] {
  const used = eventKinds.filter((kind) => results.some(({ counts }) => counts.has(kind)));
  const head = ["interrupted runs", ...used, "all", "taken over", "runs after", "failures"];
  const body = results.map(({ row, interruption, counts, takeovers, runs, failures }) => [
    `${nameOf(row)}, ${interruption.name}`,
    ...used.map((kind) => String(counts.get(kind) ?? 0)),
    String(allOf(counts)),
    String(takeovers),
    String(runs),
    String(failures.length),
  ]);
  const widths = head.map((_, column) =>
    Math.max(...[head, ...body].map((cells) => cells[column]?.length ?? 0)),
  );
  const line = (cells: readonly string[]): string =>
    `    ${cells.map((cell, column) => (column === 0 ? cell.padEnd(widths[0] ?? 0) : cell.padStart(widths[column] ?? 0))).join("  ")}`;
  return [`  ${title}`, line(head), ...body.map(line)];
}

/** Number of interruptions of all kinds. */
function allOf(counts: TableRow["counts"]): number {
  return [...counts.values()].reduce((total, count) => total + count, 0);
}
