import type { Installer, InstallResult } from "../../provider/ports/installer";
import { ClusterError } from "../cluster/cluster-error";
import type { PullRequest } from "../cluster/node/install";
import { upgradeLifecycle } from "../cluster/operations/upgrade";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import type { ProcessLifetime } from "./process-lifetime";

const pollMs = 500;

/** The lifecycle API. `reach` finds the node at an address, and throws PortError if it does not respond. */
export function installerPort(
  sim: SimulatedCluster,
  lifetime: ProcessLifetime,
  reach: (address: string) => Promise<SimulatedNode>,
): Installer {
  return {
    isInstalling: async (address) => (await reach(address)).isInstalling,
    install: async (address, image, { deadlineMs, isInMemory }) => {
      const node = await reach(address);
      const deadline = sim.clock.now() + deadlineMs;
      let hasEnded = false;
      const result = install(sim, node, {
        namespace: isInMemory ? "inmem" : "system",
        image,
      }).finally(() => {
        hasEnded = true;
      });
      // A process that is killed never sees the result.
      await lifetime.repeat(pollMs, () =>
        hasEnded || sim.clock.now() >= deadline ? undefined : pollMs,
      );
      return hasEnded ? result : { kind: "disconnected", reason: "request timed out" };
    },
  };
}

async function install(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: PullRequest,
): Promise<InstallResult> {
  let output = "";
  try {
    const { exitCode } = await upgradeLifecycle(sim, node, request, (line) => {
      output += `${line}\n`;
    });
    return { kind: "exited", exitCode, output };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    if (error.code === "failed-precondition") return { kind: "busy" };
    return {
      kind: error.code === "unavailable" ? "disconnected" : "refused",
      reason: error.message,
    };
  }
}
