import { patchChanges } from "../../../model/changes/hop-changes";
import { begunRollouts, isSameWorkload } from "../../../model/changes/kubernetes-change";
import { controlPlaneNames } from "../../../model/node";
import { listed, nameOf } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { waitFor } from "../../../verify/wait-for";
import { failureReason } from "../../../workloads/failing-pods";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { workloadName, workloadOf } from "../../../workloads/workload";
import { checkIntervalMs, checksFailedError } from "../../cluster/checks/checks";
import { isOverruled } from "../../job/allow/overruling";
import { clusterNow } from "../../job/cluster-time";
import { exemptionOf } from "../../job/owners/excuse";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { requireRollouts } from "../manifests/verify-rollouts";

/**
 * Call once every check has passed. What the upgrade has rolled out must work, whenever it began to fail. Other failing
 * workloads are named, so that "Done" does not vouch for them.
 *
 * @throws UpgradeError ROLLOUT_FAILED, CHECKS_FAILED, CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function checkRemainingFailures(run: RunState): Promise<void> {
  const failing = await awaitSteadyComponents(run);
  const rollouts = begunRollouts(run.hopRecord.current?.kubernetes).filter((rollout) =>
    failing.some((pod) => isSameWorkload(workloadOf(pod), rollout)),
  );
  await requireRollouts(run, rollouts);
  const others = failing.filter(
    (pod) => !rollouts.some((rollout) => isSameWorkload(workloadOf(pod), rollout)),
  );
  if (others.length === 0) return;
  const names = listed([...new Set(others.map(workloadName))].toSorted());
  run.ports.reporter.warn(
    `Pods of these workloads are failing, but nothing shows that this upgrade is the cause: ${names}.`,
  );
}

/** A component in a crash loop passes the checks between two exits. Returns the other pods that fail. */
async function awaitSteadyComponents(run: RunState): Promise<readonly PodFacts[]> {
  const hop = isOverruled(run, "control-plane-components") ? undefined : run.hopRecord.current;
  const patched = patchChanges(hop, "control-plane").flatMap(({ node }) =>
    controlPlaneNames.map((name) => `kube-system/${name}-${node}`),
  );
  const what = "the new control plane to keep running";
  const result = await waitFor<readonly PodFacts[]>(run.ports, {
    what,
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs: checkIntervalMs,
    interruption: () => abortError(run, "while the new control plane was verified"),
    poll: async () => {
      const pods = await unlessPortError(run.ports.kubernetes.listPods({}, "watch"));
      if (pods === undefined) return { kind: "no-answer", reason: "its pods cannot be listed" };
      const failing = pods
        .filter((pod) => isActive(pod) && exemptionOf(run.request, pod) === undefined)
        .filter((pod) => failureReason(pod, clusterNow(run)) !== undefined);
      const component = failing.map(nameOf).find((name) => patched.includes(name));
      if (component === undefined) return { kind: "passed", value: failing };
      return { kind: "waiting", reason: `pod ${component} keeps exiting` };
    },
  });
  if (result.kind !== "passed") throw checksFailedError({ what }, result.lastReason, "");
  return result.value;
}
