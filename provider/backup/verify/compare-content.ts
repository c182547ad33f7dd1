import type { CountedResource, ObjectCount } from "../../ports/object-counts";
import type { RestoredContent } from "../ports";
import type { DatabaseContent } from "./read-content";

/** The live cluster before and after a snapshot. */
export interface ClusterAround {
  readonly before: readonly ObjectCount[];
  readonly after: readonly ObjectCount[];
  /** Hexadecimal ids of etcd's members. */
  readonly memberIds: readonly string[];
}

/** Where the API server keeps each kind in etcd (Kubernetes: pkg/registry/core/rest/storage_core.go). */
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
 * Why a snapshot cannot be one of this cluster; empty if it can. Each write changes the number of one kind by one at
 * most, so numbers may differ by the writes in between.
 */
export function differencesIn(content: DatabaseContent, around: ClusterAround): readonly string[] {
  const { before, after } = around;
  if (before.length === 0 || after.length === 0) {
    return ["Kubernetes reports no revision to compare it with"];
  }
  return [
    ...strangeMembers(content, around),
    ...tooNew(content, around),
    ...[...before, ...after].flatMap((count) => outOfBounds(content, count)),
  ].filter((difference, index, all) => all.indexOf(difference) === index);
}

/** One common member is enough: before 3.5.26 etcd may still list removed members (etcd CHANGELOG-3.5, "v3store"). */
function strangeMembers(content: DatabaseContent, { memberIds }: ClusterAround): readonly string[] {
  const known = new Set(memberIds.map(withoutZeros));
  if (known.size === 0 || content.memberIds.some((id) => known.has(withoutZeros(id)))) return [];
  return ["it lists no member of this cluster's etcd, so it belongs to another cluster"];
}

/** Why a snapshot is too old; undefined if it is not. */
export function ageOf(
  { revision }: DatabaseContent,
  { before }: Pick<ClusterAround, "before">,
): string | undefined {
  const first = Math.max(...before.map((count) => count.revision));
  if (revision >= first) return undefined;
  return `its revision ${revision} is older than ${first}, which etcd had before it was taken`;
}

function tooNew({ revision }: DatabaseContent, { after }: ClusterAround): readonly string[] {
  const last = Math.max(...after.map((count) => count.revision));
  if (revision <= last) return [];
  return [`its revision ${revision} is newer than ${last}, which etcd had after it was taken`];
}

function outOfBounds({ revision, counts }: DatabaseContent, told: ObjectCount): readonly string[] {
  const held = counts[prefixOf[told.resource]] ?? 0;
  if (Math.abs(held - told.count) <= Math.abs(revision - told.revision)) return [];
  return [`it holds ${held} ${told.resource}, and the cluster has ${told.count}`];
}

function withoutZeros(id: string): string {
  return id.toLowerCase().replace(/^0+/, "");
}

/** How a restored etcd differs from its snapshot; empty if it does not. */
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
      : [`restored, it serves ${restored.keys} keys of ${file.keys}`]),
    ...kinds.map(
      (prefix) =>
        `restored, it serves ${restored.counts[prefix] ?? 0} keys below ${prefix} of ${file.counts[prefix] ?? 0}`,
    ),
  ];
}
