import semver, { SemVer } from "semver";
import { memoize } from "./memoize";

/** A version without a leading `v`, such as `1.13.0` or `1.14.0-rc.1`. Only `parseVersion` makes one. */
export type Version = string;

/** Cache size: more than all the versions in the support matrix. */
const cacheSize = 1_000;

/** Reads `1.13.0` or `v1.13.0`; anything that is not a full version gives undefined. */
export const parseVersion = memoize(cacheSize, (text): Version | undefined => {
  const match = /^v?(\d+\.\d+\.\d+(?:-[0-9A-Za-z.-]+)?)$/.exec(text.trim());
  return match?.[1] !== undefined && semver.valid(match[1]) !== null ? match[1] : undefined;
});

/** A version as a build reports it or an image tag names it. */
export interface BuildVersion {
  /** The upstream release or pre-release that it is built from. */
  readonly release: Version;
  /** What a custom build appends, such as `-1-g0123abc-dirty` or `-rpi5`; empty for an upstream build. */
  readonly suffix: string;
}

/**
 * Splits `v1.14.0-rc.1-3-g0123abc` into release and suffix. Talos takes its version from `git describe` (v1.13.0
 * Makefile, TAG), and semver would sort such a build before its release. Only alpha, beta and rc are pre-releases.
 */
export const parseBuildVersion = memoize(cacheSize, (text): BuildVersion | undefined => {
  const pattern = /^(v?\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)([-+_][\w.+-]+)?$/;
  const [, name = "", suffix = ""] = pattern.exec(text.trim()) ?? [];
  const release = parseVersion(name);
  return release === undefined ? undefined : { release, suffix };
});

const partsOf = memoize(cacheSize, (version) => new SemVer(version));

/** Negative when `left` is the older one, zero when equal, positive when it is the newer one. */
export function compareVersions(left: Version, right: Version): number {
  return partsOf(left).compare(partsOf(right));
}

/** True when `left` is older than `right`. */
export function isOlder(left: Version, right: Version): boolean {
  return compareVersions(left, right) < 0;
}

/** The minor release line: `1.13` of `1.13.4`. */
export function minorOf(version: Version): string {
  const { major, minor } = partsOf(version);
  return `${String(major)}.${String(minor)}`;
}

/** The difference in minor versions, negative if `to` is older. Both have major version 1. */
export function minorDistance(from: Version, to: Version): number {
  return partsOf(to).minor - partsOf(from).minor;
}

/** True from `1.<minor>.0` on, pre-releases of that minor included. */
export function isAtLeastMinor(version: Version, minor: number): boolean {
  const parts = partsOf(version);
  return parts.major > 1 || parts.minor >= minor;
}

/** The oldest of the versions; undefined when there is none. */
export function lowestVersion(versions: readonly Version[]): Version | undefined {
  return [...versions].sort(compareVersions)[0];
}

/** The newest of the versions; undefined when there is none. */
export function highestVersion(versions: readonly Version[]): Version | undefined {
  return [...versions].sort(compareVersions).at(-1);
}

const rangeTest = memoize(cacheSize, (range) =>
  memoize(cacheSize, (version) => semver.satisfies(version, range, { includePrerelease: true })),
);

/** Whether the version is in an npm semver range. Pre-releases count. */
export function isInRange(version: Version, range: string): boolean {
  return rangeTest(range)(version);
}
