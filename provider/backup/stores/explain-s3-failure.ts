import { fieldsOf, textIn } from "../../model/fields";
import { StoreError } from "../ports";
import { throwIfAborted } from "./watch-content";

/** An S3 request that failed after all retries. */
export class RequestError extends StoreError {
  declare readonly facts: FailureFacts;

  constructor(place: string, facts: FailureFacts) {
    const { why, next } = explainFailure(facts);
    super(`${place}: ${why}. ${next}`);
    this.facts = facts;
  }
}

/** Sends an abortable request. Rejects with RequestError, or with the signal's reason. */
export async function sendRequest<T>(
  place: string,
  request: (options: { readonly abortSignal?: AbortSignal }) => Promise<T>,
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
const explanations: readonly Explanation[] = [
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
    why: () => "loading the credentials timed out",
    next: "Check that `aws sts get-caller-identity` works with the user and the AWS_PROFILE of the process that runs Pulumi.",
  },
  {
    names: ["ProxyError"],
    why: () => "the store cannot be reached through the proxy in HTTPS_PROXY",
    next: "Correct HTTPS_PROXY, or add the store's host to NO_PROXY.",
  },
  {
    names: ["InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken"],
    why: ({ name }) => `the store rejected the credentials (${name})`,
    next: "Set the credentials for this store, or correct the endpoint.",
  },
  {
    names: ["RequestTimeTooSkewed"],
    why: () => "the clocks of this machine and of the store differ too much",
    next: "Synchronize the clock of this machine.",
  },
  {
    names: ["NoSuchBucket", "InvalidBucketName"],
    why: () => "the bucket does not exist",
    next: "Create it, or correct bucket, region or endpoint.",
  },
  {
    names: ["NoSuchKey", "NotFound"],
    why: () => "the file does not exist",
    next: "Check whether someone, or a lifecycle rule of the bucket, removes files.",
  },
  {
    names: ["InvalidObjectState"],
    why: () => "the file is in an archive storage class and must be restored first",
    next: "Restore it, and exclude manifests (.manifest.json) from the lifecycle rule that archives files.",
  },
  {
    names: [
      "PermanentRedirect",
      "TemporaryRedirect",
      "AuthorizationHeaderMalformed",
      "IllegalLocationConstraintException",
    ],
    statuses: [301, 307],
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
    statuses: [507],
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
    why: () => "the request timed out",
    next: "Check the network between this machine and the store.",
  },
  {
    codes: ["ENOTFOUND", "EAI_AGAIN"],
    why: ({ code }) => `the store's host name cannot be resolved (${code})`,
    next: "Correct the endpoint or region, or check DNS.",
  },
  {
    codes: ["ECONNREFUSED"],
    why: () => "the store refused the connection",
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
    next: "Correct the endpoint, or set NODE_EXTRA_CA_CERTS to the store's CA certificate.",
  },
  {
    statuses: [401, 403],
    why: ({ action }) => `access is denied${action ? ` (${action})` : ""}`,
    next: "Grant s3:ListBucket on the bucket, s3:PutObject, s3:GetObject, s3:DeleteObject and s3:AbortMultipartUpload on its objects, and the use of its encryption key, or use other credentials.",
  },
  {
    statuses: [429, 500, 502, 503, 504],
    why: ({ name }) => `the store is overloaded or unavailable (${name}), even after retries`,
    next: "Try again later.",
  },
];

/** Returns the cause as a clause and the remedy as a sentence. */
export function explainFailure(facts: FailureFacts): {
  readonly why: string;
  readonly next: string;
} {
  const found =
    explanations.find(({ names }) => names?.includes(facts.name)) ??
    explanations.find(({ codes }) => codes?.includes(facts.code)) ??
    explanations.find(({ statuses }) => statuses?.includes(facts.status ?? 0));
  if (found) return { why: found.why(facts), next: found.next };
  const cause = facts.code || facts.name;
  const status = facts.status === undefined ? "" : ` (HTTP ${facts.status.toString()})`;
  return { why: `the request failed: ${cause}${status}`, next: "Check the log of the store." };
}

/** Details of a failed request. Omits the store's own message, which may echo secrets. */
export interface FailureFacts {
  /** S3's code, such as `AccessDenied`, or the name of the SDK's error. */
  readonly name: string;
  /** HTTP status. Undefined if there was no response. */
  readonly status: number | undefined;
  /** Node's error code, such as `ECONNREFUSED`, or empty. */
  readonly code: string;
  /** The denied action, such as `s3:PutObject`, if the store names it. */
  readonly action: string | undefined;
  /** The bucket's region, if the store names it. */
  readonly region: string | undefined;
  /** Whether an object lock caused the failure. */
  readonly isLock: boolean;
}

export function failureFacts(error: unknown): FailureFacts {
  const message = error instanceof Error ? error.message : "";
  return {
    name: wordAt(error, "name") || "an unknown error",
    status: statusOf(error),
    // The SDK also puts the store's own code there.
    code: wordAt(error, "code") || wordAt(fieldsOf(error)["cause"], "code"),
    action: /\b(?:s3|kms):[A-Za-z]{1,60}/.exec(message)?.[0],
    region: regionOf(error, message),
    isLock: /\b(?:WORM|object lock|legal hold|retention|locked)\b/i.test(message),
  };
}

function statusOf(error: unknown): number | undefined {
  const status = fieldsOf(fieldsOf(error)["$metadata"])["httpStatusCode"];
  return typeof status === "number" ? status : undefined;
}

function regionOf(error: unknown, message: string): string | undefined {
  const candidates = [
    textAt(fieldsOf(fieldsOf(error)["$response"])["headers"], "x-amz-bucket-region"),
    textAt(error, "Region"),
    /expecting ['"]([^'"]*)['"]/.exec(message)?.[1] ?? "",
  ];
  return candidates.find((candidate) => /^[a-z0-9-]{1,40}$/.test(candidate));
}

/** Returns an empty string unless the value looks like an identifier. */
function wordAt(value: unknown, key: string): string {
  const text = textAt(value, key);
  return /^[A-Za-z][\w.]{0,60}$/.test(text) ? text : "";
}

function textAt(value: unknown, key: string): string {
  return textIn(fieldsOf(value)[key]) ?? "";
}
