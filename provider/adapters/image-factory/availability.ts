import type { Version } from "../../model/version";
import type { FactoryVersions, Outcome, ImageQueries } from "./image-queries";

/** The source from which a group of nodes pulls the Talos installer. */
export interface InstallerSource {
  /** The factory that builds it; undefined for a plain registry. */
  readonly factory: string | undefined;
  /** The nodes pull from the factory itself, not from a mirror that may hold fewer versions. */
  readonly isDirect: boolean;
  readonly imageOf: (version: Version) => string | undefined;
}

/** From worst to best. `unknown`: it cannot be checked from this machine. */
const availabilities = ["broken", "missing", "unknown", "available"] as const;

export type Availability = (typeof availabilities)[number];

/** Whether a Talos version can be pulled from all these sources. */
export async function availabilityOf(
  version: Version,
  sources: readonly InstallerSource[],
  queries: ImageQueries,
): Promise<Availability> {
  const results = await Promise.all(sources.map((source) => atSource(version, source, queries)));
  return availabilities.find((each) => results.includes(each)) ?? "unknown";
}

async function atSource(
  version: Version,
  { factory, isDirect, imageOf }: InstallerSource,
  queries: ImageQueries,
): Promise<Availability> {
  const versions = factory === undefined ? undefined : await queries.versions(factory);
  if (versions?.kind === "answer") {
    if (versions.value.broken.includes(version)) return "broken";
    if (!versions.value.listed.includes(version)) return "missing";
    if (isDirect) return "available";
  } else if (isDirect && versions?.isUnreachable === true) return "unknown";
  const image = imageOf(version);
  const exists = image === undefined ? undefined : await queries.exists(image);
  if (exists?.kind !== "answer") return "unknown";
  return exists.value ? "available" : "missing";
}

/** The version lists of the sources' factories, queried at the same time. */
export function factoryLists(
  sources: readonly InstallerSource[],
  queries: ImageQueries,
): Promise<readonly Outcome<FactoryVersions>[]> {
  return Promise.all(factoriesOf(sources).map((host) => queries.versions(host)));
}

export function factoriesOf(sources: readonly InstallerSource[]): readonly string[] {
  return [...new Set(sources.flatMap(({ factory }) => factory ?? []))].sort();
}
