import type { UpgradeNode } from "../../model/plan";
import { UpgradeError } from "../../errors/upgrade-error";
import { chooseControlPlaneNode } from "../etcd/leadership";
import { pendingNodes } from "../progress";
import { requireBackup, type RunState, type Step } from "../run-state";
import { upgradeInTurn } from "../node/upgrade-node";
import { soak } from "../workers/worker-turns";
import { isStop } from "../stopping";
import { type RollFailure, rollWorkers } from "../workers/roll-workers";
import { requireRecovery } from "../node/workload-baseline";
import { isOlder } from "../../model/version";

/** One node at a time. The loop plans again before the next. */
export const upgradeControlPlaneNodes: Step = {
  name: "upgrade-control-plane-nodes",
  title: "Upgrade the next control-plane node, the etcd leader last",
  repeats: "until-done",
  changesCluster: true,
  isDue: (run) => pending(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.nodeMs,
  action: upgradeNext,
  // `upgradeNode` verifies the cluster itself.
  verify: () => Promise.resolve(),
};

async function upgradeNext(run: RunState, deadlineMs: number): Promise<void> {
  const [first, ...others] = pending(run);
  if (first === undefined) return;
  const change = await chooseControlPlaneNode(run.ports.talos, [first, ...others]);
  const isFirst = ![...run.record.upgraded.values()].includes(change.to);
  await upgradeInTurn(run, change, deadlineMs);
  if (isFirst && others.length > 0 && soaks(run)) await soak(run, change.node);
}

/** In a cluster with workers, the soak follows the first worker instead. */
function soaks({ request, snapshot }: RunState): boolean {
  return request.soakMs > 0 && snapshot.nodes.every(({ role }) => role === "controlplane");
}

function pending(run: RunState): readonly UpgradeNode[] {
  return pendingNodes(run, "upgrade-control-plane-node");
}

export const upgradeWorkers: Step = {
  name: "upgrade-workers",
  title: "Upgrade the workers",
  repeats: "until-done",
  // `rollWorkers` plans again after each worker, including the last.
  changesCluster: false,
  isDue: (run) =>
    pendingNodes(run, "upgrade-worker").length > 0 &&
    pendingNodes(run, "upgrade-control-plane-node").length === 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.nodeMs,
  action: upgradeAll,
  // `upgradeNode` verifies the cluster itself.
  verify: () => Promise.resolve(),
};

async function upgradeAll(run: RunState, deadlineMs: number): Promise<void> {
  const all = await rollWorkers(run, deadlineMs);
  const [anything] = all;
  if (anything === undefined) return;
  const failures = all.filter(({ error }) => !isStop(error));
  const [first] = failures;
  // Every worker that had not gone down yet reports the same stop.
  if (first === undefined) throw anything.error;
  if (failures.length === 1) throw first.error;
  throw new UpgradeError("WORKERS_FAILED", {
    values: {
      nodes: failures.flatMap(({ node }) => node ?? []).join(", "),
      reasons: failures.map(describeFailure).join("; "),
    },
    cause: new AggregateError(failures.map(({ error }) => error)),
  });
}

function describeFailure({ node, error }: RollFailure): string {
  const message = error instanceof Error ? error.message : String(error);
  const [title, why] = message.split("\n");
  const text = [title ?? message, why?.replace(/^Why: /, "")]
    .filter((part) => part !== undefined)
    .join(" ");
  return node === undefined ? text : `${node}: ${text}`;
}

/** The nodes of an interrupted run must be back at their baseline before another node goes down. */
export const awaitRecovery: Step = {
  name: "await-belongings",
  title: "Wait for pods and resources to recover",
  repeats: "once",
  changesCluster: false,
  isDue: (run) => unverifiedNodes(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.recoveryMs,
  action: (run) => requireRecovery(run, unverifiedNodes(run)),
  verify: () => Promise.resolve(),
};

/** Excludes nodes that fell back or are rolled back: their next image may restore what they are missing. */
function unverifiedNodes({ snapshot, planned }: RunState): readonly string[] {
  const rolledBack = new Set(
    planned.plan.changes.flatMap((change) =>
      "image" in change && !isOlder(change.from, change.to) ? change.node : [],
    ),
  );
  return snapshot.nodes
    .filter(({ attempt, fallback }) => attempt !== undefined && fallback === undefined)
    .filter(({ name }) => !rolledBack.has(name))
    .map(({ name }) => name);
}
