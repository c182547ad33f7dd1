import { reasonOf } from "../../errors/upgrade-error";
import type { Node } from "../../model/node";
import type { BackupPorts } from "../../ports";
import { once } from "../content";
import { type Encrypt, encryptFile } from "../encryption/encrypt";
import { configurationName, type ConfigurationKind } from "../file-names";
import type { BackupFiles, LocalFile } from "../manifest";
import type { BackupSubject } from "../subject";

export interface MachineConfiguration {
  readonly node: string;
  readonly role: Node["role"];
  /** Default: active. */
  readonly kind?: ConfigurationKind;
  /** Secret. */
  readonly text: string;
}

/**
 * Reads the machine configuration of every control-plane node, because new machines cannot use a snapshot without its
 * secrets (Talos documentation, "Disaster Recovery"), and both configurations of a node with a staged one. Warns about
 * missing ones.
 */
export async function readMachineConfigurations(
  { talos, reporter }: Pick<BackupPorts, "talos" | "reporter">,
  { nodes, unread }: Pick<BackupSubject, "nodes" | "unread">,
): Promise<readonly MachineConfiguration[]> {
  const warn = (node: string, reason: string): undefined => {
    reporter.warn(`Cannot save the machine configuration of ${node} with the backup: ${reason}`);
  };
  for (const { name, role, reason } of unread) if (role !== "worker") warn(name, reason);
  const configurations: MachineConfiguration[] = [];
  for (const { name: node, address, role, staged } of nodes) {
    if (role !== "controlplane" && staged === undefined) continue;
    const text = await talos
      .machineConfiguration(address)
      .catch((error: unknown) => warn(node, reasonOf(error)));
    if (text === undefined) continue;
    configurations.push({ node, role, text });
    if (staged === undefined) continue;
    const next = await talos
      .persistentConfiguration(address)
      .catch((error: unknown) => warn(node, reasonOf(error)));
    if (next !== undefined) configurations.push({ node, role, kind: "staged", text: next });
  }
  return configurations;
}

interface Target {
  /** Absolute path of the backup directory. */
  readonly directory: string;
  /** Common prefix of the backup's file names. */
  readonly base: string;
  readonly encrypt: Encrypt;
}

/** Writes them encrypted. No plaintext reaches the disk. */
export async function saveMachineConfigurations(
  ports: Pick<BackupPorts, "files">,
  configurations: readonly MachineConfiguration[],
  { directory, base, encrypt }: Target,
): Promise<BackupFiles["machineConfigurations"]> {
  const saved: (LocalFile & { readonly node: string })[] = [];
  // Sequential, because each passphrase encryption needs 256 MiB of memory.
  for (const { node, kind, text } of configurations) {
    const name = configurationName(base, node, kind);
    const bytes = Buffer.from(text, "utf8");
    const clear = { size: bytes.length, chunks: once(bytes) };
    const file = await encryptFile(ports, { directory, name, clear }, encrypt);
    saved.push({ node, ...file });
  }
  return saved;
}
