import type { Fields } from "../model/fields";
import type { PodFacts } from "../workloads/pod";

/** A policy may treat the kubeconfig's user differently from the pod's controller. */
export type Requester = "controller" | "user";

export type CreationResult =
  | { readonly kind: "admitted"; readonly requester: Requester }
  | { readonly kind: "denied"; readonly requester: Requester; readonly reason: string }
  | { readonly kind: "unknown" };

/** Server-side dry runs, which pass through admission and store nothing. They throw PortError only if the API server is unreachable. */
export interface DryRuns {
  /** Impersonates the controller of the pod's owner, if the user may do that. */
  dryRunCreation(pod: Fields): Promise<CreationResult>;
  /** Why the patch of `setPodDetached` is denied, if it is. A mutation that would restart the pod counts as a denial. */
  dryRunDetachment(pod: PodFacts): Promise<string | undefined>;
}
