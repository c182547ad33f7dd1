import type { ReportedLine } from "../../../simulator/in-process";
import { armFault } from "../../../simulator/cluster/faults";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import type { ActionKind, Trigger, Scenario } from "../scenario/scenario";
import { performAction, type ProcessControls } from "./actions";
import type { Trace } from "./timeline";

/** Starts the faults and external actions of a scenario when their triggers fire. */
export interface FaultSchedule {
  /** Takes a line that one of our processes printed. */
  readonly onLine: (text: string, kind: ReportedLine["kind"]) => void;
  /** Counts an event of our processes. */
  readonly count: () => void;
  /** Whether an action of this kind is in effect. */
  readonly isActive: (kind: ActionKind) => boolean;
  /** Kinds of the actions that have begun so far. */
  readonly done: ReadonlySet<ActionKind>;
  /** Ends all faults and actions. Those that have not begun never will. */
  readonly endAll: () => void;
}

/** A fault or an action that waits for its trigger. */
interface Planned {
  readonly begins: Trigger;
  readonly lastsMs: number | undefined;
  readonly action: ActionKind | undefined;
  readonly description: string;
  /** Returns the function that undoes it. */
  readonly begin: () => () => void;
}

export function scheduleFaults(
  sim: SimulatedCluster,
  scenario: Scenario,
  { trace, controls }: { readonly trace: Trace; readonly controls: ProcessControls },
): FaultSchedule {
  const planned = plannedIn(sim, scenario, controls);
  const done = new Set<ActionKind>();
  let lines = 0;
  let events = 0;
  const counts = new Map<string, number>();
  const matches = new Map<Planned, number>();
  const waiting = new Set(planned);
  const clears = new Map<Planned, () => void>();
  const timers: { cancel(): void }[] = [];
  const clear = (each: Planned): void => {
    const end = clears.get(each);
    if (end === undefined) return;
    clears.delete(each);
    trace("fault cleared", each.description);
    end();
  };
  const arm = (each: Planned): void => {
    if (!waiting.delete(each)) return;
    trace("fault armed", each.description);
    if (each.action !== undefined) done.add(each.action);
    clears.set(each, each.begin());
    if (each.lastsMs !== undefined) {
      timers.push(
        sim.clock.after(each.lastsMs, () => {
          clear(each);
        }),
      );
    }
  };
  for (const each of planned) {
    if (each.begins.kind !== "time") continue;
    timers.push(
      sim.clock.after(each.begins.ms, () => {
        arm(each);
      }),
    );
  }
  const onChange = (change: SimulatedChange): void => {
    if (change.kind !== "log") return;
    const { action } = change.entry;
    const times = (counts.get(action) ?? 0) + 1;
    counts.set(action, times);
    for (const each of [...waiting]) {
      const { begins } = each;
      if (begins.kind === "log" && begins.action === action && begins.times === times) arm(each);
    }
  };
  sim.listeners.add(onChange);
  const matchText = (text: string): void => {
    for (const each of [...waiting]) {
      const { begins } = each;
      if (begins.kind !== "text" || !text.includes(begins.text)) continue;
      const times = (matches.get(each) ?? 0) + 1;
      matches.set(each, times);
      if (times === begins.times) arm(each);
    }
  };
  return {
    done,
    isActive: (kind) => [...clears.keys()].some(({ action }) => action === kind),
    count: () => {
      events += 1;
      for (const each of [...waiting])
        if (each.begins.kind === "event" && each.begins.number === events) arm(each);
    },
    onLine: (text, kind) => {
      matchText(text);
      if (kind !== "info" || !text.endsWith(".")) return;
      lines += 1;
      for (const each of [...waiting]) {
        if (each.begins.kind === "line" && each.begins.number === lines) arm(each);
      }
    },
    endAll: () => {
      sim.listeners.delete(onChange);
      for (const timer of timers) timer.cancel();
      waiting.clear();
      for (const each of [...clears.keys()]) clear(each);
    },
  };
}

function plannedIn(
  sim: SimulatedCluster,
  { faults, actions = [] }: Scenario,
  controls: ProcessControls,
): readonly Planned[] {
  return [
    ...faults.map(({ fault, begins, lastsMs }) => ({
      begins,
      lastsMs,
      action: undefined,
      description: JSON.stringify(fault),
      begin: () => armFault(sim, fault),
    })),
    ...actions.map(({ action, begins, lastsMs }) => ({
      begins,
      lastsMs,
      action: action.kind,
      description: JSON.stringify(action),
      begin: () => performAction(sim, action, controls),
    })),
  ];
}
