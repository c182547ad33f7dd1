import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { isOlder } from "../../provider/model/version";
import { talosReleases } from "../../simulator/cluster/factory/releases";
import { projectRoot } from "../project-root";
import { describeVersions, type Scenario } from "./scenario";
import { openSimulator, openStack, type RealStage } from "./run-with-real-tools";
import { tellVerdict } from "./outcome";

/**
 * Upgrades a cluster by a patch, which tells how long it takes there. Then rehearses the requested upgrade, does it, and
 * draws both beside each other. Returns the exit code.
 */
export async function tellRehearsal(scenario: Scenario, stage: RealStage): Promise<number> {
  const { say, folder = join(projectRoot(), "scratch", "demo") } = stage;
  const simulator = await openSimulator(scenario, folder);
  try {
    const stack = openStack(scenario, simulator, { ...stage, folder });
    const command = async (...words: readonly string[]) => {
      say(`\n$ npx pulumi-talos-upgrade ${words.join(" ")}`);
      await runCommand(words, { environment: stack.environment, onOutput: stage.onOutput });
    };
    const up = async () => {
      say("\n$ pulumi up");
      await stack.show("up", "--yes", "--skip-preview", "--suppress-outputs");
    };
    await stack.create(simulator.talosconfig);
    const patch = patchOf(scenario);
    await stack.set({ ...patch });
    say(
      `A patch first, ${describeVersions(patch)}, so that it is known how long this cluster takes:`,
    );
    await up();
    await stack.set({ ...scenario.to });
    say(`\nHow will the upgrade to ${describeVersions(scenario.to)} go?`);
    const access = ["--stack-file", stack.configFile, "--talosconfig", simulator.talosconfigPath];
    const rehearsal = join(folder, "rehearsal.html");
    await command("rehearse", ...access, "--page", rehearsal);
    await up();
    const report = join(folder, "report.html");
    const backups = ["--directory", join(folder, "backups")];
    await command("report", ...backups);
    await command("report", ...backups, "--page", report);
    simulator.checker?.finish();
    await open(report);
    return tellVerdict(simulator.sim, scenario, say);
  } finally {
    simulator.stop();
  }
}

/** The next patch of both, as far as there is one on the way. */
export function patchOf({ from, to }: Pick<Scenario, "from" | "to">): Scenario["from"] {
  const next = (version: string, requested: string): string => {
    const patch = version.replace(/\d+$/, (digits) => String(Number(digits) + 1));
    return isOlder(requested, patch) ? version : patch;
  };
  const talosVersion = next(from.talosVersion, to.talosVersion);
  return {
    talosVersion: talosReleases().includes(talosVersion) ? talosVersion : from.talosVersion,
    kubernetesVersion: next(from.kubernetesVersion, to.kubernetesVersion),
  };
}

/** Its exit code 2 only says that something is to be done. */
async function runCommand(
  words: readonly string[],
  { environment, onOutput }: { environment: NodeJS.ProcessEnv } & Pick<RealStage, "onOutput">,
): Promise<void> {
  const program = join(projectRoot(), "dist", "cli", "pulumi-talos-upgrade.js");
  const output = onOutput === undefined ? "inherit" : "pipe";
  const env = { ...process.env, ...environment };
  const child = spawn(process.execPath, [program, ...words], {
    env,
    stdio: ["ignore", output, output],
  });
  for (const stream of [child.stdout, child.stderr])
    stream?.on("data", (text: Buffer) => onOutput?.(text.toString()));
  const [code] = (await once(child, "close")) as [number | null];
  if (code !== 0 && code !== 2) throw new Error(`${words[0] ?? ""} ended with ${String(code)}.`);
}

/** In the browser of whoever sits at a terminal. */
async function open(page: string): Promise<void> {
  if (!process.stdout.isTTY || process.env["CI"] !== undefined) return;
  const opener = process.platform === "darwin" ? "open" : "xdg-open";
  const child = spawn(opener, [page], { stdio: "ignore", detached: true });
  await Promise.race([once(child, "spawn"), once(child, "error")]);
  child.unref();
}
