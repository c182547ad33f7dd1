import type { BackupFile, BackupManifest } from "../../../provider/backup/manifest";
import { baseOfSnapshot, isSealed, withoutSeal } from "../../../provider/backup/file-names";
import { type BackupLocation, nameAt, textOf } from "./location";
import {
  inComment,
  shellFunctions,
  shellLine,
  shellWord,
  talosctlIn,
  wipingEphemeral,
  wipingEtcdToo,
  wipingWords,
} from "./recovery-shell";

/** What the commands depend on. */
export interface Recovery {
  /** Context of the talosconfig. */
  readonly cluster: string;
  readonly location: BackupLocation;
  /** URL of a server other than AWS. */
  readonly endpoint: string | undefined;
  /** Undefined: from the AWS settings. */
  readonly region: string | undefined;
  readonly manifest: BackupManifest | undefined;
  readonly origin: Origin;
  readonly encryption: Encryption;
  /** Whether the snapshot ends with etcd's checksum; undefined if that is not known. */
  readonly hasChecksum: boolean | undefined;
  /** Absolute path; undefined if the talosconfig is no file that talosctl can use. */
  readonly talosconfigPath: string | undefined;
  readonly context: string | undefined;
  readonly nodes: readonly RecoveryNode[];
}

/** A control-plane node. */
export interface RecoveryNode {
  readonly name: string;
  /** Undefined if not known. */
  readonly address: string | undefined;
  /** Whether its Talos API answers. */
  readonly answers: boolean;
  /** Stored with the snapshot. */
  readonly configuration: BackupFile | undefined;
}

export type Encryption =
  | { readonly kind: "none" }
  /** age asks for it. */
  | { readonly kind: "passphrase" }
  /** Path of an age identity file. */
  | { readonly kind: "identity"; readonly path: string };

/** Whether the snapshot is of the cluster to be recovered. */
export type Origin =
  | { readonly kind: "same" }
  /** A clause. */
  | { readonly kind: "foreign" | "unknown"; readonly reason: string };

/**
 * A POSIX shell script that recovers a cluster whose etcd is lost. It can be run as a whole or line by line, and
 * repeated (Talos documentation, "Disaster Recovery": docs.siderolabs.com/talos/v1.13).
 */
export function recoveryScript(recovery: Recovery): string {
  const { nodes } = recovery;
  const reachable = nodes.filter(hasAddress);
  const alive = reachable.filter(({ answers }) => answers);
  // If no node answers now, some may do so when the script is run.
  const wiped = alive.length === 0 ? reachable : alive;
  const absent = nodes.filter((node) => !wiped.some(({ name }) => name === node.name));
  const steps = [
    fetching(recovery),
    decrypting(recovery),
    comparing(recovery),
    ...absent.map((node) => replacing(recovery, node)),
    guarding(wiped, absent),
    wiping(wiped),
    recovering(recovery, wiped),
  ].filter((step) => step !== undefined);
  const numbered = steps.flatMap(({ title, lines }, index) => [
    "",
    `# ${String(index + 1)}. ${inComment(title)}`,
    ...lines,
  ]);
  return `${[...heading(recovery), "", ...shellFunctions(recovery.context), ...numbered].join("\n")}\n`;
}

interface Step {
  readonly title: string;
  readonly lines: readonly string[];
}

function heading({ cluster, location, manifest, origin, talosconfigPath }: Recovery): string[] {
  return [
    "#!/bin/sh",
    `# Recovers the etcd of the cluster ${inComment(cluster)} from ${inComment(textOf(location))}.`,
    ...(manifest === undefined
      ? ["# No manifest lies beside it: nothing here tells what it holds."]
      : [`# ${describe(manifest)}`]),
    `# ${inComment(describeOrigin(origin))}`,
    "# For a cluster whose etcd does not come back by itself, not even once all its machines run and reach each other:",
    "# what was written to it after the snapshot is gone for good. Nothing of this has been run yet.",
    "# The partition EPHEMERAL of the control-plane nodes is wiped, and ETCD where there is one: save what volumes keep there, below /var, first.",
    "# Whatever stops it, it can be run again. To run it line by line, start sh first: a line that fails ends the shell.",
    "set -eu",
    "umask 077",
    talosconfigPath === undefined
      ? "# The talosconfig is no file that talosctl can use: save it as plain YAML with a current context and name it here. export TALOSCONFIG=<file>"
      : `export TALOSCONFIG=${shellWord(talosconfigPath)}`,
  ];
}

/** In one sentence. */
export function describeOrigin(origin: Origin): string {
  switch (origin.kind) {
    case "same":
      return "It is of this cluster: the authority of the Talos API is the same.";
    case "foreign":
      return `IT IS OF ANOTHER CLUSTER: ${origin.reason}.`;
    case "unknown":
      return `NOBODY HAS CHECKED that it is of this cluster: ${origin.reason}.`;
  }
}

function describe({ cluster, takenAt, versions, etcd, members }: BackupManifest): string {
  const keys = etcd.keys === undefined ? "" : `, ${String(etcd.keys)} keys`;
  return inComment(
    `Taken ${new Date(takenAt).toISOString()} of the cluster ${cluster.name} with ${members.map(({ name }) => name).join(", ")}: Talos ${versions.talos}, Kubernetes ${versions.kubernetes}, revision ${String(etcd.revision)}${keys}.`,
  );
}

/** The snapshot after it was fetched, into the current folder. */
function fetchedPath({ location }: Recovery): string {
  return location.kind === "file" ? location.path : `./${nameAt(location)}`;
}

function snapshotPath(recovery: Recovery): string {
  const fetched = fetchedPath(recovery);
  return recovery.encryption.kind === "none" ? fetched : `./${plainName(recovery)}`;
}

function plainName({ location }: Recovery): string {
  const name = nameAt(location);
  return isSealed(name) ? withoutSeal(name) : `${name}.decrypted`;
}

function fetching(recovery: Recovery): Step | undefined {
  const { location } = recovery;
  const title = "Fetch the snapshot, with the machine configurations where they lie beside it.";
  switch (location.kind) {
    case "file":
      return undefined;
    case "web":
      return {
        title,
        lines: [curl(recovery, location.url)],
      };
    case "s3":
      return { title, lines: [copying(recovery, textOf(location))] };
  }
}

/** Only files with a backup's name have others beside them. */
function copying({ location, endpoint, region }: Recovery, url: string): string {
  const name = nameAt(location);
  const base = baseOfSnapshot(name);
  const at = [
    ...(endpoint === undefined ? [] : ["--endpoint-url", endpoint]),
    ...(region === undefined ? [] : ["--region", region]),
  ];
  if (base === undefined) return shellLine("aws", "s3", "cp", ...at, url, `./${name}`);
  const only = ["--exclude", "*", "--include", `${base}.*`];
  const folder = url.slice(0, -name.length);
  return shellLine("aws", "s3", "cp", "--recursive", ...only, ...at, folder, "./");
}

/** A URL's query may be a signature, so it is not printed. */
function curl(recovery: Recovery, url: string): string {
  const line = shellLine("curl", "--fail", "--location", "--output", fetchedPath(recovery));
  return /[?#]/.test(url)
    ? `${line} "\${SNAPSHOT_URL:?set it to the whole URL}"`
    : `${line} ${shellWord(url)}`;
}

function decrypting(recovery: Recovery): Step | undefined {
  const decrypt = decryption(recovery, fetchedPath(recovery), snapshotPath(recovery));
  return decrypt === undefined ? undefined : { title: "Decrypt the snapshot.", lines: [decrypt] };
}

function decryption({ encryption }: Recovery, from: string, to: string): string | undefined {
  switch (encryption.kind) {
    case "none":
      return undefined;
    case "passphrase":
      return shellLine("age", "--decrypt", "--output", to, from);
    case "identity":
      return shellLine("age", "--decrypt", "--identity", encryption.path, "--output", to, from);
  }
}

function comparing(recovery: Recovery): Step {
  const { manifest } = recovery;
  const path = snapshotPath(recovery);
  const isThere = `[ -s ${shellWord(path)} ] || ${shellLine("stop", `There is no snapshot at ${path}. Nothing was wiped.`)}`;
  if (manifest === undefined) return { title: "See that the snapshot is there.", lines: [isThere] };
  const sum = `${manifest.snapshot.plain.sha256}  ${path}`;
  return {
    title: "See that the snapshot is there, and the one of which the manifest tells.",
    lines: [isThere, `printf '%s\\n' ${shellWord(sum)} | sha256sum -c`],
  };
}

/** A node that does not answer is down, or a new machine in maintenance mode: only the reader can tell. */
function replacing(recovery: Recovery, node: RecoveryNode): Step {
  const address = node.address === undefined ? "<its address>" : shellWord(node.address);
  const wipe = [...talosctlIn(recovery.context), "--nodes"];
  return {
    title: `${node.name} did not answer when these commands were printed. Nothing of this step runs by itself.`,
    lines: [
      ...installing(recovery, node, address),
      "# If the old machine comes back, its disk still holds the old etcd, which may come up again beside the recovered one.",
      "# Start such machines one after the other, and wipe each before the next:",
      asCommand(`${shellLine(...wipe)} ${address} ${shellLine(...wipingWords, wipingEphemeral)}`),
      `# Where etcd has a volume of its own, end it with ${wipingEtcdToo}`,
    ],
  };
}

function installing(
  recovery: Recovery,
  { configuration }: RecoveryNode,
  address: string,
): readonly string[] {
  if (configuration === undefined)
    return ["# The configuration for a new machine in its place does not lie beside the snapshot."];
  const stored = besideSnapshot(recovery, configuration.name);
  const plain = `./${withoutSeal(configuration.name)}`;
  const decrypt = isSealed(configuration.name) ? decryption(recovery, stored, plain) : undefined;
  const file = decrypt === undefined ? stored : plain;
  const apply = shellLine("talosctl", "apply-config", "--insecure", "--file", file);
  return [
    "# A new machine in its place, which waits in maintenance mode, gets the configuration that the old one had:",
    ...(recovery.location.kind === "web" ? [`# Fetch ${inComment(stored)} first.`] : []),
    ...(decrypt === undefined ? [] : [asCommand(decrypt)]),
    asCommand(`${apply} --nodes ${address}`),
  ];
}

/** A command for the reader, which does not run by itself. */
function asCommand(line: string): string {
  return `#    ${inComment(line)}`;
}

function besideSnapshot({ location }: Recovery, name: string): string {
  if (location.kind !== "file") return `./${name}`;
  return `${location.path.slice(0, -nameAt(location).length)}${name}`;
}

/** Protects a cluster that still works: it would lose what was written after the snapshot. */
function guarding(nodes: readonly Reachable[], absent: readonly RecoveryNode[]): Step {
  const complaint =
    "cannot be reached, or its etcd is healthy after all. Nothing was wiped. Run this again once it can be reached.";
  return {
    title:
      "See that etcd is lost: unless every node that is to be wiped says so, nothing further is done.",
    lines: [
      ...(absent.length === 0 ? [] : [confirming(absent)]),
      ...nodes.map(
        ({ address }) =>
          `${shellLine("is_lost", address)} || ${shellLine("stop", `${address} ${complaint}`)}`,
      ),
    ],
  };
}

/** If such a machine is only switched off, etcd may get its quorum back. */
function confirming(absent: readonly RecoveryNode[]): string {
  const names = absent.map(({ name }) => name).join(", ");
  const complaint = [
    `${names} did not answer when these commands were printed. Nothing was wiped.`,
    "If it can be started, start it and print them again: with it etcd may live on.",
    "If it is gone for good: ABSENT_ARE_GONE=yes sh <this file>",
  ];
  return `[ "\${ABSENT_ARE_GONE:-}" = yes ] || ${shellLine("stop", ...complaint)}`;
}

function wiping(nodes: readonly Reachable[]): Step {
  return {
    title:
      "Wipe every control-plane node whose etcd still has data. Each boots, and its etcd waits to be recovered.",
    lines: [
      ...nodes.map(
        ({ name, address }) => `${shellLine("patiently", "wipe", address)} # ${inComment(name)}`,
      ),
      ...nodes.map(({ address }) => shellLine("patiently", "waits", address)),
    ],
  };
}

function recovering(recovery: Recovery, [first]: readonly Reachable[]): Step {
  const address = first?.address ?? "<address of one control-plane node>";
  const bootstrap = ["bootstrap", `--recover-from=${snapshotPath(recovery)}`];
  // Without a checksum it is a copy of the database file.
  if (recovery.hasChecksum === false) bootstrap.push("--recover-skip-hash-check");
  const service = talosctl(recovery, address, "service", "etcd");
  return {
    title: `Recover on one of them alone; the others join by themselves. Where it does not come up, this tells why: ${service}`,
    lines: [
      talosctl(recovery, address, ...bootstrap),
      shellLine("patiently", "answers", address),
      talosctl(recovery, address, "health", "--wait-timeout=20m"),
    ],
  };
}

function talosctl({ context }: Recovery, address: string, ...words: readonly string[]): string {
  return shellLine(...talosctlIn(context), "--nodes", address, ...words);
}

type Reachable = RecoveryNode & { readonly address: string };

function hasAddress(node: RecoveryNode): node is Reachable {
  return node.address !== undefined;
}
