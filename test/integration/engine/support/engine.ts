import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { randomBytes } from "node:crypto";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { parse, stringify } from "yaml";
import { cacheDirectory, currentPlatform } from "../../../../scripts/environment";
import { findPulumi } from "../../../../scripts/find-tools";
import { projectRoot } from "../../../../scripts/project-root";
import { removeDirectory } from "../../../support/remove-directory";

/** Output and exit code of an engine command. */
export interface CommandOutcome {
  readonly exitCode: number;
  /** Both streams in order. */
  readonly output: string;
  readonly stdout: string;
  readonly milliseconds: number;
}

/** A running engine command. */
export interface StartedCommand {
  /** Signals only the CLI, not its child processes. */
  signal(name: NodeJS.Signals): void;
  /** Resolves when the output matches. */
  waitForOutput(text: RegExp): Promise<void>;
  /** Calls the listener with each further line of both streams. */
  onLine(listener: (line: string) => void): void;
  readonly ended: Promise<CommandOutcome>;
}

export interface EngineOptions {
  /** Directory of the program. Defaults to this repository. */
  readonly program?: string;
  /** Environment for program and provider, in addition to this process's own. */
  readonly environment?: NodeJS.ProcessEnv;
  /** Directory of another engine, to share its state and home. Defaults to a new one. */
  readonly directory?: string;
}

/** The real Pulumi engine with its own state, home and configuration. */
export interface Engine {
  readonly directory: string;
  /** The environment of its commands. */
  readonly environment: NodeJS.ProcessEnv;
  run(stack: string, ...argv: readonly string[]): Promise<CommandOutcome>;
  /** Starts a command that can be signalled. */
  start(stack: string, ...argv: readonly string[]): StartedCommand;
  init(stack: string): Promise<void>;
  /** Replaces the stack's configuration, except for secrets. Keys without a colon belong to the program's project. */
  configure(stack: string, settings: Readonly<Record<string, unknown>>): void;
  /** Encrypts a setting into the stack's configuration. */
  setSecret(stack: string, key: string, value: string): Promise<void>;
  /** Runs a command that reads no configuration, such as `state delete`. */
  runPlain(stack: string, ...argv: readonly string[]): Promise<CommandOutcome>;
  /** Removes the lock of a killed command. */
  cancel(stack: string): Promise<void>;
  /** `preview --json`, parsed. */
  preview(stack: string): Promise<PreviewDigest>;
  outputs(stack: string): Promise<Record<string, unknown>>;
  /** The stack's state file. */
  state(stack: string): string;
  remove(): void;
}

interface PreviewStep {
  readonly op: string;
  readonly urn: string;
  readonly newState?: { readonly inputs?: Record<string, unknown> };
}

interface PreviewDigest {
  readonly steps: readonly PreviewStep[];
  readonly diagnostics?: readonly { readonly message: string; readonly severity: string }[];
}

/** Prepares the engine without starting it. */
export async function openEngine(options: EngineOptions = {}): Promise<Engine> {
  const { directory } = await findPulumi();
  const root = projectRoot();
  const program = options.program ?? root;
  const dir = options.directory ?? join(root, "scratch", "engine", randomBytes(6).toString("hex"));
  for (const name of ["state", "home", "config", "tmp"])
    mkdirSync(join(dir, name), { recursive: true });
  const environment = {
    ...process.env,
    CI: "",
    TMPDIR: join(dir, "tmp"),
    XDG_CACHE_HOME: ownCache(join(dir, "cache")),
    XDG_STATE_HOME: join(dir, "user-state"),
    XDG_CONFIG_HOME: join(dir, "user-config"),
    // The checkout may be in a temporary directory, where backups are otherwise refused.
    PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: join(dir, "tmp"),
    PATH: [directory, process.env.PATH].join(delimiter),
    PULUMI_BACKEND_URL: `file://${join(dir, "state")}`,
    PULUMI_HOME: join(dir, "home"),
    PULUMI_CONFIG_PASSPHRASE: "",
    PULUMI_SKIP_UPDATE_CHECK: "true",
    // Enables --event-log.
    PULUMI_DEBUG_COMMANDS: "1",
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
    NO_PROXY: "127.0.0.1",
    NO_COLOR: "1",
    ...options.environment,
  };
  const configFile = (stack: string) => join(dir, "config", `Pulumi.${stack}.yaml`);
  const project = projectName(program);
  const pulumi = (argv: readonly string[], cwd = program, input = ""): StartedCommand =>
    startCommand(join(directory, "pulumi"), [...argv, "--non-interactive"], {
      cwd,
      env: environment,
      input,
    });
  const start: Engine["start"] = (stack, ...argv) =>
    pulumi([...argv, "--stack", stack, "--config-file", configFile(stack)]);
  const run: Engine["run"] = (stack, ...argv) => start(stack, ...argv).ended;
  const runPlain: Engine["runPlain"] = (stack, ...argv) =>
    pulumi([...argv, "--stack", stack]).ended;
  return {
    directory: dir,
    environment,
    start,
    run,
    runPlain,
    init: async (stack) => {
      // `stack init` always writes the configuration file next to Pulumi.yaml, even with --config-file.
      const configDirectory = join(dir, "config");
      writeFileSync(join(configDirectory, "Pulumi.yaml"), `name: ${project}\nruntime: nodejs\n`);
      succeed(await pulumi(["stack", "init", stack], configDirectory).ended);
    },
    setSecret: async (stack, key, value) => {
      const argv = ["config", "set", "--secret", key, "--stack", stack];
      succeed(await pulumi([...argv, "--config-file", configFile(stack)], program, value).ended);
    },
    configure: (stack, settings) => {
      const { secrets, ...rest } = keptSettings(configFile(stack));
      const config = Object.fromEntries(
        Object.entries(settings).map(([key, value]) => [
          key.includes(":") ? key : `${project}:${key}`,
          value,
        ]),
      );
      const text = stringify({ ...rest, config: { ...secrets, ...config } });
      writeFileSync(configFile(stack), text, { mode: 0o600 });
    },
    cancel: async (stack) => {
      succeed(await runPlain(stack, "cancel", "--yes"));
    },
    preview: async (stack) => {
      const outcome = await run(stack, "preview", "--json");
      succeed(outcome);
      return JSON.parse(outcome.stdout) as PreviewDigest;
    },
    outputs: async (stack) => {
      const outcome = succeed(await runPlain(stack, "stack", "output", "--json", "--show-secrets"));
      return JSON.parse(outcome.stdout) as Record<string, unknown>;
    },
    state: (stack) =>
      readFileSync(join(dir, "state", ".pulumi", "stacks", project, `${stack}.json`), "utf8"),
    remove: () => {
      removeDirectory(dir);
    },
  };
}

/** A cache directory with the user's binaries but nothing else, because previews write their choice of patches to it. */
function ownCache(home: string): string {
  const shared = cacheDirectory(process.env, currentPlatform());
  const own = cacheDirectory({ XDG_CACHE_HOME: home }, currentPlatform());
  mkdirSync(own, { recursive: true });
  for (const tool of ["talosctl", "etcd", "etcdutl"])
    if (existsSync(join(shared, tool)) && !existsSync(join(own, tool)))
      symlinkSync(join(shared, tool), join(own, tool));
  return home;
}

/** The preview's step for the cluster. */
export function clusterIn({ steps }: PreviewDigest): PreviewStep {
  const step = steps.find(({ urn }) => urn.includes("talos:Talos::"));
  if (step === undefined) throw new Error("the preview has no step for the cluster");
  return step;
}

/** Throws with the whole output if the command failed. */
export function succeed(outcome: CommandOutcome): CommandOutcome {
  if (outcome.exitCode !== 0) {
    throw new Error(`exit code ${String(outcome.exitCode)}:\n${outcome.output}`);
  }
  return outcome;
}

/** Throws with the whole output if the command succeeded. Returns the output. */
export function fail({ exitCode, output }: CommandOutcome): string {
  if (exitCode === 0) throw new Error(`it succeeded:\n${output}`);
  return output;
}

function projectName(dir: string): string {
  const text = readFileSync(join(dir, "Pulumi.yaml"), "utf8");
  return /^name:\s*(\S+)/m.exec(text)?.[1] ?? "";
}

/** Kept from the old configuration: the key of the stack's secrets, and the secrets. */
function keptSettings(file: string): { secrets: Record<string, unknown>; encryptionsalt?: string } {
  if (!existsSync(file)) return { secrets: {} };
  const { config = {}, ...rest } = parse(readFileSync(file, "utf8")) as {
    config?: Record<string, unknown>;
    encryptionsalt?: string;
  };
  const secrets = Object.entries(config).filter(
    ([, value]) => typeof value === "object" && value !== null && "secure" in value,
  );
  return { ...rest, secrets: Object.fromEntries(secrets) };
}

interface CommandOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly input: string;
}

function startCommand(
  program: string,
  argv: readonly string[],
  { input, ...spawnOptions }: CommandOptions,
): StartedCommand {
  const child = spawn(program, argv, { ...spawnOptions, stdio: ["pipe", "pipe", "pipe"] });
  child.stdin.end(input);
  return {
    signal: (name) => child.kill(name),
    waitForOutput: (text) => waitForOutput(child, text),
    onLine: (listener) => {
      for (const input of [child.stdout, child.stderr])
        createInterface({ input }).on("line", listener);
    },
    ended: outcomeOf(child),
  };
}

function waitForOutput(child: ChildProcessWithoutNullStreams, text: RegExp): Promise<void> {
  let output = "";
  const matched = new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (chunk: string) => {
      output += chunk;
      if (text.test(output)) resolve();
    });
    child.once("close", () => {
      reject(new Error(`It exited without printing ${String(text)}:\n${output}`));
    });
  });
  // Avoids an unhandled rejection if it is awaited later.
  matched.catch(() => undefined);
  return matched;
}

function outcomeOf(child: ChildProcessWithoutNullStreams): Promise<CommandOutcome> {
  const started = performance.now();
  return new Promise((resolve, reject) => {
    let output = "";
    let stdout = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout += text;
      output += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
    child.on("error", reject);
    child.on("close", (code) => {
      const milliseconds = performance.now() - started;
      resolve({ exitCode: code ?? -1, output, stdout, milliseconds });
    });
  });
}

/** The cluster in the stack's state. */
interface StoredCluster {
  readonly type: string;
  readonly outputs: {
    readonly talosVersion: string;
    readonly kubernetesVersion: string;
    readonly plan: readonly string[];
    readonly nodes: readonly { readonly name: string; readonly talosVersion: string }[];
  };
  /** Why the last call of the provider failed halfway. */
  readonly initErrors?: readonly string[];
}

interface State {
  readonly checkpoint: { readonly latest: { readonly resources: readonly StoredCluster[] } };
}

export function storedCluster(engine: Engine, stack: string): StoredCluster {
  const { resources } = (JSON.parse(engine.state(stack)) as State).checkpoint.latest;
  const found = resources.find(({ type }) => type.endsWith("/talos:Talos"));
  if (found === undefined) throw new Error("the state has no cluster resource");
  return found;
}

/** Creates the directory of a user's program, with this package installed. */
export function makeProgram(dir: string, source: string): string {
  const modules = join(projectRoot(), "node_modules");
  mkdirSync(join(dir, "node_modules"), { recursive: true });
  symlinkSync(projectRoot(), join(dir, "node_modules", "pulumi-talos-upgrade"));
  symlinkSync(join(modules, "@pulumi"), join(dir, "node_modules", "@pulumi"));
  writeFileSync(join(dir, "package.json"), JSON.stringify({ name: "other", main: "index.js" }));
  const runtime = "runtime:\n  name: nodejs\n  options:\n    typescript: false\n";
  writeFileSync(join(dir, "Pulumi.yaml"), `name: other\n${runtime}`);
  writeFileSync(join(dir, "index.js"), source);
  return dir;
}
