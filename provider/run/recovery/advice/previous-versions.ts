import {
  allowCommand,
  chain,
  configRemoveCommand,
  configSetCommand,
  pulumiUp,
} from "../../../errors/commands";
import { type Message, msg } from "../../../errors/message";
import { allowEntries, downgradeEntry } from "../../../model/allow";
import { hasSuspectKubelets, ownChanges } from "../../../model/changes/hop-changes";
import { desiredSystem } from "../../../model/desired-system";
import type { Component } from "../../../model/gate";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../../../model/snapshot";
import type { BegunHop } from "../../../model/unresolved";
import { isOlder, lowestVersion, minorOf, type Version } from "../../../model/version";
import { isRequestedNode } from "../../../plan/requested";
import { findWayBack, upgradesOf } from "../../../state/way-back";
import { canReturnTo } from "../../../plan/previous-minor";
import {
  etcdMinorWith,
  isEtcdReversible,
  otherEtcdVersions,
} from "../../../releases/etcd-versions";
import { builtInMatrix } from "../../../releases/matrix";
import type { FailureFacts } from "./failure-facts";

/** The edit of the stack that undoes the failed hop, and its kubelets if they are suspects too. Undefined if no version undoes it. */
export function requestPreviousVersions(facts: FailureFacts): Message | undefined {
  const { hop, request } = facts;
  if (hop === undefined || hop.kind === "reboot" || !hop.isUpgrade) return undefined;
  const previous = previousVersion(hop.kind, facts, hop);
  if (previous === undefined || previous === request[`${hop.kind}Version`]) return undefined;
  const other = hop.kind === "talos" ? "kubernetes" : "talos";
  const commands = [
    ...requestVersion(hop.kind, previous, facts),
    ...(hasSuspectKubelets(hop) ? withdrawKubelets(facts, hop) : holdCommands(other, facts)),
  ];
  if (!isFailureRecorded(facts)) {
    if (hop.kind === "kubernetes") return undefined;
    commands.push(allowCommand(allowEntries(request), downgradeEntry(hop.to)));
  }
  return describeEdit(commands);
}

/** The edit that undoes the Kubernetes hop before a Talos hop, and the Talos hop too if that can go back and is a suspect. */
export function requestPreviousKubernetes(
  facts: FailureFacts,
  { keepsTalos = false } = {},
): Message | undefined {
  const { hop, request } = facts;
  if (hop === undefined || !isFailureRecorded(facts)) return undefined;
  const kubernetes = previousVersion("kubernetes", facts, hop);
  if (kubernetes === undefined) return undefined;
  const talos = previousVersion("talos", facts, hop);
  const commands = [...requestVersion("kubernetes", kubernetes, facts)];
  if (keepsTalos) return describeEdit(commands);
  if (talos === undefined) commands.push(...holdCommands("talos", facts));
  else if (talos !== request.talosVersion) commands.push(configSetCommand("talosVersion", talos));
  return describeEdit(commands);
}

/** Where Kubernetes cannot go back, the way back of Talos reverts the kubelets, and must not upgrade them again. */
export function withdrawKubelets(facts: FailureFacts, hop: BegunHop): readonly Message[] {
  const previous = isFailureRecorded(facts) ? previousVersion("kubernetes", facts, hop) : undefined;
  return previous === undefined
    ? [configSetCommand("upgradeType", "os")]
    : requestVersion("kubernetes", previous, facts);
}

/** Earlier advice may have set an `upgradeType` under which the version would be ignored. */
function requestVersion(
  component: Component,
  version: Version,
  { request }: FailureFacts,
): readonly Message[] {
  const isIgnored = request.upgradeType === (component === "talos" ? "k8s" : "os");
  const command = configSetCommand(`${component}Version`, version);
  return isIgnored ? [configRemoveCommand("upgradeType"), command] : [command];
}

function describeEdit(commands: readonly Message[]): Message {
  return msg`To go back, request what ran before: ${chain([...commands, pulumiUp])}`;
}

/** Only then does the planner accept the downgrade without an entry in `allow`. */
function isFailureRecorded({ hop, request, isUnreachable }: FailureFacts): boolean {
  return isUnreachable !== true && findWayBack(hop, request) !== undefined;
}

/** The version to which the planner lets the component return. */
function previousVersion(
  component: Component,
  facts: FailureFacts,
  hop: BegunHop,
): Version | undefined {
  const version = lastStart(hop, component);
  if (version === undefined) return undefined;
  if (component === "talos") return undoesTalos(version, facts, hop) ? version : undefined;
  // No version of Kubernetes changes a user's own manifest.
  const isOfManifest = hop.kubernetes?.rollouts.some((each) => each.isSuspect && !each.isOfTalos);
  return isOfManifest !== true && canReturnTo(facts.snapshot, version) ? version : undefined;
}

/** The oldest patch that the update has left, of the last minor that worked. Later ones may have failed too. */
function lastStart(hop: BegunHop, component: Component): Version | undefined {
  const upgrades = upgradesOf(hop).filter(({ kind }) => kind === component);
  const starts = upgrades.map(({ from }) => from).filter((from) => from !== hop.replaces);
  const last = starts.at(-1);
  return last && lowestVersion(starts.filter((from) => minorOf(from) === minorOf(last)));
}

/** Whether this value of `talosVersion` restores every changed node, and changes no other. */
function undoesTalos(previous: Version, facts: FailureFacts, hop: BegunHop): boolean {
  const changed = hop.kind === "talos" ? ownChanges(hop) : [];
  if (changed.some(({ schematic }) => schematic !== undefined)) return false;
  const following = followingNodes(facts);
  // An override may select a node that cannot be read, by its labels.
  const hasOverride = facts.request.overrides?.some(
    ({ talosVersion }) => talosVersion !== undefined,
  );
  const unread = hasOverride === true ? [] : facts.snapshot.unreadable;
  const reached = new Set([...following, ...unread].map(({ name }) => name));
  if (!changed.every(({ node }) => reached.has(node))) return false;

  const members = following.filter(({ role }) => role === "controlplane");
  const moves = [
    ...members.map(({ name, talosVersion }) => ({ node: name, to: talosVersion })),
    ...changed.filter((each) => each.isControlPlane).map(({ node }) => ({ node, to: hop.to })),
  ];
  if (moves.some((move) => isHeldByEtcd({ ...move, from: previous }, facts))) return false;
  const known = [previous, ...upgradesOf(hop).map(({ to }) => to)];
  return following.every(({ talosVersion }) => known.includes(talosVersion));
}

/** Whether the planner refuses to undo this upgrade of a control-plane node, because of its etcd member. */
export function isHeldByEtcd(
  change: { readonly node: string; readonly from: Version; readonly to: Version },
  { snapshot, before = snapshot }: FailureFacts,
): boolean {
  const node = [...snapshot.nodes, ...before.nodes].find(({ name }) => name === change.node);
  const [from, to] = [change.from, change.to].map((each) =>
    etcdMinorWith(node, each, builtInMatrix),
  );
  if (from === to) return false;
  if (from === undefined || to === undefined) return true;
  const others = otherEtcdVersions(snapshot.etcd, change.node);
  return !isEtcdReversible({ from: `${from}.0`, to: `${to}.0` }, others);
}

/** Whether only kubelets are left of the requested Kubernetes. They follow the way back of Talos. */
export function mayFinishKubelets({ hop, request }: FailureFacts): boolean {
  const { isVerified, to } = hop?.kubernetes ?? {};
  return isVerified === true && to === request.kubernetesVersion;
}

/** Otherwise the run that rolls back would also upgrade the other component. */
function holdCommands(component: Component, facts: FailureFacts): readonly Message[] {
  if (component === "kubernetes" && mayFinishKubelets(facts)) return [];
  const requested = facts.request[`${component}Version`];
  const running =
    component === "talos"
      ? followingNodes(facts).map(({ talosVersion }) => talosVersion)
      : kubernetesVersionsOf(facts.snapshot);
  if (requested === undefined || !running.some((version) => isOlder(version, requested))) return [];
  const [only, other] = new Set(running);
  if (only !== undefined && other === undefined)
    return [configSetCommand(`${component}Version`, only)];
  return [configSetCommand("upgradeType", component === "talos" ? "k8s" : "os")];
}

/** The nodes that get the version in `talosVersion`. */
function followingNodes({ snapshot, request }: FailureFacts): ClusterSnapshot["nodes"] {
  return snapshot.nodes.filter(
    (node) =>
      isRequestedNode(node, request) &&
      desiredSystem(node, request).from.talosVersion === undefined,
  );
}
