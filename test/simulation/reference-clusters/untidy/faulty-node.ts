import assert from "node:assert/strict";
import { setPressure } from "../../../../simulator/cluster/defects/node-pressure";
import { reconcileAfter } from "../../../../simulator/cluster/internals";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import { actAs } from "../../../../simulator/cluster/record";
import { goDown } from "../../../../simulator/cluster/sequences/shutdown";
import type { SimulatedCluster, SimulatedNode } from "../../../../simulator/cluster/types";
import type { FaultyNode } from "./scenario";
import type { Schedule } from "./schedule";

export interface NodeFault extends Pick<Schedule, "wasOnSince"> {
  /** Whether the node has gone back, has been changed again, and has then failed. */
  readonly hasReturned: () => boolean;
}

/** A reboot relieves a full disk, until the node has been up for `uptimeMs`. */
export function breakNode(sim: SimulatedCluster, faulty: FaultyNode): NodeFault {
  const { clock } = sim;
  const nodes = [...sim.nodes.values()];
  const node = nodes[faulty.index % nodes.length] ?? assert.fail();
  const initial = versionsOf(node);
  let endsAt: number | undefined;
  let failsAt = Infinity;
  let { bootId } = node;
  let isPressed = false;
  let last = initial;
  let lost: readonly string[] = [];
  let hasReturned = false;
  const failIn = (ms: number): void => {
    failsAt = clock.now() + ms;
    reconcileAfter(sim, ms);
  };
  addOperator(sim, () => {
    if (!node.isUp) return;
    const versions = versionsOf(node);
    const reverted = last.filter(
      (each, at) => each !== versions[at] && versions[at] === initial[at],
    );
    lost = [...lost, ...reverted];
    last = versions;
    if (endsAt === undefined) {
      if (versions.every((each) => initial.includes(each))) return;
      endsAt = clock.now() + faulty.afterMs + faulty.lengthMs;
      reconcileAfter(sim, faulty.afterMs + faulty.lengthMs);
      failIn(faulty.afterMs);
    } else if (node.bootId !== bootId && clock.now() < endsAt) failIn(faulty.uptimeMs);
    ({ bootId } = node);
    const isFailing = clock.now() >= failsAt && clock.now() < endsAt;
    hasReturned ||= isFailing && versions.some((each) => lost.includes(each));
    if (faulty.fault === "full disk") {
      if (isFailing !== isPressed)
        setPressure(sim, node.name, "Disk", isFailing ? "True" : "False");
      isPressed = isFailing;
    } else if (isFailing) {
      failsAt = Infinity;
      clock.after(1, () => {
        if (node.isUp) actAs(sim, "operator", () => goDown(sim, node, "power"));
      });
    }
  });
  return { wasOnSince: (time) => (endsAt ?? -Infinity) > time, hasReturned: () => hasReturned };
}

function versionsOf({ running, kubelet }: SimulatedNode): readonly string[] {
  return [running.talosVersion, kubelet.image];
}
