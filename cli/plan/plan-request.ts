import { join } from "node:path";
import { readUserDirectories } from "../../provider/adapters/system/environment";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { parseRequest } from "../../provider/inputs/parse-request";
import { systemClock } from "../../provider/adapters/system/clock";
import { readClusterFiles } from "../../provider/lifecycle/connect/cluster-files";
import { applyProfile } from "../../provider/lifecycle/connect/profile-file";
import type { Request } from "../../provider/model/request";
import type { ParsedArguments } from "../command-line/command";
import {
  type EffectiveArguments,
  readEffectiveArguments,
  type ReadOptions,
} from "./effective-arguments";
import { findStack, type StackSource } from "./find-stack";
import { flagArguments, flagOf } from "./flag-arguments";
import { accessSettings, type Arguments, nearestProjectFile } from "./stack-file";
import { storedUidOf } from "./stored-cluster";
import { storedRebootOf } from "./stored-reboot";
import { forOneCommand } from "../../provider/model/allow";

/** What a command works on. */
export interface CommandRequest {
  readonly request: Request;
  /** Undefined without a stack. */
  readonly stack?: EffectiveArguments | undefined;
}

interface ValidRequest extends CommandRequest {
  readonly kind: "request";
  /** The raw arguments of the request. */
  readonly given: Arguments;
}

export type ReadRequest =
  | ValidRequest
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/**
 * Builds the request from the flags and the stack's arguments; flags take precedence. Returns all validation errors,
 * each under the name of its flag or setting. Throws STACK_FILE_UNUSABLE.
 */
export async function readRequest(
  given: ParsedArguments,
  options: ReadOptions,
): Promise<ReadRequest> {
  return readRequestFrom(await findStack(given, options), given, options);
}

/** `readRequest` for a stack that was already looked up; `source` is undefined if there is none. */
export async function readRequestFrom(
  source: StackSource | undefined,
  given: ParsedArguments,
  options: ReadOptions,
): Promise<ReadRequest> {
  const stack = source && (await readEffectiveArguments({ source, given, options }));
  const flags = flagArguments(given, options.directory);
  // The shell's talosconfig may belong to any cluster, so it never stands in for that of a stack.
  const isOpen =
    options.isSetUp === true || (source?.isSelected === true && stack?.isUnrelated === true);
  const isDefaultAllowed = stack === undefined || (isOpen && !namesCluster(stack));
  const hasAccess = (options.defaults?.["talosconfig"] ?? flags["talosconfigPath"]) !== undefined;
  const fallback = isDefaultAllowed && !hasAccess ? await defaultTalosconfig(options) : {};
  const raw = await applyProfile(
    { ...options.defaults, ...fallback, ...stack?.given, ...flags },
    options.files,
  );
  const unreadable = stack?.validationErrors ?? [];
  // The backup directory is not checked, because this command takes no backup.
  const parsed = parseRequest(raw, {
    environment: {},
    programDirectory: stack?.programDirectory ?? options.directory,
    userDirectories: readUserDirectories(),
    temporaryDirectories: [],
    stack: options.target?.stack,
  });
  const parseErrors = parsed.kind === "invalid" ? parsed.validationErrors : [];
  const validationErrors = [
    ...unreadable.map((invalid) => inFile(invalid, stack)),
    ...parseErrors
      .filter(({ property }) => !isAlreadyReported(property, unreadable))
      .map((invalid) => withSource(invalid, { raw, flags, stack })),
  ];
  if (parsed.kind !== "request" || validationErrors.length > 0)
    return { kind: "invalid", validationErrors };
  await noteDefaultTalosconfig(fallback, options);
  await enterCluster(parsed.request, options);
  const storedClusterUid = storedUidOf(source, given);
  const request = {
    ...forOneCommand(parsed.request, given.lists.get("allow") ?? []),
    ...(storedClusterUid && { storedClusterUid }),
  };
  const { rebootRequest: value } = request;
  if (value === undefined) return { ...parsed, request, given: raw, stack };
  const storedReboot = storedRebootOf(source?.clusters, value, options);
  return { ...parsed, request: { ...request, storedReboot }, given: raw, stack };
}

/** Points the commands of talosctl and kubectl in advice at the request's cluster. */
async function enterCluster(request: Request, { files, target }: ReadOptions): Promise<void> {
  if (target === undefined) return;
  const clusterFiles = await readClusterFiles(request, { files, clock: systemClock });
  if (clusterFiles !== undefined) target.stack = { ...target.stack, clusterFiles };
}

function namesCluster({ given, validationErrors }: EffectiveArguments): boolean {
  const names = [...Object.keys(given), ...validationErrors.map(({ property }) => property)];
  return names.some((name) => accessSettings.includes(name));
}

/** Inside a project, users expect the cluster of their stack. */
async function noteDefaultTalosconfig(
  { talosconfigPath }: Arguments,
  options: ReadOptions,
): Promise<void> {
  if (typeof talosconfigPath !== "string") return;
  const project = await nearestProjectFile(options.directory, options.files).catch(() => undefined);
  if (project === undefined) return;
  options.progress?.line(
    `Using the talosconfig ${talosconfigPath}, not that of a stack. To choose the cluster, pass --stack or --talosconfig.`,
  );
}

/** The default talosconfig of talosctl (Talos, pkg/machinery/client/config/path.go). */
async function defaultTalosconfig({ variables = {}, files }: ReadOptions): Promise<Arguments> {
  const { HOME, USERPROFILE } = variables;
  const named = variables["TALOSCONFIG"];
  // If this file is missing, talosctl falls back to the next one, which may be another cluster's. We do not.
  if (named) return { talosconfigPath: named };
  const home = HOME || USERPROFILE;
  const candidates = [
    ...(home ? [join(home, ".talos/config")] : []),
    "/var/run/secrets/talos.dev/config",
  ];
  for (const talosconfigPath of candidates) {
    const text = await files.readText(talosconfigPath).catch(() => undefined);
    if (text !== undefined) return { talosconfigPath };
  }
  return {};
}

/** An unreadable argument is also missing, but must be reported only once. */
function isAlreadyReported(property: string, unreadable: readonly ValidationError[]): boolean {
  return unreadable.some((reported) => {
    return (
      reported.property === property ||
      (property === "talosconfig" && accessSettings.includes(reported.property))
    );
  });
}

/** Attributes the error to the flag or setting that the user wrote. */
function withSource(
  invalid: ValidationError,
  { raw, flags, stack }: { raw: object; flags: object; stack: EffectiveArguments | undefined },
): ValidationError {
  const argument = /^[^.[]*/.exec(invalid.property)?.[0] ?? "";
  // A key with a dot, such as `after.stacks`, is one name.
  if (!(argument in raw || invalid.property in raw)) return missing(argument, invalid, stack);
  if (!(argument in flags)) return inFile(invalid, stack);
  return { ...invalid, property: flagOf(argument) ?? invalid.property };
}

function inFile(
  { property, reason }: ValidationError,
  stack: EffectiveArguments | undefined,
): ValidationError {
  if (stack === undefined) return { property, reason };
  return { property: `${stack.name}: ${property}`, reason, isStackSetting: true };
}

/** A missing argument can be passed as a flag or set in the stack. */
function missing(
  argument: string,
  { reason }: ValidationError,
  stack: EffectiveArguments | undefined,
): ValidationError {
  const needed = neededFlags[argument];
  if (needed === undefined) return inFile({ property: argument, reason }, stack);
  const prefixed = stack && withOtherPrefix(argument, stack);
  if (prefixed !== undefined) return inFile(prefixed, stack);
  const elsewhere =
    stack === undefined ? "or --stack with a stack that sets it" : `or set it in ${stack.name}`;
  return {
    property: needed.flag,
    reason: `is required${needed.when}: pass ${needed.usage}, ${elsewhere}`,
  };
}

function withOtherPrefix(
  argument: string,
  { namespace, keys }: EffectiveArguments,
): ValidationError | undefined {
  const names = argument === "talosconfig" ? accessSettings : [argument];
  const property = keys.find(
    (key) => !key.startsWith(`${namespace}:`) && names.includes(key.replace(/^.*:/, "")),
  );
  const reason = `is not read, because settings are read with the prefix "${namespace}:". Give all of the cluster's settings the same prefix: none, unless the program sets a namespace`;
  return property === undefined ? undefined : { property, reason };
}

const neededFlags: Readonly<Record<string, { flag: string; when: string; usage: string }>> = {
  talosconfig: { flag: "--talosconfig", when: "", usage: "--talosconfig <file>" },
  talosVersion: {
    flag: "--talos",
    when: " unless --upgrade-type is k8s",
    usage: "--talos <version>",
  },
  kubernetesVersion: {
    flag: "--kubernetes",
    when: " unless --upgrade-type is os",
    usage: "--kubernetes <version>",
  },
};
