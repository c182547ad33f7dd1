import { z } from "zod";
import { flag, path, seconds, text, integerInRange } from "./fields";
import {
  type BackupStorage,
  keyPathIn,
  verificationLevels,
  type S3Setting,
  type StoreSetting,
} from "../model/backup-settings";
import type { InputContext } from "./backup-directory";
import { resolvePath } from "../model/home-directory";

const secondsPerDay = 86_400;
const maxDays = 36_500;
const maxBackups = 100_000;
const maxStores = 16;
const maxRecipients = 64;

const group = { error: "must be an object" };

/** Stack configuration passes numbers as strings. */
function positiveInteger(max: number) {
  return z.unknown().transform((value, context) => {
    const number = integerInRange(value, 1, max);
    if (number !== undefined) return number;
    context.addIssue(`must be a whole number from 1 to ${String(max)}`);
    return z.NEVER;
  });
}

/** In milliseconds. */
const days = positiveInteger(maxDays).transform((count) => count * secondsPerDay * 1000);

const directoryStore = z.strictObject({ kind: z.literal("folder"), directory: path }, group);

// Amazon S3 User Guide, "General purpose bucket naming rules"; other servers allow upper case.
const bucket = z
  .string({ error: "must be text" })
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9.-]{1,61}[A-Za-z0-9]$/,
    "is not a bucket name: use 3 to 63 letters, digits, - and .",
  );

const prefix = z
  .string({ error: "must be text" })
  .regex(/^[A-Za-z0-9._/-]{0,512}$/, "may contain only letters, digits, and . _ - /")
  .transform((value) => value.replace(/^\/+|\/+$/g, ""));

/** The URL of an S3-compatible server. */
export const endpoint = z.string({ error: "must be text" }).superRefine((value, context) => {
  const url = URL.canParse(value) ? new URL(value) : undefined;
  if (url?.protocol !== "https:" && url?.protocol !== "http:") {
    context.addIssue("must be a URL, such as https://s3.example.org");
  } else if (url.username !== "" || url.password !== "" || url.search !== "") {
    context.addIssue(
      "contains credentials or a query string: remove them; the AWS SDK resolves credentials itself",
    );
  }
});

const s3Store = z
  .strictObject(
    {
      kind: z.literal("s3"),
      bucket,
      prefix: prefix.optional(),
      region: text.optional(),
      endpoint: endpoint.optional(),
      pathStyle: flag.optional(),
      serverSideEncryption: z
        .enum(["none", "s3", "kms"], { error: 'must be "none", "s3" or "kms"' })
        .optional(),
      kmsKeyId: text.optional(),
    },
    group,
  )
  .refine(({ serverSideEncryption, kmsKeyId }) => {
    return kmsKeyId === undefined || serverSideEncryption === "kms";
  }, 'kmsKeyId needs serverSideEncryption: "kms"');

const moduleStore = z.strictObject(
  {
    kind: z.literal("module"),
    module: path,
    options: z.record(z.string(), z.unknown(), { error: "must be an object" }).optional(),
  },
  group,
);

const store = z.discriminatedUnion("kind", [directoryStore, s3Store, moduleStore], {
  error: 'must be an object whose kind is "folder", "s3" or "module"',
});

const stores = z
  .array(store, { error: "must be a list of stores" })
  .min(1, "is empty: omit it to store backups in backup.directory")
  .max(maxStores, `may list at most ${String(maxStores)} stores`);

const recipient = z
  .string({ error: "must be text" })
  .regex(
    /^age1[a-z0-9]{20,4000}$/,
    "is not an age recipient: use the public key (age1…) that age-keygen prints, never the secret key",
  );

const encryption = z
  .strictObject(
    {
      recipients: z
        .array(recipient, { error: "must be a list of age recipients" })
        .max(maxRecipients, `may list at most ${String(maxRecipients)} recipients`)
        .optional(),
      passphrasePath: path.optional(),
    },
    group,
  )
  .refine(({ recipients = [], passphrasePath }) => {
    return recipients.length > 0 !== (passphrasePath !== undefined);
  }, "needs either recipients or passphrasePath, not both");

const retention = z
  .strictObject(
    {
      newest: positiveInteger(maxBackups).optional(),
      days: days.optional(),
      perVersionPair: flag.optional(),
    },
    group,
  )
  .refine(
    ({ newest, days: kept }) => newest !== undefined || kept !== undefined,
    "needs newest or days: without them no older backup would be kept",
  );

/** Schema of the `backup` argument. */
export const backupArguments = z
  .strictObject(
    {
      directory: path.optional(),
      proof: z
        .enum(verificationLevels, {
          error: `must be ${verificationLevels.map((level) => `"${level}"`).join(" or ")}`,
        })
        .optional(),
      stores: stores.optional(),
      storesRequired: positiveInteger(maxStores).optional(),
      encryption: encryption.optional(),
      maxAgeSeconds: seconds.optional(),
      retention: retention.optional(),
    },
    group,
  )
  .superRefine(({ stores: given, storesRequired = 1 }, context) => {
    const max = Math.max(1, given?.length ?? 1);
    if (storesRequired <= max) return;
    context.addIssue({
      code: "custom",
      path: ["storesRequired"],
      message: `is ${String(storesRequired)}, but there ${max === 1 ? "is only 1 store" : `are only ${String(max)} stores`}`,
    });
  });

export type BackupArguments = z.output<typeof backupArguments>;
export type StoreArguments = z.output<typeof store>;

/** Applies defaults. Relative paths are resolved against the program's directory. */
export function backupStorageOf(
  given: BackupArguments | undefined,
  { programDirectory, userDirectories }: Pick<InputContext, "programDirectory" | "userDirectories">,
): BackupStorage {
  const { encryption, retention } = given ?? {};
  const stores = (given?.stores ?? []).map((store) => settingOf(store, programDirectory));
  return {
    stores,
    ...(stores.length === 0 && given?.directory === undefined && { isDefaultLocation: true }),
    required: given?.storesRequired ?? Math.max(1, stores.length),
    encryption: encryption && {
      recipients: encryption.recipients ?? [],
      passphrasePath:
        encryption.passphrasePath && resolvePath(programDirectory, encryption.passphrasePath),
    },
    keyPath: keyPathIn(userDirectories),
    maxAgeMs: given?.maxAgeSeconds,
    retention: retention && {
      newest: retention.newest,
      youngerThanMs: retention.days,
      perVersionPair: retention.perVersionPair ?? false,
    },
  };
}

function settingOf(store: StoreArguments, programDirectory: string): StoreSetting {
  switch (store.kind) {
    case "folder":
      return { kind: "folder", directory: resolvePath(programDirectory, store.directory) };
    case "s3":
      return s3Setting(store);
    case "module":
      return {
        kind: "module",
        // Package names are not resolved as paths.
        module: /^[.~]/.test(store.module)
          ? resolvePath(programDirectory, store.module)
          : store.module,
        options: store.options ?? {},
      };
  }
}

function s3Setting(store: Extract<StoreArguments, { kind: "s3" }>): S3Setting {
  const { serverSideEncryption: kind = "none", kmsKeyId } = store;
  return {
    kind: "s3",
    bucket: store.bucket,
    prefix: store.prefix ?? "",
    region: store.region,
    endpoint: store.endpoint,
    // S3-compatible servers rarely support virtual-hosted buckets.
    pathStyle: store.pathStyle ?? store.endpoint !== undefined,
    serverSideEncryption: kind === "kms" ? { kind, keyId: kmsKeyId } : { kind },
  };
}
