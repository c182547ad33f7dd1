import { isFields } from "../../model/fields";
import { replaceInvisible } from "../../model/invisible-characters";
import { fromYaml, maxFileLength, yamlValue } from "../../model/parse-yaml";
import { decodeText } from "../../adapters/system/files";

/**
 * Returns the YAML of a talosconfig or kubeconfig that may be base64-encoded, as CI secrets often are, or pasted with
 * no-break spaces. The result is secret. Throws if the encoded text is not UTF-8.
 */
export function decodeCredential(text: string): string {
  const clean = replaceInvisible(text);
  // A YAML mapping has a colon, so it is never mistaken for base64.
  if (!/^[\w+/=\s-]+$/.test(clean)) return clean;
  const bytes = Buffer.from(clean, "base64");
  // Without the zeros, the key is also found in UTF-16.
  const isCredential = bytes.toString("latin1").replaceAll("\0", "").includes("contexts");
  return isCredential ? replaceInvisible(decodeText(bytes)) : clean;
}

/** Files that are easily confused. */
type CredentialKind = "talosconfig" | "kubeconfig" | "machine configuration" | "secrets bundle";

/** Undefined for any other text. */
export function credentialKind(text: string): CredentialKind | undefined {
  // A machine configuration may have several documents.
  if (/^machine:/m.test(text)) return "machine configuration";
  const read = fromYaml(text, maxFileLength, yamlValue);
  if (read.kind === "problem" || !isFields(read.value)) return undefined;
  const { contexts, clusters, certs, secrets } = read.value;
  if (Array.isArray(clusters)) return "kubeconfig";
  if (isFields(contexts)) return "talosconfig";
  return isFields(certs) && isFields(secrets) ? "secrets bundle" : undefined;
}
