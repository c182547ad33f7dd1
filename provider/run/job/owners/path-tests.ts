import { failedPaths, type PathResults } from "../../../verify/pod-paths";

/** So that the load per node does not grow with the cluster. */
const nodesPerRound = 3;
/** Each test starts a pod, and some waits compare the changed nodes every few seconds. */
const roundIntervalMs = 30_000;

/**
 * What the temporary pods of each node have shown last, and which nodes are due. Times are from the run's clock.
 *
 * Stored: nothing. The hop has the baselines, and the next job tests every changed node before it changes another.
 */
export class PathTests {
  readonly #results = new Map<string, PathResults>();
  readonly #testedAt = new Map<string, number>();
  #roundAt = -Infinity;

  /** Keeps the earlier results of the paths that were not tested. */
  note(node: string, results: PathResults, now: number): void {
    this.#results.set(node, { ...this.latest(node), ...results });
    this.#testedAt.set(node, now);
  }

  latest(node: string): PathResults {
    return this.#results.get(node) ?? {};
  }

  /** Makes a node due at once, or by default all nodes. */
  expire(node?: string): void {
    if (node === undefined) this.#testedAt.clear();
    else this.#testedAt.delete(node);
  }

  /**
   * Those that fail or have no current test, and a few others in turn. The caller must test them. The nodes of `suspects`
   * have a rotation of their own, so that the others do not delay their tests.
   */
  takeDue(
    nodes: readonly string[],
    now: number,
    suspects: readonly string[] = [],
  ): readonly string[] {
    const isUrgent = (node: string): boolean =>
      !this.#testedAt.has(node) || failedPaths(this.latest(node)).length > 0;
    const urgent = nodes.filter(isUrgent);
    if (now - this.#roundAt < roundIntervalMs) return urgent;
    // The pods of DNS may have waited for that node's uncordon.
    const lastAt = (node: string): number =>
      this.latest(node).dns?.kind === "no-target" ? -Infinity : (this.#testedAt.get(node) ?? 0);
    const waiting = nodes
      .filter((node) => !isUrgent(node) && now - lastAt(node) >= roundIntervalMs)
      .toSorted((left, right) => lastAt(left) - lastAt(right) || 0);
    const rotations = Map.groupBy(waiting, (node) => suspects.includes(node));
    const inTurn = [...rotations.values()].flatMap((group) => group.slice(0, nodesPerRound));
    if (inTurn.length > 0) this.#roundAt = now;
    return [...urgent, ...inTurn];
  }
}
