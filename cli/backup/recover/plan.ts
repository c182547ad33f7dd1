import { z } from "zod";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { parseJson } from "../../../provider/model/fields";

const path = z.string();

const encryption = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("none") }),
  // age prompts for the passphrase.
  z.object({ kind: z.literal("passphrase") }),
  // The key is in the user's key file, or on a control-plane node.
  z.object({ kind: z.literal("default-keys") }),
  // An identity file, secrets.yaml or machine configuration, which this package can read.
  z.object({ kind: z.literal("identity"), path }),
  // One that only age can use: it is encrypted itself, an SSH key, or names a plugin.
  z.object({ kind: z.literal("external-identity"), path }),
]);

const snapshot = z.object({
  location: z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("file"), path }),
    z.object({ kind: z.literal("s3"), bucket: z.string(), key: z.string() }),
    // A query string may contain a signature, so it is left out, and the URL then comes from SNAPSHOT_URL.
    z.object({ kind: z.literal("web"), url: z.string(), isSigned: z.boolean() }),
  ]),
  bucket: z.object({
    endpoint: z.string().optional(),
    region: z.string().optional(),
    pathStyle: z.boolean(),
  }),
  encryption,
  // Of the decrypted snapshot, from its manifest.
  sha256: z.string().optional(),
  // A copy of etcd's database file, which does not end with a checksum.
  isDatabaseCopy: z.boolean(),
});

const plan = z.object({
  version: z.literal(1),
  // The stack and relative paths depend on it.
  directory: path,
  // The flags that select the cluster, without their dashes.
  flags: z.record(z.string(), z.string()),
  // SHA-256 of the Talos API's CA certificate.
  talosAuthority: z.string(),
  snapshot,
  nodes: z.array(
    z.object({ name: z.string(), address: z.string().optional(), isReachable: z.boolean() }),
  ),
  workers: z.array(z.object({ name: z.string(), address: z.string() })),
});

/** What the recovery script passes to this package. It contains no secrets, and its paths are absolute. */
export type RestorePlan = z.infer<typeof plan>;
export type PlannedSnapshot = z.infer<typeof snapshot>;
export type Encryption = z.infer<typeof encryption>;

/** The file descriptor on which the script passes the plan. Standard input stays free for age and talosctl. */
export const planDescriptor = 3;

/** Throws RESTORE_SCRIPT_OUTDATED. */
export function parsePlan(text: string): RestorePlan {
  const parsed = plan.safeParse(parseJson(text));
  if (parsed.success) return parsed.data;
  const reason = "It was edited, or another version of this package generated it";
  throw new UpgradeError("RESTORE_SCRIPT_OUTDATED", { values: { reason } });
}
