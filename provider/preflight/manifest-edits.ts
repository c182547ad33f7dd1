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
import { describeObject, isBuiltIn } from "./manifest-downgrades";
import { versionChanges } from "./version-changes";
import { isKubeProxy } from "../model/changes/kubernetes-change";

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
 * fields that a manifest lacks. Before Talos 1.13, the whole object is replaced (go-kubernetes manifests/sync.go).
 */
export function decideEdits(
  pairs: readonly ManifestPair[],
  request: Pick<Request, "allow" | "resetManifests">,
  { isServerSide }: { readonly isServerSide: boolean },
): readonly EditedObject[] {
  const releases = pairs
    .flatMap(editedVersions)
    .filter(({ manager }) => !manualEditor.test(manager));
  const mayDowngrade = request.allow.includes("downgrade-manifests");
  const candidates = pairs
    .filter(({ manifest }) => !request.resetManifests?.includes(resetEntry(manifest)))
    .map((pair): Candidate => {
      const related = releases.filter((release) => mayInclude(release, pair.manifest));
      const installers = related.map(({ manager }) => manager);
      const givenUp = related
        .filter(
          (release) => mayDowngrade && release.isDowngrade && includes(release, pair.manifest),
        )
        .map(({ manager }) => manager);
      const edits = findEdits(pair)
        .filter(({ shipped }) => !isServerSide || shipped !== undefined)
        .filter((edit) => !changesOnlyVersion(pair, edit))
        .filter((edit) => !labelsRelease(edit, installers))
        .filter((edit) => isMetadata(edit) || !givenUp.includes(edit.manager));
      return { manifest: pair.manifest, edits, reason: whyUnsafe(pair, edits, installers) };
    });
  const objects = fitIntoLease(candidates);
  const isFull = objects.some((object) => object.kind === "unsafe" && object.reason === "size");
  return isFull ? fitIntoLease(candidates.map(withoutTracking)) : objects;
}

interface Candidate extends Pick<EditedObject, "manifest" | "edits"> {
  readonly reason: UnsafeReason | undefined;
}

function fitIntoLease(candidates: readonly Candidate[]): readonly EditedObject[] {
  const objects: EditedObject[] = [];
  let savedBytes = 0;
  for (const { manifest, edits, reason } of candidates) {
    if (edits.length === 0) continue;
    const saved = [
      manifest.apiVersion,
      describeObject(manifest),
      edits.map(({ path, value }) => ({ path, value })),
    ];
    const bytes = Buffer.byteLength(JSON.stringify(saved));
    if (reason === undefined && savedBytes + bytes <= maxSavedBytes) {
      savedBytes += bytes;
      objects.push({ kind: "kept", manifest, edits });
    } else {
      objects.push({ kind: "unsafe", manifest, edits, reason: reason ?? "size" });
    }
  }
  return objects;
}

/** Helm, Flux and Argo CD write these again by themselves. */
const trackingKey =
  /^f:(?:meta\.helm\.sh\/.*|\w+\.toolkit\.fluxcd\.io\/name(?:space)?|argocd\.argoproj\.io\/(?:tracking-id|instance)|app\.kubernetes\.io\/managed-by)$/;

function withoutTracking(candidate: Candidate): Candidate {
  const edits = candidate.edits.filter(
    (edit) => !isMetadata(edit) || !trackingKey.test(edit.path.at(-1) ?? ""),
  );
  return { ...candidate, edits };
}

/** These change single fields. `kubectl apply`, like Helm or Flux, installs an add-on's settings with its version. */
const manualEditor = /^kubectl-(?:edit|patch|set|label|annotate|rollout)$/;

/** All users of kubectl share its manager's name, so that name does not tie two objects to one release. */
function includes(release: EditedVersion, manifest: ManifestFacts): boolean {
  return release.manifest === manifest || !release.manager.startsWith("kubectl");
}

/** An add-on has its objects in one namespace, apart from cluster-wide ones. Talos' own, such as the Corefile, are not among them. */
function mayInclude(release: EditedVersion, manifest: ManifestFacts): boolean {
  if (includes(release, manifest)) return true;
  if (isBuiltIn(release.manifest) || isBuiltIn(manifest)) return false;
  return manifest.namespace === "" || manifest.namespace === release.manifest.namespace;
}

/** A label of the manifest that another release has changed, such as `helm.sh/chart`, follows the manifest. */
function labelsRelease(edit: Edit, installers: readonly string[]): boolean {
  if (!isMetadata(edit) || edit.shipped === undefined) return false;
  return (
    installers.includes(edit.manager) ||
    /^f:(?:helm\.sh\/chart|app\.kubernetes\.io\/version)$/.test(edit.path.at(-1) ?? "")
  );
}

function whyUnsafe(
  pair: ManifestPair,
  edits: readonly Edit[],
  installers: readonly string[],
): UnsafeReason | undefined {
  const settings = edits.filter((edit) => !isMetadata(edit));
  if (settings.length === 0) return undefined;
  if (pair.manifest.kind === "Secret") return "secret";
  if (settings.some(isImage)) return "image";
  const versions = editedVersions(pair).map(({ field }) => field);
  const isOfOtherRelease = (edit: Edit): boolean =>
    installers.includes(edit.manager) ||
    versions.includes(fieldOf(edit)) ||
    dropsNewArguments(pair, edit);
  return settings.some(isOfOtherRelease) ? "other-release" : undefined;
}

/**
 * A list of arguments is atomic, regardless of its field manager. It suits a new image only if it has all that the manifest
 * has. kube-proxy's arguments do not depend on its version.
 */
function dropsNewArguments(
  { manifest, live = {} }: ManifestPair,
  { path, value, shipped }: Edit,
): boolean {
  if (!/^f:(?:args|command)$/.test(path.at(-1) ?? "") || isKubeProxy(manifest)) return false;
  if (!Array.isArray(shipped) || !Array.isArray(value)) return false;
  const image = [...path.slice(0, -1), "f:image"];
  if (valueAt(manifest.object, image) === valueAt(live, image)) return false;
  return shipped.some((argument) => !value.includes(argument));
}

function isImage({ path, shipped }: Edit): boolean {
  return path[0] === "f:spec" && path.at(-1) === "f:image" && shipped !== undefined;
}

interface EditedVersion {
  readonly manifest: ManifestFacts;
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
    if (change === undefined) return [];
    return {
      manifest: pair.manifest,
      manager: edit.manager,
      field,
      isDowngrade: change.order === "older",
    };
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

/** A field that Talos owns too has the value of an earlier manifest. */
export function findEdits({ manifest, live = {} }: ManifestPair): readonly Edit[] {
  const objects: ComparedObjects =
    manifest.kind === "Secret"
      ? {
          live: { metadata: live["metadata"], data: digestSecret(live) },
          manifest: { metadata: manifest.object["metadata"], data: manifest.secretDigests },
        }
      : { live, manifest: manifest.object };
  if (fieldManagers(live).length === 0) return untrackedAdditions(objects);
  const talos = fieldManagers(live).filter(({ name }) => isTalosManager(name));
  return foreignManagers(live).flatMap(({ name, fields }) =>
    differingFields(objects, fields, [])
      .filter(({ path }) => !talos.some((manager) => ownsPath(manager, path)))
      .map((field) => ({ ...field, manager: name })),
  );
}

type ComparedObjects = Readonly<Record<"live" | "manifest", Fields>>;

/**
 * An object that was created without any field, such as a plain ServiceAccount, has no managers, and updates add none.
 * Its `spec` is omitted, because additions are indistinguishable from defaults there.
 */
function untrackedAdditions(objects: ComparedObjects): readonly Edit[] {
  const { metadata, data, binaryData, imagePullSecrets, automountServiceAccountToken } =
    objects.live;
  const fields = { metadata, data, binaryData, imagePullSecrets, automountServiceAccountToken };
  return differingFields(objects, fieldSetOf(fields), [])
    .filter(({ shipped }) => shipped === undefined)
    .map((field) => ({ ...field, manager: "an unknown client" }));
}

function fieldSetOf(value: unknown): Fields {
  return Object.fromEntries(
    Object.entries(fieldsOf(value)).map(([name, inner]) => [`f:${name}`, fieldSetOf(inner)]),
  );
}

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
    // Owning the map of labels is no edit of its entries.
    if (isMetadata(field)) return typeof value === "string" && value !== shipped ? [field] : [];
    // Even an added `false` or 0 may override a default.
    if (shipped === undefined && typeof value !== "object") return [field];
    return differingPaths(field).length > 0 ? [field] : [];
  });
}

function differingPaths({ path, value, shipped }: Omit<Edit, "manager">): readonly FieldPath[] {
  const names = fieldNames(path);
  return [...differences(shipped, value, names), ...differences(value, shipped, names)];
}

/** Whether the edit is of a label or an annotation, of the object or of its template. */
export function isMetadata({ path }: Pick<Edit, "path">): boolean {
  return path[0] !== "f:data" && path.includes("f:metadata");
}

/** These describe an earlier state of the object, hold a copy of it, or are set by Kubernetes or Talos. */
const generatedKeys: ReadonlySet<string> = new Set([
  "config.k8s.io/owning-inventory",
  "deployment.kubernetes.io/revision",
  "deprecated.daemonset.template.generation",
  "kapp.k14s.io/original",
  "kubectl.kubernetes.io/last-applied-configuration",
  "kubectl.kubernetes.io/restartedAt",
  "kubernetes.io/metadata.name",
  "objectset.rio.cattle.io/applied",
]);

function isBookkeeping(path: ManagedPath): boolean {
  if (!isMetadata({ path })) return path[0] === "f:status";
  const [section = "f:labels", key = ""] = path.slice(path.indexOf("f:metadata") + 1);
  return !["f:labels", "f:annotations"].includes(section) || generatedKeys.has(key.slice(2));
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
