import { basename, dirname, join, relative } from "node:path";
import { messageOf } from "../../provider/errors/message-of";
import { rememberSecrets } from "../../provider/errors/redact";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { StoredCluster } from "../../provider/gate/stack-state";
import { resolvePath } from "../../provider/model/home-directory";
import type { Files } from "../../provider/ports";
import { rememberPulumiSecrets } from "../../provider/settings/pulumi-secrets";
import type { NamedSecret } from "../../provider/settings/secret-arguments";
import {
  readStackFiles,
  type StackFiles,
  writtenSettings,
} from "../../provider/settings/stack-files";
import type { ParsedArguments } from "../command-line/command";
import type { CommandProgress } from "../command-line/progress";
import type { CommandTarget } from "../command-line/terminal";
import { readClusters } from "./read-clusters";
import { readStackConfig, selectedStackName } from "./run-pulumi";
import { findNamespace } from "./settings-namespace";
import { type Arguments, nearestProjectFile } from "./stack-file";

/** Where a command looks for its stack. */
export interface StackSearch {
  /** Relative paths in flags are resolved against this directory. */
  readonly directory: string;
  readonly files: Pick<Files, "readText"> & Partial<Pick<Files, "list">>;
  /** The environment, for pulumi and for the default talosconfig; empty by default. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** Receives notices about which settings are used. */
  readonly progress?: Pick<CommandProgress, "line">;
  /** Receives the stack that is found. */
  readonly target?: CommandTarget;
  /** Used for arguments that neither a flag nor the stack sets. */
  readonly defaults?: Arguments;
  /** The selected stack takes precedence over `--context` and `--kubeconfig`. */
  readonly isStackWanted?: boolean;
}

/** A stack's settings, in the format of Pulumi.<stack>.yaml. */
export interface StackSource {
  /** For messages. */
  readonly name: string;
  /** The search for the project starts here and goes upwards. */
  readonly path: string;
  readonly text: string;
  /** True if no flag named it. */
  readonly isSelected: boolean;
  readonly written?: StackFiles;
  /** The namespace from which the program takes its arguments, if that is known. */
  readonly namespace?: string | undefined;
  /** The clusters in its state, with encrypted secrets. Undefined for `--stack-file`, which runs no pulumi. */
  readonly clusters?: readonly StoredCluster[];
}

/**
 * The stack that a flag names, or else the selected stack of the project around the working directory. Throws
 * STACK_FILE_UNUSABLE if there is one that cannot be read: the default talosconfig may belong to another cluster.
 */
export async function findStack(
  given: ParsedArguments,
  search: StackSearch,
): Promise<StackSource | undefined> {
  const { directory, files, progress } = search;
  const file = given.texts.get("stack-file");
  const stack = given.texts.get("stack");
  if (file !== undefined && stack !== undefined)
    throw unusable(file, "--stack-file cannot be combined with --stack: pass only one of them");
  if (file !== undefined) return readStackFile(file, search);
  const path = join(directory, "Pulumi.yaml");
  if (stack !== undefined) {
    const { text, secrets, clusters } = await readConfigAndState(stack, search);
    const entered = await enterStack({ stack, secrets, clusters }, search);
    return { name: stack, path, text, isSelected: false, ...entered, clusters };
  }
  if (namesOwnCluster(given, search)) return undefined;
  const project = await nearestProjectFile(directory, files).catch(() => undefined);
  if (project === undefined) return undefined;
  try {
    const [{ text, secrets, clusters }, name] = await Promise.all([
      readConfigAndState(undefined, search),
      selectedStackName(search),
    ]);
    const entered = await enterStack({ stack: name ?? "", secrets, clusters }, search);
    progress?.line(`Using the selected stack${name === undefined ? "" : ` ${name}`}.`);
    return { name: name ?? "the stack", path, text, isSelected: true, ...entered, clusters };
  } catch (error) {
    if (await isWithoutStack(error, dirname(project.path), files)) return undefined;
    throw error;
  }
}

/** If both fail, throws the error of the settings, which shows whether there is a stack at all. */
async function readConfigAndState(stack: string | undefined, search: StackSearch) {
  const config = readStackConfig(stack, search);
  const clusters = readClusters({ stack }, search);
  await Promise.allSettled([config, clusters]);
  return { ...(await config), clusters: await clusters };
}

interface FoundStack extends Pick<StackSource, "clusters"> {
  readonly stack: string;
  readonly file?: string;
  readonly secrets?: readonly NamedSecret[];
}

/** Registers the stack's secrets for redaction, and its name and settings for the commands in advice. */
async function enterStack(
  { stack, file, secrets = [], clusters }: FoundStack,
  { directory, files, target }: StackSearch,
): Promise<Pick<StackSource, "written" | "namespace">> {
  const project = await nearestProjectFile(directory, files).catch(() => undefined);
  const written = await readStackFiles(
    { directory: project && dirname(project.path), stack },
    files,
  );
  rememberPulumiSecrets(secrets, written);
  const namespace = findNamespace(written, clusters);
  if (stack !== "" && target !== undefined)
    target.stack = { name: stack, file, ...writtenSettings(written, namespace) };
  return { written, namespace };
}

/** A command line that is complete without a stack must not move to another cluster when someone selects one. */
function namesOwnCluster({ texts }: ParsedArguments, search: StackSearch): boolean {
  const { defaults, isStackWanted } = search;
  // The command contacts no cluster.
  if (defaults?.["talosconfig"] !== undefined) return false;
  if (texts.has("talosconfig")) return true;
  const hasVersions = ["talos", "kubernetes", "upgrade-type"].filter((flag) => texts.has(flag));
  if (isStackWanted === true) return hasVersions.length > 1 && texts.has("talos");
  if (defaults === undefined) return hasVersions.length > 1;
  return texts.has("context") || texts.has("kubeconfig");
}

/** Whether pulumi's failure means that there is no stack, as opposed to one that cannot be read. */
async function isWithoutStack(
  error: unknown,
  projectDirectory: string,
  files: StackSearch["files"],
): Promise<boolean> {
  if (!(error instanceof UpgradeError)) return false;
  const { cause } = error.values;
  if (cause !== "no-pulumi") return cause === "not-selected";
  const found = (await files.list?.(projectDirectory)) ?? [];
  return !found.some(({ name }) => /^Pulumi\..+\.ya?ml$/.test(name));
}

async function readStackFile(
  file: string,
  { directory, files, target }: StackSearch,
): Promise<StackSource> {
  const path = resolvePath(directory, file);
  const name = relative(directory, path);
  const text = await files.readText(path).catch((error: unknown) => {
    throw unusable(name, messageOf(error), error);
  });
  if (text === undefined) throw unusable(name, "there is no such file");
  rememberSecrets(text);
  const stack = /^Pulumi\.(.+)\.ya?ml$/.exec(basename(path))?.[1] ?? "";
  const entered = await enterStack({ stack, file }, { directory: dirname(path), files, target });
  return { name, path, text, isSelected: false, ...entered };
}

function unusable(path: string, problem: string, cause?: unknown): UpgradeError {
  return new UpgradeError("STACK_FILE_UNUSABLE", { values: { path, problem }, cause });
}
