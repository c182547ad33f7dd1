import { highestVersion, isOlder, minorOf } from "../../provider/model/version";
import { injectDefect } from "../../simulator/cluster/defects/inject-defect";
import { talosReleases } from "../../simulator/cluster/factory/releases";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import type { Scenario } from "./scenario";

/** The timeout only keeps the demo of a bad release short. */
export function badReleaseSettings(recoverySeconds: number): Readonly<Record<string, unknown>> {
  return { timeouts: { recoverySeconds } };
}

/** A newer patch of the scenario's target. Undefined without one, and for a control plane that a reboot takes down. */
export function badReleaseOf({ to, controlPlanes }: Scenario): string | undefined {
  if (controlPlanes < 3) return undefined;
  const patches = talosReleases().filter((each) => minorOf(each) === minorOf(to.talosVersion));
  return highestVersion(patches.filter((each) => isOlder(to.talosVersion, each)));
}

interface BadRun {
  readonly sim: SimulatedCluster;
  readonly print: (text: string) => void;
  /** Requests the release, and returns the code of the error. */
  readonly upgrade: () => Promise<string | undefined>;
}

/** Keeps a DaemonSet from starting on this release. Returns whether the run stopped at one node, and rolled it back. */
export async function showBadRelease(
  talosVersion: string,
  { sim, print, upgrade }: BadRun,
): Promise<boolean> {
  print(`\nNow a bad release. A DaemonSet cannot start on Talos ${talosVersion}:`);
  injectDefect(sim, { kind: "plugin-crashes", talosVersion });
  const start = sim.log.length;
  const code = await upgrade();
  const reboots = sim.log.slice(start).filter(({ action }) => action === "down");
  const reached = new Set(reboots.map(({ node }) => node));
  print(`The bad release reached ${reached.size} of ${sim.nodes.size} nodes.\n`);
  return code === "ROLLED_BACK" && reached.size === 1;
}
