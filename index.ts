import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as pulumi from "@pulumi/pulumi";
import { ClusterUpgrade } from "./components";
import { stackSettings } from "./provider";

/** Pulumi runs the compiled program, so later edits to the sources have no effect. */
async function warnOfStaleBuild(): Promise<void> {
  const build = join(__dirname, "..", "scripts", "set-up", "build.mjs");
  if (!existsSync(build)) return;
  const { isBuilt } = (await import(pathToFileURL(build).href)) as {
    isBuilt: (root: string) => boolean;
  };
  if (isBuilt(join(__dirname, ".."))) return;
  await pulumi.log.warn(
    "The compiled program in dist/ is older than its sources, and Pulumi runs the compiled one. Run `npm run build`.",
  );
}

const checked = warnOfStaleBuild();
const upgrade = new ClusterUpgrade("cluster", stackSettings());

/**
 * Makes an output unknown in the preview of an upgrade. A saved plan would otherwise record the old value, and
 * `pulumi up --plan` would fail after the upgrade.
 */
function live<Value>(output: pulumi.Output<Value>): pulumi.Output<Value> {
  if (!pulumi.runtime.isDryRun()) return output;
  const known = pulumi.all([output, upgrade.plan]);
  return known.apply(([value, lines]) =>
    lines.length === 0 ? value : (pulumi.unknown as typeof value),
  ) as pulumi.Output<Value>;
}

export const talosVersion = live(upgrade.talosVersion);
export const kubernetesVersion = live(upgrade.kubernetesVersion);
export const nodes = live(upgrade.nodes);
// Pulumi waits for exports, so this also makes it wait for the warning.
export const plan = live(pulumi.all([upgrade.plan, checked]).apply(([lines]) => lines));
export const lastUpgrade = live(upgrade.lastUpgrade);
export const gate = live(upgrade.gate);
