import { imageFlags } from "../../model/images";
import type { RebootMode } from "../../model/request";
import { isAtLeastMinor, type Version } from "../../model/version";
import type { HealthOptions, UpgradeKubernetesCommand, ValidationMode } from "../../ports";

/** The node that a command targets, and the credentials to use. */
export interface CommandTarget {
  /** A file with mode 0600 in a temporary directory. */
  readonly talosconfigPath: string;
  /** Undefined uses the talosconfig's current context. */
  readonly context: string | undefined;
  readonly node: string;
  /** If empty, the talosconfig's endpoints are used. */
  readonly endpoints: readonly string[];
}

interface UpgradeTask {
  readonly target: CommandTarget;
  readonly clientVersion: Version;
  readonly image: string;
  /** Use MachineService.Upgrade even if the node has the newer API. */
  readonly legacy: boolean;
  readonly rebootMode: RebootMode;
  readonly wait: boolean;
  readonly deadlineMs: number;
}

/**
 * Never passes --preserve, --force or --stage. Since Talos 1.8 --preserve protects nothing, and from 1.12.9 and 1.13.4
 * it disables Talos' own etcd check. Clients from 1.13 would drain the node and uncordon it even if an operator had
 * cordoned it, so this package drains instead. Older clients only support the legacy API.
 */
export function upgradeArguments(task: UpgradeTask): string[] {
  return [
    "upgrade",
    ...connectionFlags(task.target),
    "--image",
    task.image,
    `--wait=${String(task.wait)}`,
    "--timeout",
    ownDeadline(task.deadlineMs),
    ...(task.rebootMode === "default" ? [] : ["--reboot-mode", task.rebootMode]),
    ...(isAtLeastMinor(task.clientVersion, 13) ? ["--drain=false", "--progress", "plain"] : []),
    ...(isAtLeastMinor(task.clientVersion, 13) && task.legacy ? ["--legacy"] : []),
  ];
}

/** Unlike `upgrade`, it drains only on request (v1.9.5 to v1.14.0-rc.1 cmd/talosctl/cmd/talos/reboot.go). */
export function rebootArguments(target: CommandTarget, mode: RebootMode): string[] {
  return ["reboot", ...connectionFlags(target), "--wait=false", "--mode", mode];
}

/** Makes the other boot entry the default and reboots, without any check (v1.13.0 …/v1alpha1_server.go, Rollback). */
export function rollbackArguments(target: CommandTarget): string[] {
  return ["rollback", ...connectionFlags(target)];
}

export function applyArguments(
  target: CommandTarget,
  path: string,
  mode: "staged" | "no-reboot",
): string[] {
  return ["apply-config", ...connectionFlags(target), "--mode", mode, "--file", path];
}

/** Patches the file in place, which keeps its permissions (v1.9.6 cmd/talosctl/cmd/mgmt/machineconfig/patch.go). */
export function offlinePatchArguments(path: string, patch: string): string[] {
  return ["machineconfig", "patch", path, "--patch", patch, "--output", path];
}

/** The patch holds only images (v1.9.5 and v1.13.0 cmd/talosctl/cmd/talos/patch.go). */
export function patchArguments(target: CommandTarget, patch: string): string[] {
  return [
    "patch",
    "machineconfig",
    ...connectionFlags(target),
    "--mode",
    "no-reboot",
    "--patch",
    patch,
  ];
}

interface UpgradeKubernetesTask extends Pick<
  UpgradeKubernetesCommand,
  "from" | "endpoint" | "images" | "skipsKubelets" | "isDryRun"
> {
  readonly target: CommandTarget;
  readonly clientVersion: Version;
  readonly to: Version;
  /** Let Talos delete objects that are no longer in its manifests. */
  readonly prune: boolean;
}

/**
 * Always passes --to, which defaults to talosctl's built-in version. With --from, talosctl need not detect the version
 * from pod images, which up to 1.13 fails for a digest or a registry with a port (pkg/cluster/kubernetes/detect.go).
 * By default, clients from 1.13 prune objects that are no longer in the manifests, which may include the CNI. Docs and
 * examples are omitted, because they would grow the machine configuration on every run.
 */
export function upgradeKubernetesArguments(task: UpgradeKubernetesTask): string[] {
  const keepsManifests = isAtLeastMinor(task.clientVersion, 13) && !task.prune;
  return [
    "upgrade-k8s",
    ...connectionFlags(task.target),
    ...(task.from === undefined ? [] : ["--from", task.from]),
    "--to",
    task.to,
    ...(task.endpoint === undefined ? [] : ["--endpoint", task.endpoint]),
    ...imageFlags(task.images),
    ...(task.skipsKubelets === true ? ["--upgrade-kubelet=false"] : []),
    ...(task.isDryRun === true ? ["--dry-run", "--pre-pull-images=false"] : []),
    "--with-docs=false",
    "--with-examples=false",
    ...(keepsManifests ? ["--manifests-no-prune"] : []),
  ];
}

/**
 * By default pulls into containerd's system namespace, where the upgrade looks for installers (Talos v1.13.0
 * cmd/talosctl/cmd/talos/upgrade.go). Only nodes from 1.13 reuse that image; older ones pull it again.
 */
export function imagePullArguments(
  target: CommandTarget,
  image: string,
  namespace = "system",
): string[] {
  return ["image", "pull", ...connectionFlags(target), "--namespace", namespace, image];
}

/** talosctl writes the file itself and renames it when it is complete. */
export function etcdSnapshotArguments(target: CommandTarget, path: string): string[] {
  return ["etcd", "snapshot", ...connectionFlags(target), path];
}

/** The target member gives up leadership. Does nothing on a follower (v1.9 to v1.14 etcd.go). */
export function forfeitLeadershipArguments(target: CommandTarget): string[] {
  return ["etcd", "forfeit-leadership", ...connectionFlags(target)];
}

/**
 * Talos' own cluster health checks, run by one control-plane node (Talos v1.14
 * cmd/talosctl/cmd/talos/health.go).
 */
export function healthArguments(
  target: CommandTarget,
  { deadlineMs, nodes }: Pick<HealthOptions, "deadlineMs" | "nodes">,
): string[] {
  return [
    "health",
    ...connectionFlags(target),
    "--server=true",
    "--wait-timeout",
    ownDeadline(deadlineMs),
    ...listFlag("--control-plane-nodes", nodes?.controlPlane),
    ...listFlag("--worker-nodes", nodes?.workers),
  ];
}

function listFlag(name: string, addresses: readonly string[] = []): string[] {
  return addresses.length === 0 ? [] : [name, addresses.join(",")];
}

/** Reads one file and does not contact the cluster (Talos v1.9 to v1.14 cmd/talosctl/cmd/talos/validate.go). */
export function validateArguments(path: string, mode: ValidationMode): string[] {
  return ["validate", "--config", path, "--mode", mode];
}

/** Prints the client version without contacting the cluster. */
export const versionArguments: readonly string[] = ["version", "--client", "--short"];

/** Flags for every cluster command. Always exactly one node, because talosctl acts on all given nodes at once. */
export function connectionFlags(target: CommandTarget): string[] {
  return [
    "--talosconfig",
    target.talosconfigPath,
    ...(target.context === undefined ? [] : ["--context", target.context]),
    ...(target.endpoints.length === 0 ? [] : ["--endpoints", target.endpoints.join(",")]),
    "--nodes",
    target.node,
  ];
}

/** A Go duration slightly shorter than our deadline, so that talosctl times out first and prints its own error. */
function ownDeadline(deadlineMs: number): string {
  const marginMs = Math.min(10_000, deadlineMs / 10);
  return `${String(Math.max(1, Math.floor((deadlineMs - marginMs) / 1000)))}s`;
}
