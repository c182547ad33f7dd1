import { redact } from "../errors/redact";
import type { Plan } from "../model/plan";
import { describeDuration } from "../model/text";
import { type PhaseStart, phaseName } from "../model/timeline";
import type { Clock, Reporter } from "../ports";
import {
  describeWait,
  type ProgressEvent,
  type WaitSubject,
  withNode,
} from "../model/progress-event";
import { NodeRows, type Wordings } from "./node-rows";
import { OpenRegressions } from "./open-regressions";

/** What a run is doing right now. Each text for something in progress includes its elapsed time. */
export interface Activity {
  /** The most recent of `active`, or else the current step. */
  readonly headline: string;
  /** The title of the current step. */
  readonly step?: string | undefined;
  /** What is in progress by node, most recent last. The empty name stands for the cluster. */
  readonly active: ReadonlyMap<string, string>;
  /** For each of `active`, a key that changes only if there is news, and not as time passes. */
  readonly states: ReadonlyMap<string, string>;
  /** The key of the phase that each node is in, if any. */
  readonly phases: ReadonlyMap<string, string>;
  /** A text for each node that is queued, finished or active, in that order. */
  readonly rows: ReadonlyMap<string, string>;
  /** For a table that has little room: each node's phase and version first, and details only in the longer wordings. */
  readonly wordings: ReadonlyMap<string, Wordings>;
  readonly rolledBack: readonly string[];
  /** For each node with an open regression, and for the cluster under the empty name: what its row says instead. */
  readonly regressions: ReadonlyMap<string, Wordings>;
}

export interface ActivityTracker {
  /** Records what is reported, then passes it on. */
  readonly reporter: Reporter;
  readonly current: () => Activity;
  /** Sets the remaining plan, and the nodes that are shown as queued before their turn. */
  readonly setPlan: (plan: Pick<Plan, "hops">, queued: readonly string[]) => void;
}

/** A phase, a wait or a status, and when it began. */
interface Timed {
  readonly name: string;
  readonly since: number;
}

/** A wait or a status. */
interface Detail extends Timed {
  /** A node that has no row for it, so that it is shown with the cluster. */
  readonly node: string | undefined;
  readonly reason?: string | undefined;
  readonly wait?: WaitSubject | undefined;
  readonly isTimer?: boolean | undefined;
}

/** A node, or the cluster. */
interface Subject {
  phase?: Timed | undefined;
  status?: Detail | undefined;
  waits: Detail[];
}

/** Most waits are one API call. They are not shown. */
const shortWaitMs = 2_000;

/** Derives the live progress of a run from what it reports. Secrets are redacted. */
export function trackActivity(reporter: Reporter, clock: Pick<Clock, "now">): ActivityTracker {
  const subjects = new Map<string, Subject>();
  const finished = new Map<string, string>();
  const durations = new Map<string, number[]>();
  const nodes = new Set<string>();
  const nodeRows = new NodeRows();
  const openRegressions = new OpenRegressions();
  let queue: ReadonlyMap<string, string> = new Map();

  /** Returns the subject, which becomes the most recent one. */
  const touch = (name: string): Subject => {
    const subject = subjects.get(name) ?? { waits: [] };
    subjects.delete(name);
    subjects.set(name, subject);
    return subject;
  };
  const beginNode = ({ name, does }: PhaseStart): void => {
    const now = clock.now();
    const subject = touch(name);
    const { phase } = subject;
    nodes.add(name);
    if (phase !== undefined)
      durations.set(phase.name, [...(durations.get(phase.name) ?? []), now - phase.since]);
    if (does !== undefined) finished.delete(name);
    else if (phase !== undefined && !finished.has(name))
      finished.set(name, `Stopped while ${phaseName(phase.name).toLowerCase()}`);
    subject.phase = does === undefined ? undefined : { name: does, since: now };
    subject.status = undefined;
    touch("").status = undefined;
    touch(name);
  };
  const beginStep = ({ does }: PhaseStart): void => {
    for (const subject of subjects.values()) subject.status = undefined;
    touch("").phase = does === undefined ? undefined : { name: does, since: clock.now() };
  };
  const recordStatus = (status: Omit<Detail, "since">): void => {
    const { node = "" } = status;
    // Outside a phase or a wait, nothing would ever clear it from the node's row.
    const hasRow = !isIdle(subjects.get(node) ?? { waits: [] });
    const subject = touch(hasRow ? node : "");
    const detail = { ...status, node: hasRow ? undefined : status.node };
    const same = [...subject.waits, subject.status].find((each) => isSameDetail(each, detail));
    subject.status = { ...detail, since: same?.since ?? clock.now() };
  };
  const beginWait = (wait: WaitSubject): void => {
    const { node = "" } = wait;
    const hasRow = nodes.has(node);
    const detail = {
      name: describeWait(wait),
      node: hasRow ? undefined : wait.node,
      wait,
      since: clock.now(),
    };
    touch(hasRow ? node : "").waits.push(detail);
  };
  const endWait = (wait: WaitSubject): void => {
    for (const subject of [subjects.get(wait.node ?? ""), subjects.get("")]) {
      const ended = subject?.waits.find((each) => each.wait === wait);
      if (subject === undefined || ended === undefined) continue;
      subject.waits = subject.waits.filter((each) => each !== ended);
      // Nothing else would clear the status of a node that is outside its turn.
      const isIdleNode = ended.node === undefined && wait.node !== undefined && isIdle(subject);
      if (isIdleNode || isSameDetail(subject.status, ended)) subject.status = undefined;
    }
  };
  const record = (event: ProgressEvent): void => {
    nodeRows.record(event);
    openRegressions.record(event);
    switch (event.kind) {
      case "phase-started":
        if (event.of === "node") beginNode(event);
        if (event.of === "cluster") beginStep(event);
        break;
      case "status":
        recordStatus({ node: event.node, name: event.text, isTimer: event.isTimer });
        break;
      case "waiting": {
        const { wait, reason, isTimer } = event;
        recordStatus({ node: wait.node, name: describeWait(wait), reason, wait, isTimer });
        break;
      }
      case "wait-started":
        beginWait(event.wait);
        break;
      case "wait-ended":
        endWait(event.wait);
        break;
      case "node-upgraded": {
        const result = `${event.version} (${event.component ?? "Talos"})`;
        finished.set(
          event.node,
          nodeRows.rolledBack().includes(event.node) ? `Rolled back to ${result}` : result,
        );
        break;
      }
      default:
        break;
    }
  };
  const current = (): Activity => {
    const now = clock.now();
    const active = new Map<string, string>();
    const activeRows = new Map<string, string>();
    const states = new Map<string, string>();
    const phases = new Map<string, string>();
    for (const [name, subject] of subjects) {
      const shown = selectShown(subject, name !== "", now);
      const text = describe(shown, now, durations);
      if (text !== undefined) {
        active.set(name, redact(text));
        activeRows.set(name, redact(describeReasonFirst(name, shown, now) ?? text));
      }
      states.set(name, stateOf(shown));
      if (name !== "" && subject.phase !== undefined) phases.set(name, subject.phase.name);
    }
    const regressions = new Map(
      openRegressions.subjects().map((name) => [name, openRegressions.wordings(name)]),
    );
    for (const [name, [text = ""]] of regressions) activeRows.set(name, text);
    const rows = new Map<string, string>();
    for (const [name, text] of [...queue, ...finished, ...activeRows]) {
      rows.delete(name);
      if (name !== "") rows.set(name, text);
    }
    const [name = "", text] = [...active].at(-1) ?? [];
    const step = subjects.get("")?.phase;
    const headline = text ?? (step === undefined ? "" : withElapsed(step, now));
    const wordings = new Map([...rows.keys()].map((node) => [node, wordingsOf(node, now)]));
    const rolledBack = nodeRows.rolledBack();
    return {
      headline: withNode(name, headline),
      step: step?.name,
      active,
      states,
      phases,
      rows,
      wordings,
      rolledBack,
      regressions,
    };
  };
  const wordingsOf = (node: string, now: number): Wordings => {
    const subject = subjects.get(node) ?? { waits: [] };
    const { phase } = subject;
    const { detail } = selectShown(subject, true, now);
    const elapsed =
      phase &&
      `${describeDuration(now - phase.since)}${selfExplanatory.includes(phase.name) ? usual(durations.get(phase.name)) : ""}`;
    const reason = detail?.reason ? withoutOwnName(detail.reason, node) : detail?.name;
    return nodeRows.wordings(node, elapsed, reason && redact(reason));
  };
  return {
    current,
    setPlan: ({ hops }, queued) => {
      for (const change of hops.flatMap(({ changes }) => changes))
        if ("node" in change) nodes.add(change.node);
      nodeRows.setPlan(hops[0], queued);
      queue = new Map(queued.map((node) => [node, "Queued"]));
    },
    reporter: {
      emit: (event) => {
        record(event);
        reporter.emit(event);
      },
      info: reporter.info,
      warn: reporter.warn,
    },
  };
}

function isIdle({ phase, waits }: Subject): boolean {
  return phase === undefined && waits.length === 0;
}

function isSameDetail(left: Detail | undefined, right: Pick<Detail, "name" | "node">): boolean {
  return left?.name === right.name && left.node === right.node;
}

/** In these phases, failed probes are expected and say no more than the name of the phase. */
const selfExplanatory = ["installs", "reboots"];

/** The parts of a subject that its row shows. */
interface Shown {
  readonly phase?: Timed | undefined;
  readonly detail?: Detail | undefined;
}

function selectShown({ phase, status, waits }: Subject, isNode: boolean, now: number): Shown {
  const wait = waits.findLast(({ since }) => now - since >= shortWaitMs);
  const isWaitNewer = wait !== undefined && wait.since > (status?.since ?? -Infinity);
  const detail = isWaitNewer ? wait : status;
  if (!isNode || phase === undefined) return { detail };
  // A hook after a failure runs in whatever phase the node had reached.
  if (detail !== undefined && (phase.name === "waits" || detail.wait?.isHook)) return { detail };
  return selfExplanatory.includes(phase.name) ? { phase } : { phase, detail };
}

function describe(
  { phase, detail }: Shown,
  now: number,
  durations: ReadonlyMap<string, readonly number[]>,
): string | undefined {
  if (phase === undefined) return detail && describeDetail(detail, now);
  const elapsed = withElapsed({ ...phase, name: phaseName(phase.name) }, now);
  if (selfExplanatory.includes(phase.name)) return `${elapsed}${usual(durations.get(phase.name))}`;
  return [elapsed, detail?.name, detail?.reason].filter((part) => part !== undefined).join(": ");
}

/** A terminal may cut a row, so the reason comes first. Undefined if there is only a phase to show. */
function describeReasonFirst(
  node: string,
  { phase, detail }: Shown,
  now: number,
): string | undefined {
  if (detail === undefined) return undefined;
  const reason = detail.reason && withoutOwnName(detail.reason, node);
  const context =
    phase === undefined
      ? [withElapsed(detail, now)]
      : [detail.name, withElapsed({ ...phase, name: phaseName(phase.name) }, now)];
  return reason ? [reason, ...context].join(" · ") : capitalize(context.join(" · "));
}

/** The row has the node's name already. The name of a check, such as `nodes-ready`, says less than what follows it. */
function withoutOwnName(reason: string, node: string): string {
  const text = reason.replace(/^[a-z]+(?:-[a-z]+)+: /, "").replaceAll(` on ${node} `, " ");
  const subject = [`${node}: `, `${node} `].find((each) => text.startsWith(each)) ?? "";
  return text.slice(subject.length);
}

function stateOf({ phase, detail }: Shown): string {
  const news = detail?.isTimer ? [detail.wait?.what] : [detail?.name, detail?.reason];
  return JSON.stringify([phase?.name, detail?.node, ...news]);
}

function describeDetail({ node, name, reason, since }: Detail, now: number): string {
  const elapsed = withElapsed(
    { name: node === undefined ? capitalize(name) : withNode(node, name), since },
    now,
  );
  return reason === undefined ? elapsed : `${elapsed}: ${reason}`;
}

function withElapsed({ name, since }: Timed, now: number): string {
  return `${name}, ${describeDuration(now - since)}`;
}

/** The mean of what the phase took on other nodes. */
function usual(durations: readonly number[] = []): string {
  if (durations.length === 0) return "";
  const meanMs = durations.reduce((sum, ms) => sum + ms) / durations.length;
  return meanMs < 1_000 ? "" : ` of ~${describeDuration(meanMs)}`;
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
