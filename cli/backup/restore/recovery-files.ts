import { isEncrypted, isStoredName } from "../../../provider/backup/file-names";
import type { BackupManifest } from "../../../provider/backup/manifest";
import { type BackupLocation, type BucketAccess, nameAt, textOf } from "./location";
import { npx, shellLine, type Step, transferSeconds } from "./recovery-shell";
import { shellQuote } from "../../../provider/errors/shell-quote";

/** Where the recovery script gets the files of a backup. */
export interface BackupSource {
  readonly location: BackupLocation;
  readonly bucket: BucketAccess;
  readonly manifest: BackupManifest | undefined;
  readonly encryption: Encryption;
}

/** Paths are absolute. */
export type Encryption =
  | { readonly kind: "none" }
  /** age prompts for the passphrase. */
  | { readonly kind: "passphrase" }
  /** `read-backup` finds the key by itself: in the user's key file, or on a control-plane node. */
  | { readonly kind: "default-keys" }
  /** An identity file, secrets.yaml or machine configuration, which this package can read. */
  | { readonly kind: "identity"; readonly path: string }
  /** One that only age can use: it is encrypted itself, an SSH key, or names a plugin. */
  | { readonly kind: "external-identity"; readonly path: string };

const withDeadline = `within ${String(transferSeconds)}`;

/** The steps that put a checked snapshot at `snapshotWord`. They write only to the script's private directory. */
export function snapshotSteps(source: BackupSource): Step[] {
  const steps: Step[] = [];
  if (source.location.kind !== "file") {
    const line = `${withDeadline} ${downloadCommand(source)} || stop 'The download failed.'`;
    steps.push({ title: "Download the snapshot.", lines: [line] });
  }
  if (source.encryption.kind !== "none") {
    const line = `${decryptCommand(source)} || stop 'The decryption failed.'`;
    steps.push({ title: "Decrypt the snapshot.", lines: [line] });
  }
  steps.push(checksumStep(source));
  return steps;
}

/** The path of the decrypted snapshot, as a shell word. */
export function snapshotWord(source: BackupSource): string {
  return source.encryption.kind === "none" ? storedWord(source) : '"$work/snapshot"';
}

function storedWord({ location, encryption }: BackupSource): string {
  if (location.kind === "file") return shellQuote(location.path);
  return encryption.kind === "none" ? '"$work/snapshot"' : '"$work/snapshot.age"';
}

function downloadCommand(source: BackupSource): string {
  const { location, bucket } = source;
  const target = storedWord(source);
  if (location.kind === "web") {
    // A query string may contain a signature, so it is not printed.
    const isSigned = /[?#]/.test(location.url);
    const url = isSigned ? '"${SNAPSHOT_URL:?set it to the full URL}"' : shellQuote(location.url);
    return `curl --fail --location --output ${target} ${url}`;
  }
  if (isStoredName(nameAt(location)))
    return `${shellLine("cli", "read-backup", textOf(location), ...bucketArguments(bucket))} --raw --output ${target}`;
  // Another tool's snapshot can have a name that our S3 store refuses.
  const copy = ["aws", "s3", "cp"];
  if (bucket.endpoint !== undefined) copy.push("--endpoint-url", bucket.endpoint);
  if (bucket.region !== undefined) copy.push("--region", bucket.region);
  return `${shellLine(...copy, textOf(location))} ${target}`;
}

function bucketArguments({ endpoint, region, pathStyle }: BucketAccess): string[] {
  const args: string[] = [];
  if (endpoint !== undefined) args.push(`--endpoint=${endpoint}`);
  if (region !== undefined) args.push(`--region=${region}`);
  if (pathStyle) args.push("--path-style");
  return args;
}

function decryptCommand(source: BackupSource): string {
  const { encryption } = source;
  const files = `--output ${snapshotWord(source)} ${storedWord(source)}`;
  const read = `${withDeadline} cli read-backup --talosconfig "$TALOSCONFIG"`;
  if (encryption.kind === "default-keys") return `${read} ${files}`;
  if (encryption.kind === "identity")
    return `${read} --identity ${shellQuote(encryption.path)} ${files}`;
  // No deadline, because age may prompt.
  return `${ageCommand(encryption)} ${files}`;
}

function ageCommand(encryption: Encryption): string {
  if (encryption.kind !== "external-identity") return "age --decrypt";
  return shellLine("age", "--decrypt", "--identity", encryption.path);
}

function checksumStep(source: BackupSource): Step {
  const { manifest, location } = source;
  const path = snapshotWord(source);
  const existenceCheck = `[ -s ${path} ] || ${shellLine("stop", `There is no snapshot at ${textOf(location)}.`)}`;
  if (manifest === undefined)
    return { title: "Check that the snapshot exists.", lines: [existenceCheck] };
  const sumCheck = `printf '%s  %s\\n' ${manifest.snapshot.plain.sha256} ${path} | sha256sum -c || stop 'The check failed.'`;
  return {
    title: "Check that the snapshot exists and matches its manifest.",
    lines: [existenceCheck, sumCheck],
  };
}

/** A command for the operator that prints another file of the backup, decrypted. `flags` select the cluster. */
export function printFileCommand(
  { location, bucket, encryption }: BackupSource,
  name: string,
  flags: readonly string[],
): string {
  const sibling = `${textOf(location).slice(0, -nameAt(location).length)}${name}`;
  const read = shellLine(...npx, "read-backup", sibling, ...bucketArguments(bucket));
  if (!isEncrypted(name)) return read;
  if (encryption.kind === "default-keys") return [read, ...flags.map(shellQuote)].join(" ");
  if (encryption.kind === "identity") return `${read} --identity ${shellQuote(encryption.path)}`;
  return `${read} --raw | ${ageCommand(encryption)}`;
}
