import type { DiscoveredMember, Files, TalosApi } from "../../../provider/ports";
import type { BackupFile, BackupManifest } from "../../../provider/backup/manifest";
import type { OpenTalos } from "../open-cluster";
import type { BackupStores } from "../../../provider/backup/ports";
import { clusterKeyIn } from "../../../provider/backup/encryption/cluster-key";
import { isEncrypted, manifestNameFor } from "../../../provider/backup/file-names";
import { manifestIfAny } from "../../../provider/backup/archive/read-backups";
import {
  discoverControlPlane,
  discoverMembers,
} from "../../../provider/observe/discovered-members";
import type { S3Setting, StoreSetting } from "../../../provider/model/backup-settings";
import type { Encryption } from "../recover/plan";
import { type BackupLocation, type BucketAccess, nameAt } from "./location";
import { type ReadableStore, openSnapshotStore } from "./open-location";

/** What `restore-help` has found out about a snapshot and its cluster. */
export interface Recovery {
  /** Context of the talosconfig. */
  readonly cluster: string;
  /** SHA-256 of the Talos API's CA certificate. The script runs against no other cluster. */
  readonly talosAuthority: string;
  readonly location: BackupLocation;
  readonly bucket: BucketAccess;
  readonly manifest: BackupManifest | undefined;
  readonly encryption: Encryption;
  readonly origin: Origin;
  /** Whether the snapshot ends with etcd's checksum. Undefined if unknown. */
  readonly hasChecksum: boolean | undefined;
  /** What the operator must know before running the script. One paragraph per entry. */
  readonly notes: readonly string[];
  readonly nodes: readonly RecoveryNode[];
  readonly workers: readonly RecoveryWorker[];
  /** That of a reachable control-plane node. Undefined if unknown. */
  readonly kubeletImage: string | undefined;
  readonly cli: CliInvocation;
}

/** How the script runs this package. */
export interface CliInvocation {
  /** The working directory, on which the stack and relative paths depend. */
  readonly directory: string;
  /** Node.js, and the module that restores etcd. */
  readonly executable: readonly string[];
  /** The flags that select the cluster, without their dashes. */
  readonly flags: Readonly<Record<string, string>>;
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

export interface RecoveryWorker {
  readonly name: string;
  readonly address: string;
}

/** Whether the snapshot belongs to the cluster being recovered. */
export type Origin =
  | { readonly kind: "same" }
  /** `reason` is a clause. */
  | { readonly kind: "foreign" | "unknown"; readonly reason: string };

/**
 * Determines whether the snapshot belongs to the talosconfig's cluster. The UID of `kube-system` is lost with etcd, so
 * this compares the Talos API's CA, or the node names if an old manifest does not record the CA.
 */
export function originOf(
  manifest: Pick<BackupManifest, "cluster" | "members"> | undefined,
  { talosAuthority, nodes }: Pick<OpenTalos, "talosAuthority"> & Pick<LiveCluster, "nodes">,
): Origin {
  if (manifest === undefined) return { kind: "unknown", reason: "it has no readable manifest" };
  const { cluster, members } = manifest;
  if (cluster.talosAuthority === talosAuthority) return { kind: "same" };
  if (cluster.talosAuthority !== undefined) {
    const reason = `the Talos API certificate authority of the cluster ${cluster.name} differs from the one in the talosconfig`;
    return { kind: "foreign", reason };
  }
  const known = new Set(members.map(({ name }) => name));
  const liveNames = nodes.filter(isDiscovered).map(({ name }) => name);
  if (liveNames.length > 0 && liveNames.every((name) => !known.has(name))) {
    const reason = `it was taken from ${[...known].join(", ")}, but the cluster has ${liveNames.join(", ")}`;
    return { kind: "foreign", reason };
  }
  return {
    kind: "unknown",
    reason: "its manifest does not record the Talos API certificate authority",
  };
}

interface LiveCluster {
  readonly nodes: readonly { readonly name: string; readonly address: string | undefined }[];
}

/** Undiscovered nodes come from the manifest, or are unnamed endpoints. */
function isDiscovered({ name, address }: LiveCluster["nodes"][number]): boolean {
  return address !== undefined && address !== name;
}

interface Sources {
  readonly talos: Pick<TalosApi, "members" | "version">;
  /** Host names or addresses of control-plane nodes from the talosconfig. */
  readonly endpoints: readonly string[];
  readonly manifest: BackupManifest | undefined;
}

/**
 * Returns the control-plane nodes that any endpoint discovers, sorted by name. Falls back to the manifest and the
 * endpoints themselves. Never rejects.
 */
export async function findRecoveryNodes(sources: Sources): Promise<readonly RecoveryNode[]> {
  const discovered = await discoverControlPlane(sources.talos, sources.endpoints);
  const live = discovered.length > 0 ? discovered : sources.endpoints.map(asNode);
  const seen = await Promise.all(live.map((node) => probeAddresses(sources.talos, node)));
  const names = new Set(seen.map(({ name }) => name));
  // Without discovery, endpoints cannot be matched with the names in the manifest.
  const missing =
    discovered.length === 0 && seen.some((node) => node.isReachable)
      ? []
      : (sources.manifest?.members ?? []).filter(({ name }) => !names.has(name));
  const absent = missing.map(({ name }) => ({ name, address: undefined, isReachable: false }));
  return [...seen, ...absent]
    .map((node) => ({ ...node, configuration: configurationOf(sources, node.name) }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** Returns the workers that any endpoint discovers, sorted by name. Never rejects. */
export async function findRecoveryWorkers({
  talos,
  endpoints,
}: Pick<Sources, "talos" | "endpoints">): Promise<readonly RecoveryWorker[]> {
  const workers = await discoverMembers(talos, endpoints, "worker");
  const seen = await Promise.all(workers.map((node) => probeAddresses(talos, node)));
  return seen
    .flatMap(({ name, address }) => (address === undefined ? [] : { name, address }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

type FoundNode = Pick<DiscoveredMember, "name" | "addresses">;

function asNode(endpoint: string): FoundNode {
  return { name: endpoint, addresses: [endpoint] };
}

/** Tries every address, because a firewall may block some. */
async function probeAddresses(
  talos: Pick<TalosApi, "version">,
  { name, addresses }: FoundNode,
): Promise<Pick<RecoveryNode, "name" | "address" | "isReachable">> {
  const tried = await Promise.all(addresses.map((address) => isReachable(talos, address)));
  const reachable = addresses.find((_address, index) => tried[index]);
  return { name, address: reachable ?? addresses[0], isReachable: reachable !== undefined };
}

async function isReachable(talos: Pick<TalosApi, "version">, address: string): Promise<boolean> {
  try {
    await talos.version(address);
    return true;
  } catch {
    return false;
  }
}

function configurationOf({ manifest }: Sources, name: string) {
  const found = manifest?.machineConfigurations.find(({ node }) => node === name);
  return found && { name: found.name, size: found.size, sha256: found.sha256 };
}

interface Given {
  readonly location: BackupLocation;
  readonly bucket: BucketAccess;
  /** Path of the identity file to use in the script. */
  readonly identity: string;
}

interface InspectPorts {
  readonly files: Pick<Files, "size" | "readBytes" | "readText">;
  readonly backupStores: Pick<BackupStores, "open">;
}

/** Appears in the header of a passphrase-encrypted file (age-encryption.org/v1). */
const passphraseStanza = "\n-> scrypt ";
const headBytes = 64;

/** Reads the manifest and detects the snapshot's encryption. Anything unreadable is returned as undefined. */
export async function inspectSnapshot(
  ports: InspectPorts,
  { location, bucket, identity }: Given,
): Promise<Pick<Recovery, "manifest" | "encryption" | "hasChecksum">> {
  const name = nameAt(location);
  const { manifest, head } = await readFromStore(ports, { location, bucket });
  const size = location.kind === "file" ? await ports.files.size(location.path) : undefined;
  const usesAge = isEncrypted(name) || manifest?.encryption === "age";
  return {
    manifest,
    encryption: usesAge ? await detectEncryption(ports, head, identity) : { kind: "none" },
    hasChecksum: usesAge || size === undefined ? undefined : size % 512 === 32,
  };
}

interface SnapshotHeader {
  readonly manifest: BackupManifest | undefined;
  /** The first bytes of the snapshot; empty if unreadable. */
  readonly head: string;
}

async function readFromStore(
  { files, backupStores }: InspectPorts,
  { location, bucket }: Pick<Given, "location" | "bucket">,
): Promise<SnapshotHeader> {
  const name = nameAt(location);
  const local = location.kind === "file" ? location.path : undefined;
  const store = await orUndefined(() => openSnapshotStore(backupStores, location, bucket));
  if (store === undefined) return { manifest: undefined, head: "" };
  try {
    const manifest = await orUndefined(() => manifestIfAny(store, manifestNameFor(name)));
    const head = await orUndefined(() =>
      local === undefined ? readHead(store, name) : files.readBytes(local, 0, headBytes),
    );
    return { manifest, head: Buffer.from(head ?? []).toString("latin1") };
  } finally {
    await store.close();
  }
}

async function orUndefined<Value>(action: () => Promise<Value>): Promise<Value | undefined> {
  try {
    return await action();
  } catch {
    return undefined;
  }
}

async function readHead(store: Pick<ReadableStore, "read">, name: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.read(name)) {
    chunks.push(chunk);
    if (Buffer.concat(chunks).length >= headBytes) break;
  }
  return Buffer.concat(chunks).subarray(0, headBytes);
}

async function detectEncryption(
  { files }: InspectPorts,
  head: string,
  path: string,
): Promise<Encryption> {
  if (head.includes(passphraseStanza)) return { kind: "passphrase" };
  // The operator may fetch the identity only when the script runs.
  const text = (await orUndefined(() => files.readText(path))) ?? "";
  const hasOnlyKeys = text
    .split("\n")
    .every((line) => /^(?:$|#|AGE-SECRET-KEY-)/.test(line.trim()));
  const isReadable = hasOnlyKeys || clusterKeyIn(text) !== undefined;
  return { kind: isReadable ? "identity" : "external-identity", path };
}

/** Bucket options from the flags, with defaults from the stack's matching store. */
export function bucketOfStack(
  location: BackupLocation,
  flags: BucketAccess,
  stores: readonly StoreSetting[],
): BucketAccess {
  const store = stores
    .filter((each): each is S3Setting => each.kind === "s3")
    .find(
      (each) => contains(each, location) && [undefined, each.endpoint].includes(flags.endpoint),
    );
  if (store === undefined) return flags;
  return {
    endpoint: store.endpoint,
    region: flags.region ?? store.region,
    pathStyle: flags.pathStyle || store.pathStyle,
  };
}

function contains({ bucket, prefix }: S3Setting, location: BackupLocation): boolean {
  if (location.kind !== "s3" || location.bucket !== bucket) return false;
  return prefix === "" || location.key.startsWith(`${prefix}/`);
}
