import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { UpgradeError } from "../../errors/upgrade-error";
import {
  compareVersions,
  highestVersion,
  isAtLeastMinor,
  isOlder,
  minorDistance,
  minorOf,
  parseVersion,
  type Version,
} from "../../model/version";
import { isProgram } from "../system/run-child";
import { readVersion } from "./talosctl";

export interface TalosctlRequest {
  /** The Talos version asked for, where the run changes it. */
  readonly target: Version | undefined;
  /** Talos versions of the cluster's nodes. */
  readonly running: readonly Version[];
  /** Minors whose early clients must not be used; none by default. */
  readonly defective?: readonly DefectiveClients[];
  /** What `readVersionsAhead` has read for this look; by default nothing. */
  readonly ahead?: Promise<VersionsAhead> | undefined;
}

export interface DefectiveClients {
  /** The first good client of its minor. */
  readonly fixedIn: Version;
  /** The patch to download instead of an older one. */
  readonly replacement: Version;
}

/** The defect of a client version, if it has one. */
export function defectOf(
  version: Version,
  { defective = [] }: Pick<TalosctlRequest, "defective">,
): DefectiveClients | undefined {
  return defective.find(
    ({ fixedIn }) => minorOf(fixedIn) === minorOf(version) && isOlder(version, fixedIn),
  );
}

/** Versions of programs, by their paths. */
export type VersionsAhead = ReadonlyMap<string, Version>;

export interface TalosctlPlaces {
  /** Explicit path: when given, no other place is looked at. */
  readonly explicit: string | undefined;
  /** Folders of PATH, in order. */
  readonly searchPath: readonly string[];
  /** Our cache folder; below it `talosctl/<version>/<platform>-<arch>/talosctl`. */
  readonly cacheFolder: string;
  /** As Node.js names them: `linux`, `darwin`; `x64`, `arm64`. */
  readonly platform: string;
  readonly arch: string;
  readonly environment: Readonly<Record<string, string>>;
  /**
   * Address of the Talos releases, from which a talosctl that is not here is downloaded into the cache; undefined
   * where none may be.
   */
  readonly releases: string | undefined;
}

export interface FoundTalosctl {
  readonly path: string;
  readonly version: Version;
}

/**
 * The best talosctl for a cluster: the target's own version, else the newest patch of its minor, else the nearest
 * newer minor; never an older minor than the target and than any node, which may not know the newer methods and
 * refuses newer nodes (talosctl 1.11.0 says so of nodes on 1.13). Throws TALOSCTL_MISSING or TALOSCTL_TOO_OLD,
 * naming every place looked at.
 */
export async function findTalosctl(
  request: TalosctlRequest,
  places: TalosctlPlaces,
): Promise<FoundTalosctl> {
  const wanted = highestVersion([...request.running, ...(request.target ? [request.target] : [])]);
  const exact = request.target ?? wanted;
  const programs = await candidates(places);
  const versionOf = versionReader((await request.ahead) ?? new Map(), places.environment);
  const { found, unusable } = await readAll(programs, versionOf);
  const fitting = found
    .filter(({ version }) => wanted === undefined || fits(version, wanted))
    .filter(({ version }) => defectOf(version, request) === undefined)
    .toSorted((a, b) => preference(a.version, b.version, exact));
  for (const each of fitting) {
    if (await isAsNamed(each, versionOf)) {
      return { path: each.path, version: each.version };
    }
    unusable.push(each.path);
  }
  throw notFound({ request, places, wanted, found, unusable });
}

/**
 * Reads, while the cluster is still being looked at, what `findTalosctl` is going to ask of the programs: the
 * version of each whose folder does not tell it, and of the target's own. Never throws.
 */
export async function readVersionsAhead(
  target: Version | undefined,
  places: TalosctlPlaces,
): Promise<VersionsAhead> {
  const versionOf = versionReader(new Map(), places.environment);
  const expected = (await candidates(places)).filter(
    ({ named }) => named === undefined || named === target,
  );
  const read = await Promise.all(
    expected.map(async ({ path }) => [path, await versionOf(path)] as const),
  );
  return new Map(
    read.flatMap(([path, version]) => (version === undefined ? [] : [[path, version]])),
  );
}

function fits(client: Version, wanted: Version): boolean {
  return isAtLeastMinor(client, minorNumber(wanted));
}

function minorNumber(version: Version): number {
  return minorDistance("1.0.0", version);
}

/** Negative when `left` is to be preferred. */
function preference(left: Version, right: Version, exact: Version | undefined): number {
  if (left === right) return 0;
  if (left === exact) return -1;
  if (right === exact) return 1;
  const isSameMinor = minorOf(left) === minorOf(right);
  return isSameMinor ? compareVersions(right, left) : compareVersions(left, right);
}

/** A program found; its version where the folder's name tells it, which spares starting all that the cache holds. */
interface Candidate {
  readonly path: string;
  readonly named: Version | undefined;
}

async function candidates(places: TalosctlPlaces): Promise<readonly Candidate[]> {
  if (places.explicit !== undefined) return [{ path: places.explicit, named: undefined }];
  const { own, released } = namesOfTalosctl(places);
  const onPath = places.searchPath.flatMap((folder) =>
    [own, released].map((name) => ({ path: join(folder, name), named: undefined })),
  );
  const all = [...onPath, ...(await cached(places))];
  const isThere = await Promise.all(all.map(({ path }) => isProgram(path)));
  return all.filter((_, index) => isThere[index]);
}

/** The name that a talosctl has in our cache and usually elsewhere, and the one by which it is released. */
export function namesOfTalosctl({ platform, arch }: Pick<TalosctlPlaces, "platform" | "arch">): {
  readonly own: string;
  readonly released: string;
} {
  const [system, ending] = platform === "win32" ? ["windows", ".exe"] : [platform, ""];
  const processor = arch === "x64" ? "amd64" : arch;
  return { own: `talosctl${ending}`, released: `talosctl-${system}-${processor}${ending}` };
}

async function cached(places: TalosctlPlaces): Promise<Candidate[]> {
  const { cacheFolder, platform, arch } = places;
  const folder = join(cacheFolder, "talosctl");
  const names = await readdir(folder).catch((): string[] => []);
  return names.flatMap((name) => {
    const named = parseVersion(name);
    const path = join(folder, name, `${platform}-${arch}`, namesOfTalosctl(places).own);
    return named === undefined ? [] : [{ path, named }];
  });
}

interface Known extends FoundTalosctl {
  /** The version comes from the program itself. */
  readonly isRead: boolean;
}

async function readAll(
  all: readonly Candidate[],
  versionOf: VersionReader,
): Promise<{ readonly found: readonly Known[]; readonly unusable: string[] }> {
  const known = await Promise.all(
    all.map(async ({ path, named }) => {
      if (named !== undefined) return { path, version: named, isRead: false };
      const version = await versionOf(path);
      return version === undefined ? path : { path, version, isRead: true };
    }),
  );
  return {
    found: known.filter((each) => typeof each !== "string"),
    unusable: known.filter((each) => typeof each === "string"),
  };
}

async function isAsNamed(
  { path, version, isRead }: Known,
  versionOf: VersionReader,
): Promise<boolean> {
  return isRead || (await versionOf(path)) === version;
}

/** Undefined where a program is not usable. */
type VersionReader = (path: string) => Promise<Version | undefined>;

function versionReader(
  known: VersionsAhead,
  environment: TalosctlPlaces["environment"],
): VersionReader {
  return async (path) => {
    try {
      return known.get(path) ?? (await readVersion(path, environment));
    } catch (error) {
      if (error instanceof UpgradeError) return undefined;
      throw error;
    }
  };
}

function notFound(search: {
  readonly request: TalosctlRequest;
  readonly places: TalosctlPlaces;
  readonly wanted: Version | undefined;
  readonly found: readonly FoundTalosctl[];
  readonly unusable: readonly string[];
}): UpgradeError {
  const { request, places, wanted, unusable } = search;
  const usable = search.found.filter(({ path }) => !unusable.includes(path));
  const seen = [
    ...usable.map(({ path, version }) =>
      defectOf(version, request) === undefined
        ? `${path} (${version})`
        : `${path} (${version}, whose upgrade-k8s is defective)`,
    ),
    ...unusable.map((path) => `${path} (not usable)`),
  ];
  const values = {
    looked:
      places.explicit === undefined
        ? `PATH and ${join(places.cacheFolder, "talosctl")}`
        : `PULUMI_TALOS_UPGRADE_TALOSCTL=${places.explicit}`,
    seen: seen.length === 0 ? "nothing" : seen.join(", "),
    wanted: wanted === undefined ? "any version" : `${minorOf(wanted)} or newer`,
    download:
      wanted === undefined
        ? "a talosctl"
        : `talosctl v${defectOf(wanted, request)?.replacement ?? wanted}`,
  };
  const isOld =
    wanted !== undefined &&
    usable.some(({ version }) => isOlder(version, wanted) || defectOf(version, request));
  return new UpgradeError(isOld ? "TALOSCTL_TOO_OLD" : "TALOSCTL_MISSING", { values });
}
