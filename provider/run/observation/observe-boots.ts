import { UpgradeError } from "../../errors/upgrade-error";
import { timeOfDay } from "../../ports";
import { withRetry } from "../../verify/wait-for";
import { isSameMachine } from "../../model/node";
import { findNode } from "../drain/cordon";
import { updateChangedNode } from "../begun-hop";
import type { RunState } from "../run-state";
import { describeChange, type ObservedNode } from "./changed-nodes";
import { describeDuration } from "../../model/text";

/** The kernel panics in public reports came within 20 minutes of a boot. */
const stableMs = 30 * 60_000;

/**
 * Stops the run if a changed node has booted again. One boot does not show why, since a power cut looks the same as a
 * kernel panic. So the new boot is recorded, and the next run continues if the node has stayed up.
 *
 * @throws UpgradeError CHANGED_NODE_REBOOTED, CLUSTER_CALL_FAILED.
 */
export async function requireSameBoots(
  run: RunState,
  changed: readonly ObservedNode[],
): Promise<void> {
  const { kubernetes, clock, reporter } = run.ports;
  const nodes = await withRetry(run.ports, {
    node: "cluster",
    what: "its nodes to be listed",
    request: () => kubernetes.nodes(undefined, "watch"),
  });
  const byName = new Map(nodes.map((facts) => [facts.name, facts]));
  for (const observed of changed) {
    const { node, verified } = observed;
    if (byName.get(node)?.bootId === verified.bootId) continue;
    // The watch may lag, and a new machine may have taken the name.
    const request = () => findNode(kubernetes, node);
    const live = await withRetry(run.ports, { node, what: "its Node to be read", request });
    if (live === undefined || !isSameMachine(live, verified)) continue;
    const { bootId, ready, times } = live;
    if (bootId === "" || bootId === verified.bootId) continue;
    // Someone may have installed again, which overwrites the previous system.
    updateChangedNode(run, node, { verified: { ...verified, bootId }, reversibleWith: undefined });
    const upMs = ready && times ? timeOfDay(clock) - times.readyChanged : 0;
    const isOfEarlierRun = !run.progress.upgraded.has(node);
    if (!isOfEarlierRun || upMs < stableMs)
      throw new UpgradeError("CHANGED_NODE_REBOOTED", {
        values: { node, change: describeChange(run, observed) },
      });
    reporter.warn(
      `${node}: has rebooted since its upgrade, and has been Ready for ${describeDuration(upMs)}`,
    );
  }
}
