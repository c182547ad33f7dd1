import { Readable } from "node:stream";
import { randomBytes } from "node:crypto";
import type { S3Client } from "@aws-sdk/client-s3";
import type { Clock } from "../../ports";
import { StoreError } from "../ports";
import { untilAborted, watchContent } from "./watch-content";
import { ask, failureFacts, RequestError } from "./explain-s3-failure";
import { addressOf, type Bucket, describeObject } from "./open-bucket";

/** Before each new try, in milliseconds. They start again after a mebibyte of progress. */
const pausesMs: readonly number[] = [500, 1_000, 2_000, 4_000];
const progressBytes = 1_048_576;

interface ObjectRead {
  readonly bucket: Bucket;
  readonly name: string;
  readonly signal: AbortSignal | undefined;
  /** Progress, and what identifies the object: a new connection must continue the same one. */
  offset: number;
  etag: string | undefined;
  size: number | undefined;
}

class BrokenOff extends RequestError {}

/** Reads an object. If the connection breaks, continues where it stopped. */
export async function* readObject(
  bucket: Bucket,
  name: string,
  { clock, signal }: { readonly clock: Clock; readonly signal?: AbortSignal | undefined },
): AsyncGenerator<Uint8Array> {
  const read: ObjectRead = { bucket, name, signal, offset: 0, etag: undefined, size: undefined };
  let failures = 0;
  for (;;) {
    const before = read.offset;
    try {
      yield* restOf(read);
      return;
    } catch (error) {
      failures = read.offset - before >= progressBytes ? 0 : failures;
      const pause = pausesMs[failures++];
      if (!(error instanceof BrokenOff) || pause === undefined) throw error;
      await clock.sleep(pause);
    }
  }
}

async function* restOf(read: ObjectRead): AsyncGenerator<Uint8Array> {
  const body = await openBody(read);
  try {
    for await (const piece of untilAborted(body as AsyncIterable<Uint8Array>, read.signal)) {
      read.offset += piece.length;
      yield piece;
    }
  } catch (error) {
    throw bodyFailure(read, error);
  } finally {
    body.destroy();
  }
  if (read.size === undefined || read.offset === read.size) return;
  throw new StoreError(
    `${placeOf(read)}: the store gave ${read.offset.toString()} bytes in place of ${read.size.toString()}.`,
  );
}

async function openBody(read: ObjectRead): Promise<Readable> {
  const { bucket, name, signal, offset } = read;
  const command = new bucket.sdk.GetObjectCommand({
    ...addressOf(bucket, name),
    ...(offset === 0 ? {} : { Range: `bytes=${offset.toString()}-`, IfMatch: read.etag }),
  });
  const answer = await ask(placeOf(read), (until) => bucket.client.send(command, until), signal);
  const isRest = offset === 0 || answer.ContentRange?.startsWith(`bytes ${offset.toString()}-`);
  if (!(answer.Body instanceof Readable) || isRest !== true) {
    throw new StoreError(`${placeOf(read)}: the store does not return parts of a file.`);
  }
  if (offset === 0) {
    read.etag = answer.ETag;
    read.size = answer.ContentLength;
  }
  return answer.Body;
}

function bodyFailure(read: ObjectRead, error: unknown): unknown {
  if (read.signal?.aborted === true) return error;
  if (read.offset !== read.size) return new BrokenOff(placeOf(read), failureFacts(error));
  return new StoreError(
    `${placeOf(read)}: the data does not match the store's own checksum. Check the store.`,
  );
}

function placeOf({ bucket, name }: ObjectRead): string {
  return `${bucket.place}/${name}`;
}

/** The smallest part that S3 accepts. With 10,000 parts an object has 48 GiB; etcd's largest snapshots have 8 GiB. */
const partBytes = 5_242_880;

/** With the part that is being filled, this limits the memory used. */
const partsInFlight = 2;

/** Metadata that identifies the object of this write. */
const markName = "write-mark";

/** Writes a new object, in one request or in parts. On failure or abort neither object nor parts stay. */
export async function writeObject(
  bucket: Bucket,
  name: string,
  content: AsyncIterable<Uint8Array>,
  options: { readonly size?: number | undefined; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const { signal } = options;
  if (await isThere(bucket, name, signal)) throw taken(bucket, name);
  const mark = randomBytes(16).toString("hex");
  const watched = watchContent(content, options);
  const upload = new bucket.sdk.Upload({
    client: clientUntil(bucket, signal),
    params: {
      ...describeObject(bucket, name),
      Metadata: { [markName]: mark },
      IfNoneMatch: "*",
      Body: Readable.from(watched.pieces),
    },
    partSize: partBytes,
    queueSize: partsInFlight,
    // `abandonUpload` removes them, with several tries.
    leavePartsOnError: true,
  });
  try {
    await ask(bucket.place, () => upload.done(), signal);
  } catch (error) {
    const { uploadId } = upload;
    const answers = uploadId === undefined || (await abandonUpload(bucket, name, uploadId));
    // If the answer to a write was lost, its repetition finds the name taken by this very write, or the upload gone.
    if (answers && (await wasWritten(bucket, name, mark))) {
      if (signal?.aborted !== true) return;
      await removeUnwanted(bucket, name);
    }
    watched.rethrow();
    throw isTaken(error) ? taken(bucket, name) : error;
  }
}

/** A listing is used because a failed HEAD does not say why. */
async function isThere(
  bucket: Bucket,
  name: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { sdk, client, place } = bucket;
  const { Bucket, Key } = addressOf(bucket, name);
  const command = new sdk.ListObjectsV2Command({ Bucket, Prefix: Key, MaxKeys: 1 });
  const listed = await ask(place, (until) => client.send(command, until), signal);
  // The listing is sorted, so the exact name comes first.
  return listed.Contents?.[0]?.Key === Key;
}

/**
 * The same client, whose requests end with the signal: an upload does not end them itself. The request that starts an
 * upload is waited for, because without its answer the upload could not be removed.
 */
function clientUntil({ client, sdk }: Bucket, signal: AbortSignal | undefined): S3Client {
  if (signal === undefined) return client;
  const send = (command: Parameters<S3Client["send"]>[0]) =>
    command instanceof sdk.CreateMultipartUploadCommand
      ? client.send(command)
      : client.send(command, { abortSignal: signal });
  return Object.create(client, { send: { value: send } }) as S3Client;
}

/** A part on its way can outlive the end of its upload; S3 wants the end repeated then (API AbortMultipartUpload). */
const abortTries = 5;

/**
 * Removes an unfinished upload with its parts. Returns whether the store answers. What stays is removed by the next
 * clean-up.
 */
export async function abandonUpload(
  bucket: Bucket,
  name: string,
  uploadId: string,
): Promise<boolean> {
  const { sdk, client } = bucket;
  const input = { ...addressOf(bucket, name), UploadId: uploadId };
  for (let tries = 0; tries < abortTries; tries++) {
    const command = new sdk.AbortMultipartUploadCommand(input);
    const failure = await client.send(command).then(() => undefined, failureFacts);
    if (failure?.name === "NoSuchUpload") return true;
    if (failure !== undefined && failure.status === undefined) return false;
  }
  return true;
}

/** False also if the store does not answer. */
async function wasWritten(bucket: Bucket, name: string, mark: string): Promise<boolean> {
  const { sdk, client } = bucket;
  const command = new sdk.HeadObjectCommand(addressOf(bucket, name));
  const found = await client.send(command).catch(() => undefined);
  return found?.Metadata?.[markName] === mark;
}

async function removeUnwanted(bucket: Bucket, name: string): Promise<void> {
  const { sdk, client } = bucket;
  const command = new sdk.DeleteObjectCommand(addressOf(bucket, name));
  await client.send(command).catch(() => undefined);
}

function isTaken(error: unknown): boolean {
  return error instanceof RequestError && [409, 412].includes(error.facts.status ?? 0);
}

function taken({ place }: Bucket, name: string): StoreError {
  return new StoreError(`${place}/${name}: a file with this name already exists there. It stays.`);
}
