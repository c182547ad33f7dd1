import { z } from "zod";
import { parseVersion, type Version } from "../model/version";
import { parseJson } from "../model/fields";
import { type ProofLevel, proofLevels } from "./settings";

/** Describes a backup, and lies beside it in every store. Holds no secret. */
export interface BackupManifest {
  readonly cluster: {
    readonly name: string;
    /** UID of `kube-system`. */
    readonly uid: string;
    /** SHA-256 of the authority of its Talos API: still known when etcd is lost. Undefined in old manifests. */
    readonly talosAuthority?: string | undefined;
  };
  readonly members: readonly { readonly name: string; readonly memberId: string }[];
  /** The lowest that ran. */
  readonly versions: { readonly talos: Version; readonly kubernetes: Version };
  /** The highest that ran, if not all nodes and components ran the same. Undefined in manifests up to 0.2.0. */
  readonly highestVersions?: BackupManifest["versions"] | undefined;
  /**
   * Whether an upgrade took it before its first change, or when it was resumed. Undefined for manual and scheduled
   * backups, and in manifests up to 0.2.0.
   */
  readonly upgrade?: "before" | "resumed" | undefined;
  /** Milliseconds since 1970. */
  readonly takenAt: number;
  /** Version of this package. */
  readonly tool: string;
  readonly etcd: {
    readonly revision: number;
    /** Undefined if the proof did not count them. */
    readonly keys: number | undefined;
  };
  readonly proof: ProofLevel;
  readonly encryption: "none" | "age";
  /** See `sealedTo`; undefined if not encrypted. */
  readonly sealedTo?: string | undefined;
  readonly snapshot: BackupFile & {
    /** Before it was encrypted. */
    readonly plain: { readonly size: number; readonly sha256: string };
  };
  /** Of the control-plane nodes; some may be missing. */
  readonly machineConfigurations: readonly (BackupFile & { readonly node: string })[];
}

/** A file of a backup, as it is stored. */
export interface BackupFile {
  readonly name: string;
  /** Bytes. */
  readonly size: number;
  /** Hexadecimal SHA-256. */
  readonly sha256: string;
}

/** A file of a backup on this machine. */
export interface LocalFile extends BackupFile {
  readonly path: string;
}

/** All files of a backup except its manifest. */
export interface BackupFiles {
  readonly snapshot: LocalFile;
  readonly machineConfigurations: readonly (LocalFile & { readonly node: string })[];
}

export function manifestText(manifest: BackupManifest): string {
  const { takenAt, ...told } = manifest;
  const written = { kind, version: 1, ...told, takenAt: new Date(takenAt).toISOString() };
  return `${JSON.stringify(written, undefined, 2)}\n`;
}

/** Undefined for anything but the text of a manifest. Never throws. */
export function parseManifest(given: string): BackupManifest | undefined {
  if (given.length > longestManifest) return undefined;
  const parsed = schema.safeParse(parseJson(given));
  if (!parsed.success) return undefined;
  const { cluster, members, versions, takenAt, tool, etcd, proof, encryption } = parsed.data;
  const { snapshot, machineConfigurations, sealedTo, highestVersions, upgrade } = parsed.data;
  return {
    cluster,
    members,
    versions,
    ...(highestVersions && { highestVersions }),
    ...(upgrade && { upgrade }),
    takenAt,
    tool,
    etcd: { revision: etcd.revision, keys: etcd.keys },
    proof,
    encryption,
    ...(sealedTo === undefined ? {} : { sealedTo }),
    snapshot,
    machineConfigurations,
  };
}

/** In characters: enough for some hundred control-plane nodes. */
export const longestManifest = 262_144;

const kind = "pulumi-talos-upgrade/backup";

const text = z.string().max(1_024);
// Without folders, because readers of a manifest open the files that it names.
const fileName = z.string().regex(/^[A-Za-z0-9_@][A-Za-z0-9._@-]{0,254}$/);
const whole = z.number().int().nonnegative();
const hash = z.string().regex(/^[0-9a-f]{64}$/);
const version = text.refine((value) => parseVersion(value) === value);
const versions = z.object({ talos: version, kubernetes: version });
const file = z.object({ name: fileName, size: whole, sha256: hash });

const schema = z.object({
  kind: z.literal(kind),
  version: z.literal(1),
  cluster: z.object({ name: text, uid: text, talosAuthority: hash.optional() }),
  members: z.array(z.object({ name: text, memberId: text })).max(1_000),
  versions,
  // Only labels: a value that this release does not know must not make a backup unreadable.
  highestVersions: versions.optional().catch(undefined),
  upgrade: z.enum(["before", "resumed"]).optional().catch(undefined),
  takenAt: z.iso.datetime().transform(Date.parse),
  tool: text,
  etcd: z.object({ revision: whole, keys: whole.optional() }),
  proof: z.enum(proofLevels),
  encryption: z.enum(["none", "age"]),
  sealedTo: hash.optional(),
  snapshot: file.extend({ plain: z.object({ size: whole, sha256: hash }) }),
  machineConfigurations: z.array(file.extend({ node: text })).max(1_000),
});

/** Names of the files of a backup, without its manifest. */
export function filesOf(manifest: BackupManifest): readonly string[] {
  return contentOf(manifest).map(({ name }) => name);
}

export function contentOf({
  snapshot,
  machineConfigurations,
}: BackupManifest): readonly BackupFile[] {
  return [snapshot, ...machineConfigurations];
}
