import { realpath, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { ValuesOf } from "../../errors/catalogue";
import { messageOf } from "../../errors/message-of";
import { UpgradeError } from "../../errors/upgrade-error";
import { coerceArguments } from "../../inputs/arguments-schema";
import { defaultUpgradeType } from "../../inputs/defaults";
import { isContent } from "../../inputs/fields";
import {
  hasVersionPlaceholders,
  readProfile,
  readProfileNodes,
  readProfileSchematic,
  updateProfile,
  type NodeSchematic,
  readNodeSchematics,
} from "../../inputs/profile";
import { unknownValue } from "../../inputs/unknown-values";
import { isNeeded } from "../../inputs/requested-versions";
import { expandHome } from "../../model/home-directory";
import type { Finding, ProfileVersions } from "../../model/plan";
import type { Node } from "../../model/node";
import type { NodeIdentity, Request, UpgradeType } from "../../model/request";
import { vanillaSchematic } from "../../model/images";
import {
  desiredSystem,
  isImageChosen,
  requestedSchematic,
  type SystemRequest,
} from "../../model/desired-system";
import { namesOrCount, shortSchematic } from "../../plan/lines/fit-line";
import type { Files } from "../../ports";
import { withTimeout } from "../../ports/waiting";
import { withFileError } from "../../ports/file-error";
import { groupBy } from "../../model/text";

/**
 * Fills in the versions that the arguments omit from the profile, and its schematic if `profileSchematic` is set.
 * Arguments take precedence. Throws PROFILE_UNUSABLE.
 */
export async function applyProfile(
  { profileSchematic, ...given }: Readonly<Record<string, unknown>>,
  files: Pick<Files, "readText">,
): Promise<Readonly<Record<string, unknown>>> {
  const coerced = coerceArguments({ ...given, profileSchematic });
  const path = coerced["profile"];
  const takesSchematic = coerced["profileSchematic"] === true;
  const isOff = profileSchematic === undefined || coerced["profileSchematic"] === false;
  const args = isOff ? given : { ...given, profileSchematic };
  // An invalid path is reported later, with the other validation errors. An unknown one is not an error.
  if (typeof path !== "string" || path.trim() === "" || isContent(path)) return args;
  if (path === unknownValue) return args;
  const type = coerced["upgradeType"] ?? defaultUpgradeType;
  const missing = (["talosVersion", "kubernetesVersion"] as const).filter(
    (name) => given[name] === undefined && isNeeded(name, type as UpgradeType),
  );
  const isNamed = ["schematic", "schematicId", "installerImage"].some(
    (name) => given[name] !== undefined,
  );
  if (missing.length === 0 && (!takesSchematic || isNamed)) return args;
  const text = await profileText(path, files);
  const schematicId = takesSchematic && !isNamed ? readProfileSchematic(text, path) : undefined;
  if (takesSchematic && !isNamed && schematicId === undefined)
    throw unusable({
      path,
      problem: "it names no schematic ID in talos.factory.schematic_id or schematicId",
      cause: "schematic",
    });
  if (schematicId && given["overrides"] === undefined && hasNodeSchematics(text, path))
    throw unusable({
      path,
      problem: "some of its nodes have their own schematicId, which profileSchematic would replace",
      cause: "node-schematic",
    });
  const versions = missing.length === 0 ? undefined : await readProfileVersions(path, files);
  return {
    ...(isNamed ? args : given),
    ...Object.fromEntries(missing.map((name) => [name, versions?.[name]])),
    ...(schematicId !== undefined && { schematicId }),
  };
}

function hasNodeSchematics(text: string, path: string): boolean {
  const common = readProfileSchematic(text, path);
  return readProfileNodes(text, path).some(({ schematicId = common }) => schematicId !== common);
}

const found = { code: "profile-schematic-ignored", severity: "warning" } as const;

/**
 * Warns if the profile names a schematic other than the one in use, since users may assume that it applies.
 * Throws PROFILE_UNUSABLE.
 */
export async function checkProfileSchematic(
  { profile: path, ...request }: SystemRequest & Pick<Request, "profile">,
  nodes: readonly (NodeIdentity & Pick<Node, "schematic">)[],
  files: Pick<Files, "readText">,
): Promise<readonly Finding[]> {
  if (path === undefined) return [];
  const text = await profileText(path, files);
  const named = readProfileSchematic(text, path);
  if (named === undefined || hasNodeSchematics(text, path))
    return ignoredNodeSchematics(readNodeSchematics(text, path), nodes, { ...request, path });
  const message = `The profile ${path} names the schematic ${shortSchematic(named)}, which is ignored`;
  if (isImageChosen(request)) {
    if (requestedSchematic(request) === named) return [];
    const remedy =
      "Set the same schematic in both, or replace your argument with profileSchematic: true.";
    return [
      { ...found, message: `${message}, because your arguments name another image.`, remedy },
    ];
  }
  const others = nodes.filter(
    (node) =>
      (node.schematic?.id ?? vanillaSchematic) !== named &&
      !isImageChosen(desiredSystem(node, request)),
  );
  if (others.length === 0) return [];
  const names = namesOrCount(others.map(({ name }) => name));
  const remedy = msg`To install the profile's schematic on all nodes, run ${configSetCommand("profileSchematic", true)}.`;
  return [{ ...found, message: `${message}: ${names} keep their own.`, remedy }];
}

function ignoredNodeSchematics(
  entries: readonly NodeSchematic[],
  nodes: readonly (NodeIdentity & Pick<Node, "schematic">)[],
  { path, ...request }: SystemRequest & { readonly path: string },
): readonly Finding[] {
  const ignored = nodes.flatMap((node) => {
    const { schematicId } =
      entries.find(({ identifiers }) =>
        identifiers.some((each) => each === node.name || each === node.address),
      ) ?? {};
    const used = requestedSchematic(desiredSystem(node, request)) ?? node.schematic?.id;
    if (schematicId === undefined || schematicId === (used ?? vanillaSchematic)) return [];
    return { name: node.name, schematicId };
  });
  return [...groupBy(ignored, ({ schematicId }) => schematicId)].map(([id, group]) => ({
    ...found,
    message: `The profile ${path} names the schematic ${shortSchematic(id)} for ${namesOrCount(group.map(({ name }) => name))}, which is ignored.`,
    remedy: `To install it, give these nodes schematicId: "${id}" in overrides.`,
  }));
}

/** The versions that the profile file names. Throws PROFILE_UNUSABLE. */
export async function readProfileVersions(
  path: string,
  files: Pick<Files, "readText">,
): Promise<ProfileVersions> {
  const file = await findVersionsFile(path, files);
  return readProfile(file.text, file.path);
}

/** The profile itself, or the talenv.yaml next to it from which talhelper fills in its placeholders. */
async function findVersionsFile(
  path: string,
  files: Pick<Files, "readText">,
): Promise<{ readonly path: string; readonly text: string }> {
  const text = await profileText(path, files);
  if (!hasVersionPlaceholders(text, path)) return { path, text };
  for (const name of ["talenv.yaml", "talenv.yml"]) {
    const other = join(dirname(path), name);
    const variables = await readIfPresent(other, files);
    if (variables !== undefined) return { path: other, text: variables };
  }
  return { path, text };
}

/**
 * Writes versions to the profile. Preserves the rest of the file byte for byte, its mode, and any symbolic link to
 * it. Returns the real path of the file that holds the versions. Throws PROFILE_UNUSABLE.
 */
export async function writeProfileVersions(
  path: string,
  versions: Partial<ProfileVersions>,
  { files, resolveFile }: ProfilePorts,
): Promise<string> {
  const file = await findVersionsFile(path, files);
  const updated = updateProfile(file.text, versions, file.path);
  const target = await resolveFile(expandHome(file.path));
  // `readText` omits a byte order mark.
  const start = Buffer.from(await files.readBytes(target.path, 0, 3)).toString();
  await files.writeText(target.path, start === "\ufeff" ? start + updated : updated, target.mode);
  return target.path;
}

/** The real path of a file, and its permissions. */
export interface ResolvedFile {
  readonly path: string;
  readonly mode: number;
}

interface ProfilePorts {
  readonly files: Pick<Files, "readText" | "readBytes" | "writeText">;
  readonly resolveFile: (path: string) => Promise<ResolvedFile>;
}

/** A network file system may hang. */
const statTimeoutMs = 60_000;

/** Resolves all symbolic links. Throws FileError. */
export async function resolveFile(path: string): Promise<ResolvedFile> {
  return withFileError("read", path, async () => {
    const target = await withTimeout(statTimeoutMs, realpath(path));
    const { mode } = await withTimeout(statTimeoutMs, stat(target));
    return { path: target, mode: mode & 0o777 };
  });
}

/** Throws PROFILE_UNUSABLE. */
export async function profileText(path: string, files: Pick<Files, "readText">): Promise<string> {
  const text = await readIfPresent(path, files);
  if (text === undefined) throw unusable({ path, problem: "there is no such file", cause: "file" });
  return text;
}

function readIfPresent(path: string, files: Pick<Files, "readText">): Promise<string | undefined> {
  return files.readText(expandHome(path)).catch((error: unknown) => {
    throw unusable({ path, problem: messageOf(error), cause: "file" }, error);
  });
}

function unusable(values: ValuesOf<"PROFILE_UNUSABLE">, cause?: unknown): UpgradeError {
  return new UpgradeError("PROFILE_UNUSABLE", { values, cause });
}
