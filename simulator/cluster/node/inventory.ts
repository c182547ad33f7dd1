import type { PciDevice, PhysicalLink } from "../../../provider/model/inventory";
import { isAtLeastMinor } from "../../../provider/model/version";
import type { DefectOf } from "../defects/defect";
import { defectsOfKind } from "../defects/passive-defects";
import type { SimulatedCluster, SimulatedNode, SimulatedService } from "../types";
import { runningService } from "./services";

type Item = DefectOf<"inventory-lost">["item"];

/** What the node lacks at this moment. */
function lostItemsOf(sim: SimulatedCluster, node: SimulatedNode): ReadonlySet<Item> {
  const uptime = (sim.clock.now() - node.lastUpAt) / 1_000;
  const active = defectsOn(sim, node)
    .filter(({ talosVersion }) => talosVersion === node.running.talosVersion)
    .filter(({ afterSeconds = 0, forSeconds = Infinity }) => {
      return uptime >= afterSeconds && uptime < afterSeconds + forSeconds;
    });
  return new Set(active.map(({ item }) => item));
}

function defectsOn(sim: SimulatedCluster, { name }: SimulatedNode): DefectOf<"inventory-lost">[] {
  return defectsOfKind(sim, "inventory-lost").filter(({ node = name }) => node === name);
}

interface Host {
  readonly links: readonly PhysicalLink[];
  /** Their drivers are empty up to Talos 1.9. */
  readonly devices: readonly PciDevice[];
  readonly hasDefaultRoute: boolean;
  readonly resolvers: readonly string[];
}

/** A node has one link. One that a defect names also has a bond of two, a storage link, an unused port and a GPU. */
export function hostOf(sim: SimulatedCluster, node: SimulatedNode): Host {
  const lost = lostItemsOf(sim, node);
  const port = (index: number, use: PhysicalLink["use"], hasCarrier = true): PhysicalLink => ({
    name: lost.has("link-name") ? `enp${index}s0` : `eth${index}`,
    mac: `52:54:00:00:00:0${index}`,
    busPath: `0000:0${index}:00.0`,
    hasCarrier,
    use,
  });
  const links = [port(0, "other")];
  const devices = [{ busPath: "0000:00:00.0", driver: "virtio-pci" }];
  if (defectsOn(sim, node).length > 0) {
    const storage = port(4, "other", !lost.has("carrier"));
    links.push(port(1, "bond"), port(2, lost.has("bond-member") ? "none" : "bond"));
    links.push(port(3, "none", !lost.has("unused-port")));
    if (!lost.has("link") && !lost.has("passed-through")) links.push(storage);
    devices.push({ busPath: storage.busPath, driver: lost.has("link") ? "" : "ixgbe" });
    devices.push({ busPath: "0000:09:00.0", driver: lost.has("driver") ? "" : "i915" });
  }
  const reportsDrivers = isAtLeastMinor(node.running.talosVersion, 10);
  return {
    links,
    devices: reportsDrivers ? devices : devices.map((device) => ({ ...device, driver: "" })),
    hasDefaultRoute: !lost.has("default-route"),
    resolvers: lost.has("resolvers") ? ["1.1.1.1", "8.8.8.8"] : ["10.5.0.1"],
  };
}

/** The node's services, with the one that a defect crashes. It starts first, so it does not hold up the boot. */
export function listedServicesOf(sim: SimulatedCluster, node: SimulatedNode): SimulatedService[] {
  const services = [...node.services.values()];
  if (!defectsOn(sim, node).some(({ item }) => item === "extension-service")) return services;
  const iscsid = runningService("ext-iscsid", node.lastUpAt);
  if (!lostItemsOf(sim, node).has("extension-service")) return [...services, iscsid];
  const lastMessage = "Error running Containerd(ext-iscsid), going to restart forever: exit code 1";
  return [...services, { ...iscsid, state: "Waiting", healthy: false, lastMessage }];
}
