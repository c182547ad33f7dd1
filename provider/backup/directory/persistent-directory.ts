import { basename, dirname, join, relative, sep } from "node:path";
import type { Request } from "../../model/request";
import type { Dependencies } from "../../lifecycle/dependencies";
import type { Files, Reporter } from "../../ports";
import { mistakesError } from "../../inputs/validation-error";
import { liesInCheckout } from "./validate-directory";

type Requested = Pick<Request, "backupDirectory" | "backupKeeping">;
type Machine = Pick<Dependencies, "missingMount" | "readMounts" | "placeOf" | "inputContext">;

const remedy =
  "Set backup.directory to a folder on a disk or volume that stays, or add a bucket to backup.stores";

const onRunner: Doubt = {
  isCertain: true,
  reason: "lies on the same disk as the program, which goes with the runner of Pulumi Deployments",
};

const inCheckout: Doubt = {
  isCertain: false,
  reason: "lies in the folder of a CI job, which the next job may clean",
};

/** Warns in a preview of backups that would not last. Run elsewhere, the same `pulumi up` may be fine. */
export async function tellLastingBackup(
  request: Requested,
  machine: Machine,
  reporter: Pick<Reporter, "warn">,
): Promise<void> {
  const { doubts, isLost } = await judgePlaces(request, machine);
  const outcome = isLost ? " pulumi up from here is refused before it changes anything." : "";
  for (const { directory, doubt } of doubts) {
    const what = doubt.isCertain ? "A backup would be lost" : "A backup may be lost";
    reporter.warn(`${what}: ${directory} ${doubt.reason}.${outcome} ${remedy}.`);
  }
}

/** Refuses a run whose backups would all be lost afterwards. Throws INPUTS_WRONG. */
export async function requireLastingBackup(request: Requested, machine: Machine): Promise<void> {
  const { doubts, isLost } = await judgePlaces(request, machine);
  if (!isLost) return;
  const property = request.backupKeeping.stores.length === 0 ? "backup.directory" : "backup.stores";
  const told = doubts.map(({ directory, doubt }) => `${directory} ${doubt.reason}`).join("; ");
  const reason = `is no place that keeps a backup: ${told}. ${remedy}`;
  throw mistakesError([{ property, reason }]);
}

interface Judged {
  readonly doubts: readonly { readonly directory: string; readonly doubt: Doubt }[];
  /** Whether every place would certainly lose the backup. */
  readonly isLost: boolean;
}

async function judgePlaces(
  { backupDirectory, backupKeeping: { stores } }: Requested,
  { missingMount, readMounts, placeOf, inputContext }: Machine,
): Promise<Judged> {
  const context = inputContext();
  const isInPod = (context.environment["KUBERNETES_SERVICE_HOST"] ?? "") !== "";
  const machine = { mountinfo: (await readMounts?.()) ?? "", isInPod };
  // The runner's container has the program on a mount of its disk, which looks permanent.
  const runnersDisk =
    context.environment["PULUMI_CI_SYSTEM"] === "Pulumi Deployments"
      ? mountOf(context.programDirectory, machine.mountinfo)?.point
      : undefined;
  const folders = stores.flatMap((store) => (store.kind === "folder" ? [store.directory] : []));
  const doubts: { directory: string; doubt: Doubt }[] = [];
  for (const directory of stores.length === 0 ? [backupDirectory] : folders) {
    const place = (await realPlaceOf(directory, placeOf)).path;
    const missing = await missingMount(directory);
    const doubt =
      (missing === undefined ? undefined : lost(`would lie on the system's disk: ${missing}`)) ??
      doubtAboutMount(place, machine) ??
      (runnersDisk !== undefined && mountOf(place, machine.mountinfo)?.point === runnersDisk
        ? onRunner
        : undefined) ??
      (liesInCheckout(directory, context) ? inCheckout : undefined);
    if (doubt !== undefined) doubts.push({ directory, doubt });
  }
  const places = Math.max(1, stores.length);
  const isLost = doubts.filter(({ doubt }) => doubt.isCertain).length === places;
  return { doubts, isLost };
}

/** Why files in a folder may not outlive the run. */
interface Doubt {
  /** Whether they are lost for certain. */
  readonly isCertain: boolean;
  /** Follows the folder's path in a sentence. */
  readonly reason: string;
}

/**
 * Judges a folder by its mount; undefined if files there last, as on a disk, a persistent volume or a network folder.
 * `path` is absolute, without symbolic links.
 */
function doubtAboutMount(
  path: string,
  { mountinfo, isInPod }: { readonly mountinfo: string; readonly isInPod: boolean },
): Doubt | undefined {
  const mount = mountOf(path, mountinfo);
  if (mount === undefined) return undefined;
  const { root, point, type } = mount;
  // Some runtimes give a container a file system of its own instead of a layer.
  if (point === "/" && (isInPod || isLayer(mount))) {
    return lost("lies in the container's own layer, which goes with the container");
  }
  if (type === "tmpfs" || type === "ramfs") {
    return lost(`is in memory only (${type} at ${point})`);
  }
  if (root.includes("/volumes/kubernetes.io~empty-dir/")) {
    return lost(`lies in an emptyDir volume (${point}), which goes with this pod`);
  }
  if (/\/volumes\/[0-9a-f]{64}\/_data(?:\/|$)/.test(root)) {
    return unsure(`lies in a volume without a name (${point}), which docker run --rm removes`);
  }
  if (type === "overlay" || type === "fuse.fuse-overlayfs") {
    return unsure(`lies on an overlay (${point}), which a restart may clear`);
  }
  return undefined;
}

/** Whether containerd, docker, podman or CRI-O made the mount, judged by where they keep what a container writes. */
function isLayer({ type, options }: Mount): boolean {
  if (type === "fuse.fuse-overlayfs") return true;
  return (
    type === "overlay" &&
    /(?:^|,)upperdir=[^,]*(?:\/snapshots\/\d+\/fs|\/overlay2?\/[^/,]+\/diff)(?:,|$)/.test(options)
  );
}

function lost(reason: string): Doubt {
  return { isCertain: true, reason };
}

function unsure(reason: string): Doubt {
  return { isCertain: false, reason };
}

/** A line of /proc/self/mountinfo (Linux: Documentation/filesystems/proc.rst, 3.5). */
interface Mount {
  /** The folder of the file system that is mounted here. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly options: string;
}

/** The innermost mount above a path. Of several at one point, the last covers the others. */
function mountOf(path: string, mountinfo: string): Mount | undefined {
  let found: Mount | undefined;
  for (const line of mountinfo.split("\n")) {
    const mount = parseMount(line);
    if (mount === undefined || !isBelow(path, mount.point)) continue;
    if (found === undefined || mount.point.length >= found.point.length) found = mount;
  }
  return found;
}

function parseMount(line: string): Mount | undefined {
  const [place = "", system = ""] = line.split(" - ");
  const [, , , root, point] = place.split(" ");
  const [type, , options = ""] = system.split(" ");
  if (root === undefined || point === undefined || type === undefined) return undefined;
  return { root: unescape(root), point: unescape(point), type, options };
}

/** Blanks and the like are written as octal numbers. */
function unescape(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}

function isBelow(path: string, folder: string): boolean {
  return folder === "/" || path === folder || path.startsWith(`${folder}/`);
}

/** Where systems mount disks and network folders, each in a folder of its own (Linux: hier(7)). */
const mountFolders = ["/mnt", "/media", "/run/media", "/Volumes"];

interface MountedMachine {
  readonly files: Pick<Files, "readText" | "list">;
  /** The text of /proc/self/mountinfo; undefined on other systems. */
  readonly readMounts: () => Promise<string | undefined>;
  readonly placeOf: (path: string) => Promise<{ readonly path: string }>;
}

/**
 * Why a folder would end up on the system's disk because its own disk is not mounted; undefined if all is well. A
 * folder that exists or has files is fine, unless /etc/fstab has a mount for it.
 */
export async function missingMount(
  directory: string,
  { files, readMounts, placeOf }: MountedMachine,
): Promise<string | undefined> {
  const existing = await realPlaceOf(directory, placeOf);
  const path = join(existing.path, existing.rest);
  // Read only now, because looking at a folder may mount it.
  const point = mountOf(path, (await readMounts()) ?? "")?.point;
  const isUnmounted = (folder: string): boolean => point !== undefined && !isBelow(point, folder);
  const planned = pointsIn((await files.readText("/etc/fstab").catch(() => undefined)) ?? "");
  const due = planned.find((each) => isBelow(path, each) && isUnmounted(each));
  if (due !== undefined) return `nothing is mounted at ${due}`;
  if (existing.path === "/" && path !== "/") {
    return `there is no folder ${firstBelow("/", path)}: mount or make it first`;
  }
  const above = mountFolders.find((each) => path !== each && isBelow(path, each));
  if (above === undefined) return undefined;
  const own = firstBelow(above, path);
  const isMissing = existing.path === above;
  const isEmpty = path === own ? (await files.list(path)).length === 0 : existing.path !== path;
  return isMissing || (isUnmounted(above) && isEmpty) ? `nothing is mounted at ${own}` : undefined;
}

/** The real path of the nearest folder that exists, and the rest of the path. */
async function realPlaceOf(
  directory: string,
  placeOf: MountedMachine["placeOf"],
): Promise<{ readonly path: string; readonly rest: string }> {
  try {
    return { path: (await placeOf(directory)).path, rest: "" };
  } catch {
    const parent = dirname(directory);
    if (parent === directory) return { path: directory, rest: "" };
    const { path, rest } = await realPlaceOf(parent, placeOf);
    return { path, rest: join(rest, basename(directory)) };
  }
}

/** Mount points in /etc/fstab, except the root. */
function pointsIn(fstab: string): string[] {
  return fstab
    .split("\n")
    .filter((line) => !line.trimStart().startsWith("#"))
    .map((line) => unescape(line.trim().split(/\s+/)[1] ?? ""))
    .filter((point) => /^\/./.test(point));
}

function firstBelow(folder: string, path: string): string {
  return join(folder, relative(folder, path).split(sep)[0] ?? "");
}
