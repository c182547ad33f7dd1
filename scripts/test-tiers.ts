import { readdirSync } from "node:fs";
import { join } from "node:path";

/** `test` and `integration` share the quick specs, and `unit` is a part of `test`. `all` adds `*.slow.test.ts`. */
export type Tier = "unit" | "test" | "integration" | "all";

// All paths are directories or files below test/.

// Quick specs that start pulumi or talosctl. Any other that looks for one does not find it, even if it is installed.
const needBinaries = [
  "integration/contract/talos.test.ts",
  "integration/engine",
  "integration/wire",
  "unit/provider/adapters/system/supervisor.test.ts",
  "unit/provider/adapters/talosctl",
  "unit/scripts/demo",
];

// Quick specs that need no binary, but would take `npm test` beyond four minutes on two slow cores.
const longSimulations = [
  "integration/compatibility",
  "simulation/backup-defects.test.ts",
  "simulation/bad-changes",
  "simulation/cases",
  "simulation/conditions.test.ts",
  "simulation/connection",
  "simulation/cuts",
  "simulation/fallback.test.ts",
  "simulation/fixed-seeds.test.ts",
  "simulation/fleet/seeds.test.ts",
  "simulation/gate",
  "simulation/hazards.test.ts",
  "simulation/hooks.test.ts",
  "simulation/interrupts",
  "simulation/kubelets",
  "simulation/planted-faults.test.ts",
  "simulation/record.test.ts",
  "simulation/reference-clusters",
  "simulation/repairs",
  "simulation/restores",
  "simulation/retries.test.ts",
  "simulation/scenario",
  "simulation/screens/failed-wave.test.ts",
  "simulation/seeds.test.ts",
  "simulation/tier-samples.test.ts",
  "simulation/traffic.test.ts",
  "simulation/two-upgraders.test.ts",
  "simulation/watches.test.ts",
  "unit/cli/backup/recover/restore-etcd.test.ts",
  "unit/cli/lease-commands.test.ts",
  "unit/cli/rehearse/calibrate.test.ts",
  "unit/cli/rehearse/run-scenario.test.ts",
  "unit/provider/run/cluster/checks/checks.test.ts",
  "unit/provider/run/job/notify/hooks.test.ts",
  "unit/provider/run/recovery/rollback/roll-back-boots.test.ts",
  "unit/provider/run/recovery/rollback/roll-back-node.test.ts",
  "unit/provider/run/run.test.ts",
  "unit/provider/run/upgrade/kubernetes/broken-components.test.ts",
  "unit/provider/run/upgrade/kubernetes/pull-proxy.test.ts",
  "unit/provider/run/upgrade/manifests/proxy-canary.test.ts",
  "unit/provider/run/upgrade/node/first-node.test.ts",
  "unit/provider/run/upgrade/steps",
  "unit/provider/run/cluster/workloads",
];

// Too slow even for --all. Each has its own command in package.json.
const onlyWhenNamed = ["integration/matrix", "integration/interrupt", "e2e/real"];

// In `npm test`, but not in `test:unit`: these simulate whole upgrades, start processes, or compute for seconds.
const heavyUnits = [
  "unit/cli/backup/recover",
  "unit/cli/backup/restore",
  "unit/cli/pulumi-talos-upgrade.test.ts",
  "unit/cli/rehearse",
  "unit/parsers",
  "unit/provider/adapters/system",
  "unit/provider/backup/encryption",
  "unit/provider/backup/ended-backup.test.ts",
  "unit/provider/health-checks/prometheus.test.ts",
  "unit/provider/lifecycle",
  "unit/provider/run",
  "unit/provider/shell.test.ts",
  "unit/scripts",
  "unit/simulator/cli.test.ts",
];

// Specs with real binaries come first: they take longest, and must not compete with the others for the processor.
// The real nodes come before the emulated machine, because they show a fault sooner.
const first = [
  "integration/engine",
  "integration/wire",
  "integration/quorum",
  "unit/scripts/demo",
  "e2e/real/nodes.test.ts",
];
// These only compute and have no deadlines. The simulations use every free core, so they come last, or with --all run on their own.
// The longest of them start first, so that none of those runs alone at the end.
const last = [
  "unit/parsers",
  "simulation/repairs",
  "simulation/kubelets",
  "simulation/gate",
  "simulation/retries.test.ts",
  "simulation/conditions.test.ts",
  "simulation/seeds.test.ts",
  "simulation/fleet",
  "simulation/cases",
  "simulation",
];

/** All spec files, as paths from the project's root, in the order in which they start. */
export function listSpecs(root: string): string[] {
  return readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => `test/${file}`)
    .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b, "en"));
}

export function isInTier(spec: string, tier: Tier): boolean {
  const isIn = (paths: readonly string[]): boolean => findPosition(spec, paths) >= 0;
  if (isIn(onlyWhenNamed)) return false;
  if (tier === "all") return true;
  if (spec.endsWith(".slow.test.ts")) return false;
  if (isIn(needBinaries) || isIn(longSimulations)) return tier === "integration";
  if (tier === "unit") return isIn(["unit"]) && !isIn(heavyUnits);
  return tier === "test";
}

/** These need no binary. */
export function isSimulation(spec: string): boolean {
  return spec.startsWith("test/simulation/");
}

function rank(spec: string): number {
  const position = findPosition(spec, first);
  return position >= 0 ? position - first.length : findPosition(spec, last) + 1;
}

function findPosition(spec: string, paths: readonly string[]): number {
  return paths.findIndex((path) => `${spec}/`.startsWith(`test/${path}/`));
}
