import semver from "semver";
import { parseImageReference } from "../model/images";
import { memoize } from "../model/memoize";
import type { Node } from "../model/node";
import type { EtcdChange } from "../model/plan";
import type { SupportMatrix, TalosMinor } from "../model/releases";
import type { ClusterSnapshot } from "../model/snapshot";
import {
  highestVersion,
  isInRange,
  isOlder,
  minorOf,
  parseVersion,
  type Version,
  isAtLeastMinor,
} from "../model/version";
import { builtInMatrix, talosMinorOf } from "./matrix";

/** What decides which etcd a control-plane node runs, now and after its next boot. */
export interface EtcdSettings {
  /** As the member reports it; absent without a live cluster. */
  readonly running?: Version | undefined;
  /** The etcd image of the active machine configuration. */
  readonly image?: string | undefined;
  readonly staged?: Node["stagedEtcd"] | undefined;
}

/** An etcd member at some point of a plan. */
export interface PlannedMember extends Omit<EtcdSettings, "running"> {
  readonly version: Version;
  /** False if the member runs `version` or a later patch. */
  readonly isExact: boolean;
}

interface TalosRelease {
  readonly version: Version;
  readonly entry: Pick<TalosMinor, "etcd" | "etcdVersions">;
}

export function etcdSettings(node: Node, { etcd }: Pick<ClusterSnapshot, "etcd">): EtcdSettings {
  const running = parseEtcdVersion(etcd.find((view) => view.node === node.name)?.version ?? "");
  return { running, image: node.configuration?.etcdImage, staged: node.stagedEtcd };
}

/** Drops suffixes: `3.6.11-0` is the image of 3.6.11, and not a pre-release. */
function parseEtcdVersion(text: string): Version | undefined {
  return parseVersion(/^v?(\d+\.\d+\.\d+)/.exec(text)?.[1] ?? "");
}

/** Undefined if the reference has no version tag, for example only a digest. */
export function etcdVersionIn(image: string): Version | undefined {
  return parseEtcdVersion(parseImageReference(image)?.tag ?? "");
}

/** For a value of `etcdVersions`. */
export function etcdVersionOfTag(tag: string): Version {
  return tag.replace(/^v/, "");
}

const startOfRange = memoize(100, (range) => semver.minVersion(range)?.version);

/**
 * The etcd that a Talos release ships. For a release that the data does not list, this is a lower bound: no patch from
 * 1.8.0 to 1.15.0 has an older `DefaultEtcdVersion` than the one before it.
 */
export function defaultEtcd({ version, entry }: TalosRelease): PlannedMember {
  const known = Object.entries(entry.etcdVersions ?? {})
    .map(([range, tag]) => [range, etcdVersionOfTag(tag)] as const)
    .filter(([, etcd]) => minorOf(etcd) === entry.etcd);
  const exact = known.find(([range]) => isInRange(version, range))?.[1];
  if (exact !== undefined) return { version: exact, isExact: true };
  const earlier = known.flatMap(([range, etcd]) =>
    isOlder(startOfRange(range) ?? version, version) ? etcd : [],
  );
  return { version: highestVersion(earlier) ?? `${entry.etcd}.0`, isExact: false };
}

/** The member of a node that runs this Talos release. */
export function currentMember(
  { running, image, staged }: EtcdSettings,
  talos: TalosRelease,
): PlannedMember {
  const version = running ?? etcdVersionIn(image ?? "");
  return { ...(version ? { version, isExact: true } : defaultEtcd(talos)), image, staged };
}

/**
 * The member after its node boots a Talos release. The boot activates a staged
 * configuration, and up to Talos 1.14 also an applied one. An image without a version tag is taken for the running one.
 */
export function memberAfterBoot(member: PlannedMember, talos: TalosRelease): PlannedMember {
  const { image } = member.staged ?? member;
  if (image === undefined) return defaultEtcd(talos);
  const pinned = etcdVersionIn(image);
  return { version: pinned ?? member.version, isExact: !!pinned || member.isExact, image };
}

/**
 * The image of a member on a Talos release. Undefined if the release data lacks its tag, which cannot be guessed: both
 * the version and its spelling change between patches (pkg/machinery/constants/constants.go of each tag).
 */
export function etcdImageOf(
  { image }: Pick<PlannedMember, "image">,
  talos: TalosRelease,
): string | undefined {
  if (image !== undefined) return image;
  const { version, isExact } = defaultEtcd(talos);
  // In a user's file, a value without `v` may be only the version, as earlier releases documented it.
  const tags = [
    tagIn(talosMinorOf(builtInMatrix, talos.version), talos.version),
    tagIn(talos.entry, talos.version)?.match(/^v.*/)?.[0],
  ];
  const tag = tags.find((each) => each !== undefined && etcdVersionOfTag(each) === version);
  if (!isExact || tag === undefined) return undefined;
  const isMoved = isAtLeastMinor(talos.version, 12);
  return `${isMoved ? "registry.k8s.io/etcd" : "gcr.io/etcd-development/etcd"}:${tag}`;
}

function tagIn(entry: TalosRelease["entry"] | undefined, talos: Version): string | undefined {
  return Object.entries(entry?.etcdVersions ?? {}).find(([range]) => isInRange(talos, range))?.[1];
}

/** `upgrade-k8s` applies the active machine configuration again, which discards a staged one. */
export function memberAfterKubernetesUpgrade(member: PlannedMember): PlannedMember {
  return { ...member, staged: undefined };
}

/** The previous minor that reads each minor's data, as `etcd-versions.slow.test.ts` shows with real members. */
const previousMinors: Readonly<Record<string, string>> = { "3.6": "3.5", "3.7": "3.6" };

/**
 * Whether a member can undo this upgrade while the members run these versions. etcd keeps the old protocol and storage
 * format until the last of them has left the old minor (etcd v3.7 documentation, "Upgrade etcd", "Rollback").
 */
export function isEtcdReversible({ from, to }: EtcdChange, members: readonly Version[]): boolean {
  if (previousMinors[minorOf(to)] !== minorOf(from)) return false;
  return members.some((version) => minorOf(version) === minorOf(from));
}

/** The versions that the members of all other nodes report. */
export function otherEtcdVersions(
  views: ClusterSnapshot["etcd"],
  node: string,
): readonly Version[] {
  return views
    .filter((view) => view.node !== node && !view.isLearner)
    .flatMap(({ version }) => parseEtcdVersion(version ?? "") ?? []);
}

/** Undefined if the minor stays. */
export function etcdChange(before: PlannedMember, after: PlannedMember): EtcdChange | undefined {
  const [from, to] = [before.version, after.version];
  return minorOf(from) === minorOf(to) ? undefined : { from, to };
}

/**
 * The minor of etcd that a control-plane node would start with a Talos version, or `pinned` for an image without a
 * version tag. Undefined if the matrix does not know that Talos.
 */
export function etcdMinorWith(
  node: Pick<Node, "configuration" | "stagedEtcd"> | undefined,
  talos: Version,
  matrix: SupportMatrix,
): string | undefined {
  const image = node?.stagedEtcd ? node.stagedEtcd.image : node?.configuration?.etcdImage;
  if (image === undefined) return talosMinorOf(matrix, talos)?.etcd;
  const pinned = etcdVersionIn(image);
  return pinned === undefined ? "pinned" : minorOf(pinned);
}
