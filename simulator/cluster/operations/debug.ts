import { isAtLeastMinor } from "../../../provider/model/version";
import { ClusterError } from "../cluster-error";
import { etcdDataOf } from "../internals";
import { entriesOf, ephemeralOf, etcdPath } from "../node/ephemeral";
import { requireUp } from "../procedure";
import { recordMutation } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";

interface DebugResult {
  readonly exitCode: number;
  readonly output: string;
}

/**
 * `DebugService.ContainerRun`, for `ls`, `mv -T` of etcd's directory, and `rm -r`. The node's root directory is at
 * `/host` (v1.13.0 internal/app/debug/debug.go).
 *
 * @throws ClusterError `unimplemented` before Talos 1.13 and for other commands; `unavailable` without the service `cri`.
 */
export function runDebugContainer(
  sim: SimulatedCluster,
  node: SimulatedNode,
  args: readonly string[],
): DebugResult {
  requireUp(node);
  if (!isAtLeastMinor(node.running.talosVersion, 13))
    throw new ClusterError("unimplemented", "unknown service machine.DebugService");
  if (node.services.get("cri")?.state !== "Running")
    throw new ClusterError("unavailable", "error connecting to containerd: connection refused");
  const paths = args.filter((each) => each.startsWith("/host/")).map((each) => each.slice(5));
  const [first = "", second = ""] = paths;
  const missing = paths.slice(0, 1).find((path) => entriesOf(sim, node, path) === undefined);
  if (missing !== undefined) return failure(`${missing}: No such file or directory`);
  const command = args.slice(0, args.length - paths.length).join(" ");
  if (command === "/bin/ls") return success(`${entriesOf(sim, node, first)?.join("\n")}\n`);
  if (node.isSelinuxEnforcing) return failure(`${first}: Permission denied`);
  if (command === "/bin/mv -T" && first === etcdPath) return moveEtcd(sim, node, second);
  if (command === "/bin/rm -r") return remove(sim, node, paths);
  throw new ClusterError("unimplemented", `the simulator cannot run ${args.join(" ")}`);
}

function moveEtcd(sim: SimulatedCluster, node: SimulatedNode, target: string): DebugResult {
  const ephemeral = ephemeralOf(node);
  if (sim.options.hasEtcdVolume) return failure(`${etcdPath}: Device or resource busy`);
  if (ephemeral.directories.has(target)) return failure(`${target}: Directory not empty`);
  ephemeral.directories.set(target, `${etcdDataOf(sim, node)} etcd data`);
  ephemeral.isEtcdMoved = true;
  recordMutation(sim, { node: node.name, action: "rename-etcd", detail: target });
  return success("");
}

function remove(sim: SimulatedCluster, node: SimulatedNode, paths: readonly string[]): DebugResult {
  for (const path of paths) {
    if (!ephemeralOf(node).directories.delete(path)) return failure(`cannot remove ${path}`);
    recordMutation(sim, { node: node.name, action: "remove-directory", detail: path });
  }
  return success("");
}

function success(output: string): DebugResult {
  return { exitCode: 0, output };
}

function failure(message: string): DebugResult {
  return { exitCode: 1, output: `${message}\n` };
}
