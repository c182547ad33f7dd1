/**
 * What a run is doing with a node.
 *
 * - `isInFlight`: its turn has not ended, so drains and storage checks count on its return.
 * - `isOutOfService`: it stays cordoned after its reboot.
 * - `isSkipped`: the safety checks ignore it, because it is expected to be down or unhealthy.
 */
const statuses = {
  "in-service": { isInFlight: false, isOutOfService: false, isSkipped: false },
  /** From the cordon until it is ready after its reboot. */
  upgrading: { isInFlight: true, isOutOfService: false, isSkipped: true },
  /** It is ready again, and still cordoned. */
  verifying: { isInFlight: true, isOutOfService: true, isSkipped: false },
  /** It has failed, and stays cordoned. The checks see it, so no further node goes down. */
  contained: { isInFlight: false, isOutOfService: true, isSkipped: false },
  /** It has failed during its turn, which the rollback will end. */
  "awaiting-rollback": { isInFlight: true, isOutOfService: true, isSkipped: true },
  /** It is suspected or has failed, and must not hold up the rollback of other nodes. */
  excused: { isInFlight: false, isOutOfService: false, isSkipped: true },
  /** Like `excused`, for a node that stays cordoned. */
  "excused-contained": { isInFlight: false, isOutOfService: true, isSkipped: true },
} as const;

export type NodeStatus = keyof typeof statuses;

/** A transition that depends on the current status. Any status that it does not list stays. */
type Transition = Partial<Record<NodeStatus, NodeStatus>>;

const endOfTurn: Transition = {
  upgrading: "in-service",
  verifying: "contained",
  "awaiting-rollback": "excused-contained",
};

const excuse: Transition = {
  "in-service": "excused",
  upgrading: "awaiting-rollback",
  verifying: "awaiting-rollback",
  contained: "excused-contained",
};

/** The status of each node in a run. The sets of names are live views, which follow later transitions. */
export class NodeStatuses {
  readonly #statuses = new Map<string, NodeStatus>();
  readonly #inFlight = new Set<string>();
  readonly #outOfService = new Set<string>();
  readonly #skipped = new Set<string>();

  readonly inFlight: ReadonlySet<string> = this.#inFlight;
  readonly outOfService: ReadonlySet<string> = this.#outOfService;
  readonly skipped: ReadonlySet<string> = this.#skipped;

  statusOf(node: string): NodeStatus {
    return this.#statuses.get(node) ?? "in-service";
  }

  /** The node is about to be cordoned for an upgrade, a reboot or a rollback. */
  startUpgrade(node: string): void {
    this.#set(node, "upgrading");
  }

  /** The node is ready after its reboot. */
  startVerification(node: string): void {
    this.#set(node, "verifying");
  }

  /** The node's cordon is restored. */
  returnToService(node: string): void {
    this.#set(node, "in-service");
  }

  /** The node stays cordoned after a failure, in this run or an earlier one. */
  contain(node: string): void {
    this.#set(node, "contained");
  }

  /** The node's turn is over, whatever became of its cordon. */
  endTurn(node: string): void {
    this.#apply(node, endOfTurn);
  }

  /** The checks of a rollback ignore the node from now on. */
  excuse(node: string): void {
    this.#apply(node, excuse);
  }

  #apply(node: string, transition: Transition): void {
    const status = this.statusOf(node);
    this.#set(node, transition[status] ?? status);
  }

  #set(node: string, status: NodeStatus): void {
    const { isInFlight, isOutOfService, isSkipped } = statuses[status];
    this.#statuses.set(node, status);
    setMembership(this.#inFlight, node, isInFlight);
    setMembership(this.#outOfService, node, isOutOfService);
    setMembership(this.#skipped, node, isSkipped);
  }
}

function setMembership(names: Set<string>, name: string, isMember: boolean): void {
  if (isMember) names.add(name);
  else names.delete(name);
}
