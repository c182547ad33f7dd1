import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { messageOf } from "../../errors/message-of";
import { UpgradeError } from "../../errors/upgrade-error";
import { withConsumerTimeout, withTimeout, withChunkTimeout } from "../../ports/waiting";
import { redact } from "../../errors/redact";
import type { ModuleSetting } from "../../model/backup-settings";
import { type BackupStore, type Removal, type StoredFile, StoreError } from "../ports";
import { assertStoredName, isStoredName } from "../file-names";
import { untilAborted, watchContent } from "./watch-content";
import { fieldsOf } from "../../model/fields";

/**
 * Opens a custom store. Its module exports `openStore(options)`, which receives the setting's options and returns a
 * BackupStore or a promise of one. For example, for a service that stores files by name:
 *
 *     exports.openStore = ({ url }) => ({
 *       place: url,
 *       placeOf: (name) => `${url}/${name}`,
 *       assertWritable: () => service.ping(url),
 *       write: (name, content, { size, signal }) => service.put(url, name, content, { size, signal }),
 *       read: (name, { signal } = {}) => service.get(url, name, { signal }), // an async iterable of Uint8Array
 *       list: () => service.list(url), // [{ name, size, modified: milliseconds since 1970 }]
 *       remove: async (name) => (await service.delete(url, name), { kind: "removed" }), // or { kind: "held", reason }
 *       close: async () => {},
 *     });
 *
 * The store must ensure that a failed write leaves no file and that an existing name is rejected. Everything else is
 * checked here. Its error messages are shown to the user, so they must not contain secrets. Packages are resolved from
 * `directory`. Throws BACKUP_STORE_UNUSABLE.
 */
export async function openModuleStore(
  setting: ModuleSetting,
  { directory }: { readonly directory: string },
): Promise<BackupStore> {
  const unusable = (reason: string, cause?: unknown) =>
    new UpgradeError("BACKUP_STORE_UNUSABLE", { values: { store: setting.module, reason }, cause });
  const openStore = await withTimeout(callTimeoutMs, openerOf(setting.module, directory)).catch(
    (error: unknown) => {
      throw unusable(`the module cannot be loaded: ${messageOf(error)}`, error);
    },
  );
  if (typeof openStore !== "function") throw unusable("it does not export an openStore function");
  const opening = Promise.resolve().then(() =>
    (openStore as (options: unknown) => unknown)(setting.options),
  );
  const opened: unknown = await withTimeout(callTimeoutMs, opening).catch((error: unknown) => {
    throw unusable(`openStore failed: ${messageOf(error)}`, error);
  });
  const missing = missingIn(opened);
  if (missing.length > 0) throw unusable(`the result of openStore has no ${missing.join(", no ")}`);
  return guarded(opened as BackupStore);
}

// Custom stores may be slow.
const callTimeoutMs = 1_800_000;
/** A store may buffer gigabytes before it sends them over a slow link. */
const writeTimeoutMs = 21_600_000;

async function openerOf(module: string, directory: string): Promise<unknown> {
  const path = createRequire(join(directory, "_.js")).resolve(module);
  const loaded = (await import(pathToFileURL(path).href)) as {
    readonly openStore?: unknown;
    readonly default?: { readonly openStore?: unknown };
  };
  // Node cannot always detect the names in `module.exports = …`. They are then on the default export.
  return loaded.openStore ?? loaded.default?.openStore;
}

const shape: Readonly<Record<Exclude<keyof BackupStore, "isRemote">, string>> = {
  place: "string",
  placeOf: "function",
  assertWritable: "function",
  write: "function",
  read: "function",
  list: "function",
  remove: "function",
  close: "function",
};

function missingIn(opened: unknown): readonly string[] {
  const given = (opened ?? {}) as Readonly<Record<string, unknown>>;
  return Object.entries(shape)
    .filter(([key, type]) => typeof given[key] !== type)
    .map(([key, type]) => `${key} (${type})`);
}

function guarded(store: BackupStore): BackupStore {
  // Locations end up in the state, manifests and run records.
  const place = redact(store.place);
  const named = (name: string): string => {
    assertStoredName(place, name);
    return name;
  };
  return {
    place,
    placeOf: (name) => redact(store.placeOf(named(name))),
    assertWritable: () => withStoreErrors(place, async () => store.assertWritable()),
    write: async (name, content, options) => {
      const watched = watchContent(content, options);
      await withConsumerTimeout(writeTimeoutMs, watched.chunks, async (chunks) =>
        store.write(named(name), chunks, options),
      ).catch((error: unknown) => {
        watched.rethrow();
        throw failureAt(place, error);
      });
      // The store may have treated an error in the content as the end of the stream.
      watched.rethrow();
    },
    read: (name, options) => readChunks(store, named(name), options?.signal),
    list: () => withStoreErrors(place, async () => listed(await store.list())),
    remove: (name) =>
      withStoreErrors(place, async () => removalOf(await store.remove(named(name)))),
    close: () => withStoreErrors(place, async () => store.close()),
  };
}

async function* readChunks(
  store: BackupStore,
  name: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  try {
    yield* untilAborted(
      withChunkTimeout(callTimeoutMs, store.read(name, signal === undefined ? {} : { signal })),
      signal,
    );
  } catch (error) {
    if (signal?.aborted === true) throw error;
    throw failureAt(store.place, error);
  }
}

function listed(files: unknown): readonly StoredFile[] {
  if (!Array.isArray(files) || !files.every(isStoredFile)) {
    throw new Error("the result of list is not an array of { name, size, modified }");
  }
  return files
    .filter(({ name }) => isStoredName(name))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function isStoredFile(file: unknown): file is StoredFile {
  const { name, size, modified } = fieldsOf(file);
  return typeof name === "string" && Number.isFinite(size) && Number.isFinite(modified);
}

function removalOf(removal: unknown): Removal {
  const { kind, reason } = fieldsOf(removal);
  if (kind === "removed") return { kind };
  if (kind === "held" && typeof reason === "string") return { kind, reason };
  throw new Error(
    'the result of remove is neither { kind: "removed" } nor { kind: "held", reason }',
  );
}

async function withStoreErrors<T>(place: string, operation: () => Promise<T>): Promise<T> {
  try {
    return await withTimeout(callTimeoutMs, operation());
  } catch (error) {
    throw failureAt(place, error);
  }
}

function failureAt(place: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  const message = messageOf(error).replace(/\.$/, "");
  return new StoreError(`${place}: ${message}. Check the module of this store.`);
}
