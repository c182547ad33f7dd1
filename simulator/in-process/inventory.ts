import {
  type ExtensionService,
  hostSettingsDigest,
  type Inventory,
  type LinkUses,
  type PhysicalLink,
} from "../../provider/model/inventory";
import { memoize } from "../../provider/model/memoize";
import { isAtLeastMinor } from "../../provider/model/version";
import { hostOf, type ListedService, listedServicesOf } from "../cluster/node/inventory";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { serviceState } from "../../provider/model/service-state";
import { namedLinkSettings } from "../../provider/model/link-settings";

const digestOf = memoize(500, hostSettingsDigest);
const settingsOf = memoize(500, namedLinkSettings);

function serviceFacts({ id, state, events }: ListedService, now: number): ExtensionService {
  const history = events.map(({ at, msg }) => ({
    msg,
    ts: { seconds: BigInt(Math.floor(at / 1_000)) },
  }));
  return { id, state: serviceState({ state, events: { events: history } }, now) };
}

/** What the gRPC adapter makes of the node's resources, except for its extensions. */
export function inventoryOf(sim: SimulatedCluster, node: SimulatedNode): Inventory {
  const { links, devices, hasDefaultRoute, resolvers } = hostOf(sim, node);
  const { talosVersion } = node.running;
  const isAdministrator = sim.options.clientAccess.roles.includes("os:admin");
  const settings = isAdministrator ? settingsOf(node.machineConfig) : undefined;
  const usesOf = ({ name, use }: PhysicalLink): LinkUses => ({
    active: use === "other" ? ["IPv4 network"] : [],
    assigned: [],
    named: settings?.filter(({ link }) => link === name).map((setting) => setting.use),
  });
  return {
    links: links.map((link) => ({ ...link, uses: usesOf(link) })),
    defaultRoutes: hasDefaultRoute ? [{ family: "IPv4", isLearned: false }] : [],
    resolvers,
    searchDomains: isAtLeastMinor(talosVersion, 9) ? [] : undefined,
    services: listedServicesOf(sim, node)
      .filter(({ id }) => id.startsWith("ext-"))
      .map((service) => serviceFacts(service, sim.clock.now())),
    devices: isAtLeastMinor(talosVersion, 10) ? devices : undefined,
    settings: isAdministrator ? digestOf(node.machineConfig) : undefined,
  };
}
