import { isAbsolute, join, relative, sep } from "node:path";
import { configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import type { CurrentStack } from "../errors/render";
import type { ValidationError } from "./validation-error";
import { path } from "./fields";
import { listOf } from "../model/fields";
import { resolvePath, type UserDirectories } from "../model/home-directory";

/** The environment in which arguments are validated. */
export interface InputContext {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Absolute path of the Pulumi program's directory. */
  readonly programDirectory: string;
  /** The directory of Pulumi.yaml, whose `main` may point to a subdirectory. Defaults to the program's directory. */
  readonly projectDirectory?: string | undefined;
  readonly userDirectories: UserDirectories;
  /** Directories that the system cleans up, with symbolic links resolved. See `temporaryDirectoriesOf`. */
  readonly temporaryDirectories: readonly string[];
  /** The settings as they are written, to explain one that does not reach the program. */
  readonly stack?: CurrentStack | undefined;
}

/** A context that accepts any backup directory, for calls that take no backup. */
export function takingNoBackup({
  programDirectory,
  userDirectories,
}: Pick<InputContext, "programDirectory" | "userDirectories">): InputContext {
  return { environment: {}, programDirectory, userDirectories, temporaryDirectories: [] };
}

/** The context of a simulated run, whose files are all in memory. */
export const inMemoryContext: InputContext = takingNoBackup({
  programDirectory: "/memory/program",
  userDirectories: { state: "/memory/state", configuration: "/memory/config" },
});

/** The absolute path of the backup directory. The default is outside the project, which `git clean -fdx` would empty. */
export function backupDirectory(given: string | undefined, context: InputContext): string {
  if (given === undefined) return join(context.userDirectories.state, "backups");
  return resolvePath(context.programDirectory, given);
}

const directoryName = "talos-backups";

/** The default backup directory up to 0.10.0. */
export function previousBackupDirectory({ programDirectory }: InputContext): string {
  return join(programDirectory, directoryName);
}

/** Validates the backup directory, explicit or default, and the directory stores. Checks only their paths. */
export function validateBackup(
  { directory, stores }: Readonly<Record<string, unknown>>,
  context: InputContext,
): ValidationError[] {
  const given = listOf(stores);
  return [
    ...validationErrorsOf("backup.directory", directory, () =>
      backupProblem(directory as string | undefined, context, given.length > 0),
    ),
    ...given.flatMap(({ kind, directory: storeDirectory }, index) => {
      if (kind !== "folder" || typeof storeDirectory !== "string") return [];
      const directory = backupDirectory(storeDirectory, context);
      const property = `backup.stores[${String(index)}].directory`;
      return validationErrorsOf(
        property,
        storeDirectory,
        () => locationProblem(directory, context, property) ?? buildProblem(directory, context),
      );
    }),
  ];
}

/** Skips values that are not paths, because the schema reports them. */
function validationErrorsOf(
  property: string,
  given: unknown,
  problem: () => Message | undefined,
): ValidationError[] {
  if (given !== undefined && !path.safeParse(given).success) return [];
  const reason = problem();
  return reason === undefined ? [] : [{ property, reason }];
}

function backupProblem(
  given: string | undefined,
  context: InputContext,
  hasStores: boolean,
): Message | undefined {
  // The directory is then only a staging area for the stores.
  if (given === undefined && hasStores) return undefined;
  // A preview needs no location. `requirePersistentBackup` refuses the default when a job needs a backup.
  if (given === undefined && jobVariableOf(context) !== undefined) return undefined;
  const directory = backupDirectory(given, context);
  return (
    locationProblem(directory, context) ??
    (hasStores ? undefined : buildProblem(directory, context))
  );
}

function locationProblem(
  directory: string,
  context: InputContext,
  property = "backup.directory",
): Message | undefined {
  const temporary = context.temporaryDirectories.find((root) => isWithin(directory, root));
  if (temporary !== undefined) {
    return msg`${directory} is in ${temporary}, which the system cleans up; use a persistent directory, for example: ${configSetCommand(property, `~/${directoryName}`)}`;
  }
  if (isWithin(context.programDirectory, directory)) {
    return `${directory} contains the program itself, and git ignores every file in the backup directory; use a dedicated directory, such as "~/${directoryName}"`;
  }
  return undefined;
}

/** With `main: dist/index.js`, relative paths are resolved against dist. */
function buildProblem(
  directory: string,
  { programDirectory, projectDirectory = programDirectory }: InputContext,
): Message | undefined {
  if (!isWithin(directory, projectDirectory)) return undefined;
  const names = relative(projectDirectory, directory).split(sep);
  const end = names.findIndex((name) => buildDirectories.has(name)) + 1;
  const built = join(projectDirectory, ...names.slice(0, end));
  const isBuilt = end > 0 && (built.endsWith("node_modules") || isWithin(programDirectory, built));
  if (!isBuilt) return undefined;
  const better = `~/${directoryName}`;
  return msg`${directory} is in ${built}, which the next clean build removes; move the existing backups to ${better} and run: ${configSetCommand("backup.directory", better)}`;
}

/** Build output, which is routinely deleted. */
const buildDirectories = new Set(["dist", "build", "out", "node_modules"]);

/**
 * Set by CI systems that start each job in an empty workspace. Most set CI; the rest are for those that do not (pulumi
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

/** Set by CI systems that often reuse an agent, whose workspace the next job may clean. */
const agentVariables = [
  "JENKINS_URL",
  "HUDSON_URL",
  "TEAMCITY_VERSION",
  "bamboo_planKey",
  "GO_PIPELINE_LABEL",
];

/** The variable that shows that the workspace is deleted with this job, if there is one. */
export function jobVariableOf({ environment }: InputContext): string | undefined {
  return jobVariables.find((name) => isSet(environment[name]));
}

export function isInCi({ environment }: InputContext): boolean {
  return [...jobVariables, ...agentVariables].some((name) => isSet(environment[name]));
}

export function isInPod({ environment }: InputContext): boolean {
  return isSet(environment["KUBERNETES_SERVICE_HOST"]);
}

/** Whether the next CI job may remove the directory. */
export function isInCiWorkspace(directory: string, context: InputContext): boolean {
  const { programDirectory, projectDirectory = programDirectory } = context;
  return isInCi(context) && isWithin(directory, projectDirectory);
}

/** Directories that Linux and macOS clean up, or lose on reboot. */
export function temporaryDirectoriesOf(
  environment: Readonly<Record<string, string | undefined>>,
  systemDirectory: string,
): readonly string[] {
  const named = [systemDirectory, environment["TMPDIR"], environment["XDG_RUNTIME_DIR"]];
  const always = ["/tmp", "/var/tmp", "/dev/shm", "/run", "/var/run"];
  return [
    ...new Set([...named, ...always].filter((root) => root !== undefined && root !== "")),
  ] as string[];
}

function isSet(value: string | undefined): boolean {
  return !["", "0", "false"].includes((value ?? "").toLowerCase());
}

function isWithin(path: string, root: string): boolean {
  const relativePath = relative(root, path);
  return relativePath === "" || (!relativePath.startsWith("..") && !isAbsolute(relativePath));
}
