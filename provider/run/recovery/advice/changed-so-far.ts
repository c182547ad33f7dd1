import {
  begunRollouts,
  describeRollout,
  isKubeProxy,
} from "../../../model/changes/kubernetes-change";
import { patchStateOn } from "../../../model/changes/kubernetes-images";
import { isPatch } from "../../../model/changes/parts";
import type { Node } from "../../../model/node";
import { isRebootOnly, type UpgradeKubernetes, type UpgradeNode } from "../../../model/plan";
import { groupBy, listed } from "../../../model/text";
import { configurationReader } from "../../../observe/configuration-reader";
import { changeKey } from "../../job/progress";
import { describeReverts } from "../rollback/revert-patch";
import { describeChanges, describeEvictions, toUpgradeError } from "../../job/run-result";
import type { KnownFacts, RunState } from "../../job/run-state";
import { warnOfError } from "../../job/warn-of-error";

/** Call after each hop, because the record keeps only the rollouts that are still suspects. */
export function rememberRollouts(run: RunState): void {
  const change = run.hopRecord.current?.kubernetes;
  if (change !== undefined) run.summary.noteRollouts(change.to, begunRollouts(change));
}

/** What this run has changed: one sentence per change, without a full stop. */
export function changedSoFar(run: RunState): readonly string[] {
  const { before, snapshot, progress } = run;
  return [
    ...describeChanges(before, snapshot, run.changes.upgraded),
    ...describeRollouts(run),
    ...describeEvictions(run.summary.evictions),
    ...progress.notes.all,
    ...describeReverts(run),
  ];
}

/** What an error lists as changed. In a retry, a plain "nothing" would be read as a fact about the whole upgrade. */
export function changesForError(
  changed: readonly string[],
  { unresolved: { begun } }: Pick<RunState, "unresolved">,
): readonly string[] {
  const isRetry = (begun.talos ?? begun.kubernetes) !== undefined;
  return changed.length === 0 && isRetry ? ["nothing in this run"] : changed;
}

/** Refreshes the state to be stored. If the cluster is unreachable, returns false and keeps the previous observation. */
export async function observeAfterFailure(run: RunState): Promise<boolean> {
  try {
    run.snapshot = await run.observe();
    run.planned = await run.plan(run.snapshot);
    const unreadable = run.snapshot.unreadable.map(({ name }) => name);
    const unseen = describeUnseenPatches(run, (node) => unreadable.includes(node));
    run.progress.notes.add(...describeUnfinished(run), ...unseen.map(mayHaveFinished));
    return true;
  } catch (error) {
    warnOfError(run, "Cannot read the final state of the cluster:", toUpgradeError(error));
    run.snapshot = { ...run.snapshot, nodes: await readPatchedNodes(run) };
    run.progress.notes.add(...describeUnseen(run));
    return false;
  }
}

/** A node on its old system looks unchanged, although it may have rebooted and had its other slot overwritten. */
function describeUnfinished({ changes }: Pick<RunState, "changes">): readonly string[] {
  const boots = changes.begun
    .filter((change) => "node" in change)
    .filter((change) => !isPatch(change));
  const latest = new Map(boots.map((change) => [change.node, change]));
  return [...latest.values()]
    .filter(({ node, to }) => changes.upgraded.get(node)?.to !== to)
    .filter(({ node }) => !changes.upgraded.get(node)?.isRolledBack)
    .map(describeBegun);
}

/** The last observed nodes, with the machine configurations that the run has patched. Talos needs no API server for them. */
function readPatchedNodes({
  ports: { talos },
  snapshot,
  changes,
}: RunState): Promise<readonly Node[]> {
  const patched = new Set(changes.begun.filter(isPatch).map(({ node }) => node));
  const read = async (node: Node): Promise<Node> => {
    if (!patched.has(node.name)) return node;
    const text = await talos.machineConfiguration(node.address);
    return { ...node, configuration: configurationReader(talos)(text).configuration };
  };
  return Promise.all(snapshot.nodes.map((node) => read(node).catch(() => node)));
}

/** The workloads that this run's manifests have changed. The nodes report kube-proxy themselves. */
function describeRollouts(run: RunState): readonly string[] {
  rememberRollouts(run);
  const earlier = begunRollouts(run.unresolved.hopAtStart?.kubernetes).map(describeRollout);
  return run.summary.rollouts
    .filter((rollout) => !isKubeProxy(rollout))
    .map(describeRollout)
    .filter((text) => !earlier.includes(text));
}

/** What the run has started since its last observation. */
function describeUnseen(run: KnownFacts): readonly string[] {
  const { changes, progress, planned, snapshot } = run;
  const pending = new Set(planned.plan.changes.map(changeKey));
  const started = changes.begun
    .filter((change) => !("node" in change && isPatch(change)) && pending.has(changeKey(change)))
    .map(describeBegun);
  const cordoned = snapshot.nodes.length > 1 ? [...progress.nodes.inFlight] : [];
  return [
    ...[...describeUnseenPatches(run, () => true), ...started].map(mayHaveFinished),
    ...(cordoned.length > 0 ? [`${listed(cordoned)} may still be cordoned`] : []),
  ];
}

function mayHaveFinished(change: string): string {
  return `${change}, and may have finished`;
}

function describeUnseenPatches(
  { changes, snapshot }: KnownFacts,
  includes: (node: string) => boolean,
): readonly string[] {
  const unseen = changes.begun.filter(isPatch).filter(({ node, part }) => {
    const known = snapshot.nodes.find(({ name }) => name === node);
    const isSeen = known !== undefined && patchStateOn(part, known) === "applied";
    return includes(node) && !isSeen && changes.patched.get(node) !== "revert";
  });
  const byChange = groupBy(
    unseen,
    ({ part, to }) => `the ${part.kind === "kubelet" ? "kubelet" : "control plane"} to ${to}`,
  );
  return [...byChange].map(([change, patches]) => {
    const nodes = listed([...new Set(patches.map(({ node }) => node))]);
    return `the upgrade of ${change} was started on ${nodes}`;
  });
}

function describeBegun(change: UpgradeKubernetes | UpgradeNode): string {
  if ("node" in change && isRebootOnly(change)) return `the reboot of ${change.node} was started`;
  const what = "node" in change ? `${change.node} to Talos` : "Kubernetes to";
  return `the upgrade of ${what} ${change.to} was started`;
}
