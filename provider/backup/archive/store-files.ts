import type { BackupPorts } from "../../ports";
import { once, readBack, withDigest, type Digest, digestOfBytes, withProgress } from "../content";
import { encryptedSuffix } from "../file-names";
import type { LocalFile } from "../manifest";
import type { BackupStore, SizedContent } from "../ports";
import { verifiedContent, type Encrypt } from "../encryption/encrypt";

/** The files to write to one store. */
interface Upload {
  readonly files: readonly UploadFile[];
  /** Written last, so its presence implies that all files exist. `text` is called after they are written. */
  readonly manifest: { readonly name: string; readonly text: () => string };
  readonly signal?: AbortSignal | undefined;
}

/** A file to stream into a store. */
export interface UploadFile {
  readonly name: string;
  readonly content: SizedContent;
  /** The expected size and checksum in the store. Call it after the content has been consumed. */
  readonly digest: () => Digest;
}

/**
 * Writes a backup to a store and reads all of it back. On failure, removes what it wrote if the store allows it.
 * Rejects with StoreError, or with the content's own error.
 */
export async function storeFiles(
  ports: Pick<BackupPorts, "clock" | "reporter">,
  store: BackupStore,
  { files, manifest, signal }: Upload,
): Promise<void> {
  const written: string[] = [];
  const write = async ({ name, content: { size, chunks } }: UploadFile) => {
    const transfer = { what: `storing the backup in ${store.place}`, total: size };
    await store.write(name, withProgress(ports, chunks, transfer), { size, signal });
    written.push(name);
  };
  const compare = ({ name, digest }: UploadFile) =>
    readBack(ports, store, { name, ...digest(), signal });
  try {
    for (const file of files) await write(file);
    for (const file of files) await compare(file);
    const last = uploadOfText(manifest.name, manifest.text());
    await write(last);
    await compare(last);
  } catch (error) {
    for (const name of written.toReversed()) await store.remove(name).catch(() => undefined);
    throw error;
  }
}

type FilePorts = Pick<BackupPorts, "files">;

export function uploadOfFile(
  { files }: FilePorts,
  { path, name, size, sha256 }: LocalFile,
): UploadFile {
  return { name, content: { size, chunks: files.stream(path) }, digest: () => ({ size, sha256 }) };
}

/** Encrypts a verified snapshot while streaming it, without a local copy. Throws EncryptionError. */
export async function encryptedUploadOf(
  ports: FilePorts,
  file: LocalFile,
  encrypt: Encrypt,
): Promise<UploadFile> {
  const encrypted = await encrypt(verifiedContent(ports, file));
  const { content: chunks, digest } = withDigest(encrypted.chunks);
  return {
    name: `${file.name}${encryptedSuffix}`,
    content: { size: encrypted.size, chunks },
    digest,
  };
}

export function uploadOfText(name: string, text: string): UploadFile {
  const bytes = Buffer.from(text, "utf8");
  return {
    name,
    content: { size: bytes.length, chunks: once(bytes) },
    digest: () => digestOfBytes(bytes),
  };
}
