import { type Fields, fieldsOf, isFields, textIn } from "../model/fields";
import { parseImageReference } from "../model/images";
import { compareTags, type TagOrder } from "../model/tag-order";

/** An image or version field that applying a manifest would change. */
export interface VersionChange {
  /** Such as `cilium 1.19.4 → 1.16.5`. */
  readonly text: string;
  /** Of the manifest's version, relative to the live one. */
  readonly order: TagOrder;
  /** The field in the live object. */
  readonly path: readonly string[];
}

/** The images and version fields that differ between a manifest and its live object. */
export function versionChanges(manifest: Fields, live: Fields): readonly VersionChange[] {
  const running = versionsIn(live);
  return versionsIn(manifest).flatMap((wanted) => {
    const changes = counterpartsOf(wanted, running).map((current) => changeOf(current, wanted));
    return changes.some(({ order }) => order === "same") ? [] : changes;
  });
}

/** An image or version that a manifest has and its live object lacks. */
export interface Replacement {
  /** With both versions, if there is a previous one. */
  readonly text: string;
  /** Full references; undefined for a version field. */
  readonly image: string | undefined;
  readonly previousImage: string | undefined;
}

/** Unlike `versionChanges`, includes new containers, and the same version from another repository. */
export function replacements(manifest: Fields, live: Fields): readonly Replacement[] {
  const running = versionsIn(live);
  return versionsIn(manifest).flatMap((wanted) => {
    const counterparts = counterpartsOf(wanted, running);
    if (counterparts.some(({ value }) => value === wanted.value)) return [];
    const [current] = counterparts;
    const [image, previousImage] = wanted.isImage ? [wanted.value, current?.value] : [];
    return { text: describeReplacement(current, wanted), image, previousImage };
  });
}

function describeReplacement(current: VersionField | undefined, wanted: VersionField): string {
  if (current === undefined) return `${wanted.name} ${withoutV(wanted.version)}`;
  const { order, text } = changeOf(current, wanted);
  return order === "same" ? `${current.value} → ${wanted.value}` : text;
}

/** Whether an object names any image or version. */
export function hasVersions(object: Fields): boolean {
  return versionsIn(object).length > 0;
}

interface VersionField {
  /** Field names from the root down. A list entry is identified by its name, or else by its index. */
  readonly path: readonly string[];
  /** The last part of an image's repository, which mirrors keep; for other fields the object's name. */
  readonly name: string;
  /** The whole text of the field. */
  readonly value: string;
  readonly version: string;
  readonly digest?: string | undefined;
  readonly isImage: boolean;
}

/**
 * Where custom resources keep a version: many operators, Flux's HelmRelease and its sources, the Flux Operator,
 * Argo CD's Application, and the usual image tag among Helm values.
 */
const versionField =
  /^spec\.(?:version|chart\.spec\.version|ref\.(?:tag|semver)|distribution\.version|(?:source|sources\.[^.]+)\.targetRevision|(?:.+\.)?image\.tag)$/;

/** Searches the whole spec, so that it finds the pod templates of every kind of workload. */
function versionsIn(object: Fields): readonly VersionField[] {
  const name = textIn(fieldsOf(object.metadata).name) ?? "";
  if (object.kind === "CustomResourceDefinition") return definitionVersions(object, name);
  return stringsIn(object.spec, ["spec"]).flatMap(({ path, value }): VersionField[] => {
    if (versionField.test(path.join(".")))
      return [{ path, name, value, version: value, isImage: false }];
    const isImage = /^image(?:Name)?$/.test(path.at(-1) ?? "");
    const image = isImage ? parseImageReference(value) : undefined;
    if (image === undefined) return [];
    const { repository, tag, digest } = image;
    const version = tag ?? digest ?? "latest";
    return [{ path, name: repository.replace(/.*\//, ""), value, version, digest, isImage }];
  });
}

/** Such as `gateway.networking.k8s.io/bundle-version`. controller-gen writes its own version, not the add-on's. */
const releaseKey = /^(?!controller-gen\.)(?:.*[/.-])?version$/;

function definitionVersions({ metadata }: Fields, name: string): readonly VersionField[] {
  const { labels, annotations } = fieldsOf(metadata);
  return stringsIn({ labels, annotations }, ["metadata"])
    .filter(({ path }) => releaseKey.test(path.at(-1) ?? ""))
    .map(({ path, value }) => ({ path, name, value, version: value, isImage: false }));
}

function stringsIn(
  value: unknown,
  path: readonly string[],
): readonly { readonly path: readonly string[]; readonly value: string }[] {
  if (typeof value === "string") return [{ path, value }];
  if (Array.isArray(value)) {
    return value.flatMap((entry, index) =>
      stringsIn(entry, [...path, textIn(fieldsOf(entry).name) ?? String(index)]),
    );
  }
  if (!isFields(value)) return [];
  return Object.entries(value).flatMap(([key, inner]) => stringsIn(inner, [...path, key]));
}

/** The same field; for a container that was renamed, those that run the same image. */
function counterpartsOf(
  wanted: VersionField,
  running: readonly VersionField[],
): readonly VersionField[] {
  const atSamePath = running.filter(({ path }) => path.join("\n") === wanted.path.join("\n"));
  if (!wanted.isImage || atSamePath.some((each) => isSameSoftware(each, wanted))) return atSamePath;
  const renamed = running.filter(({ isImage, name }) => isImage && name === wanted.name);
  return renamed.length > 0 ? renamed : atSamePath;
}

/** Some mirrors flatten the path (`mirrored-cilium-cilium`), and some builds add a suffix (`cilium-fips`). */
function isSameSoftware(left: VersionField, right: VersionField): boolean {
  const [a, b] = [`-${left.name}-`, `-${right.name}-`];
  return a.includes(b) || b.includes(a);
}

function changeOf(current: VersionField, wanted: VersionField): VersionChange {
  const { path } = current;
  const [from, to] = [withoutV(current.version), withoutV(wanted.version)];
  if (wanted.isImage && !isSameSoftware(current, wanted)) {
    return { path, order: "unknown", text: `${current.name} ${from} → ${wanted.name} ${to}` };
  }
  const text = `${wanted.name} ${from} → ${to}`;
  const order = compareTags(to, from);
  if (current.digest === undefined || wanted.digest === undefined) return { path, order, text };
  if (current.digest === wanted.digest) return { path, order: "same", text };
  if (order !== "same") return { path, order, text };
  const digests = `${current.digest.slice(0, 19)} → ${wanted.digest.slice(0, 19)}`;
  return { path, order: "unknown", text: `${wanted.name} ${from}, ${digests}` };
}

function withoutV(version: string): string {
  return version.replace(/^v(?=\d)/, "");
}
