import {
  isAllowed,
  resolveAddress,
  unreachable,
} from "../../../provider/adapters/image-factory/http";
import { fetchThrough } from "../../../provider/adapters/system/proxies";
import { readEnvironment } from "../../../provider/adapters/system/environment";
import type { Files } from "../../../provider/ports";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { FileError } from "../../../provider/ports/file-error";
import { type BackupStore, type BackupStores, StoreError } from "../../../provider/backup/ports";
import { baseOfSnapshot } from "../../../provider/backup/file-names";
import { type BackupLocation, type BucketAccess, storeAround } from "./location";

/** A store, as far as it is read. */
export type BackupFolder = Pick<BackupStore, "read" | "close">;

/** In bytes: four times the largest database that etcd's documentation advises. */
const mostBytes = 32 * 1024 ** 3;
const mostRedirections = 5;

/**
 * Reads a file on a web server, and those beside it: same URL, another name. The URL's query may be a signature: it
 * goes only to this server, never into a message.
 */
export function webFolder(url: string, most = mostBytes): BackupFolder {
  return {
    read: (name) => contentOf(new URL(url), name, most),
    close: () => Promise.resolve(),
  };
}

async function* contentOf(url: URL, name: string, most: number): AsyncGenerator<Uint8Array> {
  const address = new URL(url);
  address.pathname = url.pathname.replace(/[^/]*$/, () => name);
  let bytes = 0;
  try {
    for await (const piece of await open(address)) {
      bytes += piece.length;
      if (bytes > most)
        throw new StoreError(`${url.host} returned more than ${String(most)} bytes`);
      yield piece;
    }
  } catch (error) {
    if (error instanceof StoreError) throw error;
    throw new StoreError(unreachable(url.host, error).message);
  }
}

async function open(first: URL): Promise<AsyncIterable<Uint8Array>> {
  let url = first;
  for (let redirections = 0; redirections <= mostRedirections; redirections += 1) {
    if (!isAllowed(url, {}))
      throw new StoreError(`${url.host} would be asked over plain HTTP: only https:// is read`);
    // The file as it is stored, not compressed on its way.
    const headers = { "user-agent": "pulumi-talos-upgrade", "accept-encoding": "identity" };
    const asked = { headers, redirect: "manual" as const };
    const answer = await fetchThrough(url, asked, readEnvironment().variables);
    if (answer.ok && answer.body !== null) return answer.body as AsyncIterable<Uint8Array>;
    await answer.body?.cancel();
    const location = answer.headers.get("location");
    const next = location === null ? undefined : resolveAddress(location, url);
    if (answer.status < 300 || answer.status >= 400 || next === undefined)
      throw new StoreError(`${url.host} answers ${String(answer.status)}${meaningOf(answer)}`);
    url = next;
  }
  throw new StoreError(`${first.host} redirects too often`);
}

function meaningOf({ status }: Response): string {
  if (status === 401 || status === 403)
    return ": it does not permit this; a URL that was signed may have expired";
  return status === 404 ? ": there is no such file" : "";
}

/** Opens the folder, bucket or server of a snapshot. Rejects as `BackupStores.open` does. */
export async function openFolder(
  { open }: Pick<BackupStores, "open">,
  location: BackupLocation,
  access: BucketAccess,
): Promise<BackupFolder> {
  return location.kind === "web" ? webFolder(location.url) : open(storeAround(location, access));
}

const mostNames = 5;

/** Throws BACKUP_UNREADABLE for the path of a folder, and names the newest snapshots in it. */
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
  const reason = `it is a folder; write the path of a snapshot. ${describe(names)}`;
  throw new UpgradeError("BACKUP_UNREADABLE", { values: { place: path, reason } });
}

/** Undefined if it is no folder. */
async function filesIn(files: Pick<Files, "size" | "list">, path: string) {
  try {
    return (await files.size(path)) === undefined ? undefined : await files.list(path);
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}

function describe(names: readonly string[]): string {
  if (names.length === 0) return "There is none in it";
  const more = names.length > mostNames ? ` and ${String(names.length - mostNames)} older` : "";
  return `It has ${names.slice(0, mostNames).join(", ")}${more}`;
}
