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
import { isExecutable } from "../system/run-child";
import { readVersion } from "./talosctl";

export interface TalosctlRequest {
  /** The requested Talos version, if the run changes it. */
  readonly target: Version | undefined;
  /** Talos versions of the cluster's nodes. */
  readonly running: readonly Version[];
  /** The first minor that is too new, such as `1.15`; none by default. */
  readonly before?: string;
  /** Minors whose early clients must not be used; none by default. */
  readonly defective?: readonly DefectiveClients[];
  /** The result of `readVersionsAhead` for this observation, if any. */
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

/** Binary versions by path. */
export type VersionsAhead = ReadonlyMap<string, Version>;

export interface TalosctlLocations {
  /** An explicit path. If set, no other location is searched. */
  readonly explicit: string | undefined;
  /** Directories in PATH, in order. */
  readonly searchPath: readonly string[];
  /** The cache directory, which contains `talosctl/<version>/<platform>-<arch>/talosctl`. */
  readonly cacheDirectory: string;
  /** As Node.js names them: `linux`, `darwin`; `x64`, `arm64`. */
  readonly platform: string;
  readonly arch: string;
  readonly environment: Readonly<Record<string, string>>;
  /** Base URL from which a missing talosctl is downloaded into the cache. Undefined if downloads are disabled. */
  readonly releases: string | undefined;
}

export interface FoundTalosctl {
  readonly path: string;
  readonly version: Version;
}

/**
 * Selects a talosctl: the target version, else the latest patch of its minor, else the nearest newer minor. Never
 * selects a minor older than the target or any node, because such a client may lack newer methods and rejects newer
 * nodes (talosctl 1.11.0 rejects nodes on 1.13). Throws TALOSCTL_MISSING or TALOSCTL_TOO_OLD with the searched locations.
 */
export async function findTalosctl(
  request: TalosctlRequest,
  locations: TalosctlLocations,
): Promise<FoundTalosctl> {
  const wanted = highestVersion([...request.running, ...(request.target ? [request.target] : [])]);
  const exact = request.target ?? wanted;
  const binaries = await candidates(locations);
  const versionOf = versionReader((await request.ahead) ?? new Map(), locations.environment);
  const { found, unusable } = await readAll(binaries, versionOf);
  const compatible = found
    .filter(({ version }) => wanted === undefined || isCompatible(version, wanted))
    .filter(({ version }) => defectOf(version, request) === undefined)
    .filter(({ version }) => !request.before || !isCompatible(version, `${request.before}.0`))
    .toSorted((a, b) => preference(a.version, b.version, exact));
  for (const each of compatible) {
    if (await isAsNamed(each, versionOf)) {
      return { path: each.path, version: each.version };
    }
    unusable.push(each.path);
  }
  throw notFound({ request, locations, wanted, found, unusable });
}

/**
 * Prefetches, while the cluster is being observed, the versions that `findTalosctl` will need: those of binaries outside
 * the cache, and of the cached target version. Never throws.
 */
export async function readVersionsAhead(
  target: Version | undefined,
  locations: TalosctlLocations,
): Promise<VersionsAhead> {
  const versionOf = versionReader(new Map(), locations.environment);
  const expected = (await candidates(locations)).filter(
    ({ named }) => named === undefined || named === target,
  );
  const read = await Promise.all(
    expected.map(async ({ path }) => [path, await versionOf(path)] as const),
  );
  return new Map(
    read.flatMap(([path, version]) => (version === undefined ? [] : [[path, version]])),
  );
}

function isCompatible(client: Version, wanted: Version): boolean {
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

/** `named` is the version in a cache directory's name, which avoids running every cached binary. */
interface Candidate {
  readonly path: string;
  readonly named: Version | undefined;
}

async function candidates(locations: TalosctlLocations): Promise<readonly Candidate[]> {
  if (locations.explicit !== undefined) return [{ path: locations.explicit, named: undefined }];
  const { own, released } = namesOfTalosctl(locations);
  const onPath = locations.searchPath.flatMap((directory) =>
    [own, released].map((name) => ({ path: join(directory, name), named: undefined })),
  );
  const all = [...onPath, ...(await cached(locations))];
  const exists = await Promise.all(all.map(({ path }) => isExecutable(path)));
  return all.filter((_, index) => exists[index]);
}

/** The usual file name of talosctl, and the name of its release asset. */
export function namesOfTalosctl({ platform, arch }: Pick<TalosctlLocations, "platform" | "arch">): {
  readonly own: string;
  readonly released: string;
} {
  const [system, extension] = platform === "win32" ? ["windows", ".exe"] : [platform, ""];
  const processor = arch === "x64" ? "amd64" : arch;
  return { own: `talosctl${extension}`, released: `talosctl-${system}-${processor}${extension}` };
}

async function cached(locations: TalosctlLocations): Promise<Candidate[]> {
  const { cacheDirectory, platform, arch } = locations;
  const directory = join(cacheDirectory, "talosctl");
  const names = await readdir(directory).catch((): string[] => []);
  return names.flatMap((name) => {
    const named = parseVersion(name);
    const path = join(directory, name, `${platform}-${arch}`, namesOfTalosctl(locations).own);
    return named === undefined ? [] : [{ path, named }];
  });
}

interface Known extends FoundTalosctl {
  /** The version was reported by the binary itself. */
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

/** Returns undefined if the binary is unusable. */
type VersionReader = (path: string) => Promise<Version | undefined>;

function versionReader(
  known: VersionsAhead,
  environment: TalosctlLocations["environment"],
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
  readonly locations: TalosctlLocations;
  readonly wanted: Version | undefined;
  readonly found: readonly FoundTalosctl[];
  readonly unusable: readonly string[];
}): UpgradeError {
  const { request, locations, wanted, unusable } = search;
  const usable = search.found.filter(({ path }) => !unusable.includes(path));
  const seen = [
    ...usable.map(({ path, version }) =>
      defectOf(version, request) === undefined
        ? `${path} (${version})`
        : `${path} (${version}, which cannot upgrade Kubernetes safely)`,
    ),
    ...unusable.map((path) => `${path} (not usable)`),
  ];
  const values = {
    looked:
      locations.explicit === undefined
        ? `PATH and ${join(locations.cacheDirectory, "talosctl")}`
        : `PULUMI_TALOS_UPGRADE_TALOSCTL=${locations.explicit}`,
    seen: seen.length === 0 ? "nothing" : seen.join(", "),
    wanted:
      (wanted === undefined ? "any version" : `${minorOf(wanted)} or newer`) +
      (request.before
        ? `, but older than ${request.before}, which cannot pull images on all nodes`
        : ""),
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
