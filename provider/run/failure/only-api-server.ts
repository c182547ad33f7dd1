import { needsRollbackTest } from "./judge";
import { concludedRegressions } from "./regressions";
import type { RunState } from "../run-state";

/** `workload` is a name as `workloadName` returns it. */
export function isOnlyApiServer({ snapshot }: RunState, workload: string | undefined): boolean {
  const [only, other] = snapshot.nodes.filter(({ role }) => role === "controlplane");
  if (only === undefined || other !== undefined) return false;
  return workload === `Pod kube-system/kube-apiserver-${only.name}`;
}

/** The next run would then find no Kubernetes API, even if it responds between two crashes. */
export function isOnlyApiServerFailing(run: RunState): boolean {
  return concludedRegressions(run).some(
    (each) => needsRollbackTest(each) && isOnlyApiServer(run, each.workload),
  );
}
