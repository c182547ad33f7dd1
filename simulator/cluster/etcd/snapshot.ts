import { createHash } from "node:crypto";
import { etcdVersion } from "../compatibility";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import { type Bucket, readDatabase } from "./bbolt";
import { newMember } from "./membership";

interface KeyValue {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: string;
}

/** The message mvccpb.KeyValue of etcd (v3.6.0 api/mvccpb/kv.proto): 1 key, 2 create, 3 mod, 4 version, 5 value. */
export function keyValue(entry: KeyValue): Buffer {
  return Buffer.concat([
    bytesField(1, entry.key),
    numberField(2, entry.createRevision),
    numberField(3, entry.modRevision),
    numberField(4, entry.version),
    bytesField(5, entry.value),
  ]);
}

function bytesField(field: number, text: string): Buffer {
  const bytes = Buffer.from(text);
  return Buffer.concat([varint((field << 3) | 2), varint(bytes.length), bytes]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  while (rest >= 0x80) {
    bytes.push((rest % 0x80) | 0x80);
    rest = Math.floor(rest / 0x80);
  }
  return Buffer.from([...bytes, rest]);
}

function numberField(field: number, value: number): Buffer {
  return Buffer.concat([varint(field << 3), varint(value)]);
}

/** Decodes the key, modification revision and value of an mvccpb.KeyValue. */
export function readKeyValue(bytes: Buffer): Pick<KeyValue, "key" | "modRevision" | "value"> {
  const fields = fieldsOf(bytes);
  const [key, value] = [1, 5].map((field) => fields.get(field) ?? "");
  return { key: String(key), modRevision: Number(fields.get(3) ?? 0), value: String(value) };
}

/** Decodes fields by number. The message has only string and varint fields. */
function fieldsOf(bytes: Buffer): Map<number, string | number> {
  const fields = new Map<number, string | number>();
  let rest = bytes;
  while (rest.length > 0) {
    const tag = readVarint(rest);
    const number = readVarint(tag.rest);
    const isText = (tag.value & 7) === 2;
    const length = isText ? number.value : 0;
    const text = number.rest.subarray(0, length).toString();
    fields.set(tag.value >> 3, isText ? text : number.value);
    rest = number.rest.subarray(length);
  }
  return fields;
}

function readVarint(bytes: Buffer): { value: number; rest: Buffer } {
  let value = 0;
  let scale = 1;
  for (const [index, byte] of bytes.entries()) {
    value += (byte & 0x7f) * scale;
    scale *= 0x80;
    if (byte < 0x80) return { value, rest: bytes.subarray(index + 1) };
  }
  throw new RangeError("unterminated varint");
}

/**
 * The buckets that snapshot readers need. Each object is stored at the revision of its last write, as after a
 * compaction. etcdutl 3.6 panics without the `meta` bucket.
 */
export function etcdBuckets(sim: SimulatedCluster): Bucket[] {
  const { term, members } = sim.etcd;
  const index = Math.max(...members.map(({ raftIndex }) => raftIndex));
  return [
    {
      name: "cluster",
      entries: [{ key: Buffer.from("clusterVersion"), value: clusterVersion(sim) }],
    },
    { name: "key", entries: etcdKeys(sim).map(keyEntry) },
    {
      name: "members",
      // etcd v3.6.8 server/storage/schema/membership.go: BackendMemberKey, and a membership.Member as JSON.
      entries: members
        .map(({ id, name }) => ({
          key: Buffer.from(id.toString(16)),
          // JSON.stringify does not support 64-bit integers.
          value: Buffer.from(`{"id":${id.toString()},"name":${JSON.stringify(name)}}`),
        }))
        .sort((left, right) => Buffer.compare(left.key, right.key)),
    },
    {
      name: "meta",
      entries: [
        { key: Buffer.from("consistent_index"), value: bigEndian(index) },
        { key: Buffer.from("term"), value: bigEndian(term) },
      ],
    },
  ];
}

/** The oldest member's minor (etcd v3.6.8 server/etcdserver/version/monitor.go). */
function clusterVersion({ etcd, nodes, options }: SimulatedCluster): Buffer {
  const versions = etcd.members.flatMap(({ node }) => {
    const talosVersion = nodes.get(node)?.running.talosVersion;
    return talosVersion === undefined ? [] : [etcdVersion(talosVersion, options).storage];
  });
  return Buffer.from(versions.sort()[0] ?? "3.6.0");
}

/** What etcd holds under a key. */
interface EtcdKey {
  readonly key: string;
  /** The revision of its last write. */
  readonly revision: number;
  /** Undefined for a key that has no object in the store. */
  readonly object: KubernetesObject | undefined;
}

function keyEntry({ key, revision, object }: EtcdKey) {
  const value = JSON.stringify(object ?? {});
  const record = { key, createRevision: revision, modRevision: revision, version: 1, value };
  return { key: revisionKey(revision), value: keyValue(record) };
}

/** Eight bytes of the main revision, `_`, eight bytes of the sub revision. */
function revisionKey(main: number): Buffer {
  return Buffer.concat([bigEndian(main), Buffer.from("_"), bigEndian(0)]);
}

function bigEndian(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

/** The key of the latest revision if no object has that revision. Kubelets renew their leases constantly. */
const lastWritten = "/registry/leases/kube-node-lease/kubelet";

/** Keys that etcd holds now, in the order of their revisions. */
export function etcdKeys(sim: SimulatedCluster): readonly EtcdKey[] {
  const { revision } = sim.etcd;
  const objects = internalsOf(sim)
    .store.peekEverything()
    .map((object): EtcdKey => {
      const written = Number(object.metadata.resourceVersion);
      return { key: registryKey(object), revision: written, object };
    });
  const isWritten = objects.some((object) => object.revision === revision);
  const last = { key: lastWritten, revision, object: undefined };
  const written = isWritten ? objects : [...objects, last];
  return written.sort((left, right) => left.revision - right.revision);
}

/** Kinds that are not stored under their plural (Kubernetes: pkg/registry/core/rest/storage_core.go). */
const exceptions: Readonly<Record<string, string>> = {
  Node: "minions",
  Service: "services/specs",
  Endpoints: "services/endpoints",
};

/** Where the API server keeps an object in etcd, such as `/registry/<resource>/<namespace>/<name>`. */
export function registryKey({ apiVersion, kind, metadata }: KubernetesObject): string {
  const group = apiVersion.includes("/") ? (apiVersion.split("/")[0] ?? "") : "";
  // The key includes the group only for CRDs and third-party groups: those with a dot that do not end in k8s.io.
  const isForeign =
    kind === "CustomResourceDefinition" || (group.includes(".") && !group.endsWith(".k8s.io"));
  const resource = exceptions[kind] ?? pluralOf(kind);
  const { namespace, name } = metadata;
  return [
    "",
    "registry",
    ...(isForeign ? [group] : []),
    resource,
    ...(namespace === undefined ? [] : [namespace]),
    name,
  ].join("/");
}

function pluralOf(kind: string): string {
  const singular = kind.toLowerCase();
  if (singular.endsWith("y")) return `${singular.slice(0, -1)}ies`;
  return /(?:s|x|ch)$/.test(singular) ? `${singular}es` : `${singular}s`;
}

/** The initial raft index of a restored member (etcd v3.6.8 etcdutl/snapshot/v3_snapshot.go saveWALAndSnap). */
const firstIndex = 3;

/**
 * Makes the node the only member of a new cluster with the contents and the revision of the snapshot.
 *
 * @throws ClusterError `internal` for a missing or wrong hash, with etcd's message, and for values that are not JSON.
 */
export function restoreSnapshot(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { file, skipHashCheck }: { readonly file: Uint8Array; readonly skipHashCheck: boolean },
): void {
  const entries = readDatabase(databaseOf(file, skipHashCheck)).get("key") ?? [];
  const objects = liveObjects(entries);
  const { etcd } = sim;
  etcd.revision = Number(entries.at(-1)?.key.readBigUInt64BE(0) ?? 1n);
  const member = newMember(node, firstIndex, sim.random);
  etcd.members.splice(0, Infinity, member);
  etcd.leader = member.id;
  etcd.term = 2;
  internalsOf(sim).store.replaceAll(objects);
}

const hashBytes = 32;

/** The hash follows a multiple of 512 bytes (etcdutl/snapshot/v3_snapshot.go copyAndVerifyDB). */
function databaseOf(file: Uint8Array, skipHashCheck: boolean): Uint8Array {
  const hasHash = file.length % 512 === hashBytes;
  const database = hasHash ? file.subarray(0, -hashBytes) : file;
  if (skipHashCheck) return database;
  if (!hasHash)
    throw new ClusterError("internal", "snapshot missing hash but --skip-hash-check=false");
  const found = createHash("sha256").update(database).digest();
  const expected = file.subarray(-hashBytes);
  if (!found.equals(expected))
    throw new ClusterError(
      "internal",
      `expected sha256 [${expected.join(" ")}], got [${found.join(" ")}]`,
    );
  return database;
}

/** An 18-byte revision key is a tombstone (etcd v3.6.8 server/storage/mvcc/revision.go). */
const tombstoneLength = 18;

/** Entries are ordered by revision, and the last write of each key wins. */
function liveObjects(
  entries: readonly { readonly key: Buffer; readonly value: Buffer }[],
): KubernetesObject[] {
  const live = new Map<string, string>();
  for (const { key: revision, value: record } of entries) {
    const { key, value } = readKeyValue(record);
    live.delete(key);
    if (revision.length < tombstoneLength) live.set(key, value);
  }
  return [...live.values()]
    .map(parseObject)
    .filter(({ kind }) => kind !== undefined) as KubernetesObject[];
}

function parseObject(text: string): Partial<KubernetesObject> {
  try {
    return JSON.parse(text) as Partial<KubernetesObject>;
  } catch {
    throw new ClusterError("internal", "the snapshot was not taken from a simulated cluster");
  }
}
