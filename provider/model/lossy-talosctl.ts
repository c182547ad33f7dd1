import { isAtLeastMinor, type Version } from "./version";

/**
 * Earlier clients of this minor read only the first document of a machine configuration from a node before Talos 1.12.
 * `patch` and `edit` then delete the other documents (siderolabs/talos#12787, fixed by 1f989dfb0).
 */
export const documentLossFixedIn: Version = "1.12.5";

/** Whether those clients damage a node on this version. An unknown version counts as affected. */
export function mayLoseDocuments(talosVersion: Version | undefined): boolean {
  return talosVersion === undefined || !isAtLeastMinor(talosVersion, 12);
}

const clientCheck = `talosctl version --client | awk '/v1.12.(0|1|2|3|4)($|-)/ { print "Use talosctl ${documentLossFixedIn} or later"; exit 1 }'`;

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
