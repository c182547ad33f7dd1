import { describePause, type Gate } from "../../provider/model/gate";
import { counted, groupBy, listed, printable } from "../../provider/model/text";
import { describeHold } from "../../provider/plan/held-nodes";
import type { CommandResult } from "../command-line/command";
import type { StackRow } from "./read-all-stacks";
import { alignColumns } from "../../provider/model/table";

const heading = ["STACK", "TALOS", "KUBERNETES", "PENDING", "WAITING FOR", "LAST RESULT"];

/**
 * A table of the clusters, followed by the reasons that would not fit in a column. If the table is wider than the
 * terminal, each cluster gets a few lines instead.
 */
export function describeStacks(rows: readonly StackRow[], columns = Infinity): string {
  if (rows.length === 0) return "This project has no stacks.\n";
  const byStack = groupBy(rows, ({ stack }) => stack);
  const nameOf = ({ stack, cluster }: StackRow): string =>
    byStack.get(stack)?.length === 1 ? stack : `${stack} (${cluster ?? ""})`;
  const cells = rows.map((row) => [nameOf(row), ...cellsOf(row)].map((cell) => printable(cell)));
  const table = alignColumns([heading, ...cells]).map((line) => line.trimEnd());
  const lines = table.every(({ length }) => length <= columns) ? table : cells.flatMap(formatBlock);
  const unhealthy = new Set(rows.flatMap(({ stack, outage }) => (outage === null ? [] : stack)));
  const notes = [...new Set(rows.flatMap((row) => notesOf(row, unhealthy)))].map((note) =>
    printable(note),
  );
  return `${[...lines, ...(notes.length === 0 ? [] : ["", ...notes])].join("\n")}\n`;
}

function formatBlock([name, talos, kubernetes, ...details]: readonly string[]): readonly string[] {
  const labels = ["Pending:    ", "Waiting for:", "Last result:"];
  return [
    talos === "-" ? `${name}:` : `${name}: Talos ${talos}, Kubernetes ${kubernetes}`,
    ...details.flatMap((text, at) => (text === "-" ? [] : `  ${labels[at]} ${text}`)),
  ];
}

function cellsOf(row: StackRow): readonly string[] {
  const { talosVersion, kubernetesVersion, pending, gate, held, pause } = row;
  const heldCount = new Set(held.flatMap(({ nodes }) => nodes)).size;
  const cells = [
    talosVersion,
    kubernetesVersion,
    pending ?? (heldCount === 0 ? null : `${counted(heldCount, "node")} kept back`),
    pause === null ? gate && describeWait(gate) : "resume (paused)",
  ];
  return [...cells.map((cell) => cell ?? "-"), describeResult(row)];
}

function describeWait({ state, opensAt, waitingFor }: Gate): string | null {
  if (state === "open") return null;
  const stacks = listed(waitingFor.map(({ stack }) => stack));
  if (state !== "waiting") return `${stacks} (${state})`;
  return opensAt === null ? stacks : `${stacks} until ${opensAt}`;
}

function describeResult({ cluster, lastRun, problem, outage }: StackRow): string {
  if (problem !== null) return "unreadable";
  if (cluster === null) return "no cluster";
  if (outage !== null && (lastRun === null || lastRun.result === "succeeded"))
    return `unhealthy since ${outage.since.slice(0, 10)}`;
  if (lastRun === null) return "-";
  if (lastRun.result === "unfinished") return "running or killed";
  const code = lastRun.code === undefined ? "" : ` (${lastRun.code})`;
  return `${lastRun.rolledBack ? "rolled back" : lastRun.result} ${lastRun.time.slice(0, 10)}${code}`;
}

/** The outage of a stack in `unhealthy` has a note of its own, so the gates that wait for it do not repeat it. */
function notesOf(
  { stack, problem, gate, outage, pause, held }: StackRow,
  unhealthy: ReadonlySet<string>,
): readonly string[] {
  const own = [
    problem,
    outage && `unhealthy since ${outage.since}: ${outage.reason}`,
    pause && describePause(pause),
    ...held.map(describeHold),
  ];
  return [
    ...own.flatMap((note) => (note === null ? [] : `${stack}: ${note}.`)),
    ...(gate?.waitingFor ?? [])
      .filter((awaited) => !(unhealthy.has(awaited.stack) && awaited.cause === "outage"))
      .map((awaited) => `${awaited.stack}: ${awaited.reason}.`),
  ];
}

export function exitCodeOf(rows: readonly StackRow[]): CommandResult["exitCode"] {
  const needsAttention = ({ problem, gate, lastRun, outage }: StackRow): boolean =>
    problem !== null ||
    outage !== null ||
    gate?.state === "unreadable" ||
    lastRun?.result === "failed" ||
    lastRun?.result === "refused";
  if (rows.some(needsAttention)) return 1;
  return rows.some(({ pending, lastRun }) => pending !== null || lastRun?.result === "unfinished")
    ? 2
    : 0;
}
