import type { SimulatedNode } from "../cluster/types";
import { controlPlanesOf } from "../cluster/nodes";
import { entryOf, type Invariant, trackDisruptions } from "./invariant";

/**
 * The client never has two API servers down, whether by a reboot or by a configuration that restarts them. One that
 * crashes by itself does not count, and neither does the restart that repairs it.
 */
export const atMostOneApiServerDown: Invariant = {
  name: "at-most-one-api-server-down",
  watch(sim, report) {
    const disruptions = trackDisruptions(sim);
    /** The nodes whose API server was serving when the client last configured them. */
    const configured = new Set<SimulatedNode>();
    const isOurOutage = (node: SimulatedNode): boolean =>
      node.isUp
        ? configured.has(node) && node.staticPods.get("kube-apiserver")?.isRestarting === true
        : disruptions.isOurs(node.name);
    return {
      onChange(change) {
        disruptions.observe(change);
        const entry = entryOf(change);
        const node = sim.nodes.get(entry?.node ?? "");
        if (node !== undefined && entry?.action === "apply-configuration") {
          const wasServing = node.staticPods.get("kube-apiserver")?.isReady === true;
          if (entry.by === undefined && (wasServing || isOurOutage(node))) configured.add(node);
          else configured.delete(node);
        }
        if (change.kind !== "node" || configured.size === 0) return;
        const down = controlPlanesOf(sim).filter(isOurOutage);
        if (down.length > 1) report(`down together: ${down.map(({ name }) => name).join(", ")}`);
      },
    };
  },
};
