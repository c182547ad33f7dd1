import type { Version } from "../model/version";
import type { StoreSetting } from "../model/backup-settings";

/** A file in a backup store. */
export interface StoredFile {
  readonly name: string;
  /** Bytes. */
  readonly size: number;
  /** When it was written, in milliseconds since 1970, by the store's clock. */
  readonly modified: number;
}

/** A store failure. The message contains no secrets. */
export class StoreError extends Error {
  override readonly name = "StoreError";
}

export type Removal =
  | { readonly kind: "removed" }
  | { readonly kind: "held"; /** For example an object lock. */ readonly reason: string };

/**
 * A backup destination. File names start with a letter or digit and contain only `A-Za-z0-9._@-`. A failed or aborted
 * write leaves no file under its name. Methods reject with StoreError, with the signal's reason when aborted, or with
 * the content's own error.
 */
export interface BackupStore {
  /** A directory or a URL, without credentials. */
  readonly place: string;
  /** Ignored: every store receives the same encrypted files. */
  readonly isRemote?: boolean;
  /** Path or URL of a file. */
  placeOf(name: string): string;
  /** Writes, reads back and removes a small file. */
  assertWritable(): Promise<void>;
  /** Rejects if the name exists. Buffers only a few chunks in memory. */
  write(
    name: string,
    content: AsyncIterable<Uint8Array>,
    options: { readonly size?: number | undefined; readonly signal?: AbortSignal | undefined },
  ): Promise<void>;
  read(
    name: string,
    options?: { readonly signal?: AbortSignal | undefined },
  ): AsyncIterable<Uint8Array>;
  /** Validly named files, sorted by name, without subdirectories. Empty if the location does not exist yet. */
  list(): Promise<readonly StoredFile[]>;
  /** A file that does not exist counts as removed. */
  remove(name: string): Promise<Removal>;
  close(): Promise<void>;
}

/** Opens stores and the cipher. Their dependencies are loaded on first use. */
export interface BackupStores {
  /** Does not access the store yet. Rejects with UpgradeError BACKUP_STORE_UNUSABLE for an invalid setting. */
  readonly open: (setting: StoreSetting) => Promise<BackupStore>;
  readonly openCipher: () => Promise<Cipher>;
}

/** Opens a store, runs `work`, and closes the store. */
export async function withStore<Result>(
  { open }: Pick<BackupStores, "open">,
  setting: StoreSetting,
  work: (store: BackupStore) => Promise<Result>,
): Promise<Result> {
  const store = await open(setting);
  try {
    return await work(store);
  } finally {
    await store.close();
  }
}

/** What a restored etcd serves. */
export interface RestoredContent {
  /** Number of keys at the requested revision. */
  readonly keys: number;
  /** Number of keys with each requested prefix. */
  readonly counts: Readonly<Record<string, number>>;
  /** Milliseconds that restoring and counting took. */
  readonly durationMs: number;
}

export interface RestoreTask {
  /** Path of the snapshot. */
  readonly path: string;
  /** The cluster's etcd version, if known. The binaries must be of the same minor version or newer. */
  readonly etcdVersion: Version | undefined;
  /** The revision at which keys are counted. */
  readonly revision: number;
  readonly prefixes: readonly string[];
  /** Timeout of the entire restore. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** `untried` is inconclusive: the disk was full, or the deadline passed. */
export type RestoreResult =
  | { readonly kind: "restored"; readonly content: RestoredContent }
  | { readonly kind: "failed"; readonly reason: string }
  | { readonly kind: "untried"; readonly reason: string };

/** Verifies etcd snapshots by restoring them locally. */
export interface Restorations {
  /** Throws UpgradeError ETCD_PROGRAMS_MISSING. */
  assertReady(): Promise<void>;
  /** Leaves nothing behind. Throws UpgradeError ETCD_PROGRAMS_MISSING. */
  restore(task: RestoreTask): Promise<RestoreResult>;
}

/** The encryption target: recipients or a passphrase. */
export interface Recipients {
  /** age public keys, `age1…`. */
  readonly recipients: readonly string[];
  /** Secret. */
  readonly passphrase: string | undefined;
}

/** The secrets that decrypt a backup. */
export interface Identities {
  /** Text of an age identity file: `AGE-SECRET-KEY-1…`, comments and empty lines. */
  readonly identities: string;
  readonly passphrase: string | undefined;
}

/** An encryption or decryption failure. The message contains no secrets. */
export class EncryptionError extends Error {
  override readonly name = "EncryptionError";

  /** `isOtherKey`: the identities are at fault rather than the file, so others may decrypt it. */
  constructor(
    message: string,
    readonly isOtherKey = false,
  ) {
    super(message);
  }
}

/** Content whose length is known before it is read. */
export interface SizedContent {
  /** Bytes. */
  readonly size: number;
  /** Can be read only once. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Streaming encryption in the age-encryption.org/v1 format. */
export interface Cipher {
  /** Throws EncryptionError for an invalid recipient. */
  assertRecipients(to: Recipients): void;
  /** A new, random identity: `AGE-SECRET-KEY-1…`. */
  generateIdentity(): Promise<string>;
  /** The identity whose private key is these 32 bytes. */
  identityFrom(key: Uint8Array): string;
  /** The recipients of the text of an identity file. Rejects with EncryptionError for an invalid line. */
  recipientsOf(identities: string): Promise<readonly string[]>;
  /** Rejects with EncryptionError before reading any content. */
  encrypt(content: SizedContent, to: Recipients): Promise<SizedContent>;
  /**
   * Throws EncryptionError during iteration for a wrong identity or a corrupt or truncated file. Yields nothing from
   * the first bad chunk on.
   */
  decrypt(content: AsyncIterable<Uint8Array>, by: Identities): AsyncIterable<Uint8Array>;
}
