import type { UpgradeError } from "../../errors/upgrade-error";
import type { Node } from "../../model/node";
import type { PodFacts } from "../../workloads/pod";
import type { ObservedRegression } from "./owners/judge";
import type { TurnState } from "./owners/turns";

/** When the changed nodes are observed: while their hop still has pending nodes, or after its last one. */
export type HopStage = "under-way" | "ending";

export interface Selection {
  readonly stage: HopStage;
  /** Default: all pods. */
  readonly includes?: ((pod: PodFacts) => boolean) | undefined;
}

type Turn<Run> = TurnState & { readonly run: Run };

/**
 * Finds out whether a change has broken something. The upgrade calls it between its phases, and knows no more of it. Each
 * method gets the run, because a turn that reverts has its own copy. One named `require…` throws the UpgradeError of a
 * regression.
 */
export interface Analysis<Run> {
  /** Before the backup: ends the retry of a failed run that would only move pods back to where they fail. */
  requireNoKnownFault(run: Run): Promise<void>;

  /** Before a node's turn: waits while a pod fails that cannot be tested, because other workers are down. */
  awaitTestablePods(run: Run, node: string): Promise<void>;
  /** Observes the changed nodes during this node's turn. Returns what ends that. */
  watchPodsDuringTurn(run: Run, node: string): () => void;
  /** Before the drain: reads what the node is compared with afterwards. */
  recordNodeBaseline(run: Run, node: Node): Promise<void>;
  recordApiServer(run: Run, node: Node): Promise<void>;

  /** In each poll of a drain. Returns the error that interrupts it. */
  guardMovedPods(turn: Turn<Run>): Promise<UpgradeError | undefined>;
  /** After the drain. False if an evicted pod fails on a changed node. */
  awaitMovedPods(turn: Turn<Run>): Promise<boolean>;
  /** Tests such a pod, once the drained node is back in service. Returns unless the change is the cause. */
  testMovedPods(turn: Turn<Run>): Promise<void>;

  /** After the change: the node has its API server, its pod network and its inventory back. */
  requireNoLoss(run: Run, node: string, address?: string): Promise<void>;
  requireApiServer(run: Run, node: string): Promise<void>;
  requireEvictedWorkloads(turn: Turn<Run>): Promise<void>;
  /** From now on, an exit of one of the node's control-plane components counts. */
  acceptStaticPods(run: Run, node: string): Promise<void>;
  /** The node has passed its verification, and stays under observation until its hop ends. */
  startObservation(run: Run, node: string): Promise<void>;
  /** What a turn that has failed shows of its own node. */
  blameFailedTurn(turn: Turn<Run>, error: unknown): Promise<ObservedRegression | undefined>;

  /** At any time: what worked before the change works on the changed nodes. */
  requireChangedNodesHealthy(run: Run, selection?: Selection): Promise<void>;
  requirePodsHealthy(run: Run, selection: Selection): Promise<void>;
  /** Observes the pods once, without a verdict. Throws PortError. */
  pollPods(run: Run, stage: HopStage): Promise<{ readonly pods: readonly PodFacts[] }>;

  /** The last comparison of a hop. */
  endObservation(run: Run): Promise<void>;
}
