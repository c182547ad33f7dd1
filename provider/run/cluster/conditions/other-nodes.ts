import type { Node } from "../../../model/node";
import { etcdAlarms, etcdMembers, machinesRunning, nodesReady } from "../../../verify/checks";
import { checkIntervalMs, checksFailedError, pollChecks } from "../checks/checks";
import type { Condition } from "../../../verify/await-conditions";
import { type RunState, isReverting } from "../../job/run-state";
import { unlessComponentFailed } from "../control-plane/failed-components";

const what = "every other node to be healthy";
const safetyChecks = [nodesReady, machinesRunning, etcdMembers, etcdAlarms];

/** Until the last check before the reboot, Talos may lag behind Kubernetes on the previous control-plane node. */
export function otherNodesAreHealthy(
  run: RunState,
  { name: node, role }: Node,
  isLast = true,
): Condition {
  // The member of a node that is rolled back may be down. The quorum guard checks the others.
  const hasFailedMember = isReverting(run) && role === "controlplane";
  const polled = {
    checks: hasFailedMember ? [nodesReady, machinesRunning] : safetyChecks,
    focus: { isSafetyCheck: true },
    toleratesLag: !isLast,
  };
  return {
    what,
    intervalMs: checkIntervalMs,
    // Another upgrade may be in progress. That takes minutes, during which the cluster may be unreachable.
    deadline: {
      ms: run.request.timeouts.verifyMs,
      error: (reason, remedy) => checksFailedError({ what, node }, reason, remedy),
    },
    probe: async () => {
      const result = await unlessComponentFailed(run, { what, node }, pollChecks(run, polled));
      if (result.kind !== "passed") return result;
      const { lagging } = result;
      return lagging === undefined ? { kind: "passed" } : { kind: "waiting", reason: lagging };
    },
  };
}

/** For a change that takes no machine down. It trusts the watches, and does not wait for Talos to catch up with Kubernetes. */
export function nodesAreHealthy(run: RunState, node: Node): Condition {
  return {
    ...otherNodesAreHealthy(run, node),
    probe: async () => {
      const polling = pollChecks(run, { checks: safetyChecks, focus: {} });
      const result = await unlessComponentFailed(run, { what, node: node.name }, polling);
      return result.kind === "passed" ? { kind: "passed" } : result;
    },
  };
}
