import type { CountedResource, ObjectCount } from "../../ports/object-counts";
import type { RestoredContent } from "../ports";
import type { DatabaseContent } from "./read-content";

/** The live cluster before and after a snapshot. */
export interface LiveClusterCounts {
  readonly before: readonly ObjectCount[];
  readonly after: readonly ObjectCount[];
  /** Hexadecimal ids of etcd's members. */
  readonly memberIds: readonly string[];
}

/** The etcd key prefix of each resource (Kubernetes: pkg/registry/core/rest/storage_core.go). */
const prefixOf: Readonly<Record<CountedResource, string>> = {
  namespaces: "/registry/namespaces/",
  nodes: "/registry/minions/",
  pods: "/registry/pods/",
  services: "/registry/services/specs/",
  configmaps: "/registry/configmaps/",
  secrets: "/registry/secrets/",
  serviceaccounts: "/registry/serviceaccounts/",
  persistentvolumeclaims: "/registry/persistentvolumeclaims/",
  deployments: "/registry/deployments/",
  daemonsets: "/registry/daemonsets/",
  statefulsets: "/registry/statefulsets/",
};

/** The prefixes that `readContent` counts. */
export const comparedPrefixes: readonly string[] = Object.values(prefixOf);

/**
 * Returns the reasons why a snapshot cannot belong to this cluster. Each write changes one resource count by at most
 * one, so counts may differ by the number of revisions in between.
 */
export function differencesIn(
  content: DatabaseContent,
  around: LiveClusterCounts,
): readonly string[] {
  const { before, after } = around;
  if (before.length === 0 || after.length === 0) {
    return ["Kubernetes reports no revision to compare it with"];
  }
  return [
    ...foreignMembers(content, around),
    ...tooNew(content, around),
    ...[...before, ...after].flatMap((count) => outOfBounds(content, count)),
  ].filter((difference, index, all) => all.indexOf(difference) === index);
}

/** One common member is enough: before 3.5.26 etcd may still list removed members (etcd CHANGELOG-3.5, "v3store"). */
function foreignMembers(
  content: DatabaseContent,
  { memberIds }: LiveClusterCounts,
): readonly string[] {
  const known = new Set(memberIds.map(withoutZeros));
  if (known.size === 0 || content.memberIds.some((id) => known.has(withoutZeros(id)))) return [];
  return ["it lists no member of this cluster's etcd, so it belongs to another cluster"];
}

/** Returns why a snapshot is stale, or undefined if it is current. */
export function stalenessOf(
  { revision }: DatabaseContent,
  { before }: Pick<LiveClusterCounts, "before">,
): string | undefined {
  const first = Math.max(...before.map((count) => count.revision));
  if (revision >= first) return undefined;
  return `its revision ${revision} is older than ${first}, which etcd had before it was taken`;
}

function tooNew({ revision }: DatabaseContent, { after }: LiveClusterCounts): readonly string[] {
  const last = Math.max(...after.map((count) => count.revision));
  if (revision <= last) return [];
  return [`its revision ${revision} is newer than ${last}, which etcd had after it was taken`];
}

function outOfBounds({ revision, counts }: DatabaseContent, live: ObjectCount): readonly string[] {
  const stored = counts[prefixOf[live.resource]] ?? 0;
  if (Math.abs(stored - live.count) <= Math.abs(revision - live.revision)) return [];
  return [`it contains ${stored} ${live.resource}, but the cluster has ${live.count}`];
}

function withoutZeros(id: string): string {
  return id.toLowerCase().replace(/^0+/, "");
}

/** Lists the differences between a restored etcd and its snapshot. */
export function differencesAfterRestore(
  file: Pick<DatabaseContent, "keys" | "counts">,
  restored: Pick<RestoredContent, "keys" | "counts">,
): readonly string[] {
  const kinds = Object.keys(file.counts).filter(
    (prefix) => restored.counts[prefix] !== file.counts[prefix],
  );
  return [
    ...(restored.keys === file.keys
      ? []
      : [`the restored etcd has ${restored.keys} of ${file.keys} keys`]),
    ...kinds.map(
      (prefix) =>
        `the restored etcd has ${restored.counts[prefix] ?? 0} of ${file.counts[prefix] ?? 0} keys under ${prefix}`,
    ),
  ];
}
