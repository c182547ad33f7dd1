import { UpgradeError } from "../../../errors/upgrade-error";
import type { RebootCause } from "../../../model/plan";
import { currentRebootRequest, rebootAnnotation } from "../../../model/reboot-request";
import { annotate } from "../node/fallback";
import { requireBackup, type RunState, type Step } from "../../job/run-state";
import { watchUntil } from "../node/watch-until";

/** The reboots themselves are changes of nodes like any other, and have no step of their own. */
export const prepareReboots: Step = {
  name: "prepare-reboots",
  title: "Prepare the reboots",
  changesCluster: true,
  isDue: (run) => hasCause(run, "requested") || hasCause(run, "staged"),
  precondition: requireBackup,
  action: async (run) => {
    if (hasCause(run, "requested")) await recordRequest(run);
    if (hasCause(run, "staged")) await outlastTryMode(run);
  },
};

function hasCause({ planned }: Pick<RunState, "planned">, cause: RebootCause): boolean {
  return planned.plan.changes.some((each) => "image" in each && each.causes?.includes(cause));
}

/** A killed run stores no state, and the next one would take the value for a new request. */
async function recordRequest({ ports, request, snapshot }: RunState): Promise<void> {
  const key = rebootAnnotation(request.urn);
  const text = JSON.stringify(currentRebootRequest(request, snapshot.nodes));
  for (const { name, role, rebootRequests } of snapshot.nodes) {
    if (role !== "controlplane" || JSON.stringify(rebootRequests?.[key]) === text) continue;
    const reason = await annotate(ports, name, { [key]: text });
    if (reason !== undefined) throw new UpgradeError("CLUSTER_CALL_FAILED", { values: { reason } });
  }
}

/** v1.13.0 pkg/machinery/constants, ConfigTryTimeout. */
const tryModeMs = 60_000;
const intervalMs = 5_000;

/** While a configuration is being tried, the one on disk looks staged. Talos does not report which it is. */
function outlastTryMode(run: RunState): Promise<void> {
  return watchUntil(run, {
    wait: { what: "any configuration in try mode to be reverted" },
    durationMs: tryModeMs,
    intervalMs,
    where: "before the first reboot",
  });
}
