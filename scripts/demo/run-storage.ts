import { existsSync } from "node:fs";
import { join } from "node:path";
import { actAs } from "../../simulator/cluster/record";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { projectRoot } from "../project-root";
import { describeVersions, type Scenario } from "./scenario";
import { openSimulator, openStack, type RealRunOptions } from "./run-with-real-tools";
import { printVerdict } from "./outcome";

const rebalanceMs = 10_000;

/**
 * Upgrades a cluster with Rook Ceph. The run waits for Ceph, sets and clears a flag with hooks, is stopped by a health
 * check after the first node, resumes, and soaks its first worker. Returns the exit code.
 */
export async function runStorage(scenario: Scenario, options: RealRunOptions): Promise<number> {
  const { print, directory = join(projectRoot(), "scratch", "demo") } = options;
  const simulator = await openSimulator(scenario, directory);
  const { sim } = simulator;
  const flag = join(directory, "noout");
  const printFlag = (): void => {
    print(
      `\nThe flag noout is ${existsSync(flag) ? "set" : "clear"}, and ${upgraded(sim, scenario)}.`,
    );
  };
  try {
    const settings = settingsFor(flag);
    const stack = openStack(scenario, simulator, { ...options, directory, settings });
    installCeph(sim);
    await stack.create(simulator.talosconfig);
    await stack.set({ ...scenario.from });
    print("The stack adopts a cluster with Ceph:");
    await stack.show("up", "--yes", "--skip-preview", "--suppress-outputs");

    await stack.set({ ...scenario.to });
    setHealth(sim, "HEALTH_WARN");
    print(
      `\nCeph is rebalancing, so the upgrade to ${describeVersions(scenario.to)} waits. After the first node, a disk fails:`,
    );
    setTimeout(() => {
      setHealth(sim, "HEALTH_OK");
    }, rebalanceMs);
    const unwatch = breakAfterFirstNode(sim, scenario);
    const isStopped = await stack.show("up", "--yes", "--skip-preview", "--suppress-outputs").then(
      () => false,
      () => true,
    );
    unwatch();
    printFlag();
    if (!isStopped) throw new Error("The health check did not stop the upgrade.");

    print("\nThe disk is replaced, and the same command resumes the upgrade:");
    setHealth(sim, "HEALTH_OK");
    await stack.show("up", "--yes", "--skip-preview", "--suppress-outputs");
    printFlag();
    simulator.checker?.finish();
    return printVerdict(sim, scenario, print);
  } finally {
    simulator.stop();
  }
}

function settingsFor(flag: string): Readonly<Record<string, unknown>> {
  return {
    healthChecks: [
      {
        apiVersion: "ceph.rook.io/v1",
        kind: "CephCluster",
        expr: 'status.ceph.health == "HEALTH_OK"',
        timeout: "20s",
      },
    ],
    hooks: {
      beforeRun: [{ command: ["touch", flag] }],
      afterRun: [{ command: ["rm", flag] }],
    },
    workers: { soakSeconds: 5 },
  };
}

/** The Ceph operator. Its writes are not attributed to the upgrade. */
const rook = "rook-ceph-operator";
const group = "ceph.rook.io";
const names = { kind: "CephCluster", plural: "cephclusters", singular: "cephcluster" };
const cluster = { namespace: "rook-ceph", name: "rook-ceph" };

function installCeph(sim: SimulatedCluster): void {
  const { kubernetes } = sim;
  actAs(sim, rook, () => {
    kubernetes.create({
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${names.plural}.${group}` },
      spec: {
        ...{ group, names, scope: "Namespaced" },
        versions: [{ name: "v1", served: true, storage: true }],
      },
    });
    kubernetes.create({
      ...{ apiVersion: `${group}/v1`, kind: names.kind, metadata: { ...cluster } },
      status: { ceph: { health: "HEALTH_OK" } },
    });
  });
}

function setHealth(sim: SimulatedCluster, health: string): void {
  const { kubernetes } = sim;
  const found = kubernetes.get(names.kind, cluster.namespace, cluster.name);
  if (found === undefined) return;
  actAs(sim, rook, () => kubernetes.update({ ...found, status: { ceph: { health } } }));
}

/** Returns the function that stops watching. */
function breakAfterFirstNode(sim: SimulatedCluster, { to }: Scenario): () => void {
  const watch = (
    change: Parameters<Parameters<SimulatedCluster["listeners"]["add"]>[0]>[0],
  ): void => {
    if (change.kind !== "log" || change.entry.action !== "uncordon") return;
    // A worker is also drained for its kubelet, before any node gets the new Talos.
    if (sim.nodes.get(change.entry.node ?? "")?.running.talosVersion !== to.talosVersion) return;
    sim.listeners.delete(watch);
    setHealth(sim, "HEALTH_ERR");
  };
  sim.listeners.add(watch);
  return () => sim.listeners.delete(watch);
}

function upgraded({ nodes }: SimulatedCluster, { to }: Scenario): string {
  const all = [...nodes.values()];
  const done = all.filter(({ running }) => running.talosVersion === to.talosVersion);
  return `Talos ${to.talosVersion} is on ${done.length} of ${all.length} nodes`;
}
