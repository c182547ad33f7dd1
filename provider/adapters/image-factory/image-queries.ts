import { getOrCreate } from "../../model/memoize";
import type { Finding } from "../../model/plan";
import type { Version } from "../../model/version";
import { PortError } from "../../ports";
import type { FactoryExtension, ImageFactory, ImageRegistry } from "../../ports/images";
import { requestLimiter } from "../../ports/requests";

export interface ImagePorts {
  readonly factory: ImageFactory;
  readonly registry: ImageRegistry;
}

/** A query's result, or the reason that it failed (a clause without a final period). */
export type Outcome<T> =
  | { readonly kind: "answer"; readonly value: T }
  | { readonly kind: "unknown"; readonly reason: string; readonly isUnreachable: boolean };

/** The Talos versions of one factory. */
export interface FactoryVersions {
  readonly listed: readonly Version[];
  readonly broken: readonly Version[];
}

/** Factory and registry queries for one plan. Each result is cached. */
export interface ImageQueries {
  exists(image: string): Promise<Outcome<boolean>>;
  versions(factory: string): Promise<Outcome<FactoryVersions>>;
  /** The value is undefined if the factory does not have the schematic. */
  schematic(factory: string, id: string): Promise<Outcome<string | undefined>>;
  extensions(factory: string, version: Version): Promise<Outcome<readonly FactoryExtension[]>>;
}

const maxConcurrentQueries = 8;

export function imageQueries({ factory, registry }: ImagePorts): ImageQueries {
  const cache = new Map<string, Promise<Outcome<unknown>>>();
  const limit = requestLimiter(maxConcurrentQueries);
  const once = <T>(name: string, query: () => Promise<T>): Promise<Outcome<T>> =>
    getOrCreate(cache, name, () => limit(() => outcomeOf(query))) as Promise<Outcome<T>>;
  // A factory that timed out is not waited for a second time.
  const unreachableHosts = new Map<string, Outcome<never>>();
  const ofFactory = async <T>(host: string, name: string, query: () => Promise<T>) => {
    const outcome = unreachableHosts.get(host) ?? (await once(`${host} ${name}`, query));
    if (outcome.kind === "unknown" && outcome.isUnreachable) unreachableHosts.set(host, outcome);
    return outcome;
  };
  return {
    exists: (image) => once(`image ${image}`, () => registry.exists(image)),
    versions: (host) => ofFactory(host, "versions", () => listVersions(factory, host)),
    schematic: (host, id) => ofFactory(host, `schematic ${id}`, () => factory.schematic(host, id)),
    extensions: (host, version) =>
      ofFactory(host, `extensions ${version}`, () => factory.extensions(host, version)),
  };
}

/**
 * A factory never lists a broken version (image-factory internal/artifacts/versions.go), so a failure of the second
 * request only loses the explanation. Lists that overlap come from a factory or proxy that ignores the query.
 */
async function listVersions(factory: ImageFactory, host: string): Promise<FactoryVersions> {
  const [listed, marked] = await Promise.all([
    factory.versions(host),
    outcomeOf(() => factory.brokenVersions(host)),
  ]);
  const broken = marked.kind === "answer" ? marked.value : [];
  return { listed, broken: broken.some((version) => listed.includes(version)) ? [] : broken };
}

async function outcomeOf<T>(query: () => Promise<T>): Promise<Outcome<T>> {
  try {
    return { kind: "answer", value: await query() };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const reason = error.message.replace(/\.$/, "");
    return { kind: "unknown", reason, isUnreachable: error.kind === "unreachable" };
  }
}

/** Findings, plus what could not be checked and why. */
export interface ImageCheckResult {
  readonly findings: readonly Finding[];
  readonly unknown: readonly { readonly what: string; readonly reason: string }[];
}
