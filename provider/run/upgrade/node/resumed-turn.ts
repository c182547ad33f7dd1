import { readStoredConfiguration } from "../../../backup/read-configuration";
import { controlPlaneAddresses } from "../../../backup/subject";
import type { Change, RecordedChange } from "../../../model/changes/hop-changes";
import type { Node } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import { digestConfiguration } from "../../../observe/staged-configuration";
import { runsChange } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { isUnverified } from "../../cluster/workloads/workload-baseline";
import { newTurn, type NodeTurn } from "./node-turn";
import { kubernetesVersionsOf } from "../../../model/snapshot";

/** Whether an earlier run was killed or lost its connection in the node's turn, so that no run has judged its boot. */
export function wasInterrupted(
  run: Pick<RunState, "before" | "unresolved">,
  node: string,
): boolean {
  return isUnverified(run, node) && run.unresolved.failure === undefined;
}

/** Reads what interrupted turns have replaced with a staged configuration. That needs a key of their backup. */
export async function readPreviousConfigurations(run: RunState): Promise<void> {
  for (const changed of run.changes.own) {
    if (changed.staged === undefined || !wasInterrupted(run, changed.node)) continue;
    const text = await readPreviousConfiguration(run, changed);
    if (text !== undefined) run.turns.previousConfigurations.set(changed.node, text);
  }
}

/** From the backup. Secret. */
export async function readPreviousConfiguration(
  { ports, request, snapshot }: RunState,
  { staged, configuration }: RecordedChange,
): Promise<string | undefined> {
  const location = staged?.previous;
  if (location === undefined || location === "") return undefined;
  const controlPlane = controlPlaneAddresses(snapshot);
  const text = await readStoredConfiguration(ports, { location, request, controlPlane });
  return digestConfiguration(text ?? "") === configuration ? text : undefined;
}

/** The turn in which an earlier run changed the node, as far as its containment or rollback needs it. */
export function resumedTurn(run: RunState, changed: Change): NodeTurn | undefined {
  const { snapshot } = run;
  const live = snapshot.nodes.find(({ name }) => name === changed.node);
  if (live === undefined || changed.before === undefined) return undefined;
  if (!runsChange(run, changed)) return undefined;
  const change: UpgradeNode = {
    kind: changed.isControlPlane ? "upgrade-control-plane-node" : "upgrade-worker",
    node: live.name,
    address: live.address,
    from: changed.from,
    to: changed.to,
    image: changed.image,
    legacy: false,
    noRollback: whyNotReversible(run, changed, live),
  };
  const schematic = changed.schematic
    ? { id: changed.schematic, factory: undefined }
    : live.schematic;
  const earlier = { ...live, bootId: changed.before.bootId, schematic, staged: undefined };
  const { parts } = changed;
  const turn = newTurn(run, earlier, { change, parts });
  turn.hasBooted = true;
  turn.previousConfiguration = run.turns.previousConfigurations.get(changed.node);
  if (turn.wasContained) turn.cordon = { wasCordoned: snapshot.nodes.length > 1 };
  return turn;
}

function whyNotReversible(
  run: Pick<RunState, "snapshot" | "turns">,
  changed: Change,
  live: Node,
): string | undefined {
  const { staged, reversibleWith, verified } = changed;
  const isRestorable =
    run.turns.previousConfigurations.has(changed.node) && live.staged === undefined;
  if (staged !== undefined && !isRestorable)
    return "an earlier run activated its machine configuration";
  if (reversibleWith === undefined)
    return "the run that changed it had planned no rollback, or it has rebooted since";
  // The previous version disappears with the last kubelet.
  const supported = reversibleWith.split(",");
  if (kubernetesVersionsOf(run.snapshot).some((version) => !supported.includes(version)))
    return "Kubernetes has changed since its upgrade";
  // Someone may have upgraded it again, which overwrites the previous system.
  if (verified !== undefined && verified.bootId !== live.bootId)
    return "it has rebooted since its upgrade";
  return undefined;
}
