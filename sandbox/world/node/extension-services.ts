import semver from "semver";
import { documentsOfKind } from "../machine-configuration/documents";
import type { ExtensionService, WorldNode } from "../types";

/**
 * Updates the service of the multipath-tools extension, which from Talos 1.14.0 on waits for a file that an
 * EtcFileConfig provides (siderolabs/extensions#1220). Returns the service if it has stopped waiting.
 */
export function syncMultipathService(node: WorldNode): ExtensionService | undefined {
  const { extensions, talosVersion } = node.running;
  const index = node.extensionServices.findIndex(({ name }) => name === "multipathd");
  const [former] = index === -1 ? [] : node.extensionServices.splice(index, 1);
  if (!extensions.some(({ name }) => name === "multipath-tools")) return undefined;
  const canStart =
    semver.lt(talosVersion, "1.14.0") ||
    documentsOfKind(node.machineConfig, "EtcFileConfig").some(
      ({ name }) => name === "multipath.conf",
    );
  const service: ExtensionService = {
    name: "multipathd",
    waitsFor: 'file "/etc/multipath.conf" to exist',
    startsAfterMs: canStart ? 0 : Infinity,
  };
  node.extensionServices.push(service);
  return canStart && former?.startsAfterMs === Infinity ? service : undefined;
}
