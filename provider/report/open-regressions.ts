import type { ProgressEvent } from "../model/progress-event";

interface OpenRegression {
  readonly nodes: readonly string[];
  readonly symptom: string;
  readonly owner?: string | undefined;
}

/** With its label, this much of a name fits into the table of a terminal with 100 columns. */
const shortNameLength = 9;

/** The regressions for which a run waits, for the live displays. */
export class OpenRegressions {
  private readonly open = new Map<string, OpenRegression>();

  record(event: ProgressEvent): void {
    if (event.kind === "regression-opened") this.open.set(event.id, event);
    if (event.kind === "regression-cleared") this.open.delete(event.id);
    // The wait is over, and the rows of the rollback say more.
    if (event.kind === "node-rolling-back") this.open.clear();
  }

  /** The nodes that they name. The empty name stands for the cluster. */
  subjects(): readonly string[] {
    return [...this.open.values()].flatMap(({ nodes }) => (nodes.length === 0 ? [""] : nodes));
  }

  /** Texts about the oldest one of a subject, from the longest to the shortest. Empty if it has none. */
  wordings(subject: string): readonly string[] {
    const found = [...this.open.values()].find(({ nodes }) =>
      subject === "" ? nodes.length === 0 : nodes.includes(subject),
    );
    if (found === undefined) return [];
    const title = "Possible regression";
    const { symptom, owner } = found;
    const short = owner === undefined ? [`${title}, waiting`, title] : namingOwner(owner);
    return [`${title}: ${symptom}`, ...short, "Regression?"];
  }
}

function namingOwner(owner: string): readonly string[] {
  return [`Failing: ${owner}`, `Failing: ${owner.slice(0, shortNameLength)}…`];
}
