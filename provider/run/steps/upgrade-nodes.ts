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

/** One node a time; the loop observes and plans again before the next. */
export const upgradeControlPlaneNodes: Step = {
  name: "upgrade-control-plane-nodes",
  title: "Upgrade the next control-plane node, the etcd leader last",
  repeats: "until-done",
  changesCluster: true,
  isDue: (run) => pending(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.nodeMs,
  action: upgradeNext,
  // `upgradeNode` ends only when the named checks have passed on a cluster observed after it.
  proof: () => Promise.resolve(),
};

async function upgradeNext(run: RunState, deadlineMs: number): Promise<void> {
  const [first, ...others] = pending(run);
  if (first === undefined) return;
  const change = await chooseControlPlaneNode(run.ports.talos, [first, ...others]);
  const isFirst = ![...run.record.upgraded.values()].includes(change.to);
  await upgradeInTurn(run, change, deadlineMs);
  if (isFirst && others.length > 0 && soaks(run)) await soak(run, change.node);
}

/** Where there are workers, the first of them is watched. */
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
  // The roll looks and plans again whenever a worker has ended, the last one too.
  changesCluster: false,
  isDue: (run) =>
    pendingNodes(run, "upgrade-worker").length > 0 &&
    pendingNodes(run, "upgrade-control-plane-node").length === 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.nodeMs,
  action: upgradeAll,
  // `upgradeNode` ends only when the named checks have passed on a cluster observed after it.
  proof: () => Promise.resolve(),
};

async function upgradeAll(run: RunState, deadlineMs: number): Promise<void> {
  const all = await rollWorkers(run, deadlineMs);
  const [anything] = all;
  if (anything === undefined) return;
  const failures = all.filter(({ error }) => !isStop(error));
  const [first] = failures;
  // Each worker that had not gone down yet tells of the same stop.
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

/** Before another node goes, those of an interrupted run have again what they had. */
export const awaitRecovery: Step = {
  name: "await-belongings",
  title: "Wait until upgraded nodes have what they had before",
  repeats: "once",
  changesCluster: false,
  isDue: (run) => unproven(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.recoveryMs,
  action: (run) => requireRecovery(run, unproven(run)),
  proof: () => Promise.resolve(),
};

/** One that fell back is to be upgraded again, which may bring it what it lacks. */
function unproven({ snapshot }: RunState): readonly string[] {
  return snapshot.nodes
    .filter(({ attempt, fallback }) => attempt !== undefined && fallback === undefined)
    .map(({ name }) => name);
}
