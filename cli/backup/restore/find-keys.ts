import { clusterKeyIn } from "../../../provider/backup/encryption/cluster-key";
import { type Cipher, EncryptionError, type Identities } from "../../../provider/backup/ports";
import { messageOf } from "../../../provider/errors/message-of";
import { render } from "../../../provider/errors/render";
import { singleLine } from "../../../provider/model/text";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import type { GivenKeys } from "../identities";

/** Where a command gets the keys of a backup. */
export interface KeySources extends GivenKeys {
  /** The text of the user's key file; undefined if there is none. */
  readonly readKeyFile: () => Promise<string | undefined>;
  /** Rejects with the reason if no control-plane node provides it. */
  readonly readClusterKey: () => Promise<Uint8Array>;
}

type FoundKeys =
  | { readonly kind: "found"; readonly identities: Identities }
  /** `reason` is a clause that says what was tried. */
  | { readonly kind: "none"; readonly reason: string };

/**
 * Finds a key that opens an encrypted file: in the flags, then in the user's key file, then on the cluster's nodes.
 * `read` is called for each attempt, which reads only the beginning. Rejects with the errors of `read`.
 */
export async function findKeys(
  cipher: Cipher,
  read: () => AsyncIterable<Uint8Array>,
  { identity, passphrase, readKeyFile, readClusterKey }: KeySources,
): Promise<FoundKeys> {
  const given = identity === undefined ? undefined : identitiesIn(cipher, identity);
  // Every attempt with a passphrase takes a second, and no default key opens such a file.
  if (passphrase !== undefined)
    return { kind: "found", identities: { identities: given ?? "", passphrase } };
  const sources: Readonly<Record<string, () => Promise<string | undefined>>> = {
    "--identity": () => Promise.resolve(given),
    "your key file": readKeyFile,
    "the cluster's key": async () => cipher.identityFrom(await readClusterKey()),
  };
  // A key that is not available may well be the right one. No name is followed by a colon, which would redact what follows.
  const unavailable: string[] = [];
  const wrong: string[] = [];
  for (const [name, readIdentities] of Object.entries(sources)) {
    const text = await readIdentities().catch((error: unknown) => {
      unavailable.push(`${name} is not available (${causeOf(error)})`);
    });
    if (text === undefined) continue;
    const identities = { identities: text, passphrase: undefined };
    const problem = await tryToDecrypt(cipher, read(), identities);
    if (problem === undefined) return { kind: "found", identities };
    if (!problem.isOtherKey) return { kind: "none", reason: problem.message };
    wrong.push(`${name} does not decrypt it (${problem.message})`);
  }
  const lead = unavailable.length === 0 ? "no key decrypts it" : "not every key could be tried";
  return { kind: "none", reason: `${lead}: ${[...unavailable, ...wrong].join("; ")}` };
}

function causeOf(error: unknown): string {
  const text = error instanceof UpgradeError ? render(error.explanation) : messageOf(error);
  return singleLine(text).replace(/\.$/, "");
}

/** The text of an identity file, also for a secrets.yaml or a machine configuration. */
function identitiesIn(cipher: Cipher, text: string): string {
  const clusterKey = clusterKeyIn(text);
  return clusterKey === undefined ? text : cipher.identityFrom(clusterKey);
}

async function tryToDecrypt(
  cipher: Cipher,
  content: AsyncIterable<Uint8Array>,
  identities: Identities,
): Promise<EncryptionError | undefined> {
  const chunks = cipher.decrypt(content, identities)[Symbol.asyncIterator]();
  try {
    await chunks.next();
    return undefined;
  } catch (error) {
    if (error instanceof EncryptionError) return error;
    throw error;
  } finally {
    await chunks.return?.();
  }
}
