import { allows, type AllowFields, mayReset } from "../model/allow";
import { textIn } from "../model/fields";
import { parseImageReference } from "../model/images";
import { valueAt } from "../model/managed-fields";
import { listed } from "../model/text";
import type { ManifestFacts } from "../ports/inspection";
import type { ManifestPair } from "./facts";
import { describeObject, isBuiltIn } from "./manifest-downgrades";
import { versionChanges } from "./version-changes";
import { isKubeProxy } from "../model/changes/kubernetes-change";
import { type Edit, findEdits, isMetadata, fieldOf, differingPaths } from "./find-edits";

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
  request: AllowFields,
  { isServerSide }: { readonly isServerSide: boolean },
): readonly EditedObject[] {
  const releases = pairs
    .flatMap(editedVersions)
    .filter(({ manager }) => !manualEditor.test(manager));
  const rules = {
    releases,
    isServerSide,
    mayDowngrade: allows(request, "downgrade-manifests"),
  };
  const candidates = pairs
    .filter(({ manifest }) => !mayReset(request, manifest))
    .map((pair) => toCandidate(pair, rules));
  const objects = fitIntoLease(candidates);
  const isFull = objects.some((object) => object.kind === "unsafe" && object.reason === "size");
  return isFull ? fitIntoLease(candidates.map(withoutTracking)) : objects;
}

interface Candidate extends Pick<EditedObject, "manifest" | "edits"> {
  readonly reason: UnsafeReason | undefined;
}

interface EditRules {
  /** The versions that a tool such as Helm has installed over those of the manifests. */
  readonly releases: readonly EditedVersion[];
  readonly isServerSide: boolean;
  readonly mayDowngrade: boolean;
}

function toCandidate(pair: ManifestPair, rules: EditRules): Candidate {
  const { manifest } = pair;
  const installers = rules.releases
    .filter((release) => mayInclude(release, manifest))
    .map(({ manager }) => manager);
  const edits = findEdits(pair)
    .filter((edit) => isReset(edit, rules))
    .filter((edit) => !changesOnlyVersion(pair, edit))
    .filter((edit) => !labelsRelease(edit, installers))
    .filter((edit) => !isGivenUp(edit, manifest, rules));
  return { manifest, edits, reason: whyUnsafe(pair, edits, installers) };
}

function isReset({ shipped }: Edit, { isServerSide }: EditRules): boolean {
  return !isServerSide || shipped !== undefined;
}

/** A user who accepts the downgrade of a release also gives up the settings that came with it. */
function isGivenUp(
  edit: Edit,
  manifest: ManifestFacts,
  { releases, mayDowngrade }: EditRules,
): boolean {
  if (!mayDowngrade || isMetadata(edit)) return false;
  return releases.some(
    (release) =>
      release.manager === edit.manager && release.isDowngrade && includes(release, manifest),
  );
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
