import { listed, nameOf } from "../../../model/text";
import type { PdbFacts } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { checkIntervalMs, checkPasses, checksFailedError } from "../checks/checks";
import type { RunState } from "../../job/run-state";
import { exemptionOf } from "../../job/owners/excuse";
import { failsWithChange } from "../workloads/excuses";

function isViolated({ currentHealthy, desiredHealthy }: PdbFacts): boolean {
  return currentHealthy < desiredHealthy;
}

/** Remembers the PDBs that a repair does not wait for. After an update that has succeeded, no baseline has their pods. */
export function recordExcusedPdbs(run: RunState, pdbs: readonly PdbFacts[]): void {
  const { request } = run;
  const mustRecover = (pod: PodFacts): boolean =>
    failsWithChange(run, pod) && exemptionOf(request, pod) === undefined;
  for (const pdb of pdbs.filter(isViolated))
    if (pdb.unreadyPods?.some(mustRecover)) run.repair.excusedPdbs.add(nameOf(pdb));
}

/** Waits until those PDBs have their ready pods again. Throws UpgradeError CHECKS_FAILED. */
export async function requireExcusedPdbs(run: RunState): Promise<void> {
  if (run.repair.excusedPdbs.size === 0) return;
  const what = "the failing workloads to recover after the repair";
  const problem = await waitUntilResolved(run.ports, {
    what,
    deadlineMs: run.request.timeouts.recoveryMs,
    intervalMs: checkIntervalMs,
    consecutivePasses: checkPasses,
    findProblem: async () => {
      const violated = (await run.ports.kubernetes.pdbs()).filter(isViolated).map(nameOf);
      const names = violated.filter((name) => run.repair.excusedPdbs.has(name));
      if (names.length === 0) return undefined;
      return `these PodDisruptionBudgets lack ready pods: ${listed(names)}`;
    },
  });
  if (problem !== undefined) throw checksFailedError({ what }, problem, "");
}
