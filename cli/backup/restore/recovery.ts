import type { DiscoveredMember, Files, TalosApi } from "../../../provider/ports";
import type { BackupManifest } from "../../../provider/backup/manifest";
import type { OpenTalos } from "../open-cluster";
import type { BackupStores } from "../../../provider/backup/ports";
import { isSealed, manifestBeside } from "../../../provider/backup/file-names";
import { manifestIfAny } from "../../../provider/backup/archive/read-backups";
import type { S3Setting, StoreSetting } from "../../../provider/backup/settings";
import type { Encryption, Origin, Recovery, RecoveryNode } from "./recovery-script";
import { type BackupLocation, type BucketAccess, nameAt } from "./location";
import { type BackupFolder, openFolder } from "./open-location";

/**
 * Whether the snapshot is of the cluster that the talosconfig names. The UID of `kube-system` is lost with etcd, so the
 * authority of the Talos API counts; in old manifests without one, the names of the nodes.
 */
export function originOf(
  manifest: Pick<BackupManifest, "cluster" | "members"> | undefined,
  { talosAuthority, nodes }: Pick<OpenTalos, "talosAuthority"> & Pick<Living, "nodes">,
): Origin {
  if (manifest === undefined)
    return { kind: "unknown", reason: "there is no readable manifest beside it" };
  const { cluster, members } = manifest;
  if (cluster.talosAuthority === talosAuthority) return { kind: "same" };
  if (cluster.talosAuthority !== undefined) {
    const reason = `the Talos API of the cluster ${cluster.name} had another certificate authority than the talosconfig names`;
    return { kind: "foreign", reason };
  }
  const known = new Set(members.map(({ name }) => name));
  const living = nodes.filter(isDiscovered).map(({ name }) => name);
  if (living.length > 0 && living.every((name) => !known.has(name))) {
    const reason = `it was taken of ${[...known].join(", ")}, and the cluster has ${living.join(", ")}`;
    return { kind: "foreign", reason };
  }
  return { kind: "unknown", reason: "its manifest does not name the authority of the Talos API" };
}

interface Living {
  readonly nodes: readonly { readonly name: string; readonly address: string | undefined }[];
}

/** Other nodes come from the manifest, or are endpoints without a name. */
function isDiscovered({ name, address }: Living["nodes"][number]): boolean {
  return address !== undefined && address !== name;
}

interface Sources {
  readonly talos: Pick<TalosApi, "members" | "version">;
  /** Names or addresses of control-plane nodes in the talosconfig. */
  readonly endpoints: readonly string[];
  readonly manifest: BackupManifest | undefined;
}

/**
 * The control-plane nodes, sorted by name: those that any endpoint discovers; if none does, those of the manifest and
 * the endpoints. Never rejects.
 */
export async function findRecoveryNodes(sources: Sources): Promise<readonly RecoveryNode[]> {
  const discovered = await discoveredNodes(sources);
  const live = discovered.length > 0 ? discovered : sources.endpoints.map(asNode);
  const seen = await Promise.all(live.map((node) => whereItAnswers(sources.talos, node)));
  const names = new Set(seen.map(({ name }) => name));
  // Without discovery, endpoints cannot be matched with the names in the manifest.
  const missing =
    discovered.length === 0 && seen.some((node) => node.answers)
      ? []
      : (sources.manifest?.members ?? []).filter(({ name }) => !names.has(name));
  const absent = missing.map(({ name }) => ({ name, address: undefined, answers: false }));
  return [...seen, ...absent]
    .map((node) => ({ ...node, configuration: configurationOf(sources, node.name) }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

type FoundNode = Pick<DiscoveredMember, "name" | "addresses">;

/** All endpoints are asked, because one may know only itself. */
async function discoveredNodes({ talos, endpoints }: Sources): Promise<FoundNode[]> {
  const lists = await Promise.all(
    [undefined, ...endpoints].map((endpoint) => talos.members(endpoint).catch(() => [])),
  );
  const members = lists.flat().filter(({ role }) => role === "controlplane");
  return [...new Map(members.map((member) => [member.name, member])).values()];
}

function asNode(endpoint: string): FoundNode {
  return { name: endpoint, addresses: [endpoint] };
}

/** Tries all addresses: a firewall may block some. */
async function whereItAnswers(
  talos: Pick<TalosApi, "version">,
  { name, addresses }: FoundNode,
): Promise<Pick<RecoveryNode, "name" | "address" | "answers">> {
  const tried = await Promise.all(addresses.map((address) => answers(talos, address)));
  const answering = addresses.find((_address, index) => tried[index]);
  return { name, address: answering ?? addresses[0], answers: answering !== undefined };
}

async function answers(talos: Pick<TalosApi, "version">, address: string): Promise<boolean> {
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
  /** Path of an identity file, for the commands. */
  readonly identity: string;
}

interface LookingPorts {
  readonly files: Pick<Files, "size" | "readBytes">;
  readonly backupStores: Pick<BackupStores, "open">;
}

/** age-encryption.org/v1: in the header of a file with a passphrase. */
const passphraseStanza = "\n-> scrypt ";
const headBytes = 64;

/** Reads the manifest, and how the snapshot is encrypted. What cannot be read is left open. */
export async function inspectSnapshot(
  ports: LookingPorts,
  { location, bucket, identity }: Given,
): Promise<Pick<Recovery, "manifest" | "encryption" | "hasChecksum">> {
  const name = nameAt(location);
  const { manifest, head } = await lookInStore(ports, { location, bucket });
  const size = location.kind === "file" ? await ports.files.size(location.path) : undefined;
  const isEncrypted = isSealed(name) || manifest?.encryption === "age";
  return {
    manifest,
    encryption: isEncrypted ? encryptionOf(head, identity) : { kind: "none" },
    hasChecksum: isEncrypted || size === undefined ? undefined : size % 512 === 32,
  };
}

interface Seen {
  readonly manifest: BackupManifest | undefined;
  /** The first bytes of the snapshot; empty if unreadable. */
  readonly head: string;
}

async function lookInStore(
  { files, backupStores }: LookingPorts,
  { location, bucket }: Pick<Given, "location" | "bucket">,
): Promise<Seen> {
  const name = nameAt(location);
  const local = location.kind === "file" ? location.path : undefined;
  const store = await orNothing(() => openFolder(backupStores, location, bucket));
  if (store === undefined) return { manifest: undefined, head: "" };
  try {
    const manifest = await orNothing(() => manifestIfAny(store, manifestBeside(name)));
    const head = await orNothing(() =>
      local === undefined ? beginning(store, name) : files.readBytes(local, 0, headBytes),
    );
    return { manifest, head: Buffer.from(head ?? []).toString("latin1") };
  } finally {
    await store.close();
  }
}

async function orNothing<Value>(ask: () => Promise<Value>): Promise<Value | undefined> {
  try {
    return await ask();
  } catch {
    return undefined;
  }
}

async function beginning(store: Pick<BackupFolder, "read">, name: string): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  for await (const piece of store.read(name)) {
    pieces.push(piece);
    if (Buffer.concat(pieces).length >= headBytes) break;
  }
  return Buffer.concat(pieces).subarray(0, headBytes);
}

function encryptionOf(head: string, identity: string): Encryption {
  return head.includes(passphraseStanza)
    ? { kind: "passphrase" }
    : { kind: "identity", path: identity };
}

/** How to reach the snapshot's bucket: by the flags, and for the rest like the stack's own store. */
export function bucketOfStack(
  location: BackupLocation,
  said: BucketAccess,
  stores: readonly StoreSetting[],
): BucketAccess {
  const store = stores
    .filter((each): each is S3Setting => each.kind === "s3")
    .find((each) => holds(each, location) && [undefined, each.endpoint].includes(said.endpoint));
  if (store === undefined) return said;
  return {
    endpoint: store.endpoint,
    region: said.region ?? store.region,
    pathStyle: said.pathStyle || store.pathStyle,
  };
}

function holds({ bucket, prefix }: S3Setting, location: BackupLocation): boolean {
  if (location.kind !== "s3" || location.bucket !== bucket) return false;
  return prefix === "" || location.key.startsWith(`${prefix}/`);
}
