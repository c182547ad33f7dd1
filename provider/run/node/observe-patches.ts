import type { UpgradeError } from "../../errors/upgrade-error";
import { type ChangedNode, findMachine } from "../../model/unresolved";
import type { Version } from "../../model/version";
import { unlessPortError } from "../../ports";
import { hasKind, isOfHealth } from "../failure/error-kinds";
import { concludeRegression, judgedNodes } from "../failure/regressions";
import { patchEffects } from "../kubernetes/patch-effects";
import { runsChange } from "../observation/changed-nodes";
import type { RunState } from "../run-state";
import { failsHealthCheck } from "./observe-failure";
import { recordedPatch } from "../../model/changes/parts";
import { scopeOf } from "../../model/changes/patch-traits";
import { patchStateOn } from "../../model/changes/kubernetes-images";
import { configurationReader } from "../../observe/configuration-reader";

/** After a wait of a Kubernetes hop has found the cluster unhealthy, reports the patched nodes that have a part in it. */
export async function observePatchedNodes(run: RunState, error: UpgradeError): Promise<void> {
  const { hop, patched } = run.progress;
  if (hop === undefined || !isOfHealth(error)) return;
  // The nodes of an earlier run may have worked for days. Only its last one may not have been verified.
  const unverified = run.unresolved.failure === undefined ? hop.nodes.at(-1) : undefined;
  const changed = hop.nodes
    .filter((each) => patched.has(each.node) || each.hasFailed === true || each === unverified)
    .filter((each) => runsChange(run, each));
  const nodes: string[] = [];
  for (const each of changed.toReversed()) {
    const isFailing = (await isDown(run, each, hop.to)) || lacksWorkloads(run, each, error);
    if (isFailing && !(await isOverwritten(run, each, hop.to))) nodes.push(each.node);
  }
  const last = changed.at(-1);
  if (last !== undefined && hasKind(error, "health-check") && (await failsHealthCheck(run)))
    nodes.push(last.node);
  if (nodes.length === 0) return;
  concludeRegression(run, {
    signal: "kubernetes",
    subject: hop.to,
    nodes,
    symptom: "the node or its workloads are not healthy",
    impact: "workload",
    evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback" },
  });
}

/** A component also restarts when the owner of the machine configurations sets another version. */
async function isOverwritten(run: RunState, changed: ChangedNode, to: Version): Promise<boolean> {
  const { talos } = run.ports;
  const live = findMachine(changed, run.snapshot.nodes);
  const part = recordedPatch(changed, to);
  const active = live && (await unlessPortError(talos.machineConfiguration(live.address)));
  if (part === undefined || active === undefined) return false;
  return patchStateOn(part, configurationReader(talos)(active)) !== "applied";
}

async function isDown(
  run: RunState,
  { node, patched }: ChangedNode,
  to: Version,
): Promise<boolean> {
  const live = run.snapshot.nodes.find(({ name }) => name === node);
  if (live === undefined || patched === undefined) return false;
  return patchEffects[patched.kind].isDown(run, live, to);
}

/** A kubelet affects the pods of its node, and a control plane those of all nodes. */
function lacksWorkloads(
  run: RunState,
  { node, patched }: ChangedNode,
  error: UpgradeError,
): boolean {
  if (!hasKind(error, "workloads")) return false;
  const affected = judgedNodes(run, "suspected");
  return scopeOf(patched) === "node" ? affected.includes(node) : affected.length > 0;
}
