import { nodesOnBadVersion } from "./bad-releases";
import { until } from "./checked-upgrades";
import { resetDaemonSetBackoff } from "./daemon-set-backoff";
import type { ApplicationCluster } from "./install-database";
import { onlyActivePods } from "./live-state";
import { readNodeAddresses } from "./node-addresses";

/** Returns the nodes to their first Talos, and removes what runs have recorded, which is quicker than starting new nodes. */
export async function forgetUpgrade({ nodes, upgrades }: ApplicationCluster): Promise<void> {
  const kubectl = await upgrades.inNamespace("kube-system");
  for (const node of await nodesOnBadVersion(nodes.directory)) {
    await upgrades.talosctl([readNodeAddresses(nodes.directory).get(node) ?? ""], "rollback");
    await until(`${node} to be back`, async () =>
      / Ready.*v1\.13\.0/.test(await kubectl(`get node ${node} --output wide`)),
    );
  }
  const prefix = "talos-upgrade.pulumi.com";
  const annotations = ["fallback", "upgrade-attempt", "belongings", "cordoned"];
  await kubectl("delete lease pulumi-talos-upgrade --ignore-not-found");
  await kubectl(`annotate nodes --all ${annotations.map((key) => `${prefix}/${key}-`).join(" ")}`);
  await kubectl("label nodes --all node.kubernetes.io/exclude-from-external-load-balancers-");
  await kubectl(`label nodes --all ${prefix}/excluded-`);
  await kubectl(`taint nodes --all --overwrite ${prefix}/waiting:PreferNoSchedule`);
  await kubectl(`taint nodes --all ${prefix}/waiting-`);
  await kubectl("uncordon --selector kubernetes.io/os");
  await resetDaemonSetBackoff(kubectl);
  await upgrades.talosctl(nodes.controlPlanes.slice(0, 1), "health");
  await until(
    "all pods",
    async () => !/ 0\/\d/.test(await kubectl(`get pods --all-namespaces ${onlyActivePods}`)),
  );
}
