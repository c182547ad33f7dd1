import { cliCommand, pulumiUp } from "../provider/errors/commands";
import { type Message, msg } from "../provider/errors/message";
import { type CurrentStack, render } from "../provider/errors/render";
import { renderScreen } from "../provider/errors/screen";
import { counted, describeDuration, printable } from "../provider/model/text";
import type { LeaseFacts } from "../provider/ports/leases";
import { heldSince, progressOn, renewedWhen } from "../provider/lease/lease";
import { readPause } from "../provider/state/pause";
import type { CommandResult } from "./command-line/command";
import { wrapLine } from "../provider/errors/wrap";
import { howToResume } from "./describe-lease";
import { isHeld } from "./lease";
import { explainPause } from "./pause";
import { otherActivityOn, stepTitle, withStepTitle } from "./run-status";
import { type NodeStatus, runAsJson, timeAsJson } from "./status-json";
import type { Frame, LastFrame } from "./watch";
import { holderOf } from "../provider/model/holder";
import { describeUnfinishedRun } from "../provider/state/describe-run";
import { recordOfHolder, unfinishedRunOn } from "../provider/state/read-lease";
import { alignColumns } from "../provider/model/table";

interface Size {
  readonly columns: number;
  readonly rows: number;
}

const unlimited: Size = { columns: Infinity, rows: Infinity };

/** A header, then one row per node. */
export function describeFrame(
  frame: Frame,
  { columns, rows }: Size = unlimited,
  stack?: CurrentStack,
): readonly string[] {
  const problem =
    frame.problem === "" ? [] : [`Cannot read the cluster, retrying: ${frame.problem}`];
  const head = [
    ...headOf(frame),
    ...pauseLines(frame).map((line) => render(line, stack)),
    ...problem,
  ].flatMap((line) => wrapLine(printable(line), columns, 2));
  return [...head, "", ...nodeRows(frame, { columns, rows: rows - head.length - 1 })];
}

function pauseLines({ lease }: Frame): readonly Message[] {
  const pause = lease && readPause(lease);
  return pause === undefined ? [] : [explainPause(pause)];
}

function headOf({ state, lease, at, remainingMs }: Frame): readonly string[] {
  if (state === "succeeded") return ["The upgrade succeeded."];
  if (state === "unfinished") return ["The upgrade was stopped or failed."];
  if (state === "ended") return ["The run has ended."];
  if (!isHeld(lease))
    return state === "idle" ? ["Waiting for an upgrade to start. Ctrl-C exits."] : [];
  const by = `By ${holderOf(lease)}`;
  if (state === "dead") return ["The run is dead.", by];
  const updated = `Started ${heldSince(lease, at)} ago, updated ${renewedWhen(lease, at)}`;
  if (state !== "stale") return [...progressLines(lease), by, updated];
  const left = describeDuration(remainingMs);
  return [`The run may be dead. Waiting ${left} more for it to renew its Lease.`, by, updated];
}

function progressLines(lease: LeaseFacts): readonly string[] {
  const { overview } = progressOn(lease);
  const step = recordOfHolder(lease)?.step?.name;
  const title = [overview, step === undefined ? "" : stepTitle(step)].filter(Boolean).join(" · ");
  return [title || "Preparing the upgrade", ...otherActivityOn(lease)];
}

function nodeRows({ nodes, lease, state }: Frame, { columns, rows }: Size): readonly string[] {
  const { rows: reported, active: inProgress } = progressOn(
    isHeld(lease) ? lease : { annotations: {} },
  );
  const isOutdated = state === "stale" || state === "dead";
  const labels = alignColumns(
    nodes.map(({ name, talos }) => [printable(name), printable(talos ?? "?")]),
  );
  const linesOf = ({ name, reachable, ready }: NodeStatus, index: number): readonly string[] => {
    const row = reported.get(name) ?? "";
    const isActive = inProgress.includes(name);
    const condition = reachable ? "Not Ready" : "Unreachable";
    const live = ready === true || (isActive && !isOutdated) ? "" : condition;
    const text = [live, isActive && isOutdated ? `Last reported: ${row}` : row].filter(Boolean);
    const start = `${labels[index] ?? ""}  `;
    const indent = Math.min(start.length, Math.floor(columns / 2));
    return wrapLine(`${start}${text.join("; ")}`.trimEnd(), columns, indent).map((line) =>
      // A long name gives up its indentation rather than its end.
      line.length > columns ? line.trimStart().padStart(columns) : line,
    );
  };
  const all = new Map(nodes.map((node, index) => [node.name, linesOf(node, index)]));
  if ([...all.values()].flat().length <= rows) return [...all.values()].flat();
  // The Lease lists the rows that changed last at its end.
  const recent = [...reported.keys()].toReversed();
  const active = recent.filter((name) => inProgress.includes(name));
  const shown = fitting(new Set([...active, ...recent, ...all.keys()]), all, rows - 1);
  return [
    ...[...all].flatMap(([name, lines]) => (shown.has(name) ? lines : [])),
    `… and ${counted(all.size - shown.size, "more node")}`,
  ];
}

/** The first nodes whose lines fit into so many rows. */
function fitting(
  names: Iterable<string>,
  lines: ReadonlyMap<string, readonly string[]>,
  rows: number,
): ReadonlySet<string> {
  const chosen = new Set<string>();
  let used = 0;
  for (const name of names) {
    used += lines.get(name)?.length ?? 0;
    if (used > rows) break;
    if (lines.has(name)) chosen.add(name);
  }
  return chosen;
}

/** One line of `status --watch --json`. */
export function frameAsJson({ at, state, lease, nodes, problem }: Frame): object {
  const run = isHeld(lease) ? runAsJson(lease) : null;
  const pause = (lease && readPause(lease)) ?? null;
  return { time: timeAsJson(at), state, run, pause, nodes, problem: problem || null };
}

/** How the run ended, and what to do next. */
export function describeOutcome(frame: LastFrame, stack?: CurrentStack): CommandResult {
  const { state, lease } = frame;
  const record = unfinishedRunOn(lease);
  const left = record ? [describeUnfinishedRun(withStepTitle(record))] : [];
  switch (state) {
    case "succeeded":
      return success(renderScreen(msg`Done. For details, run: ${cliCommand("report")}`, stack));
    case "ended":
      return success("The run recorded no result in the cluster. See the output of pulumi up.");
    case "unfinished":
      return failure(
        ...left,
        renderScreen(
          pauseLines(frame)[0] ??
            msg`The output of pulumi up says why. To continue, run ${pulumiUp}.`,
          stack,
        ),
      );
    case "dead":
      return failure(
        "The run no longer renews its Lease, so it is dead or cut off from the cluster.",
        ...left,
        renderScreen(howToResume, stack),
      );
  }
}

function success(line: string): CommandResult {
  return { exitCode: 0, stdout: `${line}\n`, stderr: "" };
}

function failure(...lines: readonly string[]): CommandResult {
  return { exitCode: 1, stdout: "", stderr: `${lines.join("\n")}\n` };
}
