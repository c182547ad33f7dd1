import { isAtLeastMinor } from "../../provider/model/version";
import { messageOf } from "../../provider/errors/message-of";
import type { CommandOptions, CommandResult, Talosctl, ValidationMode } from "../../provider/ports";
import { hasLifecycleApi } from "../cluster/compatibility";
import type { TalosctlCommand, TalosctlFaultKind } from "../cluster/fault";
import { armedAnywhere, countFired } from "../cluster/faults/armed";
import { talosctlFault } from "../cluster/faults/upgrader-faults";
import { type Configuration, readConfiguration } from "../cluster/machine-configuration/read";
import { pullImage as pull } from "../cluster/node/install";
import { blocksEtcdCalls } from "../cluster/etcd/status";
import { forfeitLeadership as forfeit, snapshotEtcd } from "../cluster/operations/etcd";
import { recordEvent } from "../cluster/record";
import type { SimulatedCluster } from "../cluster/types";
import { ClusterError } from "../cluster/cluster-error";
import type { ProcessLifetime } from "./process-lifetime";
import type { MemoryFiles } from "./memory-files";
import {
  CommandFailure,
  during,
  Killed,
  nodeAt,
  runCommand,
  type RunningCommand,
  waitsOf,
} from "./talosctl/command";
import { health } from "./talosctl/health";
import { upgrade } from "./talosctl/upgrade";
import { upgradeKubernetes } from "./talosctl/upgrade-kubernetes";
import { reboot, rollback } from "../cluster/operations/power";
import { applyConfiguration } from "../cluster/operations/apply-configuration";
import { patchImages, patchText } from "./talosctl/patch";

/** How talosctl can misbehave after its operation succeeded. */
export type TalosctlFault =
  /** Exits with code 1 after a successful upgrade. */
  | "fails-after-success"
  /** Never exits. */
  | "hangs-after-success"
  /** The etcd snapshot file is corrupted while it is written to disk. */
  | "damages-file";

interface TalosctlContext {
  readonly sim: SimulatedCluster;
  readonly lifetime: ProcessLifetime;
  readonly files: MemoryFiles;
  readonly clientVersion: string;
  /** Called at the end of each command to select a fault. */
  readonly fault: (command: TalosctlCommand) => TalosctlFault | undefined;
}

/** The adapter gives talosctl a timeout slightly shorter than the deadline. */
const margin = 0.9;

/** A simulated talosctl that has the same effects as the real one. */
export function talosctlPort(context: TalosctlContext): Talosctl {
  const { clientVersion, files } = context;
  const run = (
    name: TalosctlCommand,
    options: CommandOptions,
    body: (command: RunningCommand) => Promise<void>,
  ): Promise<CommandResult> =>
    runCommand(context, options, async (command) => {
      if (doesNothing(context.sim, name)) return;
      await body(cutShort(command, name));
      await misbehave(context.fault(name) ?? exitFault(context.sim, name), command);
    });
  const applyConfig =
    (mode: "staged" | "no-reboot"): Talosctl["applyConfiguration"] =>
    (node, yaml, options) =>
      run("apply-config", options, async (command) => {
        await command.wait(callMs);
        applyConfiguration(command.sim, nodeAt(command.sim, node), { yaml, mode, dryRun: false });
      });
  return {
    path: "talosctl (simulated)",
    version: () => Promise.resolve(clientVersion),
    health: (node, options) => {
      const limitMs = options.deadlineMs * margin;
      const named = options.nodes === undefined ? {} : { nodes: options.nodes };
      return run("health", options, (command) => health(command, { node, limitMs, ...named }));
    },
    etcdSnapshot: (node, path, options) =>
      run("etcd-snapshot", options, (command) => {
        const isDamaged =
          context.fault("etcd-snapshot") === "damages-file" || damagesFile(context.sim);
        return etcdSnapshot(command, files, { node, path, isDamaged });
      }),
    upgrade: (task, options) => {
      const limitMs = options.deadlineMs * margin;
      return run("upgrade", options, (command) =>
        upgrade(command, { ...task, clientVersion, limitMs }),
      );
    },
    reboot: ({ node, rebootMode, revertsBootEntry = false }, options) =>
      run("reboot", options, async (command) => {
        await command.wait(callMs);
        if (revertsBootEntry) rollback(command.sim, nodeAt(command.sim, node));
        else reboot(command.sim, nodeAt(command.sim, node), rebootMode);
      }),
    stageConfiguration: applyConfig("staged"),
    applyConfiguration: applyConfig("no-reboot"),
    patchOffline: (_node, { text, patch }) => Promise.resolve(patchText(text, patch)),
    patchConfiguration: (node, patch, options) =>
      run("patch", options, async (command) => {
        await command.wait(callMs);
        patchImages(command.sim, nodeAt(command.sim, node), patch, clientVersion);
      }),
    upgradeKubernetes: (task, options) =>
      run("upgrade-k8s", options, (command) =>
        upgradeKubernetes(command, { ...task, clientVersion }),
      ),
    forfeitLeadership: (node, options) =>
      run("forfeit-leadership", options, (command) => forfeitLeadership(command, node)),
    pullImage: (node, image, options) =>
      run("image-pull", options, (command) =>
        pullImage(command, { node, image }, options.namespace),
      ),
    validateConfiguration: (text, { mode }, options) =>
      run("validate", options, (command) =>
        validateConfiguration(command, { text, mode, clientVersion }),
      ),
  };
}

/** Whether the command exits successfully without doing anything. */
function doesNothing(sim: SimulatedCluster, command: TalosctlCommand): boolean {
  return triggerTalosctlFault(sim, "talosctl-exits-without-doing", command);
}

function triggerTalosctlFault(
  sim: SimulatedCluster,
  kind: TalosctlFaultKind,
  command: TalosctlCommand,
): boolean {
  const fault = talosctlFault(sim, kind, command);
  if (fault !== undefined) countFired(sim, fault);
  return fault !== undefined;
}

async function misbehave(fault: TalosctlFault | undefined, command: RunningCommand): Promise<void> {
  switch (fault) {
    case "fails-after-success":
      throw new CommandFailure("context canceled");
    case "hangs-after-success":
      for (;;) await command.wait(60_000);
    case "damages-file":
    case undefined:
      return;
  }
}

/** The armed fault that affects how a successful command exits. */
function exitFault(sim: SimulatedCluster, command: TalosctlCommand): TalosctlFault | undefined {
  if (triggerTalosctlFault(sim, "talosctl-fails-after-success", command))
    return "fails-after-success";
  if (triggerTalosctlFault(sim, "talosctl-hangs-after-success", command))
    return "hangs-after-success";
  return undefined;
}

function damagesFile(sim: SimulatedCluster): boolean {
  const fault = armedAnywhere(sim, "talosctl-damages-file");
  if (fault !== undefined) countFired(sim, fault);
  return fault !== undefined;
}

interface SnapshotTask {
  readonly node: string;
  readonly path: string;
  /** Flips one bit of the file. */
  readonly isDamaged: boolean;
}

const transferMs = 1_000;

/** `talosctl etcd snapshot`: writes the file and prints its two summary lines (cmd/talosctl/cmd/talos/etcd.go). */
async function etcdSnapshot(
  command: RunningCommand,
  files: MemoryFiles,
  { node, path, isDamaged }: SnapshotTask,
): Promise<void> {
  const source = nodeAt(command.sim, node);
  if (blocksEtcdCalls(source)) await command.waitUntil(transferMs, () => !blocksEtcdCalls(source));
  const bytes = snapshotEtcd(command.sim, source);
  await command.wait(transferMs);
  write(files, path, isDamaged ? damaged(bytes) : bytes);
  if (isDamaged) {
    recordEvent(command.sim, { node, action: "etcd-snapshot-damaged", detail: path });
  }
  command.stdout(`etcd snapshot saved to "${path}" (${bytes.length} bytes)`);
  const { revision } = command.sim.etcd;
  const size = bytes.length - 32;
  command.stdout(
    `snapshot info: hash 00000000, revision ${revision}, total keys 0, total size ${size}`,
  );
}

/** @throws CommandFailure if the disk is full (cmd/talosctl/cmd/talos/etcd.go). */
function write(files: MemoryFiles, path: string, bytes: Uint8Array): void {
  try {
    files.writeBytes(path, bytes);
  } catch (error) {
    throw new CommandFailure(`error reading file: write ${path}.part: ${messageOf(error)}`);
  }
}

function damaged(bytes: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(bytes);
  const middle = Math.floor(copy.length / 2);
  copy[middle] = (copy[middle] ?? 0) ^ 1;
  return copy;
}

const callMs = 100;

/** `talosctl etcd forfeit-leadership` on one node (cmd/talosctl/cmd/talos/etcd.go). */
async function forfeitLeadership(command: RunningCommand, address: string): Promise<void> {
  await command.wait(callMs);
  forfeit(command.sim, nodeAt(command.sim, address));
}

/** `talosctl image pull --namespace system`, silent with nodes before 1.13 (cmd/talosctl/cmd/talos/image.go). */
async function pullImage(
  command: RunningCommand,
  { node: address, image }: { readonly node: string; readonly image: string },
  namespace: "system" | "cri" | "inmem" = "system",
): Promise<void> {
  const node = nodeAt(command.sim, address);
  const request = { namespace, image };
  const { name } = await during(
    command,
    pull(command.sim, node, request, () => undefined),
  );
  if (hasLifecycleApi(node.running.talosVersion)) {
    command.stderr(`${node.address}: pulled image ${name}`);
  }
}

const workMs = 200;

const machineTypes = ["controlplane", "worker", "init"];

interface ValidationTask {
  readonly text: string;
  readonly mode: ValidationMode;
  readonly clientVersion: string;
}

/** `talosctl validate`, for the fields that the simulator uses (cmd/talosctl/cmd/talos/validate.go). */
async function validateConfiguration(
  command: RunningCommand,
  { text, mode, clientVersion }: ValidationTask,
): Promise<void> {
  await command.wait(workMs);
  const { type, machine, documentProblems } = read(text);
  const needsInstall = mode === "metal" && !isAtLeastMinor(clientVersion, 14);
  const problems = [
    ...documentProblems,
    ...(needsInstall && machine.install === undefined
      ? ['install instructions are required in "metal" mode']
      : []),
    ...(machineTypes.includes(type ?? "") ? [] : [`unknown machine type "${type ?? ""}"`]),
  ];
  if (problems.length === 0) {
    command.stdout(`machine-configuration.yaml is valid for ${mode} mode`);
    return;
  }
  const count = problems.length === 1 ? "1 error" : `${problems.length} errors`;
  throw new CommandFailure(
    [`${count} occurred:`, ...problems.map((line) => `\t* ${line}`)].join("\n"),
  );
}

function read(text: string): Configuration {
  try {
    return readConfiguration(text);
  } catch (error) {
    if (error instanceof ClusterError) throw new CommandFailure(`decode error: ${error.message}`);
    throw error;
  }
}

/** Wraps a command so that it ends early if a kill or stream fault is armed while it waits. */
export function cutShort(command: RunningCommand, name: TalosctlCommand): RunningCommand {
  const { sim } = command;
  const started = sim.clock.now();
  const pause: RunningCommand["pause"] = (ms) => {
    const end = earlyEndOf(sim, name);
    if (end === undefined) return command.pause(ms);
    const left = Math.max(0, started + end.afterMs - sim.clock.now());
    const inner = command.pause(Math.min(ms, left));
    const interruption = (): Error | undefined => {
      if (left > ms || !sim.faults.has(end)) return undefined;
      countFired(sim, end);
      if (end.kind === "talosctl-killed") return new Killed();
      return new CommandFailure(
        "rpc error: code = Unavailable desc = error reading from server: EOF",
      );
    };
    return { ms: inner.ms, end: () => inner.end() ?? interruption() };
  };
  return { ...command, ...waitsOf(command.lifetime, pause) };
}

function earlyEndOf(sim: SimulatedCluster, command: TalosctlCommand) {
  return (
    talosctlFault(sim, "talosctl-killed", command) ??
    talosctlFault(sim, "talosctl-stream-dies", command)
  );
}
