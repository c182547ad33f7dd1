import type { Change } from "../../../model/changes/hop-changes";
import { describePressure, type Pressure } from "../../../model/pressure";
import { type Evidence, type Regression, updateEvidence } from "../../../model/regression";
import { type KubernetesNodeFacts, unlessPortError } from "../../../ports";
import { withRetry, waitUntilResolved } from "../../../verify/wait-for";
import { pressureLimitMs } from "../../cluster/conditions/node-pressure";
import { recoveryAfterRevert, reportRegression, reportWorking } from "../../job/regressions";
import type { ObservedRegression } from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import {
  changesSince,
  type ObservedNode,
  observedNodes,
  unchangedNodes,
} from "../../job/hop/changed-nodes";
import { lossReport } from "./loss-error";
import type { Signal, SignalReport } from "./signal";
import { isLossAllowed } from "../../job/allow/overruling";
import type { Selection } from "../../job/analysis";

/** A changed node must be able to keep its pods. */
export const pressureSignal: Signal = { observe, retest };

const signal = "node-pressure";
const intervalMs = 5_000;

/** A kubelet starts without any pressure, and evaluates its thresholds every 10 s. */
const reliefMs = 30_000;

/** A changed node with conditions that it did not have before. */
interface PressedNode {
  readonly changed: ObservedNode;
  readonly conditions: readonly Pressure[];
  /** An unchanged node has one of them too. */
  readonly isShared: boolean;
}

async function observe(run: RunState, { stage }: Selection): Promise<readonly SignalReport[]> {
  const observed = observedNodes(run, stage);
  if (observed.length === 0) return [];
  const request = (): Promise<readonly PressedNode[]> => readPressed(run, observed);
  const pressed = await withRetry(run.ports, { what: "the conditions of the nodes", request });
  if (pressed.length === 0) return [];
  const lasting = await awaitRelief(run, observed, pressed);
  return Promise.all(lasting.map((each) => toReport(run, each, { isAlone: lasting.length === 1 })));
}

async function retest(
  run: RunState,
  regression: ObservedRegression,
): Promise<SignalReport | undefined> {
  const changed = run.changes.of(regression.subject);
  if (regression.signal !== signal || changed === undefined) return undefined;
  const { clock, kubernetes } = run.ports;
  let since = clock.now();
  const problem = await waitUntilResolved(run.ports, {
    node: changed.node,
    what: "its pressure to end",
    deadlineMs: run.request.timeouts.recoveryMs + reliefMs,
    intervalMs,
    interruption: () => abortError(run, "while a node was under pressure"),
    findProblem: async () => {
      const live = (await kubernetes.nodes()).find(({ name }) => name === changed.node);
      const conditions = newConditions(changed, live?.pressure);
      if (conditions.length > 0) since = clock.now();
      if (clock.now() - since >= reliefMs) return undefined;
      return conditions.length > 0
        ? `it ${describePressure(conditions)}`
        : "it must stay without it";
    },
  });
  // Other changed nodes may have come under pressure during the rollback.
  const others = (await unlessPortError(readPressed(run, observedNodes(run, "ending")))) ?? [];
  const exposed = changesSince(
    run,
    others.map((each) => each.changed.node),
  );
  const tested = {
    ...regression,
    mayBeTransient: regression.mayBeTransient && exposed.length === 0,
  };
  const withoutChange = problem === undefined ? recoveryAfterRevert(run, tested) : "keeps-failing";
  const retested = { ...updateEvidence(tested, { withoutChange }), exposed };
  return lossReport(run, retested, { changed, signal, detail: "it has ended" });
}

/** Also reports the other nodes as working. Throws PortError. */
async function readPressed(
  run: RunState,
  observed: readonly ObservedNode[],
): Promise<readonly PressedNode[]> {
  const nodes = await run.ports.kubernetes.nodes(undefined, "watch");
  const pressureOf = new Map(nodes.map(({ name, pressure }) => [name, pressure]));
  return observed.flatMap((changed): readonly PressedNode[] => {
    const conditions = newConditions(changed, pressureOf.get(changed.node));
    if (conditions.length === 0 || isLossAllowed(run, signal)) {
      reportWorking(run, { signal, subject: changed.node });
      return [];
    }
    const elsewhere = unchangedNodes(run).flatMap((name) => pressureOf.get(name) ?? []);
    return [{ changed, conditions, isShared: conditions.some((each) => elsewhere.includes(each)) }];
  });
}

function newConditions(
  { before, patched }: Change,
  current: KubernetesNodeFacts["pressure"] = [],
): readonly Pressure[] {
  return current.filter((condition) => (patched ?? before)?.pressure?.includes(condition) !== true);
}

/** Returns the nodes that are still under pressure when the first of them has used up its time. */
async function awaitRelief(
  run: RunState,
  observed: readonly ObservedNode[],
  first: readonly PressedNode[],
): Promise<readonly PressedNode[]> {
  const { clock } = run.ports;
  let pressed = first;
  let polledAt = clock.now();
  const findProblem = async (): Promise<string | undefined> => {
    pressed = await readPressed(run, observed);
    for (const each of pressed) {
      run.comparisons.addPressure(each.changed.verified, clock.now() - polledAt);
      const seen = toRegression(each, { withChange: "fails", withoutChange: "untested" });
      reportRegression(run, run.regressions.find(seen) ?? seen);
    }
    polledAt = clock.now();
    const [next] = pressed;
    if (next === undefined || pressed.some((each) => hasLasted(run, each))) return undefined;
    return `${next.changed.node} ${describePressure(next.conditions)}`;
  };
  await waitUntilResolved(run.ports, {
    what: "the pressure on the changed nodes to end",
    deadlineMs: 2 * pressureLimitMs(run),
    intervalMs,
    interruption: () => abortError(run, "while a changed node was under pressure"),
    findProblem,
  });
  return pressed;
}

function hasLasted(
  run: Pick<RunState, "comparisons" | "regressions" | "request">,
  pressed: PressedNode,
): boolean {
  const known = run.regressions.find({ signal, subject: pressed.changed.node });
  return (
    known?.evidence.withChange === "keeps-failing" ||
    run.comparisons.pressureMs(pressed.changed.verified) >= pressureLimitMs(run)
  );
}

function toRegression(
  { changed: { node }, conditions }: PressedNode,
  evidence: Evidence,
): Regression {
  const symptom = `it ${describePressure(conditions)}`;
  return { signal, subject: node, nodes: [node], symptom, impact: "node", evidence };
}

/** The disk of a single node may have filled up by itself, so only its own rollback is a test. */
async function toReport(
  run: RunState,
  pressed: PressedNode,
  { isAlone }: { readonly isAlone: boolean },
): Promise<SignalReport> {
  const { changed, conditions, isShared } = pressed;
  const control = isAlone ? "needs-rollback" : "works";
  const regression = toRegression(pressed, {
    withChange: hasLasted(run, pressed) ? "keeps-failing" : "fails",
    withoutChange:
      (changed.patched ?? changed.before) === undefined || isShared ? "untested" : control,
  });
  const pods = await unlessPortError(run.ports.kubernetes.podsOnNode(changed.node));
  const symptom = `it ${describePressure(conditions, pods)}`;
  const detail = "that has lasted, and no unchanged node has it";
  const seen = { ...regression, symptom, mayBeTransient: isAlone };
  return lossReport(run, seen, { changed, signal, detail });
}
