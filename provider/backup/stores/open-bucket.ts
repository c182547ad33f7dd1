import { createHash } from "node:crypto";
import type * as sdk from "@aws-sdk/client-s3";
import type { S3Client } from "@aws-sdk/client-s3";
import type { Upload } from "@aws-sdk/lib-storage";
import { UpgradeError } from "../../errors/upgrade-error";
import { withTimeout, ResponseTimeoutError, succeeds } from "../../ports/waiting";
import { proxyAgent } from "../../adapters/system/proxies";
import { nameOf, type S3Setting } from "../../model/backup-settings";
import { failureFacts } from "./explain-s3-failure";

export interface Bucket {
  readonly setting: S3Setting;
  /** `s3://<bucket>/<prefix>`. */
  readonly place: string;
  readonly sdk: typeof sdk & { readonly Upload: typeof Upload };
  readonly client: sdk.S3Client;
}

/** Timeouts and retries. */
interface S3Limits {
  /** Timeout of the SDK's credential chain. */
  readonly credentialsMs: number;
  readonly connectMs: number;
  /** Maximum time without traffic in either direction. */
  readonly idleMs: number;
  /** Time until the response starts. Enough to send 5 MiB at 18 KiB/s. */
  readonly responseMs: number;
  readonly attempts: number;
}

/** With these limits, an unresponsive server fails after four minutes. */
export const s3Limits: S3Limits = {
  credentialsMs: 60_000,
  connectMs: 10_000,
  idleMs: 60_000,
  responseMs: 300_000,
  attempts: 4,
};

export interface BucketOptions {
  readonly limits?: S3Limits | undefined;
  /** For HTTPS_PROXY and NO_PROXY. Default: none. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  /** Defaults to the SDK's credential chain. */
  readonly credentials?: sdk.S3ClientConfig["credentials"];
}

/**
 * Loads the SDK and creates a client without sending a request. Throws BACKUP_STORE_UNUSABLE for an invalid endpoint
 * or a missing region.
 */
export async function openBucket(setting: S3Setting, options: BucketOptions): Promise<Bucket> {
  const place = nameOf(setting);
  const reason = setting.endpoint === undefined ? undefined : endpointProblem(setting.endpoint);
  if (reason !== undefined)
    throw new UpgradeError("BACKUP_STORE_UNUSABLE", { values: { store: place, reason } });
  const [loaded, { Upload }] = await Promise.all([
    import("@aws-sdk/client-s3"),
    import("@aws-sdk/lib-storage"),
  ]);
  const client = await clientWithRegion(loaded, setting, options);
  limitCredentials(client, options.limits ?? s3Limits);
  // For servers that support neither conditional writes nor the checksum headers of newer SDKs.
  addConditionalWriteFallback(client);
  addChecksumFallback(client);
  return { setting, place, sdk: { ...loaded, Upload }, client };
}

async function clientWithRegion(
  loaded: typeof sdk,
  setting: S3Setting,
  options: BucketOptions,
): Promise<sdk.S3Client> {
  const client = new loaded.S3Client(configuration(setting, options));
  if (await succeeds(client.config.region())) return client;
  client.destroy();
  // S3-compatible servers rarely have regions. Those that check the region accept this one.
  if (setting.endpoint !== undefined) {
    return new loaded.S3Client({ ...configuration(setting, options), region: "us-east-1" });
  }
  const reason = "no region is set in the store, AWS_REGION or the AWS profile";
  throw new UpgradeError("BACKUP_STORE_UNUSABLE", {
    values: { store: nameOf(setting), reason },
  });
}

/** The SDK has no timeout of its own, for example for a `credential_process` that hangs. */
function limitCredentials({ config }: sdk.S3Client, { credentialsMs }: S3Limits): void {
  const { credentials } = config;
  config.credentials = (properties) =>
    withTimeout(credentialsMs, credentials(properties)).catch((error: unknown) => {
      // The content of an upload can also fail with NoAnswer.
      if (error instanceof ResponseTimeoutError) error.name = "CredentialsTimeout";
      throw error;
    });
}

function configuration(
  { region, endpoint, pathStyle }: S3Setting,
  { limits = s3Limits, credentials, variables }: BucketOptions,
): sdk.S3ClientConfig {
  return {
    ...(region === undefined ? {} : { region }),
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(credentials === undefined ? {} : { credentials }),
    forcePathStyle: pathStyle,
    maxAttempts: limits.attempts,
    // Garage 2.2.0 omits the "-<parts>" of a multipart object's checksum, so the SDK would reject intact data. Every
    // file is compared with its SHA-256 anyway.
    responseChecksumValidation: "WHEN_REQUIRED",
    requestHandler: {
      httpsAgent: proxyAgent(variables),
      connectionTimeout: limits.connectMs,
      socketTimeout: limits.idleMs,
      requestTimeout: limits.responseMs,
      throwOnRequestTimeout: true,
    },
  };
}

function endpointProblem(endpoint: string): string | undefined {
  if (!URL.canParse(endpoint)) return "the endpoint is not a URL such as https://s3.example.com";
  const { protocol, username, password, search } = new URL(endpoint);
  if (`${username}${password}${search}` !== "")
    return "the endpoint contains credentials or a query string";
  if (protocol !== "https:" && protocol !== "http:") {
    return "the endpoint must start with https:// or http://";
  }
  return undefined;
}

export function addressOf(
  { setting }: Pick<Bucket, "setting">,
  name: string,
): { readonly Bucket: string; readonly Key: string } {
  return { Bucket: setting.bucket, Key: `${keyPrefix(setting)}${name}` };
}

/** The prefix of every key. */
export function keyPrefix({ prefix }: S3Setting): string {
  return prefix === "" ? "" : `${prefix}/`;
}

/** Parameters of each write. */
export function describeObject(
  bucket: Pick<Bucket, "setting">,
  name: string,
): sdk.PutObjectCommandInput {
  const encryption = bucket.setting.serverSideEncryption;
  return {
    ...addressOf(bucket, name),
    ...(encryption.kind === "s3" && { ServerSideEncryption: "AES256" }),
    ...(encryption.kind === "kms" && { ServerSideEncryption: "aws:kms" }),
    ...(encryption.kind === "kms" &&
      encryption.keyId !== undefined && { SSEKMSKeyId: encryption.keyId }),
    ContentType: "application/octet-stream",
  };
}

type Input = Readonly<Record<string, unknown>>;

/** Such servers return 501. The caller has already checked that the name is unused. */
function addConditionalWriteFallback({ middlewareStack }: S3Client): void {
  middlewareStack.add(
    (next) => async (args) => {
      try {
        return await next(args);
      } catch (error) {
        const { IfNoneMatch: condition, ...input } = args.input as Input;
        if (condition === undefined || failureFacts(error).status !== 501) throw error;
        return next({ ...args, input: input as typeof args.input });
      }
    },
    { step: "initialize", name: "addConditionalWriteFallback" },
  );
}

/**
 * Backblaze B2, Cloudflare R2 and older servers reject the checksum headers. After that, requests carry Content-MD5,
 * which every server supports.
 */
function addChecksumFallback({ config, middlewareStack }: S3Client): void {
  let areRefused = false;
  for (const setting of ["requestChecksumCalculation", "responseChecksumValidation"] as const) {
    const original = config[setting];
    config[setting] = async () => (areRefused ? "WHEN_REQUIRED" : original());
  }
  middlewareStack.add(
    (next) => async (args) => {
      // Copied, because the SDK mutates its input.
      const given: Input = { ...args.input };
      const send = (input: Input) => next({ ...args, input: input as typeof args.input });
      if (areRefused) return send(withMd5(given));
      try {
        return await send({ ...given });
      } catch (error) {
        if (!mayRefuseChecksums(error)) throw error;
        areRefused = true;
        try {
          return await send(withMd5(given));
        } catch (again) {
          // The failure had another cause, such as wrong credentials.
          areRefused = !mayRefuseChecksums(again);
          throw again;
        }
      }
    },
    { step: "initialize", name: "addChecksumFallback" },
  );
}

function withMd5({ ChecksumAlgorithm: _refused, ...input }: Input): Input {
  const { Body: body } = input;
  if (typeof body !== "string" && !(body instanceof Uint8Array)) return input;
  return { ...input, ContentMD5: createHash("md5").update(body).digest("base64") };
}

/**
 * B2 returns 400 and names the header; R2 and others return 501. A server that ignores an unknown header reports a
 * signature mismatch, and one without trailer support reports a content mismatch.
 */
function mayRefuseChecksums(error: unknown): boolean {
  const { name, status } = failureFacts(error);
  if (status === 501) return true;
  if (["SignatureDoesNotMatch", "XAmzContentSHA256Mismatch"].includes(name)) return true;
  const message = error instanceof Error ? error.message : "";
  const isNamed = /\bx-amz-(?:checksum|sdk-checksum|trailer)/i.test(message);
  // BadDigest means that the server supports checksums and the content was corrupted in transit.
  return status === 400 && isNamed && name !== "BadDigest";
}
