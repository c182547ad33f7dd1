import { describeDuration } from "./text";
import type { PhaseStart } from "./timeline";
import type { Version } from "./version";

/** Something that a run waits for. */
export interface WaitSubject {
  /** Absent if it concerns the cluster. */
  readonly node?: string | undefined;
  /** A noun phrase, such as `its pods to leave`. */
  readonly what: string;
  /** It is one of the user's hooks. */
  readonly isHook?: boolean;
}

/** What a run is doing. Receivers decide by the kind and the fields. They show and compare texts, but never parse them. */
export type ProgressEvent =
  | ({ readonly kind: "phase-started" } & PhaseStart)
  /** A transient state, such as `cordoned`. */
  | {
      readonly kind: "status";
      readonly node?: string | undefined;
      readonly text: string;
      /** The text shows a running time, so it changes without any news. */
      readonly isTimer?: true;
    }
  /** Both events of one wait carry the same object. */
  | { readonly kind: "wait-started" | "wait-ended"; readonly wait: WaitSubject }
  | {
      readonly kind: "waiting";
      readonly wait: WaitSubject;
      /** Why the wait is not over. */
      readonly reason?: string | undefined;
      /** The reason shows a running time, so it changes without any news. */
      readonly isTimer?: true;
      /** Present if the event only repeats the previous one. */
      readonly elapsedMs?: number;
    }
  /** The node runs Talos' legacy upgrade, which stops its services before it installs. May be repeated. */
  | { readonly kind: "node-stopping"; readonly node: string }
  | {
      readonly kind: "node-upgraded";
      readonly node: string;
      readonly version: Version;
      /** What has that version. Default: Talos. */
      readonly component?: "Talos" | "kubelet" | "control plane";
    }
  /** The node's next phases undo its change, and its next `node-upgraded` says that this has worked. */
  | { readonly kind: "node-rolling-back"; readonly node: string }
  /** Something has kept failing since a change, and the upgrade waits. `nodes` is empty if it concerns the cluster. */
  | {
      readonly kind: "regression-opened";
      readonly id: string;
      readonly nodes: readonly string[];
      readonly symptom: string;
      /** The name of the controller whose pods fail, for a display that has no room for the symptom. */
      readonly owner?: string | undefined;
    }
  | { readonly kind: "regression-cleared"; readonly id: string }
  /** `workload` is such as `Deployment default/web`. */
  | { readonly kind: "pod-evicted"; readonly workload: string }
  /** An application such as `default/db` has a new primary. */
  | { readonly kind: "switched-over"; readonly application: string };

export type EmitProgress = (event: ProgressEvent) => void;

/** Announces a wait, and returns the function that ends it. */
export function startWait(
  { emit }: { readonly emit: EmitProgress },
  wait: WaitSubject,
): () => void {
  emit({ kind: "wait-started", wait });
  return () => emit({ kind: "wait-ended", wait });
}

/** The event as one line of a log. Undefined if it is not shown by itself. */
export function describeEvent(event: ProgressEvent): string | undefined {
  switch (event.kind) {
    case "status":
      return withNode(event.node, event.text);
    case "waiting": {
      let text = describeWait(event.wait);
      if (event.elapsedMs !== undefined)
        text = `still ${text} (${describeDuration(event.elapsedMs)})`;
      if (event.reason !== undefined) text += `: ${event.reason}`;
      return withNode(event.wait.node, text);
    }
    case "node-upgraded":
      return withNode(event.node, `runs ${event.component ?? "Talos"} ${event.version}`);
    default:
      return undefined;
  }
}

/** For an output that only takes lines. */
export function eventLines(write: (line: string) => void): EmitProgress {
  return (event) => {
    const line = describeEvent(event);
    if (line !== undefined) write(line);
  };
}

export function describeWait({ what }: WaitSubject): string {
  return `waiting for ${what}`;
}

/** `cp-1: Draining, 5 s`. The cluster has no name. */
export function withNode(node: string | undefined, text: string): string {
  return node ? `${node}: ${text}` : text;
}
