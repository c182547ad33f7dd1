import type { Fields } from "../model/fields";
import type { PodFacts } from "../workloads/pod";

/**
 * Server-side dry runs, which pass through admission and store nothing. Each is one request, and returns the reason for a
 * denial. Any other response gives undefined. They throw PortError only if the API server is unreachable.
 */
export interface DryRuns {
  dryRunCreation(pod: Fields): Promise<string | undefined>;
  /** The patch of `setPodDetached`. A mutation that would restart the pod counts as a denial. */
  dryRunDetachment(pod: PodFacts): Promise<string | undefined>;
}
