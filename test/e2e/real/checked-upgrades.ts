import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import type { Context } from "mocha";
import { defaultLease } from "../../../provider/inputs/defaults";
import { type Access, type CommandResult, runKubectl, runTalosctl } from "../accept/commands";
import { evaluate, type Versions } from "../accept/evaluate";
import { observeCluster } from "../accept/observe";
import { startWatching } from "../accept/watch";
import {
  fail,
  openEngine,
  succeed,
  type Engine,
  type StartedCommand,
} from "../../integration/engine/support/engine";
import {
  endLanguageHostsOf,
  signalProvider,
  whenProviderExits,
} from "../../integration/engine/support/traces";
import { program } from "../../unit/cli/run-program";
import { type RealCluster, startRealMachine, startRealNodes } from "./real-cluster";

/** Runs kubectl, with the objects as its input. The command is split at spaces. */
export type Kubectl = (command: string, objects?: readonly object[]) => Promise<string>;

/** Upgrades a real cluster with `pulumi up`, and checks the result with talosctl and kubectl only. */
export interface CheckedUpgrades {
  readonly access: Access;
  readonly engine: Engine;
  /** What the provider and the CLI need to reach the cluster and its registry, and the stack's own XDG directories. */
  readonly environment: NodeJS.ProcessEnv;
  /** The default locations, which are in those directories. */
  readonly backupDirectory: string;
  readonly backupKeyFile: string;
  /** Gives the stack these versions and settings, and nothing else but its talosconfig. */
  request(wanted: Versions, settings?: Readonly<Record<string, unknown>>): void;
  up(): StartedCommand;
  /** Starts `pulumi up`, and kills it with its provider once it has printed this line and `delay` has ended. Returns when its Lease has expired. */
  killUpAt(line: RegExp, delay?: (ended: Promise<unknown>) => Promise<void>): Promise<void>;
  /** Starts `pulumi up`, presses Ctrl-C when it prints this line, and returns its output. */
  interruptUpAt(line: RegExp): Promise<string>;
  /** Call after a rollback. A recovery that has merely followed it earns the version one more try. */
  assertHeldAfterSecondTry(): Promise<void>;
  /** Runs the CLI, and logs and returns its output. */
  runCli(...args: readonly string[]): Promise<string>;
  /** Creates a namespace unless it exists. */
  inNamespace(namespace: string): Promise<Kubectl>;
  talosctl(nodes: readonly string[], ...command: readonly string[]): Promise<string>;
  /** Runs `upgrade`, and checks the cluster before, during and after it. */
  checked(wanted: Versions, upgrade: () => Promise<unknown>): Promise<void>;
}

/** For `afterEach`: the runner reports a spec only when all its tests have finished, which takes an hour. */
export function logOutcome(this: Context): void {
  const { state = "", title = "", duration = 0, err } = this.currentTest ?? {};
  console.error(`${state} after ${Math.round(duration / 1_000)} s: ${title}`, err?.message ?? "");
}

/** Starts nodes with these flags of `nodes/up` for the tests of a `describe`. */
export const useRealNodes = (...flags: readonly string[]) =>
  useCluster((context) => startRealNodes(context, ...flags));

/** The same for the machine, with flags of `machine/start`. */
export const useRealMachine = (...flags: readonly string[]) =>
  useCluster((context) => startRealMachine(context, ...flags));

/** The flags of `nodes/up` for nodes that start with one pair of versions, and can be upgraded to another. */
export function versionFlags(from: Versions, to: Versions): readonly string[] {
  const list = (component: keyof Versions): string =>
    [...new Set([from[component], to[component]])].join();
  return ["--talos", list("talos"), "--kubernetes", list("kubernetes")];
}

function useCluster(start: (context: Context) => Promise<RealCluster>) {
  let nodes: RealCluster | undefined;
  let upgrades: CheckedUpgrades | undefined;
  before(async function () {
    nodes = await start(this);
    upgrades = await openUpgrades(nodes);
  });
  afterEach(logOutcome);
  after(async () => {
    await nodes?.stop();
    upgrades?.engine.remove();
  });
  return () => ({ nodes: nodes ?? assert.fail(), upgrades: upgrades ?? assert.fail() });
}

export async function requireSuccess(result: Promise<CommandResult>): Promise<string> {
  const { isGood, text, errorText } = await result;
  assert.ok(isGood, errorText);
  return text;
}

/** Polls until `probe` is true. A probe that throws counts as false. */
export async function until(what: string, probe: () => Promise<boolean>): Promise<void> {
  for (let polls = 0; !(await probe().catch(() => false)); polls += 1) {
    assert.ok(polls < 300, `gave up waiting for ${what}`);
    await setTimeout(2_000);
  }
}

/**
 * A new kubelet minor restarts the static pods, and recreates their mirror pods up to a minute later. A preview in those
 * seconds reports the cluster as unhealthy.
 */
async function requireEmptyPreview(engine: Engine): Promise<void> {
  const preview = () => engine.run("dev", "preview", "--expect-no-changes");
  const first = await preview();
  if (!/ kube-\S+ on \S+ is not ready/.test(first.output)) return void succeed(first);
  await setTimeout(20_000);
  succeed(await preview());
}

export async function openUpgrades({ directory, registry }: RealCluster): Promise<CheckedUpgrades> {
  const access: Access = {
    talosctl: join(directory, "bin", "talosctl"),
    kubectl: join(directory, "bin", "kubectl"),
    talosconfig: join(directory, "talosconfig"),
    kubeconfig: join(directory, "kubeconfig"),
  };
  const connection = {
    PULUMI_TALOS_UPGRADE_TALOSCTL: access.talosctl,
    PULUMI_TALOS_UPGRADE_MIRRORS: ["factory.talos.dev", "ghcr.io", "registry.k8s.io"]
      .map((name) => `${name}=http://${registry}`)
      .join(","),
    NO_PROXY: "127.0.0.1,10.0.0.0/8",
  };
  const engine = await openEngine({ environment: connection });
  const { XDG_STATE_HOME = "", XDG_CONFIG_HOME = "" } = engine.environment;
  const { PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS } = engine.environment;
  const environment = {
    ...connection,
    CI: "",
    XDG_STATE_HOME,
    XDG_CONFIG_HOME,
    PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS,
  };
  await engine.init("dev");
  await engine.setSecret("dev", "talosconfig", await readFile(access.talosconfig, "utf8"));
  const up = (): StartedCommand => {
    const started = engine.start("dev", "up", "--yes", "--skip-preview");
    // In UTC, like the nodes' consoles.
    started.onLine((line) => console.error(new Date().toISOString().slice(11, 19), line));
    return started;
  };
  return {
    access,
    engine,
    environment,
    backupDirectory: join(XDG_STATE_HOME, "pulumi-talos-upgrade", "backups"),
    backupKeyFile: join(XDG_CONFIG_HOME, "pulumi-talos-upgrade", "backup-key.txt"),
    request: (wanted, settings) => {
      engine.configure("dev", {
        talosVersion: wanted.talos,
        kubernetesVersion: wanted.kubernetes,
        ...settings,
      });
    },
    up,
    killUpAt: async (line, delay) => {
      const killed = up();
      await killed.waitForOutput(line);
      await delay?.(killed.ended);
      killed.signal("SIGKILL");
      signalProvider({ engine }, "SIGKILL");
      endLanguageHostsOf({ engine });
      await Promise.all([killed.ended, whenProviderExits({ engine })]);
      await engine.cancel("dev");
      // Until then, the next run would end with LEASE_HELD.
      await setTimeout(defaultLease.durationMs);
    },
    interruptUpAt: async (line) => {
      const interrupted = up();
      await interrupted.waitForOutput(line);
      interrupted.signal("SIGINT");
      return fail(await interrupted.ended);
    },
    assertHeldAfterSecondTry: async () => {
      let output = fail(await up().ended);
      if (output.includes("Code: ROLLED_BACK")) output = fail(await up().ended);
      assert.match(output, /NODE_FELL_BACK_BEFORE/);
    },
    runCli: async (...args) => {
      const options = {
        env: environment,
        cwd: engine.directory,
        all: true,
        reject: false,
      } as const;
      const { all } = await execa(process.execPath, [program, ...args], options);
      console.error(all);
      return all;
    },
    inNamespace: async (namespace) => {
      const kubectl: Kubectl = (command, objects) => {
        const input = JSON.stringify({ apiVersion: "v1", kind: "List", items: objects });
        const args = ["--namespace", namespace, ...command.split(" ")];
        return requireSuccess(runKubectl(access, args, { input, seconds: 600 }));
      };
      const metadata = { name: namespace };
      await kubectl("apply -f -", [{ apiVersion: "v1", kind: "Namespace", metadata }]);
      return kubectl;
    },
    talosctl: (nodes, ...command) =>
      requireSuccess(runTalosctl(access, ["--nodes", nodes.join(), ...command], { seconds: 120 })),
    checked: async (wanted, upgrade) => {
      const before = await observeCluster(access, { minutes: 5 });
      const watching = startWatching(access, before.nodes);
      try {
        await upgrade();
      } catch (error) {
        await watching.finish();
        throw error;
      }
      const after = await observeCluster(access, { minutes: 10, before });
      const seen = await watching.finish();
      const succeeded = { isGood: true, codes: [] };
      const results = { up: succeeded, previewAfterwards: succeeded, minutes: 0, after, seen };
      const findings = evaluate({ request: wanted, before, upgrade: results });
      console.error("observed during the upgrade:", JSON.stringify(seen));
      assert.deepEqual(
        findings.filter(({ isGood }) => !isGood),
        [],
      );
      await requireEmptyPreview(engine);
    },
  };
}
