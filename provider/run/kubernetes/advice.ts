import { pulumiUp } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import { shellQuote } from "../../errors/shell-quote";
import type { UpgradeError } from "../../errors/upgrade-error";
import { imageEntries, patchStateOn, previousImages } from "../../model/changes/kubernetes-images";
import { recordedPatch } from "../../model/changes/parts";
import { controlPlaneNames, type KubernetesImages, type Node } from "../../model/node";
import { imagePatch } from "../../model/configuration-patch";
import type { ClusterSnapshot } from "../../model/snapshot";
import { listed } from "../../model/text";
import { type BegunHop, findMachine } from "../../model/unresolved";
import type { Version } from "../../model/version";
import { judgedNodes } from "../failure/regressions";
import type { RunState } from "../run-state";
import { machineConfigCommand } from "../../model/lossy-talosctl";

/** The way back from a Kubernetes hop that no edit of the stack can undo, and what keeps the new version. */
export function kubernetesAdvice(run: RunState, { code }: UpgradeError): Message | undefined {
  const { hop, patched } = run.progress;
  // That error has its own commands, which need no observation of the cluster.
  if (hop?.kind !== "kubernetes" || !hop.isUpgrade || code === "COMPONENT_NOT_READY")
    return undefined;
  const isSuspected =
    judgedNodes(run, "suspected").length > 0 || hop.nodes.some(({ hasFailed }) => hasFailed);
  const commands = isSuspected ? revertCommands(hop, run.snapshot) : [];
  if (commands.length === 0 && ![...patched.values()].includes("revert")) return undefined;
  const lines: Message[] = [];
  const upgraded = componentsOn(hop.to, run.snapshot);
  if (upgraded.length > 0)
    lines.push(`These components run Kubernetes ${hop.to}: ${upgraded.join(", ")}.`);
  if (commands.length > 0)
    lines.push(
      msg`Once a node has its previous images, ${pulumiUp} holds ${hop.to} back. To restore them, one node at a time, run:`,
      ...commands,
    );
  return joinMessages(lines, "\n") || undefined;
}

function revertCommands({ nodes, to }: BegunHop, snapshot: ClusterSnapshot): readonly string[] {
  return nodes.toReversed().flatMap((changed) => {
    const node = findMachine(changed, snapshot.nodes);
    const part = recordedPatch(changed, to);
    if (node === undefined || part === undefined || patchStateOn(part, node) !== "applied")
      return [];
    return patchCommand(node, previousImages(part, node));
  });
}

function patchCommand(node: Node, images: KubernetesImages): string {
  const patches = imageEntries(images).map(([name, image]) => imagePatch(node, name, image));
  const flags = patches.map((patch) => `--patch ${shellQuote(JSON.stringify(patch))}`);
  return `${machineConfigCommand("patch", [node.talosVersion])} -n ${node.address} --mode no-reboot ${flags.join(" ")}`;
}

/** Such as `kube-apiserver` and `kubelet (on w-1)`. Nodes are named unless the component has the version everywhere. */
function componentsOn(version: Version, { nodes, kubeProxy }: ClusterSnapshot): readonly string[] {
  const instances = [
    ...nodes.flatMap(({ name: node, components }) => components.map((each) => ({ ...each, node }))),
    ...kubeProxy.map((pod) => ({ ...pod, name: "kube-proxy" })),
    ...nodes.map(({ name: node, kubeletVersion }) => ({
      name: "kubelet",
      node,
      version: kubeletVersion,
    })),
  ];
  return [...controlPlaneNames, "kube-proxy", "kubelet"].flatMap((component) => {
    const all = instances.filter(({ name }) => name === component);
    const hosts = all.filter((each) => each.version === version).map(({ node }) => node);
    if (hosts.length === 0) return [];
    return hosts.length === all.length ? component : `${component} (on ${listed(hosts)})`;
  });
}
