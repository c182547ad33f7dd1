import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { UpgradeError } from "../../errors/upgrade-error";
import { answerWhileFed, answerWithin, piecesWithin } from "../../ports/waiting";
import { redact } from "../../errors/redact";
import type { ModuleSetting } from "../settings";
import { type BackupStore, type Removal, type StoredFile, StoreError } from "../ports";
import { assertStoredName, isStoredName } from "../file-names";
import { untilAborted, watchContent } from "./watch-content";

/**
 * Opens a user's own store. Its module exports `openStore(options)` with the options of the setting, which returns a
 * BackupStore or a promise of one. For a service that stores files by name:
 *
 *     exports.openStore = ({ url }) => ({
 *       place: url,
 *       isRemote: true,
 *       placeOf: (name) => `${url}/${name}`,
 *       assertWritable: () => service.ping(url),
 *       write: (name, content, { size, signal }) => service.put(url, name, content, { size, signal }),
 *       read: (name, { signal } = {}) => service.get(url, name, { signal }), // an async iterable of Uint8Array
 *       list: () => service.list(url), // [{ name, size, modified: milliseconds since 1970 }]
 *       remove: async (name) => (await service.delete(url, name), { kind: "removed" }), // or { kind: "held", reason }
 *       close: async () => {},
 *     });
 *
 * A write that fails must leave nothing under the name, and a name that exists must be refused: only the store can do
 * that. Everything else is checked here. Messages of its errors are shown, so they must hold no secret. Packages are
 * looked for from `directory`. Throws BACKUP_STORE_UNUSABLE.
 */
export async function openModuleStore(
  setting: ModuleSetting,
  { directory }: { readonly directory: string },
): Promise<BackupStore> {
  const unusable = (reason: string, cause?: unknown) =>
    new UpgradeError("BACKUP_STORE_UNUSABLE", { values: { store: setting.module, reason }, cause });
  const openStore = await answerWithin(callMs, openerOf(setting.module, directory)).catch(
    (error: unknown) => {
      throw unusable(`the module cannot be loaded: ${messageOf(error)}`, error);
    },
  );
  if (typeof openStore !== "function") throw unusable("it exports no function openStore");
  const opening = Promise.resolve().then(() =>
    (openStore as (options: unknown) => unknown)(setting.options),
  );
  const opened: unknown = await answerWithin(callMs, opening).catch((error: unknown) => {
    throw unusable(`openStore failed: ${messageOf(error)}`, error);
  });
  const missing = missingIn(opened);
  if (missing.length > 0) throw unusable(`the result of openStore has no ${missing.join(", no ")}`);
  return guarded(opened as BackupStore);
}

// In milliseconds. A user's code may be slow.
const callMs = 1_800_000;
/** A store may collect gigabytes before it sends them over a slow line. */
const writeMs = 21_600_000;

async function openerOf(module: string, directory: string): Promise<unknown> {
  const path = createRequire(join(directory, "_.js")).resolve(module);
  const loaded = (await import(pathToFileURL(path).href)) as {
    readonly openStore?: unknown;
    readonly default?: { readonly openStore?: unknown };
  };
  // Node cannot always tell the names in `module.exports = …`; then they are in the default export.
  return loaded.openStore ?? loaded.default?.openStore;
}

const shape: Readonly<Record<keyof BackupStore, string>> = {
  place: "string",
  isRemote: "boolean",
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
  // Places get into state, manifests and journals.
  const place = redact(store.place);
  const named = (name: string): string => {
    assertStoredName(place, name);
    return name;
  };
  return {
    place,
    isRemote: store.isRemote,
    placeOf: (name) => redact(store.placeOf(named(name))),
    assertWritable: () => told(place, async () => store.assertWritable()),
    write: async (name, content, options) => {
      const watched = watchContent(content, options);
      await answerWhileFed(writeMs, watched.pieces, async (pieces) =>
        store.write(named(name), pieces, options),
      ).catch((error: unknown) => {
        watched.rethrow();
        throw failureAt(place, error);
      });
      // The store may have taken a failure of the content for its end.
      watched.rethrow();
    },
    read: (name, options) => readPieces(store, named(name), options?.signal),
    list: () => told(place, async () => listed(await store.list())),
    remove: (name) => told(place, async () => removalOf(await store.remove(named(name)))),
    close: () => told(place, async () => store.close()),
  };
}

async function* readPieces(
  store: BackupStore,
  name: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  try {
    yield* untilAborted(
      piecesWithin(callMs, store.read(name, signal === undefined ? {} : { signal })),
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
  if (typeof file !== "object" || file === null) return false;
  const { name, size, modified } = file as Partial<Record<keyof StoredFile, unknown>>;
  return typeof name === "string" && Number.isFinite(size) && Number.isFinite(modified);
}

function removalOf(removal: unknown): Removal {
  const { kind, reason } = (removal ?? {}) as {
    readonly kind?: unknown;
    readonly reason?: unknown;
  };
  if (kind === "removed") return { kind };
  if (kind === "held" && typeof reason === "string") return { kind, reason };
  throw new Error(
    'the result of remove is neither { kind: "removed" } nor { kind: "held", reason }',
  );
}

async function told<T>(place: string, operation: () => Promise<T>): Promise<T> {
  try {
    return await answerWithin(callMs, operation());
  } catch (error) {
    throw failureAt(place, error);
  }
}

function failureAt(place: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  const message = messageOf(error).replace(/\.$/, "");
  return new StoreError(`${place}: ${message}. Check the module of this store.`);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
