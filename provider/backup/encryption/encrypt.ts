import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { UpgradeError } from "../../errors/upgrade-error";
import type { BackupPorts } from "../../ports";
import { readBack, tallied, tellPassing } from "../content";
import { sealedEnding } from "../file-names";
import type { LocalFile } from "../manifest";
import { type Recipients, SealingError, type SizedContent } from "../ports";
import type { BackupEncryption } from "../settings";

/** Encrypts content while it is read. */
export type Seal = (clear: SizedContent) => Promise<SizedContent>;

/** Undefined if backups are not to be encrypted. Throws BACKUP_NOT_SEALED. */
export async function sealFor(
  { files, backupStores }: Pick<BackupPorts, "files" | "backupStores">,
  encryption: BackupEncryption | undefined,
): Promise<Seal | undefined> {
  if (encryption === undefined) return undefined;
  const { recipients, passphrasePath } = encryption;
  const passphrase =
    passphrasePath === undefined ? undefined : await readPassphrase(files, passphrasePath);
  const to: Recipients = { recipients, passphrase };
  const sealing = await backupStores.openSealing();
  try {
    sealing.assertRecipients(to);
    return (clear) => sealing.seal(clear, to);
  } catch (error) {
    if (error instanceof SealingError) throw notSealed(error.message, error);
    throw error;
  }
}

/** Stands for the path in messages: some people write the passphrase itself there. */
const passphraseFile = "the file of backup.encryption.passphrasePath";

async function readPassphrase(
  files: Pick<BackupPorts["files"], "readText">,
  path: string,
): Promise<string> {
  const text = await files.readText(path).catch((error: unknown) => {
    const reason = error instanceof Error ? error.message : String(error);
    throw notSealed(reason.replaceAll(path, passphraseFile));
  });
  if (text === undefined) throw notSealed(`${passphraseFile} is not there`);
  const [first = ""] = text.split(/\r?\n/, 1);
  if (first === "") throw notSealed(`${passphraseFile} has no passphrase in its first line`);
  return first;
}

export function notSealed(reason: string, cause?: unknown): UpgradeError {
  return new UpgradeError("BACKUP_NOT_SEALED", { values: { reason }, cause });
}

/** Content that becomes the file `<name>.age` in the folder of `path`. */
type ToSeal = Pick<LocalFile, "path" | "name"> & { readonly clear: SizedContent };

/** Writes the encrypted file. No clear text gets onto the disk. */
export async function sealFile(
  { files }: Pick<BackupPorts, "files">,
  { path, name, clear }: ToSeal,
  seal: Seal,
): Promise<LocalFile> {
  const sealedName = `${name}${sealedEnding}`;
  const sealed = { name: sealedName, path: join(dirname(path), sealedName) };
  const { pieces } = await seal(clear);
  const { content, tally } = tallied(pieces);
  await files.writeStream(sealed.path, content, 0o600);
  return { ...sealed, ...tally() };
}

/** Replaces the file at `path` by an encrypted one, once that was read back. If that fails, only the clear text stays. */
export async function sealInPlace(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { path, name, clear }: ToSeal,
  { seal, signal }: { readonly seal: Seal; readonly signal?: AbortSignal | undefined },
): Promise<LocalFile> {
  const told = { what: `encrypting ${name}`, total: clear.size };
  const progress = { ...clear, pieces: tellPassing(ports, clear.pieces, told) };
  const sealed = await sealFile(ports, { path, name, clear: progress }, seal);
  const place = dirname(path);
  const placeOf = (file: string): string => join(place, file);
  const read = (file: string) => ports.files.stream(placeOf(file));
  try {
    await readBack(ports, { place, placeOf, read }, { ...sealed, signal });
  } catch (error) {
    await ports.files.remove(sealed.path);
    throw error;
  }
  await ports.files.remove(path);
  return sealed;
}

/**
 * A proven snapshot, read again to be encrypted. Fails at its end with BACKUP_UNPROVEN if it has changed since the
 * proof: afterwards it could not be compared any more.
 */
export function provenContent(
  { files }: Pick<BackupPorts, "files">,
  { path, size, sha256 }: Omit<LocalFile, "name">,
): SizedContent {
  const { content, tally } = tallied(files.stream(path));
  const pieces = async function* () {
    yield* content;
    const found = tally();
    if (found.size === size && found.sha256 === sha256) return;
    const problem = `it has changed since it was proven: ${String(found.size)} bytes of ${String(size)}, SHA-256 ${found.sha256} and not ${sha256}`;
    throw new UpgradeError("BACKUP_UNPROVEN", { values: { path, problem } });
  };
  return { size, pieces: pieces() };
}

/**
 * A SHA-256 that tells recipients apart in a manifest without naming them; undefined for no encryption. Of a
 * passphrase only its use counts: its hash would let people guess it.
 */
export function sealedTo(encryption: BackupEncryption | undefined): string | undefined {
  if (encryption === undefined) return undefined;
  const { recipients, passphrasePath } = encryption;
  const all = [...recipients.toSorted(), ...(passphrasePath === undefined ? [] : ["a passphrase"])];
  return createHash("sha256").update(all.join("\n")).digest("hex");
}
