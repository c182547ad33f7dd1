import { z } from "zod";
import { parseVersion, type Version } from "../model/version";
import { parseJson } from "../model/fields";
import { type VerificationLevel, verificationLevels } from "./settings";

/** Describes a backup and is stored next to it in every store. Contains no secrets. */
export interface BackupManifest {
  readonly cluster: {
    readonly name: string;
    /** UID of `kube-system`. */
    readonly uid: string;
    /** SHA-256 of the Talos API's CA certificate, which survives the loss of etcd. Undefined in old manifests. */
    readonly talosAuthority?: string | undefined;
  };
  readonly members: readonly { readonly name: string; readonly memberId: string }[];
  /** The lowest running versions. */
  readonly versions: { readonly talos: Version; readonly kubernetes: Version };
  /** The highest running versions, if they were mixed. Undefined in manifests up to 0.2.0. */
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
    /** Undefined if verification did not count them. */
    readonly keys: number | undefined;
  };
  readonly proof: VerificationLevel;
  readonly encryption: "none" | "age";
  /** See `recipientsFingerprint`. Undefined if not encrypted. */
  readonly sealedTo?: string | undefined;
  readonly snapshot: BackupFile & {
    /** Before it was encrypted. */
    readonly plain: { readonly size: number; readonly sha256: string };
  };
  /** Of the control-plane nodes, and of workers with a staged one. Some may be missing. */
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
  const { takenAt, ...rest } = manifest;
  const written = { kind, version: 1, ...rest, takenAt: new Date(takenAt).toISOString() };
  return `${JSON.stringify(written, undefined, 2)}\n`;
}

/** Returns undefined if the text is not a valid manifest. Never throws. */
export function parseManifest(given: string): BackupManifest | undefined {
  if (given.length > maxManifestLength) return undefined;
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

/** In characters. Enough for several hundred control-plane nodes. */
export const maxManifestLength = 262_144;

const kind = "pulumi-talos-upgrade/backup";

const text = z.string().max(1_024);
// No directories, because readers open the files that a manifest lists.
const fileName = z.string().regex(/^[A-Za-z0-9_@][A-Za-z0-9._@-]{0,254}$/);
const count = z.number().int().nonnegative();
const hash = z.string().regex(/^[0-9a-f]{64}$/);
const version = text.refine((value) => parseVersion(value) === value);
const versions = z.object({ talos: version, kubernetes: version });
const file = z.object({ name: fileName, size: count, sha256: hash });

const schema = z.object({
  kind: z.literal(kind),
  version: z.literal(1),
  cluster: z.object({ name: text, uid: text, talosAuthority: hash.optional() }),
  members: z.array(z.object({ name: text, memberId: text })).max(1_000),
  versions,
  // Informational only: a value unknown to this release must not make the backup unreadable.
  highestVersions: versions.optional().catch(undefined),
  upgrade: z.enum(["before", "resumed"]).optional().catch(undefined),
  takenAt: z.iso.datetime().transform(Date.parse),
  tool: text,
  etcd: z.object({ revision: count, keys: count.optional() }),
  proof: z.enum(verificationLevels),
  encryption: z.enum(["none", "age"]),
  sealedTo: hash.optional(),
  snapshot: file.extend({ plain: z.object({ size: count, sha256: hash }) }),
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
