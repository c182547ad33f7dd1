import { knownAddOns } from "../add-ons/catalogue";
import {
  isLossAccepted,
  nodesToRepair,
  type PendingRepair,
  startAdvice,
} from "../disruption/startup/exemptions";
import { findStartObstacles, type StartReads } from "../disruption/startup/start-obstacles";
import { isSelected } from "../model/kubernetes-objects";
import type { Finding } from "../model/plan";
import { groupBy, listed, nameOf } from "../model/text";
import { listingOnce } from "../ports/requests";
import { type PreflightInput, drainedNodes } from "./facts";
import { isServing, type PodFacts } from "../workloads/pod";
import { willFinish } from "../add-ons/match";
import { describeWorkload } from "../workloads/workload";
import { WorkloadCache, type WorkloadReads } from "../workloads/workload-cache";

interface StartupInput extends Pick<PreflightInput, "snapshot" | "plan" | "request"> {
  readonly kubernetes: WorkloadReads & StartReads["kubernetes"];
  /** Lists all pods. */
  readonly pods: () => Promise<readonly PodFacts[]>;
  readonly repair?: PendingRepair | undefined;
  /** The time of day. */
  readonly now: number;
}

/** One finding for each workload that would not start again after a pending reboot. Throws PortError. */
export async function startupFindings(input: StartupInput): Promise<readonly Finding[]> {
  const { request, snapshot, repair, now } = input;
  const drained = new Set(drainedNodes(input).map(({ name }) => name));
  if (drained.size === 0) return [];
  const kubernetes = { ...input.kubernetes, ...listingOnce(input.kubernetes) };
  const pods = (await input.pods())
    .filter((pod) => drained.has(pod.node) && isServing(pod))
    .filter(({ labels }) => !isSelected(request.brokenPods, labels));
  const addOns = knownAddOns(request);
  const workloads = new WorkloadCache(kubernetes, "cluster", (pod) => willFinish(addOns, pod));
  const suspects = nodesToRepair(snapshot.nodes, repair);
  const obstacles = await findStartObstacles({ kubernetes, workloads, now, suspects }, pods);
  // A blocker would refuse the whole plan. The run still stops before any other node with such a pod.
  const hasRepair = repair !== undefined || [...suspects].some((name) => drained.has(name));
  const byWorkload = groupBy(obstacles, ({ workload }) => describeWorkload(workload));
  return [...byWorkload].map(([name, group]): Finding => {
    const [first] = group;
    const nodes = [...new Set(group.map(({ node }) => node))].toSorted();
    const isAccepted = isLossAccepted(request, first.workload);
    return {
      code: "pod-cannot-restart",
      severity: isAccepted || hasRepair ? "warning" : "blocker",
      message: `${name} would not come back after the reboot of ${listed(nodes)}: ${first.reason}.`,
      summary: "Some workloads run now, but would not start again after the reboot of their node.",
      remedy: isAccepted ? first.remedy : startAdvice(request, [first]),
      objects: nodes.map((node) => ({
        kind: first.workload.kind,
        name: nameOf(first.workload),
        node,
        reason: first.reason,
      })),
    };
  });
}
