import { hasVersionSkew } from "../../health-checks/alerts";
import type { runHealthChecks } from "../../health-checks/run-health-checks";
import { minorOf } from "../../model/version";
import type { RunState } from "./run-state";

/** How a run evaluates the user's health checks. */
export function checkClients(
  run: Pick<RunState, "ports" | "stopping" | "before" | "snapshot" | "plannedHop">,
): Parameters<typeof runHealthChecks>[1] {
  const { ports, stopping, before, snapshot, plannedHop: hop } = run;
  // The snapshot is not renewed after each control-plane node.
  const changesMinor = hop?.kind === "kubernetes" && minorOf(hop.from) !== minorOf(hop.to);
  return {
    ...ports,
    signal: stopping.signal,
    hasSkew: changesMinor || hasVersionSkew(before, snapshot),
  };
}
