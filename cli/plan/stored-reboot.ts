import { pulumiPreview } from "../../provider/errors/commands";
import { msg } from "../../provider/errors/message";
import { renderScreen } from "../../provider/errors/screen";
import type { StoredCluster } from "../../provider/gate/stack-state";
import type { RebootRequest } from "../../provider/model/node";
import { newRebootRequest, parseRebootRequest } from "../../provider/model/reboot-request";
import type { StackSearch } from "./find-stack";

/**
 * The reboot request in the stack's state. Without it, a value of `rebootRequest` that no Node records looks new, also
 * the one with which the stack was created. `clusters` is undefined for a stack file.
 */
export function storedRebootOf(
  clusters: readonly Pick<StoredCluster, "inputs">[] | undefined,
  value: string,
  { progress, target }: Pick<StackSearch, "progress" | "target">,
): RebootRequest | undefined {
  if (clusters !== undefined && clusters.length <= 1) {
    const [cluster] = clusters;
    return cluster ? parseRebootRequest(cluster.inputs["__reboot"]) : newRebootRequest(value, []);
  }
  progress?.line(
    renderScreen(
      msg`Without the stack's state, rebootRequest counts as new unless a run has started on it. To be sure, run ${pulumiPreview}.`,
      target?.stack,
    ),
  );
  return undefined;
}
