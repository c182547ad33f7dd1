import type { BackupFile, BackupManifest } from "../../../provider/backup/manifest";
import { nameAt, textOf } from "./location";
import { type BackupSource, printFileCommand, snapshotSteps, snapshotWord } from "./recovery-files";
import {
  inComment,
  npx,
  shellFunctions,
  shellLine,
  type Step,
  transferSeconds,
  wipeEphemeralFlag,
  wipeEphemeralAndEtcdFlag,
  resetArguments,
  waitMinutes,
} from "./recovery-shell";
import { type RecoveryWorker, restartClientsStep } from "./recovery-workers";
import { shellQuote } from "../../../provider/errors/shell-quote";

/** Input of the recovery script. */
export interface Recovery extends BackupSource {
  /** Context of the talosconfig. */
  readonly cluster: string;
  /** SHA-256 of the Talos API's CA certificate. The script runs against no other cluster. */
  readonly talosAuthority: string;
  readonly origin: Origin;
  /** Whether the snapshot ends with etcd's checksum. Undefined if unknown. */
  readonly hasChecksum: boolean | undefined;
  /** What the operator must know before running the script. One paragraph per entry. */
  readonly notes: readonly string[];
  readonly nodes: readonly RecoveryNode[];
  readonly workers: readonly RecoveryWorker[];
  readonly cli: CliInvocation;
}

/** How the script runs this package's commands. */
export interface CliInvocation {
  /** The working directory, on which the stack and relative paths depend. */
  readonly directory: string;
  /** The executable and the arguments before the command. */
  readonly executable: readonly string[];
  /** The flags that select the cluster. */
  readonly flags: readonly string[];
}

/** A control-plane node. */
export interface RecoveryNode {
  readonly name: string;
  /** Undefined if unknown. */
  readonly address: string | undefined;
  /** Whether its Talos API is reachable. */
  readonly isReachable: boolean;
  /** The machine configuration stored with the snapshot. */
  readonly configuration: BackupFile | undefined;
}

/** Whether the snapshot belongs to the cluster being recovered. */
export type Origin =
  | { readonly kind: "same" }
  /** `reason` is a clause. */
  | { readonly kind: "foreign" | "unknown"; readonly reason: string };

/**
 * Generates a POSIX shell script that recovers a cluster that has lost etcd. The script is idempotent, and can also
 * be run line by line (Talos documentation, "Disaster Recovery": docs.siderolabs.com/talos/v1.13).
 */
export function recoveryScript(recovery: Recovery): string {
  const { nodes } = recovery;
  const addressed = nodes.filter(hasAddress);
  const alive = addressed.filter(({ isReachable }) => isReachable);
  // If no node is reachable now, some may be by the time the script runs.
  const wiped = alive.length === 0 ? addressed : alive;
  const absent = nodes.filter((node) => !wiped.some(({ name }) => name === node.name));
  const address = wiped[0]?.address ?? "<address of one control-plane node>";
  const steps = [
    ...snapshotSteps(recovery),
    ...absent.map((node) => replaceNodeStep(recovery, node)),
    guardStep(wiped, absent),
    wipeStep(wiped),
    bootstrapStep(recovery, address),
    pauseStep(recovery, address),
    restartClientsStep(recovery.workers),
    healthStep(address),
  ];
  const numbered = steps.flatMap(({ title, lines }, index) => [
    "",
    shellLine("step", `${String(index + 1)}. ${inComment(title)}`),
    ...lines,
  ]);
  const { directory, executable } = recovery.cli;
  const definitions = [
    ...shellFunctions(recovery.workers.map((worker) => worker.address)),
    `step() { printf '\\n%s\\n' "$1"; }`,
    "# Replaces the shell, so that a deadline ends the command itself. Use it only through within or call.",
    `cli() { ${shellLine("cd", directory)} && ${shellLine("exec", ...executable)} "$@"; }`,
    `pause=${shellQuote(`${shellLine("cd", directory)} && ${shellLine(...npx, ...pauseArguments(recovery))}`)} # used in error messages`,
  ];
  const lines = [
    ...heading(recovery),
    "",
    ...definitions,
    "",
    ...credentialLines(recovery),
    ...numbered,
  ];
  return `${lines.join("\n")}\n`;
}

/**
 * The stack or the file may hold another cluster's talosconfig by the time the script runs. talosctl gets a verified
 * copy, and TLS then rejects the nodes of any other cluster, even at the same addresses.
 */
function credentialLines({ cli, talosAuthority }: Recovery): string[] {
  const command = shellLine(
    "cli",
    "export-talosconfig",
    ...cli.flags,
    `--ca-fingerprint=${talosAuthority}`,
  );
  return [
    "# talosctl uses a private copy of the talosconfig, and only if it has this cluster's certificate authority.",
    'export TALOSCONFIG="$work/talosconfig"',
    `within 300 ${command} --output "$TALOSCONFIG" || stop 'Cannot get the talosconfig of this cluster.'`,
    'if [ "${1:-}" = talosctl ]; then "$@"; exit; fi',
    `[ "$#" -eq 0 ] || stop "Usage: $self [talosctl <arguments>]"`,
  ];
}

function heading({ cluster, location, manifest, origin, notes }: Recovery): string[] {
  return [
    "#!/bin/sh",
    `# Recovers etcd of the cluster ${inComment(cluster)} from ${inComment(textOf(location))}.`,
    ...(manifest === undefined
      ? ["# The snapshot has no manifest, so its contents are unknown."]
      : [`# ${describe(manifest)}`]),
    ...[describeOrigin(origin), ...notes].map((note) => `# ${inComment(note)}`),
    "# Use this only if etcd does not recover by itself, even with all machines running and able to reach each other.",
    "# Everything written to etcd after the snapshot is permanently lost. None of these commands has been run yet.",
    "# This wipes the EPHEMERAL partition of the control-plane nodes, and ETCD if present. Back up volume data under /var first.",
    "# On the workers, it restarts the kubelet and the containers of kube-system.",
    "# The script is safe to run again if it is interrupted. To run it line by line, start sh first: a failing line exits the shell.",
    "# To run one talosctl command with this cluster's credentials instead: sh <this file> talosctl <arguments>",
    "set -eu",
    "umask 077",
  ];
}

export function describeOrigin(origin: Origin): string {
  switch (origin.kind) {
    case "same":
      return "The snapshot belongs to this cluster: the Talos API certificate authority matches.";
    case "foreign":
      return `THE SNAPSHOT BELONGS TO ANOTHER CLUSTER: ${origin.reason}.`;
    case "unknown":
      return `NOT VERIFIED that the snapshot belongs to this cluster: ${origin.reason}.`;
  }
}

function describe({ cluster, takenAt, versions, etcd, members }: BackupManifest): string {
  const keys = etcd.keys === undefined ? "" : `, ${String(etcd.keys)} keys`;
  return inComment(
    `Taken ${new Date(takenAt).toISOString()} from the cluster ${cluster.name} with ${members.map(({ name }) => name).join(", ")}: Talos ${versions.talos}, Kubernetes ${versions.kubernetes}, revision ${String(etcd.revision)}${keys}.`,
  );
}

/** An unreachable node is either down or a new machine in maintenance mode. Only the operator knows which. */
function replaceNodeStep(recovery: Recovery, node: RecoveryNode): Step {
  const address = node.address === undefined ? "<its address>" : shellQuote(node.address);
  return {
    title: `${node.name} was unreachable when this script was generated. This step is manual.`,
    lines: [
      ...applyConfigLines(recovery, node, address),
      "# If the old machine comes back, its disk still has the old etcd data, which may start alongside the recovered cluster.",
      "# Start such machines one at a time, and wipe each before starting the next:",
      asCommand(
        `sh <this file> talosctl --nodes ${address} ${shellLine(...resetArguments, wipeEphemeralFlag)}`,
      ),
      `# If etcd has its own volume, end the command with ${wipeEphemeralAndEtcdFlag}`,
    ],
  };
}

function applyConfigLines(
  recovery: Recovery,
  { configuration }: RecoveryNode,
  address: string,
): readonly string[] {
  if (configuration === undefined)
    return ["# No machine configuration for a replacement machine is stored with the snapshot."];
  const print = printFileCommand(recovery, configuration.name, recovery.cli.flags);
  const apply = `talosctl apply-config --insecure --file /dev/stdin --nodes ${address}`;
  return [
    "# To replace it, boot a new machine into maintenance mode and apply the old machine's configuration:",
    asCommand(`${shellLine("cd", recovery.cli.directory)} && ${print} | ${apply}`),
  ];
}

/** Comments out a command that the operator runs manually. */
function asCommand(line: string): string {
  return `#    ${inComment(line)}`;
}

/** Protects a working cluster, which would lose everything written after the snapshot. */
function guardStep(nodes: readonly AddressedNode[], absent: readonly RecoveryNode[]): Step {
  const message =
    "is unreachable, or its etcd is healthy. Run this script again when it is reachable.";
  return {
    title:
      "Check that etcd is lost. The script stops unless every node to be wiped reports its etcd as unhealthy.",
    lines: [
      ...(absent.length === 0 ? [] : [confirmAbsentLine(absent)]),
      ...nodes.map(
        ({ address }) =>
          `${shellLine("is_lost", address)} || ${shellLine("stop", `${address} ${message}`)}`,
      ),
    ],
  };
}

/** If an unreachable machine is only powered off, etcd may regain quorum. */
function confirmAbsentLine(absent: readonly RecoveryNode[]): string {
  const names = absent.map(({ name }) => name).join(", ");
  const message = [
    `${names} could not be reached when this script was generated.`,
    "If it can be started, start it and generate the script again: etcd may regain quorum.",
    "If it is permanently lost: ABSENT_ARE_GONE=yes sh <this file>",
  ];
  return `[ "\${ABSENT_ARE_GONE:-}" = yes ] || ${shellLine("stop", ...message)}`;
}

function wipeStep(nodes: readonly AddressedNode[]): Step {
  return {
    title:
      "Wipe every control-plane node that still has etcd data. Each node reboots and waits for etcd to be recovered.",
    lines: [
      ...nodes.map(({ name, address }) => waitFor(`${name} to accept the reset`, "wipe", address)),
      ...nodes.map(({ name, address }) =>
        waitFor(`${name} to boot without etcd data`, "is_waiting", address),
      ),
    ],
  };
}

function waitFor(what: string, condition: string, address: string): string {
  return shellLine("wait_for", inComment(what), condition, address);
}

/** Retried only if Talos refused it, because another upload would replace the file that etcd is reading. */
function bootstrapStep(recovery: Recovery, address: string): Step {
  const bootstrap = [talosctl(address, "bootstrap"), `--recover-from=${snapshotWord(recovery)}`];
  // A file without a checksum is a copy of the database file, not a snapshot.
  if (recovery.hasChecksum === false) bootstrap.push("--recover-skip-hash-check");
  return {
    title: "Recover etcd on one node only. The others join automatically.",
    lines: [
      "bootstrap() {",
      "  are_workers_stale=yes # also if the response is lost",
      `  if call ${String(transferSeconds)} ${bootstrap.join(" ")}; then cat "$output"; return 0; fi`,
      `  if grep -q 'code = FailedPrecondition' "$output"; then are_workers_stale=; return 1; fi`,
      "  is_temporary || are_workers_stale=",
      '  stop "$(cat "$output")"',
      "}",
      waitFor(`${address} to accept the snapshot`, "bootstrap", address),
      `state="Upgrades are NOT paused. When etcd is running, pause them: $pause"`,
      waitFor(`etcd to start on ${address}`, "is_recovered", address),
    ],
  };
}

/** Precedes the health check, which may fail or take long enough for a scheduled job to start. */
function pauseStep(recovery: Recovery, address: string): Step {
  return {
    title: "Pause upgrades, so that a scheduled job does not repeat what this restore has undone.",
    lines: [
      `state="etcd was restored, but upgrades are NOT paused. Pause them now: $pause"`,
      "pause_upgrades() {",
      `  if call 120 ${shellLine("cli", ...pauseArguments(recovery))}; then return 0; fi`,
      // A failed write to the Lease is COMMAND_BROKE, whatever its cause.
      `  if grep -qi forbidden "$output"; then fail; fi`,
      `  grep -Eq 'no response within|CLUSTER_UNREACHABLE|ETCD_WITHOUT_LEADER|COMMAND_BROKE' "$output" || fail`,
      "  return 1",
      "}",
      waitFor("the Kubernetes API to accept the pause", "pause_upgrades", address),
      `state=${shellQuote(`etcd was restored, and upgrades are paused until you run: ${shellLine(...npx, "resume", ...recovery.cli.flags)}`)}`,
    ],
  };
}

function pauseArguments({ cli, location }: Recovery): string[] {
  const reason = `etcd was restored from ${inComment(nameAt(location))}`;
  return ["pause", "--reason", reason, ...cli.flags];
}

function healthStep(address: string): Step {
  const health = talosctl(address, "health", `--wait-timeout=${String(waitMinutes)}m`);
  return {
    title: `Wait up to ${String(waitMinutes)} minutes for the cluster to become healthy.`,
    lines: [
      `within ${String((waitMinutes + 1) * 60)} ${health} || ${shellLine("stop", "The cluster is not healthy. To check again, run:")} "$self "${shellQuote(health)}`,
      `printf '%s\\n' "$state" 'Operators now have the state of the snapshot, but volumes do not. Check the primary of each database.'`,
    ],
  };
}

function talosctl(address: string, ...args: readonly string[]): string {
  return shellLine("talosctl", "--nodes", address, ...args);
}

type AddressedNode = RecoveryNode & { readonly address: string };

function hasAddress(node: RecoveryNode): node is AddressedNode {
  return node.address !== undefined;
}
