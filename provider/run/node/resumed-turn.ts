import type { UpgradeNode } from "../../model/plan";
import type { ChangedNode } from "../../model/unresolved";
import { runningKubernetes } from "../begun-hop";
import { perRun, type RunState } from "../run-state";
import { newTurn, type NodeTurn } from "./node-turn";
import { runsChange } from "../observation/changed-nodes";
import { recordedParts } from "../../model/changes/parts";
import { isUnverified } from "../workloads/workload-baseline";
import { digestConfiguration } from "../../observe/staged-configuration";
import type { Node } from "../../model/node";

/** Whether an earlier run was killed or lost its connection in the node's turn, so that no run has judged its boot. */
export function wasInterrupted(run: RunState, node: string): boolean {
  return isUnverified(run, node) && run.unresolved.failure === undefined;
}

/** Secret. By node. */
const previousConfigurations = perRun(() => new Map<string, string>());

/** Reads what interrupted turns have replaced with a staged configuration. That needs an unencrypted backup on this machine. */
export async function readPreviousConfigurations(run: RunState): Promise<void> {
  for (const changed of run.progress.recordedHop?.nodes ?? []) {
    if (changed.staged === undefined || !wasInterrupted(run, changed.node)) continue;
    const text = await readPreviousConfiguration(run, changed);
    if (text !== undefined) previousConfigurations(run).set(changed.node, text);
  }
}

/** From the backup. Secret. */
export async function readPreviousConfiguration(
  { ports }: RunState,
  { staged, configuration }: ChangedNode,
): Promise<string | undefined> {
  const text = await ports.files.readText(staged?.previous ?? "").catch(() => undefined);
  return digestConfiguration(text ?? "") === configuration ? text : undefined;
}

/** The turn in which an earlier run changed the node, as far as its containment or rollback needs it. */
export function resumedTurn(run: RunState, changed: ChangedNode): NodeTurn | undefined {
  const { snapshot, progress, request } = run;
  const live = snapshot.nodes.find(({ name }) => name === changed.node);
  if (live === undefined || changed.before === undefined || progress.recordedHop === undefined)
    return undefined;
  if (!runsChange(run, changed)) return undefined;
  const change: UpgradeNode = {
    kind: changed.isControlPlane ? "upgrade-control-plane-node" : "upgrade-worker",
    node: live.name,
    address: live.address,
    from: changed.from,
    to: progress.recordedHop.to,
    image: changed.image,
    legacy: false,
    noRollback: whyNotReversible(run, changed, live),
  };
  const schematic = changed.schematic
    ? { id: changed.schematic, factory: undefined }
    : live.schematic;
  const earlier = { ...live, bootId: changed.before.bootId, schematic, staged: undefined };
  const parts = recordedParts(changed, progress.recordedHop.to);
  const turn = newTurn(run, earlier, { change, parts, deadlineMs: request.timeouts.nodeMs });
  turn.hasBooted = true;
  turn.previousConfiguration = previousConfigurations(run).get(changed.node);
  if (turn.wasContained) turn.cordon = { wasCordoned: snapshot.nodes.length > 1 };
  return turn;
}

function whyNotReversible(run: RunState, changed: ChangedNode, live: Node): string | undefined {
  const { staged, reversibleWith, verified } = changed;
  const isRestorable = previousConfigurations(run).has(changed.node) && live.staged === undefined;
  if (staged !== undefined && !isRestorable)
    return "an earlier run activated its machine configuration";
  if (reversibleWith === undefined)
    return "the run that changed it had planned no rollback, or it has rebooted since";
  if (reversibleWith !== runningKubernetes(run.snapshot))
    return "Kubernetes has changed since its upgrade";
  // Someone may have upgraded it again, which overwrites the previous system.
  if (verified !== undefined && verified.bootId !== live.bootId)
    return "it has rebooted since its upgrade";
  return undefined;
}
