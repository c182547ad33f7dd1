import type { Analysis } from "./job/analysis";
import type { RunState } from "./job/run-state";
import { blameFailedTurn } from "./node/blame-nodes";
import { recordApiServer } from "./observation/api-server-signal";
import {
  acceptStaticPods,
  endObservation,
  requireApiServer,
  requireChangedNodesHealthy,
  requireNoKnownFault,
  requireNoLoss,
  requirePodsHealthy,
  startObservation,
} from "./observation/detect-regressions";
import {
  awaitMovedPods,
  guardMovedPods,
  requireEvictedWorkloads,
  testMovedPods,
} from "./observation/moved-pods";
import { recordNodeBaseline } from "./observation/node-losses";
import { pollPods } from "./observation/pod-regressions";
import { awaitTestablePods, watchPodsDuringTurn } from "./observation/watch-pods";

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
