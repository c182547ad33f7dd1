import { type Change, ownChanges } from "../../../model/changes/hop-changes";
import type { Evidence } from "../../../model/regression";
import { unlessPortError } from "../../../ports";
import { evaluateNetwork, type NetworkEvidence } from "../../../verify/pod-network";
import type { FailedPath } from "../../../verify/pod-paths";
import type { RunState } from "../../job/run-state";
import { runsChange, unchangedNodes } from "../../job/hop/changed-nodes";
import { earlierControls, probeControls, describeProbe } from "../../cluster/network/network-paths";
import { readPolicies } from "../../cluster/network/path-controls";
import { readPathControl } from "./lost-paths";
import { isNetworkUnproven, type NodeLoss } from "./node-losses";
import { readInventory } from "./read-inventory";

/** What is known of a lasting loss without the change. */
export interface LossControl extends Omit<Evidence, "withChange"> {
  /** A clause, if it works without the change. */
  readonly detail?: string;
  /** The node to roll back, if that is not the one with the loss. */
  readonly suspect?: string | undefined;
}

const untested: LossControl = { withoutChange: "untested" };
/** No unchanged node is left. */
const needsRollback: LossControl = { withoutChange: "needs-rollback" };

export async function readLossControl(
  run: RunState,
  changed: Change,
  loss: NodeLoss,
): Promise<LossControl> {
  if (!runsChange(run, changed)) return untested;
  const known = run.regressions.find({ signal: loss.signal, subject: changed.node });
  if (known?.evidence.withoutChange === "works")
    return { withoutChange: "works", detail: "an earlier run has traced it to the change" };
  if (loss.network !== undefined) return probeOtherPaths(run, changed, loss.network);
  if (loss.path !== undefined) return probeFromOtherPods(run, changed, loss.path);
  // The node's previous boot is the control. A link that fails later looks the same as a pulled cable.
  const isSinceBoot = changed.verified === undefined && run.changes.upgraded.has(changed.node);
  if (isSinceBoot) return { withoutChange: "works", detail: "it began with the reboot" };
  return loss.inventory?.kind === "extension-service"
    ? readOtherService(run, loss.inventory.name)
    : untested;
}

/** A service that crashes every minute passes its node's verification. One that has lost its server fails on all nodes. */
async function readOtherService(run: RunState, id: string): Promise<LossControl> {
  const [name] = unchangedNodes(run).slice(-1);
  const other = run.snapshot.nodes.find((node) => node.name === name);
  if (other === undefined) return needsRollback;
  const { services = [] } = (await unlessPortError(readInventory(run, other))) ?? {};
  if (!services.some((service) => service.id === id && service.state === "running"))
    return untested;
  return { withoutChange: "works", detail: `it keeps running on the unchanged ${other.name}` };
}

async function probeOtherPaths(
  run: RunState,
  changed: Change,
  { direction, failed }: Pick<NetworkEvidence, "direction" | "failed">,
): Promise<LossControl> {
  const { node, verified } = changed;
  const isFirstTest = run.changes.upgraded.has(node)
    ? isNetworkUnproven(run, changed)
    : verified === undefined;
  const unchanged = isFirstTest ? undefined : unchangedNodes(run);
  const policies = await Promise.all(
    failed.map(({ pod }) =>
      readPolicies(run, { namespace: pod.namespace, labels: [pod.labels] }, hopStart(run)),
    ),
  );
  let controls = await unlessPortError(probeControls(run, node, direction, failed));
  if (controls === undefined) return untested;
  if (controls.length === 0 && direction === "inbound" && policies.includes("unchanged"))
    controls = earlierControls(run, node, failed);
  const verdict = evaluateNetwork({ direction, failed, controls, policies, unchanged });
  if (verdict.kind === "innocent") return { ...untested, isWaived: true };
  if (verdict.kind !== "guilty") return unchanged?.length === 0 ? needsRollback : untested;
  const detail = verdict.witness
    ? describeProbe(verdict.witness)
    : "it reaches the pods of no other node, and no NetworkPolicy has changed";
  return { withoutChange: "works", detail };
}

async function probeFromOtherPods(
  run: RunState,
  changed: Change,
  failure: FailedPath,
): Promise<LossControl> {
  const { verdict, witness, target } = await readPathControl(run, changed, failure, hopStart(run));
  switch (verdict) {
    case "guilty":
      return { withoutChange: "works", detail: `the same works on the unchanged ${witness ?? ""}` };
    case "innocent":
      return { ...untested, isWaived: true };
    case "needs-rollback":
      return { withoutChange: "needs-rollback", suspect: target };
    case "unknown":
      return untested;
  }
}

function hopStart({ hopRecord }: RunState): number {
  return Math.min(...ownChanges(hopRecord.current).flatMap(({ before }) => before?.at ?? []));
}
