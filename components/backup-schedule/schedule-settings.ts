import { z } from "zod";
import { programError } from "../../provider";
import { backupArguments } from "../../provider/inputs/backup-arguments";
import { readSeconds } from "../../provider/inputs/fields";
import { propertyPath } from "../../provider/inputs/schema-errors";
import { invalidInputsError } from "../../provider/inputs/validation-error";

/** A bucket on S3 or an S3-compatible server. Credentials never come from an argument. */
export interface ScheduledStore {
  bucket: string;
  /** Prefix for all object keys. Default: none. */
  prefix?: string;
  /** Default: from the AWS configuration. */
  region?: string;
  /** URL of an S3-compatible server. */
  endpoint?: string;
  /** Use path-style URLs. Default: true if `endpoint` is set. */
  pathStyle?: boolean;
  /** Default `none`, which uses the bucket's own setting. */
  serverSideEncryption?: "none" | "s3" | "kms";
  /** Key to use with `kms`. Default: the account's default key. */
  kmsKeyId?: string;
}

/** Arguments of EtcdBackupSchedule. They are plain values, so that all are validated before any object is declared. */
export interface EtcdBackupScheduleArgs {
  /** A cron expression with five fields, or a macro such as `@daily`. */
  schedule: string;
  /** For example `Europe/Berlin`. Default: the time zone of kube-controller-manager, which is UTC on Talos. */
  timeZone?: string;
  /** The container image, with a tag other than `latest`, or a digest. */
  image: string;
  /**
   * Prefix for backup names, needed because a service account cannot read the cluster's name from Talos. Default:
   * project and stack, such as `infra-prod`.
   */
  clusterName?: string;
  /** Must be listed in `allowedKubernetesNamespaces` on every control-plane node. Default `etcd-backup`. */
  namespace?: string;
  /** Whether to create the namespace. Default true. */
  createNamespace?: boolean;
  /** The buckets to upload to. At least one is required. */
  stores: ScheduledStore[];
  /** How many stores must have a backup. Default: all. */
  storesRequired?: number;
  /**
   * An existing Secret in the namespace with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally
   * AWS_SESSION_TOKEN. Default: none, which uses the pod's identity.
   */
  credentialsSecret?: string;
  /** Annotations for the Kubernetes ServiceAccount, such as `eks.amazonaws.com/role-arn`. Default: none. */
  serviceAccountAnnotations?: Record<string, string>;
  /** age public keys (`age1…`). Required, because the CronJob's role cannot read the cluster's key. */
  recipients: string[];
  /** Default: keep every backup. */
  retention?: { newest?: number; days?: number; perVersionPair?: boolean };
  /**
   * The Lease that upgrades of this cluster use, if their stack sets one. It records which backups an unfinished
   * upgrade may need. Default: the default Lease of upgrades.
   */
  lease?: { name?: string; namespace?: string };
  /** Verification level. `read` needs permission to list Secrets, because it counts them. Default `checksum`. */
  proof?: "checksum" | "read";
  /** Temporary space for a snapshot, as a Kubernetes quantity. Default `10Gi`. */
  workingSpace?: string;
  /** Storage class of a volume for that space. Default: an emptyDir on the node. */
  workingStorageClass?: string;
  /** Whether the pod may run on control-plane nodes. Default false. */
  tolerateControlPlane?: boolean;
  /** Timeout for one backup, in seconds or as a duration such as `"1h"`. The snapshot may take half of it. Default 3600. */
  deadlineSeconds?: number | string;
}

const text = z.string({ error: "must be a string" });
const flag = z.boolean({ error: "must be true or false" });

// Kubernetes, "Object Names and IDs": RFC 1123 labels and subdomains.
const namespace = text.regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, "is not a namespace name");
const objectName = text.regex(
  /^(?=.{1,253}$)[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/,
  "is not a valid Kubernetes object name",
);

const image = text.regex(
  /^[^\s@]+(?<!:latest)@sha256:[0-9a-f]{64}$|^[^\s@]+:(?!latest$)[A-Za-z0-9_][\w.-]{0,127}$/,
  "must have a tag other than latest, or a digest: registry.example.org/pulumi-talos-upgrade:0.12.0",
);

/** The limit of the command that runs in the pod (cli/backup/backup-config.ts). */
export const maxClusterNameLength = 100;

const clusterName = text
  .min(1, "must not be empty")
  .max(maxClusterNameLength, "must have at most 100 characters");

const workingSpace = text.regex(/^[1-9]\d{0,5}[MGT]i$/, "must be a quantity such as 10Gi");

const deadline = z
  .int({ error: "must be a whole number of seconds" })
  .min(60, "must be 60 seconds or more")
  .max(86_400, "must be 86400 seconds (a day) or less");

const missingRecipients =
  'is required, because backups contain every Secret. Create a key with age-keygen, keep a copy of it, and pass its public key: recipients: ["age1…"]. A CronJob that is already deployed keeps running until then';

const shape = z.strictObject({
  // The API server validates it.
  schedule: text,
  timeZone: text.refine(isTimeZone, "is not a time zone: use one such as Europe/Berlin").optional(),
  image,
  clusterName: clusterName.optional(),
  namespace: namespace.default("etcd-backup"),
  createNamespace: flag.default(true),
  credentialsSecret: objectName.optional(),
  serviceAccountAnnotations: z
    .record(z.string(), text, { error: "must be a map of strings" })
    .default({}),
  stores: z
    .array(z.record(z.string(), z.unknown(), { error: "must be an object" }), {
      error: "must be a list of buckets",
    })
    .min(1, "must list at least one bucket"),
  storesRequired: z.unknown().optional(),
  recipients: z.unknown().refine((given) => given !== undefined, missingRecipients),
  retention: z.unknown().optional(),
  lease: z
    .strictObject(
      { name: objectName.optional(), namespace: namespace.optional() },
      { error: "must be an object with name and namespace" },
    )
    .optional(),
  proof: z
    .enum(["checksum", "read"], { error: 'must be "checksum" or "read"' })
    .default("checksum"),
  workingSpace: workingSpace.default("10Gi"),
  workingStorageClass: objectName.optional(),
  tolerateControlPlane: flag.default(false),
  deadlineSeconds: z.preprocess((value) => readSeconds(value) ?? value, deadline).default(3600),
});

type Shape = z.output<typeof shape>;

/**
 * The validated arguments, with defaults applied.
 *
 * @internal
 */
export interface ScheduleSettings extends Omit<
  Shape,
  "stores" | "storesRequired" | "recipients" | "retention"
> {
  /** In the format of the resource's `backup` argument. */
  readonly backup: Readonly<Record<string, unknown>>;
}

/**
 * Validates the arguments. Throws INPUTS_WRONG with every validation error and its property path.
 *
 * @internal
 */
export function readScheduleSettings(name: string, args: EtcdBackupScheduleArgs): ScheduleSettings {
  if (!isObject(args)) {
    throw inputError([{ property: "args", reason: "must be an object" }]);
  }
  const parsed = shape.safeParse(args);
  const backup = backupOf(args);
  const parsedBackup = backupArguments.safeParse(backup);
  const issues = [...(parsed.error?.issues ?? []), ...(parsedBackup.error?.issues ?? [])];
  const validationErrors = [...validateName(name), ...issues.flatMap(validationErrorsOf)];
  const distinct = validationErrors.filter(
    ({ property }, index) =>
      validationErrors.findIndex((other) => other.property === property) === index,
  );
  if (parsed.data === undefined || distinct.length > 0) throw inputError(distinct);
  const { stores, storesRequired, recipients, retention, ...settings } = parsed.data;
  return { ...settings, backup };
}

function inputError(validationErrors: Parameters<typeof invalidInputsError>[0]): Error {
  return programError(invalidInputsError(validationErrors).message);
}

/** JavaScript programs can pass anything. */
function isObject(args: unknown): boolean {
  return typeof args === "object" && args !== null;
}

/** The mount point of the pod's working volume. */
export const workingDirectory = "/var/lib/pulumi-talos-upgrade";

function backupOf(args: Partial<EtcdBackupScheduleArgs>): Record<string, unknown> {
  const { stores, storesRequired, recipients, retention, proof = "checksum" } = args;
  // The other schema reports missing stores.
  const buckets = Array.isArray(stores) && stores.length > 0 ? { stores: stores.map(asStore) } : {};
  return {
    // A subdirectory, because root owns the mount point, and only the owner can set mode 0700.
    directory: `${workingDirectory}/backups`,
    proof,
    ...buckets,
    ...(storesRequired === undefined ? {} : { storesRequired }),
    ...(recipients === undefined ? {} : { encryption: { recipients } }),
    ...(retention === undefined ? {} : { retention }),
  };
}

function asStore(store: unknown): unknown {
  return typeof store === "object" && store !== null ? { ...store, kind: "s3" } : store;
}

// Kubernetes, "CronJob": the controller appends 11 characters to form a Job name, which may have at most 63.
function validateName(name: string) {
  if (/^[a-z0-9]([a-z0-9-]{0,50}[a-z0-9])?$/.test(name)) return [];
  const reason =
    "must be 1 to 52 lower-case letters, digits and -, because all object names are derived from it";
  return [{ property: "name", reason }];
}

function validationErrorsOf(issue: z.core.$ZodIssue) {
  // `recipients` is a top-level argument here.
  const path = issue.path[0] === "encryption" ? issue.path.slice(1) : issue.path;
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => ({
      property: propertyPath([...path, key]),
      reason: "is not an argument",
    }));
  }
  const property = path.length === 0 && issue.path.length > 0 ? "recipients" : propertyPath(path);
  return [{ property, reason: issue.message }];
}

function isTimeZone(name: string): boolean {
  // Kubernetes rejects Local. Intl also accepts offsets, which are not time zone names.
  if (!/^[A-Za-z]/.test(name) || name.toLowerCase() === "local") return false;
  try {
    return new Intl.DateTimeFormat("en", { timeZone: name }).resolvedOptions().timeZone !== "";
  } catch {
    return false;
  }
}
