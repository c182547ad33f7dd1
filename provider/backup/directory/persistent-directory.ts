import { storesOf } from "../../model/backup-settings";
import { basename, dirname, join, relative, sep } from "node:path";
import { reasonOf, UpgradeError } from "../../errors/upgrade-error";
import { type Finding, hasClusterChanges, type Plan } from "../../model/plan";
import type { Request } from "../../model/request";
import type { Files, Reporter } from "../../ports";
import { succeeds } from "../../ports/waiting";
import { invalidInputsError } from "../../inputs/validation-error";
import {
  type InputContext,
  isInCi,
  isInCiWorkspace,
  isInPod,
  jobVariableOf,
} from "../../inputs/backup-directory";

type Requested = Pick<Request, "backupDirectory" | "backupStorage">;

/** What the checks read from this machine. */
export interface Machine extends Pick<MountedMachine, "resolveFile"> {
  readonly inputContext: () => InputContext;
  readonly assertCanHoldBackups: (directory: string) => Promise<void>;
  readonly readMounts: (() => Promise<string | undefined>) | undefined;
  readonly missingMount: (directory: string) => Promise<string | undefined>;
}

const remedy =
  "Set backup.directory to a directory on a persistent disk or volume, or add a bucket to backup.stores";

const onRunner: LossRisk = {
  isCertain: true,
  reason: "is on the same disk as the program, which is deleted with the Pulumi Deployments runner",
};

const inCheckout: LossRisk = {
  isCertain: false,
  reason: "is in the workspace of a CI job, which the next job may clean",
};

/** A job that only previews often runs without the volume that the job for `pulumi up` mounts. */
function isJob(context: InputContext): boolean {
  return isInCi(context) || isInPod(context);
}

/**
 * For `check`, which does not know whether an update follows. Throws BACKUP_FOLDER_UNWRITABLE, except in a job: there the
 * preview warns, and the run refuses.
 */
export async function checkBackupDirectory(request: Requested, machine: Machine): Promise<void> {
  if (!isJob(machine.inputContext())) await machine.assertCanHoldBackups(request.backupDirectory);
}

/** Why a job could not write to the backup directory, as a sentence. */
async function unwritableInJob(request: Requested, machine: Machine): Promise<string | undefined> {
  if (!isJob(machine.inputContext())) return undefined;
  try {
    await machine.assertCanHoldBackups(request.backupDirectory);
    return undefined;
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    return `The backup directory is not writable: ${reasonOf(error)}.`;
  }
}

const failsHere = "On this machine, pulumi up fails before it changes anything.";

/**
 * For `plan`: a finding if this job could not keep the backup that the plan needs. It is a blocker if no location is set.
 * One that is set may be mounted only in the job for `pulumi up`.
 */
export async function checkJobBackup(
  request: Requested,
  plan: Plan,
  machine: Machine,
): Promise<readonly Finding[]> {
  if (!hasClusterChanges(plan) || !isJob(machine.inputContext())) return [];
  const { risks, isLost } = await assessLocations(request, machine);
  const problem = isLost
    ? `A backup would be lost: ${describeRisks(risks)}.`
    : await unwritableInJob(request, machine);
  if (problem === undefined) return [];
  return [
    {
      code: "backup-location-needed",
      severity: isLost && request.backupStorage.isDefaultLocation ? "blocker" : "warning",
      message: `${problem} ${failsHere}`,
      remedy: `${remedy}.`,
    },
  ];
}

/** Warns in a preview about ephemeral backup locations. It does not throw, because `pulumi up` may run elsewhere. */
export async function warnIfBackupEphemeral(
  request: Requested,
  machine: Machine,
  reporter: Pick<Reporter, "warn">,
): Promise<void> {
  const { risks, isLost } = await assessLocations(request, machine);
  const outcome = isLost ? ` ${failsHere}` : "";
  for (const { directory, risk } of risks) {
    const what = risk.isCertain ? "A backup would be lost" : "A backup may be lost";
    reporter.warn(`${what}: ${directory} ${risk.reason}.${outcome} ${remedy}.`);
  }
  const unwritable = isLost ? undefined : await unwritableInJob(request, machine);
  if (unwritable !== undefined) reporter.warn(`${unwritable} ${failsHere} ${remedy}.`);
}

/** Throws INPUTS_WRONG if every backup location is ephemeral, and in a job BACKUP_FOLDER_UNWRITABLE. */
export async function requirePersistentBackup(request: Requested, machine: Machine): Promise<void> {
  const { risks, isLost } = await assessLocations(request, machine);
  if (!isLost) {
    if (isJob(machine.inputContext())) await machine.assertCanHoldBackups(request.backupDirectory);
    return;
  }
  const property = request.backupStorage.stores.length === 0 ? "backup.directory" : "backup.stores";
  const reason = `is not persistent storage: ${describeRisks(risks)}. ${remedy}`;
  throw invalidInputsError([{ property, reason }]);
}

function describeRisks(risks: Assessment["risks"]): string {
  return risks.map(({ directory, risk }) => `${directory} ${risk.reason}`).join("; ");
}

interface Assessment {
  readonly risks: readonly { readonly directory: string; readonly risk: LossRisk }[];
  /** Whether every location is certain to lose the backup. */
  readonly isLost: boolean;
}

async function assessLocations(
  { backupDirectory, backupStorage: { stores, isDefaultLocation } }: Requested,
  { missingMount, readMounts, resolveFile, inputContext }: Machine,
): Promise<Assessment> {
  const context = inputContext();
  const machine = { mountinfo: (await readMounts?.()) ?? "", isInPod: isInPod(context) };
  // The runner mounts the program from its own disk, so the mount looks persistent.
  const runnersDisk =
    context.environment["PULUMI_CI_SYSTEM"] === "Pulumi Deployments"
      ? mountOf(context.programDirectory, machine.mountinfo)?.point
      : undefined;
  const directories = stores.flatMap((store) => (store.kind === "folder" ? [store.directory] : []));
  const risks: { directory: string; risk: LossRisk }[] = [];
  for (const directory of stores.length === 0 ? [backupDirectory] : directories) {
    const path = (await resolveExisting(directory, resolveFile)).path;
    const missing = await missingMount(directory);
    const risk =
      (isDefaultLocation ? defaultLocationRisk(context, path, machine) : undefined) ??
      (missing === undefined ? undefined : lost(`would be on the system disk: ${missing}`)) ??
      mountRisk(path, machine) ??
      (runnersDisk !== undefined && mountOf(path, machine.mountinfo)?.point === runnersDisk
        ? onRunner
        : undefined) ??
      (isInCiWorkspace(directory, context) ? inCheckout : undefined);
    if (risk !== undefined) risks.push({ directory, risk });
  }
  const locations = Math.max(1, stores.length);
  const isLost = risks.filter(({ risk }) => risk.isCertain).length === locations;
  return { risks, isLost };
}

/**
 * The default directory is in the user's home, which a CI job loses. So does a pod, unless that is on a persistent
 * volume. `mountRisk` recognizes the other volumes, but not in Kata Containers and gVisor, where all look the same.
 */
function defaultLocationRisk(
  context: InputContext,
  path: string,
  machine: Mounts,
): LossRisk | undefined {
  const variable = jobVariableOf(context);
  if (variable !== undefined)
    return lost(`is the default directory, which a CI job does not keep (${variable} is set)`);
  const type = mountOf(path, machine.mountinfo)?.type ?? "";
  if (machine.isInPod && ["virtiofs", "9p", "overlay"].includes(type))
    return lost("is the default directory, which is deleted with this pod");
  // Nobody has chosen this directory, so a doubt refuses it. Naming it in backup.directory accepts the risk.
  const risk = mountRisk(path, machine);
  return risk && lost(risk.reason);
}

/** Whether a file that this process creates in one of the user's directories would outlive it. */
export async function isUserDirectoryKept(directory: string, machine: Machine): Promise<boolean> {
  if (isJob(machine.inputContext())) return false;
  const { path } = await resolveExisting(directory, machine.resolveFile);
  const mountinfo = (await machine.readMounts?.()) ?? "";
  if (mountRisk(path, { mountinfo, isInPod: false }) !== undefined) return false;
  return succeeds(machine.assertCanHoldBackups(directory));
}

/** Whether backups are stored in a directory. The default one does not count where the run would refuse it. */
export async function usesDirectoryStore(request: Requested, machine: Machine): Promise<boolean> {
  const { stores, isDefaultLocation } = request.backupStorage;
  if (isDefaultLocation) return !(await assessLocations(request, machine)).isLost;
  return stores.length === 0 || stores.some(({ kind }) => kind === "folder");
}

/** File systems on a machine's own disks. */
const localTypes = /^(?:ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|ecryptfs)$/;

/**
 * Whether every backup is stored on a disk of this machine. A pod's volume may be anywhere. Without the list of mounts,
 * that is known only of the default directory.
 */
export async function isStoredOnlyLocally(
  { backupDirectory: directory, backupStorage: storage }: Requested,
  machine: Machine,
): Promise<boolean> {
  if (isInPod(machine.inputContext())) return false;
  const mountinfo = (await machine.readMounts?.()) ?? "";
  for (const store of storesOf({ directory, storage })) {
    if (store.kind !== "folder") return false;
    const { path } = await resolveExisting(store.directory, machine.resolveFile);
    const type = mountOf(path, mountinfo)?.type;
    if (type === undefined ? !storage.isDefaultLocation : !localTypes.test(type)) return false;
  }
  return true;
}

interface Mounts {
  /** The text of /proc/self/mountinfo. */
  readonly mountinfo: string;
  readonly isInPod: boolean;
}

/** Why files in a directory may not outlive the run. */
interface LossRisk {
  /** Whether the loss is certain. */
  readonly isCertain: boolean;
  /** A predicate that follows the directory's path in a sentence. */
  readonly reason: string;
}

/**
 * Assesses a directory by its mount. Returns undefined for persistent storage, such as a disk, a persistent volume or
 * a network file system. `path` is absolute, with symbolic links resolved.
 */
function mountRisk(path: string, { mountinfo, isInPod }: Mounts): LossRisk | undefined {
  const mount = mountOf(path, mountinfo);
  if (mount === undefined) return undefined;
  const { root, point, type } = mount;
  // Some runtimes give a container its own file system instead of an overlay.
  if (point === "/" && (isInPod || isLayer(mount))) {
    return lost("is in the container's writable layer, which is deleted with the container");
  }
  if (type === "tmpfs" || type === "ramfs") {
    return lost(`is in memory only (${type} at ${point})`);
  }
  if (root.includes("/volumes/kubernetes.io~empty-dir/")) {
    return lost(`is in an emptyDir volume (${point}), which is deleted with this pod`);
  }
  if (/\/volumes\/[0-9a-f]{64}\/_data(?:\/|$)/.test(root)) {
    return maybeLost(`is in an anonymous volume (${point}), which docker run --rm removes`);
  }
  if (type === "overlay" || type === "fuse.fuse-overlayfs") {
    return maybeLost(`is on an overlay file system (${point}), which a restart may clear`);
  }
  return undefined;
}

/** Recognizes the writable layer of containerd, Docker, Podman or CRI-O by the path of its upper directory. */
function isLayer({ type, options }: Mount): boolean {
  if (type === "fuse.fuse-overlayfs") return true;
  return (
    type === "overlay" &&
    /(?:^|,)upperdir=[^,]*(?:\/snapshots\/\d+\/fs|\/overlay2?\/[^/,]+\/diff)(?:,|$)/.test(options)
  );
}

function lost(reason: string): LossRisk {
  return { isCertain: true, reason };
}

function maybeLost(reason: string): LossRisk {
  return { isCertain: false, reason };
}

/** A line of /proc/self/mountinfo (Linux: Documentation/filesystems/proc.rst, 3.5). */
interface Mount {
  /** The directory of the file system that is mounted here. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly options: string;
}

/** The innermost mount that contains a path. Of several at one mount point, the last one hides the others. */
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
  const [mountFields = "", system = ""] = line.split(" - ");
  const [, , , root, point] = mountFields.split(" ");
  const [type, , options = ""] = system.split(" ");
  if (root === undefined || point === undefined || type === undefined) return undefined;
  return { root: unescape(root), point: unescape(point), type, options };
}

/** Spaces and similar characters are escaped in octal. */
function unescape(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}

function isBelow(path: string, parent: string): boolean {
  return parent === "/" || path === parent || path.startsWith(`${parent}/`);
}

/** Conventional parent directories of mount points (Linux: hier(7)). */
const mountParents = ["/mnt", "/media", "/run/media", "/Volumes"];

interface MountedMachine {
  readonly files: Pick<Files, "readText" | "list">;
  /** The text of /proc/self/mountinfo; undefined on other systems. */
  readonly readMounts: () => Promise<string | undefined>;
  readonly resolveFile: (path: string) => Promise<{ readonly path: string }>;
}

/**
 * Detects a directory that would end up on the system disk because its own disk is not mounted, and returns the reason.
 * A directory that exists or has files is accepted, unless /etc/fstab lists a missing mount for it.
 */
export async function missingMount(
  directory: string,
  { files, readMounts, resolveFile }: MountedMachine,
): Promise<string | undefined> {
  const existing = await resolveExisting(directory, resolveFile);
  const path = join(existing.path, existing.rest);
  // Read the mounts only now, because accessing a directory may automount it.
  const point = mountOf(path, (await readMounts()) ?? "")?.point;
  const isUnmounted = (parent: string): boolean => point !== undefined && !isBelow(point, parent);
  const planned = pointsIn((await files.readText("/etc/fstab").catch(() => undefined)) ?? "");
  const due = planned.find((each) => isBelow(path, each) && isUnmounted(each));
  if (due !== undefined) return `nothing is mounted at ${due}`;
  if (existing.path === "/" && path !== "/") {
    return `the directory ${firstBelow("/", path)} does not exist: mount or create it first`;
  }
  const above = mountParents.find((each) => path !== each && isBelow(path, each));
  if (above === undefined) return undefined;
  const own = firstBelow(above, path);
  const isMissing = existing.path === above;
  const isEmpty = path === own ? (await files.list(path)).length === 0 : existing.path !== path;
  return isMissing || (isUnmounted(above) && isEmpty) ? `nothing is mounted at ${own}` : undefined;
}

/** The real path of the nearest existing ancestor, and the remainder of the path. */
async function resolveExisting(
  directory: string,
  resolveFile: MountedMachine["resolveFile"],
): Promise<{ readonly path: string; readonly rest: string }> {
  try {
    return { path: (await resolveFile(directory)).path, rest: "" };
  } catch {
    const parent = dirname(directory);
    if (parent === directory) return { path: directory, rest: "" };
    const { path, rest } = await resolveExisting(parent, resolveFile);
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

function firstBelow(parent: string, path: string): string {
  return join(parent, relative(parent, path).split(sep)[0] ?? "");
}
