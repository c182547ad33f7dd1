import { type Hop, isRebootOnly } from "../model/plan";
import type { ProgressEvent } from "../model/progress-event";
import { phaseName } from "../model/timeline";
import type { Version } from "../model/version";

/** Texts for one row, from the longest to the shortest. Each is complete, so a display chooses instead of cutting. The last has at most 12 characters. */
export type Wordings = readonly string[];

function withVersion(state: string, version: Version | undefined): readonly [string, ...string[]] {
  return version === undefined ? [state] : [`${version}: ${state.toLowerCase()}`, state];
}

/** What the rows of Pulumi's table say about each node: its phase, and the version that this phase is about. */
export class NodeRows {
  private hop: Pick<Hop, "kind" | "to" | "changes"> | undefined;
  private queued: readonly string[] = [];
  private readonly active = new Map<
    string,
    { readonly phase: string; readonly version: Version | undefined }
  >();
  private readonly finished = new Map<string, Wordings>();
  private readonly rollbacks = new Map<string, "begun" | "done">();

  /** `hop` is the one that is being run. A node that takes part in a new one is queued again. */
  setPlan(hop: Hop | undefined, queued: readonly string[]): void {
    const isNew = hop?.kind !== this.hop?.kind || hop?.to !== this.hop?.to;
    this.hop = hop;
    this.queued = queued;
    for (const node of isNew ? queued : [])
      if (this.takesPart(node) && !this.rollbacks.has(node)) this.finished.delete(node);
  }

  record(event: ProgressEvent): void {
    if (event.kind === "node-rolling-back") this.rollbacks.set(event.node, "begun");
    if (event.kind === "phase-started" && event.of === "node") this.enter(event.name, event.does);
    if (event.kind !== "node-upgraded") return;
    const { node, version, component } = event;
    if (this.rollbacks.has(node)) {
      this.rollbacks.set(node, "done");
      this.finished.set(node, [`Rolled back to ${version}`, "Rolled back"]);
    } else {
      // The node's kubelet is still to come.
      this.finished.set(
        node,
        component === "control plane"
          ? [...withVersion("Control plane done", version), "Partly done"]
          : withVersion("Done", version),
      );
    }
  }

  /** The nodes whose rollback has been verified. */
  rolledBack(): readonly string[] {
    return [...this.rollbacks].filter(([, state]) => state === "done").map(([node]) => node);
  }

  /** `elapsed` and `detail` describe the node's current phase. */
  wordings(node: string, elapsed: string | undefined, detail: string | undefined): Wordings {
    const phase = this.describePhase(node);
    if (phase !== undefined) {
      const timed = elapsed === undefined ? phase[0] : `${phase[0]}, ${elapsed}`;
      const terse = phase
        .slice(1)
        .flatMap((each) => (elapsed === undefined ? [] : `${each}, ${elapsed}`));
      return [
        ...(detail === undefined ? [] : [`${timed} · ${detail}`]),
        timed,
        phase[0],
        ...terse,
        ...phase.slice(1),
      ];
    }
    const queued = withVersion("Queued", this.versionFor(node));
    const idle = this.finished.get(node) ?? (this.queued.includes(node) ? queued : []);
    return detail === undefined ? idle : [detail, ...idle];
  }

  private describePhase(node: string): readonly [string, ...string[]] | undefined {
    const { phase, version } = this.active.get(node) ?? {};
    if (phase === undefined) return undefined;
    const name = phaseName(phase);
    if (this.rollbacks.has(node)) return [`Rollback: ${name.toLowerCase()}`, "Rolling back"];
    return withVersion(name, version);
  }

  private enter(node: string, phase: string | undefined): void {
    const before = this.active.get(node);
    if (phase !== undefined) {
      // A later turn of a node that was rolled back is a new attempt.
      if (before === undefined && this.rollbacks.get(node) === "done") this.rollbacks.delete(node);
      // The plan moves on while the last node of a hop is still being verified.
      this.active.set(node, { phase, version: before ? before.version : this.versionFor(node) });
      if (before === undefined) this.finished.delete(node);
      return;
    }
    this.active.delete(node);
    if (before === undefined || this.finished.has(node)) return;
    const stopped = `Stopped while ${phaseName(before.phase).toLowerCase()}`;
    this.finished.set(
      node,
      this.rollbacks.has(node) ? ["Rollback unfinished", "Unfinished"] : [stopped, "Stopped"],
    );
  }

  private takesPart(node: string): boolean {
    return this.hop?.changes.some((change) => !("node" in change) || change.node === node) === true;
  }

  /** Undefined for a reboot, and for a node that waits for a later hop. */
  private versionFor(node: string): Version | undefined {
    const change = this.hop?.changes.find((each) => !("node" in each) || each.node === node);
    return change === undefined || ("node" in change && isRebootOnly(change))
      ? undefined
      : change.to;
  }
}
