import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { stringify } from "yaml";
import { openCipher } from "../../provider/backup/encryption/age";
import { keyPathIn, type VerificationLevel } from "../../provider/model/backup-settings";
import { projectRoot } from "../project-root";

import type { EtcdTools } from "./real-tools";

/** A stack of this repository's Pulumi program, with its own state, home and configuration. */
export interface PulumiStack {
  /** The variables to export before running commands by hand. */
  readonly environment: Readonly<Record<string, string>>;
  readonly configFile: string;
  /** Creates the stack and encrypts the talosconfig into its configuration. */
  create(talosconfig: string): Promise<void>;
  /** Adds settings to the configuration. */
  set(settings: Readonly<Record<string, string>>): Promise<void>;
  /** Runs a pulumi command and streams its output. */
  show(...command: readonly string[]): Promise<void>;
}

const project = "pulumi-talos-upgrade";

export interface PulumiStackOptions {
  /** Name of the stack. */
  readonly stack: string;
  readonly directory: string;
  readonly pulumiDirectory: string;
  readonly talosctl: string;
  readonly etcd: EtcdTools | undefined;
  readonly backups: string;
  readonly proof: VerificationLevel;
  readonly hazards: readonly string[];
  /** Additional configuration, as YAML values. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** The provider's environment, in addition to the paths of its binaries. */
  readonly variables: Readonly<Record<string, string>>;
  /** Receives the output of `show`. By default it goes to the terminal. */
  readonly onOutput?: (text: string) => void;
}

export function pulumiStack(options: PulumiStackOptions): PulumiStack {
  const { directory, pulumiDirectory, stack } = options;
  const configDirectory = join(directory, "stack");
  const configFile = join(configDirectory, `Pulumi.${stack}.yaml`);
  const environment = environmentOf(options);
  const program = join(pulumiDirectory, "pulumi");
  const engine = (cwd: string, command: readonly string[], input: string) =>
    runQuietly({ program, cwd, environment }, command, input);
  const onStack = ["--stack", stack, "--config-file", configFile];
  return {
    environment,
    configFile,
    create: async (talosconfig) => {
      await writeFirstConfiguration(configDirectory, options);
      await provideBackupKey(environment.XDG_CONFIG_HOME);
      await engine(configDirectory, ["stack", "init", stack, "--non-interactive"], "");
      const secret = ["config", "set", "--secret", "talosconfig", ...onStack];
      await engine(projectRoot(), secret, talosconfig);
    },
    set: async (settings) => {
      const flags = Object.entries(settings).map(([key, value]) => `--plaintext=${key}=${value}`);
      await engine(projectRoot(), ["config", "set-all", ...flags, ...onStack], "");
    },
    show: async (...command) => {
      const launch = { program, cwd: projectRoot(), environment };
      const printed = await runShown(launch, [...command, ...onStack], options.onOutput);
      assertSuccess(command, printed);
    },
  };
}

function environmentOf({
  directory,
  pulumiDirectory,
  talosctl,
  etcd,
  variables,
}: PulumiStackOptions) {
  return {
    PATH: [pulumiDirectory, process.env["PATH"] ?? ""].join(delimiter),
    PULUMI_BACKEND_URL: `file://${join(directory, "state")}`,
    PULUMI_HOME: join(directory, "home"),
    XDG_STATE_HOME: join(directory, "user-state"),
    XDG_CONFIG_HOME: join(directory, "user-config"),
    PULUMI_CONFIG_PASSPHRASE: "",
    PULUMI_SKIP_UPDATE_CHECK: "true",
    PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
    ...(etcd === undefined
      ? {}
      : {
          PULUMI_TALOS_UPGRADE_ETCD: etcd.etcd,
          PULUMI_TALOS_UPGRADE_ETCDUTL: etcd.etcdutl,
        }),
    ...variables,
  };
}

/** A run in CI or a container generates no key, and would refuse the demo's directory. Earlier demos keep theirs. */
async function provideBackupKey(configHome: string): Promise<void> {
  const configuration = join(configHome, "pulumi-talos-upgrade");
  const path = keyPathIn({ configuration });
  if (existsSync(path)) return;
  await mkdir(configuration, { recursive: true, mode: 0o700 });
  await writeFile(path, `${await (await openCipher()).generateIdentity()}\n`, { mode: 0o600 });
}

// `stack init` always writes the configuration file next to Pulumi.yaml, even with --config-file.
async function writeFirstConfiguration(
  configDirectory: string,
  { stack, directory, backups, proof, hazards, settings = {} }: PulumiStackOptions,
): Promise<void> {
  for (const name of ["state", "home"]) await mkdir(join(directory, name), { recursive: true });
  await mkdir(configDirectory, { recursive: true, mode: 0o700 });
  await writeFile(
    join(configDirectory, "Pulumi.yaml"),
    stringify({ name: project, runtime: "nodejs" }),
  );
  const config = {
    [`${project}:backup`]: { directory: backups, proof },
    ...(hazards.length === 0 ? {} : { [`${project}:allow`]: hazards }),
    ...Object.fromEntries(
      Object.entries(settings).map(([name, value]) => [`${project}:${name}`, value]),
    ),
  };
  await writeFile(join(configDirectory, `Pulumi.${stack}.yaml`), stringify({ config }), {
    mode: 0o600,
  });
}

interface Launch {
  readonly program: string;
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string>>;
}

interface CommandResult {
  readonly exitCode: number | null;
  readonly printed: string;
}

async function runQuietly(
  launch: Launch,
  command: readonly string[],
  input: string,
): Promise<void> {
  let printed = "";
  const child = start(launch, command, ["pipe", "pipe", "pipe"]);
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on("data", (text: Buffer) => (printed += text.toString()));
  }
  child.stdin?.end(input);
  assertSuccess(command, { exitCode: await ended(child), printed });
}

async function runShown(
  launch: Launch,
  command: readonly string[],
  onOutput: ((text: string) => void) | undefined,
): Promise<CommandResult> {
  const output = onOutput === undefined ? "inherit" : "pipe";
  const child = start(launch, command, ["ignore", output, output]);
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on("data", (text: Buffer) => onOutput?.(text.toString()));
  }
  return { exitCode: await ended(child), printed: "" };
}

function start(
  { program, cwd, environment }: Launch,
  command: readonly string[],
  stdio: StdioOptions,
) {
  return spawn(program, command, { cwd: cwd, env: { ...process.env, ...environment }, stdio });
}

function ended(child: ChildProcess): Promise<number | null> {
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", resolve);
  });
}

function assertSuccess(command: readonly string[], { exitCode, printed }: CommandResult): void {
  if (exitCode === 0) return;
  const name = command[0] ?? "";
  throw new Error(`pulumi ${name} exited with code ${String(exitCode)}.\n${printed}`);
}
