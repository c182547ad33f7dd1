/** Sentences about changes that leave no trace in a snapshot. */
export class ChangeNotes {
  readonly #notes: string[] = [];

  get all(): readonly string[] {
    return this.#notes;
  }

  add(...notes: readonly string[]): void {
    this.#notes.push(...notes);
  }

  addOnce(note: string): void {
    if (!this.#notes.includes(note)) this.add(note);
  }

  /** The change was undone. */
  withdraw(note: string): void {
    const index = this.#notes.indexOf(note);
    if (index !== -1) this.#notes.splice(index, 1);
  }
}
