import type { BackupPorts } from "../../ports";
import { once, readBack, tallied, type Tally, tallyOfBytes, tellPassing } from "../content";
import { sealedEnding } from "../file-names";
import type { LocalFile } from "../manifest";
import type { BackupStore, SizedContent } from "../ports";
import { provenContent, type Seal } from "../encryption/encrypt";

/** What one store is to hold. */
interface Delivery {
  readonly files: readonly PassingFile[];
  /** Written last: if it is there, all files are. `text` is called when they have been written. */
  readonly manifest: { readonly name: string; readonly text: () => string };
  readonly signal?: AbortSignal | undefined;
}

/** A file on its way into a store. */
export interface PassingFile {
  readonly name: string;
  readonly content: SizedContent;
  /** Of what the store must hold then. To be called when all of the content has passed. */
  readonly tally: () => Tally;
}

/**
 * Writes a backup into a store and reads all of it back. On failure removes what it wrote, as far as the store allows.
 * Rejects with StoreError, or with the error of the content.
 */
export async function storeFiles(
  ports: Pick<BackupPorts, "clock" | "reporter">,
  store: BackupStore,
  { files, manifest, signal }: Delivery,
): Promise<void> {
  const written: string[] = [];
  const write = async ({ name, content: { size, pieces } }: PassingFile) => {
    const told = { what: `storing the backup in ${store.place}`, total: size };
    await store.write(name, tellPassing(ports, pieces, told), { size, signal });
    written.push(name);
  };
  const compare = ({ name, tally }: PassingFile) =>
    readBack(ports, store, { name, ...tally(), signal });
  try {
    for (const file of files) await write(file);
    for (const file of files) await compare(file);
    const last = passText(manifest.name, manifest.text());
    await write(last);
    await compare(last);
  } catch (error) {
    for (const name of written.toReversed()) await store.remove(name).catch(() => undefined);
    throw error;
  }
}

type FilePorts = Pick<BackupPorts, "files">;

export function passAsIs(
  { files }: FilePorts,
  { path, name, size, sha256 }: LocalFile,
): PassingFile {
  return { name, content: { size, pieces: files.stream(path) }, tally: () => ({ size, sha256 }) };
}

/** Encrypts a proven snapshot on its way, without a copy on this machine. Throws SealingError. */
export async function passSealed(
  ports: FilePorts,
  file: LocalFile,
  seal: Seal,
): Promise<PassingFile> {
  const sealed = await seal(provenContent(ports, file));
  const { content: pieces, tally } = tallied(sealed.pieces);
  return { name: `${file.name}${sealedEnding}`, content: { size: sealed.size, pieces }, tally };
}

export function passText(name: string, text: string): PassingFile {
  const bytes = Buffer.from(text, "utf8");
  return {
    name,
    content: { size: bytes.length, pieces: once(bytes) },
    tally: () => tallyOfBytes(bytes),
  };
}
