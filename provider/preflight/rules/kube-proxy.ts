import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import { listed } from "../../model/text";
import { isAtLeastMinor, isOlder, type Version } from "../../model/version";
import type { Facts } from "../facts";

/**
 * Every Kubernetes hop applies the manifests of the control plane's Talos. From 1.10, its kube-proxy mounts
 * /usr/lib/modules, which an older node neither has nor can create (siderolabs/talos#11250).
 */
export function tooNewKubeProxy({
  snapshot,
  plan,
}: Pick<Facts, "snapshot" | "plan">): readonly Finding[] {
  if (snapshot.kubeProxy.length === 0) return [];
  const versions = new Map(snapshot.nodes.map(({ name, talosVersion }) => [name, talosVersion]));
  const controlPlane = snapshot.nodes.filter(({ role }) => role === "controlplane");
  for (const { kind, from, to, changes } of plan.hops) {
    if (kind === "talos")
      for (const change of changes) if ("node" in change) versions.set(change.node, change.to);
    // A way back is never refused.
    if (kind !== "kubernetes" || isOlder(to, from)) continue;
    const newer = controlPlane.flatMap(({ name }) => versions.get(name) ?? []).find(hasNewMount);
    const older = [...versions].filter(([, version]) => !hasNewMount(version));
    if (newer !== undefined && older.length > 0)
      return [
        {
          code: "kube-proxy-too-new",
          severity: "blocker",
          message: `The upgrade to Kubernetes ${to} would install the kube-proxy of Talos ${newer}, which cannot start on ${listed(older.map(([name]) => name))}: Talos 1.9 and older lack /usr/lib/modules.`,
          remedy: msg`Upgrade Talos on those nodes first. Remove what keeps them back, such as nodes, nodeSelector or overrides, and upgrade only Talos for now: ${configSetCommand("upgradeType", "os")}`,
        },
      ];
  }
  return [];
}

function hasNewMount(talos: Version): boolean {
  return isAtLeastMinor(talos, 10);
}
