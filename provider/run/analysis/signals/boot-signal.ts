import { UpgradeError } from "../../../errors/upgrade-error";
import { isSameMachine } from "../../../model/node";
import type { Evidence, Regression } from "../../../model/regression";
import { describeDuration } from "../../../model/text";
import type { KubernetesNodeFacts } from "../../../ports";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import { isOverruled, overruleCommand, warnOverruled } from "../../job/allow/overruling";
import { readNodesWithRetry } from "../../job/connection/retried-reads";
import { findNode } from "../../cluster/cordon/cordon";
import { reportRegression, reportWorking } from "../../job/regressions";
import {
  changingNodes,
  describeChange,
  type ObservedNode,
  observedNodes,
  unchangedNodes,
} from "../../job/hop/changed-nodes";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import type { Signal, SignalReport } from "./signal";
import { type Selection } from "../../job/analysis";

/** A changed node must not reboot by itself. */
export const bootSignal: Signal = { observe };

const signal = "boots";
/** The kernel panics in public reports came within 20 minutes of a boot. */
const maxStableMs = 30 * 60_000;

type Nodes = ReadonlyMap<string, KubernetesNodeFacts>;

/** One boot does not show why, since a power cut looks the same as a kernel panic. A second one does. */
async function observe(run: RunState, { stage }: Selection): Promise<readonly SignalReport[]> {
  const changed = observedNodes(run, stage);
  if (changed.length === 0) return [];
  const needsWait = (observed: ObservedNode, nodes: Nodes): boolean =>
    hasRebooted(observed, nodes) ||
    run.regressions.find({ signal, subject: observed.node }) !== undefined;
  const watched = await readNodesWithRetry(run, { source: "watch" });
  if (!changed.some((observed) => needsWait(observed, watched))) return [];
  // The watch may lag.
  const before = await readNodesWithRetry(run, { source: "live" });
  for (const observed of changed.filter((each) => needsWait(each, before))) {
    const bootId = before.get(observed.node)?.bootId ?? observed.verified.bootId;
    recordUnrequestedBoot(run, observed, bootId);
    if (isOverruled(run, signal)) {
      warnOverruled(run, signal, `${observed.node} has rebooted without a request`);
      reportWorking(run, { signal, subject: observed.node });
      continue;
    }
    const regression = await awaitStableBoot(run, observed, bootId);
    reportRegression(run, regression);
    if (regression.evidence.withChange === "works") continue;
    const after = await readNodesWithRetry(run, { source: "live" });
    const comparison = compareNodes(run, changed, { node: observed.node, before, after });
    const evidence = { ...regression.evidence, ...comparison };
    const values = {
      node: observed.node,
      change: describeChange(run, observed),
      accept: overruleCommand(run, [signal]),
    };
    const toError = (): UpgradeError => new UpgradeError("CHANGED_NODE_REBOOTED", { values });
    // The nodes that were changed later have had less time to fail. A parallel worker may have finished during the wait.
    const exposed = [...observedNodes(run, stage).map(({ node }) => node), ...changingNodes(run)];
    return [{ ...regression, evidence, exposed, toError }];
  }
  return [];
}

/** A new machine may have taken the name. */
function hasRebooted({ node, verified }: ObservedNode, nodes: Nodes): boolean {
  const live = nodes.get(node);
  if (live === undefined || !isSameMachine(live, verified)) return false;
  return live.bootId !== "" && live.bootId !== verified.bootId;
}

/** Someone may have installed again, which overwrites the previous system, so the node can no longer be rolled back. */
function recordUnrequestedBoot(
  run: RunState,
  { node, verified }: ObservedNode,
  bootId: string,
): void {
  run.hopRecord.amendNode(node, { verified: { ...verified, bootId }, reversibleWith: undefined });
}

/** The first boot has lasted at most since the node's change. A fault that repeats shows again within twice that time. */
function requiredUptimeMs(run: KnownFacts, { node, before }: ObservedNode): number {
  const recorded = run.regressions.find({ signal, subject: node })?.steadyMs;
  if (recorded !== undefined) return recorded;
  if (before === undefined) return maxStableMs;
  // The clock of the machine that recorded the change may be ahead.
  const sinceChangeMs = Math.abs(clusterNow(run) - before.at);
  return Math.round(Math.min(maxStableMs, 2 * sinceChangeMs));
}

/** Waits until this boot has lasted longer than the previous one, or the node reboots again. */
async function awaitStableBoot(
  run: RunState,
  observed: ObservedNode,
  bootId: string,
): Promise<Regression> {
  const { node, verified } = observed;
  const { kubernetes, reporter } = run.ports;
  const steadyMs = requiredUptimeMs(run, observed);
  const seen = (withChange: Evidence["withChange"]): Regression => ({
    signal,
    subject: node,
    nodes: [node],
    symptom: "the node has rebooted without a request",
    impact: "node",
    evidence: { withChange, withoutChange: "untested" },
    steadyMs,
  });
  reportRegression(run, seen("fails"));
  const poll = async (): Promise<PollResult<Regression>> => {
    const live = await findNode(kubernetes, node);
    if (live === undefined || !isSameMachine(live, verified))
      return { kind: "passed", value: seen("works") };
    if (live.bootId !== bootId) return { kind: "passed", value: seen("keeps-failing") };
    const upMs = live.ready && live.times ? clusterNow(run) - live.times.readyChanged : 0;
    if (upMs < steadyMs) {
      reportRegression(run, seen("fails"));
      return { kind: "waiting", reason: "it has rebooted without a request" };
    }
    reporter.warn(
      `${node}: has rebooted since its upgrade, and has been Ready for ${describeDuration(upMs)}`,
    );
    return { kind: "passed", value: seen("works") };
  };
  const result = await waitFor(run.ports, {
    node,
    what: `it to stay up for ${describeDuration(steadyMs)}`,
    awaitsResponse: true,
    deadlineMs: steadyMs + run.request.timeouts.verifyMs,
    intervalMs: 10_000,
    interruption: () => abortError(run, `after ${node} had rebooted by itself`),
    poll,
  });
  return result.kind === "passed" ? result.value : seen("fails");
}

/** The nodes at the start and at the end of the wait for `node`. */
interface Wait {
  readonly node: string;
  readonly before: Nodes;
  readonly after: Nodes;
}

/** What the other nodes did during the wait. If unchanged ones reboot too, the upgrade must not go on either. */
function compareNodes(
  run: KnownFacts,
  changed: readonly ObservedNode[],
  { node: failing, before, after }: Wait,
): Omit<Evidence, "withChange"> {
  const stable = changed.filter((each) => !hasRebooted(each, after) && after.get(each.node)?.ready);
  const failures = changed.length - stable.length;
  // Once a second node has failed, only one that has outlasted the failed boot speaks for the change.
  const bootedAt = before.get(failing)?.times?.readyChanged ?? Infinity;
  const proven = stable.filter(
    ({ node }) => failures < 2 || (after.get(node)?.times?.readyChanged ?? 0) <= bootedAt,
  );
  const worksElsewhere = proven.length >= failures;
  const controls = unchangedNodes(run);
  if (controls.length === 0) return { worksElsewhere, withoutChange: "needs-rollback" };
  const haveStayedUp = controls.every(
    (node) => after.get(node)?.bootId === before.get(node)?.bootId,
  );
  return { worksElsewhere, withoutChange: haveStayedUp ? "works" : "untested" };
}
