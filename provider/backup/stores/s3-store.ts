import { randomBytes } from "node:crypto";
import type { HeadObjectCommandOutput } from "@aws-sdk/client-s3";
import type { Clock } from "../../ports";
import type { S3Setting } from "../settings";
import { type BackupStore, type Removal, type StoredFile, StoreError } from "../ports";
import { ask, RequestError } from "./explain-s3-failure";
import {
  addressOf,
  type Bucket,
  type BucketOptions,
  describeObject,
  keyBeginning,
  openBucket,
} from "./open-bucket";
import { abandonUpload, readObject, writeObject } from "./bucket-objects";
import { assertStoredName, isBackupFile, isStoredName, leftoverMs } from "../file-names";

type S3Options = BucketOptions & { readonly clock: Clock };

/** Backups in a bucket of S3 or a compatible server. Sends nothing yet. Throws BACKUP_STORE_UNUSABLE. */
export async function openS3Store(setting: S3Setting, options: S3Options): Promise<BackupStore> {
  const bucket = await openBucket(setting, options);
  const { clock } = options;
  const named = (name: string): string => {
    assertStoredName(bucket.place, name);
    return name;
  };
  return {
    place: bucket.place,
    isRemote: true,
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
  const beginning = keyBeginning(setting);
  const input = { Bucket: setting.bucket, Prefix: beginning, Delimiter: "/" };
  const files: StoredFile[] = [];
  await ask(place, async () => {
    for await (const { Contents = [] } of sdk.paginateListObjectsV2({ client }, input)) {
      for (const { Key = "", Size: size = 0, LastModified } of Contents) {
        const name = Key.slice(beginning.length);
        if (isStoredName(name)) files.push({ name, size, modified: LastModified?.getTime() ?? 0 });
      }
    }
  });
  return files.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Removes an object. A bucket with versions keeps the old one, by its own rules. An object with a lock stays, even if
 * the credentials could override that.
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
    await ask(place, () => client.send(command));
    return { kind: "removed" };
  } catch (error) {
    const isLock = error instanceof RequestError && error.facts.isLock;
    if (isLock) return { kind: "held", reason: "the store says that a lock keeps it" };
    throw error;
  }
}

async function headOf(bucket: Bucket, name: string): Promise<HeadObjectCommandOutput | undefined> {
  const { sdk, client, place } = bucket;
  const command = new sdk.HeadObjectCommand(addressOf(bucket, name));
  try {
    return await ask(`${place}/${name}`, () => client.send(command));
  } catch (error) {
    if (error instanceof RequestError && error.facts.status === 404) return undefined;
    throw error;
  }
}

// S3 returns these only with s3:GetObjectRetention and s3:GetObjectLegalHold. Without these rights nothing is lost
// either: a removal without a version only marks a locked object.
function holdOn(found: HeadObjectCommandOutput, now: number): string | undefined {
  if (found.ObjectLockLegalHoldStatus === "ON") return "a legal hold keeps it";
  const until = found.ObjectLockRetainUntilDate;
  if (until === undefined || until.getTime() <= now) return undefined;
  const mode = found.ObjectLockMode?.toLowerCase() ?? "object";
  return `a ${mode} lock keeps it until ${until.toISOString()}`;
}

/** Checks that the bucket accepts backups, and removes what killed processes left there more than a day ago. */
export async function assertWritable(bucket: Bucket, now: number): Promise<void> {
  await tryBucket(bucket);
  await clearUploads(bucket, now);
  await clearProbes(bucket, now);
}

const probeBeginning = ".write-probe-";

/**
 * Writes, reads back and removes a small object. If it may not be removed it stays: such buckets are good for backups.
 */
async function tryBucket(bucket: Bucket): Promise<void> {
  const { sdk, client, place } = bucket;
  const text = randomBytes(8).toString("hex");
  const name = `${probeBeginning}${text}`;
  const command = new sdk.PutObjectCommand({ ...describeObject(bucket, name), Body: text });
  await ask(place, () => client.send(command));
  const found = await readBack(bucket, name);
  const removal = new sdk.DeleteObjectCommand(addressOf(bucket, name));
  await ask(place, () => client.send(removal)).catch(leaveWhereDenied);
  if (found === text) return;
  throw new StoreError(
    `${place}: a file written there reads back differently. Check the store, or choose another.`,
  );
}

async function readBack(bucket: Bucket, name: string): Promise<string | undefined> {
  const { sdk, client, place } = bucket;
  try {
    const request = new sdk.GetObjectCommand(addressOf(bucket, name));
    return await ask(place, async () => (await client.send(request)).Body?.transformToString());
  } catch (error) {
    if (!(error instanceof RequestError) || error.facts.name !== "NoSuchKey") throw error;
    throw new StoreError(
      `${place}: a file written there disappeared at once. Check the store and the bucket's rules, or choose another.`,
    );
  }
}

function leaveWhereDenied(error: unknown): void {
  const isDenied = error instanceof RequestError && error.facts.status === 403;
  if (!isDenied) throw error;
}

/**
 * Removes parts of uploads that killed processes left: S3 would bill them for ever. Only those named like backups,
 * among the first thousand. Ignores a store that refuses to list uploads, because nothing else needs that right.
 */
async function clearUploads(bucket: Bucket, now: number): Promise<void> {
  const { sdk, client, setting } = bucket;
  const beginning = keyBeginning(setting);
  const input = { Bucket: setting.bucket, Prefix: beginning };
  const listed = await client
    .send(new sdk.ListMultipartUploadsCommand(input))
    .catch(() => undefined);
  for (const { Key = "", UploadId, Initiated } of listed?.Uploads ?? []) {
    const name = Key.slice(beginning.length);
    const isOurs = isStoredName(name) && isBackupFile(name);
    const isOld = Initiated !== undefined && now - Initiated.getTime() >= leftoverMs;
    if (isOurs && isOld && UploadId !== undefined) await abandonUpload(bucket, name, UploadId);
  }
}

/** Removes probes that killed processes left, up to a thousand, if the bucket allows it. */
async function clearProbes(bucket: Bucket, now: number): Promise<void> {
  const { sdk, client, setting } = bucket;
  const Prefix = `${keyBeginning(setting)}${probeBeginning}`;
  const command = new sdk.ListObjectsV2Command({ Bucket: setting.bucket, Prefix });
  const listed = await client.send(command).catch(() => undefined);
  for (const { Key, LastModified } of listed?.Contents ?? []) {
    if (LastModified === undefined || now - LastModified.getTime() < leftoverMs) continue;
    const removal = new sdk.DeleteObjectCommand({ Bucket: setting.bucket, Key });
    const isRemoved = await client.send(removal).then(
      () => true,
      () => false,
    );
    if (!isRemoved) return;
  }
}
