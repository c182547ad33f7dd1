import { dirname, join } from "node:path";
import { readdir } from "node:fs/promises";
import type { Clock } from "../../ports";
import type { Environment } from "../../adapters/system/environment";
import { makeScratchFolder, withScratchFolder } from "../../adapters/system/temporary-directory";
import {
  compareVersions,
  minorDistance,
  minorOf,
  parseVersion,
  type Version,
} from "../../model/version";
import { UpgradeError } from "../../errors/upgrade-error";
import { isProgram, runChild } from "../../adapters/system/run-child";
import type { Restorations } from "../ports";
import type { EtcdPrograms } from "./restore-snapshot";

interface RestoringPorts {
  readonly clock: Clock;
  readonly environment: () => Environment;
}

/** Restores snapshots with the etcd and etcdutl of this machine. */
export function openRestorations({ clock, environment }: RestoringPorts): Restorations {
  return {
    assertReady: async () => {
      await findEtcdPrograms(placesIn(environment()));
    },
    restore: async (task) => {
      const { restoreSnapshot } = await import("./restore-snapshot.js");
      const programs = await findEtcdPrograms(placesIn(environment()), task.etcdVersion);
      // Beside the snapshot there is room for as much again. The paths of sockets must be short.
      const data = makeScratchFolder(dirname(task.path));
      try {
        return await withScratchFolder((sockets) =>
          restoreSnapshot(programs, task, {
            folders: { data: data.path, sockets: sockets.path },
            clock,
          }),
        );
      } finally {
        data.remove();
      }
    },
  };
}

function placesIn({ etcd, etcdutl, searchPath, cacheFolder }: Environment): EtcdPlaces {
  return {
    explicit: { etcd, etcdutl },
    searchPath,
    cacheFolder,
    platform: process.platform,
    arch: process.arch,
  };
}

export interface EtcdPlaces {
  /** Paths that the user set: such a program is looked for nowhere else. */
  readonly explicit: { readonly etcd: string | undefined; readonly etcdutl: string | undefined };
  /** Folders of PATH, in order. */
  readonly searchPath: readonly string[];
  /** Has `<program>/<version>/<platform>-<arch>/<program>`. */
  readonly cacheFolder: string;
  /** As Node.js names them: `linux`, `darwin`; `x64`, `arm64`. */
  readonly platform: string;
  readonly arch: string;
}

/** How each program prints its version (etcd v3.6.8 server/etcdmain/config.go, etcdutl/etcdutl/version_command.go). */
const questions = {
  etcd: { argument: "--version", pattern: /^etcd Version: (\S+)/m },
  etcdutl: { argument: "version", pattern: /^etcdutl version: (\S+)/m },
} as const;

const versionTimeoutMs = 10_000;

/**
 * The first etcd and etcdutl that are not of an older minor than the cluster's etcd: older ones may not know its
 * database. Throws ETCD_PROGRAMS_MISSING.
 */
export async function findEtcdPrograms(
  places: EtcdPlaces,
  clusterVersion?: Version,
): Promise<EtcdPrograms> {
  const [etcd, etcdutl] = await Promise.all([
    find("etcd", places, clusterVersion),
    find("etcdutl", places, clusterVersion),
  ]);
  if (etcd.path !== undefined && etcdutl.path !== undefined) {
    return { etcd: etcd.path, etcdutl: etcdutl.path };
  }
  const missing = [
    ...(etcd.path === undefined ? ["etcd"] : []),
    ...(etcdutl.path === undefined ? ["etcdutl"] : []),
  ].join(" and ");
  const wanted = clusterVersion === undefined ? "" : ` of ${minorOf(clusterVersion)} or newer`;
  const seen = [...etcd.unfit, ...etcdutl.unfit].join(", ") || "nothing";
  throw new UpgradeError("ETCD_PROGRAMS_MISSING", {
    values: { missing: `${missing}${wanted}`, looked: placesText(places), seen },
  });
}

interface Found {
  readonly path: string | undefined;
  /** Programs that cannot be used, with the reason. */
  readonly unfit: readonly string[];
}

async function find(
  name: keyof EtcdPrograms,
  places: EtcdPlaces,
  clusterVersion: Version | undefined,
): Promise<Found> {
  const unfit: string[] = [];
  for (const path of await candidates(name, places)) {
    if (!(await isProgram(path))) continue;
    const version = await versionOf(name, path);
    if (version !== undefined && isNewEnough(version, clusterVersion)) return { path, unfit };
    unfit.push(`${path} (${version ?? "not usable"})`);
  }
  return { path: undefined, unfit };
}

function isNewEnough(version: Version, clusterVersion: Version | undefined): boolean {
  return clusterVersion === undefined || minorDistance(clusterVersion, version) >= 0;
}

async function candidates(
  name: keyof EtcdPrograms,
  places: EtcdPlaces,
): Promise<readonly string[]> {
  const explicit = places.explicit[name];
  if (explicit !== undefined) return [explicit];
  return [
    ...places.searchPath.map((folder) => join(folder, name)),
    ...(await cached(name, places)),
  ];
}

/** Newest first. */
async function cached(
  name: string,
  { cacheFolder, platform, arch }: EtcdPlaces,
): Promise<readonly string[]> {
  const names = await readdir(join(cacheFolder, name)).catch((): string[] => []);
  return names
    .flatMap((each) => parseVersion(each) ?? [])
    .toSorted((left, right) => compareVersions(right, left))
    .map((version) => join(cacheFolder, name, version, `${platform}-${arch}`, name));
}

async function versionOf(name: keyof EtcdPrograms, path: string): Promise<Version | undefined> {
  const { argument, pattern } = questions[name];
  const { stdout } = await runChild(
    { path, arguments: [argument], environment: {} },
    { deadlineMs: versionTimeoutMs },
  );
  return parseVersion(pattern.exec(stdout)?.[1] ?? "");
}

function placesText({ explicit, cacheFolder }: EtcdPlaces): string {
  const given = [explicit.etcd, explicit.etcdutl].filter((path) => path !== undefined);
  return given.length === 0
    ? `PATH and ${cacheFolder}`
    : [...given, `PATH and ${cacheFolder}`].join(", ");
}
