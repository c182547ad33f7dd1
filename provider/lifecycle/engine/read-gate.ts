import { isDeepStrictEqual } from "node:util";
import { UpgradeError } from "../../errors/upgrade-error";
import { evaluateGate } from "../../gate/evaluate-gate";
import { readStacks, readStackState, type StoredCluster } from "../../gate/stack-state";
import {
  begunTarget,
  describeTarget,
  hasVersions,
  newerThan,
  targetOf,
  type UnfinishedRun,
} from "../../gate/target-versions";
import { describeAwaited, describeGate, type Gate, gateClosed, openGate } from "../../model/gate";
import type { Finding, Plan } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { toLiveState } from "../../observe/summary";
import { timeOfDay } from "../../ports";
import type { Dependencies } from "../dependencies";

export interface PendingUpgrade {
  readonly request: Pick<Request, "after" | "programDirectory" | "urn">;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  /** The records of unfinished runs. */
  readonly records: readonly UnfinishedRun[];
}

/**
 * Evaluates `after`; undefined without it. Other stacks are read only for versions that no unfinished run has begun to
 * install. Never throws.
 */
export async function readGate(
  pending: PendingUpgrade,
  { clock, exportStack }: Pick<Dependencies, "clock" | "exportStack">,
): Promise<Gate | undefined> {
  const { request, snapshot, plan, records } = pending;
  const { after, programDirectory } = request;
  if (after === undefined) return undefined;
  const target = newerThan(targetOf(plan), begunTarget(records, snapshot));
  if (!hasVersions(target)) return openGate();
  const states = await readStacks(
    after.stacks,
    async (stack) => exportStack && readStackState(await exportStack(stack, programDirectory)),
  );
  return evaluateGate({
    ...{ after, target, now: timeOfDay(clock) },
    stateOf: (stack) => states.get(stack),
    isSelf: (cluster) => isSameResource(cluster, pending),
  });
}

/** A cluster that was restored from another's backup has the same UID, but other machines. The CLI knows no URN. */
function isSameResource({ urn, outputs }: StoredCluster, { request, snapshot }: PendingUpgrade) {
  if (outputs["clusterUid"] !== snapshot.clusterUid) return false;
  if (request.urn !== undefined) return request.urn === urn;
  return isDeepStrictEqual(outputs["systemUuids"], toLiveState(snapshot).systemUuids);
}

/** The error of a `pulumi up` at a closed gate; undefined if waiting is all that is needed. */
export function gateError(
  gate: Gate,
  { snapshot, plan, records }: PendingUpgrade,
): UpgradeError | undefined {
  const stacks = describeAwaited(gate);
  if (gate.state === "unreadable") {
    const stack = gate.waitingFor[0]?.stack ?? "";
    return new UpgradeError("GATE_UNREADABLE", { values: { stacks, stack } });
  }
  const begun = describeTarget(begunTarget(records, snapshot));
  if (begun === "" && !plan.changes.some(({ kind }) => kind === "finish-hooks")) return undefined;
  return new UpgradeError("GATE_CLOSED", { values: { stacks, begun } });
}

/** A warning if the gate is closed: a preview must still show the plan. */
export function gateFindings(gate: Gate | undefined, pending: PendingUpgrade): readonly Finding[] {
  if (gate === undefined || gate.state === "open") return [];
  const error = gateError(gate, pending);
  const remedy =
    error === undefined
      ? "Until the gate opens, pulumi up succeeds without changing the cluster; for an urgent upgrade, remove after."
      : `Until the gate opens, pulumi up fails with ${error.code}.`;
  const message = describeGate(gate);
  return [{ code: gateClosed, severity: "warning", node: undefined, message, remedy }];
}
