import { dirname } from "node:path";
import { configSetCommand, placeholder } from "../errors/commands";
import { msg } from "../errors/message";
import type { Finding } from "../model/plan";
import type { Request } from "../model/request";
import type { BackupPorts } from "../ports";
import {
  isUserDirectoryKept,
  type Machine,
  usesDirectoryStore,
} from "./directory/persistent-directory";
import { generateKeyFile } from "./encryption/key-file";

// The user's key decrypts a backup after the loss of all nodes and of the cluster's secrets.

type Requested = Pick<Request, "backupDirectory" | "backupStorage">;

export type KeyMachine = Machine & Pick<BackupPorts, "files" | "backupStores">;

/** Call before a backup. Generates the user's key if the backup would use it, unless it would be lost with this job. */
export async function provideUserKey(
  { backupStorage: { encryption, keyPath } }: Requested,
  machine: KeyMachine,
  reporter: BackupPorts["reporter"],
): Promise<void> {
  if (encryption !== undefined || keyPath === undefined) return;
  if (await isUserDirectoryKept(dirname(keyPath), machine))
    await generateKeyFile({ ...machine, reporter }, keyPath);
}

/**
 * A blocker if a backup in a directory would have only the cluster's key. Its machine configurations may be the last
 * copy of the cluster's secrets, and could then be decrypted only with those secrets.
 */
export async function userKeyFindings(
  request: Requested,
  machine: KeyMachine,
): Promise<readonly Finding[]> {
  const { encryption, keyPath } = request.backupStorage;
  if (encryption !== undefined || keyPath === undefined) return [];
  if (await isUserDirectoryKept(dirname(keyPath), machine)) return [];
  if ((await machine.files.size(keyPath).catch(() => undefined)) !== undefined) return [];
  if (!(await usesDirectoryStore(request, machine))) return [];
  const setRecipient = configSetCommand(
    "backup.encryption.recipients[0]",
    placeholder("public key"),
  );
  return [
    {
      code: "backup-key-needed",
      severity: "blocker",
      message: `Backups in a directory need a key of your own, and this CI job cannot keep one in ${dirname(keyPath)}. Without it, they could not be decrypted after the loss of all nodes and secrets.`,
      remedy: msg`Create a key with age-keygen on your own machine, and keep a copy of it. Then set its public key: ${setRecipient}`,
    },
  ];
}
