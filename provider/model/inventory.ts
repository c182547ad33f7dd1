import { createHash } from "node:crypto";
import { type Fields, fieldsOf, textIn } from "./fields";
import { fromYaml, maxResponseLength, yamlDocuments } from "./parse-yaml";

/** What Talos reports about a node's network, devices and extensions. A part that could not be read is absent. */
export interface Inventory {
  readonly links?: readonly PhysicalLink[] | undefined;
  /** Those of the main routing table. */
  readonly defaultRoutes?: readonly DefaultRoute[] | undefined;
  readonly resolvers?: readonly string[] | undefined;
  /** Reported from Talos 1.9. */
  readonly searchDomains?: readonly string[] | undefined;
  readonly services?: readonly ExtensionService[] | undefined;
  /** The names of the installed extensions. */
  readonly extensions?: readonly string[] | undefined;
  /** As Talos found them at boot. Absent up to Talos 1.9, which reports no drivers. */
  readonly devices?: readonly PciDevice[] | undefined;
  /** See `hostSettingsDigest`. */
  readonly settings?: string | undefined;
}

export interface PhysicalLink {
  readonly name: string;
  /** The permanent address, which a bond does not overwrite. Empty if the device has none. */
  readonly mac: string;
  /** Such as `0000:01:00.0`. */
  readonly busPath: string;
  readonly hasCarrier: boolean;
  /** `other`: it has a route or a VLAN, or is a port of a bridge. */
  readonly use: "bond" | "other" | "none";
  /** Absent if they are unknown. */
  readonly uses?: LinkUses | undefined;
}

/** What a link is used for, such as `VLAN 9` or `VIP 10.0.0.9`. A source that could not be read is absent. */
export interface LinkUses {
  /** What the kernel reports. */
  readonly active: readonly string[];
  /** The same, if it may come from a pod or a router advertisement. Absent if there is none. */
  readonly transient?: readonly string[] | undefined;
  /** What the machine configuration sets for one of the link's names. */
  readonly named?: readonly string[] | undefined;
  /** The static addresses and VIPs that Talos has assigned to it, also through a selector. */
  readonly assigned?: readonly string[] | undefined;
}

export interface DefaultRoute {
  readonly family: "IPv4" | "IPv6";
  /** From a router advertisement or a routing daemon, rather than from DHCP or the configuration. */
  readonly isLearned: boolean;
}

export interface ExtensionService {
  /** Such as `ext-tailscale`. */
  readonly id: string;
  /** `finished`: it exited without an error, or was stopped. `restarted`: it has yet to outlast a crash. `down` includes a crash loop. */
  readonly state: "running" | "finished" | "restarted" | "down";
}

/** A network, storage, display or accelerator device. */
export interface PciDevice {
  readonly busPath: string;
  /** Empty if no driver has claimed it. */
  readonly driver: string;
}

/** Documents that an upgrade rewrites. Any other kind counts, because every minor adds kinds for the network. */
const upgradedKinds = /^(?:Kube(?!Span)|UnattendedInstall)/;

/** Identifies the parts of a machine configuration that determine the inventory. Undefined for invalid YAML. */
export function hostSettingsDigest(configuration: string): string | undefined {
  const read = fromYaml(configuration, maxResponseLength, (text) => {
    const documents = yamlDocuments(text).map((document) => fieldsOf(document.toJS()));
    return JSON.stringify(documents.flatMap(hostSettings));
  });
  if (read.kind === "problem") return undefined;
  return createHash("sha256").update(read.value).digest("hex").slice(0, 12);
}

function hostSettings(document: Fields): readonly unknown[] {
  const kind = textIn(document["kind"]);
  if (kind !== undefined) return upgradedKinds.test(kind) ? [] : [document];
  const { token, network, kernel, sysctls, udev } = fieldsOf(document["machine"]);
  // The token is a salt: without it, the digest would confirm a guess of an extension's password.
  return [token, network, kernel, sysctls, udev];
}
