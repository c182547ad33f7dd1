import { storeSecretCommand } from "../errors/commands";
import { msg } from "../errors/message";
import { isFields, textIn } from "../model/fields";
import { isDeeperThan } from "../model/parse-yaml";
import type { Request } from "../model/request";
import { afterOf } from "./after";
import { argumentNames, argumentsSchema, coerceArguments } from "./arguments-schema";
import { schemaErrors } from "./schema-errors";
import {
  backupDirectory,
  previousBackupDirectory,
  validateBackup,
  type InputContext,
} from "./backup-directory";
import { backupStorageOf } from "./backup-arguments";
import { buildRequest } from "./build-request";
import { withCredentialSources } from "./credential-sources";
import { type ValidationError, withInvisibleCharacter } from "./validation-error";
import { containsUnknown, type Known, knownPart, mayBeUnknown } from "./unknown-values";
import { versionErrors } from "./requested-versions";
import { overrideErrors } from "./override-errors";
import { parseRebootRequest } from "../model/reboot-request";

type ParsedInputs =
  | { readonly kind: "request"; readonly request: Request }
  /** All validation errors, in argument order. */
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] }
  /** A preview in which some argument is not known yet. The known ones are valid. */
  | { readonly kind: "unknown" };

/**
 * Parses the raw inputs of the resource. Ignores names that begin with `__`, which belong to the engine, and `plan`,
 * which we compute. A version that the upgrade type does not need is accepted and ignored. Never throws.
 */
export function parseRequest(
  raw: Readonly<Record<string, unknown>>,
  context: InputContext,
): ParsedInputs {
  const given = coerceArguments(
    Object.fromEntries(Object.entries(raw).filter(([name]) => isArgument(name))),
  );
  const tooDeep = Object.keys(given).filter((name) => isDeeperThan(maxDepth, given[name]));
  if (tooDeep.length > 0) {
    const reason = `is nested in more than ${maxDepth} levels`;
    return { kind: "invalid", validationErrors: tooDeep.map((property) => ({ property, reason })) };
  }
  const known = knownPart(given) as Known;
  const isUnknown = (name: string): boolean => containsUnknown(given[name]);
  const parsed = argumentsSchema.safeParse(known);
  const validationErrors = [
    ...(parsed.success ? [] : schemaErrors(parsed.error.issues)).filter(
      ({ property }) => !mayBeUnknown(given, property),
    ),
    ...findConflicts(known, isUnknown),
    ...versionErrors(known, isUnknown, context.stack),
    ...overrideErrors(given["overrides"]),
    ...backupErrors(known, { isUnknown: isUnknown("backup"), context }),
  ];
  if (validationErrors.length > 0)
    return {
      kind: "invalid",
      validationErrors: sortErrors(validationErrors).map((invalid) =>
        withInvisibleCharacter(invalid, known),
      ),
    };
  if (!parsed.success || Object.keys(given).some(isUnknown)) return { kind: "unknown" };
  const { data } = parsed;
  const { __unreadSettings: unread, __misplacedSettings: misplaced } = raw;
  const storedReboot = parseRebootRequest(raw["__reboot"]);
  const request: Request = {
    ...buildRequest(data),
    ...(data.after && { after: afterOf(data.after) }),
    programDirectory: context.programDirectory,
    backupDirectory: backupDirectory(data.backup?.directory, context),
    ...(data.backup?.directory === undefined && {
      previousBackupDirectory: previousBackupDirectory(context),
    }),
    backupStorage: backupStorageOf(data.backup, context),
    ...(Array.isArray(unread) && { unreadSettings: unread.map(String) }),
    ...(Array.isArray(misplaced) && { misplacedSettings: misplaced.map(String) }),
    ...(storedReboot && { storedReboot }),
    urn: textIn(raw["__urn"]),
  };
  return { kind: "request", request: withCredentialSources(request, raw["__credentialSources"]) };
}

/** The most deeply nested argument is a schematic, with at most 32 levels. */
const maxDepth = 40;

function isArgument(name: string): boolean {
  return !name.startsWith("__") && name !== "plan";
}

function backupErrors(
  known: Known,
  backup: { readonly isUnknown: boolean; readonly context: InputContext },
): readonly ValidationError[] {
  const group = known["backup"] ?? {};
  if (backup.isUnknown || !isFields(group)) return [];
  return validateBackup(group, backup.context);
}

function sortErrors(validationErrors: readonly ValidationError[]): ValidationError[] {
  const names = argumentNames[""] ?? [];
  const position = ({ property }: ValidationError): number => {
    const index = names.indexOf(/^[^.[]*/.exec(property)?.[0] ?? "");
    return index === -1 ? names.length : index;
  };
  return validationErrors.toSorted((left, right) => position(left) - position(right));
}

/**
 * Finds mutually exclusive arguments and missing credentials. `isUnknown`: the argument is set but has no value yet.
 */
function findConflicts(known: Known, isUnknown: (name: string) => boolean): ValidationError[] {
  const isGiven = (name: string): boolean => known[name] !== undefined || isUnknown(name);
  const validationErrors: ValidationError[] = [];
  if (!isGiven("talosconfig") && !isGiven("talosconfigPath")) {
    validationErrors.push({
      property: "talosconfig",
      reason: msg`is required: give its content as talosconfig: ${storeSecretCommand("talosconfig", "talosconfig")}. Or write talosconfigPath: "…" with the path of the file`,
    });
  }
  for (const name of ["profileSchematic", "profileCommit"]) {
    if (known[name] !== undefined && !isGiven("profile"))
      validationErrors.push({ property: name, reason: "needs profile: the path of the file" });
  }
  for (const [first, second, advice] of exclusions) {
    if (!isGiven(first) || !isGiven(second)) continue;
    validationErrors.push({ property: first, reason: `cannot be used with ${second}: ${advice}` });
  }
  return validationErrors;
}

const exclusions = [
  ["talosconfig", "talosconfigPath", "keep one of them"],
  ["clientConfiguration", "talosconfig", "keep one of them"],
  ["endpoints", "talosconfig", "a talosconfig has its own; omit them"],
  ["endpoints", "talosconfigPath", "a talosconfig has its own; omit them"],
  ["kubeconfig", "kubeconfigPath", "keep one of them"],
  ["nodeSelector", "nodes", "select the nodes by labels or by names; keep one of them"],
  ["schematic", "schematicId", "the customization determines the id; keep one of them"],
  ["installerImage", "schematic", "an image already includes its schematic; keep one of them"],
  ["installerImage", "schematicId", "an image already includes its schematic; keep one of them"],
  ["installerImage", "factory", "an image already names its registry; keep one of them"],
  ["profileSchematic", "schematic", "the schematic comes from the profile; keep one of them"],
  ["profileSchematic", "schematicId", "the schematic comes from the profile; keep one of them"],
  ["profileSchematic", "installerImage", "the schematic comes from the profile; keep one of them"],
] as const;
