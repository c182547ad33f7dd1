import type { Given } from "../../cli/command-line/command";
import type { Terminal } from "../../cli/command-line/terminal";
import { anyVersions } from "../../cli/lease";
import type { Mistake } from "../../provider/inputs/mistake";
import { systemFiles } from "../../provider/system/files";
import { type StoreSetting, storesOf } from "../settings";

type StackStores =
  | { readonly kind: "stores"; readonly stores: readonly StoreSetting[] }
  | { readonly kind: "mistakes"; readonly mistakes: readonly Mistake[] };

/** The backup stores of the named or selected stack; undefined without a stack. Throws STACK_FILE_UNUSABLE. */
export async function readStackStores(
  given: Given,
  terminal: Terminal,
): Promise<StackStores | undefined> {
  // Loaded only here, because they take the schema of all arguments.
  const { findStack } = await import("../../cli/plan/find-stack.js");
  const { readRequestFrom } = await import("../../cli/plan/plan-request.js");
  const place = {
    ...terminal,
    files: systemFiles,
    settings: ["backup"],
    // No cluster is contacted.
    defaults: { ...anyVersions, ...(!given.texts.has("talosconfig") && { talosconfig: "none" }) },
  };
  const source = await findStack(given, place);
  if (source === undefined) return undefined;
  const read = await readRequestFrom(source, given, place);
  if (read.kind === "mistakes") return read;
  const { backupDirectory: directory, backupKeeping: keeping } = read.request;
  return { kind: "stores", stores: storesOf({ directory, keeping }) };
}
