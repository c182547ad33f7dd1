import { isAtLeastMinor, type Version } from "./version";
import { clientCheck } from "../errors/client-check";

/** Whether talosctl 1.12.0 to 1.12.4 damages a node on this version. An unknown version counts as affected. */
export function mayLoseDocuments(talosVersion: Version | undefined): boolean {
  return talosVersion === undefined || !isAtLeastMinor(talosVersion, 12);
}

/**
 * The start of a printed command that changes the machine configuration of nodes on these Talos versions. It runs with
 * the operator's own talosctl, so it first checks that client where necessary.
 */
export function machineConfigCommand(
  verb: "patch" | "edit",
  talosVersions: readonly (Version | undefined)[],
): string {
  const command = `talosctl ${verb} machineconfig`;
  return talosVersions.some(mayLoseDocuments) ? `${clientCheck} && ${command}` : command;
}
