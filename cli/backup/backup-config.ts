import { dirname } from "node:path";
import type { Request } from "../../provider/model/request";
import type { ValidationError } from "../../provider/inputs/validation-error";
import type { Files } from "../../provider/ports";
import { readInCluster } from "../../provider/lifecycle/connect/read-access";
import { readUserDirectories } from "../../provider/adapters/system/environment";
import { takingNoBackup } from "../../provider/inputs/backup-directory";
import { parseRequest } from "../../provider/inputs/parse-request";
import { anyVersions } from "../lease";
import { rememberSecrets } from "../../provider/errors/redact";
import { fromYaml, maxFileLength, yamlValue } from "../../provider/model/parse-yaml";
import { resolvePath } from "../../provider/model/home-directory";
import { invisibleInYamlSyntax } from "../../provider/model/invisible-characters";

type ReadConfig =
  | {
      readonly kind: "request";
      readonly request: Request;
      /** Undefined if the file does not set it. */
      readonly clusterName: string | undefined;
    }
  /** Errors are keyed by property path in the file. */
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

interface ConfigEnvironment {
  /** Base directory of relative paths. */
  readonly directory: string;
  readonly files: Pick<Files, "readText">;
  readonly variables: Readonly<Record<string, string | undefined>>;
}

/** Settings that exist only in this file. */
const fileSettings = ["inCluster", "clusterName"];

/** Resource arguments that the file also accepts. */
const resourceSettings = [
  "talosconfigPath",
  "context",
  "kubeconfigPath",
  "backup",
  "timeouts",
  "lease",
];

/**
 * Reads the settings of a scheduled backup. Relative paths are resolved against the file's directory. Throws
 * KUBECONFIG_UNREADABLE if `inCluster` is set outside a cluster.
 */
export async function readBackupConfig(
  path: string,
  { directory, files, variables }: ConfigEnvironment,
): Promise<ReadConfig> {
  const absolutePath = resolvePath(directory, path);
  const values = await readValues(absolutePath, files);
  if (typeof values === "string") {
    return {
      kind: "invalid",
      validationErrors: [{ property: "--config", reason: `${path}: ${values}` }],
    };
  }
  const unknown = Object.keys(values)
    .filter((name) => ![...fileSettings, ...resourceSettings].includes(name))
    .map((property) => ({ property, reason: "is not a known setting" }));
  const access = accessErrors(values);
  const clusterName = values["clusterName"];
  const nameErrors = isName(clusterName) ? [] : [nameError];
  const isInCluster = values["inCluster"] === true && access.length === 0;
  const kubeconfig = isInCluster ? { kubeconfig: await readInCluster({ files, variables }) } : {};
  const given = Object.fromEntries(
    resourceSettings
      .filter((name) => values[name] !== undefined)
      .map((name) => [name, resolveIfPath(name, values[name], dirname(absolutePath))]),
  );
  const userDirectories = readUserDirectories();
  const parsed = parseRequest(
    { ...anyVersions, ...given, ...kubeconfig },
    takingNoBackup({ programDirectory: dirname(absolutePath), userDirectories }),
  );
  const requestErrors = parsed.kind === "invalid" ? parsed.validationErrors : [];
  const validationErrors = [...unknown, ...access, ...nameErrors, ...requestErrors].map(
    inFile(path),
  );
  if (parsed.kind === "request" && isName(clusterName) && validationErrors.length === 0)
    return { ...parsed, clusterName };
  return { kind: "invalid", validationErrors };
}

const nameError = { property: "clusterName", reason: "must be a string of 1 to 100 characters" };

/** The name is optional. */
function isName(value: unknown): value is string | undefined {
  return value === undefined || (typeof value === "string" && /^.{1,100}$/s.test(value));
}

/** Resolves relative paths. `parseRequest` reports values that are not paths. */
function resolveIfPath(name: string, value: unknown, directory: string): unknown {
  return name.endsWith("Path") && typeof value === "string" && value !== ""
    ? resolvePath(directory, value)
    : value;
}

/** Returns the settings, or a string that describes why they cannot be read. */
async function readValues(
  path: string,
  files: Pick<Files, "readText">,
): Promise<Readonly<Record<string, unknown>> | string> {
  const text = await files.readText(path).catch((error: unknown) => error as Error);
  if (text === undefined) return "the file does not exist";
  if (typeof text !== "string") return text.message;
  rememberSecrets(text);
  const read = fromYaml(text, maxFileLength, yamlValue);
  if (read.kind === "problem") return `it ${read.problem}`;
  const invisible = invisibleInYamlSyntax(text);
  if (invisible !== undefined) return invisible;
  const { value } = read;
  return typeof value === "object" && value !== null && !Array.isArray(value)
    ? (value as Readonly<Record<string, unknown>>)
    : "it contains no settings";
}

/** Talos issues a kubeconfig only to the os:admin role, so the file must set `inCluster` or `kubeconfigPath`. */
function accessErrors({
  inCluster,
  kubeconfigPath,
}: Readonly<Record<string, unknown>>): readonly ValidationError[] {
  if (inCluster !== undefined && typeof inCluster !== "boolean") {
    return [{ property: "inCluster", reason: "must be true or false" }];
  }
  if (inCluster === true && kubeconfigPath !== undefined) {
    return [{ property: "kubeconfigPath", reason: "cannot be set when inCluster is true" }];
  }
  if (inCluster !== true && kubeconfigPath === undefined) {
    const reason = "must be true unless kubeconfigPath is set";
    return [{ property: "inCluster", reason }];
  }
  return [];
}

function inFile(path: string): (invalid: ValidationError) => ValidationError {
  return ({ property, reason }) => ({ property: `${path}: ${property}`, reason });
}
