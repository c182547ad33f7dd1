import { createHash } from "node:crypto";

const placeholder = "[redacted]";

/** Redacted first and in full, because a remembered secret may be only a prefix of one of these. */
const keys: readonly RegExp[] = [
  // A PEM block, complete or truncated.
  /-----BEGIN [A-Z0-9 ]+-----[\s\S]*?(?:-----END [A-Z0-9 ]+-----|$)/g,
  // Base64-encoded PEM, as in a talosconfig or kubeconfig. It starts with the encoding of five hyphens.
  /LS0tLS1[A-Za-z0-9+/=]+/g,
  /AGE-SECRET-KEY-[A-Z0-9-]+/gi,
  // A JWT.
  /\beyJ[\w-]{10,}\.[\w-]+\.[\w-]*/g,
];

/** Secrets recognized by their context. The first group is the context, which is kept. */
const secrets: readonly RegExp[] = [
  // Values of keys that hold secrets in the configuration of Talos and Kubernetes. A lookbehind would be quadratic.
  /(\b(?:key|crt|token|secret|password|client-key-data|client-certificate-data|bootstraptoken|aescbcEncryptionSecret|secretboxEncryptionSecret)["']?:\s*["']?)[A-Za-z0-9+/=._-]{16,}/gi,
  // URL credentials (a password may contain a slash) and signatures.
  /(:\/\/)[^\s/@:"'?#]{0,200}:(?!\d{1,5}(?:[/?#]|$))[^\s"']{1,500}(?=@)/g,
  /(:\/\/)[^\s/@"'?#]{1,500}(?=@)/g,
  /([?&](?:[\w-]{0,50}[-_])?(?:token|secret|sig|signature|password|credential|key)=)[^&\s"'#]+/gi,
  // JSON.parse quotes the input that it cannot parse.
  /(Unexpected .{1,40}?, )(?:\.\.\.)?"[\s\S]{0,100}?"(?:\.\.\.)?(?= is not valid JSON)/g,
];

/** Long enough to match one line of a key whose header was cut off. */
const longRun = /(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{64,}={0,2}(?![A-Za-z0-9+/])/g;

/** A SHA-256 digest, such as a schematic ID or an image digest, is not a secret. */
const digest = /(?<![0-9a-f])[0-9a-f]{64}(?![0-9a-f])/g;

const names =
  "(?:token|secret|passw(?:or)?d|passphrase|credentials?|signature|(?:api|access|private|client|secret|account)[-_]?key(?:-data)?|(?<![a-z])(?:pass|auth))";

/** Each pattern captures a secret in settings. Minimum lengths keep parts of ordinary words from being redacted. */
const secretPatterns: readonly RegExp[] = [
  // After a key in YAML, JSON or a URL, and after a flag.
  new RegExp(`${names}[\\\\"']*\\s*[:=]{1,2}\\s*[\\\\"']*([^\\s\\\\"'&,]{6,})`, "gi"),
  new RegExp(
    `(?<=^|\\\\n|[^\\w-])--?[\\w-]{0,50}${names}[\\s\\\\"',]+([^\\s\\\\"'&,-][^\\s\\\\"'&,]{5,})`,
    "gi",
  ),
  // A credential plugin's variable: `name: VAULT_TOKEN`, with its value on the next line (`\n` in JSON).
  new RegExp(`${names}[\\s\\\\n"',]{1,100}value[\\\\"']*:\\s*[\\\\"']*([^\\s\\\\"',]{6,})`, "gi"),
  /\bkey[\\"']*\s*:\s*[\\"']*([A-Za-z0-9+/=_-]{20,}(?:\.\w+)?)/gi,
  // An environment variable, and curl's `-u user:password`.
  /\b[A-Z0-9_]{1,50}(?:PASS|AUTH)[\\"']*[:=][\\"']*([^\s\\"',;]{6,})/g,
  /-u[\s\\"',]+[^\s\\"':]{1,100}:(?!\/\/)([^\s\\"']{6,})/g,
  /\b(?:bearer|basic)\s+(?!auth)([^\s\\"']{6,})/gi,
  // The password in a URL (not a port), or a token used as the whole userinfo.
  /:\/\/[^\s\\"'/:@]{0,200}:(?!\d{1,5}[/?#])([^\s\\"':@]{6,500})@/g,
  /:\/\/([^\s\\"'/:@]{6,500})@/g,
  // The last path segment of a webhook URL is its credential.
  /webhook[\\"']*\s*:\s*[\\"']*https?:\/\/[^\s\\"']{1,500}\/([^\s\\"'/]{6,})/gi,
];

/** An ordinary word (`POSTGRES_PASSWORD=postgres`), the first key below `auth:`, or the name of a file. */
const notSecret = /^(?:[a-z]{1,11}|[\w-]+:|[\w./~-]+\.(?:crt|json|key|pem|ya?ml))$/i;

/** Finds the secrets in settings text: YAML, JSON, or one nested in the other. */
export function findSecrets(settings: string): readonly string[] {
  return secretPatterns
    .flatMap((pattern) => Array.from(settings.matchAll(pattern), ([, secret = ""]) => secret))
    .filter((secret) => !notSecret.test(secret));
}

const known = new Set<string>();

/** Makes `redact` remove these secrets even where a library, server or command prints them without context. */
export function rememberSecrets(settings: string): void {
  for (const secret of findSecrets(settings)) known.add(secret);
}

/** The values that Pulumi holds as secrets. */
const secretValues = new Set<string>();
/** These, their parts, and those that are too common to redact anywhere but in the output of the user's commands. */
const outputSecrets = new Set<string>();

const versionOrBoolean = /^(?:v?\d+\.\d+(?:\.\d+)?(?:-(?:alpha|beta|rc)\.\d+)?|true|false)$/;

/** Makes `redact` remove a value that Pulumi holds as a secret, unless it would match ordinary text. */
export function rememberSecretValue(value: string): void {
  if (value.length >= 4 && !versionOrBoolean.test(value)) secretValues.add(value);
}

/** Makes `redactUserOutput` remove a value, however short. */
export function rememberOutputSecret(value: string): void {
  if (value.trim() !== "" && !versionOrBoolean.test(value)) outputSecrets.add(value);
}

/** A short value or a plain word is replaced only as a whole word: `prod` is not part of `prod-worker-1`. */
function replaceValues(text: string, values: ReadonlySet<string>): string {
  const found = [...values].filter((value) => text.includes(value));
  if (found.length === 0) return text;
  const patterns = found
    .sort((left, right) => right.length - left.length)
    .map((value) => {
      const escaped = RegExp.escape(value);
      return /^(?:.{1,7}|[a-z]{1,11})$/.test(value) ? `(?<![\\w-])${escaped}(?![\\w-])` : escaped;
    });
  return text.replace(new RegExp(patterns.join("|"), "g"), placeholder);
}

/** Whether a command was given a value that Pulumi holds as a secret. */
export function hasSecretArgument(command: readonly string[]): boolean {
  return command.some(
    (argument) => outputSecrets.has(argument) || replaceValues(argument, secretValues) !== argument,
  );
}

/** `redact` for the output of a hook or a health check. */
export function redactUserOutput(text: string): string {
  return redact(replaceValues(text, outputSecrets));
}

/** Fields that identify a thing or hold a keyword. Redacting one would make stored data unreadable. */
const identifyingFields = /^(?:name|node|role|of|does|state|kind|status|moment|outcome|proof)$/;

/** A copy of JSON data without the values that Pulumi holds as secrets. */
export function withoutSecretValues<Data>(data: Data): Data {
  if (secretValues.size === 0 || data === undefined) return data;
  const json = JSON.stringify(data, (field, value: unknown) =>
    typeof value === "string" && !identifyingFields.test(field)
      ? replaceValues(value, secretValues)
      : value,
  );
  return JSON.parse(json) as Data;
}

/** The end of an image reference that says what it installs: the installer's name and schematic, the tag and the digest. */
const imageContents = /(\/[\w-]+\/[0-9a-f]{64})?(:[\w.-]+)?(@sha256:[0-9a-f]+)?$/;

/** The image with a digest in place of its repository. Its version and schematic can still be read. */
export function maskImage(image: string): string {
  const [, path = "/image", tag = "", pin = ""] = imageContents.exec(image) ?? [];
  const id = createHash("sha256")
    .update(image.replace(imageContents, ""))
    .digest("hex")
    .slice(0, 12);
  return `redacted-${id}.invalid${path}${tag}${pin}`;
}

/** An image as it may be stored in the cluster or the state: masked if Pulumi holds it, or its factory, as a secret. */
export function storableImage(image: string): string {
  return replaceValues(image, secretValues) === image ? image : maskImage(image);
}

/** Replaces remembered secrets, and anything that looks like a key, certificate or token, with `[redacted]`. */
export function redact(text: string): string {
  const withoutKeys = keys.reduce((clean, key) => clean.replace(key, placeholder), text);
  const withoutValues = replaceValues(withoutKeys, secretValues);
  const withoutKnown = [...known]
    .filter((secret) => withoutValues.includes(secret))
    // Longest first: one secret may contain another.
    .sort((left, right) => right.length - left.length)
    .reduce((clean, secret) => clean.replaceAll(secret, placeholder), withoutValues);
  return secrets.reduce((clean, secret) => clean.replace(secret, `$1${placeholder}`), withoutKnown);
}

/** Parses JSON and redacts each string separately, since redacting a truncated key removes everything after it. */
export function redactJson(json: string): unknown {
  return JSON.parse(json, (_name, value: unknown) =>
    typeof value === "string" ? redact(value) : value,
  );
}

/** `redact` for command output, which may contain fragments of a key. A long path may be redacted too. */
export function redactOutput(text: string): string {
  return redact(text).replace(longRun, (run) =>
    run.replace(digest, "").length < 64 ? run : placeholder,
  );
}
