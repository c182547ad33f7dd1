import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { actAs } from "../../../simulator/cluster/record";
import type { Stack } from "../cases/existing-stack";

/** The simulator's log attributes what `act` does to the operator instead of the run. */
export function byHand({ sim }: Stack, act: () => unknown): void {
  actAs(sim, "operator", act);
}

/** `talosctl rollback`. */
export function rollBackByHand(stack: Stack, node: string): void {
  byHand(stack, () => operations.rollback(stack.sim, stack.node(node)));
}

/** Deletes the machine and its Node, as an operator or an autoscaler does. */
export function removeWorker({ sim }: Stack, node: string): void {
  armFault(sim, { kind: "operator-removes-worker", node });
}
