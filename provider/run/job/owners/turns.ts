import { isPatch, type NodeChange } from "../../../model/changes/parts";
import type { InstallationState } from "../../../model/fallback";
import type { Node } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import type { HealthCheck } from "../../../model/request";
import type { BegunHop } from "../../../model/unresolved";

/** What a node must keep through its upgrade. */
export interface ExpectedSystem {
  /** Names of the system extensions that it ran before. */
  readonly extensions: readonly string[];
  /** The schematic that it ran before. */
  readonly schematic: string | undefined;
}

/** For each controller, the UIDs of its pods on the node at its first eviction. Any other pod is a replacement. */
export type ReplacedPods = Map<string, ReadonlySet<string>>;

/** What a turn has seen of its node's conditions. */
export interface ConditionFacts {
  /** When they last passed, as the time of day. */
  passedAt?: number;
  /** What failed directly after the node's beforeNode commands. */
  hookEffects?:
    | {
        readonly endedAt: number;
        readonly conditions: Set<object>;
        readonly checks: Set<HealthCheck>;
      }
    | undefined;
}

/** What a turn has seen of the pods that its drain has moved. */
export interface DrainFacts {
  /** How often each template has returned the node to service. */
  readonly interruptions: Map<string, number>;
  /** The UIDs of its pods whose siblings all fail on changed nodes. */
  lastWorking: ReadonlySet<string>;
  listedAt?: number;
}

/** One node's change or its rollback, and what its phases have done so far. */
export interface TurnState {
  readonly parts: NodeChange;
  /** The node as it was when the change was planned. */
  readonly node: Node;
  readonly expected: ExpectedSystem;
  /** Where the turn takes the node, with the address at which it last responded. */
  change: UpgradeNode;
  /** The boot that the reboot ends; empty if the turn has none. */
  bootId: string;
  /** What this or an earlier run has installed in that boot. Undefined if the boot entry is untouched. */
  installation: Exclude<InstallationState, "legacy"> | undefined;
  /** The node has already come back on its old system after an unconfirmed installation. */
  isSecondInstallation: boolean;
  /** The Node has the attempt annotation of this turn, and has not been seen to boot. */
  isAttemptOpen: boolean;
  /** How often the connection had been lost when the drained node was last found safe to go down. */
  outagesWhenSafe?: number | undefined;
  /** It has booted the requested system. */
  hasBooted: boolean;
  /** Its machine configuration has the new kubelet. `runningSince` is absent until that runs. */
  kubelet?: { readonly runningSince?: number; readonly isVerified?: true };
  /** An earlier run has left it out of service. */
  readonly wasContained: boolean;
  /** It was uncordoned for pods that can run nowhere else. */
  hasPinnedPods: boolean;
  /** The afterNode hooks that are due. */
  openHooks: "none" | "all" | "webhooks";
  /** Secret. Kept for a rollback, if the reboot activates a staged configuration. */
  previousConfiguration?: string | undefined;
  /** Present until the cordon is restored. The only node of a cluster gets just the annotation. */
  cordon: { readonly wasCordoned: boolean } | undefined;
  replaced: ReplacedPods;

  /** The UIDs of the ReplicaSets' pods that were running when the node was rebooted without a drain. */
  undrainedPods: ReadonlySet<string>;
  readonly conditions: ConditionFacts;
  readonly drain: DrainFacts;
}

/**
 * How the turn ended in which this run has changed a node.
 *
 * - `passed`: the node and its workloads have recovered.
 * - `followed`: since then, the health checks have passed before another node's turn.
 * - `awaits-rollback`: it has failed, and the rollback decides whether the node returns to service.
 */
export type TurnOutcome = "passed" | "followed" | "failed" | "awaits-rollback";

interface EndedTurn {
  readonly turn: TurnState;
  outcome: TurnOutcome;
}

/**
 * The last turn of each node in this job, which its containment or rollback continues.
 *
 * Stored: the hop's entry of each node, from which a later job rebuilds the turn. That lacks the previous machine
 * configuration, which is secret.
 */
export class Turns {
  /** Secret. By node, what an interrupted turn of an earlier job has replaced, as read from its backup. */
  readonly previousConfigurations = new Map<string, string>();
  /** The nodes whose pods have left them in their current turn. */
  readonly drained = new Set<string>();
  /** For each node whose new kubelet does not run yet, the time of its patch on the run's clock. */
  readonly startingKubelets = new Map<string, number>();
  readonly #ended = new Map<string, EndedTurn>();

  end(turn: TurnState, outcome: TurnOutcome): void {
    this.#ended.set(turn.node.name, { turn, outcome });
  }

  /** A kubelet's turn says nothing about a Talos hop, and the other way round. */
  find(node: string, hop: Pick<BegunHop, "kind"> | undefined): Readonly<EndedTurn> | undefined {
    const ended = this.#ended.get(node);
    return ended !== undefined && isPatch(ended.turn.change) === (hop?.kind === "kubernetes")
      ? ended
      : undefined;
  }

  /** Call before the conditions of a node are read, and call the result once they have passed. */
  prepareClearance(): () => void {
    const earlier = [...this.#ended.values()].filter(({ outcome }) => outcome === "passed");
    return () => {
      for (const ended of earlier) ended.outcome = "followed";
    };
  }
}
