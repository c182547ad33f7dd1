import { imageFlags } from "../../model/images";
import type { RebootMode } from "../../model/request";
import { isAtLeastMinor, type Version } from "../../model/version";
import type { HealthOptions, UpgradeKubernetesCommand, ValidationMode } from "../../ports";

/** The nodes that a command is about, and its credentials. */
export interface CommandTarget {
  /** Path of the talosconfig: a file, mode 0600, of a scratch folder. */
  readonly talosconfigPath: string;
  /** Undefined leaves the choice to the talosconfig. */
  readonly context: string | undefined;
  /** The one node. */
  readonly node: string;
  /** Endpoints to go through; empty means those of the talosconfig. */
  readonly endpoints: readonly string[];
}

interface UpgradeTask {
  readonly target: CommandTarget;
  readonly clientVersion: Version;
  readonly image: string;
  /** Ask for MachineService.Upgrade also where the node has the newer API. */
  readonly legacy: boolean;
  readonly rebootMode: RebootMode;
  readonly deadlineMs: number;
}

/**
 * Never --preserve, --force or --stage: since Talos 1.8 --preserve protects nothing, and from 1.12.9 and 1.13.4 on
 * it switches Talos' own etcd check off. Clients from 1.13 on would drain, and uncordon what a human cordoned: the
 * drain is ours. Older clients know the legacy path alone.
 */
export function upgradeArguments(task: UpgradeTask): string[] {
  return [
    "upgrade",
    ...connectionFlags(task.target),
    "--image",
    task.image,
    "--wait=true",
    "--timeout",
    ownDeadline(task.deadlineMs),
    ...(task.rebootMode === "default" ? [] : ["--reboot-mode", task.rebootMode]),
    ...(isAtLeastMinor(task.clientVersion, 13) ? ["--drain=false", "--progress", "plain"] : []),
    ...(isAtLeastMinor(task.clientVersion, 13) && task.legacy ? ["--legacy"] : []),
  ];
}

interface UpgradeKubernetesTask extends Pick<
  UpgradeKubernetesCommand,
  "from" | "endpoint" | "images"
> {
  readonly target: CommandTarget;
  readonly clientVersion: Version;
  readonly to: Version;
  /** Let Talos delete manifests that it no longer wants. */
  readonly prune: boolean;
}

/**
 * Always --to: the default is talosctl's own built-in version. With --from it need not find the version in the
 * images of pods, which up to 1.13 it cannot where they have a digest or their registry a port
 * (pkg/cluster/kubernetes/detect.go). Clients from 1.13 on delete what is no longer among the manifests, which may
 * be the cluster's network, unless told not to. Documentation and examples are left out of the machine
 * configuration, which would grow with every run.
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
    "--with-docs=false",
    "--with-examples=false",
    ...(keepsManifests ? ["--manifests-no-prune"] : []),
  ];
}

/**
 * Into the containerd namespace of the system, where installers are looked for (Talos v1.13.0
 * cmd/talosctl/cmd/talos/upgrade.go). Only nodes from 1.13 on keep it there for the upgrade; older ones pull again
 * by themselves.
 */
export function imagePullArguments(target: CommandTarget, image: string): string[] {
  return ["image", "pull", ...connectionFlags(target), "--namespace", "system", image];
}

/** Writes the file itself, which gets its name when it is whole. */
export function etcdSnapshotArguments(target: CommandTarget, path: string): string[] {
  return ["etcd", "snapshot", ...connectionFlags(target), path];
}

/** The member that is asked gives its leadership away; one that does not lead does nothing (v1.9 to v1.14 etcd.go). */
export function forfeitLeadershipArguments(target: CommandTarget): string[] {
  return ["etcd", "forfeit-leadership", ...connectionFlags(target)];
}

/**
 * Talos' own checks of the whole cluster, run by one control-plane node (Talos v1.14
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

/** Reads one file and asks no cluster (Talos v1.9 to v1.14 cmd/talosctl/cmd/talos/validate.go). */
export function validateArguments(path: string, mode: ValidationMode): string[] {
  return ["validate", "--config", path, "--mode", mode];
}

/** The client's own version; asks no cluster. */
export const versionArguments: readonly string[] = ["version", "--client", "--short"];

/** The flags that every command against a cluster gets. Exactly one node: talosctl works on several at once. */
function connectionFlags(target: CommandTarget): string[] {
  return [
    "--talosconfig",
    target.talosconfigPath,
    ...(target.context === undefined ? [] : ["--context", target.context]),
    ...(target.endpoints.length === 0 ? [] : ["--endpoints", target.endpoints.join(",")]),
    "--nodes",
    target.node,
  ];
}

/** talosctl's own deadline, so that it ends by itself, with its own words, a little before we end it. Go duration. */
function ownDeadline(deadlineMs: number): string {
  const marginMs = Math.min(10_000, deadlineMs / 10);
  return `${String(Math.max(1, Math.floor((deadlineMs - marginMs) / 1000)))}s`;
}
