import { isInRange, minorOf, type Version } from "../provider/model/version";
import { isPreRelease, minorNumber } from "../provider/releases/matrix";
import reviewedNotes from "./talos-release-notes.json";

/** The notes of one minor's hack/release.toml, by their keys. */
interface ReviewedNotes {
  /** The tags or the commit at which they were read. */
  readonly read: string;
  /** The codes of the advisories and bad releases that cover a note. */
  readonly advisories: Readonly<Record<string, readonly string[]>>;
  /** Notes by the reason why they need no advisory. */
  readonly harmless: Readonly<Record<string, readonly string[]>>;
}

export const reviewed: Readonly<Record<string, ReviewedNotes>> = reviewedNotes;

interface TalosEntry {
  readonly minor: string;
  readonly latest: Version;
  readonly etcdVersions?: Readonly<Record<string, string | undefined>>;
}

/** Returns a file of Talos' repository at the tag of a release. */
export type ReadSource = (version: Version, path: string) => Promise<string>;

/** The stable releases of the entry's minor, or its newest pre-release if there is none. */
function releasesOf({ minor, latest }: TalosEntry, released: readonly Version[]): Version[] {
  if (isPreRelease(latest)) return [latest];
  return released.filter((version) => minorOf(version) === minor && !isPreRelease(version));
}

/** Adds the tag of etcd's image for each release that the entry does not list. Throws if Talos no longer has the constant. */
export async function withEtcdVersions<Entry extends TalosEntry>(
  entry: Entry,
  released: readonly Version[],
  read: ReadSource,
): Promise<{ readonly entry: Entry; readonly changes: readonly string[] }> {
  const ranges = Object.keys(entry.etcdVersions ?? {});
  const added: [talos: Version, tag: string][] = [];
  for (const version of releasesOf(entry, released)) {
    if (isPreRelease(version) || ranges.some((range) => isInRange(version, range))) continue;
    const constants = await read(version, "pkg/machinery/constants/constants.go");
    const etcd = /\bDefaultEtcdVersion = "(v?\d[^"]*)"/.exec(constants)?.[1];
    if (etcd === undefined) throw new Error(`Talos ${version} has no DefaultEtcdVersion.`);
    added.push([version, etcd]);
  }
  if (added.length === 0) return { entry, changes: [] };
  return {
    entry: { ...entry, etcdVersions: { ...entry.etcdVersions, ...Object.fromEntries(added) } },
    changes: added.map(([talos, etcd]) => `Talos ${talos} has etcd ${etcd}`),
  };
}

/** A task for each release note that is recorded neither as an advisory nor as harmless. */
export async function findNewNotes(
  entry: TalosEntry,
  released: readonly Version[],
  read: ReadSource,
): Promise<readonly string[]> {
  const first = Math.min(...Object.keys(reviewed).map((minor) => minorNumber({ minor })));
  if (minorNumber(entry) < first) return [];
  const { advisories = {}, harmless = {} } = reviewed[entry.minor] ?? {};
  const seen = new Set([...Object.keys(advisories), ...Object.values(harmless).flat()]);
  const tasks: string[] = [];
  for (const version of releasesOf(entry, released)) {
    // Talos 1.13 misspells two tables as `notest`.
    const tables = (await read(version, "hack/release.toml")).matchAll(
      /^\s*\[notest?\.([\w-]+)\]/gm,
    );
    for (const [, key = ""] of tables) {
      if (!seen.has(key))
        tasks.push(`Talos ${version} has the new release note \`${key}\`: review it.`);
      seen.add(key);
    }
  }
  return tasks;
}
