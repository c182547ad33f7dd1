import type { ParsedArguments } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { anyVersions } from "../lease";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { systemFiles } from "../../provider/adapters/system/files";
import { type StoreSetting, storesOf } from "../../provider/backup/settings";

type StackStores =
  | { readonly kind: "stores"; readonly stores: readonly StoreSetting[] }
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
  return { kind: "stores", stores: storesOf({ directory, storage }) };
}
