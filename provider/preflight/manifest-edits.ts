import { resetEntry } from "../model/allow";
import { type Fields, fieldsOf, textIn } from "../model/fields";
import { parseImageReference } from "../model/images";
import {
  digestSecret,
  fieldManagers,
  fieldNames,
  foreignManagers,
  isTalosManager,
  type ManagedPath,
  ownsPath,
  valueAt,
} from "../model/managed-fields";
import type { Request } from "../model/request";
import { listed } from "../model/text";
import type { ManifestFacts } from "../ports/inspection";
import type { ManifestPair } from "./facts";
import { differences, type FieldPath } from "./manifest-differences";
import { describeObject } from "./manifest-downgrades";
import { versionChanges } from "./version-changes";

/** A field of a bootstrap manifest's object to which another manager has given another value. */
export interface Edit {
  readonly manager: string;
  readonly path: ManagedPath;
  /** For a Secret, a digest. */
  readonly value: unknown;
  /** The manifest's value; undefined if it lacks the field. */
  readonly shipped: unknown;
}

const unsafeReasons = {
  secret: "the run does not copy Secrets",
  image: "an image from another repository would stay on its old version",
  "other-release": "they belong to another version of the add-on",
  size: "they are too large to be saved",
} as const;

type UnsafeReason = keyof typeof unsafeReasons;

/** An object with edits that `upgrade-k8s` resets, and that the user has not given up. */
export type EditedObject = { readonly manifest: ManifestFacts; readonly edits: readonly Edit[] } & (
  { readonly kind: "kept" } | { readonly kind: "unsafe"; readonly reason: UnsafeReason }
);

/** The edits share the 256 KiB of the Lease's annotations with the run record. */
const maxSavedBytes = 32 * 1_024;

/**
 * Decides which edits a run restores after `upgrade-k8s`, and which it could only lose. Server-side apply keeps the
 * fields that a manifest lacks. Before talosctl 1.13, the whole object is replaced (go-kubernetes manifests/sync.go).
 */
export function decideEdits(
  pairs: readonly ManifestPair[],
  request: Pick<Request, "allow" | "resetManifests">,
  { isServerSide }: { readonly isServerSide: boolean },
): readonly EditedObject[] {
  const versions = pairs.flatMap(editedVersions);
  // Helm or Flux changes an add-on's settings together with its version. A person edits unrelated objects.
  const releases = versions.filter(({ manager }) => !manager.startsWith("kubectl"));
  const mayDowngrade = request.allow.includes("downgrade-manifests");
  const givenUp = releases
    .filter(({ isDowngrade }) => isDowngrade && mayDowngrade)
    .map(({ manager }) => manager);
  const objects: EditedObject[] = [];
  let savedBytes = 0;
  for (const pair of pairs) {
    const { manifest } = pair;
    if (request.resetManifests?.includes(resetEntry(manifest))) continue;
    const edits = findEdits(pair)
      .filter(({ shipped }) => !isServerSide || shipped !== undefined)
      .filter((edit) => !changesOnlyVersion(pair, edit))
      .filter(({ manager }) => !givenUp.includes(manager));
    if (edits.length === 0) continue;
    const bytes = Buffer.byteLength(
      JSON.stringify(edits.map(({ path, value }) => ({ path, value }))),
    );
    const reason = savedBytes + bytes > maxSavedBytes ? "size" : whyUnsafe(pair, edits, releases);
    if (reason === undefined) {
      savedBytes += bytes;
      objects.push({ kind: "kept", manifest, edits });
    } else {
      objects.push({ kind: "unsafe", manifest, edits, reason });
    }
  }
  return objects;
}

function whyUnsafe(
  pair: ManifestPair,
  edits: readonly Edit[],
  releases: readonly EditedVersion[],
): UnsafeReason | undefined {
  if (pair.manifest.kind === "Secret") return "secret";
  if (edits.some(isImage)) return "image";
  const isOfRelease = ({ manager }: Edit): boolean =>
    releases.some((each) => each.manager === manager);
  const hasVersion = (edit: Edit): boolean =>
    editedVersions(pair).some(({ field }) => field === fieldOf(edit));
  return edits.some(isOfRelease) || edits.some(hasVersion) ? "other-release" : undefined;
}

function isImage({ path, shipped }: Edit): boolean {
  return path[0] === "f:spec" && path.at(-1) === "f:image" && shipped !== undefined;
}

interface EditedVersion {
  readonly manager: string;
  readonly field: string;
  readonly isDowngrade: boolean;
}

function editedVersions(pair: ManifestPair): readonly EditedVersion[] {
  const changes = versionChanges(pair.manifest.object, pair.live ?? {});
  if (changes.length === 0) return [];
  return findEdits(pair).flatMap((edit) => {
    const field = fieldOf(edit);
    const change = changes.find(({ path }) => `${path.join(".")}.`.startsWith(`${field}.`));
    return change ? { manager: edit.manager, field, isDowngrade: change.order === "older" } : [];
  });
}

/** Versions follow the manifest, and have findings of their own. */
function changesOnlyVersion(pair: ManifestPair, edit: Edit): boolean {
  const version = editedVersions(pair).find(({ field }) => field === fieldOf(edit));
  if (!isImage(edit)) {
    if (version === undefined) return false;
    // An atomic list has one owner, and may hold more than the version.
    const versions = versionChanges(pair.manifest.object, pair.live ?? {});
    return differingPaths(edit).every((field) =>
      versions.some(({ path }) => path.join(".") === field.join(".")),
    );
  }
  if (version?.isDowngrade === true) return true;
  const live = parseImageReference(textIn(edit.value) ?? "");
  const shipped = parseImageReference(textIn(edit.shipped) ?? "");
  return live?.registry === shipped?.registry && live?.repository === shipped?.repository;
}

/** Ignores labels and annotations. A field that Talos owns too has the value of an earlier manifest. */
export function findEdits({ manifest, live = {} }: ManifestPair): readonly Edit[] {
  const objects: ComparedObjects =
    manifest.kind === "Secret"
      ? { live: { data: digestSecret(live) }, manifest: { data: manifest.secretDigests } }
      : { live, manifest: manifest.object };
  const talos = fieldManagers(live).filter(({ name }) => isTalosManager(name));
  return foreignManagers(live).flatMap(({ name, fields }) =>
    differingFields(objects, fields, [])
      .filter(({ path }) => !talos.some((manager) => ownsPath(manager, path)))
      .map((field) => ({ ...field, manager: name })),
  );
}

type ComparedObjects = Readonly<Record<"live" | "manifest", Fields>>;

function differingFields(
  objects: ComparedObjects,
  owned: Fields,
  parent: ManagedPath,
): readonly Omit<Edit, "manager">[] {
  return childKeys(owned).flatMap((key) => {
    const path = [...parent, key];
    if (isBookkeeping(path)) return [];
    const value = valueAt(objects.live, path);
    if (value === undefined) return [];
    const shipped = valueAt(objects.manifest, path);
    const below = fieldsOf(owned[key]);
    const isNewEntry = shipped === undefined && key.startsWith("k:") && "." in below;
    if (!isNewEntry && childKeys(below).length > 0) return differingFields(objects, below, path);
    const field = { path, value, shipped };
    return differingPaths(field).length > 0 ? [field] : [];
  });
}

function differingPaths({ path, value, shipped }: Omit<Edit, "manager">): readonly FieldPath[] {
  const names = fieldNames(path);
  return [...differences(shipped, value, names), ...differences(value, shipped, names)];
}

function isBookkeeping(path: ManagedPath): boolean {
  return path[0] === "f:status" || (path[0] !== "f:data" && path.includes("f:metadata"));
}

function childKeys(owned: Fields): readonly string[] {
  return Object.keys(owned).filter((key) => /^[fk]:/.test(key));
}

function fieldOf({ path }: Pick<Edit, "path">): string {
  return fieldNames(path).join(".");
}

/** Names fields, and never their values. */
export function describeEdits(edits: readonly Pick<Edit, "path">[]): string {
  return listed([...new Set(edits.map(fieldOf))].toSorted());
}

export function describeUnsafe({
  manifest,
  edits,
  reason,
}: EditedObject & { readonly kind: "unsafe" }): string {
  const managers = listed([...new Set(edits.map(({ manager }) => manager))]);
  return `upgrade-k8s would reset what ${managers} wrote to ${describeObject(manifest)}: ${describeEdits(edits)}. These edits cannot be restored, because ${unsafeReasons[reason]}.`;
}
