import { dirname } from "node:path";
import { configSetCommand, placeholder } from "../errors/commands";
import { msg } from "../errors/message";
import type { Finding } from "../model/plan";
import type { Request } from "../model/request";
import { isUserDirectoryKept } from "./directory/persistent-directory";
import { clusterKeyIn } from "./encryption/cluster-key";
import type { KeyMachine } from "./user-key";

/**
 * A finding if the backup cannot have the cluster's key: a blocker if it would have no key at all. `configuration` is
 * that of a control-plane node, and secret.
 */
export async function clusterKeyFindings(
  { backupStorage: { encryption, keyPath } }: Pick<Request, "backupStorage">,
  configuration: string,
  machine: KeyMachine,
): Promise<readonly Finding[]> {
  if (encryption !== undefined || clusterKeyIn(configuration) !== undefined) return [];
  const hasUserKey = keyPath !== undefined && (await hasKeyFile(keyPath, machine));
  const effect = hasUserKey
    ? `Only ${keyPath} could decrypt the backup.`
    : "This run has no other key, so the backup could not be encrypted.";
  const setRecipient = configSetCommand(
    "backup.encryption.recipients[0]",
    placeholder("public key"),
  );
  return [
    {
      code: "cluster-key-missing",
      severity: hasUserKey ? "warning" : "blocker",
      message: `The cluster's key for backups is derived from the private key of etcd's CA, which was not found in the machine configuration. ${effect}`,
      remedy: msg`Create a key with age-keygen on your own machine, and keep a copy of it. Then set its public key: ${setRecipient}`,
    },
  ];
}

/** Whether it exists, or the run will generate it. */
async function hasKeyFile(path: string, machine: KeyMachine): Promise<boolean> {
  if ((await machine.files.size(path).catch(() => undefined)) !== undefined) return true;
  return isUserDirectoryKept(dirname(path), machine);
}
