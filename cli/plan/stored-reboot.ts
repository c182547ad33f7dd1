import { pulumiPreview } from "../../provider/errors/commands";
import { msg } from "../../provider/errors/message";
import { renderScreen } from "../../provider/errors/screen";
import { exportStack } from "../../provider/adapters/system/export-stack";
import { readStackState } from "../../provider/gate/stack-state";
import type { RebootRequest } from "../../provider/model/node";
import { newRebootRequest, parseRebootRequest } from "../../provider/model/reboot-request";
import type { StackSearch } from "./find-stack";

/**
 * The reboot request in the stack's state. Without it, a value of `rebootRequest` that no Node records looks new, also
 * the one with which the stack was created. `stack` is undefined for a stack file.
 */
export async function readStoredReboot(
  { stack, value }: { readonly stack: string | undefined; readonly value: string },
  { directory, variables = {}, progress, target }: StackSearch,
): Promise<RebootRequest | undefined> {
  const defined = Object.entries(variables).flatMap(([name, text]) =>
    text === undefined ? [] : [[name, text] as const],
  );
  const options = { directory, variables: Object.fromEntries(defined) };
  const state = stack === undefined ? undefined : readStackState(await exportStack(stack, options));
  if (state?.kind === "clusters" && state.clusters.length <= 1) {
    const [cluster] = state.clusters;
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
