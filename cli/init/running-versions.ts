import type { Node } from "../../provider/model/node";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import { listed } from "../../provider/model/text";
import { highestVersion, isOlder, type Version } from "../../provider/model/version";

export type VersionName = "talosVersion" | "kubernetesVersion";

interface InitialVersion {
  readonly version: Version;
  /** The nodes that run an older one, sorted. */
  readonly behind: readonly string[];
}

/** The highest running version, because the preview would refuse any other as a downgrade. */
export function initialVersion(
  { nodes, kubeProxy }: Pick<ClusterSnapshot, "nodes" | "kubeProxy">,
  name: VersionName,
): InitialVersion {
  const versionsOf = (node: Node): readonly Version[] =>
    name === "talosVersion"
      ? [node.talosVersion]
      : [
          node.kubeletVersion,
          ...node.components.map(({ version }) => version),
          ...kubeProxy.flatMap((pod) => (pod.node === node.name ? pod.version : [])),
        ];
  // An observation has at least one node.
  const version = highestVersion(nodes.flatMap(versionsOf)) ?? "";
  const behind = nodes.filter((node) => versionsOf(node).some((each) => isOlder(each, version)));
  return { version, behind: behind.map((node) => node.name).toSorted() };
}

export function describeInitialVersion(
  name: VersionName,
  { version, behind }: InitialVersion,
): string[] {
  if (behind.length === 0) return [`Set ${name} to ${version}, which the cluster runs.`];
  return [
    `Set ${name} to ${version}, the highest that the cluster runs.`,
    `warning: the first update upgrades ${listed(behind, 20)} to it. Read its preview first.`,
  ];
}
