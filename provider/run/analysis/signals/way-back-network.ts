// No comparison holds up a downgrade, which is the way back. That it has brought the pod network back is verified at its end.
import type { Change } from "../../../model/changes/hop-changes";
import { waitUntilResolved } from "../../../verify/wait-for";
import { checksFailedError } from "../../cluster/checks/checks";
import { overruleCommand } from "../../job/allow/overruling";
import { isDowngraded } from "../../job/hop/changed-nodes";
import { pendingHop } from "../../job/progress";
import { concludeRegression } from "../../job/regressions";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { awaitPodNetwork, requirePaths } from "../../upgrade/manifests/data-path";
import { convergenceMs } from "./loss-signal";
import { compareNode } from "./node-losses";

const what = "the pod network to work on the previous Talos";

/** Does nothing while a hop is left, which may be the rest of the way back. Throws as `requirePaths`, and RUN_STOPPED. */
export async function requireNetworkAfterDowngrade(run: RunState): Promise<void> {
  const downgraded = run.changes.own.filter((each) => isDowngraded(each));
  if (downgraded.length === 0 || pendingHop(run.planned.plan) !== undefined) return;
  for (const changed of downgraded) await requireNetwork(run, changed);
  // A node's own baseline lacks what a Kubernetes hop that stays had already cost it.
  run.comparisons.paths.expire();
  await requirePaths(run);
  // Nodes that cannot go back may still be cut off, which says nothing against Kubernetes.
  const error = await awaitPodNetwork(run);
  if (error !== undefined) throw error;
}

async function requireNetwork(run: RunState, { node, before }: Change): Promise<void> {
  const live = run.snapshot.nodes.find(({ name }) => name === node);
  if (before === undefined || live === undefined) return;
  const target = { name: node, address: run.addresses.of(live) };
  // The previous Talos may well lack a link or a service of the new one.
  const baseline = { ...before, inventory: undefined };
  const symptom = await waitUntilResolved(run.ports, {
    node,
    what,
    deadlineMs: convergenceMs,
    intervalMs: 5_000,
    interruption: () => abortError(run, `while ${node} was degraded`),
    findProblem: async () =>
      (await compareNode(run, target, baseline, { isPathTestDue: true })).loss?.symptom,
  });
  if (symptom === undefined) return;
  concludeRegression(run, {
    signal: "pod-network",
    subject: node,
    nodes: [node],
    symptom,
    impact: "pod-network",
    evidence: { withChange: "keeps-failing", withoutChange: "keeps-failing" },
  });
  throw checksFailedError({ what }, symptom, "", overruleCommand(run, ["pod-network"]));
}
