import { once } from "node:events";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { manifestEnding } from "../../provider/backup/file-names";
import { parseManifest } from "../../provider/backup/manifest";
import { type Simulator, startSimulator } from "../../simulator/start-simulator";
import { projectRoot } from "../project-root";
import { pulumiStack, type PulumiStack, type PulumiStackOptions } from "./pulumi-stack";
import { describeVersions, factor, hazardsOf, type Scenario, workloadsOf } from "./scenario";
import { describeEnding, type Ending, tellVerdict, watchHops } from "./outcome";
import type { RealTools } from "./real-tools";

export interface RealStage {
  readonly tools: Extract<RealTools, { kind: "found" }>;
  readonly say: (text: string) => void;
  /** For state, sandbox and backups. Default: `scratch/demo` of this repository, which git ignores. */
  readonly folder?: string;
  /** Receives the output of the engine. Default: it goes to our terminal, live. */
  readonly onOutput?: (text: string) => void;
}

/** Plays the story with the real engine and the real talosctl. Returns the exit code. */
export async function tellWithRealTools(scenario: Scenario, stage: RealStage): Promise<number> {
  const { tools, say, folder = join(projectRoot(), "scratch", "demo") } = stage;
  const simulator = await openSimulator(scenario, folder);
  const hops = watchHops(simulator.sim);
  try {
    say(
      `A simulated cluster is up: ${describeNodes(scenario)}, ${describeVersions(scenario.from)}.`,
    );
    say(`State, backups and logs lie in ${folder}.`);
    const stack = openStack(scenario, simulator, { ...stage, folder });
    await upgrade(scenario, { stack, simulator, say });
    simulator.checker?.finish();
    const { sim } = simulator;
    const ending = {
      sim,
      scenario,
      factor,
      hops: hops(),
      backups: await listBackups(backupsIn(folder)),
    };
    say(`\n${describeEnding(ending)}`);
    const exitCode = tellVerdict(sim, scenario, say);
    if (scenario.keep) await keepRunning(simulator, { stack, tools, say });
    return exitCode;
  } finally {
    simulator.stop();
  }
}

/** The stack that upgrades the sandbox, in the same folder. */
export function openStack(
  scenario: Scenario,
  { mirrors }: Pick<Simulator, "mirrors">,
  {
    tools,
    folder,
    onOutput,
    settings,
  }: Pick<RealStage, "tools" | "onOutput"> & Pick<PulumiStackOptions, "folder" | "settings">,
): PulumiStack {
  return pulumiStack({
    ...tools,
    stack: "demo",
    folder,
    backups: backupsIn(folder),
    proof: scenario.proof,
    hazards: hazardsOf(scenario),
    variables: {
      PULUMI_TALOS_UPGRADE_MIRRORS: mirrors,
      // The sandbox is faster than a real cluster, so the intervals between looks are shorter too.
      PULUMI_TALOS_UPGRADE_PACE: "0.1",
      // The checkout may be in a temporary folder, where backups are otherwise refused. For the demo that is fine.
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: join(folder, "tmp"),
      NO_PROXY: "127.0.0.1",
    },
    ...(onOutput && { onOutput }),
    ...(settings && { settings }),
  });
}

function backupsIn(folder: string): string {
  return join(folder, "backups");
}

interface Scene {
  readonly stack: PulumiStack;
  readonly simulator: Simulator;
  readonly say: (text: string) => void;
}

async function upgrade(scenario: Scenario, { stack, simulator, say }: Scene): Promise<void> {
  const show = async (...command: readonly string[]) => {
    say(`\n$ pulumi ${command.join(" ")}`);
    await stack.show(...command);
  };
  await stack.create(simulator.talosconfig);
  await stack.set({ ...scenario.from });
  say("\nThe stack adopts the cluster as it is:");
  await show("up", "--yes", "--skip-preview", "--suppress-outputs");
  await stack.set({ ...scenario.to });
  say(`\nThe stack's configuration now says ${describeVersions(scenario.to)}:`);
  await show("preview", "--diff");
  await show("up", "--yes", "--skip-preview");
  await show("preview", "--expect-no-changes");
}

// Backups of earlier demos stay: we never delete one. The old state and the durations measured in the fast sandbox
// go.
async function clear(folder: string): Promise<void> {
  const stored = await readdir(backupsIn(folder)).catch(() => []);
  const durations = stored.filter((name) => /^durations.*\.json$/.test(name));
  const old = [
    "state",
    "home",
    "stack",
    "sandbox",
    ...durations.map((name) => join("backups", name)),
  ];
  for (const name of old) {
    await rm(join(folder, name), { recursive: true, force: true });
  }
  await mkdir(folder, { recursive: true, mode: 0o700 });
}

/** Backups of earlier demos stay in the folder. Everything else is new. */
export async function openSimulator(scenario: Scenario, folder: string): Promise<Simulator> {
  await clear(folder);
  const { controlPlanes, workers, from } = scenario;
  return startSimulator({
    sim: { ...from, controlPlanes, workers, workloads: workloadsOf(scenario) },
    factor,
    checker: {},
    directory: join(folder, "sandbox"),
  });
}

/** The newest backups, according to their manifests. */
async function listBackups(folder: string): Promise<Ending["backups"]> {
  const names = await readdir(folder).catch(() => []);
  const manifests = await Promise.all(
    names
      .filter((name) => name.endsWith(manifestEnding))
      .map(async (name) => parseManifest(await readFile(join(folder, name), "utf8"))),
  );
  const [latest] = manifests
    .filter((manifest) => manifest !== undefined)
    .toSorted((left, right) => right.takenAt - left.takenAt);
  if (latest === undefined) return [];
  const { snapshot, proof } = latest;
  return [{ path: join(folder, snapshot.name), size: snapshot.size, proof }];
}

function describeNodes({ controlPlanes, workers }: Scenario): string {
  const control = `${controlPlanes} control-plane node${controlPlanes === 1 ? "" : "s"}`;
  return `${control} and ${workers} worker${workers === 1 ? "" : "s"}`;
}

async function keepRunning(
  { talosconfigPath, kubeconfigPath, sim }: Simulator,
  { stack, tools, say }: RealStage & { readonly stack: PulumiStack },
): Promise<void> {
  const exported = {
    ...stack.environment,
    TALOSCONFIG: talosconfigPath,
    KUBECONFIG: kubeconfigPath,
  };
  const lines = Object.entries(exported)
    .filter(([name]) => name !== "PATH")
    .map(([name, value]) => `  export ${name}='${value}'`);
  const address = [...sim.nodes.values()][0]?.address ?? "";
  say(
    `\nThe cluster stays up until Ctrl-C. In another terminal, in this folder:\n\n${lines.join("\n")}`,
  );
  say(`  ${tools.talosctl} -n ${address} health`);
  const pulumi = join(tools.pulumiDirectory, "pulumi");
  say(`  ${pulumi} preview --diff --stack demo --config-file ${stack.configFile}`);
  await once(process, "SIGINT");
}
