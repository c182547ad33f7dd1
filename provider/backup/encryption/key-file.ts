import { dirname } from "node:path";
import { messageOf } from "../../errors/message-of";
import type { BackupPorts } from "../../ports";
import { FileError } from "../../ports/file-error";
import { EncryptionError } from "../ports";

type KeyPorts = Pick<BackupPorts, "files" | "backupStores">;

/** The recipients of the user's key file; empty if there is none. Throws EncryptionError if it is unusable. */
export async function readKeyRecipients(
  { files, backupStores }: KeyPorts,
  path: string | undefined,
): Promise<readonly string[]> {
  if (path === undefined) return [];
  try {
    const text = await files.readText(path);
    if (text === undefined) return [];
    const recipients = await (await backupStores.openCipher()).recipientsOf(text);
    if (recipients.length === 0) throw new EncryptionError("it contains no age identity");
    return recipients;
  } catch (error) {
    throw new EncryptionError(
      `the key file ${path} is unusable: ${messageOf(error)}. Restore it from your copy, or move it away to get a new key`,
    );
  }
}

/**
 * Generates the user's key file unless it exists, and prints a warning to copy it. If it cannot be written, the backup
 * still has the cluster's key, so that is only a warning.
 */
export async function generateKeyFile(
  { files, backupStores, reporter }: KeyPorts & Pick<BackupPorts, "reporter">,
  path: string,
): Promise<void> {
  try {
    if ((await files.size(path)) !== undefined) return;
    const cipher = await backupStores.openCipher();
    const identity = await cipher.generateIdentity();
    const [recipient = ""] = await cipher.recipientsOf(identity);
    const text = `# Decrypts the etcd backups of pulumi-talos-upgrade. Keep a copy on another machine.\n# public key: ${recipient}\n${identity}\n`;
    await files.makeDirectory(dirname(path), 0o700);
    // Another stack may be generating it too, and may already have encrypted a backup to its key.
    if (!(await files.createText(path, text, 0o600))) return;
    reporter.warn(
      `Generated the backup key ${path}. Copy it to a safe place off this machine, such as a password manager. If all control-plane nodes and the cluster's secrets are lost, only this key decrypts the backups.`,
    );
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    reporter.warn(`Cannot generate a backup key: ${error.message}`);
  }
}
