import { isAllowed, resolveAddress, unreachable } from "../../../provider/adapters/system/http";
import { fetchThrough } from "../../../provider/adapters/system/proxies";
import { readEnvironment } from "../../../provider/adapters/system/environment";
import type { Files } from "../../../provider/ports";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { FileError } from "../../../provider/ports/file-error";
import { type BackupStore, type BackupStores, StoreError } from "../../../provider/backup/ports";
import { baseOfSnapshot } from "../../../provider/backup/file-names";
import { type BackupLocation, type BucketAccess, storeAround } from "./location";

/** The read-only part of a store. */
export type ReadableStore = Pick<BackupStore, "read" | "close">;

/** Four times the maximum database size that etcd's documentation recommends. */
const maxBytes = 32 * 1024 ** 3;
const maxRedirects = 5;

/**
 * Reads a file on a web server, and its siblings by replacing the file name in the URL. The query string may contain
 * a signature, so it is sent only to this server and never appears in a message.
 */
export function webStore(url: string, limit = maxBytes): ReadableStore {
  return {
    read: (name) => contentOf(new URL(url), name, limit),
    close: () => Promise.resolve(),
  };
}

async function* contentOf(url: URL, name: string, limit: number): AsyncGenerator<Uint8Array> {
  const address = new URL(url);
  address.pathname = url.pathname.replace(/[^/]*$/, () => name);
  let bytes = 0;
  try {
    for await (const chunk of await open(address)) {
      bytes += chunk.length;
      if (bytes > limit)
        throw new StoreError(`${url.host} returned more than ${String(limit)} bytes`);
      yield chunk;
    }
  } catch (error) {
    if (error instanceof StoreError) throw error;
    throw new StoreError(unreachable(url.host, error).message);
  }
}

async function open(first: URL): Promise<AsyncIterable<Uint8Array>> {
  let url = first;
  for (let redirects = 0; redirects <= maxRedirects; redirects += 1) {
    if (!isAllowed(url, {}))
      throw new StoreError(`${url.host} would be read over plain HTTP: only https:// is allowed`);
    // Disable compression, to get the bytes as they are stored.
    const headers = { "user-agent": "pulumi-talos-upgrade", "accept-encoding": "identity" };
    const init = { headers, redirect: "manual" as const };
    const response = await fetchThrough(url, init, readEnvironment().variables);
    if (response.ok && response.body !== null) return response.body as AsyncIterable<Uint8Array>;
    await response.body?.cancel();
    const location = response.headers.get("location");
    const next = location === null ? undefined : resolveAddress(location, url);
    if (response.status < 300 || response.status >= 400 || next === undefined)
      throw new StoreError(
        `${url.host} returned HTTP ${String(response.status)}${statusHint(response)}`,
      );
    url = next;
  }
  throw new StoreError(`${first.host} returned too many redirects`);
}

function statusHint({ status }: Response): string {
  if (status === 401 || status === 403) return ": access denied; a signed URL may have expired";
  return status === 404 ? ": file not found" : "";
}

/** Opens the directory, bucket or web server that has the snapshot. Rejects like `BackupStores.open`. */
export async function openSnapshotStore(
  { open }: Pick<BackupStores, "open">,
  location: BackupLocation,
  access: BucketAccess,
): Promise<ReadableStore> {
  return location.kind === "web" ? webStore(location.url) : open(storeAround(location, access));
}

const maxListedNames = 5;

/** Throws BACKUP_UNREADABLE if the path is a directory. The error lists the newest snapshots in it. */
export async function requireFile(
  files: Pick<Files, "size" | "list">,
  location: BackupLocation,
): Promise<void> {
  if (location.kind !== "file") return;
  const { path } = location;
  const inside = await filesIn(files, path);
  if (inside === undefined) return;
  const names = inside
    .filter(({ name }) => baseOfSnapshot(name) !== undefined)
    .toSorted((left, right) => right.modified - left.modified)
    .map(({ name }) => name);
  const reason = `it is a directory; pass the path of a snapshot. ${describe(names)}`;
  throw new UpgradeError("BACKUP_UNREADABLE", { values: { place: path, reason } });
}

/** Returns undefined if the path is not a directory. */
async function filesIn(files: Pick<Files, "size" | "list">, path: string) {
  try {
    return (await files.size(path)) === undefined ? undefined : await files.list(path);
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}

function describe(names: readonly string[]): string {
  if (names.length === 0) return "It contains no snapshots";
  const more =
    names.length > maxListedNames ? ` and ${String(names.length - maxListedNames)} older` : "";
  return `It contains ${names.slice(0, maxListedNames).join(", ")}${more}`;
}
