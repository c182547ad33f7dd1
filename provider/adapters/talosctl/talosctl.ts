import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { rememberSecrets } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { parseBuildVersion, type Version } from "../../model/version";
import type { CommandResult, Talosctl } from "../../ports";
import { FileError, unusableFile } from "../../ports/file-error";
import type { ChildOptions, Supervision } from "../system/run-child";
import {
  type CommandTarget,
  etcdSnapshotArguments,
  forfeitLeadershipArguments,
  healthArguments,
  imagePullArguments,
  upgradeArguments,
  upgradeKubernetesArguments,
  validateArguments,
  versionArguments,
} from "./arguments";
import { exec, explainFailure } from "./exec";

interface TalosctlOptions {
  /** Path of the program. */
  readonly path: string;
  /**
   * Path of the talosconfig: a file, mode 0600, of a folder with mode 0700, that lives as long as this value is
   * used.
   */
  readonly talosconfigPath: string;
  readonly context: string | undefined;
  /** Variables of our own environment; talosctl gets the few that it needs. */
  readonly environment: Readonly<Record<string, string>>;
  /**
   * Folder of secrets, such as the talosconfig's, that is to go when we are killed while a command runs; by default
   * none.
   */
  readonly secretsFolder?: string;
}

/** Longest time of `version --client`, in milliseconds: generous, for a first start from a slow disk. */
const versionMs = 30_000;

/** Changes by the real command line: one node a call, secrets in files only. Throws UpgradeError TALOSCTL_… */
export function talosctl(options: TalosctlOptions): Talosctl {
  let asked: Promise<Version> | undefined;
  const version = (): Promise<Version> =>
    (asked ??= readVersion(options.path, options.environment));
  const { secretsFolder } = options;
  const supervised = secretsFolder === undefined ? {} : { secretsFolder };
  const program = { path: options.path, environment: options.environment };
  const run = async (
    argv: readonly string[],
    command: ChildOptions,
    supervision: Supervision = supervised,
  ): Promise<CommandResult> =>
    withExplanation(await exec({ ...program, arguments: argv, supervision }, command));
  const target = (node: string, endpoints: readonly string[] = []): CommandTarget => ({
    talosconfigPath: options.talosconfigPath,
    context: options.context,
    node,
    endpoints,
  });

  return {
    path: options.path,
    version,
    health: (node, command) => run(healthArguments(target(node), command), command),
    etcdSnapshot: (node, path, command) =>
      run(etcdSnapshotArguments(target(node), path), command, {
        ...supervised,
        unfinishedFile: unfinishedSnapshot(path),
      }),
    upgrade: async ({ node, image, legacy, rebootMode, endpoints }, command) =>
      run(
        upgradeArguments({
          target: target(node, endpoints),
          clientVersion: await version(),
          image,
          legacy,
          rebootMode,
          deadlineMs: command.deadlineMs,
        }),
        // An interrupted installation can still end in a reboot, which client 1.13 asks for with a context of its own
        // (v1.13.0 cmd/talosctl/cmd/talos/upgrade.go). Nothing is lost with a killed one: the node is looked at.
        { ...command, graceMs: 0 },
      ),
    upgradeKubernetes: async ({ node, ...task }, command) =>
      run(
        upgradeKubernetesArguments({
          target: target(node),
          clientVersion: await version(),
          ...task,
        }),
        command,
      ),
    forfeitLeadership: (node, command) => run(forfeitLeadershipArguments(target(node)), command),
    pullImage: (node, image, command) => run(imagePullArguments(target(node), image), command),
    // It reads one file, changes nothing and ends by itself at once: without the supervisor that would take longer
    // to start.
    validateConfiguration: (text, { mode }, command) =>
      withPrivateFile(dirname(options.talosconfigPath), text, async (path) =>
        withExplanation(
          await exec({ ...program, arguments: validateArguments(path, mode) }, command),
        ),
      ),
  };
}

function withExplanation(result: CommandResult): CommandResult {
  const explanation = result.exitCode === 0 ? undefined : explainFailure(result)?.message;
  return explanation === undefined ? result : { ...result, explanation };
}

/**
 * Where `etcd snapshot` writes until the file is whole; a talosctl that is killed leaves it (Talos v1.14
 * cmd/talosctl/cmd/talos/etcd.go).
 */
function unfinishedSnapshot(path: string): string {
  return `${path}.part`;
}

/** The version of a talosctl. Throws TALOSCTL_NOT_STARTED, and TALOSCTL_UNREADABLE where it tells no version. */
export async function readVersion(
  path: string,
  environment: Readonly<Record<string, string>>,
): Promise<Version> {
  const program = { path, arguments: versionArguments, environment };
  const result = await exec(program, { deadlineMs: versionMs });
  const version = parseClientVersion(result.stdout);
  if (version === undefined) throw new UpgradeError("TALOSCTL_UNREADABLE", { values: { path } });
  return version;
}

/** Reads `Talos v1.13.0`, and what builds of one's own print in its place; undefined when it is neither. */
export function parseClientVersion(stdout: string): Version | undefined {
  // Within a line: what goes over line ends reads a long run of them again from each.
  const match = /^(?:Talos |[ \t]*Tag:[ \t]+)(?<tag>v\S{1,200})[ \t\r]*$/m.exec(stdout);
  return match?.groups?.tag === undefined
    ? undefined
    : parseBuildVersion(match.groups.tag)?.release;
}

/**
 * Gives a secret text to a program as a file, mode 0600, in a folder of its own, mode 0700, below the given one. The
 * file is gone when the use is over, however it ends. Throws FILE_UNUSABLE where it cannot be written.
 */
export async function withPrivateFile<T>(
  parent: string,
  text: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  // The program quotes what it does not know, with its value.
  rememberSecrets(text);
  const writing = async <Made>(made: Promise<Made>): Promise<Made> => {
    try {
      return await made;
    } catch (error) {
      // The given folder is for secrets, and gone when this is read.
      throw unusableFile(new FileError("write a file in", parent, error, dirname(parent)));
    }
  };
  const folder = await writing(mkdtemp(join(parent, "file-")));
  try {
    const path = join(folder, "machine-configuration.yaml");
    await writing(writeFile(path, text, { mode: 0o600, flag: "wx" }));
    return await use(path);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
