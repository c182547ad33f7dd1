import { chmod, mkdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf } from "../../errors/message-of";
import { hasCode, withValues } from "../../errors/upgrade-error";
import { isAllowed } from "../../adapters/system/http";
import { highestVersion, minorOf, type Version } from "../../model/version";
import { withFileError } from "../../ports/file-error";
import { downloadChecked } from "../../adapters/system/download";
import { partialFilePath, removeAbandonedPartials } from "../../adapters/system/files";
import {
  defectOf,
  findTalosctl,
  namesOfTalosctl,
  type FoundTalosctl,
  type TalosctlLocations,
  type TalosctlRequest,
} from "../../adapters/talosctl/find-talosctl";
import { readVersion } from "../../adapters/talosctl/talosctl";

// github.com redirects to a storage service that is slow to send the first byte.
const responseTimeoutMs = 15_000;
const idleTimeoutMs = 30_000;

/**
 * Returns the best local talosctl for the cluster, or downloads the official release, verifies its SHA-256 and caches
 * it. Throws TALOSCTL_MISSING and TALOSCTL_TOO_OLD, with the reason if a download failed.
 */
export async function getTalosctl(
  request: TalosctlRequest,
  locations: TalosctlLocations,
  log: (line: string) => void,
): Promise<FoundTalosctl> {
  try {
    return await findTalosctl(request, locations);
  } catch (error) {
    const wanted = versionToDownload(request);
    const version = wanted && (defectOf(wanted, request)?.replacement ?? wanted);
    const { explicit, releases } = locations;
    const mayDownload = explicit === undefined && releases !== undefined && version !== undefined;
    if (!mayDownload || !hasCode(error, "TALOSCTL_MISSING", "TALOSCTL_TOO_OLD")) throw error;
    try {
      return await download({ version, releases, locations, log });
    } catch (reason) {
      const values = { download: `talosctl v${version}`, failed: messageOf(reason) };
      throw withValues(error, values, reason);
    }
  }
}

/** The target version, unless a node runs a newer minor, which an older client does not support. */
function versionToDownload({ target, running }: TalosctlRequest): Version | undefined {
  const newest = highestVersion([...running, ...(target ? [target] : [])]);
  if (newest === undefined || target === undefined) return newest;
  return minorOf(target) === minorOf(newest) ? target : newest;
}

interface Download {
  readonly version: Version;
  readonly releases: string;
  readonly locations: TalosctlLocations;
  readonly log: (line: string) => void;
}

async function download({ version, releases, locations, log }: Download): Promise<FoundTalosctl> {
  const { cacheDirectory, platform, arch, environment } = locations;
  const release = `${releases}/v${version}`;
  if (!URL.canParse(release)) throw new Error(`${releases} is neither a URL nor an absolute path`);
  const url = new URL(release);
  if (url.protocol !== "file:" && !isAllowed(url, {}))
    throw new Error(`${url.host} would be contacted over plain HTTP`);
  const { own, released } = namesOfTalosctl(locations);
  const path = join(cacheDirectory, "talosctl", version, `${platform}-${arch}`, own);
  const partialPath = partialFilePath(path);
  log(`Downloading talosctl ${version} from ${url.host || releases} (about 100 MB).`);
  try {
    await withFileError("write", path, () => mkdir(dirname(path), { recursive: true }));
    const published = { url: `${release}/${released}`, checksums: `${release}/sha256sum.txt` };
    await downloadChecked(published, partialPath, {
      responseTimeoutMs,
      idleTimeoutMs,
      unreachable: new Set(),
      variables: environment,
    });
    await chmod(partialPath, 0o755);
    await rename(partialPath, path);
    await removeAbandonedPartials(path);
    // After the rename, because Windows executes only files with the right extension.
    const found = await readVersion(path, environment);
    if (found === version) return { path, version };
    await rm(path);
    throw new Error(`${published.url} is talosctl ${found}`);
  } catch (error) {
    await rm(partialPath, { force: true });
    throw new Error(messageOf(error), { cause: error });
  }
}
