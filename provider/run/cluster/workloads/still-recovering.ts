import { unlessPortError } from "../../../ports";
import { storageRisks } from "../../../storage/storage-risks";
import { scopeFor } from "../../../workloads/workload-cache";
import type { RunState } from "../../job/run-state";
import { newCachedReads } from "./cached-reads";
import { addOnsAreSafe } from "./workload-safety";
import { clusterNow } from "../../job/cluster-time";

/** Whether storage or an operator is still recovering after this run has rebooted a node. False if that cannot be read. */
export async function isRecoveringFromReboot(run: RunState): Promise<boolean> {
  if (run.changes.upgraded.size === 0) return false;
  return (await unlessPortError(readRecovery(run))) === true;
}

async function readRecovery(run: RunState): Promise<boolean> {
  const nodes = run.snapshot.nodes.map(({ name }) => name);
  const reads = newCachedReads(run, scopeFor(nodes));
  const now = clusterNow(run);
  for (const node of run.request.storage === "off" ? [] : nodes) {
    const risks = await storageRisks(reads.kubernetes, { node, down: [], now });
    if (risks.some(({ kind }) => kind === "last-copy")) return true;
  }
  const verdict = await addOnsAreSafe(run, nodes).probe({ reads, wasWaiting: false, blockedMs: 0 });
  return verdict.kind === "waiting";
}
