import { imageVersion } from "../../../simulator/cluster/compatibility";
import { stageConfiguration } from "../../../simulator/cluster/machine-configuration/stage";
import { joinWorker, leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { rollback } from "../../../simulator/cluster/operations/power";
import { actAs } from "../../../simulator/cluster/record";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import type { Ring } from "./ring";
import type { Intervention } from "./scenario";

/** Acts on the first worker that boots the version. */
export function scheduleIntervention(
  ring: Ring,
  { action, delayMs }: Intervention,
  version: string,
): void {
  const { sim, clock, trace } = ring.fixture;
  const workers = [...sim.nodes.values()].filter(({ role }) => role === "worker");
  const runsVersion = ({ running }: SimulatedNode): boolean => running.talosVersion === version;
  const intervene = (node: SimulatedNode): void => {
    const wasAffected = runsVersion(node);
    if (action === "roll back" && (!wasAffected || !node.isUp || node.stage === "rebooting"))
      return;
    trace("operator", action, node.name);
    ring.lastEventAt = clock.now();
    const hasLeft = action === "scale down" || action === "replace";
    const isDuringJob = ring.job !== undefined;
    const retires = hasLeft && wasAffected ? version : undefined;
    ring.truth.interventions.push({ at: clock.now(), action, isDuringJob, retires });
    if (hasLeft) recordBegunRollback(ring, node);
    actAs(sim, action === "scale down" ? "cluster-autoscaler" : "operator", () => {
      if (hasLeft) leaveCluster(sim, node);
      if (action === "replace")
        joinWorker(
          sim,
          node.name,
          workers.find((each) => each !== node),
        );
      if (action === "roll back") rollback(sim, node);
      if (action === "stage") stageConfiguration(sim, node.name, ["machine", "env", "KEY"], "1");
    });
  };
  const listener = (): void => {
    const node = workers.find(runsVersion);
    if (node === undefined) return;
    sim.listeners.delete(listener);
    clock.after(delayMs, () => intervene(node));
  };
  sim.listeners.add(listener);
}

/** A machine that leaves during the reboot of its rollback never shows the previous version, but it was rolled back. */
function recordBegunRollback(
  { fixture, truth }: Ring,
  { name, role, running }: SimulatedNode,
): void {
  const last = fixture.sim.log.findLast(
    ({ node, action }) => node === name && (action === "rollback" || action === "up"),
  );
  const to = last?.action === "rollback" ? imageVersion(last.detail) : undefined;
  if (to === undefined) return;
  const change = { node: name, role, component: "talos", from: running.talosVersion, to } as const;
  truth.rollbacks.push({ ...change, at: fixture.clock.now() });
}
