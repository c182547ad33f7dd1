import { fieldsOf } from "../../model/fields";
import {
  type DefaultRoute,
  hostSettingsDigest,
  type Inventory,
  type PciDevice,
  type PhysicalLink,
} from "../../model/inventory";
import { isExtensionService } from "../../ports/pending-services";
import { extensionFacts, flagAt, listAt, type SpecValue, textAt } from "./facts";
import type { ServiceList } from "./messages";
import { linkUsesIn, type NetworkSpecs, type Resource } from "./link-uses";
import { serviceState } from "../../model/service-state";

// Field names: Talos v1.8.0 to v1.14.0-rc.1, pkg/machinery/resources/network and hardware/pcidevice.go.

/** A node's responses. One that failed is undefined. */
export interface InventoryResponses extends NetworkSpecs {
  readonly links?: readonly Resource[] | undefined;
  readonly routes?: readonly Resource[] | undefined;
  readonly resolvers?: SpecValue | undefined;
  readonly devices?: readonly Resource[] | undefined;
  readonly extensions?: readonly Resource[] | undefined;
  readonly services?: ServiceList | undefined;
}

/** `now` is in milliseconds since the epoch. */
export function inventoryFacts(responses: InventoryResponses, now: number): Inventory {
  const { resolvers, devices, extensions, services, configuration } = responses;
  // Every node has a loopback link, so an empty list means that Talos has not listed them yet.
  const links = responses.links?.length === 0 ? undefined : responses.links;
  const routes = responses.routes?.map(({ spec }) => spec).filter(isOrdinaryRoute);
  return {
    links: links && routes && physicalLinks(links, routes, responses),
    defaultRoutes: routes?.filter((route) => textAt(route, "dst") === "").map(defaultRoute),
    ...(resolvers !== undefined && resolverFacts(resolvers)),
    services: services?.services
      .filter(isExtensionService)
      .map((service) => ({ id: service.id, state: serviceState(service, now) })),
    extensions: extensions?.map(({ spec }) => extensionFacts(spec).name),
    devices: devices && pciDevices(devices),
    settings: configuration === undefined ? undefined : hostSettingsDigest(configuration),
  };
}

/** Every link with a carrier has a link-local route. KubeSpan and CNIs have default routes in other tables. */
function isOrdinaryRoute(route: SpecValue): boolean {
  const isLinkLocal = /^(?:fe80:|169\.254\.)/.test(textAt(route, "dst"));
  return textAt(route, "table") === "main" && textAt(route, "type") === "unicast" && !isLinkLocal;
}

/** Talos marks the routes of DHCP and the kernel command line as `boot`, and configured ones as `static`. */
function defaultRoute(route: SpecValue): DefaultRoute {
  return {
    family: textAt(route, "family") === "inet6" ? "IPv6" : "IPv4",
    isLearned: !["boot", "static"].includes(textAt(route, "protocol")),
  };
}

/** Physical as in Talos' LinkStatusSpec.Physical. The links of a CNI all have a kind. */
function physicalLinks(
  links: readonly Resource[],
  routes: readonly SpecValue[],
  specs: NetworkSpecs,
): PhysicalLink[] {
  const usesOf = linkUsesIn({ ...specs, links, routes });
  const routed = routes
    .flatMap((route) => [route, ...listAt(route, "nextHops")])
    .map((hop) => textAt(hop, "outLinkName"));
  const vlanParents = links
    .filter(({ spec }) => textAt(spec, "kind") === "vlan")
    .map(({ spec }) => textAt(spec, "linkIndex"));
  const useOf = ({ id, spec }: Resource): PhysicalLink["use"] => {
    const master = textAt(spec, "slaveKind");
    if (master === "bond") return "bond";
    const hasVlan = vlanParents.includes(textAt(spec, "index"));
    return master !== "" || hasVlan || routed.includes(id) ? "other" : "none";
  };
  return links
    .filter(({ spec }) => textAt(spec, "type") === "ether" && textAt(spec, "kind") === "")
    .map(({ id, spec }) => ({
      name: id,
      mac: textAt(spec, "permanentAddr"),
      busPath: textAt(spec, "busPath"),
      // `linkState` is also false if ethtool fails, and some drivers leave the operational state unknown.
      hasCarrier: flagAt(spec, "linkState") || textAt(spec, "operationalState") === "up",
      use: useOf({ id, spec }),
      uses: usesOf({ id, spec }),
    }));
}

/** Talos 1.14 deprecates `dnsServers` in favour of `nameServers`. */
function resolverFacts(spec: SpecValue): Pick<Inventory, "resolvers" | "searchDomains"> {
  const texts = (key: string): string[] => listAt(spec, key).map((item) => textAt(item));
  const nameServers = listAt(spec, "nameServers").map((server) => textAt(server, "addr"));
  return {
    resolvers: [...new Set([...texts("dnsServers"), ...nameServers])],
    searchDomains: "searchDomains" in fieldsOf(spec) ? texts("searchDomains") : undefined,
  };
}

/** Storage, network, display and accelerators. A server has hundreds of bridges and system devices. */
const deviceClasses: readonly string[] = ["0x01", "0x02", "0x03", "0x12"];

function pciDevices(devices: readonly Resource[]): PciDevice[] | undefined {
  if (devices.every(({ spec }) => textAt(spec, "driver") === "")) return undefined;
  return devices
    .filter(({ spec }) => deviceClasses.includes(textAt(spec, "class_id")))
    .map(({ id, spec }) => ({ busPath: id, driver: textAt(spec, "driver") }));
}
