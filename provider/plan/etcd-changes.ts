import { type Hop, isRebootOnly } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { ClusterSnapshot } from "../model/snapshot";
import {
  currentMember,
  etcdChange,
  etcdSettings,
  memberAfterBoot,
  memberAfterKubernetesUpgrade,
  type PlannedMember,
  etcdImageOf,
} from "../releases/etcd-versions";
import { talosMinorOf } from "../releases/matrix";
import { lowestVersion, type Version } from "../model/version";

/** Sets `etcdImage` on the node upgrades that give a member another image, and `etcd` if that has another minor. */
export function withEtcdChanges(
  hops: readonly Hop[],
  snapshot: ClusterSnapshot,
  matrix: SupportMatrix,
): readonly Hop[] {
  const members = new Map<string, PlannedMember>();
  for (const node of snapshot.nodes.filter(({ role }) => role === "controlplane")) {
    const version = node.talosVersion;
    const entry = talosMinorOf(matrix, version);
    if (entry)
      members.set(node.name, currentMember(etcdSettings(node, snapshot), { version, entry }));
  }
  const apply = (change: Hop["changes"][number]): Hop["changes"][number] => {
    if (change.kind === "upgrade-kubernetes") {
      for (const [name, member] of members) members.set(name, memberAfterKubernetesUpgrade(member));
      return change;
    }
    const before = members.get(change.node);
    const entry = before && talosMinorOf(matrix, change.to);
    if (before === undefined || entry === undefined) return change;
    const after = memberAfterBoot(before, { version: change.to, entry });
    const oldest = lowestVersion([...members.values()].map(({ version }) => version));
    members.set(change.node, after);
    const etcdImage = etcdImageOf(after, { version: change.to, entry });
    const keepsImage =
      (isRebootOnly(change) && before.image === after.image) ||
      (before.version === after.version && imageOn(change.from, before, matrix) === etcdImage);
    const planned = keepsImage || etcdImage === undefined ? change : { ...change, etcdImage };
    const etcd = etcdChange(before, after);
    if (etcd === undefined) return planned;
    return { ...planned, etcd: oldest && isRebootOnly(change) ? { ...etcd, oldest } : etcd };
  };
  return hops.map((hop) => ({ ...hop, changes: hop.changes.map(apply) }));
}

function imageOn(
  version: Version,
  member: PlannedMember,
  matrix: SupportMatrix,
): string | undefined {
  const entry = talosMinorOf(matrix, version);
  return entry && etcdImageOf(member, { version, entry });
}
