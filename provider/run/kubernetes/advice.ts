import { joinMessages, type Message, msg } from "../../errors/message";
import { shellQuote } from "../../errors/shell-quote";
import type { UpgradeError } from "../../errors/upgrade-error";
import {
  imageEntries,
  patchStateOn,
  previousImages,
  imageAt,
} from "../../model/changes/kubernetes-images";
import { recordedPatch } from "../../model/changes/parts";
import { controlPlaneNames, type KubernetesImages, type Node } from "../../model/node";
import { imagePatch } from "../../model/configuration-patch";
import type { ClusterSnapshot } from "../../model/snapshot";
import { listed } from "../../model/text";
import {
  type BegunHop,
  changedNodes,
  findMachine,
  type WorkloadRollout,
} from "../../model/unresolved";
import type { Version } from "../../model/version";
import { judgedNodes } from "../failure/regressions";
import { type RunState, requireControlPlaneNode } from "../run-state";
import { machineConfigCommand } from "../../model/lossy-talosctl";
import { begunRollouts } from "../../model/changes/kubernetes-change";
import { canReturnTo } from "../../plan/way-back";
import { isOnlyApiServerFailing } from "../failure/only-api-server";
import { cliCommand, placeholder } from "../../errors/commands";

/** The way back from a Kubernetes hop that no edit of the stack can undo, and what keeps the new version. */
export function kubernetesAdvice(run: RunState, { code }: UpgradeError): Message | undefined {
  const { hop, patched } = run.progress;
  // That error has its own commands, which need no observation of the cluster.
  if (hop?.kind !== "kubernetes" || !hop.isUpgrade || code === "COMPONENT_NOT_READY")
    return undefined;
  if (isOnlyApiServerFailing(run) && !canReturnTo(run.snapshot, hop.from ?? hop.to))
    return onlyApiServerAdvice(run, hop.to);
  const rollouts = begunRollouts(hop.kubernetes).filter(
    ({ isSuspect, before }) => isSuspect && before,
  );
  const commands = [...revertCommands(run, hop), ...rollouts.map(undoCommand)];
  if (commands.length === 0 && ![...patched.values()].includes("revert")) return undefined;
  const lines: Message[] = [];
  if (commands.length > 0)
    lines.push(
      "To go back, run these commands once, one at a time. Later runs then hold the change back:",
      ...commands,
    );
  if (rollouts.some(({ isOfTalos }) => !isOfTalos))
    lines.push("Also correct the manifest in the machine configuration.");
  const upgraded = componentsOn(hop.to, run.snapshot);
  if (upgraded.length > 0)
    lines.push(`These components run Kubernetes ${hop.to}: ${upgraded.join(", ")}.`);
  return joinMessages(lines, "\n") || undefined;
}

/** No run can take the Lease, and the previous minor may not read what this one has stored. */
function onlyApiServerAdvice(run: RunState, version: Version): Message {
  const node = requireControlPlaneNode(run);
  const image = imageAt(node, "kube-apiserver", version).replace(version, "<fixed version>");
  const restore = cliCommand("restore-help", { words: [placeholder("snapshot")] });
  return joinMessages(
    [
      "No run can start while the only API server is down. Give it a fixed release of its minor, and then request that release:",
      patchCommand(node, { "kube-apiserver": image }),
      msg`If there is none, restore the backup from before the upgrade, which loses all later changes: ${restore}`,
    ],
    "\n",
  );
}

function undoCommand({ kind, namespace, name }: WorkloadRollout): string {
  const workload = shellQuote(`${kind.toLowerCase()}/${name}`);
  return `kubectl rollout undo --namespace ${shellQuote(namespace)} ${workload}`;
}

/** The kubelets, and then the control plane if it may go back. */
function revertCommands(run: RunState, hop: BegunHop): readonly string[] {
  const { snapshot } = run;
  const isSuspected =
    judgedNodes(run, "suspected").length > 0 ||
    changedNodes(hop).some(({ hasFailed }) => hasFailed);
  if (!isSuspected) return [];
  const reversible = canReturnTo(snapshot, hop.from ?? hop.to) ? changedNodes(hop) : hop.nodes;
  return reversible.toReversed().flatMap((changed) => {
    const node = findMachine(changed, snapshot.nodes);
    const part = recordedPatch(changed, hop.to);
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
