import type { StoredBaseline, WorkloadBaseline } from "../../model/fallback";
import { createQueue } from "../../ports/waiting";

type Copy = NonNullable<StoredBaseline["copies"]>[string];

/**
 * The workload baselines on the Nodes, as last read or written. All maps are by node name.
 *
 * Stored: all of it, by `workloads/stored-baselines.ts`.
 */
export class BaselineAnnotations {
  readonly own = new Map<string, WorkloadBaseline>();
  readonly copies = new Map<string, { readonly holder: string; readonly copy: Copy }>();
  readonly uids = new Map<string, string>();
  /** What each Node had when this job first read it. */
  readonly inherited = new Map<string, WorkloadBaseline>();
  /** Parallel workers write to the same control-plane Node. */
  readonly queue = createQueue();
}
