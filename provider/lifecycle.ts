import { existsSync, realpathSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { type InputContext, temporaryDirectoriesOf } from "./inputs/backup-directory";
import { imageFactory, imageRegistry } from "./adapters/image-factory/image-factory";
import { assertCanHoldBackups } from "./backup/directory/backup-directory";
import { backupStores } from "./backup/stores/open-stores";
import { openRestorations } from "./backup/verify/open-restorations";
import { createLifecycle } from "./lifecycle/engine/create-lifecycle";
import type { Dependencies } from "./lifecycle/connect/dependencies";
import { missingMount } from "./backup/directory/persistent-directory";
import { openCluster } from "./lifecycle/connect/open-cluster";
import {
  beforeProcessEnd,
  openStopping,
  processEvents,
  processStopSource,
} from "./lifecycle/connect/provider-process";
import { patchCache } from "./lifecycle/connect/patch-cache";
import { previewedVersions } from "./lifecycle/connect/previewed-versions";
import { openProgress } from "./lifecycle/connect/progress";
import { resolveFile } from "./lifecycle/connect/profile-file";
import { expandHome } from "./model/home-directory";
import type { Files } from "./ports";
import { FileError } from "./ports/file-error";
import { publishSchematic } from "./adapters/image-factory/check-schematic-changes";
import { readOwnPod } from "./lifecycle/connect/read-access";
import { preflightUpgrade } from "./lifecycle/engine/preflight-upgrade";
import { prepareTalosctl, withTalosctl } from "./lifecycle/connect/with-talosctl";
import { countingSuspension, pacedClock, systemClock } from "./adapters/system/clock";
import { isPulumiUp } from "./adapters/system/pulumi-command";
import { withDetailedDiff } from "./adapters/system/detailed-diff";
import {
  newHolder,
  ownVersion,
  readEnvironment,
  readMirrors,
  readPace,
  readUserDirectories,
} from "./adapters/system/environment";
import { systemFiles } from "./adapters/system/files";
import { systemExternal } from "./adapters/system/external";
import { openRunLog } from "./adapters/system/run-log";

const clock = systemClock;
const { variables, searchPath, cacheDirectory } = readEnvironment();
const temporaryDirectoriesVariable = "PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS";
// Mount point names may not be valid UTF-8.
const readMounts = () => readFile("/proc/self/mountinfo", "utf8").catch(() => undefined);
// An empty value turns the check off.
const findMissingMount: Dependencies["missingMount"] =
  variables[temporaryDirectoriesVariable] === ""
    ? () => Promise.resolve(undefined)
    : (path) => missingMount(path, { files: systemFiles, readMounts, resolveFile });

/** Refuses to create a backup directory under a mount point whose disk is not mounted. */
const files: Files = {
  ...systemFiles,
  makeDirectory: async (path, mode) => {
    const missing = await findMissingMount(path);
    const cause = Object.assign(new Error(missing), { code: "ENODEV" });
    if (missing !== undefined) throw new FileError("create directory", path, cause);
    await systemFiles.makeDirectory(path, mode);
  },
};

const web = {
  clock,
  // Registries are optional for a preview, so it must not wait long for one.
  deadlineMs: 5_000,
  mirrors: readMirrors(variables["PULUMI_TALOS_UPGRADE_MIRRORS"]),
  environment: variables,
};
export const images = { registry: imageRegistry(web), factory: imageFactory(web) };
const source = processStopSource(processEvents);
const provideTalosctl: Dependencies["withTalosctl"] = (options, work) =>
  withTalosctl(options, work, { clock, files, environment: readEnvironment });

const external = systemExternal({ clock, variables, searchPath });
const pace = readPace(variables["PULUMI_TALOS_UPGRADE_PACE"]);
const paced = pacedClock(clock, pace);

/** The production dependencies. The CLI uses them too. */
/** @internal */
export const dependencies: Dependencies = {
  clock: paced,
  leaseClock: countingSuspension(paced),
  files,
  inputContext: readInputContext,
  openProgress: (urn, screen) => openProgress({ urn, screen }),
  withDetailedDiff,
  isPulumiUp,
  openRunLog,
  openStopping: (request, reporter) => openStopping(request, { clock, reporter, source }),
  openCluster: (request, warn) => openCluster(request, { clock, files, warn }),
  withTalosctl: provideTalosctl,
  prepareTalosctl: (request) => prepareTalosctl(request, { environment: readEnvironment }),
  preflight: (input) =>
    preflightUpgrade(input, {
      clock,
      images,
      withTalosctl: provideTalosctl,
      external,
      readOwnPod: () => readOwnPod({ files, variables }),
    }),
  beforeEnd: beforeProcessEnd,
  newHolder,
  assertCanHoldBackups,
  resolveFile,
  commitFile: async (path, message) =>
    (await import("./adapters/system/external.js")).commitFile(path, message, variables),
  missingMount: findMissingMount,
  // A user-provided list of temporary directories replaces the check of mounts.
  readMounts: variables[temporaryDirectoriesVariable] === undefined ? readMounts : undefined,
  restorations: openRestorations({ clock, environment: readEnvironment }),
  backupStores: backupStores({ files, clock }),
  external,
  toolVersion: ownVersion(),
  images,
  patchCache: patchCache(cacheDirectory, { files: systemFiles, clock }),
  previewedVersions: previewedVersions(cacheDirectory, systemFiles),
  publishSchematic: (question) => publishSchematic(question, images.factory),
  exportStack: async (stack, directory) =>
    (await import("./adapters/system/export-stack.js")).exportStack(stack, {
      directory,
      variables,
    }),
  readUpdates: async (stack, directory, since) =>
    (await import("./adapters/system/export-stack.js")).readUpdates(stack, {
      directory,
      variables,
      since,
    }),
  // Loaded lazily: a preview runs no steps, and they are a sixth of the code.
  run: async (upgrade) => (await import("./run/run.js")).runUpgrade(upgrade),
};

/** What the serialized provider (shell.ts) in every state forwards to. The name `v1` and its methods must never change. */
export const v1 = createLifecycle(dependencies);

function readInputContext(): InputContext {
  const programDirectory = realpathSync(process.cwd());
  return {
    environment: variables,
    programDirectory,
    projectDirectory: findProjectDirectory(programDirectory),
    userDirectories: readUserDirectories(),
    temporaryDirectories: readTemporaryDirectories().flatMap(realPathOf),
  };
}

/** With `main` in Pulumi.yaml, the engine runs the program in a subdirectory of the project. */
function findProjectDirectory(directory: string): string | undefined {
  const names = ["Pulumi.yaml", "Pulumi.yml", "Pulumi.json"];
  if (names.some((name) => existsSync(join(directory, name)))) return directory;
  const parent = dirname(directory);
  return parent === directory ? undefined : findProjectDirectory(parent);
}

/** The variable overrides the defaults. Entries are separated as in PATH. */
function readTemporaryDirectories(): readonly string[] {
  const listed = variables[temporaryDirectoriesVariable];
  if (listed === undefined) return temporaryDirectoriesOf(variables, tmpdir());
  return listed
    .split(delimiter)
    .filter((directory) => directory !== "")
    .map((directory) => expandHome(directory));
}

function realPathOf(directory: string): string[] {
  try {
    return [realpathSync(directory)];
  } catch {
    return [];
  }
}
