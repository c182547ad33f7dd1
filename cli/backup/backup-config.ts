import { dirname } from "node:path";
import type { Request } from "../../provider/model/request";
import type { ValidationError } from "../../provider/inputs/validation-error";
import type { Files } from "../../provider/ports";
import { readInCluster } from "../../provider/lifecycle/connect/read-access";
import { parseRequest } from "../../provider/inputs/parse-request";
import { anyVersions } from "../lease";
import { rememberSecrets } from "../../provider/errors/redact";
import { fromYaml, longestFile, yamlValue } from "../../provider/model/parse-yaml";
import { resolvePath } from "../../provider/model/home-directory";
import { invisibleInYamlSyntax } from "../../provider/model/invisible-characters";

type ReadConfig =
  | {
      readonly kind: "request";
      readonly request: Request;
      /** Undefined if the file does not name it. */
      readonly clusterName: string | undefined;
    }
  /** By property path in the file. */
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

interface ConfigEnvironment {
  /** Where relative paths start. */
  readonly directory: string;
  readonly files: Pick<Files, "readText">;
  readonly variables: Readonly<Record<string, string | undefined>>;
}

/** Settings that only this file has. */
const own = ["inCluster", "clusterName"];

/** Arguments of the resource that the file may also have. */
const known = ["talosconfigPath", "context", "kubeconfigPath", "backup", "timeouts", "lease"];

/**
 * Reads the settings of an unattended backup. Relative paths start at the file's folder. Throws KUBECONFIG_UNREADABLE
 * for `inCluster` outside of a cluster.
 */
export async function readBackupConfig(
  path: string,
  { directory, files, variables }: ConfigEnvironment,
): Promise<ReadConfig> {
  const whole = resolvePath(directory, path);
  const values = await readValues(whole, files);
  if (typeof values === "string") {
    return {
      kind: "invalid",
      validationErrors: [{ property: "--config", reason: `${path}: ${values}` }],
    };
  }
  const unknown = Object.keys(values)
    .filter((name) => ![...own, ...known].includes(name))
    .map((property) => ({ property, reason: "is not a setting of this file" }));
  const access = accessErrors(values);
  const clusterName = values["clusterName"];
  const naming = isName(clusterName) ? [] : [nameError];
  const isInCluster = values["inCluster"] === true && access.length === 0;
  const kubeconfig = isInCluster ? { kubeconfig: await readInCluster({ files, variables }) } : {};
  const given = Object.fromEntries(
    known
      .filter((name) => values[name] !== undefined)
      .map((name) => [name, fromFolder(name, values[name], dirname(whole))]),
  );
  const parsed = parseRequest(
    { ...anyVersions, ...given, ...kubeconfig },
    { environment: {}, programDirectory: dirname(whole), temporaryDirectories: [] },
  );
  const wrong = parsed.kind === "invalid" ? parsed.validationErrors : [];
  const validationErrors = [...unknown, ...access, ...naming, ...wrong].map(inFile(path));
  if (parsed.kind === "request" && isName(clusterName) && validationErrors.length === 0)
    return { ...parsed, clusterName };
  return { kind: "invalid", validationErrors };
}

const nameError = { property: "clusterName", reason: "must be text of 1 to 100 characters" };

/** The name is optional. */
function isName(value: unknown): value is string | undefined {
  return value === undefined || (typeof value === "string" && /^.{1,100}$/s.test(value));
}

/** Resolves relative paths. Values that are no path are reported by `parseRequest`. */
function fromFolder(name: string, value: unknown, folder: string): unknown {
  return name.endsWith("Path") && typeof value === "string" && value !== ""
    ? resolvePath(folder, value)
    : value;
}

/** Returns a text if there are none: it says why. */
async function readValues(
  path: string,
  files: Pick<Files, "readText">,
): Promise<Readonly<Record<string, unknown>> | string> {
  const text = await files.readText(path).catch((error: unknown) => error as Error);
  if (text === undefined) return "there is no such file";
  if (typeof text !== "string") return text.message;
  rememberSecrets(text);
  const read = fromYaml(text, longestFile, yamlValue);
  if (read.kind === "problem") return `it ${read.problem}`;
  const invisible = invisibleInYamlSyntax(text);
  if (invisible !== undefined) return invisible;
  const { value } = read;
  return typeof value === "object" && value !== null && !Array.isArray(value)
    ? (value as Readonly<Record<string, unknown>>)
    : "it holds no settings";
}

/** Talos gives a kubeconfig only to the role os:admin, so the file must name one of two other ways. */
function accessErrors({
  inCluster,
  kubeconfigPath,
}: Readonly<Record<string, unknown>>): readonly ValidationError[] {
  if (inCluster !== undefined && typeof inCluster !== "boolean") {
    return [{ property: "inCluster", reason: "must be true or false" }];
  }
  if (inCluster === true && kubeconfigPath !== undefined) {
    return [{ property: "kubeconfigPath", reason: "is not needed where inCluster is true" }];
  }
  if (inCluster !== true && kubeconfigPath === undefined) {
    const reason = "must be true, or kubeconfigPath must name a kubeconfig";
    return [{ property: "inCluster", reason }];
  }
  return [];
}

function inFile(path: string): (invalid: ValidationError) => ValidationError {
  return ({ property, reason }) => ({ property: `${path}: ${property}`, reason });
}
