import { msg } from "../../../errors/message";
import { clusterCommand } from "../../../errors/shell-commands";
import { reasonOf, UpgradeError } from "../../../errors/upgrade-error";
import { waitingTaint } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import type { ClusterSnapshot } from "../../../model/snapshot";
import { listed } from "../../../model/text";
import { PortError } from "../../../ports";
import { nodesThatRookWouldSkip } from "../../../storage/rook-taints";
import { waitFor } from "../../../verify/wait-for";
import { changeKey, pendingTurns, deferredKubelets } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";
import { isFirstMention } from "../../job/repeated-warnings";

const removeDeadlineMs = 60_000;
const intervalMs = 2_000;
const concurrentNodes = 8;
const maxNames = 10;

/** The snapshot to plan from: a run's own taints are not pending changes. */
export function withoutOwnTaints(
  snapshot: ClusterSnapshot,
  run: Pick<RunState, "taints">,
): ClusterSnapshot {
  if (!run.taints.areOwned) return snapshot;
  return { ...snapshot, nodes: snapshot.nodes.map(({ hasWaitingTaint: _, ...node }) => node) };
}

/** A client that writes a Node's taints from an old copy can restore one that this run has removed. */
export function observedTaints(run: Pick<RunState, "snapshot" | "taints">): readonly string[] {
  return run.taints.areOwned ? taintedNodes(run) : [];
}

export function taintedNodes({ snapshot }: Pick<RunState, "snapshot">): readonly string[] {
  return snapshot.nodes.filter((node) => node.hasWaitingTaint).map(({ name }) => name);
}

/**
 * Call after a cordon and before the drain. Taints the nodes that the current hop will still reboot, so that evicted
 * pods prefer the others, and removes the taint from the rest. Each node is tainted once per hop. A failure is only a
 * warning, and the next call tries again.
 */
export async function taintWaitingNodes(run: RunState): Promise<void> {
  const { taints } = run;
  if (!run.request.taintWaitingNodes) return;
  try {
    await taints.queue(async () => {
      const waiting = waitingNodes(run);
      const names = new Set(waiting.map(({ node }) => node));
      await untaint(
        run,
        taints.nodes.filter((node) => !names.has(node)),
      );
      await taint(
        run,
        waiting.filter((change) => !taints.isHandled(changeKey(change))),
      );
    });
  } catch (error) {
    if (!(error instanceof PortError) && !(error instanceof UpgradeError)) throw error;
    if (run.stopping.reason() !== undefined || !isFirstMention(run, waitingTaint.key)) return;
    run.ports.reporter.warn(
      `Cannot update the taint ${waitingTaint.key}, so pods may be evicted more than once: ${reasonOf(error)}`,
    );
  }
}

/** While workers run in parallel, the plan may predate the end of one. */
function waitingNodes(run: KnownFacts): readonly UpgradeNode[] {
  const { nodes } = run.progress;
  const started = new Set(run.changes.begun.map(changeKey));
  return [
    ...pendingTurns(run, "upgrade-control-plane-node"),
    ...pendingTurns(run, "upgrade-worker"),
    ...deferredKubelets(run),
  ].filter((change) => !nodes.inFlight.has(change.node) && !started.has(changeKey(change)));
}

async function taint(run: RunState, changes: readonly UpgradeNode[]): Promise<void> {
  if (changes.length === 0) return;
  const { kubernetes, reporter } = run.ports;
  const { taints } = run;
  const exempt = await nodesThatRookWouldSkip(kubernetes, run.snapshot.nodes);
  const skipped = changes.filter(({ node }) => exempt.has(node));
  for (const change of skipped) taints.noteHandled(changeKey(change));
  if (skipped.length > 0) {
    const names = listed(skipped.map(({ node }) => node));
    reporter.info(
      `Not tainting ${names}: Rook does not update the OSDs of a tainted node. To evict fewer pods, tolerate ${waitingTaint.key} in spec.placement.osd of the CephCluster.`,
      "progress",
    );
  }
  const others = changes.filter(({ node }) => !exempt.has(node));
  await inBatches(others, async (change) => {
    if (run.stopping.reason() !== undefined) return;
    taints.claim(change.node);
    await kubernetes.setNodeTaint(change.node, waitingTaint, "present");
    taints.noteHandled(changeKey(change));
  });
}

function untaint(run: RunState, nodes: readonly string[]): Promise<void> {
  return inBatches(nodes, async (node) => {
    await run.ports.kubernetes.setNodeTaint(node, waitingTaint, "absent");
    run.taints.noteRemoved(node);
  });
}

/** Throws the first error. Stops after a batch that failed entirely, so that an API that hangs costs one timeout. */
async function inBatches<T>(items: readonly T[], act: (item: T) => Promise<void>): Promise<void> {
  const errors: unknown[] = [];
  for (let from = 0; from < items.length; from += concurrentNodes) {
    const results = await Promise.allSettled(items.slice(from, from + concurrentNodes).map(act));
    const failed = results.filter((result) => result.status === "rejected");
    errors.push(...failed.map(({ reason }): unknown => reason));
    if (failed.length === results.length) break;
  }
  if (errors.length > 0) throw errors[0];
}

/**
 * Like `removeTaints`, at the end of a failed run. A taint that stays is a pending change of the next run. After a
 * rollback that run may be refused, so the taints of an interrupted run are removed too.
 */
export async function abandonTaints(
  run: RunState,
  { isRolledBack }: { readonly isRolledBack: boolean },
): Promise<void> {
  const leftOn = isRolledBack && !run.taints.areOwned ? taintedNodes(run) : [];
  if (!(await removeTaints(run, leftOn))) run.taints.disown();
}

/**
 * Removes this run's taints, and those that an interrupted run left on `leftOn`. Never throws: if a taint stays, it
 * prints the command that removes it.
 *
 * @returns Whether all are gone.
 */
export async function removeTaints(
  run: RunState,
  leftOn: readonly string[] = [],
): Promise<boolean> {
  const { taints } = run;
  for (const node of [...taints.nodes, ...leftOn]) taints.claim(node);
  taints.forgetHandled();
  if (taints.nodes.length === 0) return true;
  const reason = await waitFor(run.ports, {
    what: "the taints of this upgrade to be removed",
    awaitsResponse: true,
    deadlineMs: removeDeadlineMs,
    intervalMs,
    poll: async () => ({ kind: "passed", value: await untaint(run, taints.nodes) }),
  }).then((result) => (result.kind === "passed" ? undefined : result.lastReason), reasonOf);
  if (reason === undefined) return true;
  const names = taints.nodes.toSorted();
  const { key, effect } = waitingTaint;
  const selection = names.length > maxNames ? "--all" : names.join(" ");
  run.ports.reporter.warn(
    msg`Cannot remove the taint ${key} from ${listed(names)}: ${reason}. To remove it: ${clusterCommand`kubectl taint nodes ${selection} ${key}:${effect}-`}`,
  );
  return false;
}
