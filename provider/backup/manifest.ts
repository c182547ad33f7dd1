import { z } from "zod";
import { parseVersion } from "../model/version";
import { parseJson } from "../model/fields";
import { verificationLevels } from "../model/backup-settings";

/** Describes a backup and is stored next to it in every store. Contains no secrets. */
export type BackupManifest = Readonly<Omit<z.output<typeof schema>, "kind" | "version">>;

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
  const { kind: _kind, version: _version, highestVersions, upgrade, ...manifest } = parsed.data;
  const { revision, keys } = manifest.etcd;
  const labels = { ...(highestVersions && { highestVersions }), ...(upgrade && { upgrade }) };
  return { ...manifest, ...labels, etcd: { revision, keys } };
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
  cluster: z.object({
    name: text,
    /** UID of `kube-system`. */
    uid: text,
    /** SHA-256 of the Talos API's CA certificate, which survives the loss of etcd. Undefined in old manifests. */
    talosAuthority: hash.optional(),
  }),
  members: z
    .array(z.object({ name: text, memberId: text }))
    .max(1_000)
    .readonly(),
  /** The lowest running versions. */
  versions,
  // The next two are informational: a value unknown to this release must not make the backup unreadable.
  /** The highest running versions, if they were mixed. Undefined in manifests up to 0.2.0. */
  highestVersions: versions.optional().catch(undefined),
  /**
   * Whether an upgrade took it before its first change, or when it was resumed. Undefined for manual and scheduled
   * backups, and in manifests up to 0.2.0.
   */
  upgrade: z.enum(["before", "resumed"]).optional().catch(undefined),
  /** Read as milliseconds since 1970. */
  takenAt: z.iso.datetime().transform(Date.parse),
  /** Version of this package. */
  tool: text,
  /** `keys` is undefined if verification did not count them. */
  etcd: z.object({ revision: count, keys: count.optional() }),
  proof: z.enum(verificationLevels),
  encryption: z.enum(["none", "age"]),
  /** See `expectedFingerprint`. Undefined if not encrypted. */
  sealedTo: hash.optional(),
  /** `plain` describes it before it was encrypted. */
  snapshot: file.extend({ plain: z.object({ size: count, sha256: hash }) }),
  /** Of the control-plane nodes, and of workers with a staged one. A node's staged one follows its active one. Some may be missing. */
  machineConfigurations: z
    .array(file.extend({ node: text }))
    .max(1_000)
    .readonly(),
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
