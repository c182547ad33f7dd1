import { type Fields, fieldsOf, listOf, textIn } from "./fields";
import { fromYaml, maxResponseLength, yamlDocuments } from "./parse-yaml";

/** Something that applies to a link, such as `VIP 10.0.0.9`. */
export interface LinkSetting {
  /** A name or an alias. */
  readonly link: string;
  readonly use: string;
}

/**
 * What a machine configuration sets for links by name, and so what a new name loses without any error. DHCP is left
 * out, because Talos may run it by default. Undefined for invalid YAML.
 */
export function namedLinkSettings(configuration: string): readonly LinkSetting[] | undefined {
  const read = fromYaml(configuration, maxResponseLength, (text) =>
    yamlDocuments(text).flatMap((document) => settingsIn(fieldsOf(document.toJS()))),
  );
  return read.kind === "problem" ? undefined : read.value;
}

/** Talos v1.13.9 pkg/machinery/config/types/network, and `Device` in v1alpha1. */
function settingsIn(document: Fields): readonly LinkSetting[] {
  const { kind, name, link, machine } = document;
  if (kind === "Layer2VIPConfig" || kind === "HCloudVIPConfig")
    return settingsOf(link, "VIP", [name]);
  if (kind === "VLANConfig") return settingsOf(document["parent"], "VLAN", [document["vlanID"]]);
  if (kind === "LinkConfig") return deviceSettings(name, document);
  const devices = listOf(fieldsOf(fieldsOf(machine)["network"])["interfaces"]);
  return devices
    .filter(({ ignore }) => ignore !== true)
    .flatMap((device) => deviceSettings(device["interface"], device));
}

const defaultMtu = 1_500;

function deviceSettings(
  link: unknown,
  { vip, addresses, routes, vlans, mtu }: Fields,
): readonly LinkSetting[] {
  const entries: readonly unknown[] = Array.isArray(addresses) ? addresses : [];
  const prefixes = entries.map((entry) => textIn(entry) ?? fieldsOf(entry)["address"]);
  const destinations = listOf(routes).map(({ network, destination }) => network ?? destination);
  const vlanIds = listOf(vlans).map(({ vlanId }) => vlanId);
  return [
    ...settingsOf(link, "VIP", [fieldsOf(vip)["ip"]]),
    ...settingsOf(link, "address", prefixes),
    ...settingsOf(link, "route to", destinations),
    ...settingsOf(link, "VLAN", vlanIds),
    ...settingsOf(link, "MTU", mtu === defaultMtu ? [] : [mtu]),
  ];
}

function settingsOf(
  link: unknown,
  title: string,
  values: readonly unknown[],
): readonly LinkSetting[] {
  if (typeof link !== "string") return [];
  return values
    .filter((value) => typeof value === "string" || typeof value === "number")
    .filter((value) => value !== "" && value !== 0)
    .map((value) => ({ link, use: `${title} ${value}` }));
}
