import { z } from "zod";
import { backupArguments, mistakesError, programError, propertyPath } from "../../provider";

/** A bucket of S3 or a compatible server. Credentials never come from an argument. */
export interface ScheduledStore {
  bucket: string;
  /** Prefix of every key. Default: none. */
  prefix?: string;
  /** Default: from the AWS settings. */
  region?: string;
  /** URL of a server other than AWS. */
  endpoint?: string;
  /** Default: true with an endpoint. */
  pathStyle?: boolean;
  /** Default `none`: the bucket's own setting. */
  serverSideEncryption?: "none" | "s3" | "kms";
  /** With `kms`. Default: the account's key. */
  kmsKeyId?: string;
}

/** Backups on a schedule. Plain values: all are examined before the first object is declared. */
export interface EtcdBackupScheduleArgs {
  /** Five fields, or a name such as `@daily`. */
  schedule: string;
  /** Such as `Europe/Berlin`. Default: that of the controller manager, UTC on Talos. */
  timeZone?: string;
  /** The container image, with a tag other than `latest`, or a digest. */
  image: string;
  /**
   * Prefix of the backup names. A service account cannot read the cluster's name from Talos. Default: project and
   * stack, as `infra-prod`.
   */
  clusterName?: string;
  /** It must be in `allowedKubernetesNamespaces` of every control-plane node. Default `etcd-backup`. */
  namespace?: string;
  /** Whether to create the namespace. Default true. */
  createNamespace?: boolean;
  /** At least one. */
  stores: ScheduledStore[];
  /** How many stores must have a backup. Default: all. */
  storesRequired?: number;
  /**
   * An existing Secret of the namespace with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN where
   * there is one. Default: none; the pod's identity counts.
   */
  credentialsSecret?: string;
  /** Of the Kubernetes ServiceAccount, such as `eks.amazonaws.com/role-arn`. Default: none. */
  serviceAccountAnnotations?: Record<string, string>;
  /** age recipients `age1…`, public. Default: no encryption. */
  recipients?: string[];
  /** Default: keep every backup. */
  retention?: { newest?: number; days?: number; perVersionPair?: boolean };
  /**
   * The lease of the cluster's upgrades, where their stack names one: it tells which backup an unfinished upgrade may
   * need. Default: the one that upgrades take by default.
   */
  lease?: { name?: string; namespace?: string };
  /** `read` needs the right to list Secrets, because it counts them. Default `checksum`. */
  proof?: "checksum" | "read";
  /** Temporary space for a snapshot, as a Kubernetes quantity. Default `10Gi`. */
  workingSpace?: string;
  /** Storage class of a volume for that space. Default: an emptyDir on the node. */
  workingStorageClass?: string;
  /** Whether the pod may run on control-plane nodes. Default false. */
  tolerateControlPlane?: boolean;
  /** Longest time of one backup, in seconds, of which its snapshot may take half. Default 3600. */
  deadlineSeconds?: number;
}

const text = z.string({ error: "must be text" });
const yesOrNo = z.boolean({ error: "must be true or false" });

// Kubernetes, "Object Names and IDs": RFC 1123 labels and subdomains.
const namespace = text.regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, "is not a namespace name");
const objectName = text.regex(
  /^(?=.{1,253}$)[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/,
  "is not a valid name of a Kubernetes object",
);

const schedule = text.superRefine((value, context) => {
  const problem = cronProblem(value);
  if (problem !== undefined) context.addIssue(problem);
});

const image = text.regex(
  /^[^\s@]+(?<!:latest)@sha256:[0-9a-f]{64}$|^[^\s@]+:(?!latest$)[A-Za-z0-9_][\w.-]{0,127}$/,
  "must name a tag other than latest, or a digest: registry.example.org/pulumi-talos-upgrade:0.1.0",
);

/** As many as the command in the pod accepts (cli/backup/backup-config.ts). */
export const longestClusterName = 100;

const clusterName = text
  .min(1, "must not be empty")
  .max(longestClusterName, "must have 100 characters at most");

const workingSpace = text.regex(/^[1-9]\d{0,5}[MGT]i$/, "must be a quantity such as 10Gi");

const deadline = z
  .int({ error: "must be a whole number of seconds" })
  .min(60, "must be 60 seconds or more")
  .max(86_400, "must be 86400 seconds (a day) or less");

const shape = z.strictObject({
  schedule,
  timeZone: text
    .refine(isTimeZone, "is not a time zone: write one such as Europe/Berlin")
    .optional(),
  image,
  clusterName: clusterName.optional(),
  namespace: namespace.default("etcd-backup"),
  createNamespace: yesOrNo.default(true),
  credentialsSecret: objectName.optional(),
  serviceAccountAnnotations: z
    .record(z.string(), text, { error: "must be a group of texts" })
    .default({}),
  stores: z
    .array(z.record(z.string(), z.unknown(), { error: "must be a group of settings" }), {
      error: "must be a list of buckets",
    })
    .min(1, "has no bucket"),
  storesRequired: z.unknown().optional(),
  recipients: z.unknown().optional(),
  retention: z.unknown().optional(),
  lease: z
    .strictObject(
      { name: objectName.optional(), namespace: namespace.optional() },
      { error: "must be a group of name and namespace" },
    )
    .optional(),
  proof: z
    .enum(["checksum", "read"], { error: 'must be "checksum" or "read"' })
    .default("checksum"),
  workingSpace: workingSpace.default("10Gi"),
  workingStorageClass: objectName.optional(),
  tolerateControlPlane: yesOrNo.default(false),
  deadlineSeconds: deadline.default(3600),
});

type Shape = z.output<typeof shape>;

/**
 * What the objects are made of.
 *
 * @internal
 */
export interface ScheduleSettings extends Omit<
  Shape,
  "stores" | "storesRequired" | "recipients" | "retention"
> {
  /** The argument `backup`, as the resource takes it. */
  readonly backup: Readonly<Record<string, unknown>>;
}

/**
 * Reads the arguments. Throws INPUTS_WRONG with every mistake by its property path.
 *
 * @internal
 */
export function readScheduleSettings(name: string, args: EtcdBackupScheduleArgs): ScheduleSettings {
  if (!isGroup(args)) {
    throw wrong([{ property: "args", reason: "must be a group of arguments" }]);
  }
  const read = shape.safeParse(args);
  const backup = backupOf(args);
  const kept = backupArguments.safeParse(backup);
  const issues = [...(read.error?.issues ?? []), ...(kept.error?.issues ?? [])];
  const validationErrors = [...errorsOfName(name), ...issues.flatMap(validationErrorsOf)];
  const unlike = validationErrors.filter(
    ({ property }, index) =>
      validationErrors.findIndex((other) => other.property === property) === index,
  );
  if (read.data === undefined || unlike.length > 0) throw wrong(unlike);
  const { stores, storesRequired, recipients, retention, ...settings } = read.data;
  return { ...settings, backup };
}

function wrong(validationErrors: Parameters<typeof mistakesError>[0]): Error {
  return programError(mistakesError(validationErrors).message);
}

/** JavaScript programs can pass anything. */
function isGroup(args: unknown): boolean {
  return typeof args === "object" && args !== null;
}

/** The mount point of the pod's working volume. */
export const workingDirectory = "/var/lib/pulumi-talos-upgrade";

function backupOf(args: EtcdBackupScheduleArgs): Record<string, unknown> {
  const { stores, storesRequired, recipients, retention, proof = "checksum" } = args;
  // The other schema reports missing stores.
  const buckets = Array.isArray(stores) && stores.length > 0 ? { stores: stores.map(asStore) } : {};
  return {
    // A subfolder, because the mount point belongs to root, and only an owner can set mode 0700.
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

// Kubernetes, "CronJob": adds 11 characters for each Job, whose name may have 63.
function errorsOfName(name: string) {
  if (/^[a-z0-9]([a-z0-9-]{0,50}[a-z0-9])?$/.test(name)) return [];
  const reason =
    "must be 1 to 52 lower-case letters, digits and -, because all objects get their names from it";
  return [{ property: "name", reason }];
}

function validationErrorsOf(issue: z.core.$ZodIssue) {
  // Here `recipients` is an argument of its own.
  const path = issue.path[0] === "encryption" ? issue.path.slice(1) : issue.path;
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => ({
      property: propertyPath([...path, key]),
      reason: "is no argument",
    }));
  }
  const property = path.length === 0 && issue.path.length > 0 ? "recipients" : propertyPath(path);
  return [{ property, reason: issue.message }];
}

function isTimeZone(name: string): boolean {
  // Kubernetes refuses Local. Intl also accepts offsets, which are no names of time zones.
  if (!/^[A-Za-z]/.test(name) || name.toLowerCase() === "local") return false;
  try {
    return new Intl.DateTimeFormat("en", { timeZone: name }).resolvedOptions().timeZone !== "";
  } catch {
    return false;
  }
}

interface Field {
  readonly name: string;
  readonly least: number;
  readonly most: number;
  /** Names for `least` and the numbers after it. */
  readonly names: readonly string[];
}

const months = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const weekdays = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

// Kubernetes parses schedules with ParseStandard of github.com/robfig/cron v3: Sunday is 0, never 7.
const fields: readonly Field[] = [
  { name: "minute", least: 0, most: 59, names: [] },
  { name: "hour", least: 0, most: 23, names: [] },
  { name: "day of the month", least: 1, most: 31, names: [] },
  { name: "month", least: 1, most: 12, names: months },
  { name: "day of the week", least: 0, most: 6, names: weekdays },
];

const macros = ["@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly"];

/** What is wrong with the schedule of a CronJob; undefined if it is valid. */
export function cronProblem(expression: string): string | undefined {
  if (macros.includes(expression)) return undefined;
  const parts = expression.trim().split(/\s+/);
  if (parts.length !== fields.length) {
    return 'must be five fields (minute, hour, day of the month, month, day of the week) such as "0 3 * * *", or one such as @daily';
  }
  const wrong = fields.find((field, index) => !isField(parts[index] ?? "", field));
  if (wrong === undefined) return undefined;
  return `has no ${wrong.name} that Kubernetes can read: write *, */5, or numbers from ${String(wrong.least)} to ${String(wrong.most)} such as ${String(wrong.least)},${String(wrong.most)}`;
}

function isField(text: string, field: Field): boolean {
  return text.split(",").every((item) => isItem(item, field));
}

function isItem(item: string, field: Field): boolean {
  const [range = "", step, ...more] = item.split("/");
  if (more.length > 0 || (step !== undefined && !isStep(step))) return false;
  if (range === "*" || range === "?") return true;
  const ends = range.split("-");
  const [first, last = first] = ends.map((end) => numberOf(end, field));
  if (ends.length > 2 || first === undefined || last === undefined) return false;
  return first >= field.least && first <= last && last <= field.most;
}

function isStep(text: string): boolean {
  return /^\d{1,3}$/.test(text) && Number(text) > 0;
}

function numberOf(text: string, { names, least }: Field): number | undefined {
  if (/^\d{1,2}$/.test(text)) return Number(text);
  const position = names.indexOf(text.toLowerCase());
  return position === -1 ? undefined : position + least;
}
