import type { Node, Role } from "../model/node";
import { memoize } from "../model/memoize";
import { PortError, type TalosApi } from "../ports";
import type { Fields } from "../model/fields";
import { type ConfigurationReading, extractFacts } from "./configuration-facts";
import { documentReader, type ReadDocuments } from "./read-documents";
import { differingFields, digestConfiguration } from "./staged-configuration";

type Connection = Pick<TalosApi, "machineConfiguration">;

/** Throws a PortError, which quotes none of the text, if the text is not valid YAML. */
export type ReadConfiguration = (text: string) => ConfigurationReading;

/** More than the node count of any known cluster. At 10 kB per configuration, the cache holds 10 MB. */
const maxCachedConfigurations = 1_000;

/** What has been read through one connection, because a run reads the same configurations repeatedly. */
class ConfigurationCache {
  /** What the last observation has read, by address. */
  readonly texts = new Map<string, string>();
  readonly readDocuments: ReadDocuments = documentReader();
  readonly readFacts: ReadConfiguration = memoize(maxCachedConfigurations, (text) =>
    extractFacts(this.readDocuments(text)),
  );
}

/** A cache contains secrets, so it is released with its connection. */
const caches = new WeakMap<object, ConfigurationCache>();

function cacheOf(connection: object): ConfigurationCache {
  const cache = caches.get(connection) ?? new ConfigurationCache();
  caches.set(connection, cache);
  return cache;
}

export function configurationReader(connection: Connection): ReadConfiguration {
  return cacheOf(connection).readFacts;
}

export function documentReaderOf(connection: object): ReadDocuments {
  return cacheOf(connection).readDocuments;
}

/** For a configuration that is not read from a node. Undefined if the text is not a complete machine configuration. */
export function readStoredConfiguration(
  text: string,
): (ConfigurationReading & { readonly role: Role }) | undefined {
  try {
    const { role, ...reading } = extractFacts(documentReader()(text));
    return role && { role, ...reading };
  } catch (error) {
    if (error instanceof PortError) return undefined;
    throw error;
  }
}

/**
 * Talos has a persistent configuration since 1.10, once one was applied after the boot. It differs from the active one
 * if it was staged, or for the duration of `--mode=try` (v1.10.0 to v1.14.0-rc.1 …/v1alpha1_server.go,
 * ApplyConfiguration; …/controllers/config/acquire.go).
 */
export function readStaged(
  connection: Connection,
  { active, persistent = active }: { active: string; persistent: string | undefined },
): Pick<Node, "staged" | "stagedEtcd"> {
  if (persistent === active) return {};
  const { readDocuments, readFacts } = cacheOf(connection);
  const fields = differingFields(readDocuments(active), readDocuments(persistent));
  if (fields.length === 0) return {};
  const { images, settings, etcdImage: image } = readFacts(persistent).configuration;
  const hasOtherEtcd = image !== readFacts(active).configuration.etcdImage;
  const staged = { fields, images, settings, digest: digestConfiguration(persistent) };
  return { staged, ...(hasOtherEtcd && { stagedEtcd: { image } }) };
}

/** Caches the machine configuration that an observation read from the node at this address. */
export function cacheConfiguration(connection: Connection, address: string, text: string): void {
  cacheOf(connection).texts.set(address, text);
}

/** The cached machine configuration, or else the node's current one. Secret. Throws PortError. */
export async function cachedConfiguration(
  connection: Connection,
  address: string,
): Promise<string> {
  return cacheOf(connection).texts.get(address) ?? connection.machineConfiguration(address);
}

/** The documents of `cachedConfiguration`. Secret. Throws PortError. */
export async function cachedDocuments(
  connection: Connection,
  address: string,
): Promise<readonly Fields[]> {
  return documentReaderOf(connection)(await cachedConfiguration(connection, address));
}
