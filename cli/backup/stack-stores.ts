import type { ParsedArguments } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { anyVersions } from "../lease";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { systemFiles } from "../../provider/adapters/system/files";
import { type StoreSetting, storesOf } from "../../provider/model/backup-settings";
import type { Request } from "../../provider/model/request";
import type { StackSource } from "../plan/find-stack";
import type { BackupLocation } from "./restore/location";

type StackStores =
  | {
      readonly kind: "stores";
      readonly stores: readonly StoreSetting[];
      readonly request: Request;
      readonly source: StackSource;
    }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/** Returns the backup stores of the given or selected stack, or undefined without one. Throws STACK_FILE_UNUSABLE. */
export async function readStackStores(
  given: ParsedArguments,
  terminal: Terminal,
): Promise<StackStores | undefined> {
  // Imported lazily, because they load the schema of all arguments.
  const { findStack } = await import("../plan/find-stack.js");
  const { readRequestFrom } = await import("../plan/plan-request.js");
  const lookup = {
    ...terminal,
    files: systemFiles,
    settings: ["backup"],
    // No cluster is contacted.
    defaults: { ...anyVersions, ...(!given.texts.has("talosconfig") && { talosconfig: "none" }) },
  };
  const source = await findStack(given, lookup);
  if (source === undefined) return undefined;
  const read = await readRequestFrom(source, given, lookup);
  if (read.kind === "invalid") return read;
  const { backupDirectory: directory, backupStorage: storage } = read.request;
  return {
    kind: "stores",
    stores: storesOf({ directory, storage }),
    request: read.request,
    source,
  };
}

/** The stack only supplies a bucket's endpoint and region, so a selected stack that cannot be read is skipped. */
export async function readBucketStores(
  { kind }: BackupLocation,
  given: ParsedArguments,
  terminal: Terminal,
): ReturnType<typeof readStackStores> {
  const { texts } = given;
  if (texts.has("stack") || texts.has("stack-file")) return readStackStores(given, terminal);
  if (kind !== "s3" || texts.has("endpoint")) return undefined;
  const read = await readStackStores(given, terminal).catch(
    () => ({ kind: "unreadable" }) as const,
  );
  if (read === undefined || read.kind === "stores") return read;
  terminal.progress.line("The selected stack cannot be read, so its bucket settings are not used.");
  return undefined;
}
