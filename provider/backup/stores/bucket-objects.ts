import { Readable } from "node:stream";
import { randomBytes } from "node:crypto";
import type { S3Client } from "@aws-sdk/client-s3";
import type { Clock } from "../../ports";
import { StoreError } from "../ports";
import { untilAborted, watchContent } from "./watch-content";
import { sendRequest, failureFacts, RequestError } from "./explain-s3-failure";
import { addressOf, type Bucket, describeObject } from "./open-bucket";
import { backOff } from "../../ports/back-off";

/** Delays before each retry. The sequence restarts after 1 MiB of progress. */
const retryDelaysMs: readonly number[] = [500, 1_000, 2_000, 4_000];
const progressBytes = 1_048_576;

interface ObjectRead {
  readonly bucket: Bucket;
  readonly name: string;
  readonly signal: AbortSignal | undefined;
  /** The position and identity of the object, so that a new connection resumes the same one. */
  offset: number;
  etag: string | undefined;
  size: number | undefined;
}

class ConnectionLost extends RequestError {}

/** Reads an object, and resumes at the same offset if the connection breaks. */
export async function* readObject(
  bucket: Bucket,
  name: string,
  { clock, signal }: { readonly clock: Clock; readonly signal?: AbortSignal | undefined },
): AsyncGenerator<Uint8Array> {
  const read: ObjectRead = { bucket, name, signal, offset: 0, etag: undefined, size: undefined };
  let wait = backOff(clock, retryDelaysMs);
  for (;;) {
    const before = read.offset;
    try {
      yield* restOf(read);
      return;
    } catch (error) {
      if (read.offset - before >= progressBytes) wait = backOff(clock, retryDelaysMs);
      if (!(error instanceof ConnectionLost) || !(await wait())) throw error;
    }
  }
}

async function* restOf(read: ObjectRead): AsyncGenerator<Uint8Array> {
  const body = await openBody(read);
  try {
    for await (const chunk of untilAborted(body as AsyncIterable<Uint8Array>, read.signal)) {
      read.offset += chunk.length;
      yield chunk;
    }
  } catch (error) {
    if (read.signal?.aborted === true) throw error;
    if (read.offset !== read.size) throw new ConnectionLost(placeOf(read), failureFacts(error));
  } finally {
    body.destroy();
  }
  if (read.size === undefined || read.offset === read.size) return;
  throw new StoreError(
    `${placeOf(read)}: the store returned ${read.offset.toString()} bytes instead of ${read.size.toString()}.`,
  );
}

async function openBody(read: ObjectRead): Promise<Readable> {
  const { bucket, name, signal, offset } = read;
  const command = new bucket.sdk.GetObjectCommand({
    ...addressOf(bucket, name),
    ...(offset === 0 ? {} : { Range: `bytes=${offset.toString()}-`, IfMatch: read.etag }),
  });
  const response = await sendRequest(
    placeOf(read),
    (requestOptions) => bucket.client.send(command, requestOptions),
    signal,
  );
  const isRest = offset === 0 || response.ContentRange?.startsWith(`bytes ${offset.toString()}-`);
  if (!(response.Body instanceof Readable) || isRest !== true) {
    throw new StoreError(`${placeOf(read)}: the store does not support range requests.`);
  }
  if (offset === 0) {
    read.etag = response.ETag;
    read.size = response.ContentLength;
  }
  return response.Body;
}

function placeOf({ bucket, name }: ObjectRead): string {
  return `${bucket.place}/${name}`;
}

/** S3's minimum part size. 10,000 parts allow 48 GiB; the largest etcd snapshots are 8 GiB. */
const partBytes = 5_242_880;

/** Together with the part being filled, this bounds memory use. */
const partsInFlight = 2;

/** Metadata key that identifies the object created by this write. */
const writeIdKey = "write-mark";

/** Writes a new object, as a multipart upload if necessary. A failure or abort leaves no object or parts. */
export async function writeObject(
  bucket: Bucket,
  name: string,
  content: AsyncIterable<Uint8Array>,
  options: { readonly size?: number | undefined; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const { signal } = options;
  if (await exists(bucket, name, signal)) throw alreadyExists(bucket, name);
  const writeId = randomBytes(16).toString("hex");
  const watched = watchContent(content, options);
  const upload = new bucket.sdk.Upload({
    client: abortableClient(bucket, signal),
    params: {
      ...describeObject(bucket, name),
      Metadata: { [writeIdKey]: writeId },
      IfNoneMatch: "*",
      Body: Readable.from(watched.chunks),
    },
    partSize: partBytes,
    queueSize: partsInFlight,
    // `abandonUpload` removes them, with retries.
    leavePartsOnError: true,
  });
  try {
    await sendRequest(bucket.place, () => upload.done(), signal);
  } catch (error) {
    const { uploadId } = upload;
    const isReachable = uploadId === undefined || (await abandonUpload(bucket, name, uploadId));
    // If the response to a write was lost, the retry finds the name taken by that same write, or the upload gone.
    if (isReachable && (await wasWritten(bucket, name, writeId))) {
      if (signal?.aborted !== true) return;
      await removeUnwanted(bucket, name);
    }
    watched.rethrow();
    throw isConflict(error) ? alreadyExists(bucket, name) : error;
  }
}

/** A listing is used because a failed HEAD does not say why. */
async function exists(
  bucket: Bucket,
  name: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { sdk, client, place } = bucket;
  const { Bucket, Key } = addressOf(bucket, name);
  const command = new sdk.ListObjectsV2Command({ Bucket, Prefix: Key, MaxKeys: 1 });
  const listed = await sendRequest(
    place,
    (requestOptions) => client.send(command, requestOptions),
    signal,
  );
  // The listing is sorted, so the exact name comes first.
  return listed.Contents?.[0]?.Key === Key;
}

/**
 * Wraps the client so that the signal aborts its requests, which `Upload` does not do. CreateMultipartUpload is
 * exempt, because the upload could not be removed without its response.
 */
function abortableClient({ client, sdk }: Bucket, signal: AbortSignal | undefined): S3Client {
  if (signal === undefined) return client;
  const send = (command: Parameters<S3Client["send"]>[0]) =>
    command instanceof sdk.CreateMultipartUploadCommand
      ? client.send(command)
      : client.send(command, { abortSignal: signal });
  return Object.create(client, { send: { value: send } }) as S3Client;
}

/** A part in flight can survive an abort, so S3 recommends repeating it (API reference, AbortMultipartUpload). */
const abortTries = 5;

/**
 * Removes an unfinished upload and its parts. Returns whether the store is reachable. The next cleanup removes
 * anything left over.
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

/** Also returns false if the store is unreachable. */
async function wasWritten(bucket: Bucket, name: string, writeId: string): Promise<boolean> {
  const { sdk, client } = bucket;
  const command = new sdk.HeadObjectCommand(addressOf(bucket, name));
  const found = await client.send(command).catch(() => undefined);
  return found?.Metadata?.[writeIdKey] === writeId;
}

async function removeUnwanted(bucket: Bucket, name: string): Promise<void> {
  const { sdk, client } = bucket;
  const command = new sdk.DeleteObjectCommand(addressOf(bucket, name));
  await client.send(command).catch(() => undefined);
}

function isConflict(error: unknown): boolean {
  return error instanceof RequestError && [409, 412].includes(error.facts.status ?? 0);
}

function alreadyExists({ place }: Bucket, name: string): StoreError {
  return new StoreError(
    `${place}/${name}: a file with this name already exists and was not overwritten.`,
  );
}
