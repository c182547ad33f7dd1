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
  const cable = defectsOfKind(sim, "direct-cable").find(({ nodes }) => nodes.includes(node.name));
  if (defectsOn(sim, node).length > 0 || cable !== undefined) {
    const isPeerDown = cable?.nodes.some((name) => sim.nodes.get(name)?.isUp === false) === true;
    // Talos brings up a link whose configuration names another, but gives it no address.
    const storage = lost.has("link-use")
      ? { ...port(4, "none"), name: "eth5" }
      : port(4, "other", !lost.has("carrier") && !isPeerDown);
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

interface ServiceEvent {
  /** Simulated time. */
  readonly at: number;
  readonly state: SimulatedService["state"];
  readonly msg: string;
}

export interface ListedService extends SimulatedService {
  readonly events: readonly ServiceEvent[];
}

/** The node's services, with the one that a defect crashes. It starts first, so it does not hold up the boot. */
export function listedServicesOf(sim: SimulatedCluster, node: SimulatedNode): ListedService[] {
  const services = [...node.services.values()].map(withLastEvent);
  const defects = defectsOn(sim, node).filter(({ item }) => item === "extension-service");
  if (defects.length === 0) return services;
  const iscsid = withLastEvent(runningService("ext-iscsid", node.lastUpAt));
  const active = defects.find(({ talosVersion }) => talosVersion === node.running.talosVersion);
  const crashes = active === undefined ? [] : crashEvents(active, node.lastUpAt, sim.clock.now());
  const last = crashes.at(-1);
  if (last === undefined) return [...services, iscsid];
  const { state, msg: lastMessage, at: lastChange } = last;
  const events = [...iscsid.events, ...crashes];
  return [
    ...services,
    { id: iscsid.id, state, healthy: state === "Running", lastMessage, lastChange, events },
  ];
}

function withLastEvent(service: SimulatedService): ListedService {
  const { lastChange: at, state, lastMessage: msg } = service;
  return { ...service, events: [{ at, state, msg }] };
}

/** v1.13.9 internal/app/machined/pkg/system/runner/restart/restart.go. */
const restartDelayMs = 5_000;
/** Talos keeps a limited number of events. */
const keptCrashes = 31;

function crashEvents(
  { afterSeconds = 0, forSeconds = Infinity, runSeconds = 1 }: DefectOf<"inventory-lost">,
  bootedAt: number,
  now: number,
): readonly ServiceEvent[] {
  const firstAt = bootedAt + (afterSeconds + runSeconds) * 1_000;
  const until = Math.min(now, bootedAt + (afterSeconds + forSeconds) * 1_000);
  const periodMs = runSeconds * 1_000 + restartDelayMs;
  const count = Math.floor((until - firstAt) / periodMs) + 1;
  const msg = "Error running Containerd(ext-iscsid), going to restart forever: exit code 1";
  const events: ServiceEvent[] = [];
  for (let index = Math.max(0, count - keptCrashes); index < count; index += 1) {
    const at = firstAt + index * periodMs;
    events.push({ at, state: "Waiting", msg });
    events.push({ at: at + restartDelayMs, state: "Running", msg: "Started task ext-iscsid" });
  }
  return events.filter(({ at }) => at <= now);
}
