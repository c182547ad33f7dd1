import { openScreen, type Screen } from "../../errors/screen";
import { fitLabel, type RowName } from "../../plan/lines/row-names";
import type { Activity } from "../../report/activity";
import type { Wordings } from "../../report/node-rows";
import { onShutdownSignal } from "../../adapters/system/shutdown-handler";
import { repeatEvery, systemClock } from "../../adapters/system/clock";
import {
  type EngineLog,
  engineLog,
  type EngineLogOptions,
  printLine,
} from "../../adapters/system/engine-log";
import { widthUnderPulumi } from "../../adapters/system/wrap-diagnostic";
import type { Progress } from "./dependencies";
import { parseUrn } from "../../model/urn";
import { describeEvent, withNode } from "../../model/progress-event";

interface ProgressOptions extends EngineLogOptions {
  readonly screen?: Screen | undefined;
  /** See `liveTableWidth`. Called at most once, and only if there is progress to show. */
  readonly tableWidth?: () => number | undefined;
  readonly now?: () => number;
  /** Milliseconds between two updates of the clocks. */
  readonly tickMs?: number;
}

/** A way to show progress: in a log, or in Pulumi's table on a wide or a narrow terminal. */
interface Display {
  addRows(rows: ReadonlyMap<string, RowName>): void;
  /** A finished step. It is not repeated in the final diagnostics. */
  step(line: string): void;
  update(activity: Activity): void;
}

/** The resources of this process that report progress. If there are several, each status names its own. */
const reporting = new Set<object>();

/**
 * Sends progress to the Pulumi CLI, in the form that suits its display. If a signal ends the process, prints what was
 * in progress.
 */
export function openProgress(options: ProgressOptions): Progress {
  const { urn = "", tableWidth = widthUnderPulumi, now = () => systemClock.now() } = options;
  const { screen = openScreen(undefined) } = options;
  const log = engineLog(options);
  const self = {};
  reporting.add(self);
  let overview = "";
  let done = "";
  let last: string | undefined;
  let read: (() => Activity) | undefined;
  let stopTicking: (() => void) | undefined;
  let opened: Display | undefined;
  // A narrow terminal shows only the phase.
  const inContext = (line: string): string =>
    [overview, reporting.size > 1 ? (parseUrn(urn).name ?? "") : "", line]
      .filter((part) => part !== "")
      .join(" · ");
  const openDisplay = (width: number | undefined): Display => {
    if (width === undefined) return logDisplay(log, { inContext, now });
    const room = width - infoColumnOf(urn);
    if (room < minInfoWidth) return narrowDisplay(log, () => done, now);
    return tableDisplay(log, { inContext, done: () => done, room: room - reservedColumns });
  };
  const display = (): Display => (opened ??= openDisplay(tableWidth()));
  const refresh = (): void => {
    if (read === undefined) return;
    const activity = read();
    last = activity.headline || last;
    display().update(activity);
  };
  const unwatch = onShutdownSignal((signal) => {
    // There is no time for a call to the engine, but it forwards stderr.
    if (last !== undefined) printLine(`Ended by ${signal} at: ${last}`);
  });
  return {
    emit: (event) => {
      if (event.kind === "phase-started" || event.kind === "regression-opened") refresh();
      const line = describeEvent(event);
      if (line === undefined) return;
      last = line;
      if (event.kind === "node-upgraded") display().step(line);
      else if (read === undefined) log.status(inContext(line));
      else refresh();
    },
    addRows: (rows) => {
      if (rows.size > 0) display().addRows(rows);
    },
    follow: (activity) => {
      read = activity;
      stopTicking = repeatEvery(options.tickMs ?? 2_000, refresh);
    },
    overview: (text, count = text) => {
      done = count;
      overview = text;
      refresh();
    },
    info: (message, kind) => {
      const line = screen(message);
      last = line;
      if (kind === "progress") display().step(line.replace(/\n */g, " "));
      else log.info(line);
    },
    warn: (line) => {
      log.warn(screen(line));
    },
    end: async () => {
      reporting.delete(self);
      stopTicking?.();
      read = undefined;
      unwatch();
      await log.flush();
      log.close();
    },
  };
}

/** Well below the inactivity timeout of CI systems. */
const heartbeatMs = 30_000;

/** Every message is a permanent line without its row's name. So each names its node, and timer-only changes are throttled. */
function logDisplay(
  log: EngineLog,
  { inContext, now }: { inContext: (line: string) => string; now: () => number },
): Display {
  const printed = new Map<string, { readonly state: string | undefined; readonly at: number }>();
  let printedAt = now();
  let context = inContext("");
  const print = (line: string): void => {
    printedAt = now();
    context = inContext("");
    log.status(inContext(line));
  };
  return {
    addRows: () => undefined,
    step: print,
    update: ({ active, states, headline }) => {
      for (const node of printed.keys()) if (!active.has(node)) printed.delete(node);
      for (const [node, text] of active) {
        const state = states.get(node);
        const before = printed.get(node);
        if (before !== undefined && before.state === state && now() - before.at < heartbeatMs)
          continue;
        printed.set(node, { state, at: now() });
        print(withNode(node, text));
      }
      if (context !== inContext("") && inContext("") !== "") print("");
      if (headline !== "" && now() - printedAt >= heartbeatMs) print(headline);
    },
  };
}

/** Pulumi leaves the last column empty, and its Status column grows by one after 1,000 seconds. */
const reservedColumns = 2;

/** The shortest wording of every row fits into this, with the reserved columns. */
const minInfoWidth = 14;

/** Pulumi needs nine more lines, and repeats its header in the scrollback once they exceed a terminal's 24. */
const maxNarrowRows = 14;
const briefStepMs = 2_000;
const disruptivePhases = ["drains", "installs", "reboots"];

/**
 * For a terminal that cuts off the Info column. Type and Name remain, but they cannot change. So each node and each
 * step that is not brief gets a new row, and the table reads like a log.
 */
function narrowDisplay(log: EngineLog, done: () => string, now: () => number): Display {
  let names: ReadonlyMap<string, RowName> = new Map();
  let count = 0;
  const append = (label: string): void => {
    const key = String(count++);
    if (count < maxNarrowRows) log.addRows([{ label, target: done(), key }]);
    if (count === maxNarrowRows) log.addRows([{ label: "More: status --watch", target: "", key }]);
  };
  let current = { step: "", since: 0, shown: new Set<string>() };
  return {
    addRows: (rows) => {
      names = rows;
    },
    step: () => undefined,
    update: ({ phases, rolledBack, regressions, step = "" }) => {
      markRolledBack(log, names, rolledBack);
      // Even a full table gets these rows.
      for (const node of regressions.keys())
        log.addRows([{ label: names.get(node)?.label ?? "Cluster", target: "regression?" }]);
      if (step !== "" && step !== current.step) current = { step, since: now(), shown: new Set() };
      const { since, shown } = current;
      if (step !== "" && shown.size === 0 && now() - since >= briefStepMs) {
        shown.add("");
        append(fitLabel(step));
      }
      for (const [node, phase] of phases) {
        const name = names.get(node);
        if (!name || shown.has(node) || !disruptivePhases.includes(phase)) continue;
        shown.add(node);
        append(name.label);
      }
    },
  };
}

interface Table {
  readonly inContext: (line: string) => string;
  readonly done: () => string;
  /** The width of the Info column. Pulumi cuts a longer text in mid-word. */
  readonly room: number;
}

/** Each message replaces the text of its row, with the longest wording that fits. */
function tableDisplay(log: EngineLog, { inContext, done, room }: Table): Display {
  let names: ReadonlyMap<string, RowName> = new Map();
  const isChanged = changeDetector();
  const fit = (wordings: Wordings): string =>
    wordings.find((each) => each !== "" && each.length <= room) ?? wordings.at(-1) ?? "";
  return {
    addRows: (rows) => {
      names = rows;
      log.addRows([...rows.values()]);
    },
    step: (line) => {
      log.resourceStatus(line);
    },
    update: ({ headline, active, wordings, rolledBack, regressions }) => {
      // A node's own row says what it does.
      const [latest = ""] = [...active.keys()].slice(-1);
      const ofCluster = names.has(latest) ? "" : headline;
      const context = inContext("");
      const terse = context.replace(" done,", ",");
      const [, withoutRow] = [...regressions].find(([node]) => !names.has(node)) ?? [];
      // The estimate does not include the wait for a regression.
      const overview =
        regressions.size > 0
          ? [[done(), "waiting"].filter(Boolean).join(", "), "Waiting"]
          : [inContext(ofCluster), context, terse, done() || fitLabel(ofCluster, room)];
      const line = fit(withoutRow ?? overview);
      if (isChanged("", line)) log.status(line);
      for (const [node, name] of names) {
        const text = fit(regressions.get(node) ?? wordings.get(node) ?? []);
        if (isChanged(node, text)) log.row(name, text);
      }
      markRolledBack(log, names, rolledBack);
    },
  };
}

/** Pulumi clears the Info column at the end, and cannot rename a row. So a node that was rolled back gets another one. */
function markRolledBack(
  log: EngineLog,
  names: ReadonlyMap<string, RowName>,
  nodes: readonly string[],
): void {
  const rows = nodes.flatMap((node) => names.get(node) ?? []);
  if (rows.length > 0) log.addRows(rows.map(({ label }) => ({ label, target: "rolled back" })));
}

/** Returns a function that says whether a subject's text differs from the one in the previous call. */
function changeDetector(): (subject: string, text: string) => boolean {
  const shown = new Map<string, string>();
  return (subject, text) => {
    const before = shown.get(subject) ?? "";
    shown.set(subject, text);
    return before !== text;
  };
}

/** Where the Info column starts, unless other resources widen the table (pulumi/pulumi pkg/backend/display/rows.go). */
function infoColumnOf(urn: string): number {
  const { project = "", stack = "", types = "", name = "" } = parseUrn(urn);
  const widest = ` +   ├─ pulumi-nodejs:dynamic:Talos    creating (100s)...  `;
  const parents = types.split("$").length - 1;
  // The Name column also has the row of the stack, and those of the nodes.
  const names = [`${project}-${stack}`, name, "→1.13.10"];
  return widest.length + "│  ".length * parents + Math.max(...names.map(({ length }) => length));
}
