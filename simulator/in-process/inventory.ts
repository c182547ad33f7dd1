import {
  type ExtensionService,
  hostSettingsDigest,
  type Inventory,
} from "../../provider/model/inventory";
import { memoize } from "../../provider/model/memoize";
import { isAtLeastMinor } from "../../provider/model/version";
import { hostOf, listedServicesOf } from "../cluster/node/inventory";
import type { SimulatedCluster, SimulatedNode, SimulatedService } from "../cluster/types";

const digestOf = memoize(500, hostSettingsDigest);

const states: Partial<Record<SimulatedService["state"], ExtensionService["state"]>> = {
  Running: "running",
  Finished: "finished",
};

/** What the gRPC adapter makes of the node's resources, except for its extensions. */
export function inventoryOf(sim: SimulatedCluster, node: SimulatedNode): Inventory {
  const { links, devices, hasDefaultRoute, resolvers } = hostOf(sim, node);
  const { talosVersion } = node.running;
  const isAdministrator = sim.options.clientAccess.roles.includes("os:admin");
  return {
    links,
    defaultRoutes: hasDefaultRoute ? [{ family: "IPv4", isLearned: false }] : [],
    resolvers,
    searchDomains: isAtLeastMinor(talosVersion, 9) ? [] : undefined,
    services: listedServicesOf(sim, node)
      .filter(({ id }) => id.startsWith("ext-"))
      .map(({ id, state }) => ({ id, state: states[state] ?? "down" })),
    devices: isAtLeastMinor(talosVersion, 10) ? devices : undefined,
    settings: isAdministrator ? digestOf(node.machineConfig) : undefined,
  };
}
