import { render } from "../../../errors/render";
import type { UpgradeNode } from "../../../model/plan";
import { remedyOf } from "../../../errors/catalogue";
import { groupBy, listed, withoutNode } from "../../../model/text";
import { quoteError, reasonOf, textValue, UpgradeError } from "../../../errors/upgrade-error";
import { chooseControlPlaneNode } from "../../cluster/etcd/leadership";
import { leavesFailedVersion, pendingNodes, pendingHop } from "../../job/progress";
import { requireBackup, type RunState, type Step } from "../../job/run-state";
import { locatePrimaries } from "../../cluster/workloads/primaries";
import { upgradeNodeAlone } from "../node/upgrade-node";
import { dueSoak, hasUnsoakedPods, soak } from "../workers/soak";
import { isStop } from "../../job/stopping";
import { type RollFailure, rollWorkers } from "../workers/roll-workers";
import { recordSoak } from "../../job/hop/begun-hop";
import { findFirstFailed, watchSecondTry } from "../node/second-try";
import { rankFirstNodes } from "../node/first-node";
import type { Version } from "../../../model/version";
import { isHealthyNode } from "../../../model/damage";
import { hopPolicy } from "../../job/hop/hop-policy";

/** One node at a time. The loop plans again before the next. */
export const upgradeControlPlaneNodes: Step = {
  name: "upgrade-control-plane-nodes",
  title: "Upgrade the next control-plane node",
  rebootTitle: "Reboot the next control-plane node",
  repeats: true,
  changesCluster: true,
  isDue: (run) => pendingControlPlaneNodes(run).length > 0,
  precondition: requireBackup,
  action: upgradeNextControlPlaneNode,
};

async function upgradeNextControlPlaneNode(run: RunState): Promise<void> {
  const [first, ...others] = pendingControlPlaneNodes(run);
  if (first === undefined) return;
  const needsSoak = soaksOnControlPlane(run) && !hasUpgradedNodeTo(run, first.to);
  const unfinishedSoak = needsSoak ? dueSoak(run) : undefined;
  if (unfinishedSoak !== undefined) await soak(run, unfinishedSoak.node, unfinishedSoak.since);

  await watchSecondTry(run);
  const change = await chooseNext(run, [first, ...others]);
  await upgradeNodeAlone(run, change);

  // A hop soaks after its first node, if another node follows.
  const isCanary = needsSoak && unfinishedSoak === undefined && others.length > 0;
  if (isCanary || (await hasUnsoakedPods(run))) await soak(run, change.node);
  else recordSoak(run, undefined);
}

/** A broken or contained node goes first, because the cluster may not tolerate the loss of another. */
async function chooseNext(
  run: RunState,
  changes: readonly [UpgradeNode, ...UpgradeNode[]],
): Promise<UpgradeNode> {
  const [first] = changes;
  const isBroken = run.snapshot.nodes.some(
    (node) => node.name === first.node && !isHealthyNode(node),
  );
  if (first.hasFailedMember ?? (isBroken && hopPolicy(run).startsWithFailedParts)) return first;
  const contained = changes.find(({ node }) => run.progress.nodes.outOfService.has(node));
  const preferred = contained ?? findFirstFailed(run, changes);
  if (preferred !== undefined) return preferred;
  const [failed, ...others] = changes.filter((change) => leavesFailedVersion(run, change));
  const candidates = await rankFirstNodes(run, failed ? [failed, ...others] : changes);
  return chooseControlPlaneNode(run.ports.talos, candidates, await locatePrimaries(run));
}

/** In a cluster with workers, the soak follows the first worker instead. */
function soaksOnControlPlane({
  request,
  snapshot,
}: Pick<RunState, "request" | "snapshot">): boolean {
  return request.soakMs > 0 && snapshot.nodes.every(({ role }) => role === "controlplane");
}

function hasUpgradedNodeTo({ changes }: Pick<RunState, "changes">, version: Version): boolean {
  return [...changes.upgraded.values()].some(({ to }) => to === version);
}

function pendingControlPlaneNodes(
  run: Pick<RunState, "planned" | "plannedHop">,
): readonly UpgradeNode[] {
  return pendingNodes(run, "upgrade-control-plane-node");
}

export const upgradeWorkers: Step = {
  name: "upgrade-workers",
  title: "Upgrade the workers",
  rebootTitle: "Reboot the workers",
  repeats: true,
  isDue: (run) =>
    pendingNodes(run, "upgrade-worker").length > 0 &&
    pendingHop(run.planned.plan)?.changes[0]?.kind === "upgrade-worker",
  precondition: requireBackup,
  // It plans again by itself after each worker, including the last.
  action: upgradeAllWorkers,
};

/** Throws the failure of a worker, or WORKERS_FAILED if there are several with different causes. */
export async function upgradeAllWorkers(run: RunState): Promise<void> {
  const results = await rollWorkers(run);
  // After a stop, every worker that had not gone down yet reports it. A failure matters more.
  const failures = results.filter(({ error }) => !isStop(error));
  // A regression stops every worker with the same error.
  if (new Set(failures.map(({ error }) => error)).size > 1)
    throw workersFailedError(failures.toSorted(byNode));
  const reported = failures[0] ?? results[0];
  if (reported !== undefined) throw reported.error;
}

function byNode({ node: left = "" }: RollFailure, { node: right = "" }: RollFailure): number {
  return left.localeCompare(right, "en", { numeric: true });
}

/** Reports each cause once, with the nodes that have it. */
function workersFailedError(failures: readonly RollFailure[]): UpgradeError {
  const causes = [...groupBy(failures, causeKey).values()].map(mergeFailures);
  const [first, other] = causes;
  if (first?.error instanceof UpgradeError && other === undefined) return first.error;
  return new UpgradeError("WORKERS_FAILED", {
    values: {
      nodes: failures.flatMap(({ node }) => node ?? []).join(", "),
      reasons: causes.map(describeFailure).join(" "),
    },
    cause: new AggregateError(causes.map(({ error }) => error)),
  });
}

/** A regression on any node ends the turn of a worker, so the error knows better which node has failed. */
function failedNode({ node, error }: RollFailure): string | undefined {
  return (error instanceof UpgradeError ? textValue(error.values, "node") : undefined) ?? node;
}

/** Failures have one cause if they have the same code and workload, and the same advice apart from their node. */
function causeKey(failure: RollFailure): string {
  const { node = "", error } = failure;
  if (!(error instanceof UpgradeError)) return node;
  const remedy = withoutNode(render(remedyOf(error.code, error.values)), failedNode(failure) ?? "");
  return [error.code, textValue(error.values, "workload"), remedy].join(" ");
}

/** The first failure stands for all. The others differ in details, such as the name of a pod. */
function mergeFailures(same: readonly [RollFailure, ...RollFailure[]]): RollFailure {
  const [first] = same;
  const errors = same.flatMap(({ error }) => (error instanceof UpgradeError ? error : []));
  if (!(first.error instanceof UpgradeError) || errors.length === 1) return first;
  const [, ...others] = new Set(same.flatMap((each) => failedNode(each) ?? []));
  const also = others.length === 0 ? "" : `Also affected: ${listed(others, 5)}.`;
  return { ...first, error: first.error.withOtherCauses(also, errors) };
}

function describeFailure({ node, error }: RollFailure): string {
  const text = error instanceof UpgradeError ? render(quoteError(error)) : `${reasonOf(error)}.`;
  return node === undefined ? text : `${node}: ${text}`;
}
