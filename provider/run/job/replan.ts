import { UpgradeError } from "../../errors/upgrade-error";
import { isSameMachine } from "../../model/node";
import type { PendingChange, Plan } from "../../model/plan";
import type { ClusterSnapshot } from "../../model/snapshot";
import { byName } from "../../model/text";
import type { Focus } from "../../observe/settled-workers";
import { waitFor } from "../../verify/wait-for";
import { changeKey } from "./progress";
import type { RunState } from "./run-state";

const readableMs = 120_000;
const intervalMs = 5_000;
// A node pool that replaces its machines during a run changes fewer times than this, or than it has nodes.
const minGrowthLimit = 10;

/**
 * Observes the cluster and plans again. Retries for two minutes, since the cluster has just been changed. Unreachable
 * nodes that are being upgraded keep their last known state.
 *
 * @throws UpgradeError CLUSTER_NOT_OBSERVABLE, CLUSTER_KEEPS_CHANGING.
 */
export async function replan(run: RunState, focus?: Focus): Promise<void> {
  // A retry reads everything live, in case a stale watch is the cause.
  let attempts = 0;
  const observe = () => run.observe(attempts++ === 0 ? focus : undefined);
  const result = await waitFor(run.ports, {
    what: "the cluster to be readable",
    awaitsResponse: true,
    deadlineMs: readableMs,
    intervalMs,
    poll: async () => {
      const snapshot = withInFlight(await observe(), run.snapshot, run.progress.nodes.inFlight);
      const [node] = snapshot.unreadable;
      if (node !== undefined) {
        return { kind: "waiting", reason: `${node.name} cannot be read: ${node.reason}` };
      }
      return { kind: "passed", value: snapshot };
    },
  });
  if (result.kind === "timed-out") {
    throw new UpgradeError("CLUSTER_NOT_OBSERVABLE", { values: { reason: result.lastReason } });
  }
  await adoptSnapshot(run, result.value);
}

/**
 * Substitutes the last known state for unreadable nodes that are being upgraded, so that they do not block the plan.
 */
export function withInFlight(
  observed: ClusterSnapshot,
  last: ClusterSnapshot,
  inFlight: ReadonlySet<string>,
): ClusterSnapshot {
  const down = observed.unreadable.flatMap(({ name }) => {
    const known = last.nodes.find((node) => node.name === name);
    return known !== undefined && inFlight.has(name) ? [known] : [];
  });
  if (down.length === 0) return observed;
  const names = new Set(down.map(({ name }) => name));
  return {
    ...observed,
    nodes: [...observed.nodes, ...down].toSorted(byName),
    unreadable: observed.unreadable.filter(({ name }) => !names.has(name)),
  };
}

async function adoptSnapshot(run: RunState, snapshot: ClusterSnapshot): Promise<void> {
  const planned = await run.plan(snapshot);
  const { plan } = run.planned;
  warnOfRemovedNodes(run, snapshot);
  forgetReplaced(run, snapshot);
  const { nodes } = run.progress;
  run.addresses.noteObserved(snapshot.nodes.filter(({ name }) => !nodes.inFlight.has(name)));
  run.snapshot = snapshot;
  run.planned = planned;
  limitPlanGrowth(run, plan, planned.plan);
}

function warnOfRemovedNodes({ ports, snapshot: before }: RunState, now: ClusterSnapshot): void {
  const names = new Set(now.nodes.map(({ name }) => name));
  const left = before.nodes.filter(({ name }) => !names.has(name)).map(({ name }) => name);
  if (left.length > 0) ports.reporter.warn(`No longer in the cluster: ${left.join(", ")}.`);
}

/** Forgets the upgrade of a machine that was removed or replaced by another with the same name. */
function forgetReplaced({ changes, snapshot: before }: RunState, now: ClusterSnapshot): void {
  for (const node of before.nodes) {
    const other = now.nodes.find(({ name }) => name === node.name);
    if (other === undefined || !isSameMachine(node, other)) changes.forgetBoot(node.name);
  }
}

/**
 * Limits how often the plan may grow because nodes joined, returned or were replaced: as many times as the cluster had
 * nodes at the start of the run, and at least ten.
 *
 * @throws UpgradeError CLUSTER_KEEPS_CHANGING.
 */
export function limitPlanGrowth(run: RunState, before: Plan, after: Plan): void {
  const waiting = (before.waiting ?? []).flatMap(({ changes }) => changes);
  const known = new Set([...before.changes, ...waiting].map(changeKey));
  recordAdded(
    run,
    after.changes.filter((change) => "to" in change && !known.has(changeKey(change))),
  );
}

/** Counts changes that are new since the previous plan, or are pending again although this run has made them. */
export function recordAdded(run: RunState, added: readonly PendingChange[]): void {
  if (added.length === 0) return;
  const times = ++run.progress.timesGrown;
  // A node with a different kubelet has joined, so the cluster no longer runs one Kubernetes version.
  if (added.some(({ kind }) => kind === "upgrade-kubernetes"))
    run.progress.verification.expectKubernetes(undefined);
  const nodes = added.map((change) => ("node" in change ? change.node : "Kubernetes")).join(", ");
  run.ports.reporter.info(`The cluster changed, so the plan grew: ${nodes}.`);
  const limit = Math.max(minGrowthLimit, run.before.nodes.length);
  if (times <= limit) return;
  throw new UpgradeError("CLUSTER_KEEPS_CHANGING", {
    values: { times, nodes },
  });
}
