import { chain, configSetCommand, nodeFlag, overrideName } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import { downgradeEntry, commandToAllow } from "../../model/allow";
import type { SupportMatrix } from "../../model/releases";
import { counted, listed } from "../../model/text";
import { compareVersions, isOlder, minorOf, type Version } from "../../model/version";
import { allowLine } from "../refusal";
import { downgradesOnlyFrom, kubernetesDowngrades, talosDowngrades } from "./downgrades";
import { hasPath } from "./search";
import { type PathNode, type PathRequest, writtenAllow } from "./search-space";
import { machineConfigCommand } from "../../model/lossy-talosctl";

/** Their names, or only their number if they are the whole cluster. */
export function describeNodes(nodes: readonly PathNode[], request: PathRequest): string {
  const names = sortedNames(nodes);
  if (names.length === 0 || nodes.length === request.nodes.length)
    return counted(nodes.length, "node");
  return listed(names, 10);
}

function sortedNames(nodes: readonly PathNode[]): readonly string[] {
  return nodes.flatMap(({ name }) => name ?? []).toSorted();
}

/** The nodes that are ahead of an override with this version, or by default of `talosVersion`. */
export function nodesAhead(request: PathRequest, override?: Version): readonly PathNode[] {
  return talosDowngrades(request)
    .map(({ node }) => node)
    .filter((node) => node.override?.version === override);
}

function talosVersions(nodes: readonly PathNode[]): readonly Version[] {
  return [...new Set(nodes.map(({ talos }) => talos))].toSorted(compareVersions);
}

/**
 * The narrowest value of `allow` that permits the request's downgrades. `downgrade` gets the version of Kubernetes, so
 * that it does not undo a later manual upgrade of Talos.
 */
export function allowDowngradeLine(request: PathRequest): Message {
  const versions = talosVersions(talosDowngrades(request).map(({ node }) => node));
  const ofKubernetes = downgradesOnlyFrom(versions, request) ? [] : ["downgrade"];
  return allowLine(writtenAllow(request), [...versions.map(downgradeEntry), ...ofKubernetes]);
}

/** How to go back with both components, or with Talos alone if Kubernetes has reached another minor. */
export function downgradeBothAdvice(request: PathRequest, kubernetes: Version): Message {
  if (minorOf(request.kubernetes ?? kubernetes) === minorOf(kubernetes))
    return msg`To downgrade both, set: ${allowDowngradeLine(request)}.`;
  const versions = talosVersions(talosDowngrades(request).map(({ node }) => node));
  const commands = chain([
    configSetCommand("kubernetesVersion", kubernetes),
    commandToAllow(writtenAllow(request), versions.map(downgradeEntry)),
  ]);
  return msg`Kubernetes cannot return to an earlier minor. To downgrade only Talos, run: ${commands}`;
}

/** Replaces the usual advice, to request the running version, if that would spread a version that has failed. */
export function unlessFailed(
  { failedUpdate }: PathRequest,
  running: Version,
  advice: Message,
): { readonly instead?: Message } {
  if (failedUpdate?.upgrades.at(-1)?.to !== running) return {};
  return {
    instead: msg`The upgrade to ${running} has failed. To go forward, request a fixed release. ${advice}.`,
  };
}

/** Each node takes one command. */
const maxPinnedNodes = 10;

/** The remedy that reboots nothing, for a few nodes with a newer Talos. Empty if it would be refused too. */
export function keepTalosAdvice(request: PathRequest, matrix: SupportMatrix): Message {
  const ahead = nodesAhead(request);
  const count = sortedNames(ahead).length;
  if (count === 0 || count > maxPinnedNodes || count === request.nodes.length) return "";
  const { overrideCount: index = 0 } = request;
  const nodes = request.nodes.map((node) =>
    ahead.includes(node) ? { ...node, override: { version: node.talos, index } } : node,
  );
  if (!hasPath({ ...request, nodes }, matrix)) return "";
  const commands: Message[] = [];
  for (const [offset, version] of talosVersions(ahead).entries()) {
    const path = overrideName(index + offset);
    const names = sortedNames(ahead.filter(({ talos }) => talos === version));
    for (const [at, name] of names.entries())
      commands.push(configSetCommand(`${path}.nodes[${at}]`, name));
    commands.push(configSetCommand(`${path}.talosVersion`, version));
  }
  return msg`To leave ${describeNodes(ahead, request)} unchanged, add an override until talosVersion catches up: ${chain(commands)}.`;
}

/** The remedies that leave the control plane as it is, if only workers have a newer Kubernetes. Otherwise empty. */
export function keepKubernetesAdvice(request: PathRequest): Message {
  const { kubernetes: requested } = request;
  const ahead = kubernetesDowngrades(request);
  if (requested === undefined || ahead.some(({ role }) => role === "controlplane")) return "";
  const sentences: Message[] = [];
  if (request.talos !== undefined)
    sentences.push(
      msg`To leave Kubernetes unchanged for now, manage only Talos: ${configSetCommand("upgradeType", "os")}.`,
    );
  const kubelets = ahead.filter(({ kubernetes: [kubelet = requested] }) =>
    isOlder(requested, kubelet),
  );
  const [first, second] = sortedNames(kubelets);
  if (first !== undefined) {
    const versions = kubelets.map(({ talos }) => talos);
    const target = nodeFlag(second === undefined ? first : "<node>");
    sentences.push(
      msg`To change only ${describeNodes(kubelets, request)}, drain the node and give its kubelet image the control plane's version: ${machineConfigCommand("edit", versions, target)}.`,
    );
  }
  return joinMessages(sentences, " ");
}
