/**
 * The API servers of the control-plane nodes.
 *
 * Stored: which of them responded before their change. What this machine can reach is private to the job.
 */
export class ApiServers {
  readonly #expected: Set<string>;
  /** When each last responded to this job, by the run's clock. */
  readonly #respondedAt = new Map<string, number>();
  #isOutOfReach = false;
  #endpointCount = 0;

  constructor(stored: readonly string[] = []) {
    this.#expected = new Set(stored);
  }

  stored(): readonly string[] | undefined {
    return this.#expected.size === 0 ? undefined : [...this.#expected].toSorted();
  }

  /** Whether the server responded before its change, in this job or an earlier one. */
  isExpected(node: string): boolean {
    return this.#expected.has(node);
  }

  /** A response from before the change says nothing about the server after it. */
  noteBeforeChange(node: string, doesRespond: boolean): void {
    if (doesRespond) this.#expected.add(node);
    else this.#expected.delete(node);
    if (this.#respondedAt.has(node)) this.#respondedAt.set(node, -Infinity);
  }

  noteResponse(node: string, at: number): void {
    this.#respondedAt.set(node, at);
    this.#isOutOfReach = false;
  }

  /** Whether it has responded to this job at all. */
  hasResponded(node: string): boolean {
    return this.#respondedAt.has(node);
  }

  hasRespondedSince(node: string, time: number): boolean {
    return (this.#respondedAt.get(node) ?? -Infinity) > time;
  }

  /** Call if no server responds at its own address, while the endpoint does. */
  noteSilenceOfAll(): void {
    this.#isOutOfReach = this.#respondedAt.size === 0;
  }

  /** This machine has no route to any of them, so their silence says nothing. */
  get isOutOfReach(): boolean {
    return this.#isOutOfReach;
  }

  /** The most endpoints that the Service `kubernetes` has had before a restart. */
  get endpointCount(): number {
    return this.#endpointCount;
  }

  noteEndpoints(count: number): void {
    this.#endpointCount = Math.max(this.#endpointCount, count);
  }
}
