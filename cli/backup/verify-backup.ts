import type {
  CommandResult,
  Command,
  Failure,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { talosFlags } from "../lease";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { printable } from "../../provider/model/text";
import { type VerificationLevel, verificationLevels } from "../../provider/model/backup-settings";
import {
  type BackupLocation,
  type BucketAccess,
  bucketAccess,
  bucketFlags,
  readLocation,
  snapshotPositional,
} from "./restore/location";
import type { Verification } from "./restore/verify-snapshot";
import { identityFlags } from "./identities";
import { readBucketStores } from "./stack-stores";

const defaultLevel: VerificationLevel = "read";

export const verifyBackupCommand: Command = {
  name: "verify-backup",
  summary: "verify a snapshot and check that it matches its manifest",
  positional: snapshotPositional,
  flags: {
    ...talosFlags,
    level: {
      kind: "text",
      description: `verification level: ${verificationLevels.join(", ")}; default ${defaultLevel}`,
      choices: verificationLevels,
    },
    ...identityFlags,
    ...bucketFlags,
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    ["verify-backup /mnt/backups/demo.snapshot.age", "read every key"],
    [
      "verify-backup s3://backups/demo.snapshot.age --identity identity.txt --level restore",
      "restore it into a temporary etcd",
    ],
  ],
  exitCodes: "0 if the snapshot is valid, 1 if it is invalid or could not be verified.",
  prepare,
  failureAsJson: verifyFailureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const located = readLocation(given.positional, terminal.directory);
  const levelText = given.texts.get("level") ?? defaultLevel;
  const level = verificationLevels.find((each) => each === levelText);
  if (located.kind === "invalid" || level === undefined) {
    const validationErrors = [
      ...(located.kind === "invalid" ? located.validationErrors : []),
      ...(level === undefined ? [levelError(levelText)] : []),
    ];
    return { kind: "invalid", validationErrors };
  }
  const { location } = located;
  const read = await readBucketStores(location, given, terminal);
  if (read?.kind === "invalid") return read;
  const { bucketOfStack } = await import("./restore/recovery.js");
  const bucket = bucketOfStack(location, bucketAccess(given), read?.stores ?? []);
  return { kind: "ready", run: () => execute(given, terminal, { location, level, bucket }) };
}

function levelError(levelText: string): ValidationError {
  const reason = `${JSON.stringify(levelText)} is not a verification level: use one of ${verificationLevels.join(", ")}`;
  return { property: "--level", reason };
}

async function execute(
  given: ParsedArguments,
  terminal: Terminal,
  wanted: {
    readonly location: BackupLocation;
    readonly level: VerificationLevel;
    readonly bucket: BucketAccess;
  },
): Promise<CommandResult> {
  // Imported lazily to keep startup fast.
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { withTemporaryDirectory } =
    await import("../../provider/adapters/system/temporary-directory.js");
  const { verifySnapshot } = await import("./restore/verify-snapshot.js");
  const { UpgradeError } = await import("../../provider/errors/upgrade-error.js");
  const { keySourcesOf } = await import("./key-sources.js");
  const keys = await keySourcesOf(given, terminal, dependencies);
  const verification = await withTemporaryDirectory(({ path: scratch }) =>
    verifySnapshot(dependencies, { ...wanted, keys, scratch }),
  );
  const { place, problems } = verification;
  if (given.switches.has("json")) {
    const stdout = `${JSON.stringify(verificationAsJson(verification))}\n`;
    return { exitCode: problems.length === 0 ? 0 : 1, stdout, stderr: "" };
  }
  if (problems.length > 0)
    throw new UpgradeError("BACKUP_BAD", { values: { place, problems: problems.join("; ") } });
  return { exitCode: 0, stdout: describeVerification(verification), stderr: "" };
}

/** Output of `verify-backup --json`. Unknown values are null. */
interface VerificationAsJson {
  readonly verdict: "proven" | "bad" | "failed";
  readonly place: string | null;
  readonly level: string | null;
  readonly manifest: Verification["manifest"] | null;
  readonly size: number | null;
  readonly sha256: string | null;
  readonly revision: number | null;
  readonly keys: number | null;
  readonly restoreMs: number | null;
  readonly problems: readonly string[];
}

/** Describes a valid snapshot. */
export function describeVerification({ place, level, manifest, found }: Verification): string {
  if (found === undefined) return "";
  const { size, sha256, revision, keys, restoreMs } = found;
  const counted = keys === undefined ? "" : `, ${String(keys)} keys`;
  const restored =
    restoreMs === undefined ? "" : `, restored in ${(restoreMs / 1000).toFixed(1)} s`;
  return [
    `${printable(place)} is valid (verification level ${level}): ${String(size)} bytes, revision ${String(revision)}${counted}${restored}.`,
    `SHA-256 ${sha256}.`,
    manifest === "same" ? "It matches its manifest." : "It has no readable manifest.",
    "",
  ].join("\n");
}

export function verificationAsJson(verification: Verification): VerificationAsJson {
  const { place, level, manifest, problems, found } = verification;
  return {
    verdict: problems.length === 0 ? "proven" : "bad",
    place,
    level,
    manifest,
    size: found?.size ?? null,
    sha256: found?.sha256 ?? null,
    revision: found?.revision ?? null,
    keys: found?.keys ?? null,
    restoreMs: found?.restoreMs ?? null,
    problems,
  };
}

/** A failure has the same JSON shape as a result. */
export function verifyFailureAsJson({ message }: Failure): VerificationAsJson {
  return {
    verdict: "failed",
    place: null,
    level: null,
    manifest: null,
    size: null,
    sha256: null,
    revision: null,
    keys: null,
    restoreMs: null,
    problems: [message],
  };
}
