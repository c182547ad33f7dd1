/** How thoroughly a backup is proven. Each level includes the one before it. */
export const proofLevels = ["checksum", "read", "restore"] as const;

export type ProofLevel = (typeof proofLevels)[number];

/** What users ask of their backups, with every default filled in. */
export interface BackupKeeping {
  /** Empty if the backup folder itself is the store. */
  readonly stores: readonly StoreSetting[];
  /** How many stores must have a backup before the first change. */
  readonly required: number;
  readonly encryption: BackupEncryption | undefined;
  /** A younger backup is reused, in milliseconds; undefined takes one for each run. */
  readonly maxAgeMs: number | undefined;
  /** Undefined keeps all backups. */
  readonly retention: Retention | undefined;
}

export type StoreSetting = FolderSetting | S3Setting | ModuleSetting;

/** A local or mounted folder. */
export interface FolderSetting {
  readonly kind: "folder";
  /** Absolute path. */
  readonly directory: string;
}

/**
 * A bucket of S3 or a compatible server. Credentials come from the usual chain of the AWS SDK, never from a setting.
 */
export interface S3Setting {
  readonly kind: "s3";
  readonly bucket: string;
  /** Begins every key, without slashes at either end; empty for none. */
  readonly prefix: string;
  /** Undefined: from the AWS settings. */
  readonly region: string | undefined;
  /** URL; undefined for AWS itself. */
  readonly endpoint: string | undefined;
  /** `https://host/bucket/key` instead of `https://bucket.host/key`. */
  readonly pathStyle: boolean;
  readonly serverSideEncryption: ServerSideEncryption;
}

/** Server-side encryption: the bucket's default, with keys of S3, or with one of the key management service. */
export type ServerSideEncryption =
  | { readonly kind: "none" }
  | { readonly kind: "s3" }
  | { readonly kind: "kms"; readonly keyId: string | undefined };

/** A user's own store: a module that exports `openStore(options)`, which returns a BackupStore. */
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

/** A backup stays if any rule keeps it. Undefined and false keep nothing. */
export interface Retention {
  /** This many of the newest. */
  readonly newest: number | undefined;
  /** Those that are younger, in milliseconds. */
  readonly youngerThanMs: number | undefined;
  /** The newest of each pair of a Talos and a Kubernetes version. */
  readonly perVersionPair: boolean;
}

/** The stores of backups: the backup folder itself if none is named. */
export function storesOf({
  directory,
  keeping,
}: {
  readonly directory: string;
  readonly keeping: Pick<BackupKeeping, "stores">;
}): readonly StoreSetting[] {
  return keeping.stores.length === 0 ? [{ kind: "folder", directory }] : keeping.stores;
}

/** How messages name a store that is not open. */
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
