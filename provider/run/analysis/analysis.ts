import type { Analysis } from "../job/analysis";
import { concludeRegression } from "../job/regressions";
import type { RunState } from "../job/run-state";
import { requireNotReverted } from "../upgrade/node/reverted";
import { blameFailedTurn } from "./blame/blame-nodes";
import { recordApiServer } from "./signals/api-server-signal";
import {
  endObservation,
  requireChangedNodesHealthy,
  requireNoKnownFault,
  requireNoLoss,
  requirePodsHealthy,
  requireStaticPods,
  startObservation,
} from "./signals/detect-regressions";
import {
  awaitMovedPods,
  guardMovedPods,
  requireEvictedWorkloads,
  testOnDrainedNode,
} from "./signals/moved-pods";
import { recordNodeBaseline } from "./signals/node-losses";
import { pollPods } from "./signals/pod-regressions";
import { awaitTestablePods, watchPodsDuringTurn } from "./signals/watch-pods";

export const analysis: Analysis<RunState> = {
  requireNoKnownFault,
  watchTurn: watchPodsDuringTurn,
  async verifyEarlierTurns(run, node) {
    await awaitTestablePods(run, node);
    await requireChangedNodesHealthy(run);
  },
  async recordBaseline(run, node, kind) {
    // Its pods keep running, so they are compared with their state under the old kubelet.
    if (kind === "kubelet") return startObservation(run, node.name);
    if (kind === "boot") await recordNodeBaseline(run, node);
    await recordApiServer(run, node);
  },
  guardDrain: guardMovedPods,
  async verifyDrain(turn, drain) {
    const haveMoved = drain === "finished" && (await awaitMovedPods(turn));
    await (haveMoved ? requireChangedNodesHealthy(turn.run) : testOnDrainedNode(turn));
    return haveMoved;
  },
  verifyChange: (run, node, kind, address) =>
    kind === "boot" ? requireNoLoss(run, node, address) : requireStaticPods(run, node),
  async verifyReturn(turn, { hasAllPods }) {
    if (turn.hasBooted) await startObservation(turn.run, turn.node.name);
    if (hasAllPods) return;
    await requireEvictedWorkloads(turn);
    await requireNotReverted(turn);
  },
  async blameFailedTurn(turn, error) {
    const regression = await blameFailedTurn(turn, error);
    if (regression !== undefined) concludeRegression(turn.run, regression);
  },
  requireChangedNodesHealthy,
  requirePodsHealthy,
  pollPods,
  endObservation,
};
