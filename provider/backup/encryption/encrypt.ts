import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { messageOf } from "../../errors/message-of";
import { UpgradeError } from "../../errors/upgrade-error";
import type { BackupPorts } from "../../ports";
import { readBack, withDigest, withProgress } from "../content";
import { encryptedSuffix } from "../file-names";
import type { LocalFile } from "../manifest";
import { type Recipients, EncryptionError, type SizedContent } from "../ports";
import type { BackupEncryption } from "../../model/backup-settings";

/** Encrypts a stream. */
export type Encrypt = (clear: SizedContent) => Promise<SizedContent>;

/** Returns undefined if encryption is off. Throws BACKUP_NOT_SEALED. */
export async function createEncrypt(
  { files, backupStores }: Pick<BackupPorts, "files" | "backupStores">,
  encryption: BackupEncryption | undefined,
): Promise<Encrypt | undefined> {
  if (encryption === undefined) return undefined;
  const { recipients, passphrasePath } = encryption;
  const passphrase =
    passphrasePath === undefined ? undefined : await readPassphrase(files, passphrasePath);
  const to: Recipients = { recipients, passphrase };
  const cipher = await backupStores.openCipher();
  try {
    cipher.assertRecipients(to);
    return (clear) => cipher.encrypt(clear, to);
  } catch (error) {
    if (error instanceof EncryptionError) throw encryptionFailed(error.message, error);
    throw error;
  }
}

/** Replaces the path in messages, because some users set it to the passphrase itself. */
const passphraseFile = "the file of backup.encryption.passphrasePath";

async function readPassphrase(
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

/** Content to write to `<name>.age` in the directory of `path`. */
type EncryptionInput = Pick<LocalFile, "path" | "name"> & { readonly clear: SizedContent };

/** Writes the encrypted file. No plaintext reaches the disk. */
export async function encryptFile(
  { files }: Pick<BackupPorts, "files">,
  { path, name, clear }: EncryptionInput,
  encrypt: Encrypt,
): Promise<LocalFile> {
  const encryptedName = `${name}${encryptedSuffix}`;
  const encrypted = { name: encryptedName, path: join(dirname(path), encryptedName) };
  const { chunks } = await encrypt(clear);
  const { content, digest } = withDigest(chunks);
  await files.writeStream(encrypted.path, content, 0o600);
  return { ...encrypted, ...digest() };
}

/** Replaces the file at `path` with an encrypted copy after reading that back. On failure only the plaintext remains. */
export async function encryptInPlace(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { path, name, clear }: EncryptionInput,
  { encrypt, signal }: { readonly encrypt: Encrypt; readonly signal?: AbortSignal | undefined },
): Promise<LocalFile> {
  const transfer = { what: `encrypting ${name}`, total: clear.size };
  const progress = { ...clear, chunks: withProgress(ports, clear.chunks, transfer) };
  const encrypted = await encryptFile(ports, { path, name, clear: progress }, encrypt);
  const place = dirname(path);
  const placeOf = (file: string): string => join(place, file);
  const read = (file: string) => ports.files.stream(placeOf(file));
  try {
    await readBack(ports, { place, placeOf, read }, { ...encrypted, signal });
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

/**
 * A SHA-256 fingerprint of the recipients for the manifest, or undefined without encryption. It covers only whether a
 * passphrase is used, because a hash of the passphrase would allow offline guessing.
 */
export function recipientsFingerprint(
  encryption: BackupEncryption | undefined,
): string | undefined {
  if (encryption === undefined) return undefined;
  const { recipients, passphrasePath } = encryption;
  const all = [...recipients.toSorted(), ...(passphrasePath === undefined ? [] : ["a passphrase"])];
  return createHash("sha256").update(all.join("\n")).digest("hex");
}
