import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { manifestSuffix } from "../../provider/backup/file-names";
import { parseManifest } from "../../provider/backup/manifest";
import { type Simulator, startSimulator } from "../../simulator/start-simulator";
import { projectRoot } from "../project-root";
import { badReleaseOf, badReleaseSettings, showBadRelease } from "./bad-release";
import { highlighter } from "./highlights";
import { pulumiStack, type PulumiStack, type PulumiStackOptions } from "./pulumi-stack";
import { describeVersions, factor, hazardsOf, type Scenario, workloadsOf } from "./scenario";
import { describeSummary, type Summary, printVerdict, watchHops } from "./outcome";
import type { RealTools } from "./real-tools";

export interface RealRunOptions {
  readonly tools: Extract<RealTools, { kind: "found" }>;
  readonly print: (text: string) => void;
  /** For state, simulator files and backups. Defaults to the git-ignored `scratch/demo`. */
  readonly directory?: string;
  /** Receives pulumi's full output. */
  readonly onOutput?: (text: string) => void;
}

/** Runs the scenario with the real pulumi and talosctl. Returns the exit code. */
export async function runWithRealTools(
  scenario: Scenario,
  options: RealRunOptions,
): Promise<number> {
  const { tools, print, directory = join(projectRoot(), "scratch", "demo") } = options;
  const simulator = await openSimulator(scenario, directory);
  const hops = watchHops(simulator.sim);
  try {
    print(
      `A simulated cluster is up: ${describeNodes(scenario)}, ${describeVersions(scenario.from)}.`,
    );
    const logFile = join(directory, "output.log");
    print(`These are excerpts. Pulumi's full output is in ${logFile}.`);
    const highlight = highlighter(print);
    const onOutput = (text: string): void => {
      appendFileSync(logFile, text);
      highlight(text);
      options.onOutput?.(text);
    };
    const stack = openStack(scenario, simulator, { tools, directory, onOutput });
    await upgrade(scenario, { stack, simulator, print });
    const { sim } = simulator;
    const backups = await listBackups(backupsIn(directory));
    print(`\n${describeSummary({ sim, scenario, factor, hops: hops(), backups })}`);
    const isUndone = await tryBadRelease(scenario, { stack, simulator, print }, logFile);
    simulator.checker?.finish();
    const exitCode = printVerdict(sim, scenario, print);
    if (scenario.keep) await keepRunning(simulator, { stack, tools, print });
    return isUndone ? exitCode : 1;
  } finally {
    simulator.stop();
  }
}

/** The stack that upgrades the simulated cluster. */
export function openStack(
  scenario: Scenario,
  { mirrors }: Pick<Simulator, "mirrors">,
  {
    tools,
    directory,
    onOutput,
    settings,
  }: Pick<RealRunOptions, "tools" | "onOutput"> &
    Pick<PulumiStackOptions, "settings"> & { readonly directory: string },
): PulumiStack {
  return pulumiStack({
    ...tools,
    stack: "demo",
    directory,
    backups: backupsIn(directory),
    proof: scenario.proof,
    hazards: hazardsOf(scenario),
    variables: {
      PULUMI_TALOS_UPGRADE_MIRRORS: mirrors,
      // The simulator is faster than a real cluster, so poll more often and observe pods for less time.
      PULUMI_TALOS_UPGRADE_PACE: "0.05",
      // The checkout may be in a temporary directory, where backups are otherwise refused.
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: join(directory, "tmp"),
      NO_PROXY: "127.0.0.1",
      // The simulator has its own certificate authorities.
      NODE_EXTRA_CA_CERTS: "",
    },
    ...(onOutput && { onOutput }),
    ...(settings && { settings }),
  });
}

function backupsIn(directory: string): string {
  return join(directory, "backups");
}

interface DemoContext {
  readonly stack: PulumiStack;
  readonly simulator: Simulator;
  readonly print: (text: string) => void;
}

async function upgrade(
  scenario: Scenario,
  { stack, simulator, print }: DemoContext,
): Promise<void> {
  const show = async (...command: readonly string[]) => {
    print(`\n$ pulumi ${command.join(" ")}`);
    await stack.show(...command);
  };
  await stack.create(simulator.talosconfig);
  await stack.set({ ...scenario.from });
  await stack.show("up", "--yes", "--skip-preview");
  await stack.set({ ...scenario.to });
  print("\nA stack has adopted it. Change two lines:");
  for (const name of ["talosVersion", "kubernetesVersion"] as const)
    print(`  ${name}: ${scenario.from[name]} → ${scenario.to[name]}`);
  await show("preview", "--diff");
  await show("up", "--yes", "--skip-preview");
  await stack.show("preview", "--expect-no-changes");
}

/** The pace shortens no timeout. This is several minutes of simulated time. */
const recoverySeconds = 5;

/** False unless the release was stopped and rolled back, or the scenario has none. */
async function tryBadRelease(
  scenario: Scenario,
  { stack, simulator: { sim }, print }: DemoContext,
  logFile: string,
): Promise<boolean> {
  const talosVersion = badReleaseOf(scenario);
  if (talosVersion === undefined) return true;
  const request = async (): Promise<string | undefined> => {
    const settings = Object.entries(badReleaseSettings(recoverySeconds)).map(
      ([name, value]) => [name, JSON.stringify(value)] as const,
    );
    await stack.set({ ...Object.fromEntries(settings), talosVersion });
    print("$ pulumi up --yes --skip-preview");
    // The update must fail, and its code says how.
    await stack.show("up", "--yes", "--skip-preview").catch(() => undefined);
    await stack.set({ talosVersion: scenario.to.talosVersion });
    return /^\s*Code: (\w+)/m.exec(await readFile(logFile, "utf8"))?.[1];
  };
  return showBadRelease(talosVersion, { sim, print, upgrade: request });
}

// Removes the old state and the durations measured in the simulator. Backups of earlier demos are never deleted.
async function clear(directory: string): Promise<void> {
  const stored = await readdir(backupsIn(directory)).catch(() => []);
  const measured = stored.filter((name) => /^durations.*\.json$/.test(name));
  const old = [
    "state",
    "home",
    "stack",
    "sandbox",
    "output.log",
    ...measured.map((name) => join("backups", name)),
  ];
  for (const name of old) {
    await rm(join(directory, name), { recursive: true, force: true });
  }
  await mkdir(directory, { recursive: true, mode: 0o700 });
}

/**
 * In simulated milliseconds, shorter than the defaults. The boot keeps its length, because talosctl does not always exit
 * after a shorter one.
 */
const durations = { pullImage: 5_000, install: 10_000, staticPodsReady: 10_000 };

/** Resets the directory, except for the backups of earlier demos. */
export async function openSimulator(scenario: Scenario, directory: string): Promise<Simulator> {
  await clear(directory);
  const { controlPlanes, workers, from } = scenario;
  return startSimulator({
    sim: { ...from, controlPlanes, workers, workloads: workloadsOf(scenario), durations },
    factor,
    checker: {},
    directory: join(directory, "sandbox"),
  });
}

/** The latest backup, according to the manifests. */
async function listBackups(directory: string): Promise<Summary["backups"]> {
  const names = await readdir(directory).catch(() => []);
  const manifests = await Promise.all(
    names
      .filter((name) => name.endsWith(manifestSuffix))
      .map(async (name) => parseManifest(await readFile(join(directory, name), "utf8"))),
  );
  const [latest] = manifests
    .filter((manifest) => manifest !== undefined)
    .toSorted((left, right) => right.takenAt - left.takenAt);
  if (latest === undefined) return [];
  const { snapshot, proof } = latest;
  return [{ path: join(directory, snapshot.name), size: snapshot.size, proof }];
}

function describeNodes({ controlPlanes, workers }: Scenario): string {
  const control = `${controlPlanes} control-plane node${controlPlanes === 1 ? "" : "s"}`;
  return `${control} and ${workers} worker${workers === 1 ? "" : "s"}`;
}

async function keepRunning(
  { talosconfigPath, kubeconfigPath, sim }: Simulator,
  { stack, tools, print }: RealRunOptions & { readonly stack: PulumiStack },
): Promise<void> {
  const exported = {
    ...stack.environment,
    TALOSCONFIG: talosconfigPath,
    KUBECONFIG: kubeconfigPath,
  };
  const lines = Object.entries(exported)
    .filter(([name]) => name !== "PATH" && name !== "NODE_EXTRA_CA_CERTS")
    .map(([name, value]) => `  export ${name}='${value}'`);
  const address = [...sim.nodes.values()][0]?.address ?? "";
  print(
    `\nThe cluster stays up until Ctrl-C. In another terminal, in this directory:\n\n${lines.join("\n")}`,
  );
  print(`  ${tools.talosctl} -n ${address} health`);
  const pulumi = join(tools.pulumiDirectory, "pulumi");
  print(`  ${pulumi} preview --diff --stack demo --config-file ${stack.configFile}`);
  await once(process, "SIGINT");
}
