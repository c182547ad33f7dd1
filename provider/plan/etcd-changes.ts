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
} from "../releases/etcd-versions";
import { talosMinorOf } from "../releases/matrix";
import { lowestVersion } from "../model/version";

/** Sets `etcd` on the node upgrades that move a member to another minor. */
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
    const etcd = etcdChange(before, after);
    if (etcd === undefined) return change;
    return { ...change, etcd: oldest && isRebootOnly(change) ? { ...etcd, oldest } : etcd };
  };
  return hops.map((hop) => ({ ...hop, changes: hop.changes.map(apply) }));
}
