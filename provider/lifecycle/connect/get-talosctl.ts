import { chmod, mkdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { UpgradeError } from "../../errors/upgrade-error";
import { isAllowed } from "../../adapters/image-factory/http";
import { highestVersion, minorOf, type Version } from "../../model/version";
import { withFileError } from "../../ports/file-error";
import { downloadChecked } from "../../adapters/system/download";
import { halfWrittenPath, removeAbandonedHalves } from "../../adapters/system/files";
import {
  defectOf,
  findTalosctl,
  namesOfTalosctl,
  type FoundTalosctl,
  type TalosctlPlaces,
  type TalosctlRequest,
} from "../../adapters/talosctl/find-talosctl";
import { readVersion } from "../../adapters/talosctl/talosctl";

// github.com redirects to a store that takes a moment for the first byte.
const answerMs = 15_000;
const silenceMs = 30_000;

/**
 * The best talosctl of this machine for the cluster, else the official release, checked by its SHA-256 and kept in
 * the cache. Throws TALOSCTL_MISSING and TALOSCTL_TOO_OLD, with the reason where a download failed.
 */
export async function getTalosctl(
  request: TalosctlRequest,
  places: TalosctlPlaces,
  tell: (line: string) => void,
): Promise<FoundTalosctl> {
  try {
    return await findTalosctl(request, places);
  } catch (error) {
    const wanted = versionToDownload(request);
    const version = wanted && (defectOf(wanted, request)?.replacement ?? wanted);
    const { explicit, releases } = places;
    const mayDownload = explicit === undefined && releases !== undefined && version !== undefined;
    if (!mayDownload || !isLacking(error)) throw error;
    try {
      return await download({ version, releases, places, tell });
    } catch (reason) {
      const values = {
        ...error.values,
        download: `talosctl v${version}`,
        failed: messageOf(reason),
      };
      throw new UpgradeError(error.code, { values, cause: reason });
    }
  }
}

function isLacking(error: unknown): error is UpgradeError {
  return (
    error instanceof UpgradeError &&
    (error.code === "TALOSCTL_MISSING" || error.code === "TALOSCTL_TOO_OLD")
  );
}

/** The target's own, unless a node runs a newer minor, which an older client does not know. */
function versionToDownload({ target, running }: TalosctlRequest): Version | undefined {
  const newest = highestVersion([...running, ...(target ? [target] : [])]);
  if (newest === undefined || target === undefined) return newest;
  return minorOf(target) === minorOf(newest) ? target : newest;
}

interface Download {
  readonly version: Version;
  readonly releases: string;
  readonly places: TalosctlPlaces;
  readonly tell: (line: string) => void;
}

async function download({ version, releases, places, tell }: Download): Promise<FoundTalosctl> {
  const { cacheFolder, platform, arch, environment } = places;
  const release = `${releases}/v${version}`;
  if (!URL.canParse(release)) throw new Error(`${releases} is no address and no absolute path`);
  const url = new URL(release);
  if (url.protocol !== "file:" && !isAllowed(url, {}))
    throw new Error(`${url.host} would be asked over plain HTTP`);
  const { own, released } = namesOfTalosctl(places);
  const path = join(cacheFolder, "talosctl", version, `${platform}-${arch}`, own);
  const half = halfWrittenPath(path);
  tell(`Downloading talosctl ${version} from ${url.host || releases} (about 100 MB).`);
  try {
    await withFileError("write", path, () => mkdir(dirname(path), { recursive: true }));
    const published = { url: `${release}/${released}`, checksums: `${release}/sha256sum.txt` };
    await downloadChecked(published, half, {
      answerMs,
      silenceMs,
      unreachable: new Set(),
      variables: environment,
    });
    await chmod(half, 0o755);
    await rename(half, path);
    await removeAbandonedHalves(path);
    // Only now: Windows starts nothing that has another ending.
    const found = await readVersion(path, environment);
    if (found === version) return { path, version };
    await rm(path);
    throw new Error(`${published.url} is talosctl ${found}`);
  } catch (error) {
    await rm(half, { force: true });
    throw new Error(messageOf(error), { cause: error });
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
