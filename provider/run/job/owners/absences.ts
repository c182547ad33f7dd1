/** A node between the start of its shutdown and the end of its turn. */
export interface Absence {
  readonly since: number;
  readonly isUp: boolean;
  readonly isInHook: boolean;
  readonly lastWait?: string;
}

/**
 * The nodes that webhooks are waiting for, and those that they have heard of as overdue.
 *
 * Stored: nothing. No verdict depends on it.
 */
export class Absences {
  readonly #byNode = new Map<string, { -readonly [Key in keyof Absence]: Absence[Key] }>();
  readonly #overdue = new Set<string>();

  get hasOverdueNodes(): boolean {
    return this.#overdue.size > 0;
  }

  /** The same object until the absence ends. */
  of(node: string): Absence | undefined {
    return this.#byNode.get(node);
  }

  /** Returns undefined if the node is absent already. */
  begin(node: string, now: number): Absence | undefined {
    if (this.#byNode.has(node)) return undefined;
    this.#byNode.set(node, { since: now, isUp: false, isInHook: false });
    return this.of(node);
  }

  /** Does nothing unless the node is absent. */
  amend(node: string, facts: Partial<Omit<Absence, "since">>): void {
    Object.assign(this.#byNode.get(node) ?? {}, facts);
  }

  end(node: string): void {
    this.#byNode.delete(node);
  }

  endAll(): void {
    this.#byNode.clear();
  }

  noteOverdue(node: string): void {
    this.#overdue.add(node);
  }

  /** If the run has moved on to another node, those whose turn has ended were only slow. */
  noteDrain(node: string): void {
    if (this.#overdue.has(node)) return;
    for (const name of this.#overdue) if (!this.#byNode.has(name)) this.#overdue.delete(name);
  }
}
