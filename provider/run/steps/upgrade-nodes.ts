import { render } from "../../errors/render";
import type { UpgradeNode } from "../../model/plan";
import { explain } from "../../errors/catalogue";
import { collapseFullStops, reasonOf, UpgradeError } from "../../errors/upgrade-error";
import { chooseControlPlaneNode } from "../etcd/leadership";
import { pendingNodes, pendingHop } from "../progress";
import { requireBackup, type RunState, type Step } from "../run-state";
import { locatePrimaries } from "../workloads/primaries";
import { upgradeNodeAlone } from "../node/upgrade-node";
import { dueSoak, soak } from "../workers/soak";
import { isStop } from "../stopping";
import { type RollFailure, rollWorkers } from "../workers/roll-workers";
import { recordSoak } from "../begun-hop";
import { deferEndpointNode } from "../etcd/endpoint-node";

/** One node at a time. The loop plans again before the next. */
export const upgradeControlPlaneNodes: Step = {
  name: "upgrade-control-plane-nodes",
  title: "Upgrade the next control-plane node",
  rebootTitle: "Reboot the next control-plane node",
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
  const isFirst = ![...run.progress.upgraded.values()].some(({ to }) => to === first.to);
  const due = isFirst && soaks(run) ? dueSoak(run) : undefined;
  if (due !== undefined) await soak(run, due.node, due.since);
  const contained = pending(run).find(({ node }) => run.progress.nodes.outOfService.has(node));
  const change =
    contained ??
    (await chooseControlPlaneNode(
      run.ports.talos,
      await deferEndpointNode(run, [first, ...others]),
      await locatePrimaries(run),
    ));
  await upgradeNodeAlone(run, change, deadlineMs);
  if (isFirst && due === undefined && others.length > 0 && soaks(run)) await soak(run, change.node);
  else recordSoak(run, undefined);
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
  rebootTitle: "Reboot the workers",
  repeats: "until-done",
  // `rollWorkers` plans again after each worker, including the last.
  changesCluster: false,
  isDue: (run) =>
    pendingNodes(run, "upgrade-worker").length > 0 &&
    pendingHop(run.planned.plan)?.changes[0]?.kind === "upgrade-worker",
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
  const text = error instanceof UpgradeError ? describeCause(error) : reasonOf(error);
  return node === undefined ? text : `${node}: ${text}`;
}

function describeCause({ code, values }: UpgradeError): string {
  const { title, why } = explain(code, values);
  return `${title} ${collapseFullStops(render(why))}`;
}
