import type { Message } from "../errors/message";
import { clusterCommand, shellCommand } from "../errors/shell-commands";
import { isAtLeastMinor, type Version } from "./version";
import { clientCheck } from "../errors/client-check";
import { shellQuote } from "../errors/shell-quote";
import { chain } from "../errors/commands";

/** Whether talosctl 1.12.0 to 1.12.4 damages a node on this version. An unknown version counts as affected. */
export function mayLoseDocuments(talosVersion: Version | undefined): boolean {
  return talosVersion === undefined || !isAtLeastMinor(talosVersion, 12);
}

/** A printed command that changes the machine configuration of nodes on these Talos versions. `flags` are quoted. */
export function machineConfigCommand(
  verb: "patch" | "edit",
  talosVersions: readonly (Version | undefined)[],
  flags: Message,
): Message {
  return withClientCheck(clusterCommand`talosctl ${verb} machineconfig ${flags}`, talosVersions);
}

/** The printed command that applies one patch to a node's machine configuration. */
export function machinePatchCommand(
  {
    address,
    talosVersion,
  }: { readonly address: string; readonly talosVersion: Version | undefined },
  patch: unknown,
): Message {
  const flags = `-n ${address} -p ${shellQuote(JSON.stringify(patch))}`;
  return machineConfigCommand("patch", [talosVersion], flags);
}

/** The command runs with the operator's own talosctl, so it first checks that client where necessary. */
export function withClientCheck(
  command: Message,
  talosVersions: readonly (Version | undefined)[],
): Message {
  return talosVersions.some(mayLoseDocuments)
    ? chain([shellCommand`${clientCheck}`, command])
    : command;
}
