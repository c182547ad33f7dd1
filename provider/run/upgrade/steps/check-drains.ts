import { kubeletDrainNames } from "../../../model/changes/node-patches";
import { isHealthyNode } from "../../../model/damage";
import { rebootedNames } from "../../../model/plan";
import { isFailing } from "../../../model/regression";
import { nameOf } from "../../../model/text";
import { withRetry } from "../../../verify/wait-for";
import { isCrashLooping } from "../../../workloads/failing-pods";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { workloadKey, workloadOf } from "../../../workloads/workload";
import { pressureHasEnded } from "../../cluster/conditions/node-pressure";
import { drainIsUnblocked } from "../../cluster/drain/await-drainable";
import { recordExcusedPdbs } from "../../cluster/drain/excused-pdbs";
import { leavingStrandedPods } from "../../cluster/drain/stranded-pods";
import { pendingDamage } from "../../job/hop/damage";
import { hopPolicy } from "../../job/hop/hop-policy";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts, RunState, Step } from "../../job/run-state";
import { awaitRebuilds } from "../../cluster/workloads/protect-storage";
import { requireConditions } from "../../cluster/workloads/require-conditions";
import { addOnsAreSafeAtStart } from "../../cluster/workloads/workload-safety";

/** Before the backup, so that a cluster that cannot be drained is refused unchanged and the backup is recent. */
export const checkDrains: Step = {
  name: "check-drains",
  title: "Check that the nodes can be drained",
  isDue: (run) => drainedNodes(run).length > 0,
  action: (run) => leavingStrandedPods(run, drainedOnlyForKubelets(run), () => checkAll(run)),
};

function drainedNodes(run: Pick<RunState, "planned" | "request" | "snapshot">): readonly string[] {
  return [...rebootedNames(run.planned.plan.changes), ...drainedOnlyForKubelets(run)];
}

/** The PDBs on other nodes may allow an eviction only once the damaged nodes are repaired. Each drain is still checked. */
function firstDrainedNodes(run: KnownFacts): readonly string[] {
  const damage = pendingDamage(run);
  const damaged = drainedNodes(run).filter((node) => damage?.nodes.has(node));
  return damaged.length > 0 ? damaged : drainedNodes(run);
}

function drainedOnlyForKubelets(
  run: Pick<RunState, "planned" | "request" | "snapshot">,
): readonly string[] {
  const { changes } = run.planned.plan;
  const rebooted = new Set(rebootedNames(changes));
  return kubeletDrainNames(changes, run).filter((node) => !rebooted.has(node));
}

async function checkAll(run: RunState): Promise<void> {
  await run.analysis.requireNoKnownFault(run);
  // Pods may be waiting for a node that an interrupted run left cordoned. That is undone after the backup.
  const hasLeftoverCordon = run.planned.plan.changes.some(({ kind }) => kind === "restore-cordon");
  const addOns = await addOnsAreSafeAtStart(run, drainedNodes(run));
  if (!hasLeftoverCordon && !mayEndRegression(run)) {
    await requireConditions(run, [pressureHasEnded(run), addOns], {
      node: "cluster",
      before: "before it changed anything",
    });
    await awaitRebuilds(run, drainedNodes(run));
    await requireConditions(run, [drainIsUnblocked(run, firstDrainedNodes(run), "start")], {
      node: "cluster",
      before: "before it changed anything",
    });
  }
  await recordEarlierProblems(run, { hasLeftoverCordon });
}

/** Failing pods block their PDBs until this run has rescued them, or repaired their node. Each drain is still checked. */
function mayEndRegression(run: KnownFacts): boolean {
  if (!run.regressions.recorded().some(isFailing)) return false;
  return hopPolicy(run).startsWithFailedParts || run.unresolved.failure === undefined;
}

/** Records what is broken before the run's first change, and is therefore not waited for. */
export async function recordEarlierProblems(
  run: RunState,
  { hasLeftoverCordon }: { readonly hasLeftoverCordon: boolean },
): Promise<void> {
  run.progress.baseline = await withRetry(run.ports, {
    node: "cluster",
    what: "its pods to be listed",
    request: async () => {
      const { kubernetes } = run.ports;
      const blocking = (await kubernetes.pdbs()).filter((pdb) => pdb.disruptionsAllowed < 1);
      const pods = await kubernetes.listPods({});
      run.workloads.noteCrashing(pods, clusterNow(run));
      recordExcusedPdbs(run, blocking);
      recordDeclaredRepair(run, pods);
      const unready = hasLeftoverCordon ? [] : pods.filter(({ ready }) => !ready);
      return {
        blockingPdbs: new Set(blocking.map(nameOf)),
        unreadyPods: new Set(unready.map(({ uid }) => uid)),
      };
    },
  });
}

function recordDeclaredRepair(run: RunState, pods: readonly PodFacts[]): void {
  const { planned, before } = run;
  const { kind } = planned.plan.hops.find(({ repairs }) => repairs !== undefined) ?? {};
  if (kind === undefined || kind === "reboot") return;
  const failing = pods.filter(
    (pod) => isActive(pod) && (!pod.ready || isCrashLooping(pod, clusterNow(run))),
  );
  run.repair.declare({
    kind,
    nodes: before.nodes.filter((node) => !isHealthyNode(node)).map(({ name }) => name),
    workloads: [...new Set(failing.map((pod) => workloadKey(workloadOf(pod))))],
  });
}
