import { UpgradeError } from "../../provider/errors/upgrade-error";
import { resolvePath } from "../../provider/model/home-directory";
import type {
  Command,
  CommandResult,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { talosFlags } from "../lease";
import { identityFlags } from "./identities";
import { outputFlag, validateOutput } from "./output-file";
import {
  type BackupLocation,
  type BucketAccess,
  bucketAccess,
  bucketFlags,
  readLocation,
  textOf,
} from "./restore/location";
import { readBucketStores } from "./stack-stores";

/** What is printed is first held in memory. */
const maxPrintedMiB = 64;

export const readBackupCommand: Command = {
  name: "read-backup",
  summary: "print one file of a backup, decrypted, with all its secrets",
  positional: {
    name: "file",
    description: "file of a backup: a path, s3://bucket/key, or https://…",
  },
  flags: {
    ...talosFlags,
    ...identityFlags,
    ...bucketFlags,
    raw: { kind: "switch", description: "do not decrypt it" },
    output: outputFlag,
  },
  examples: [
    ["read-backup s3://backups/demo.manifest.json", "show a manifest"],
    [
      "read-backup s3://backups/demo.snapshot.age --raw --output demo.snapshot.age",
      "download an encrypted snapshot",
    ],
  ],
  exitCodes: "0 if the whole file was read, 1 if not.",
  prepare,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const located = readLocation(given.positional, terminal.directory, "the file");
  if (located.kind === "invalid") return located;
  const validationErrors = validateOutput(given, terminal.directory);
  if (validationErrors.length > 0) return { kind: "invalid", validationErrors };
  const { location } = located;
  const read = await readBucketStores(location, given, terminal);
  if (read?.kind === "invalid") return read;
  // Imported lazily to keep startup fast.
  const { bucketOfStack } = await import("./restore/recovery.js");
  const bucket = bucketOfStack(location, bucketAccess(given), read?.stores ?? []);
  return { kind: "ready", run: () => execute(given, terminal, { location, bucket }) };
}

async function execute(
  given: ParsedArguments,
  terminal: Terminal,
  { location, bucket }: { readonly location: BackupLocation; readonly bucket: BucketAccess },
): Promise<CommandResult> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { readBackupFile } = await import("./restore/read-file.js");
  const { keySourcesOf } = await import("./key-sources.js");
  const { files } = dependencies;
  const keys = await keySourcesOf(given, terminal, dependencies);
  const isRaw = given.switches.has("raw");
  const content = readBackupFile(dependencies, { location, bucket, keys, isRaw });
  const output = given.texts.get("output");
  if (output === undefined)
    return { exitCode: 0, stdout: "", stderr: "", bytes: await readWhole(content, location) };
  await files.writeStream(resolvePath(terminal.directory, output), content, 0o600);
  return { exitCode: 0, stdout: "", stderr: "" };
}

/** A pipe must get all or nothing: talosctl could apply the first half of a machine configuration. */
async function readWhole(
  content: AsyncIterable<Uint8Array>,
  location: BackupLocation,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of content) {
    size += chunk.length;
    if (size > maxPrintedMiB * 1024 ** 2) {
      const reason = `it exceeds the limit of ${maxPrintedMiB} MiB for printing; pass --output <file>`;
      throw new UpgradeError("BACKUP_UNREADABLE", { values: { place: textOf(location), reason } });
    }
    // A store may reuse the memory of its chunks.
    chunks.push(Buffer.from(chunk));
  }
  return Buffer.concat(chunks);
}
