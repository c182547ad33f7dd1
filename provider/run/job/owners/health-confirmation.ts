/** A healthy etcd, and possibly a healthy cluster, that was seen twice in a row. */
interface Confirmation {
  /** When it was seen the second time. */
  readonly at: number;
  readonly leaderAndTerm: string;
  /** Every check passed, and not only those of etcd. */
  readonly isComplete: boolean;
}

/** The latest health check that passed twice in a row. While it is recent, the next one needs only one pass. */
export class HealthConfirmation {
  #latest: Confirmation | undefined;

  get latest(): Confirmation | undefined {
    return this.#latest;
  }

  confirm(confirmation: Confirmation): void {
    this.#latest = confirmation;
  }

  /** Call after a failed poll, and before a change. */
  invalidate(): void {
    this.#latest = undefined;
  }
}
