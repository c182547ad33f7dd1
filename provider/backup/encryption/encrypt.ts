import { createHash } from "node:crypto";
import { join } from "node:path";
import { messageOf } from "../../errors/message-of";
import { UpgradeError } from "../../errors/upgrade-error";
import type { BackupPorts } from "../../ports";
import { readBack, withDigest, withProgress } from "../content";
import { encryptedSuffix } from "../file-names";
import type { LocalFile } from "../manifest";
import { type Recipients, EncryptionError, type SizedContent } from "../ports";
import type { BackupEncryption, BackupStorage } from "../../model/backup-settings";
import { readKeyRecipients } from "./key-file";

/** Encrypts a stream. */
export type Encrypt = (clear: SizedContent) => Promise<SizedContent>;

/** How the files of one backup are encrypted. */
export interface Encryption {
  readonly encrypt: Encrypt;
  /** See `fingerprintOf`. */
  readonly fingerprint: string;
  /** The default key that it is encrypted to, if the other one was not available. */
  readonly onlyKey: "cluster" | "user" | undefined;
}

type KeyPorts = Pick<BackupPorts, "files" | "backupStores">;
type KeySettings = Pick<BackupStorage, "encryption" | "keyPath">;

/**
 * Encrypts to `backup.encryption`, or else to the cluster's key and the user's key file. Returns undefined if none of
 * them is available. Throws BACKUP_NOT_SEALED.
 */
export function openEncryption(
  ports: KeyPorts,
  { encryption, keyPath }: KeySettings,
  clusterKey: Uint8Array | undefined,
): Promise<Encryption | undefined> {
  return withEncryptionErrors(() =>
    encryption === undefined
      ? toDefaultKeys(ports, keyPath, clusterKey)
      : toConfiguredKeys(ports, encryption),
  );
}

async function toConfiguredKeys(
  { files, backupStores }: KeyPorts,
  encryption: BackupEncryption,
): Promise<Encryption> {
  const { recipients, passphrasePath } = encryption;
  const passphrase =
    passphrasePath === undefined ? undefined : await readPassphrase(files, passphrasePath);
  const to: Recipients = { recipients, passphrase };
  const cipher = await backupStores.openCipher();
  cipher.assertRecipients(to);
  return {
    encrypt: (clear) => cipher.encrypt(clear, to),
    fingerprint: configuredFingerprint(encryption),
    onlyKey: undefined,
  };
}

async function toDefaultKeys(
  ports: KeyPorts,
  keyPath: string | undefined,
  clusterKey: Uint8Array | undefined,
): Promise<Encryption | undefined> {
  const ofUser = await readKeyRecipients(ports, keyPath);
  if (clusterKey === undefined && ofUser.length === 0) return undefined;
  const cipher = await ports.backupStores.openCipher();
  const encryptTo =
    (recipients: readonly string[]): Encrypt =>
    (clear) =>
      cipher.encrypt(clear, { recipients, passphrase: undefined });
  if (clusterKey === undefined)
    return { encrypt: encryptTo(ofUser), fingerprint: fingerprintOf(ofUser), onlyKey: "user" };
  const ofCluster = await cipher.recipientsOf(cipher.identityFrom(clusterKey));
  return {
    encrypt: encryptTo([...ofCluster, ...ofUser]),
    fingerprint: fingerprintOf(ofUser, clusterKeyLabel),
    onlyKey: ofUser.length === 0 ? "cluster" : undefined,
  };
}

async function withEncryptionErrors<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof EncryptionError) throw encryptionFailed(error.message, error);
    throw error;
  }
}

/** Replaces the path in messages, because some users set it to the passphrase itself. */
const passphraseFile = "the file of backup.encryption.passphrasePath";

/** Throws BACKUP_NOT_SEALED. */
export async function readPassphrase(
  files: Pick<BackupPorts["files"], "readText">,
  path: string,
): Promise<string> {
  const text = await files.readText(path).catch((error: unknown) => {
    throw encryptionFailed(messageOf(error).replaceAll(path, passphraseFile));
  });
  if (text === undefined) throw encryptionFailed(`${passphraseFile} does not exist`);
  const [first = ""] = text.split(/\r?\n/, 1);
  if (first === "") throw encryptionFailed(`${passphraseFile} has no passphrase in its first line`);
  return first;
}

export function encryptionFailed(reason: string, cause?: unknown): UpgradeError {
  return new UpgradeError("BACKUP_NOT_SEALED", { values: { reason }, cause });
}

/** Content to write to `<name>.age` in a directory. */
interface EncryptionInput {
  readonly directory: string;
  readonly name: string;
  readonly clear: SizedContent;
}

/** Writes the encrypted file. No plaintext reaches the disk. */
export async function encryptFile(
  { files }: Pick<BackupPorts, "files">,
  { directory, name, clear }: EncryptionInput,
  encrypt: Encrypt,
): Promise<LocalFile> {
  const encryptedName = `${name}${encryptedSuffix}`;
  const encrypted = { name: encryptedName, path: join(directory, encryptedName) };
  const { chunks } = await encrypt(clear);
  const { content, digest } = withDigest(chunks);
  await files.writeStream(encrypted.path, content, 0o600);
  return { ...encrypted, ...digest() };
}

/** Moves the file at `path` to an encrypted one, which it reads back first. On failure only the plaintext remains. */
export async function encryptAndRemove(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { path, directory, name, clear }: EncryptionInput & Pick<LocalFile, "path">,
  { encrypt, signal }: { readonly encrypt: Encrypt; readonly signal?: AbortSignal | undefined },
): Promise<LocalFile> {
  const transfer = { what: `encrypting ${name}`, total: clear.size };
  const progress = { ...clear, chunks: withProgress(ports, clear.chunks, transfer) };
  const encrypted = await encryptFile(ports, { directory, name, clear: progress }, encrypt);
  const placeOf = (file: string): string => join(directory, file);
  const read = (file: string) => ports.files.stream(placeOf(file));
  try {
    await readBack(ports, { place: directory, placeOf, read }, { ...encrypted, signal });
  } catch (error) {
    await ports.files.remove(encrypted.path);
    throw error;
  }
  await ports.files.remove(path);
  return encrypted;
}

/**
 * Re-reads a verified snapshot for encryption. The stream ends with BACKUP_UNPROVEN if the file changed after
 * verification, because the encrypted copy cannot be compared with it later.
 */
export function verifiedContent(
  { files }: Pick<BackupPorts, "files">,
  { path, size, sha256 }: Omit<LocalFile, "name">,
): SizedContent {
  const { content, digest } = withDigest(files.stream(path));
  const chunks = async function* () {
    yield* content;
    const found = digest();
    if (found.size === size && found.sha256 === sha256) return;
    const problem = `it changed after it was verified: ${String(found.size)} of ${String(size)} bytes, SHA-256 ${found.sha256} instead of ${sha256}`;
    throw new UpgradeError("BACKUP_UNPROVEN", { values: { path, problem } });
  };
  return { size, chunks: chunks() };
}

/** The fingerprint that a new backup would have. Reads no node. Throws BACKUP_NOT_SEALED. */
export async function expectedFingerprint(
  ports: KeyPorts,
  { encryption, keyPath }: KeySettings,
): Promise<string> {
  if (encryption !== undefined) return configuredFingerprint(encryption);
  const ofUser = await withEncryptionErrors(() => readKeyRecipients(ports, keyPath));
  return fingerprintOf(ofUser, clusterKeyLabel);
}

const clusterKeyLabel = "the cluster's key";

function configuredFingerprint({ recipients, passphrasePath }: BackupEncryption): string {
  return passphrasePath === undefined
    ? fingerprintOf(recipients)
    : fingerprintOf(recipients, "a passphrase");
}

/**
 * A SHA-256 fingerprint of the recipients, for the manifest. A passphrase and the cluster's key count only by a label:
 * a hash of the former would allow offline guessing, and a preview does not read the latter.
 */
function fingerprintOf(recipients: readonly string[], ...labels: readonly string[]): string {
  const all = [...recipients.toSorted(), ...labels];
  return createHash("sha256").update(all.join("\n")).digest("hex");
}
