import type { LinkUses } from "../../model/inventory";
import { type LinkSetting, namedLinkSettings } from "../../model/link-settings";
import { listAt, type SpecValue, textAt } from "./facts";

export interface Resource {
  readonly id: string;
  readonly spec: SpecValue;
}

/** What Talos wants its network to be. A response that failed is undefined. */
export interface NetworkSpecs {
  readonly linkSpecs?: readonly Resource[] | undefined;
  readonly addressSpecs?: readonly Resource[] | undefined;
  readonly operatorSpecs?: readonly Resource[] | undefined;
  readonly configuration?: string | undefined;
}

interface Network extends NetworkSpecs {
  readonly links: readonly Resource[];
  readonly routes: readonly SpecValue[];
}

interface KernelUse {
  readonly use: string;
  readonly isTransient: boolean;
}

/** Returns a function that lists what one of the node's links is used for. */
export function linkUsesIn(network: Network): (link: Resource) => LinkUses {
  const { configuration } = network;
  const named = configuration === undefined ? undefined : namedLinkSettings(configuration);
  const assigned = assignedSettings(network);
  return (link) => {
    const reported = [
      ...routeUses(link, network),
      ...vlanUses(link, network),
      ...portUses(link, network),
    ];
    const transient = distinctUses(reported.filter(({ isTransient }) => isTransient));
    const isOfLink = (setting: LinkSetting): boolean => namesOf(link).includes(setting.link);
    return {
      active: distinctUses(reported.filter(({ isTransient }) => !isTransient)),
      ...(transient.length > 0 && { transient }),
      named: named && distinctUses(named.filter(isOfLink)),
      assigned: assigned && distinctUses(assigned.filter(isOfLink)),
    };
  };
}

function distinctUses(entries: readonly { readonly use: string }[]): readonly string[] {
  return [...new Set(entries.map(({ use }) => use))];
}

/** Talos accepts each of these in a configuration (v1.13.9 pkg/machinery/resources/network, LinkResolver). */
function namesOf({ id, spec }: Resource): readonly string[] {
  const alternatives = listAt(spec, "altNames").map((name) => textAt(name));
  return [id, textAt(spec, "alias"), ...alternatives].filter((name) => name !== "");
}

/** The route of an advertised IPv6 prefix looks like that of a configured one, and a routing daemon has its own protocol. */
function routeUses({ id }: Resource, { routes }: Network): readonly KernelUse[] {
  return routes
    .filter((route) => textAt(route, "outLinkName") === id)
    .map((route) => {
      if (textAt(route, "family") === "inet6") return { use: "IPv6 network", isTransient: true };
      const isOfTalos = ["kernel", "boot", "static"].includes(textAt(route, "protocol"));
      return { use: "IPv4 network", isTransient: !isOfTalos };
    });
}

function vlanUses(parent: Resource, network: Network): readonly KernelUse[] {
  return network.links
    .filter(({ spec }) => textAt(spec, "kind") === "vlan")
    .filter(({ spec }) => textAt(spec, "linkIndex") === textAt(parent.spec, "index"))
    .map((vlan) => ({
      use: `VLAN ${textAt(vlan.spec, "vlan", "vlanID")}`,
      isTransient: isOfPod(vlan, network),
    }));
}

/** A bond has a rule of its own. */
function portUses({ spec }: Resource, network: Network): readonly KernelUse[] {
  const kind = textAt(spec, "slaveKind");
  if (kind === "" || kind === "bond") return [];
  const master = network.links.find(
    (link) => textAt(link.spec, "index") === textAt(spec, "masterIndex"),
  );
  return [
    { use: `${kind} membership`, isTransient: master !== undefined && isOfPod(master, network) },
  ];
}

/** A CNI may create its VLAN or bridge only with the first pod that needs it. Talos has a specification for each of its own. */
function isOfPod(link: Resource, { linkSpecs = [] }: Network): boolean {
  return linkSpecs.length > 0 && !linkSpecs.some(({ id }) => id === link.id);
}

/** Every node that may hold a VIP has its operator. The addresses of DHCP and of a cloud may change with a boot. */
function assignedSettings({
  addressSpecs,
  operatorSpecs,
}: NetworkSpecs): readonly LinkSetting[] | undefined {
  if (addressSpecs === undefined || operatorSpecs === undefined) return undefined;
  const addresses = addressSpecs
    .filter(({ spec }) => textAt(spec, "layer") === "configuration")
    .map(({ spec }) => ({
      link: textAt(spec, "linkName"),
      use: `address ${textAt(spec, "address")}`,
    }));
  const vips = operatorSpecs
    .filter(({ spec }) => textAt(spec, "operator") === "vip")
    .map(({ spec }) => ({
      link: textAt(spec, "linkName"),
      use: `VIP ${textAt(spec, "vip", "ip")}`,
    }));
  return [...vips, ...addresses];
}
