import { realpath, stat } from "node:fs/promises";
import { configSetCommand } from "../../errors/config-command";
import type { ErrorValues } from "../../errors/error-entry";
import { UpgradeError } from "../../errors/upgrade-error";
import { coerceArguments } from "../../inputs/arguments-schema";
import { defaultUpgradeType } from "../../inputs/defaults";
import { isContent } from "../../inputs/fields";
import { readProfile, readProfileSchematic, updateProfile } from "../../inputs/profile";
import { unknownValue } from "../../inputs/unknown-values";
import { isNeeded } from "../../inputs/requested-versions";
import { expandHome } from "../../model/home-directory";
import type { Finding, ProfileVersions } from "../../model/plan";
import type { Node } from "../../model/node";
import type { Request, UpgradeType } from "../../model/request";
import { vanillaSchematic } from "../../model/images";
import { requestedSchematic } from "../../plan/images/installer-image";
import { namesOrCount, shortSchematic } from "../../plan/lines/fit-line";
import type { Files } from "../../ports";
import { answerWithin } from "../../ports/waiting";
import { withFileError } from "../../ports/file-error";

/**
 * The arguments, with the versions that they leave to the profile, and with its schematic where they ask for that.
 * What they name themselves stands above it. Throws PROFILE_UNUSABLE.
 */
export async function completedByProfile(
  { profileSchematic, ...given }: Readonly<Record<string, unknown>>,
  files: Pick<Files, "readText">,
): Promise<Readonly<Record<string, unknown>>> {
  const coerced = coerceArguments({ ...given, profileSchematic });
  const path = coerced["profile"];
  const takesSchematic = coerced["profileSchematic"] === true;
  const isLeftOut = profileSchematic === undefined || coerced["profileSchematic"] === false;
  const asked = isLeftOut ? given : { ...given, profileSchematic };
  // What is no path is a mistake, which is told with the others; one that is not known yet is none.
  if (typeof path !== "string" || path.trim() === "" || isContent(path)) return asked;
  if (path === unknownValue) return asked;
  const type = coerced["upgradeType"] ?? defaultUpgradeType;
  const missing = (["talosVersion", "kubernetesVersion"] as const).filter(
    (name) => given[name] === undefined && isNeeded(name, type as UpgradeType),
  );
  const isNamed = ["schematic", "schematicId", "installerImage"].some(
    (name) => given[name] !== undefined,
  );
  if (missing.length === 0 && (!takesSchematic || isNamed)) return asked;
  const text = await profileText(path, files);
  const schematicId = takesSchematic && !isNamed ? readProfileSchematic(text, path) : undefined;
  if (takesSchematic && !isNamed && schematicId === undefined)
    throw unusable({
      path,
      problem: "it names no schematic in talos.factory.schematic_id or schematicId",
      cause: "schematic",
    });
  const versions = missing.length === 0 ? undefined : readProfile(text, path);
  return {
    ...(isNamed ? asked : given),
    ...Object.fromEntries(missing.map((name) => [name, versions?.[name]])),
    ...(schematicId !== undefined && { schematicId }),
  };
}

/**
 * Says which schematic counts where the profile names another one, which is easily taken for the one that counts.
 * Throws PROFILE_UNUSABLE.
 */
export async function judgeProfileSchematic(
  { profile: path, ...request }: Pick<Request, "profile" | "schematicId" | "installerImage">,
  nodes: readonly Pick<Node, "name" | "schematic">[],
  files: Pick<Files, "readText">,
): Promise<readonly Finding[]> {
  const named = path && readProfileSchematic(await profileText(path, files), path);
  if (!named) return [];
  const found = {
    code: "profile-schematic-ignored",
    severity: "warning",
    node: undefined,
  } as const;
  const message = `The profile ${path} names the schematic ${shortSchematic(named)}, which is ignored`;
  if (request.schematicId !== undefined || request.installerImage !== undefined) {
    if (requestedSchematic(request) === named) return [];
    const remedy = "Write the same one into both, or set profileSchematic: true in place of yours.";
    return [
      { ...found, message: `${message}, because your arguments name another image.`, remedy },
    ];
  }
  const others = nodes.filter(({ schematic }) => (schematic?.id ?? vanillaSchematic) !== named);
  if (others.length === 0) return [];
  const names = namesOrCount(others.map(({ name }) => name));
  const remedy = `To install that of the profile on all nodes, set profileSchematic: true (${configSetCommand("profileSchematic", true)}).`;
  return [{ ...found, message: `${message}: ${names} keep their own.`, remedy }];
}

/** The versions that the profile file names. Throws PROFILE_UNUSABLE. */
export async function readProfileVersions(
  path: string,
  files: Pick<Files, "readText">,
): Promise<ProfileVersions> {
  return readProfile(await profileText(path, files), path);
}

/**
 * Writes versions into the profile file; everything else of it stays byte for byte, and so do its mode and a
 * symbolic link that leads to it. Throws PROFILE_UNUSABLE.
 */
export async function writeProfileVersions(
  path: string,
  versions: Partial<ProfileVersions>,
  { files, placeOf }: ProfileDisk,
): Promise<void> {
  const updated = updateProfile(await profileText(path, files), versions, path);
  const place = await placeOf(expandHome(path));
  await files.writeText(place.path, updated, place.mode);
}

/** Where a file really lies, and its permissions. */
export interface FilePlace {
  readonly path: string;
  readonly mode: number;
}

/** The disk on which the profile lies. */
interface ProfileDisk {
  readonly files: Pick<Files, "readText" | "writeText">;
  readonly placeOf: (path: string) => Promise<FilePlace>;
}

/** A folder of a network may hang: longest look at it, in milliseconds. */
const lookMs = 60_000;

/** The place behind all symbolic links. Throws FileError. */
export async function placeOf(path: string): Promise<FilePlace> {
  return withFileError("read", path, async () => {
    const target = await answerWithin(lookMs, realpath(path));
    const { mode } = await answerWithin(lookMs, stat(target));
    return { path: target, mode: mode & 0o777 };
  });
}

async function profileText(path: string, files: Pick<Files, "readText">): Promise<string> {
  const text = await files.readText(expandHome(path)).catch((error: unknown) => {
    throw unusable(
      { path, problem: error instanceof Error ? error.message : String(error), cause: "file" },
      error,
    );
  });
  if (text === undefined) throw unusable({ path, problem: "there is no such file", cause: "file" });
  return text;
}

function unusable(values: ErrorValues, cause?: unknown): UpgradeError {
  return new UpgradeError("PROFILE_UNUSABLE", { values, cause });
}
