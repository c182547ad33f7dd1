import type { Dependencies } from "../../../provider/lifecycle/connect/dependencies";
import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import type { StackUpdate } from "../../../provider/ports/stacks";
import { type SimulatedClock, simulationEpoch } from "../../../simulator/cluster/clocks";
import { newStack, type StackState } from "../runner/pulumi";

/** A stack in the Pulumi backend. Its updates skip the preview, as in the template's workflows. */
export interface StoredStack {
  readonly urn: string;
  readonly state: StackState;
  /** Returns the lifecycle for one update, which lists `update` as a pending operation. */
  readonly begin: (lifecycle: Lifecycle) => Lifecycle;
  /**
   * Adds the update to the history, and drops the pending operation, also that of a killed update (pulumi v3.259.0
   * pkg/backend/snapshot.go). A killed engine does not get here.
   */
  readonly end: (startedAt: number, hasSucceeded: boolean) => void;
  readonly exportText: () => string;
  /** Newest first. */
  readonly updates: readonly StackUpdate[];
}

const type = "pulumi-nodejs:dynamic/talos:TalosClusterVersion";

export function openStack(name: string, clock: SimulatedClock): StoredStack {
  const urn = `urn:pulumi:${name}::clusters::${type}::cluster`;
  const state = newStack();
  const updates: StackUpdate[] = [];
  let isPending = false;
  let modified = { at: 0, outputs: state.outputs };
  return {
    urn,
    state,
    updates,
    begin: (lifecycle) => ({
      ...lifecycle,
      update: (...args) => {
        isPending = true;
        return lifecycle.update(...args);
      },
    }),
    end: (startedAt, hasSucceeded) => {
      const endedAt = toSecond(clock.now());
      isPending = false;
      if (modified.outputs !== state.outputs) modified = { at: endedAt, outputs: state.outputs };
      updates.unshift({ startedAt: toSecond(startedAt), endedAt, hasSucceeded });
    },
    exportText: () => {
      const { id, inputs, outputs, hasFailed } = state;
      const resource = {
        urn,
        type,
        id,
        inputs,
        outputs,
        modified: new Date(modified.at).toISOString(),
        ...(hasFailed && { initErrors: ["the update failed"] }),
      };
      const deployment = {
        resources: id === undefined ? [] : [resource],
        pending_operations: isPending ? [{ type: "updating", resource }] : [],
      };
      return JSON.stringify({ version: 3, deployment });
    },
  };
}

function toSecond(simulatedTime: number): number {
  return simulationEpoch + Math.floor(simulatedTime / 1_000) * 1_000;
}

/** How a later ring reads the stack, whatever name it uses. */
export function readerOf(stack: StoredStack): Pick<Dependencies, "exportStack" | "readUpdates"> {
  return {
    exportStack: () => Promise.resolve({ kind: "state", text: stack.exportText() }),
    readUpdates: (_name, _directory, since) => {
      // As little as the port promises: up to the first update that started before `since`.
      const older = stack.updates.findIndex(({ startedAt }) => startedAt < since);
      const updates = stack.updates.slice(0, older === -1 ? undefined : older + 1);
      return Promise.resolve({ kind: "updates", updates });
    },
  };
}
