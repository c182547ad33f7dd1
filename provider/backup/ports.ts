import type { Version } from "../model/version";
import type { StoreSetting } from "./settings";

/** A file in a backup store. */
export interface StoredFile {
  readonly name: string;
  /** Bytes. */
  readonly size: number;
  /** When it was written, in milliseconds since 1970, by the store's clock. */
  readonly modified: number;
}

/** Why a store failed. The message holds no secret. */
export class StoreError extends Error {
  override readonly name = "StoreError";
}

export type Removal =
  | { readonly kind: "removed" }
  | { readonly kind: "held"; /** Such as a lock until a day. */ readonly reason: string };

/**
 * A place for backups. Names begin with a letter or digit and have only `A-Za-z0-9._@-`. A write that fails or is
 * aborted leaves no file under its name. Every method rejects with StoreError, an abort with the signal's reason, and
 * content that fails with its own error.
 */
export interface BackupStore {
  /** A folder or a URL, without credentials. */
  readonly place: string;
  /** Whether it lies outside this machine: then machine configurations go there only if encrypted. */
  readonly isRemote: boolean;
  /** Path or URL of a file. */
  placeOf(name: string): string;
  /** Writes, reads back and removes a small file. */
  assertWritable(): Promise<void>;
  /** Refuses a name that exists. Holds only a few parts of the content in memory. */
  write(
    name: string,
    content: AsyncIterable<Uint8Array>,
    options: { readonly size?: number | undefined; readonly signal?: AbortSignal | undefined },
  ): Promise<void>;
  read(
    name: string,
    options?: { readonly signal?: AbortSignal | undefined },
  ): AsyncIterable<Uint8Array>;
  /** Files with such names, without those in folders below, sorted by name; empty while the place does not exist. */
  list(): Promise<readonly StoredFile[]>;
  /** A file that does not exist counts as removed. */
  remove(name: string): Promise<Removal>;
  close(): Promise<void>;
}

/** Where backups are kept, and how they are encrypted. What either takes is loaded when it is opened. */
export interface BackupStores {
  /** Touches nothing yet. Rejects with UpgradeError BACKUP_STORE_UNUSABLE where a setting leads to no store. */
  readonly open: (setting: StoreSetting) => Promise<BackupStore>;
  readonly openSealing: () => Promise<Sealing>;
}

/** The result of `work` with an open store, which is closed afterwards. */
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
  /** Keys at the revision asked for. */
  readonly keys: number;
  /** Those of them that begin with each prefix asked for. */
  readonly counts: Readonly<Record<string, number>>;
  /** Milliseconds that restoring and counting took. */
  readonly durationMs: number;
}

export interface RestoreTask {
  /** Path of the snapshot. */
  readonly path: string;
  /** Version of the cluster's etcd, if known: the programs must not be of an older minor. */
  readonly etcdVersion: Version | undefined;
  /** The revision at which keys are counted. */
  readonly revision: number;
  readonly prefixes: readonly string[];
  /** Longest time for all of it, in milliseconds. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** `untried` says nothing about the snapshot: the disk was full, or the deadline passed. */
export type RestoreResult =
  | { readonly kind: "restored"; readonly content: RestoredContent }
  | { readonly kind: "failed"; readonly reason: string }
  | { readonly kind: "untried"; readonly reason: string };

/** Restores etcd snapshots on this machine to prove them. */
export interface Restorations {
  /** Throws UpgradeError ETCD_PROGRAMS_MISSING. */
  assertReady(): Promise<void>;
  /** Leaves nothing behind. Throws UpgradeError ETCD_PROGRAMS_MISSING. */
  restore(task: RestoreTask): Promise<RestoreResult>;
}

/** To whom a backup is encrypted: recipients or a passphrase. */
export interface Recipients {
  /** age recipients, `age1…`; they are public. */
  readonly recipients: readonly string[];
  /** Secret. */
  readonly passphrase: string | undefined;
}

/** What decrypts a backup. Secret. */
export interface Identities {
  /** Text of an age identity file: `AGE-SECRET-KEY-1…`, comments and empty lines. */
  readonly identities: string;
  readonly passphrase: string | undefined;
}

/** Why a file cannot be encrypted or decrypted. The message holds no secret. */
export class SealingError extends Error {
  override readonly name = "SealingError";
}

/** Content whose length is known before it is read. */
export interface SizedContent {
  /** Bytes. */
  readonly size: number;
  /** To be read once. */
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Encryption in the format age-encryption.org/v1, as a stream. */
export interface Sealing {
  /** Throws SealingError for a recipient that is not valid. */
  assertRecipients(to: Recipients): void;
  /** Rejects with SealingError before it reads any content. */
  seal(content: SizedContent, to: Recipients): Promise<SizedContent>;
  /**
   * Throws SealingError while it is read: wrong identity, altered, cut off. Returns nothing from the first bad chunk
   * on.
   */
  unseal(content: AsyncIterable<Uint8Array>, by: Identities): AsyncIterable<Uint8Array>;
}
