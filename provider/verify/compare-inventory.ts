import type { Inventory, PhysicalLink } from "../model/inventory";
import { listed, printable } from "../model/text";

/** One way in which a node's inventory is worse than before. */
export interface Loss {
  readonly kind: keyof typeof descriptions;
  /** As it was called before the change. */
  readonly name: string;
  /** What a link has lost. */
  readonly detail?: string;
}

export interface InventoryComparison {
  /** Evidence against the change, if they last: links, DHCP and services can be slower than the kubelet. */
  readonly failures: readonly Loss[];
  /** Losses that may be harmless or intended. */
  readonly warnings: readonly Loss[];
  /** The parts that one of the two inventories lacks, such as `default routes`. */
  readonly unchecked: readonly string[];
}

const descriptions = {
  link: (name: string) => `link ${name} is missing`,
  carrier: (name: string) => `link ${name} has no carrier`,
  "bond-member": (name: string) => `link ${name} is no longer a member of a bond`,
  "link-use": (name: string, detail: string) => `link ${name} has lost its ${detail}`,
  "default-route": (name: string) => `an ${name} default route is missing`,
  resolvers: (name: string) => `the DNS servers no longer include ${name}`,
  "extension-service": (name: string) => `service ${name} does not stay running`,
  "service-restart": (name: string) => `service ${name} has crashed and restarted`,
  driver: (name: string) => `PCI device ${name} has no driver`,
  "search-domain": (name: string) => `DNS search domain ${name} is new`,
} as const;

/** Such as `link eth1 has no carrier`. */
export function describeLoss({ kind, name, detail = "" }: Loss): string {
  return descriptions[kind](printable(name), printable(detail));
}

interface RatedLoss extends Loss {
  readonly isHarmful: boolean;
}

const rules = [linkLosses, routeLosses, resolverLosses, serviceLosses, driverLosses, newDomains];

const requiredParts = [
  ["links", "links"],
  ["defaultRoutes", "default routes"],
  ["resolvers", "DNS servers"],
  ["services", "extension services"],
  ["extensions", "extensions"],
  ["settings", "machine configuration"],
] as const;

/** Compares a node with itself before a change. If its host settings have changed too, any loss may be intended. */
export function compareInventory(before: Inventory, after: Inventory): InventoryComparison {
  const hasSameSettings = before.settings !== undefined && before.settings === after.settings;
  const failures: Loss[] = [];
  const warnings: Loss[] = [];
  for (const { isHarmful, ...loss } of rules.flatMap((rule) => rule(before, after))) {
    if (isHarmful && hasSameSettings) failures.push(loss);
    else warnings.push(loss);
  }
  const unchecked = requiredParts
    .filter(([part]) => before[part] === undefined || after[part] === undefined)
    .map(([, title]) => title);
  return { failures, warnings, unchecked };
}

function linkLosses({ links: earlier }: Inventory, after: Inventory): RatedLoss[] {
  if (earlier === undefined || after.links === undefined) return [];
  const successors = matchLinks(earlier, after.links);
  return earlier
    .filter(({ hasCarrier }) => hasCarrier)
    .flatMap((link): RatedLoss[] => {
      const { name, use } = link;
      const now = successors.get(link);
      if (now === undefined) return [{ kind: "link", name, isHarmful: isMissed(link, after) }];
      if (!now.hasCarrier) return [{ kind: "carrier", name, isHarmful: use !== "none" }];
      const hasLeftBond = use === "bond" && now.use !== "bond";
      return hasLeftBond ? [{ kind: "bond-member", name, isHarmful: true }] : lostUses(link, now);
    });
}

/** A link keeps its carrier if its configuration no longer applies (v1.13.9 controllers/network/link_config.go). */
function lostUses({ name, uses: before }: PhysicalLink, now: PhysicalLink): RatedLoss[] {
  const after = now.uses;
  if (before === undefined || after === undefined) return [];
  const reported = [...after.active, ...(after.transient ?? [])];
  const harmful = [
    ...missingFrom(after.named, before.named),
    ...missingFrom(after.assigned, before.assigned),
    ...missingFrom(reported, before.active),
  ];
  const isHarmful = harmful.length > 0;
  const lost = isHarmful ? harmful : missingFrom(reported, before.transient);
  if (lost.length === 0) return [];
  const renamed = now.name === name ? "" : `, and is now called ${now.name}`;
  return [{ kind: "link-use", name, detail: `${listed([...new Set(lost)])}${renamed}`, isHarmful }];
}

/** A list that could not be read lacks nothing. */
function missingFrom(
  current: readonly string[] | undefined,
  earlier: readonly string[] = [],
): readonly string[] {
  return current === undefined ? [] : earlier.filter((use) => !current.includes(use));
}

/**
 * From the most reliable to the least. A kernel may rename links or renumber a bus, some boards draw an address at every
 * boot, and the ports of one card may share a bus path. If all three have changed, a new link in the same role counts.
 */
const linkIdentities: readonly (readonly (keyof PhysicalLink)[])[] = [
  ["mac", "busPath"],
  ["mac"],
  ["busPath", "name"],
  ["busPath"],
  ["name"],
  ["use", "hasCarrier"],
];

/** Pairs each earlier link with at most one current link. */
function matchLinks(
  earlier: readonly PhysicalLink[],
  current: readonly PhysicalLink[],
): ReadonlyMap<PhysicalLink, PhysicalLink> {
  const successors = new Map<PhysicalLink, PhysicalLink>();
  const unmatched = new Set(current);
  for (const fields of linkIdentities) {
    for (const link of earlier.filter((each) => !successors.has(each))) {
      const match = [...unmatched].find((other) =>
        fields.every((field) => link[field] !== "" && link[field] === other[field]),
      );
      if (match === undefined) continue;
      successors.set(link, match);
      unmatched.delete(match);
    }
  }
  return successors;
}

const pciAddress = /^[\da-f]{4,}:[\da-f]{2}:[\da-f]{2}\.\d$/;

/**
 * A PCI link also disappears when a pod or a virtual machine takes it, and when a virtual function or a cloud's interface
 * is removed. Only a device that is present without a driver shows that Talos has lost it.
 */
function isMissed({ use, busPath }: PhysicalLink, { devices = [] }: Inventory): boolean {
  if (use === "none") return false;
  if (use === "bond" || !pciAddress.test(busPath)) return true;
  return devices.some((device) => device.busPath === busPath && device.driver === "");
}

/** Gateways and metrics may change. A learned route returns when its router or daemon decides to send it. */
function routeLosses(before: Inventory, { defaultRoutes }: Inventory): RatedLoss[] {
  if (defaultRoutes === undefined) return [];
  return ["IPv4", "IPv6"].flatMap((name): RatedLoss[] => {
    const earlier = before.defaultRoutes?.filter(({ family }) => family === name) ?? [];
    const current = defaultRoutes.filter(({ family }) => family === name);
    if (current.length >= earlier.length) return [];
    const wasConfigured = earlier.some(({ isLearned }) => !isLearned);
    return [{ kind: "default-route", name, isHarmful: wasConfigured && current.length === 0 }];
  });
}

/** What Talos uses if nothing names a server (v1.8.0 to v1.14 constants.go, DefaultPrimaryResolver). */
const builtInResolvers: readonly string[] = ["1.1.1.1", "8.8.8.8"];

function resolverLosses(before: Inventory, { resolvers }: Inventory): RatedLoss[] {
  if (before.resolvers === undefined || resolvers === undefined) return [];
  const lost = before.resolvers.filter((server) => !resolvers.includes(server));
  if (lost.length === 0) return [];
  const hasLostAll = lost.length === before.resolvers.length;
  const replacesBuiltIn =
    resolvers.length > 0 && lost.every((server) => builtInResolvers.includes(server));
  return [{ kind: "resolvers", name: lost.join(", "), isHarmful: hasLostAll && !replacesBuiltIn }];
}

/**
 * An extension may drop or rename a service on purpose, as iscsi-tools dropped tgtd (siderolabs/extensions#577). So a
 * service that is no longer listed fails only if the extension of its name is still installed, and no other has appeared.
 */
function serviceLosses({ services: earlier }: Inventory, after: Inventory): RatedLoss[] {
  const { services, extensions = [] } = after;
  if (earlier === undefined || services === undefined) return [];
  const hasNewService = services.some(({ id }) => !earlier.some((each) => each.id === id));
  const kind = "extension-service";
  return earlier
    .filter(({ state }) => state === "running")
    .flatMap(({ id: name }): RatedLoss[] => {
      const now = services.find(({ id }) => id === name);
      if (now?.state === "restarted") return [{ kind: "service-restart", name, isHarmful: true }];
      if (now !== undefined) return now.state === "down" ? [{ kind, name, isHarmful: true }] : [];
      const isInstalled = extensions.some((extension) => `ext-${extension}` === name);
      return [{ kind, name, isHarmful: isInstalled && !hasNewService }];
    });
}

/** Only a warning: nothing may use the device, and a module may load after Talos' single scan. */
function driverLosses(before: Inventory, { devices = [] }: Inventory): RatedLoss[] {
  const unclaimed = devices.filter(({ driver }) => driver === "").map(({ busPath }) => busPath);
  return (before.devices ?? [])
    .filter(({ busPath, driver }) => driver !== "" && unclaimed.includes(busPath))
    .map(({ busPath, driver }) => ({
      kind: "driver",
      name: `${busPath} (${driver})`,
      isHarmful: false,
    }));
}

/** They change how pods resolve names, but Talos 1.14 adds those of DHCP on purpose. */
function newDomains({ searchDomains: earlier }: Inventory, after: Inventory): RatedLoss[] {
  if (earlier === undefined) return [];
  return (after.searchDomains ?? [])
    .filter((name) => !earlier.includes(name))
    .map((name) => ({ kind: "search-domain", name, isHarmful: false }));
}
