import { isAbsolute, join, relative, sep } from "node:path";
import { configSetCommand } from "../../errors/config-command";
import { defaultBackupFolder } from "../../inputs/defaults";
import type { ValidationError } from "../../inputs/validation-error";
import { path } from "../../inputs/fields";
import { isObject } from "../../inputs/unknown-values";
import { resolvePath } from "../../model/home-directory";

/** What arguments depend on besides their own text. */
export interface InputContext {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Absolute path of the Pulumi program's folder. */
  readonly programDirectory: string;
  /** The folder of Pulumi.yaml; its `main` may name a program below. Default: the program's folder. */
  readonly projectDirectory?: string | undefined;
  /** Folders that the system cleans up, without symbolic links; see `temporaryFolders`. */
  readonly temporaryDirectories: readonly string[];
}

/** For calls that take no backup: no folder is wrong then. */
export function takingNoBackup({ programDirectory }: InputContext): InputContext {
  return { environment: {}, programDirectory, temporaryDirectories: [] };
}

/** The absolute path of the backup folder. */
export function backupDirectory(given: string | undefined, context: InputContext): string {
  return resolvePath(context.programDirectory, given ?? defaultBackupFolder);
}

/**
 * Mistakes in the backup folder, given or default, and in the folders among the stores, judged by their paths alone.
 */
export function validateBackup(
  { directory, stores }: Readonly<Record<string, unknown>>,
  context: InputContext,
): ValidationError[] {
  const given = Array.isArray(stores) ? (stores as unknown[]) : [];
  return [
    ...validationErrorsOf("backup.directory", directory, () =>
      backupProblem(directory as string | undefined, context, given.length > 0),
    ),
    ...given.flatMap((store, index) => {
      const folder = folderOf(store);
      if (folder === undefined) return [];
      const directory = backupDirectory(folder, context);
      const property = `backup.stores[${String(index)}].directory`;
      return validationErrorsOf(
        property,
        folder,
        () => folderProblem(directory, context, property) ?? buildProblem(directory, context),
      );
    }),
  ];
}

/** The schema reports values that are no path at all. */
function validationErrorsOf(
  property: string,
  given: unknown,
  problem: () => string | undefined,
): ValidationError[] {
  if (given !== undefined && !path.safeParse(given).success) return [];
  const reason = problem();
  return reason === undefined ? [] : [{ property, reason }];
}

function folderOf(store: unknown): string | undefined {
  if (!isObject(store) || store["kind"] !== "folder") return undefined;
  const { directory } = store;
  return typeof directory === "string" ? directory : undefined;
}

function backupProblem(
  given: string | undefined,
  context: InputContext,
  isKeptElsewhere: boolean,
): string | undefined {
  // The folder then only holds a backup on its way into the stores.
  if (given === undefined && isKeptElsewhere) return undefined;
  const job = jobVariables.find((name) => isSet(context.environment[name]));
  if (given === undefined && job !== undefined) {
    return `is required where ${job} is set: the job's folder does not last, and the backup would go with it; write backup: { directory: "…" } with a folder that stays (pulumi config set --path backup.directory <directory>)`;
  }
  const directory = backupDirectory(given, context);
  return (
    folderProblem(directory, context) ??
    (isKeptElsewhere ? undefined : buildProblem(directory, context))
  );
}

function folderProblem(
  directory: string,
  context: InputContext,
  property = "backup.directory",
): string | undefined {
  const temporary = context.temporaryDirectories.find((folder) => isWithin(directory, folder));
  if (temporary !== undefined) {
    return `${directory} lies in ${temporary}, which the system cleans up; write a folder that stays (for example: ${configSetCommand(property, `~/${defaultBackupFolder}`)})`;
  }
  if (isWithin(context.programDirectory, directory)) {
    return `${directory} holds the program itself, and the backup folder hides all of its files from git; write a folder of its own, such as "${defaultBackupFolder}"`;
  }
  return undefined;
}

/** With `main: dist/index.js` relative paths start at dist. */
function buildProblem(
  directory: string,
  { programDirectory, projectDirectory = programDirectory }: InputContext,
): string | undefined {
  if (!isWithin(directory, projectDirectory)) return undefined;
  const names = relative(projectDirectory, directory).split(sep);
  const end = names.findIndex((name) => builtFolders.has(name)) + 1;
  const built = join(projectDirectory, ...names.slice(0, end));
  const isBuilt = end > 0 && (built.endsWith("node_modules") || isWithin(programDirectory, built));
  if (!isBuilt) return undefined;
  const better = relative(programDirectory, join(projectDirectory, defaultBackupFolder));
  return `${directory} lies in ${built}, which the next clean build removes; write backup: { directory: "${better}" }, and move the old backups there`;
}

/** Folders that builds write and people delete. */
const builtFolders = new Set(["dist", "build", "out", "node_modules"]);

/**
 * Set by CI systems that start each job in an empty folder: first by most, then by those that do not set CI (pulumi
 * sdk/go/common/util/ciutil/detect.go; ci-info vendors.json).
 */
const jobVariables = [
  "CI",
  "TF_BUILD",
  "CODEBUILD_BUILD_ARN",
  "PULUMI_CI_SYSTEM",
  "BUILDER_OUTPUT",
  "HARNESS_BUILD_ID",
  "TF_VAR_spacelift_run_id",
];

/** Set by CI systems that often reuse a machine, whose folder the next job may clean. */
const agentVariables = [
  "JENKINS_URL",
  "HUDSON_URL",
  "TEAMCITY_VERSION",
  "bamboo_planKey",
  "GO_PIPELINE_LABEL",
];

/** Whether the next job of a CI system may remove the folder. */
export function liesInCheckout(
  directory: string,
  { environment, programDirectory, projectDirectory = programDirectory }: InputContext,
): boolean {
  const isJob = [...jobVariables, ...agentVariables].some((name) => isSet(environment[name]));
  return isJob && isWithin(directory, projectDirectory);
}

/** Folders that Linux and macOS clean up or lose at a reboot. */
export function temporaryFolders(
  environment: Readonly<Record<string, string | undefined>>,
  systemFolder: string,
): readonly string[] {
  const named = [systemFolder, environment["TMPDIR"], environment["XDG_RUNTIME_DIR"]];
  const always = ["/tmp", "/var/tmp", "/dev/shm", "/run", "/var/run"];
  return [
    ...new Set([...named, ...always].filter((folder) => folder !== undefined && folder !== "")),
  ] as string[];
}

function isSet(value: string | undefined): boolean {
  return !["", "0", "false"].includes((value ?? "").toLowerCase());
}

function isWithin(path: string, folder: string): boolean {
  const way = relative(folder, path);
  return way === "" || (!way.startsWith("..") && !isAbsolute(way));
}
