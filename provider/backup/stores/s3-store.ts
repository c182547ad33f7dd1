import { randomBytes } from "node:crypto";
import type { HeadObjectCommandOutput } from "@aws-sdk/client-s3";
import type { Clock } from "../../ports";
import type { S3Setting } from "../../model/backup-settings";
import { type BackupStore, type Removal, type StoredFile, StoreError } from "../ports";
import { sendRequest, RequestError } from "./explain-s3-failure";
import {
  addressOf,
  type Bucket,
  type BucketOptions,
  describeObject,
  keyPrefix,
  openBucket,
} from "./open-bucket";
import { abandonUpload, readObject, writeObject } from "./bucket-objects";
import { assertStoredName, isBackupFile, isStoredName, leftoverAgeMs } from "../file-names";
import { succeeds } from "../../ports/waiting";

type S3Options = BucketOptions & { readonly clock: Clock };

/** Stores backups in an S3 or S3-compatible bucket. Sends no request yet. Throws BACKUP_STORE_UNUSABLE. */
export async function openS3Store(setting: S3Setting, options: S3Options): Promise<BackupStore> {
  const bucket = await openBucket(setting, options);
  const { clock } = options;
  const named = (name: string): string => {
    assertStoredName(bucket.place, name);
    return name;
  };
  return {
    place: bucket.place,
    placeOf: (name) => `${bucket.place}/${named(name)}`,
    assertWritable: () => assertWritable(bucket, clock.now()),
    write: async (name, content, writing) => writeObject(bucket, named(name), content, writing),
    read: (name, reading) => readObject(bucket, named(name), { clock, signal: reading?.signal }),
    list: () => listObjects(bucket),
    remove: async (name) => removeObject(bucket, named(name), clock.now()),
    close: () => {
      bucket.client.destroy();
      return Promise.resolve();
    },
  };
}

/** Files directly below the prefix, sorted by name. */
async function listObjects(bucket: Bucket): Promise<readonly StoredFile[]> {
  const { sdk, client, place, setting } = bucket;
  const prefix = keyPrefix(setting);
  const input = { Bucket: setting.bucket, Prefix: prefix, Delimiter: "/" };
  const files: StoredFile[] = [];
  await sendRequest(place, async () => {
    for await (const { Contents = [] } of sdk.paginateListObjectsV2({ client }, input)) {
      for (const { Key = "", Size: size = 0, LastModified } of Contents) {
        const name = Key.slice(prefix.length);
        if (isStoredName(name)) files.push({ name, size, modified: LastModified?.getTime() ?? 0 });
      }
    }
  });
  return files.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Deletes an object. A versioned bucket keeps the old version according to its own rules. A locked object is kept,
 * even if the credentials could bypass the lock.
 */
async function removeObject(bucket: Bucket, name: string, now: number): Promise<Removal> {
  const { sdk, client } = bucket;
  const place = `${bucket.place}/${name}`;
  const found = await headOf(bucket, name);
  if (found === undefined) return { kind: "removed" };
  const hold = holdOn(found, now);
  if (hold !== undefined) return { kind: "held", reason: hold };
  const command = new sdk.DeleteObjectCommand(addressOf(bucket, name));
  try {
    await sendRequest(place, () => client.send(command));
    return { kind: "removed" };
  } catch (error) {
    const isLock = error instanceof RequestError && error.facts.isLock;
    if (isLock) return { kind: "held", reason: "the store reports that it is locked" };
    throw error;
  }
}

async function headOf(bucket: Bucket, name: string): Promise<HeadObjectCommandOutput | undefined> {
  const { sdk, client, place } = bucket;
  const command = new sdk.HeadObjectCommand(addressOf(bucket, name));
  try {
    return await sendRequest(`${place}/${name}`, () => client.send(command));
  } catch (error) {
    if (error instanceof RequestError && error.facts.status === 404) return undefined;
    throw error;
  }
}

// S3 returns these fields only with s3:GetObjectRetention and s3:GetObjectLegalHold. Nothing is lost without those
// permissions either: deleting a locked object without a version ID only adds a delete marker.
function holdOn(found: HeadObjectCommandOutput, now: number): string | undefined {
  if (found.ObjectLockLegalHoldStatus === "ON") return "it is under a legal hold";
  const until = found.ObjectLockRetainUntilDate;
  if (until === undefined || until.getTime() <= now) return undefined;
  const mode = found.ObjectLockMode?.toLowerCase() ?? "object";
  return `it is locked in ${mode} mode until ${until.toISOString()}`;
}

/** Checks that the bucket accepts backups, and removes what killed processes left there more than a day ago. */
export async function assertWritable(bucket: Bucket, now: number): Promise<void> {
  await probeBucket(bucket);
  await clearUploads(bucket, now);
  await clearProbes(bucket, now);
}

const probePrefix = ".write-probe-";

/** Writes, reads back and deletes a small object. A denied deletion is ignored: append-only buckets suit backups. */
async function probeBucket(bucket: Bucket): Promise<void> {
  const { sdk, client, place } = bucket;
  const text = randomBytes(8).toString("hex");
  const name = `${probePrefix}${text}`;
  const command = new sdk.PutObjectCommand({ ...describeObject(bucket, name), Body: text });
  await sendRequest(place, () => client.send(command));
  const found = await readBack(bucket, name);
  const removal = new sdk.DeleteObjectCommand(addressOf(bucket, name));
  await sendRequest(place, () => client.send(removal)).catch(ignoreDenied);
  if (found === text) return;
  throw new StoreError(
    `${place}: a test file read back differently than it was written. Check the store, or choose another.`,
  );
}

async function readBack(bucket: Bucket, name: string): Promise<string | undefined> {
  const { sdk, client, place } = bucket;
  try {
    const request = new sdk.GetObjectCommand(addressOf(bucket, name));
    return await sendRequest(place, async () =>
      (await client.send(request)).Body?.transformToString(),
    );
  } catch (error) {
    if (!(error instanceof RequestError) || error.facts.name !== "NoSuchKey") throw error;
    throw new StoreError(
      `${place}: a test file disappeared right after it was written. Check the store and the bucket's rules, or choose another.`,
    );
  }
}

function ignoreDenied(error: unknown): void {
  const isDenied = error instanceof RequestError && error.facts.status === 403;
  if (!isDenied) throw error;
}

/**
 * Aborts multipart uploads left by killed processes, which S3 would bill indefinitely. Considers only backup files
 * among the first 1,000 uploads. A denied listing is ignored, because nothing else needs that permission.
 */
async function clearUploads(bucket: Bucket, now: number): Promise<void> {
  const { sdk, client, setting } = bucket;
  const prefix = keyPrefix(setting);
  const input = { Bucket: setting.bucket, Prefix: prefix };
  const listed = await client
    .send(new sdk.ListMultipartUploadsCommand(input))
    .catch(() => undefined);
  for (const { Key = "", UploadId, Initiated } of listed?.Uploads ?? []) {
    const name = Key.slice(prefix.length);
    const isOurs = isStoredName(name) && isBackupFile(name);
    const isOld = Initiated !== undefined && now - Initiated.getTime() >= leftoverAgeMs;
    if (isOurs && isOld && UploadId !== undefined) await abandonUpload(bucket, name, UploadId);
  }
}

/** Deletes up to 1,000 probe files left by killed processes, if the bucket allows it. */
async function clearProbes(bucket: Bucket, now: number): Promise<void> {
  const { sdk, client, setting } = bucket;
  const Prefix = `${keyPrefix(setting)}${probePrefix}`;
  const command = new sdk.ListObjectsV2Command({ Bucket: setting.bucket, Prefix });
  const listed = await client.send(command).catch(() => undefined);
  for (const { Key, LastModified } of listed?.Contents ?? []) {
    if (LastModified === undefined || now - LastModified.getTime() < leftoverAgeMs) continue;
    const removal = new sdk.DeleteObjectCommand({ Bucket: setting.bucket, Key });
    if (!(await succeeds(client.send(removal)))) return;
  }
}
