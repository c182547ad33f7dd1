import { existsSync, realpathSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { type InputContext, temporaryFolders } from "./backup/directory/validate-directory";
import { imageFactory, imageRegistry } from "./adapters/image-factory/image-factory";
import { assertCanHoldBackups } from "./backup/directory/backup-directory";
import { backupStores } from "./backup/stores/open-stores";
import { openRestorations } from "./backup/verify/open-restorations";
import { createLifecycle } from "./lifecycle/engine/create-lifecycle";
import type { Dependencies } from "./lifecycle/dependencies";
import { missingMount } from "./backup/directory/persistent-directory";
import { openCluster } from "./lifecycle/connect/open-cluster";
import {
  beforeProcessEnd,
  openStopping,
  processEvents,
  stopsOfProcess,
} from "./lifecycle/connect/provider-process";
import { patchCache } from "./lifecycle/connect/patch-cache";
import { openProgress } from "./lifecycle/connect/progress";
import { placeOf } from "./lifecycle/connect/profile-file";
import { expandHome } from "./model/home-directory";
import type { Files } from "./ports";
import { FileError } from "./ports/file-error";
import { publishSchematic } from "./adapters/image-factory/check-schematic-changes";
import { readOwnPod } from "./lifecycle/connect/read-access";
import { preflightUpgrade } from "./lifecycle/engine/preflight-upgrade";
import { prepareTalosctl, withTalosctl } from "./lifecycle/connect/with-talosctl";
import { countingSuspension, pacedClock, systemClock } from "./adapters/system/clock";
import { withDetailedDiff } from "./adapters/system/detailed-diff";
import {
  newHolder,
  ownVersion,
  readEnvironment,
  readMirrors,
  readPace,
} from "./adapters/system/environment";
import { systemFiles } from "./adapters/system/files";
import { outside } from "./adapters/system/external";
import { openRunLog } from "./adapters/system/run-log";

const clock = systemClock;
const { variables, searchPath, cacheFolder } = readEnvironment();
const temporaryFoldersVariable = "PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS";
// Names of folders in it need not be UTF-8.
const readMounts = () => readFile("/proc/self/mountinfo", "utf8").catch(() => undefined);
// An empty value takes every place for a good one.
const findMissingMount: Dependencies["missingMount"] =
  variables[temporaryFoldersVariable] === ""
    ? () => Promise.resolve(undefined)
    : (path) => missingMount(path, { files: systemFiles, readMounts, placeOf });

/** Folders are made for backups alone, and never where a disk is to be mounted first. */
const files: Files = {
  ...systemFiles,
  makeDirectory: async (path, mode) => {
    const missing = await findMissingMount(path);
    const cause = Object.assign(new Error(missing), { code: "ENODEV" });
    if (missing !== undefined) throw new FileError("make the folder", path, cause);
    await systemFiles.makeDirectory(path, mode);
  },
};

const web = {
  clock,
  // A preview must not wait long for a registry that it can do without.
  deadlineMs: 5_000,
  mirrors: readMirrors(variables["PULUMI_TALOS_UPGRADE_MIRRORS"]),
  environment: variables,
};
export const images = { registry: imageRegistry(web), factory: imageFactory(web) };
const source = stopsOfProcess(processEvents);
const lendTalosctl: Dependencies["withTalosctl"] = (loan, work) =>
  withTalosctl(loan, work, { clock, files, environment: readEnvironment });

const ownSimulated = outside({ clock, variables, searchPath });
const paced = pacedClock(clock, readPace(variables["PULUMI_TALOS_UPGRADE_PACE"]));

/** The real world. The command line looks at clusters through it. */
/** @internal */
export const dependencies: Dependencies = {
  clock: paced,
  leaseClock: countingSuspension(paced),
  files,
  inputContext: readInputContext,
  openProgress: (urn) => openProgress({ urn }),
  withDetailedDiff,
  openRunLog,
  openStopping: (request, reporter) => openStopping(request, { clock, reporter, source }),
  openCluster: (request) => openCluster(request, { clock, files }),
  withTalosctl: lendTalosctl,
  prepareTalosctl: (request) => prepareTalosctl(request, { environment: readEnvironment }),
  rehearse: (rehearsal) =>
    preflightUpgrade(rehearsal, {
      ...{ clock, images, withTalosctl: lendTalosctl, outside: ownSimulated },
      readOwnPod: () => readOwnPod({ files, variables }),
    }),
  beforeEnd: beforeProcessEnd,
  newHolder,
  assertCanHoldBackups,
  placeOf,
  commitFile: async (path, message) =>
    (await import("./adapters/system/external.js")).commitFile(path, message, variables),
  missingMount: findMissingMount,
  // A user who lists the folders that are lost has judged all others.
  ...(variables[temporaryFoldersVariable] === undefined ? { readMounts } : {}),
  restorations: openRestorations({ clock, environment: readEnvironment }),
  backupStores: backupStores({ files, clock }),
  outside: ownSimulated,
  toolVersion: ownVersion(),
  images,
  patchCache: patchCache(cacheFolder, { files: systemFiles, clock }),
  publishSchematic: (question) => publishSchematic(question, images.factory),
  // A preview runs nothing, and the steps are a sixth of all that there is to load.
  run: async (upgrade) => (await import("./run/run.js")).runUpgrade(upgrade),
};

/** What the shell in every state forwards to. The name `v1` and its methods stay for ever. */
/** The name under which 0.2.0 exported `dependencies`. */
export const joints: Dependencies = dependencies;

export const v1 = createLifecycle(dependencies);

function readInputContext(): InputContext {
  const programDirectory = realpathSync(process.cwd());
  return {
    environment: variables,
    programDirectory,
    projectDirectory: projectAbove(programDirectory),
    temporaryDirectories: readTemporaryFolders().flatMap(realPathOf),
  };
}

/** With `main` in Pulumi.yaml the engine runs the program in a folder below it. */
function projectAbove(folder: string): string | undefined {
  const names = ["Pulumi.yaml", "Pulumi.yml", "Pulumi.json"];
  if (names.some((name) => existsSync(join(folder, name)))) return folder;
  const parent = dirname(folder);
  return parent === folder ? undefined : projectAbove(parent);
}

/** The variable lists them, separated as in PATH, where a system has other ones. */
function readTemporaryFolders(): readonly string[] {
  const listed = variables[temporaryFoldersVariable];
  if (listed === undefined) return temporaryFolders(variables, tmpdir());
  return listed
    .split(delimiter)
    .filter((folder) => folder !== "")
    .map((folder) => expandHome(folder));
}

function realPathOf(folder: string): string[] {
  try {
    return [realpathSync(folder)];
  } catch {
    return [];
  }
}
