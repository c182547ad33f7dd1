import assert from "node:assert/strict";
import type { RestorePlan } from "../../../cli/backup/recover/plan";
import { newProgress, remainingSteps } from "../../../cli/backup/recover/progress";
import type { RestorePorts } from "../../../cli/backup/recover/restore";
import { restoreEtcd } from "../../../cli/backup/recover/restore-etcd";
import { readConsent, scriptCommands } from "../../../cli/backup/recover/script-commands";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { isWaitingForData } from "../../../simulator/cluster/etcd/lifecycle";
import { armFault } from "../../../simulator/cluster/faults";
import { goDown } from "../../../simulator/cluster/sequences/shutdown";
import { ephemeralOf } from "../../../simulator/cluster/node/ephemeral";
import { loseEtcd, snapshotEtcd } from "../../../simulator/cluster/operations/etcd";
import { resetNode } from "../../../simulator/cluster/operations/power";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { simulatedClockPort } from "../../../simulator/in-process";
import { memoryFiles } from "../../../simulator/in-process/memory-files";
import {
  createProcessLifetime,
  requireKubernetesApi,
} from "../../../simulator/in-process/process-lifetime";
import { restoreCommandsPort, restoreReadsPort } from "../../../simulator/in-process/restore-ports";
import { talosApiPort } from "../../../simulator/in-process/talos-api-port";
import { talosctlPort } from "../../../simulator/in-process/talosctl-port";
import { smallCluster } from "../../unit/simulator/cluster/fixtures/small-cluster";

export const volumePath = "/var/lib/longhorn";

export interface RunOptions {
  /** The script's environment. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Replaces ports, to inject a fault. */
  readonly wrap?: (ports: RestorePorts) => Partial<RestorePorts>;
  /** Kills the script when this returns true. It is called for each line of output and each change of the cluster. */
  readonly killsAt?: (step: string) => boolean;
  readonly snapshot?: Uint8Array;
}

/**
 * A cluster with a snapshot, in virtual time. Each control-plane node has a volume on EPHEMERAL, and the ConfigMap
 * `later` was created after the snapshot.
 */
export function restorableCluster(options: CreateClusterOptions = {}) {
  const at = smallCluster({ talosVersion: "1.13.0", workers: 1, workloads: [], ...options });
  const { sim, clock } = at;
  const [controlPlane, workers] = (["controlplane", "worker"] as const).map((wanted) =>
    [...sim.nodes.values()].filter(({ role }) => role === wanted),
  ) as [SimulatedNode[], SimulatedNode[]];
  for (const node of controlPlane) ephemeralOf(node).directories.set(volumePath, "replicas");
  const snapshot = snapshotEtcd(sim, at.controlPlane(1));
  const later = { namespace: "default", name: "later" };
  sim.kubernetes.create({ apiVersion: "v1", kind: "ConfigMap", metadata: later });
  const pass = (ms: number) =>
    at.play(new Promise<void>((resolve) => void clock.after(ms, resolve)));
  /** What `restore-help` would find now. */
  const planNow = (): RestorePlan => ({
    version: 1,
    directory: "/project",
    flags: { stack: "prod" },
    talosAuthority: "",
    snapshot: {
      location: { kind: "file", path: "/snapshot" },
      bucket: { pathStyle: false },
      encryption: { kind: "none" },
      isDatabaseCopy: false,
    },
    nodes: controlPlane.map(({ name, address, isUp }) => ({ name, address, isReachable: isUp })),
    workers: workers.map(({ name, address }) => ({ name, address })),
  });
  const powerSwitches: (() => void)[] = [];
  const state = { pauses: 0, plan: undefined as RestorePlan | undefined };

  function openPorts(file: Uint8Array) {
    const lifetime = createProcessLifetime(sim);
    const context = { sim, lifetime, files: memoryFiles() };
    context.files.writeBytes("/snapshot", file);
    const commands = restoreCommandsPort(context);
    const ports: RestorePorts = {
      talos: { ...talosApiPort(sim, lifetime), ...restoreReadsPort(context) },
      talosctl: {
        ...talosctlPort({ ...context, clientVersion: "1.13.0", fault: () => undefined }),
        ...commands,
        bootstrap: (...given) => {
          // Any other member would keep the old cluster alive, or never join the new one.
          const others = controlPlane.filter((node) => node.isUp && !isWaitingForData(sim, node));
          assert.deepEqual(names(others), [], "these nodes were not waiting at the bootstrap");
          return commands.bootstrap(...given);
        },
      },
      endpoints: controlPlane.map(({ address }) => address),
      pauseUpgrades: async () => {
        await lifetime.wait(10);
        requireKubernetesApi(sim);
        state.pauses += 1;
      },
      clock: simulatedClockPort(sim, lifetime),
    };
    return { lifetime, ports };
  }

  /** Runs the script, which was generated before its first run. `code` is `done`, `killed` or that of the error. */
  async function run({
    variables = {},
    wrap,
    killsAt,
    snapshot: file = snapshot,
  }: RunOptions = {}) {
    const plan = (state.plan ??= planNow());
    const { lifetime, ports } = openPorts(file);
    const killed = Promise.withResolvers<"killed">();
    const onStep = (step: string): void => {
      if (lifetime.isKilled || killsAt?.(step) !== true) return;
      lifetime.kill();
      killed.resolve("killed");
    };
    const from = sim.log.length;
    const lines: string[] = [];
    const consent = readConsent(variables);
    const session = {
      consent,
      commands: scriptCommands(plan, "recover.sh", consent),
      progress: newProgress([]),
      print: (line: string) => void (lines.push(line), onStep(line)),
    };
    const wrapped = { ...ports, ...wrap?.(ports) };
    const talosctl = afterEachCall(wrapped.talosctl, onStep);
    const checked = { path: "/snapshot", bytes: file.length, hasChecksum: true };
    const restoring = restoreEtcd({ ...wrapped, talosctl, ...session }, plan, () =>
      Promise.resolve(checked),
    );
    const result = await at.play(
      Promise.race([
        killed.promise,
        restoring.then(
          () => "done" as const,
          (error: unknown) => (error instanceof UpgradeError ? error : Promise.reject(error)),
        ),
      ]),
    );
    return {
      code: typeof result === "string" ? result : result.code,
      message: typeof result === "string" ? "" : result.message,
      lines,
      changed: [...session.progress.changes.values()],
      remaining: remainingSteps(session.progress, session.commands, "reason").join("\n"),
      actions: actionsSince(from),
    };
  }

  /** Such as `rename-etcd 1` or `reset EPHEMERAL 2`, with the number of the control-plane node. */
  function actionsSince(index: number): string[] {
    const actions = sim.log.slice(index).flatMap(({ action, node, detail }) => {
      const number = controlPlane.findIndex(({ name }) => name === node) + 1;
      if (action === "reset") return `reset ${detail.split(",")[0] ?? ""} ${number}`;
      return ["rename-etcd", "reboot", "bootstrap"].includes(action) ? `${action} ${number}` : [];
    });
    // The nodes of a round are rebooted at once, in no particular order.
    const sorted = actions.join(",").replace(/(?:(?:reboot|reset)[^,]*,?)+/g, (round) => {
      const byNode = round
        .split(",")
        .toSorted((a, b) => (a.at(-1) ?? "z").localeCompare(b.at(-1) ?? "z"));
      return byNode.join(",");
    });
    return sorted === "" ? [] : sorted.split(",");
  }

  return {
    ...at,
    nodes: controlPlane,
    workers,
    snapshot,
    state,
    pass,
    planNow,
    run,
    /** Corrupts etcd's data on these nodes. */
    damage: (nodes = controlPlane) => {
      for (const node of nodes) loseEtcd(sim, node);
    },
    /** Powers these nodes off, until `turnOn`. */
    turnOff: (nodes: readonly SimulatedNode[]) => {
      for (const node of nodes) {
        powerSwitches.push(armFault(sim, { kind: "node-stays-down", node: node.name }));
        goDown(sim, node, "power failure");
      }
      return pass(5_000);
    },
    turnOn: () => {
      for (const turnOn of powerSwitches.splice(0)) turnOn();
    },
    /** Reboots these nodes without etcd's data, and without their volumes. */
    empty: (nodes: readonly SimulatedNode[]) => {
      const systemPartitions = ["EPHEMERAL", ...(sim.options.hasEtcdVolume ? ["ETCD"] : [])];
      for (const node of nodes)
        resetNode(sim, node, { graceful: false, reboot: true, systemPartitions });
      return pass(10 * 60_000);
    },
    withVolume: () => names(controlPlane.filter((n) => ephemeralOf(n).directories.has(volumePath))),
    /** Every running control-plane node is a voter of one cluster, which has the snapshot's objects. */
    assertRestored: async () => {
      await pass(10 * 60_000);
      const voters = sim.etcd.members.filter(({ isStarted, isLearner }) => isStarted && !isLearner);
      assert.deepEqual(names(voters).toSorted(), names(controlPlane.filter(({ isUp }) => isUp)));
      assert.equal(sim.kubernetes.get("ConfigMap", later.namespace, later.name), undefined);
    },
  };
}

export type RestorableCluster = ReturnType<typeof restorableCluster>;

export function names(nodes: readonly { readonly name: string }[]): string[] {
  return nodes.map(({ name }) => name);
}

/** Reports each command when it has had its effect, but before the script learns its result. */
function afterEachCall<Port extends object>(port: Port, onStep: (step: string) => void): Port {
  const entries = Object.entries(port).map(([name, method]: [string, unknown]) => [
    name,
    typeof method !== "function"
      ? method
      : async (...given: unknown[]) => {
          const result: unknown = await method(...given);
          onStep(`talosctl ${name}`);
          return result;
        },
  ]);
  return Object.fromEntries(entries) as Port;
}
