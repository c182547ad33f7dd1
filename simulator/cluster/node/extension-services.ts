import semver from "semver";
import { documentsOfKind } from "../machine-configuration/documents";
import type { ExtensionService, SimulatedNode } from "../types";

/**
 * Updates the start condition of an extension service named `multipathd`, which from Talos 1.14.0 on waits for a file
 * that an EtcFileConfig provides (siderolabs/extensions#1220). Returns the service if it has stopped waiting.
 *
 * The extension alone adds no service: a copy of a live cluster has the extension, but not the document.
 */
export function syncMultipathService(node: SimulatedNode): ExtensionService | undefined {
  const service = node.extensionServices.find(({ name }) => name === "multipathd");
  if (service === undefined) return undefined;
  const wasWaiting = service.startsAfterMs === Infinity;
  const files = documentsOfKind(node.machineConfig, "EtcFileConfig");
  const canStart =
    semver.lt(node.running.talosVersion, "1.14.0") ||
    files.some(({ name }) => name === "multipath.conf");
  service.startsAfterMs = canStart ? 0 : Infinity;
  return canStart && wasWaiting ? service : undefined;
}
