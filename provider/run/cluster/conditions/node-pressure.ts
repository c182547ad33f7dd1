import { describePressure } from "../../../model/pressure";
import type { Condition } from "../../../verify/await-conditions";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { RunState } from "../../job/run-state";

/** By default 15 minutes. The kubelet collects images every five, and keeps a condition for five after its cause. */
export function pressureLimitMs({ request }: Pick<RunState, "request">): number {
  return 1.5 * request.timeouts.recoveryMs;
}

/**
 * A node under pressure takes no evicted pods. If that lasts, the guards of the drain decide without that node, since the
 * upgrade may be its cure. Changed nodes are left to their observation.
 */
export function pressureHasEnded(run: RunState): Condition {
  if (!hopPolicy(run).requiresHealthyStart)
    for (const { name, pressure } of run.before.nodes)
      if (pressure) run.waits.giveUp("pressure", name);
  const upToMs = pressureLimitMs(run);
  return {
    what: "the pressure on the nodes to end",
    intervalMs: 5_000,
    probe: async ({ blockedMs }) => {
      const nodes = await run.ports.kubernetes.nodes(undefined, "watch");
      const changed = new Set(run.changes.nodes);
      const pressed = nodes.filter(
        ({ name, pressure }) =>
          pressure !== undefined && !changed.has(name) && !run.waits.hasGivenUp("pressure", name),
      );
      if (pressed.length === 0) return { kind: "passed" };
      const reason = pressed
        .map(({ name, pressure = [] }) => `${name} ${describePressure(pressure)}`)
        .join("; ");
      if (blockedMs < upToMs) return { kind: "waiting", reason, upToMs };
      for (const { name } of pressed) run.waits.giveUp("pressure", name);
      run.ports.reporter.warn(
        `${reason}. That has lasted, so evicted pods must fit on the other nodes.`,
      );
      return { kind: "passed" };
    },
  };
}
