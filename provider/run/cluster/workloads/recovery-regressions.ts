import type { Regression } from "../../../model/regression";
import { listed, nameOf } from "../../../model/text";
import { isPullFailing } from "../../../workloads/failing-pods";
import { concludeRegression, reportRegression, reportWorking } from "../../job/regressions";
import type { RunState } from "../../job/run-state";
import { isOnSchedule } from "./start-times";
import { type Loss, type Shortfall } from "./workload-recovery";

const signal = "recovery";

/** Any pod is unready for this long after a reboot or an eviction. */
const usualRecoveryMs = 30_000;

/** Reports one poll of a wait for the workloads of these nodes, which began at `since`. */
export function reportRecovery(
  run: RunState,
  nodes: readonly string[],
  { losses, since }: { readonly losses: readonly Loss[]; readonly since: number },
): void {
  const waitedMs = run.ports.clock.now() - since;
  const isLate = ({ unreadyPods, jobPods = [] }: Shortfall): boolean =>
    unreadyPods.length === 0
      ? jobPods.length === 0
      : unreadyPods.some((pod) => !isOnSchedule(run, pod, waitedMs));
  const affected = new Set(losses.map(({ node }) => node));
  for (const subject of nodes) if (!affected.has(subject)) reportWorking(run, { signal, subject });
  if (waitedMs < usualRecoveryMs) return;
  for (const loss of losses) {
    const regression = toRegression(run, loss, "fails");
    if (regression && (loss.resources.length > 0 || loss.workloads.some(isLate)))
      reportRegression(run, regression, since);
  }
}

/** Reports what is still missing when the wait ends. */
export function reportUnrecovered(run: RunState, losses: readonly Loss[]): void {
  for (const loss of losses) {
    const regression = toRegression(run, loss, "keeps-failing");
    if (regression === undefined) continue;
    reportRegression(run, regression);
    const owners = [...loss.workloads, ...loss.unhealthy].map(({ owner }) => nameOf(owner));
    const workload = listed([...new Set(owners)], 2) || undefined;
    concludeRegression(run, { ...regression, workload });
  }
}

/** Undefined if nothing fails on a changed node, as when admission denies a pod or a registry lacks its image. */
function toRegression(
  run: Pick<RunState, "changes" | "hopRecord">,
  loss: Loss,
  withChange: "fails" | "keeps-failing",
): Regression | undefined {
  const hop = run.hopRecord.current;
  const { upgraded, nodes: changed } = run.changes;
  const nodes = [...new Set(locate(loss))].filter(
    (node) =>
      (changed.includes(node) || hop?.kind === "kubernetes") && !upgraded.get(node)?.isRolledBack,
  );
  if (nodes.length === 0) return undefined;
  // The record and the warning have room for one line. The error lists everything.
  const missing = [...loss.workloads, ...loss.unhealthy, ...loss.resources].map(({ text }) => text);
  const symptom = listed(missing, 1);
  const evidence = { withChange, withoutChange: "untested" } as const;
  return { signal, subject: loss.node, nodes, symptom, impact: "workload", evidence };
}

/** The nodes on which the loss shows. A pod without a node may no longer fit on the one that it came from. */
function locate({ node, isDeleted, workloads, resources, unhealthy }: Loss): readonly string[] {
  const own = isDeleted ? [] : [node];
  const hosts = workloads
    .flatMap(({ unreadyPods }) => unreadyPods)
    .filter((pod) => !isPullFailing(pod))
    .flatMap((pod) => (pod.node === "" ? own : pod.node));
  return resources.length + unhealthy.length > 0 ? [...own, ...hosts] : hosts;
}
