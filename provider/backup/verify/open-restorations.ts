import { dirname, join } from "node:path";
import { readdir } from "node:fs/promises";
import type { Clock } from "../../ports";
import type { Environment } from "../../adapters/system/environment";
import {
  makeTemporaryDirectory,
  withTemporaryDirectory,
} from "../../adapters/system/temporary-directory";
import {
  compareVersions,
  minorDistance,
  minorOf,
  parseVersion,
  type Version,
} from "../../model/version";
import { UpgradeError } from "../../errors/upgrade-error";
import { isExecutable, runChild } from "../../adapters/system/run-child";
import type { Restorations } from "../ports";
import type { EtcdBinaries } from "./restore-snapshot";

interface RestorePorts {
  readonly clock: Clock;
  readonly environment: () => Environment;
}

/** Restores snapshots with the locally installed etcd and etcdutl. */
export function openRestorations({ clock, environment }: RestorePorts): Restorations {
  return {
    assertReady: async () => {
      await findEtcdBinaries(searchPathsOf(environment()));
    },
    restore: async (task) => {
      const { restoreSnapshot } = await import("./restore-snapshot.js");
      const binaries = await findEtcdBinaries(searchPathsOf(environment()), task.etcdVersion);
      // The data goes next to the snapshot, where there should be room for it. Socket paths must be short.
      const data = makeTemporaryDirectory(dirname(task.path));
      try {
        return await withTemporaryDirectory((sockets) =>
          restoreSnapshot(binaries, task, {
            directories: { data: data.path, sockets: sockets.path },
            clock,
          }),
        );
      } finally {
        data.remove();
      }
    },
  };
}

function searchPathsOf({
  etcd,
  etcdutl,
  searchPath,
  cacheDirectory,
}: Environment): EtcdSearchPaths {
  return {
    explicit: { etcd, etcdutl },
    searchPath,
    cacheDirectory,
    platform: process.platform,
    arch: process.arch,
  };
}

export interface EtcdSearchPaths {
  /** Paths set by the user. Such a binary is not searched for elsewhere. */
  readonly explicit: { readonly etcd: string | undefined; readonly etcdutl: string | undefined };
  /** The directories of PATH, in order. */
  readonly searchPath: readonly string[];
  /** Contains `<binary>/<version>/<platform>-<arch>/<binary>`. */
  readonly cacheDirectory: string;
  /** As Node.js names them: `linux`, `darwin`; `x64`, `arm64`. */
  readonly platform: string;
  readonly arch: string;
}

/** How each binary prints its version (etcd v3.6.8 server/etcdmain/config.go, etcdutl/etcdutl/version_command.go). */
const versionCommands = {
  etcd: { argument: "--version", pattern: /^etcd Version: (\S+)/m },
  etcdutl: { argument: "version", pattern: /^etcdutl version: (\S+)/m },
} as const;

const versionTimeoutMs = 10_000;

/**
 * Finds the first etcd and etcdutl of the cluster's minor version or newer, because older ones may not support its
 * database. Throws ETCD_PROGRAMS_MISSING.
 */
export async function findEtcdBinaries(
  paths: EtcdSearchPaths,
  clusterVersion?: Version,
): Promise<EtcdBinaries> {
  const [etcd, etcdutl] = await Promise.all([
    find("etcd", paths, clusterVersion),
    find("etcdutl", paths, clusterVersion),
  ]);
  if (etcd.path !== undefined && etcdutl.path !== undefined) {
    return { etcd: etcd.path, etcdutl: etcdutl.path };
  }
  const missing = [
    ...(etcd.path === undefined ? ["etcd"] : []),
    ...(etcdutl.path === undefined ? ["etcdutl"] : []),
  ].join(" and ");
  const wanted = clusterVersion === undefined ? "" : ` ${minorOf(clusterVersion)} or newer`;
  const seen = [...etcd.rejected, ...etcdutl.rejected].join(", ") || "nothing";
  throw new UpgradeError("ETCD_PROGRAMS_MISSING", {
    values: { missing: `${missing}${wanted}`, looked: describeSearchPaths(paths), seen },
  });
}

interface Found {
  readonly path: string | undefined;
  /** Binaries that cannot be used, with the reason. */
  readonly rejected: readonly string[];
}

async function find(
  name: keyof EtcdBinaries,
  paths: EtcdSearchPaths,
  clusterVersion: Version | undefined,
): Promise<Found> {
  const rejected: string[] = [];
  for (const path of await candidates(name, paths)) {
    if (!(await isExecutable(path))) continue;
    const version = await versionOf(name, path);
    if (version !== undefined && isNewEnough(version, clusterVersion)) return { path, rejected };
    rejected.push(`${path} (${version ?? "not usable"})`);
  }
  return { path: undefined, rejected };
}

function isNewEnough(version: Version, clusterVersion: Version | undefined): boolean {
  return clusterVersion === undefined || minorDistance(clusterVersion, version) >= 0;
}

async function candidates(
  name: keyof EtcdBinaries,
  paths: EtcdSearchPaths,
): Promise<readonly string[]> {
  const explicit = paths.explicit[name];
  if (explicit !== undefined) return [explicit];
  const { searchPath, cacheDirectory, platform, arch } = paths;
  const names = await readdir(join(cacheDirectory, name)).catch((): string[] => []);
  const newestFirst = names
    .flatMap((each) => parseVersion(each) ?? [])
    .toSorted((left, right) => compareVersions(right, left));
  const cached = newestFirst.map((version) =>
    join(cacheDirectory, name, version, `${platform}-${arch}`),
  );
  return [...searchPath, ...cached].map((directory) => join(directory, name));
}

async function versionOf(name: keyof EtcdBinaries, path: string): Promise<Version | undefined> {
  const { argument, pattern } = versionCommands[name];
  const { stdout } = await runChild(
    { path, arguments: [argument], environment: {} },
    { deadlineMs: versionTimeoutMs },
  );
  return parseVersion(pattern.exec(stdout)?.[1] ?? "");
}

function describeSearchPaths({ explicit, cacheDirectory }: EtcdSearchPaths): string {
  const given = [explicit.etcd, explicit.etcdutl].filter((path) => path !== undefined);
  return [...given, `PATH and ${cacheDirectory}`].join(", ");
}
