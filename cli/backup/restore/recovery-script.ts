import { wipeArguments } from "../../../provider/adapters/talosctl/restore-commands";
import { isEncrypted } from "../../../provider/backup/file-names";
import type { BackupManifest } from "../../../provider/backup/manifest";
import { shellQuote } from "../../../provider/errors/shell-quote";
import { printable } from "../../../provider/model/text";
import { dataParent, dataPath, keptName } from "../recover/observe-node";
import { planDescriptor, type RestorePlan } from "../recover/plan";
import { stepTitles } from "../recover/restore-etcd";
import { type ScriptCommands, scriptCommands } from "../recover/script-commands";
import { nameAt, textOf } from "./location";
import type { Origin, Recovery, RecoveryNode } from "./recovery";

/** Generates a POSIX shell script that says how it restores etcd, and passes its plan to this package. */
export function recoveryScript(recovery: Recovery): string {
  const plan = planOf(recovery);
  const commands = scriptCommands(plan);
  const absent = recovery.nodes.filter(({ isReachable }) => !isReachable);
  const comments = [
    ...describeSnapshot(recovery),
    "",
    ...procedure,
    ...absent.flatMap((node) => ["", ...describeAbsent(recovery, node, commands)]),
  ];
  const lines = [
    "#!/bin/sh",
    ...comments.map((line) => `# ${printable(line)}`.trimEnd()),
    "",
    "umask 077",
    // No line of the JSON can end the here-document, and the quotes keep the shell from expanding anything in it.
    `exec ${recovery.cli.executable.map(shellQuote).join(" ")} "$0" "$@" ${planDescriptor}<<'PLAN'`,
    JSON.stringify(plan, undefined, 2),
    "PLAN",
  ];
  return `${lines.join("\n")}\n`;
}

function planOf(recovery: Recovery): RestorePlan {
  const { location, bucket, encryption, manifest, cli } = recovery;
  return {
    version: 1,
    directory: cli.directory,
    flags: cli.flags,
    talosAuthority: recovery.talosAuthority,
    snapshot: {
      location:
        location.kind === "web"
          ? { kind: "web", url: textOf(location), isSigned: textOf(location) !== location.url }
          : location,
      bucket,
      encryption,
      sha256: manifest?.snapshot.plain.sha256,
      isDatabaseCopy: recovery.hasChecksum === false,
    },
    nodes: recovery.nodes.map(({ name, address, isReachable }) => ({ name, address, isReachable })),
    workers: [...recovery.workers],
  };
}

const procedure: readonly string[] = [
  "Use this only if etcd does not recover by itself, even with all machines running and able to reach each other.",
  "Everything that was written to etcd after the snapshot is lost. Nothing has been changed yet. The script does this:",
  "",
  ...Object.values(stepTitles).map((title, index) => `  ${index + 1}. ${title}`),
  "",
  "Before it changes any node, it chooses the first of these that applies to each:",
  "",
  "  - If etcd has no data and is waiting, it leaves the node alone.",
  "  - If etcd has a volume of its own, it wipes only that volume.",
  `  - If it can (Talos 1.13 or later), it renames ${dataPath}. The old data stays on the node, with all its Secrets.`,
  "  - Otherwise it stops, and says what a wipe of the EPHEMERAL partition would delete.",
  "",
  "These variables give your consent:",
  "",
  "  ROLL_BACK=yes           Restore although etcd is healthy.",
  "  ABSENT_ARE_GONE=yes     Restore without the control-plane nodes that are unreachable.",
  "  WIPE_EPHEMERAL=<names>  Wipe EPHEMERAL on these nodes if nothing else works. That deletes the volumes below /var.",
  "",
  "If the script is interrupted, run it again. Each run reads the talosconfig, and checks its certificate authority.",
  "To run one talosctl command with this cluster's credentials instead: sh <this file> talosctl <arguments>",
];

function describeSnapshot({ cluster, location, manifest, origin, notes }: Recovery): string[] {
  return [
    `Restores etcd of the cluster ${cluster} from ${textOf(location)}.`,
    manifest === undefined
      ? "The snapshot has no manifest, so its contents are unknown."
      : describeManifest(manifest),
    describeOrigin(origin),
    ...notes,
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

function describeManifest({ cluster, takenAt, versions, etcd, members }: BackupManifest): string {
  const keys = etcd.keys === undefined ? "" : `, ${String(etcd.keys)} keys`;
  return `Taken ${new Date(takenAt).toISOString()} from the cluster ${cluster.name} with ${members.map(({ name }) => name).join(", ")}: Talos ${versions.talos}, Kubernetes ${versions.kubernetes}, revision ${String(etcd.revision)}${keys}.`;
}

/** An unreachable node is either down or a new machine in maintenance mode. Only the operator knows which. */
function describeAbsent(
  recovery: Recovery,
  { name, address = "<its address>", configuration }: RecoveryNode,
  commands: ScriptCommands,
): readonly string[] {
  const { kubeletImage = "<its kubelet image>" } = recovery;
  const rename = ["/bin/mv", "-T", `/host${dataPath}`, `/host${dataParent}/${keptName}`];
  const target = address.startsWith("<") ? address : shellQuote(address);
  const apply = `talosctl apply-config --insecure --file /dev/stdin --nodes ${target}`;
  const replacement =
    configuration === undefined
      ? ["No machine configuration for a replacement machine is stored with the snapshot."]
      : [
          "To replace it, boot a new machine into maintenance mode and apply the old machine's configuration:",
          `   ${printFileCommand(recovery, configuration.name, commands)} | ${apply}`,
        ];
  return [
    `${name} was unreachable when this script was generated.`,
    ...replacement,
    "If the old machine comes back after the restore, its disk still has the old etcd data. Two such machines form a second cluster.",
    "Start them one at a time, and remove that data from each before you start the next. With Talos 1.13 or later, rename it and reboot:",
    `   ${commands.debug(address, kubeletImage, rename)} && ${commands.talosctl(address, "reboot", "--wait=false")}`,
    "If etcd has a volume of its own, wipe only that instead:",
    `   ${commands.talosctl(address, ...wipeArguments("ETCD"))}`,
    "If neither works, wipe EPHEMERAL. Risk: that deletes the machine's volumes below /var.",
    `   ${commands.talosctl(address, ...wipeArguments("EPHEMERAL"))}`,
  ];
}

/** A command that prints another file of the backup, decrypted. */
function printFileCommand(
  { location, bucket: { endpoint, region, pathStyle }, encryption }: Recovery,
  name: string,
  { cli }: ScriptCommands,
): string {
  const read = [
    "read-backup",
    `${textOf(location).slice(0, -nameAt(location).length)}${name}`,
    ...(endpoint === undefined ? [] : [`--endpoint=${endpoint}`]),
    ...(region === undefined ? [] : [`--region=${region}`]),
    ...(pathStyle ? ["--path-style"] : []),
  ];
  if (!isEncrypted(name) || encryption.kind === "default-keys") return cli(...read);
  if (encryption.kind === "identity") return cli(...read, "--identity", encryption.path);
  const identity =
    encryption.kind === "external-identity" ? ` --identity ${shellQuote(encryption.path)}` : "";
  return `${cli(...read, "--raw")} | age --decrypt${identity}`;
}
