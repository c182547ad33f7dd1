import type { BackupStores } from "../../../provider/backup/ports";
import { reasonOf } from "../../../provider/errors/upgrade-error";
import type { Files } from "../../../provider/ports";
import type { Encryption } from "../recover/plan";
import { findKeys, type KeySources } from "./find-keys";
import { readStored } from "./read-file";
import type { Recovery } from "./recovery";

interface KeyPorts {
  readonly files: Pick<Files, "stream" | "readText">;
  readonly backupStores: BackupStores;
}

interface Snapshot extends Pick<Recovery, "location" | "bucket" | "encryption"> {
  /** Whether `--identity` names the identity file. */
  readonly isIdentityGiven: boolean;
  readonly keys: Pick<KeySources, "readKeyFile" | "readClusterKey">;
}

/**
 * Tries the keys now, so that the operator does not learn from the script that none fits. The script names an identity
 * file only if it needs one, or was given one.
 */
export async function chooseRecoveryKey(
  ports: KeyPorts,
  snapshot: Snapshot,
): Promise<{ readonly encryption: Encryption; readonly warning?: string }> {
  const { encryption, isIdentityGiven, keys } = snapshot;
  if (encryption.kind !== "identity" && encryption.kind !== "external-identity")
    return { encryption };
  const cipher = await ports.backupStores.openCipher();
  const problemWith = async (identity: string | undefined): Promise<string | undefined> => {
    const sources = { ...keys, identity, passphrase: undefined };
    const found = findKeys(cipher, () => readStored(ports, snapshot), sources);
    return found.then((each) => (each.kind === "none" ? each.reason : undefined), reasonOf);
  };
  const identity = await ports.files.readText(encryption.path).catch(() => undefined);
  const ofDefaults = isIdentityGiven ? undefined : await problemWith(undefined);
  if (!isIdentityGiven && ofDefaults === undefined) return { encryption: { kind: "default-keys" } };
  // Only age can try it, and it may prompt.
  if (encryption.kind === "external-identity") return { encryption };
  const problem =
    identity === undefined
      ? (ofDefaults ?? "--identity does not exist")
      : await problemWith(identity);
  if (problem === undefined) return { encryption };
  const warning = `The snapshot cannot be decrypted yet: ${problem.replace(/\.$/, "")}. The script stops before it changes anything, unless ${encryption.path} has its key, the cluster's secrets.yaml or a control-plane machine configuration. To name another file, pass --identity.`;
  return { encryption, warning };
}
