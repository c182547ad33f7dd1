import type { Analysis } from "../job/analysis";
import type { RunState } from "../job/run-state";
import { blameFailedTurn } from "./blame/blame-nodes";
import { recordApiServer } from "./signals/api-server-signal";
import {
  acceptStaticPods,
  endObservation,
  requireApiServer,
  requireChangedNodesHealthy,
  requireNoKnownFault,
  requireNoLoss,
  requirePodsHealthy,
  startObservation,
} from "./signals/detect-regressions";
import {
  awaitMovedPods,
  guardMovedPods,
  requireEvictedWorkloads,
  testMovedPods,
} from "./signals/moved-pods";
import { recordNodeBaseline } from "./signals/node-losses";
import { pollPods } from "./signals/pod-regressions";
import { awaitTestablePods, watchPodsDuringTurn } from "./signals/watch-pods";

export const analysis: Analysis<RunState> = {
  requireNoKnownFault,
  awaitTestablePods,
  watchPodsDuringTurn,
  recordNodeBaseline,
  recordApiServer,
  guardMovedPods,
  awaitMovedPods,
  testMovedPods,
  requireNoLoss,
  requireApiServer,
  requireEvictedWorkloads,
  acceptStaticPods,
  startObservation,
  blameFailedTurn,
  requireChangedNodesHealthy,
  requirePodsHealthy,
  pollPods,
  endObservation,
};
