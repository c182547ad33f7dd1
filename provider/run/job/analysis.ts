import type { UpgradeError } from "../../errors/upgrade-error";
import type { PatchPart } from "../../model/changes/parts";
import type { Node } from "../../model/node";
import type { PodFacts } from "../../workloads/pod";
import type { TurnState } from "./owners/turns";

/** When the changed nodes are observed: while their hop still has pending nodes, or after its last one. */
export type HopStage = "under-way" | "ending";

export interface Selection {
  readonly stage: HopStage;
  /** Default: all pods. */
  readonly includes?: ((pod: PodFacts) => boolean) | undefined;
}

type Turn<Run> = TurnState & { readonly run: Run };

/** How a node changes. One boot can activate a system and a configuration. */
export type ChangeKind = "boot" | PatchPart["kind"];

/**
 * Finds out whether a change has broken something. The upgrade calls it once in each phase, and knows no more of it. Each
 * method gets the run, because a turn that reverts has its own copy. One named `require…` or `verify…` throws the
 * UpgradeError of a regression.
 */
export interface Analysis<Run> {
  /** Before the backup: ends the retry of a failed run that would only move pods back to where they fail. */
  requireNoKnownFault(run: Run): Promise<void>;

  /** Observes the changed nodes during this node's turn. Returns what ends that. */
  watchTurn(run: Run, node: string): () => void;
  /** Before a turn: the changed nodes work. */
  verifyEarlierTurns(run: Run, node: string): Promise<void>;
  /** Before a change: reads what the node is compared with afterwards. */
  recordBaseline(run: Run, node: Node, kind: ChangeKind): Promise<void>;
  /** In each poll of a drain. Returns the error that interrupts it. */
  guardDrain(turn: Turn<Run>): Promise<UpgradeError | undefined>;
  /** After the drain: its pods work on the changed nodes. False if the node is back in service, and must be drained again. */
  verifyDrain(turn: Turn<Run>, drain: "finished" | "interrupted"): Promise<boolean>;
  /** After a change: the node has its API server back, and after a boot also its pod network and its inventory. */
  verifyChange(run: Run, node: string, kind: ChangeKind, address?: string): Promise<void>;
  /** After the uncordon: the node's workloads have recovered. It stays under observation until its hop ends. */
  verifyReturn(turn: Turn<Run>, verified: { readonly hasAllPods: boolean }): Promise<void>;
  /** Concludes what a turn that has failed shows of its own node. */
  blameFailedTurn(turn: Turn<Run>, error: unknown): Promise<void>;

  /** At any time: what worked before the change works on the changed nodes. */
  requireChangedNodesHealthy(run: Run, selection?: Selection): Promise<void>;
  requirePodsHealthy(run: Run, selection: Selection): Promise<void>;
  /** Observes the pods once, without a verdict. Throws PortError. */
  pollPods(run: Run, stage: HopStage): Promise<{ readonly pods: readonly PodFacts[] }>;
  /** The last comparison of a hop. */
  endObservation(run: Run): Promise<void>;
}
