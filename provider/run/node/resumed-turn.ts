import type { UpgradeNode } from "../../model/plan";
import type { ChangedNode } from "../../model/unresolved";
import { runningKubernetes } from "../begun-hop";
import type { RunState } from "../run-state";
import { newTurn, type NodeTurn } from "./node-turn";
import { runsChange } from "../observation/changed-nodes";
import { recordedParts } from "../../model/changes/parts";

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
    noRollback: whyNotReversible(run, changed, live.bootId),
  };
  const schematic = changed.schematic
    ? { id: changed.schematic, factory: undefined }
    : live.schematic;
  const earlier = { ...live, bootId: changed.before.bootId, schematic, staged: undefined };
  const parts = recordedParts(changed, progress.recordedHop.to);
  const turn = newTurn(run, earlier, { change, parts, deadlineMs: request.timeouts.nodeMs });
  turn.hasBooted = true;
  if (turn.wasContained) turn.cordon = { wasCordoned: snapshot.nodes.length > 1 };
  return turn;
}

function whyNotReversible(run: RunState, changed: ChangedNode, bootId: string): string | undefined {
  const { staged, reversibleWith, verified } = changed;
  if (staged !== undefined) return "an earlier run activated its machine configuration";
  if (reversibleWith === undefined)
    return "the run that changed it had planned no rollback, or it has rebooted since";
  if (reversibleWith !== runningKubernetes(run.snapshot))
    return "Kubernetes has changed since its upgrade";
  // Someone may have upgraded it again, which overwrites the previous system.
  if (verified !== undefined && verified.bootId !== bootId)
    return "it has rebooted since its upgrade";
  return undefined;
}
