import type { UpgradeError } from "../../errors/upgrade-error";
import { finishable, needsGate, withoutGatedHops } from "../../gate/held-plan";
import type { Gate } from "../../model/gate";
import type { Plan, Planned, UpgradeNode } from "../../model/plan";
import type { ClusterSnapshot } from "../../model/snapshot";
import { isUpgrade } from "../../model/target-versions";
import type { Stopping } from "../../ports/external";
import type { Dependencies } from "../connect/dependencies";
import { gateError, isClosed, type PendingUpgrade, readGate, readHalt } from "./read-gate";

/** The gate during one `pulumi up`. Once it is closed, it stays closed until the next. */
export interface GateCheck {
  /** Undefined while it is open. */
  readonly closedGate: () => Gate | undefined;
  /** The part of the plan that may run. */
  readonly allowed: (planned: Planned, snapshot: ClusterSnapshot) => Planned;
  /** Reads the gate again if the next hop needs it: an earlier stack may have failed while this one was upgrading. */
  readonly mayStartHop: (plan: Plan, snapshot: ClusterSnapshot) => Promise<boolean>;
  /** Requests a stop if an earlier stack is paused, or has had a problem on the node's new version. */
  readonly checkBeforeNode: (change: UpgradeNode) => Promise<void>;
  /** The error with which `pulumi up` ends; undefined if the gate is open, or waiting is all that is needed. */
  readonly error: () => UpgradeError | undefined;
}

export async function openGateCheck(
  initial: PendingUpgrade & { readonly closedGate?: Gate | undefined; readonly stopping: Stopping },
  dependencies: Dependencies,
): Promise<GateCheck> {
  const { pause } = initial.unresolved;
  let pending: PendingUpgrade = initial;
  let gate = (pause ? undefined : initial.closedGate) ?? (await readGate(pending, dependencies));
  let begun = finishable(initial.unresolved.begun, gate);
  return {
    closedGate: () => (isClosed(gate) ? gate : undefined),
    allowed: (planned, snapshot) =>
      isClosed(gate) && initial.stopping.reason()?.cause !== "gate-closed"
        ? { ...planned, plan: withoutGatedHops(planned.plan, { snapshot, begun }) }
        : planned,
    mayStartHop: async (plan, snapshot) => {
      const [hop] = plan.hops;
      if (isClosed(gate) || hop === undefined || !needsGate(hop, { snapshot, begun })) return true;
      pending = { ...pending, plan, snapshot };
      gate = await readGate(pending, dependencies);
      // The kubelets that it leaves to a Talos hop need no gate of their own.
      if (!isClosed(gate) && hop.kind === "kubernetes") begun = { ...begun, kubernetes: hop.to };
      return !isClosed(gate);
    },
    checkBeforeNode: async (change) => {
      const halt = isUpgrade(change) ? await readHalt(change.to, pending, dependencies) : undefined;
      if (halt === undefined) return;
      gate = halt;
      initial.stopping.requestStop({ cause: "gate-closed", reason: "the gate has closed" });
    },
    error: () => gate && gateError(gate, pending),
  };
}
