import type { VerificationLevel } from "../../provider/model/backup-settings";
import type { SimulatedCluster, SimulatedNode } from "../../simulator/cluster/types";
import { describeVersions, type Scenario } from "./scenario";

export interface Summary {
  readonly sim: SimulatedCluster;
  readonly scenario: Scenario;
  /** Real time per unit of simulated time. */
  readonly factor: number;
  /** Cluster-wide version changes, in order. */
  readonly hops: readonly string[];
  /** Each backup's path, size in bytes and verification level. */
  readonly backups: readonly {
    readonly path: string;
    readonly size: number;
    readonly proof: VerificationLevel;
  }[];
}

/** Describes each hop, the total downtime of each node, and the backups. */
export function describeSummary({ sim, scenario, factor, hops, backups }: Summary): string {
  return [
    `Upgraded from ${describeVersions(scenario.from)} to ${describeVersions(scenario.to)} in ${counted(hops.length, "hop")}.`,
    ...hops.map((hop, index) => `  ${String(index + 1).padStart(2)}. ${hop}`),
    ...[...sim.nodes.keys()].map(
      (name) => `  ${name.padEnd(24)} ${describeDowntime(sim, name, factor)}`,
    ),
    ...backups.map(
      ({ path, size, proof }) => `Backup: ${path} (${size} bytes, verification level: ${proof})`,
    ),
    ...(backups.length === 0 ? ["Backup: none was needed."] : []),
  ].join("\n");
}

function describeDowntime(sim: SimulatedCluster, name: string, factor: number): string {
  const downs = sim.log.filter(({ node, action }) => node === name && action === "down");
  const ups = sim.log.filter(({ node, action }) => node === name && action === "up");
  if (downs.length === 0) return "was never down";
  const total = downs.reduce(
    (sum, { at }, index) => sum + ((ups[index]?.at ?? sim.clock.now()) - at),
    0,
  );
  const seconds = Math.round(total / 1000);
  const reboots = downs.length === 1 ? "" : ` in ${downs.length} reboots`;
  return `was down for ${seconds} s of simulated time (${((total * factor) / 1000).toFixed(1)} s of real time)${reboots}`;
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}

/** Prints whether the simulator confirms the result. Returns the exit code. */
export function printVerdict(
  sim: SimulatedCluster,
  scenario: Scenario,
  print: (text: string) => void,
): number {
  const problems = findProblems(sim, scenario);
  if (problems.length === 0) {
    print("The simulator confirms every version, and no invariant was violated.");
    return 0;
  }
  print(`The simulator found problems:\n${problems.map((line) => `  ${line}`).join("\n")}`);
  return 1;
}

function findProblems(sim: SimulatedCluster, { to }: Scenario): readonly string[] {
  const versions = [...sim.nodes.values()].flatMap((node) => [
    ...differs(`${node.name} runs Talos`, node.running.talosVersion, to.talosVersion),
    ...kubernetesVersionsOf(node).flatMap(({ component, version }) =>
      differs(`${component} on ${node.name} is at`, version, to.kubernetesVersion),
    ),
  ]);
  const violations = sim.violations.map(
    ({ invariant, detail }) => `invariant ${invariant} was violated: ${detail}`,
  );
  return [...versions, ...violations];
}

function differs(subject: string, found: string | undefined, wanted: string): readonly string[] {
  return found === wanted ? [] : [`${subject} ${found ?? "nothing"} instead of ${wanted}`];
}

/** Starts recording. The returned function lists the hops so far, in the order in which they ran. */
export function watchHops(sim: SimulatedCluster): () => readonly string[] {
  const seen: string[] = [];
  const last = commonVersions(sim);
  sim.listeners.add((change) => {
    if (change.kind !== "node") return;
    for (const [component, version] of commonVersions(sim)) {
      const before = last.get(component) ?? version;
      if (before !== version) seen.push(`${component} ${before} → ${version}`);
      last.set(component, version);
    }
  });
  return () => seen;
}

/** The components that have one version on all nodes. Kubelets are left out: most change in the next Talos hop. */
function commonVersions(sim: SimulatedCluster): Map<string, string> {
  const nodes = [...sim.nodes.values()];
  const running = {
    Kubernetes: nodes
      .flatMap(kubernetesVersionsOf)
      .filter(({ component }) => component !== "kubelet")
      .map(({ version }) => version),
    Talos: nodes.map((node) => node.running.talosVersion),
  };
  const common = new Map<string, string>();
  for (const [component, versions] of Object.entries(running)) {
    const [first] = versions;
    if (first !== undefined && new Set(versions).size === 1) common.set(component, first);
  }
  return common;
}

/** The Kubernetes versions that a simulated node actually runs, by component. */
export function kubernetesVersionsOf(
  node: SimulatedNode,
): readonly { readonly component: string; readonly version: string | undefined }[] {
  const staticPods = [...node.staticPods].map(([component, { image }]) => ({
    component,
    version: versionIn(image),
  }));
  return [{ component: "kubelet", version: versionIn(node.kubelet.image) }, ...staticPods];
}

function versionIn(image: string): string | undefined {
  return /:v(\d[^:@]*)/.exec(image)?.[1];
}
