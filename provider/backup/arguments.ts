import { z } from "zod";
import { path, positiveSeconds, text, wholeNumber } from "../inputs/fields";
import {
  type BackupKeeping,
  proofLevels,
  type Retention,
  type S3Setting,
  type ServerSideEncryption,
  type StoreSetting,
} from "./settings";
import type { InputContext } from "./directory/validate-directory";
import { resolvePath } from "../model/home-directory";

const secondsOfADay = 86_400;
const mostDays = 36_500;
const mostBackups = 100_000;
const mostStores = 16;
const mostRecipients = 64;

const yesOrNo = z.boolean({ error: "must be true or false" });

const group = { error: "must be a group of settings" };

/** Stack configuration gives numbers as text. */
function whole(most: number) {
  return z.unknown().transform((value, context) => {
    const number = wholeNumber(value, 1, most);
    if (number !== undefined) return number;
    context.addIssue(`must be a whole number from 1 to ${String(most)}`);
    return z.NEVER;
  });
}

/** In milliseconds. */
const age = z.unknown().transform((value, context) => {
  const seconds = positiveSeconds(value);
  if (seconds !== undefined) return seconds * 1000;
  context.addIssue("must be a number of seconds above 0 and at most 604800 (a week), such as 3600");
  return z.NEVER;
});

/** In milliseconds. */
const days = whole(mostDays).transform((count) => count * secondsOfADay * 1000);

const folderStore = z.strictObject({ kind: z.literal("folder"), directory: path }, group);

// Amazon S3 User Guide, "General purpose bucket naming rules"; other servers allow upper case.
const bucket = z
  .string({ error: "must be text" })
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9.-]{1,61}[A-Za-z0-9]$/,
    "is not a bucket name: write 3 to 63 letters, digits, - and .",
  );

const prefix = z
  .string({ error: "must be text" })
  .regex(/^[A-Za-z0-9._/-]{0,512}$/, "may have only letters, digits, and . _ - /")
  .transform((value) => value.replace(/^\/+|\/+$/g, ""));

/** The URL of a server other than AWS. */
export const endpoint = z.string({ error: "must be text" }).superRefine((value, context) => {
  const url = URL.canParse(value) ? new URL(value) : undefined;
  if (url?.protocol !== "https:" && url?.protocol !== "http:") {
    context.addIssue("must be a URL, such as https://s3.example.org");
  } else if (url.username !== "" || url.password !== "" || url.search !== "") {
    context.addIssue(
      "has credentials or a query: remove them, because the AWS SDK finds credentials by itself",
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
      pathStyle: yesOrNo.optional(),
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
    options: z.record(z.string(), z.unknown(), { error: "must be a group of settings" }).optional(),
  },
  group,
);

const store = z.discriminatedUnion("kind", [folderStore, s3Store, moduleStore], {
  error: 'must be a group of settings whose kind is "folder", "s3" or "module"',
});

const stores = z
  .array(store, { error: "must be a list of stores" })
  .min(1, "has no store: leave it out to keep backups in backup.directory")
  .max(mostStores, `may name ${String(mostStores)} stores at most`);

const recipient = z
  .string({ error: "must be text" })
  .regex(
    /^age1[a-z0-9]{20,4000}$/,
    "is not an age recipient: write age1… as age-keygen prints it, never the secret key",
  );

const encryption = z
  .strictObject(
    {
      recipients: z
        .array(recipient, { error: "must be a list of age recipients" })
        .max(mostRecipients, `may name ${String(mostRecipients)} recipients at most`)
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
      newest: whole(mostBackups).optional(),
      days: days.optional(),
      perVersionPair: yesOrNo.optional(),
    },
    group,
  )
  .refine(
    ({ newest, days: kept }) => newest !== undefined || kept !== undefined,
    "needs newest or days: without them it would keep no older backup",
  );

/** The group `backup`. */
export const backupArguments = z
  .strictObject(
    {
      directory: path.optional(),
      proof: z
        .enum(proofLevels, {
          error: `must be ${proofLevels.map((level) => `"${level}"`).join(" or ")}`,
        })
        .optional(),
      stores: stores.optional(),
      storesRequired: whole(mostStores).optional(),
      encryption: encryption.optional(),
      maxAgeSeconds: age.optional(),
      retention: retention.optional(),
    },
    group,
  )
  .superRefine(({ stores: given, storesRequired = 1 }, context) => {
    const most = Math.max(1, given?.length ?? 1);
    if (storesRequired <= most) return;
    context.addIssue({
      code: "custom",
      path: ["storesRequired"],
      message: `is ${String(storesRequired)}, and there ${most === 1 ? "is 1 store" : `are ${String(most)} stores`}`,
    });
  });

export type BackupArguments = z.output<typeof backupArguments>;
export type StoreArguments = z.output<typeof store>;

/** Fills in every default. Relative paths start at the program's folder. */
export function backupKeeping(
  given: BackupArguments | undefined,
  { programDirectory }: Pick<InputContext, "programDirectory">,
): BackupKeeping {
  const stores = (given?.stores ?? []).map((store) => settingOf(store, programDirectory));
  return {
    stores,
    required: given?.storesRequired ?? Math.max(1, stores.length),
    encryption: encryptionOf(given?.encryption, programDirectory),
    maxAgeMs: given?.maxAgeSeconds,
    retention: retentionOf(given?.retention),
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
        // The name of a package is no path.
        module: /^[.~]/.test(store.module)
          ? resolvePath(programDirectory, store.module)
          : store.module,
        options: store.options ?? {},
      };
  }
}

function s3Setting(store: Extract<StoreArguments, { kind: "s3" }>): S3Setting {
  return {
    kind: "s3",
    bucket: store.bucket,
    prefix: store.prefix ?? "",
    region: store.region,
    endpoint: store.endpoint,
    // Compatible servers seldom have a host name for each bucket.
    pathStyle: store.pathStyle ?? store.endpoint !== undefined,
    serverSideEncryption: serverSideEncryptionOf(store),
  };
}

function serverSideEncryptionOf({
  serverSideEncryption = "none",
  kmsKeyId,
}: Extract<StoreArguments, { kind: "s3" }>): ServerSideEncryption {
  return serverSideEncryption === "kms"
    ? { kind: "kms", keyId: kmsKeyId }
    : { kind: serverSideEncryption };
}

function encryptionOf(
  given: BackupArguments["encryption"],
  programDirectory: string,
): BackupKeeping["encryption"] {
  if (given === undefined) return undefined;
  const { recipients = [], passphrasePath } = given;
  return {
    recipients,
    passphrasePath:
      passphrasePath === undefined ? undefined : resolvePath(programDirectory, passphrasePath),
  };
}

function retentionOf(given: BackupArguments["retention"]): Retention | undefined {
  if (given === undefined) return undefined;
  const { newest, days, perVersionPair = false } = given;
  return { newest, youngerThanMs: days, perVersionPair };
}
