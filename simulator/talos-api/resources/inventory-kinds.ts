import { hostOf } from "../../cluster/node/inventory";
import { runsSince } from "../router/node-call";
import { type NodeResource, resourceKind, type ResourceKind } from "./resource-kind";

// Fields and IDs: v1.8.0 to v1.14.0-rc.1 pkg/machinery/resources/network and hardware.

/** Without a protobuf form, which no simulated talosctl command decodes for these types. */
function resource(id: string, value: object): NodeResource {
  return { id, yaml: { value }, proto: new Uint8Array() };
}

const linkStatuses = resourceKind({
  type: "LinkStatuses.net.talos.dev",
  singular: "LinkStatus",
  namespace: "network",
  owner: "network.LinkStatusController",
  list: (sim, node) => [
    resource("lo", { index: 1, type: "loopback", kind: "", linkState: true }),
    resource("cni0", { index: 2, type: "ether", kind: "bridge", linkState: true }),
    ...hostOf(sim, node).links.map(({ name, mac, busPath, hasCarrier, use }, position) =>
      resource(name, {
        index: position + 3,
        type: "ether",
        permanentAddr: mac,
        operationalState: hasCarrier ? "up" : "down",
        kind: "",
        slaveKind: use === "bond" ? "bond" : "",
        busPath,
        linkState: hasCarrier,
      }),
    ),
  ],
});

function route(dst: string, gateway: string, outLinkName: string): NodeResource {
  const protocol = gateway === "" ? "kernel" : "boot";
  const common = { family: "inet4", table: "main", type: "unicast", priority: 1024 };
  const id = `inet4/${gateway}/${dst}/1024`;
  return resource(id, { ...common, dst, gateway, outLinkName, protocol });
}

const routeStatuses = resourceKind({
  type: "RouteStatuses.net.talos.dev",
  singular: "RouteStatus",
  namespace: "network",
  owner: "network.RouteStatusController",
  list: (sim, node) => {
    const { links, hasDefaultRoute } = hostOf(sim, node);
    const routed = links.filter(({ use }) => use === "other");
    return [
      ...(hasDefaultRoute ? [route("", "10.5.0.1", routed[0]?.name ?? "")] : []),
      ...routed.map(({ name }, index) => route(`10.${5 + index}.0.0/24`, "", name)),
      route("10.244.1.0/24", "10.244.1.0", "flannel.1"),
    ];
  },
});

const resolverStatuses = resourceKind({
  type: "ResolverStatuses.net.talos.dev",
  singular: "ResolverStatus",
  namespace: "network",
  owner: "network.ResolverSpecController",
  list: (sim, node) => [
    resource("resolvers", {
      dnsServers: hostOf(sim, node).resolvers,
      ...(runsSince(node, "1.9.0") && { searchDomains: [] }),
    }),
  ],
});

const pciDevices = resourceKind({
  type: "PCIDevices.hardware.talos.dev",
  singular: "PCIDevice",
  namespace: "hardware",
  owner: "hardware.PCIDevicesController",
  list: (sim, node) =>
    hostOf(sim, node).devices.map(({ busPath, driver }) =>
      resource(busPath, { class_id: "0x02", ...(driver !== "" && { driver }) }),
    ),
});

export const inventoryKinds: readonly ResourceKind[] = [
  linkStatuses,
  routeStatuses,
  resolverStatuses,
  pciDevices,
];
