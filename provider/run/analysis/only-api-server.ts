import { controlPlaneOf } from "../../model/snapshot";
import { judge } from "../job/owners/judge";
import type { RunState } from "../job/run-state";

/** `workload` is a name as `workloadName` returns it. */
export function isOnlyApiServer(
  { snapshot }: Pick<RunState, "snapshot">,
  workload: string | undefined,
): boolean {
  const [only, other] = controlPlaneOf(snapshot);
  if (only === undefined || other !== undefined) return false;
  return workload === `Pod kube-system/kube-apiserver-${only.name}`;
}

/** The next run would then find no Kubernetes API, even if one responds between two crashes. */
export function areAllApiServersFailing(run: Pick<RunState, "regressions" | "snapshot">): boolean {
  const failing = run.regressions.concluded().filter((each) => judge(each).state === "open");
  return controlPlaneOf(run.snapshot).every(({ name }) =>
    failing.some(({ workload }) => workload === `Pod kube-system/kube-apiserver-${name}`),
  );
}
