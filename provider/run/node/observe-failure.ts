import type { UpgradeError } from "../../errors/upgrade-error";
import type { Evidence } from "../../model/regression";
import type { ChangedNode } from "../../model/unresolved";
import { unlessPortError } from "../../ports";
import { hasKind, isOfHealth } from "../failure/error-kinds";
import type { ObservedRegression } from "../failure/judge";
import { concludeRegression, judgedNodes } from "../failure/regressions";
import { runsChange } from "../observation/changed-nodes";
import type { RunState } from "../run-state";
import { isUnverified } from "../workloads/workload-baseline";
import { changedTurn, type TurnOutcome, outcomeOf } from "./changed-turns";
import type { NodeTurn } from "./node-turn";
import {
  isAnotherNodeFailing,
  isHealthyNow,
  recoversOnOldSystem,
  showsFault,
} from "./observe-node";

/** Only its own rollback shows whether a node would work without its change. */
const definite: Evidence = { withChange: "keeps-failing", withoutChange: "needs-rollback" };
const failing: Evidence = { withChange: "fails", withoutChange: "untested" };
const unknown: Evidence = { withChange: "unknown", withoutChange: "untested" };

/** Later jobs find these again through the node's annotations, so the run record does not list them. */
function ofNode(
  node: string,
  evidence: Evidence,
  { isBroken }: { readonly isBroken: boolean },
): ObservedRegression {
  const impact = isBroken ? "node" : "workload";
  const symptom = "the node is not healthy";
  return {
    signal: "node",
    subject: node,
    nodes: [node],
    symptom,
    impact,
    evidence,
    isUnverified: isBroken,
  };
}

/** What a turn that has failed shows of its own node. The cause can also be another node or a workload. */
export async function observeFailedTurn(
  turn: NodeTurn,
  error: unknown,
): Promise<ObservedRegression | undefined> {
  const { name } = turn.node;
  if (hasKind(error, "out-of-reach")) return undefined;
  if (hasKind(error, "bad-boot")) return ofNode(name, definite, { isBroken: true });
  if (hasKind(error, "stuck")) return ofNode(name, unknown, { isBroken: true });
  if (hasKind(error, "fell-back"))
    return ofNode(name, failing, { isBroken: !(await recoversOnOldSystem(turn)) });
  if (!turn.hasBooted) return ofNode(name, unknown, { isBroken: turn.wasContained });
  const isBroken = !(await isHealthyNow(turn)) || (await hasFailedVerification(turn, error));
  if (!isOfHealth(error)) return ofNode(name, unknown, { isBroken });
  if (await showsFault(turn)) return ofNode(name, definite, { isBroken });
  return ofNode(name, isBroken ? failing : unknown, { isBroken });
}

/** One healthy probe does not refute that, since a container in a crash loop is ready now and then. */
async function hasFailedVerification(turn: NodeTurn, error: unknown): Promise<boolean> {
  if (turn.cordon === undefined) return false;
  return !hasKind(error, "cluster") || !(await isAnotherNodeFailing(turn));
}

/** After a wait has found the cluster unhealthy, reports each changed node that has a part in it. */
export async function observeChangedNodes(run: RunState, error: UpgradeError): Promise<void> {
  const { hop } = run.progress;
  if (hop === undefined || hop.kind === "kubernetes") return;
  // A node that is already known to be broken also fails the pods and checks of others.
  if (!isOfHealth(error) || judgedNodes(run, "reverted").length > 0) return;
  const nodes = await unlessPortError(run.ports.kubernetes.nodes());
  const unready = new Set(nodes?.filter(({ ready }) => !ready).map(({ name }) => name));
  for (const changed of hop.nodes.toReversed()) {
    const { node } = changed;
    const outcome = outcomeOf(run, node);
    if (outcome === "failed" || outcome === "awaits-rollback") continue;
    const regression = await observeEarlierNode(run, changed, outcome);
    if (regression !== undefined) concludeRegression(run, regression);
    else if (unready.has(node) && runsChange(run, changed))
      concludeRegression(run, ofNode(node, failing, { isBroken: false }));
  }
}

async function observeEarlierNode(
  run: RunState,
  changed: ChangedNode,
  outcome: TurnOutcome | undefined,
): Promise<ObservedRegression | undefined> {
  // A node of an earlier run may have worked for days, unless that run was killed during its turn.
  const wasInterrupted = isUnverified(run, changed.node) && run.unresolved.failure === undefined;
  const isRecent = outcome !== undefined || (wasInterrupted && run.progress.backup !== undefined);
  const turn = isRecent ? changedTurn(run, changed) : undefined;
  if (turn === undefined || !(await showsFault(turn))) return undefined;
  // A fault that all nodes have would otherwise leave none in service.
  const isBroken = outcome !== "followed" && !(await isHealthyNow(turn));
  return ofNode(changed.node, definite, { isBroken });
}
