import { join } from "node:path";
import type { UserDirectories } from "./home-directory";

/** How thoroughly a backup is verified. Each level includes the previous one. */
export const verificationLevels = ["checksum", "read", "restore"] as const;

export type VerificationLevel = (typeof verificationLevels)[number];

/** Backup storage settings, with defaults applied. */
export interface BackupStorage {
  /** Empty if the backup directory itself is the store. */
  readonly stores: readonly StoreSetting[];
  /** Present if neither a directory nor a store is set, so that backups go to the user's state directory. */
  readonly isDefaultLocation?: true;
  /** How many stores must have a backup before the first change. */
  readonly required: number;
  /** Undefined for the default keys: the cluster's, and the one in `keyPath`. */
  readonly encryption: BackupEncryption | undefined;
  /** Absolute path of the user's key file, which need not exist. */
  readonly keyPath?: string;
  /** A backup younger than this is reused. Undefined takes a new one for each run. */
  readonly maxAgeMs: number | undefined;
  /** Undefined keeps all backups. */
  readonly retention: Retention | undefined;
}

export type StoreSetting = DirectorySetting | S3Setting | ModuleSetting;

/** A local or mounted directory. */
export interface DirectorySetting {
  readonly kind: "folder";
  /** Absolute path. */
  readonly directory: string;
}

/** An S3 or S3-compatible bucket. Credentials come from the AWS SDK's default chain, never from a setting. */
export interface S3Setting {
  readonly kind: "s3";
  readonly bucket: string;
  /** Key prefix without leading or trailing slashes. May be empty. */
  readonly prefix: string;
  /** Undefined to use the AWS configuration. */
  readonly region: string | undefined;
  /** URL; undefined for AWS itself. */
  readonly endpoint: string | undefined;
  /** `https://host/bucket/key` instead of `https://bucket.host/key`. */
  readonly pathStyle: boolean;
  readonly serverSideEncryption: ServerSideEncryption;
}

/** Server-side encryption: the bucket's default, SSE-S3 or SSE-KMS. */
export type ServerSideEncryption =
  | { readonly kind: "none" }
  | { readonly kind: "s3" }
  | { readonly kind: "kms"; readonly keyId: string | undefined };

/** A custom store: a module that exports `openStore(options)`, which returns a BackupStore. */
export interface ModuleSetting {
  readonly kind: "module";
  /** Absolute path or package name. */
  readonly module: string;
  readonly options: Readonly<Record<string, unknown>>;
}

/** Recipients or a passphrase. */
export interface BackupEncryption {
  /** age recipients, `age1…`. */
  readonly recipients: readonly string[];
  /** A file whose first line is a passphrase. */
  readonly passphrasePath: string | undefined;
}

/** A backup is kept if any rule keeps it. Undefined and false disable a rule. */
export interface Retention {
  /** Keeps this many of the newest backups. */
  readonly newest: number | undefined;
  /** Keeps backups younger than this. */
  readonly youngerThanMs: number | undefined;
  /** Keeps the newest backup of each combination of Talos and Kubernetes versions. */
  readonly perVersionPair: boolean;
}

/** The user's key file: one age identity for all clusters, generated before the first backup. */
export function keyPathIn({ configuration }: Pick<UserDirectories, "configuration">): string {
  return join(configuration, "backup-key.txt");
}

/** The configured stores, or the backup directory if there are none. */
export function storesOf({
  directory,
  storage,
}: {
  readonly directory: string;
  readonly storage: Pick<BackupStorage, "stores">;
}): readonly StoreSetting[] {
  return storage.stores.length === 0 ? [{ kind: "folder", directory }] : storage.stores;
}

/** The display name of a store that is not open. */
export function nameOf(setting: StoreSetting): string {
  switch (setting.kind) {
    case "folder":
      return setting.directory;
    case "s3":
      return `s3://${setting.bucket}${setting.prefix === "" ? "" : `/${setting.prefix}`}`;
    case "module":
      return setting.module;
  }
}
