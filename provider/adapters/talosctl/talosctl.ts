import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { rememberSecrets } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { parseBuildVersion, type Version } from "../../model/version";
import type { CommandResult, Talosctl } from "../../ports";
import { FileError, unusableFile } from "../../ports/file-error";
import type { ChildOptions, Supervision } from "../system/run-child";
import {
  applyArguments,
  type CommandTarget,
  etcdSnapshotArguments,
  forfeitLeadershipArguments,
  healthArguments,
  imagePullArguments,
  offlinePatchArguments,
  patchArguments,
  rebootArguments,
  rollbackArguments,
  upgradeArguments,
  upgradeKubernetesArguments,
  validateArguments,
  versionArguments,
} from "./arguments";
import { exec, explainFailure } from "./exec";

export interface TalosctlOptions {
  /** Path of the binary. */
  readonly path: string;
  /** A file with mode 0600 in a directory with mode 0700. It must exist for as long as the client is used. */
  readonly talosconfigPath: string;
  readonly context: string | undefined;
  /** For commands that name no endpoints. If it is absent or returns none, they use those of the talosconfig. */
  readonly defaultEndpoints?: () => Promise<readonly string[]>;
  /** This process's environment variables. talosctl receives only those that it needs. */
  readonly environment: Readonly<Record<string, string>>;
  /** A directory with secrets, such as the talosconfig, to remove if this process is killed during a command. */
  readonly secretsDirectory?: string;
}

/** Timeout of `version --client`. Generous, to allow for a first start from a slow disk. */
const versionMs = 30_000;

/** Runs talosctl against one node per call, with secrets in files only. Throws UpgradeError TALOSCTL_… */
export function talosctl(options: TalosctlOptions): Talosctl {
  let cachedVersion: Promise<Version> | undefined;
  const version = (): Promise<Version> =>
    (cachedVersion ??= readVersion(options.path, options.environment));
  const { program, run, target } = commandRunner(options);
  const withFile = <T>(text: string, use: (path: string) => Promise<T>): Promise<T> =>
    withPrivateFile(dirname(options.talosconfigPath), text, use);

  return {
    path: options.path,
    version,
    health: async (node, command) => run(healthArguments(await target(node), command), command),
    etcdSnapshot: async (node, path, command) =>
      run(etcdSnapshotArguments(await target(node), path), command),
    upgrade: async ({ node, image, legacy, rebootMode, wait = true, endpoints }, command) =>
      run(
        upgradeArguments({
          target: await target(node, endpoints),
          clientVersion: await version(),
          image,
          legacy,
          rebootMode,
          wait,
          deadlineMs: command.deadlineMs,
        }),
        // After SIGINT, client 1.13 can still request the reboot, using a separate context (v1.13.0
        // cmd/talosctl/cmd/talos/upgrade.go). Killing it is safe, because the node's state is observed afterwards.
        { ...command, graceMs: 0 },
      ),
    reboot: async ({ node, rebootMode, endpoints, revertsBootEntry = false }, command) => {
      const at = await target(node, endpoints);
      const argv = revertsBootEntry ? rollbackArguments(at) : rebootArguments(at, rebootMode);
      return run(argv, { ...command, graceMs: 0 });
    },
    stageConfiguration: (node, text, command) =>
      withFile(text, async (path) =>
        run(applyArguments(await target(node), path, "staged"), command),
      ),
    applyConfiguration: (node, text, command) =>
      withFile(text, async (path) =>
        run(applyArguments(await target(node), path, "no-reboot"), command),
      ),
    patchOffline: (_node, { text, patch }, command) =>
      withFile(text, async (path) => {
        const { exitCode } = await run(offlinePatchArguments(path, patch), command);
        return exitCode === 0 ? readFile(path, "utf8") : undefined;
      }),
    patchConfiguration: async (node, patch, command) =>
      run(patchArguments(await target(node), patch), command),
    upgradeKubernetes: async ({ node, ...task }, command) =>
      run(
        upgradeKubernetesArguments({
          target: await target(node),
          clientVersion: await version(),
          ...task,
        }),
        command,
      ),
    forfeitLeadership: async (node, command) =>
      run(forfeitLeadershipArguments(await target(node)), command),
    pullImage: async (node, image, { namespace, ...command }) =>
      run(imagePullArguments(await target(node), image, namespace), command),
    // Unsupervised: it only reads one file and finishes faster than the supervisor starts.
    validateConfiguration: (text, { mode }, command) =>
      withFile(text, async (path) =>
        withExplanation(
          await exec({ ...program, arguments: validateArguments(path, mode) }, command),
        ),
      ),
  };
}

interface CommandRunner {
  readonly program: Pick<TalosctlOptions, "path" | "environment">;
  readonly run: (argv: readonly string[], command: ChildOptions) => Promise<CommandResult>;
  readonly target: (node: string, endpoints?: readonly string[]) => Promise<CommandTarget>;
}

/** What every command that contacts a node needs. */
export function commandRunner(options: TalosctlOptions): CommandRunner {
  const { secretsDirectory } = options;
  const supervision: Supervision = secretsDirectory === undefined ? {} : { secretsDirectory };
  const program = { path: options.path, environment: options.environment };
  const run = async (argv: readonly string[], command: ChildOptions): Promise<CommandResult> =>
    withExplanation(await exec({ ...program, arguments: argv, supervision }, command));
  const target = async (
    node: string,
    endpoints: readonly string[] = [],
  ): Promise<CommandTarget> => ({
    talosconfigPath: options.talosconfigPath,
    context: options.context,
    node,
    endpoints: endpoints.length > 0 ? endpoints : ((await options.defaultEndpoints?.()) ?? []),
  });
  return { program, run, target };
}

function withExplanation(result: CommandResult): CommandResult {
  const explanation = result.exitCode === 0 ? undefined : explainFailure(result);
  return explanation === undefined ? result : { ...result, explanation };
}

/** Throws TALOSCTL_NOT_STARTED, or TALOSCTL_UNREADABLE if the binary prints no version. */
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

/** Parses `Talos v1.13.0`, or the `Tag:` line of a custom build. Returns undefined for anything else. */
export function parseClientVersion(stdout: string): Version | undefined {
  // The pattern stays within one line, because matching across many newlines would take quadratic time.
  const match = /^(?:Talos |[ \t]*Tag:[ \t]+)(?<tag>v\S{1,200})[ \t\r]*$/m.exec(stdout);
  return match?.groups?.tag === undefined
    ? undefined
    : parseBuildVersion(match.groups.tag)?.release;
}

/**
 * Writes a secret to a file with mode 0600 in a new subdirectory of `parent` with mode 0700, and always removes it
 * after `use`. Throws FILE_UNUSABLE if it cannot be written.
 */
export async function withPrivateFile<T>(
  parent: string,
  text: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  // talosctl quotes unknown fields with their values.
  rememberSecrets(text);
  const writing = async <Made>(made: Promise<Made>): Promise<Made> => {
    try {
      return await made;
    } catch (error) {
      // `parent` is a temporary directory that no longer exists when the user reads the error.
      throw unusableFile(new FileError("write a file in", parent, error, dirname(parent)));
    }
  };
  const directory = await writing(mkdtemp(join(parent, "file-")));
  try {
    const path = join(directory, "machine-configuration.yaml");
    await writing(writeFile(path, text, { mode: 0o600, flag: "wx" }));
    return await use(path);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
