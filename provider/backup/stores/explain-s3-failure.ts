import { StoreError } from "../ports";
import { throwIfAborted } from "./watch-content";

/** A request to S3 that finally failed. */
export class RequestError extends StoreError {
  declare readonly facts: FailureFacts;

  constructor(place: string, facts: FailureFacts) {
    const { why, next } = explainFailure(facts);
    super(`${place}: ${why}. ${next}`);
    this.facts = facts;
  }
}

interface RequestOptions {
  readonly abortSignal?: AbortSignal;
}

/** Sends a request that ends with the signal. Rejects with RequestError, or with the signal's reason. */
export async function ask<T>(
  place: string,
  request: (options: RequestOptions) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  throwIfAborted(signal);
  try {
    return await request(signal === undefined ? {} : { abortSignal: signal });
  } catch (error) {
    throwIfAborted(signal);
    throw error instanceof StoreError ? error : new RequestError(place, failureFacts(error));
  }
}

interface Explanation {
  readonly names?: readonly string[];
  readonly codes?: readonly string[];
  readonly statuses?: readonly number[];
  readonly why: (facts: FailureFacts) => string;
  readonly next: string;
}

// Names: https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html. XMinio: MinIO's own.
const byName: readonly Explanation[] = [
  {
    names: ["ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired", "RequestExpired"],
    why: () => "the credentials have expired",
    next: "Renew them for the process that runs Pulumi.",
  },
  {
    names: ["CredentialsProviderError", "TokenProviderError"],
    why: () => "no credentials were found",
    next: "Set AWS_PROFILE, or AWS_ACCESS_KEY_ID with AWS_SECRET_ACCESS_KEY, or another source of the AWS SDK, for the process that runs Pulumi.",
  },
  {
    names: ["CredentialsTimeout"],
    why: () => "no credentials came in time",
    next: "See whether `aws sts get-caller-identity` answers for the user and the AWS_PROFILE of the process that runs Pulumi.",
  },
  {
    names: ["ProxyError"],
    why: () => "the proxy of HTTPS_PROXY does not lead to the store",
    next: "Correct HTTPS_PROXY, or name the store's host in NO_PROXY.",
  },
  {
    names: ["InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken"],
    why: ({ name }) => `the store does not know the credentials (${name})`,
    next: "Set those of this store, or correct the endpoint.",
  },
  {
    names: ["RequestTimeTooSkewed"],
    why: () => "the clocks of this machine and of the store differ too much",
    next: "Set the clock of this machine.",
  },
  {
    names: ["NoSuchBucket", "InvalidBucketName"],
    why: () => "there is no such bucket",
    next: "Create it, or correct bucket, region or endpoint.",
  },
  {
    names: ["NoSuchKey", "NotFound"],
    why: () => "the file is not there",
    next: "Check whether someone, or a lifecycle rule of the bucket, removes files.",
  },
  {
    names: ["InvalidObjectState"],
    why: () => "the file is in an archive, from which it must be restored first",
    next: "Restore it there, and keep manifests (.manifest.json) out of the lifecycle rule that archives.",
  },
  {
    names: [
      "PermanentRedirect",
      "TemporaryRedirect",
      "AuthorizationHeaderMalformed",
      "IllegalLocationConstraintException",
    ],
    why: ({ region }) => `the bucket is in another region${region ? `: ${region}` : ""}`,
    next: "Set region to that of the bucket, or correct the endpoint.",
  },
  {
    names: [
      "QuotaExceeded",
      "QuotaExceededException",
      "InsufficientStorage",
      "StorageFull",
      "XMinioStorageFull",
      "XMinioAdminBucketQuotaExceeded",
    ],
    why: () => "the store is full",
    next: "Free space there, or raise its quota.",
  },
  {
    names: [
      "KMS.DisabledException",
      "KMS.NotFoundException",
      "KMS.InvalidStateException",
      "KMS.InvalidKeyUsageException",
    ],
    why: ({ name }) => `the key for encrypting backups cannot be used (${name})`,
    next: "Check the key in the key management service, or choose another.",
  },
  {
    names: ["TimeoutError", "RequestTimeout"],
    why: () => "the store did not answer in time",
    next: "Check the network between this machine and the store.",
  },
];

const byCode: readonly Explanation[] = [
  {
    codes: ["ENOTFOUND", "EAI_AGAIN"],
    why: ({ code }) => `the store's host has no address here (${code})`,
    next: "Correct the endpoint or region, or check DNS.",
  },
  {
    codes: ["ECONNREFUSED"],
    why: () => "nothing listens at the store's address",
    next: "Correct the endpoint, or start the store.",
  },
  {
    codes: ["ETIMEDOUT", "EHOSTUNREACH", "ENETUNREACH", "ECONNRESET", "EPIPE", "ECONNABORTED"],
    why: ({ code }) => `the store cannot be reached (${code})`,
    next: "Check the network between this machine and the store.",
  },
  {
    codes: [
      "DEPTH_ZERO_SELF_SIGNED_CERT",
      "SELF_SIGNED_CERT_IN_CHAIN",
      "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
      "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
      "CERT_HAS_EXPIRED",
      "ERR_TLS_CERT_ALTNAME_INVALID",
    ],
    why: ({ code }) => `the store's certificate is not trusted (${code})`,
    next: "Correct the endpoint, or name the store's authority in NODE_EXTRA_CA_CERTS.",
  },
];

const byStatus: readonly Explanation[] = [
  {
    statuses: [301, 307],
    why: ({ region }) => `the bucket is in another region${region ? `: ${region}` : ""}`,
    next: "Set region to that of the bucket, or correct the endpoint.",
  },
  {
    statuses: [401, 403],
    why: ({ action }) => `access is denied${action ? ` (${action})` : ""}`,
    next: "Allow the credentials s3:ListBucket on the bucket, s3:PutObject, s3:GetObject, s3:DeleteObject and s3:AbortMultipartUpload on its objects, and the use of its key, or set others.",
  },
  {
    statuses: [507],
    why: () => "the store is full",
    next: "Free space there, or raise its quota.",
  },
  {
    statuses: [429, 500, 502, 503, 504],
    why: ({ name }) => `the store is overloaded or broken (${name}), and stayed so`,
    next: "Try again later.",
  },
];

/** A clause that says why, and a sentence that says what to do. */
export function explainFailure(facts: FailureFacts): {
  readonly why: string;
  readonly next: string;
} {
  const found =
    byName.find(({ names }) => names?.includes(facts.name)) ??
    byCode.find(({ codes }) => codes?.includes(facts.code)) ??
    byStatus.find(({ statuses }) => statuses?.includes(facts.status ?? 0));
  if (found) return { why: found.why(facts), next: found.next };
  const told = facts.code || facts.name;
  const status = facts.status === undefined ? "" : ` (HTTP ${facts.status.toString()})`;
  return { why: `the request failed: ${told}${status}`, next: "Check the log of the store." };
}

/** Facts of a failed request, without the store's own text: that may repeat secrets. */
export interface FailureFacts {
  /** S3's code, such as `AccessDenied`, or the name of the SDK's error. */
  readonly name: string;
  /** HTTP status; undefined without an answer. */
  readonly status: number | undefined;
  /** Node's code, such as `ECONNREFUSED`; else empty. */
  readonly code: string;
  /** The denied action, such as `s3:PutObject`, if the store names it. */
  readonly action: string | undefined;
  /** The bucket's region, if the store names it. */
  readonly region: string | undefined;
  /** Whether a lock keeps the object. */
  readonly isLock: boolean;
}

export function failureFacts(error: unknown): FailureFacts {
  const message = error instanceof Error ? error.message : "";
  return {
    name: wordAt(error, "name") || "an unknown error",
    status: statusOf(error),
    // The SDK also puts the store's own code there.
    code: wordAt(error, "code") || wordAt(at(error, "cause"), "code"),
    action: /\b(?:s3|kms):[A-Za-z]{1,60}/.exec(message)?.[0],
    region: regionOf(error, message),
    isLock: /\b(?:WORM|object lock|legal hold|retention|locked)\b/i.test(message),
  };
}

function statusOf(error: unknown): number | undefined {
  const status = at(at(error, "$metadata"), "httpStatusCode");
  return typeof status === "number" ? status : undefined;
}

function regionOf(error: unknown, message: string): string | undefined {
  const candidates = [
    textAt(at(at(error, "$response"), "headers"), "x-amz-bucket-region"),
    textAt(error, "Region"),
    /expecting ['"]([^'"]*)['"]/.exec(message)?.[1] ?? "",
  ];
  return candidates.find((candidate) => /^[a-z0-9-]{1,40}$/.test(candidate));
}

/** Empty for anything longer than a name. */
function wordAt(value: unknown, key: string): string {
  const text = textAt(value, key);
  return /^[A-Za-z][\w.]{0,60}$/.test(text) ? text : "";
}

function textAt(value: unknown, key: string): string {
  const found = at(value, key);
  return typeof found === "string" ? found : "";
}

function at(value: unknown, key: string): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  return (value as Readonly<Record<string, unknown>>)[key];
}
