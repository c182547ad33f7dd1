import type { UpgradeNode } from "../../../provider/model/plan";
import type { Ports } from "../../../provider/ports";
import { drain } from "../../../provider/run/cluster/drain/drain";
import { removeTaints, taintWaitingNodes } from "../../../provider/run/cluster/cordon/taints";
import { WorkInFlight } from "../../../provider/run/job/owners/work-in-flight";
import { newProgress, type RunState } from "../../../provider/run/job/run-state";
import { createStopping } from "../../../provider/run/job/stopping";
import { buildRequest } from "../../support/request-builder";
import { withCordon } from "../../support/with-cordon";

interface Roll {
  readonly workers: readonly string[];
  readonly isTainting: boolean;
  /** Resolves once every evicted pod has a replacement. */
  readonly recover: () => Promise<unknown>;
}

/** Cordons, taints and drains the workers in turn with the provider's code. Returns the number of evictions. */
export async function rollWithoutReboots(
  clients: Pick<Ports, "kubernetes" | "clock" | "reporter">,
  { workers, isTainting, recover }: Roll,
): Promise<number> {
  const ports = clients as Ports;
  const request = buildRequest({ taintWaitingNodes: isTainting });
  const versions = { address: "", from: "1.12.0", to: "1.13.0", image: "", legacy: false } as const;
  const changes = workers.map((node) => ({ kind: "upgrade-worker", node, ...versions }) as const);
  const progress = newProgress();
  const begun: UpgradeNode[] = [];
  const stopping = createStopping({ clock: ports.clock, deadlineMs: undefined });
  // Only what the taints read of a run.
  const run = {
    ...{ ports, request, progress, stopping, inFlight: new WorkInFlight() },
    changes: { begun },
    snapshot: { nodes: [] },
    planned: { plan: { hops: [{ changes }] } },
  } as unknown as RunState;
  const evicted = new Set<string>();
  for (const change of changes) {
    const { node } = change;
    begun.push(change);
    await withCordon(ports, node, async () => {
      await taintWaitingNodes(run);
      const outputs = { evicted, deleted: new Set<string>(), replaced: new Map() };
      await drain(ports, {
        node,
        settings: request.drain,
        allow: [],
        brokenPods: undefined,
        ...outputs,
      });
      await recover();
    });
  }
  await removeTaints(run);
  return evicted.size;
}
