import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Context } from "mocha";
import type { Access } from "../accept/commands";
import { evaluate, type Versions } from "../accept/evaluate";
import { observeCluster } from "../accept/observe";
import { startWatching } from "../accept/watch";
import {
  openEngine,
  succeed,
  type Engine,
  type StartedCommand,
} from "../../integration/engine/support/engine";
import type { RealCluster } from "./real-cluster";

/** Upgrades a real cluster with `pulumi up`, and checks the result with talosctl and kubectl only. */
export interface CheckedUpgrades {
  readonly access: Access;
  readonly engine: Engine;
  /** What the provider and the CLI need to reach the cluster and its registry. */
  readonly environment: NodeJS.ProcessEnv;
  request(wanted: Versions, settings?: Readonly<Record<string, unknown>>): void;
  up(): StartedCommand;
  /** Runs `upgrade`, and checks the cluster before, during and after it. */
  checked(wanted: Versions, upgrade: () => Promise<unknown>): Promise<void>;
}

/** For `afterEach`: the runner reports a spec only when all its tests have finished, which takes an hour. */
export function logOutcome(this: Context): void {
  const { state = "", title = "", duration = 0, err } = this.currentTest ?? {};
  console.error(`${state} after ${Math.round(duration / 1_000)} s: ${title}`, err?.message ?? "");
}

export async function openUpgrades({ directory, registry }: RealCluster): Promise<CheckedUpgrades> {
  const access: Access = {
    talosctl: join(directory, "bin", "talosctl"),
    kubectl: join(directory, "bin", "kubectl"),
    talosconfig: join(directory, "talosconfig"),
    kubeconfig: join(directory, "kubeconfig"),
  };
  const environment = {
    PULUMI_TALOS_UPGRADE_TALOSCTL: access.talosctl,
    PULUMI_TALOS_UPGRADE_MIRRORS: ["factory.talos.dev", "ghcr.io", "registry.k8s.io"]
      .map((name) => `${name}=http://${registry}`)
      .join(","),
    NO_PROXY: "127.0.0.1,10.0.0.0/8",
  };
  const engine = await openEngine({ environment });
  await engine.init("dev");
  await engine.setSecret("dev", "talosconfig", await readFile(access.talosconfig, "utf8"));
  return {
    access,
    engine,
    environment,
    request: (wanted, settings) => {
      engine.configure("dev", {
        talosVersion: wanted.talos,
        kubernetesVersion: wanted.kubernetes,
        backup: { directory: join(engine.directory, "backups") },
        // The lease of a killed run is taken over after two minutes.
        lease: { waitSeconds: 300 },
        ...settings,
      });
    },
    up: () => {
      const started = engine.start("dev", "up", "--yes", "--skip-preview");
      const ended = started.ended.then((outcome) => {
        console.error(outcome.output);
        return outcome;
      });
      return { ...started, ended };
    },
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
      succeed(await engine.run("dev", "preview", "--expect-no-changes"));
    },
  };
}
