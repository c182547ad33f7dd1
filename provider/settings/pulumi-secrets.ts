import { rememberOutputSecret, rememberSecretValue } from "../errors/redact";
import { argumentsWith } from "../inputs/argument-traits";
import { isFields } from "../model/fields";
import type { NamedSecret } from "./secret-arguments";
import { isEncrypted, parseStructure, type StackFiles } from "./stack-files";

/** Fields whose values are our own keywords, or facts that the cluster itself reports. */
const publicFields: ReadonlySet<string> = new Set([
  ...argumentsWith(({ value }) => value === "public"),
  ...["officialExtensions", "apiVersion", "kind"],
  ...["proof", "barePods", "localData", "operator", "expect", "days", "start", "end", "timeZone"],
  // Their keys are recognized by their form. The rest are names and addresses.
  ...["talosconfig", "kubeconfig"],
]);

/**
 * Makes `redact` remove the values that Pulumi holds as secrets. Pulumi marks a whole object as secret if one field is,
 * so the values that the stack's files have in clear text are left out.
 */
export function rememberPulumiSecrets(
  secrets: readonly NamedSecret[],
  files: Pick<StackFiles, "own" | "inherited">,
): void {
  const written = Object.values({ ...files.inherited, ...files.own }).map(parseStructure);
  const clearText = new Set(stringsIn("", written).map(({ text }) => text));
  for (const { name, value } of secrets) {
    const parsed = parseStructure(value);
    const field = name.replace(/^.*:/, "");
    // Otherwise we cannot know which parts of the object made it secret.
    const isExact = typeof parsed !== "object" || hasEncryptedField(files.own[name]);
    for (const each of stringsIn(field, parsed)) {
      if (!clearText.has(each.text) && !publicFields.has(each.field)) remember(each, isExact);
    }
  }
}

interface FieldText {
  readonly field: string;
  readonly text: string;
  /** Its position, if it is an item of a list. */
  readonly index?: number;
}

function remember({ field, text, index }: FieldText, isExact: boolean): void {
  const lines = text.split("\n").map((line) => line.trim());
  // A script may have a secret anywhere in it.
  const words = text.split(/[\s"'`=:;,&|()]+/).filter((word) => !isOrdinary(word));
  for (const part of [text, ...lines, ...words]) rememberOutputSecret(part);
  // Only the command itself prints its arguments, and they are often the names of nodes and namespaces.
  if (field === "command" && index !== 0 && !isExact) return;
  if (!isExact && isOrdinary(text)) return;
  const longLines = lines.filter((line) => line.length >= 8 && !line.endsWith(":"));
  for (const part of [text.trim(), ...longLines, ...derivedForms(field, text.trim())])
    rememberSecretValue(part);
}

/** A word, a flag, a small number or a duration. */
function isOrdinary(text: string): boolean {
  return /^(?:.{0,3}|-{0,2}[A-Za-z][a-z]{0,10}|(?:\d+[smhdw])+)$/.test(text);
}

/** The forms in which we, a library or a server may repeat a value. */
function derivedForms(field: string, text: string): readonly string[] {
  const url = /^https?:/.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  const bytes = Buffer.from(text);
  return [
    JSON.stringify(text).slice(1, -1),
    encodeURIComponent(bytes.toString()),
    bytes.toString("base64").replace(/=+$/, ""),
    // Each hop has its own tag.
    field === "installerImage" ? text.replace(/(?::[\w.-]+)?(?:@.*)?$/, "") : "",
    text.replace(/^(?:\w+:\/\/|[.~]\/)|\/+$/g, ""),
    url === undefined ? "" : url.pathname.replace(/\/+$/, ""),
  ].filter((form) => form.length >= 8);
}

function stringsIn(field: string, value: unknown, index?: number): readonly FieldText[] {
  if (Array.isArray(value)) return value.flatMap((item, at) => stringsIn(field, item, at));
  if (isFields(value)) return Object.entries(value).flatMap(([key, part]) => stringsIn(key, part));
  const isText = typeof value === "string" || (typeof value === "number" && field === "command");
  return isText ? [{ field, text: String(value), ...(index !== undefined && { index }) }] : [];
}

function hasEncryptedField(written: unknown): boolean {
  return !isEncrypted(written) && stringsIn("", written).some(({ field }) => field === "secure");
}
