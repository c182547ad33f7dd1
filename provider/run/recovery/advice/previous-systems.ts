import { clusterCommand } from "../../../errors/shell-commands";
import {
  allowCommand,
  chain,
  configRemoveCommand,
  configSetCommand,
  nodeFlag,
  overrideName,
  pulumiUp,
} from "../../../errors/commands";
import { type Message, msg, uniqueMessages } from "../../../errors/message";
import { type Change, hasSuspectKubelets, ownChanges } from "../../../model/changes/hop-changes";
import { desiredSystem } from "../../../model/desired-system";
import { extensionsWithout } from "../../../model/images";
import { hasLifecycleApi, lastKubernetes } from "../../../model/plan";
import { hasNode } from "../../../model/snapshot";
import type { BegunHop } from "../../../model/unresolved";
import type { Version } from "../../../model/version";
import { needsLegacyPath } from "../../../plan/requested";
import { allowEntries, downgradeEntry, extensionEntry } from "../../../model/allow";
import { upgradesOf } from "../../../state/way-back";
import { kindOfCode } from "../../job/error-kinds";
import { type FailureFacts, findLiveNode, runsPreviousVersion } from "./failure-facts";
import {
  isHeldByEtcd,
  requestPreviousVersions,
  mayFinishKubelets,
  withdrawKubelets,
} from "./previous-versions";

/** What a node ran before the hop, and the settings that return it to that system. */
interface Rollback {
  readonly node: Change;
  readonly settings: readonly Setting[];
}

/** The way back from a Talos hop: the previous version, or where that cannot work, overrides for the failed nodes. */
export function restoreSystems(
  failed: readonly string[],
  facts: FailureFacts,
): Message | undefined {
  const { code } = facts.diagnosis;
  const edit = requestPreviousVersions(facts);
  const rollbacks = withoutConflicts(failed.flatMap((name) => rollbackOf(name, facts) ?? []));
  if (rollbacks.length === 0) {
    const isOfWorkload = kindOfCode(code) === "workloads" || kindOfCode(code) === "regression";
    return isOfWorkload ? edit : undefined;
  }
  const names = rollbacks.map(({ node }) => node.node);
  const isBack =
    code === "NODE_FELL_BACK" ||
    rollbacks.every((each) => hasFallenBack(each, facts) || runsPreviousVersion(each.node, facts));
  const first = isBack ? "" : manualAdvice(names, facts);
  if (edit !== undefined) return msg`${first}${edit}`;
  const nodes = names.join(", ");
  const aim = isBack ? `To keep ${nodes} on the previous system` : `To roll ${nodes} back`;
  return msg`${first}${aim}, add an override. ${overrideAdvice(rollbacks, facts)}`;
}

/** talosctl reboots the node without a drain, so it is offered only for one that no run can change. */
function manualAdvice(names: readonly string[], facts: FailureFacts): Message {
  const [node, other] = names.filter((name) => !isRepairable(name, facts));
  if (node === undefined) return "";
  const only = other === undefined ? node : undefined;
  return msg`pulumi up cannot repair ${only ?? "these nodes"} now. Only if ${only ? "it" : "a node"} runs the new system and stays unhealthy, first run ${clusterCommand`talosctl rollback ${nodeFlag(only ?? "<node>")}`}. `;
}

/** On the legacy path, Talos itself refuses an upgrade unless every etcd member is healthy. */
function isRepairable(name: string, { snapshot, isUnreachable }: FailureFacts): boolean {
  const node = snapshot.nodes.find((each) => each.name === name);
  if (node === undefined || isUnreachable === true) return false;
  if (node.role === "worker" || snapshot.etcd.some((view) => view.node === name)) return true;
  return hasLifecycleApi(node.talosVersion) && !needsLegacyPath(node);
}

function overrideAdvice(rollbacks: readonly Rollback[], facts: FailureFacts): Message {
  const names = rollbacks.map(({ node }) => node.node);
  const held = holdCommands(names, facts);
  const hazards = rollbacks.flatMap((rollback) => hazardsOf(rollback, facts));
  const commands = uniqueMessages([
    ...overrideCommands(rollbacks, facts),
    ...held,
    ...(hazards.length === 0 ? [] : [allowCommand(allowEntries(facts.request), ...hazards)]),
  ]);
  const note = held.length === 0 ? "" : "These commands also suspend the rest of the upgrade. ";
  return msg`${note}Run: ${chain([...commands, pulumiUp])}`;
}

/** Whether etcd's new minor keeps the control plane on the Talos version of the hop. */
export function isTalosIrreversible(facts: FailureFacts): boolean {
  const { hop } = facts;
  if (hop?.kind !== "talos" || !hop.isUpgrade) return false;
  return ownChanges(hop).some((each) => each.isControlPlane && isHeldByEtcd(each, facts));
}

function hasFallenBack({ node }: Rollback, { snapshot }: FailureFacts): boolean {
  return snapshot.nodes.find(({ name }) => name === node.node)?.fallback?.kind === "old-slot";
}

function rollbackOf(name: string, facts: FailureFacts): Rollback | undefined {
  const { hop } = facts;
  const node = ownChanges(hop).find((each) => each.node === name);
  if (hop === undefined || node === undefined || !hasNode(facts.snapshot, name)) return undefined;
  if (node.isControlPlane && isHeldByEtcd(node, facts)) return undefined;
  if (hasFailedBefore(node.from, hop)) return undefined;
  const settings = previousSettings(node, hop, facts);
  return settings.length === 0 ? undefined : { node, settings };
}

/** Whether the hop was meant to replace this version, or to roll it back. */
function hasFailedBefore(version: Version, hop: BegunHop): boolean {
  if (version === hop.to) return false;
  const wasInstalled = upgradesOf(hop).some(({ kind, to }) => kind === "talos" && to === version);
  return version === hop.replaces || (wasInstalled && !hop.isUpgrade);
}

/** Nodes that share an override cannot return to different systems by editing it. The first one decides. */
function withoutConflicts(rollbacks: readonly Rollback[]): readonly Rollback[] {
  const edits = rollbacks.flatMap(({ settings }) => settings);
  const agrees = ({ name, value, index }: Setting): boolean =>
    index === undefined ||
    edits.find((first) => first.index === index && first.name === name)?.value === value;
  return rollbacks.filter(({ settings }) => settings.every(agrees));
}

function hazardsOf({ node, settings }: Rollback, facts: FailureFacts): string[] {
  const { snapshot, hop } = facts;
  const changes = (setting: Setting["name"]) => settings.some(({ name }) => name === setting);
  const now = snapshot.nodes.find(({ name }) => name === node.node)?.extensions ?? [];
  const running = now.map(({ name }) => name);
  const lost = extensionsWithout(running, node.extensions ?? []);
  const entries: string[] = [];
  if (hop !== undefined && changes("talosVersion") && !runsPreviousVersion(node, facts)) {
    const live = findLiveNode(node.node, facts)?.talosVersion;
    entries.push(downgradeEntry(live ?? hop.to));
  }
  if (changes("schematicId"))
    entries.push(...lost.map((name) => `${extensionEntry(name)}@${node.from}`));
  return entries;
}

interface Setting {
  readonly name: "talosVersion" | "schematicId";
  readonly value: string;
  /** The override that sets it now, with which a new one would conflict. */
  readonly index: number | undefined;
}

/** Omits what the request has already. */
function previousSettings(
  { node: name, from, schematic }: Change,
  { to }: BegunHop,
  { request, snapshot, before = snapshot }: FailureFacts,
): readonly Setting[] {
  const known = [...before.nodes, ...snapshot.unreadable].find((node) => node.name === name);
  const desired = desiredSystem({ labels: {}, address: "", ...known, name }, request);
  const version: Setting = { name: "talosVersion", value: from, index: desired.from.talosVersion };
  return [
    ...(from === to || from === desired.talosVersion ? [] : [version]),
    ...(schematic === undefined || schematic === desired.schematicId
      ? []
      : [{ name: "schematicId", value: schematic, index: desired.from.image } as const]),
  ];
}

/** Edits the overrides that set a value, and adds one for each group of nodes with the same other values. */
function overrideCommands(rollbacks: readonly Rollback[], { request }: FailureFacts): Message[] {
  const { overrides = [] } = request;
  const groups = new Map<string, { readonly path: string; size: number }>();
  return rollbacks.flatMap(({ node, settings }) => {
    const edits = settings.flatMap(({ name, value, index }) => {
      if (index === undefined) return [];
      const path = overrideName(index);
      const replaced = (["schematic", "installerImage"] as const).filter(
        (other) => name === "schematicId" && overrides[index]?.[other] !== undefined,
      );
      return [
        ...replaced.map((other) => configRemoveCommand(`${path}.${other}`)),
        configSetCommand(`${path}.${name}`, value),
      ];
    });
    const added = settings.filter(({ index }) => index === undefined);
    if (added.length === 0) return edits;
    const key = JSON.stringify(added);
    const path = overrideName(overrides.length + groups.size);
    const group = groups.get(key) ?? { path, size: 0 };
    groups.set(key, group);
    group.size += 1;
    return [
      configSetCommand(`${group.path}.nodes[${group.size - 1}]`, node.node),
      ...added.map(({ name, value }) => configSetCommand(`${group.path}.${name}`, value)),
      ...edits,
    ];
  });
}

/** Otherwise the run that rolls the nodes back would go on to install the same system on the others. */
function holdCommands(names: readonly string[], facts: FailureFacts): Message[] {
  const { plan, request, snapshot, hop } = facts;
  const changes = [...plan.hops, ...(plan.waiting ?? [])].flatMap((hop) => hop.changes);
  // The plan omits a node that cannot be read, although the hop may still reach it.
  const unread = snapshot.unreadable.filter(
    ({ reported }) => reported && reported.talosVersion !== hop?.to,
  );
  const hasOthers = [
    ...changes.flatMap((change) => ("node" in change ? change.node : [])),
    ...unread.map(({ name }) => name),
  ].some((name) => !names.includes(name));
  const hasKubernetes = lastKubernetes(changes) !== undefined && !mayFinishKubelets(facts);
  const withoutKubernetes = hasKubernetes ? [configSetCommand("upgradeType", "os")] : [];
  return [
    ...(hasOthers && request.nodeSelector ? [configRemoveCommand("nodeSelector")] : []),
    ...(hasOthers ? [configSetCommand("nodes", names.join(","))] : []),
    ...(hop && hasSuspectKubelets(hop) ? withdrawKubelets(facts, hop) : withoutKubernetes),
  ];
}
