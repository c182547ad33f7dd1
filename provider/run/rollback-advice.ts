import { isAbsolute } from "node:path";
import {
  allowCommand,
  chain,
  cliCommand,
  configRemoveCommand,
  configSetCommand,
  nodeFlag,
  overrideName,
  placeholder,
  pulumiUp,
  withAddresses,
} from "../errors/commands";
import { joinMessages, type Message, msg, uniqueMessages } from "../errors/message";
import { shellQuote } from "../errors/shell-quote";
import { desiredSystem } from "../model/desired-system";
import { extensionsWithout } from "../model/images";
import { hasLifecycleApi, type Plan } from "../model/plan";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BegunHop, ChangedNode } from "../model/unresolved";
import { isHealthyNode } from "../model/damage";
import { needsLegacyPath } from "../plan/requested";
import { isEncrypted } from "../backup/file-names";
import { listed } from "../model/text";
import type { Placeholder } from "../errors/message-parts";
import { allowEntries, downgradeEntry } from "../model/allow";
import type { Node } from "../model/node";
import { isHeldByEtcd, wayBackAdvice } from "./way-back-advice";
import { kindOfCode } from "./failure/error-kinds";

interface Failure {
  readonly code: string;
  /** The nodes that the judge suspects. Without any, the advice is for those that earlier runs have failed on. */
  readonly nodes?: readonly string[];
}

interface Run {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  /** The last hop of this run, or of an unfinished earlier one. */
  readonly hop: BegunHop | undefined;
  /** The cluster before the run, for the labels of nodes that cannot be read now. */
  readonly before?: ClusterSnapshot;
  /** The cluster could not be read after the failure. */
  readonly isUnreachable?: boolean;
}

/** What a node ran before the hop, and the settings that return it to that system. */
interface Rollback {
  readonly node: ChangedNode;
  readonly settings: readonly Setting[];
}

/** One way back from a failed change: the previous versions, or where they cannot work, overrides for the failed nodes. */
export function rollbackAdvice(run: Run, error: Failure): Message | undefined {
  const { code } = error;
  if (code === "ROLLED_BACK" || code === "ROLLBACK_DID_NOT_HELP") return adviceAfterRollback(run);
  const { nodes: named = [] } = error;
  const kind = kindOfCode(code);
  const mayBeOfChange = kind !== undefined && kind !== "out-of-reach" && kind !== "stuck";
  if (named.length === 0 && !mayBeOfChange && code !== "WORKERS_FAILED") return undefined;
  const failed = named.length > 0 ? named : unhealthyNodes(run, code);
  // Right after a node has failed, the last observation may be from before its reboot.
  const isCurrent = named.length === 0 || code === "NODE_FELL_BACK";
  const current = { ...run, live: isCurrent ? run.snapshot.nodes : [] };
  const advice = [configurationAdvice(failed, current), systemAdvice(failed, current, code)];
  const message = joinMessages(
    advice.filter((each) => each !== undefined),
    "\nIf that is not the cause: ",
  );
  if (message === "") return undefined;
  return withAddresses(message, [...run.snapshot.nodes, ...run.snapshot.unreadable]);
}

/** What a rollback has left alone: the nodes that passed earlier, and what is staged on the others. */
function adviceAfterRollback(run: Run): Message | undefined {
  if (run.hop?.kind === "kubernetes") return wayBackAdvice(run, "ROLLED_BACK");
  const current = { ...run, live: run.snapshot.nodes };
  const { nodes = [] } = run.hop ?? {};
  // A node whose rollback has cleared the change does not count as failed.
  const isBack = (changed: ChangedNode): boolean =>
    runsPreviousVersion(changed, current) || runsPreviousConfiguration(changed, current);
  const passed = nodes.filter((each) => !each.hasFailed && !isBack(each)).map(({ node }) => node);
  const lines: Message[] = [];
  if (passed.length > 0)
    lines.push(`These nodes passed earlier, and keep the change: ${listed(passed)}.`);
  const ofConfiguration = configurationAdvice(passed, current);
  if (ofConfiguration !== undefined) lines.push(ofConfiguration);
  else if (nodes.some(({ staged }) => staged)) lines.push(...stagedWarning(run, "A configuration"));
  // The nodes that were rolled back need the override too, or the plan stays refused.
  const ofSystem = systemAdvice(
    nodes.map(({ node }) => node),
    current,
    "",
  );
  if (ofSystem !== undefined) lines.push(ofSystem);
  return joinMessages(lines, "\n") || undefined;
}

function stagedWarning({ snapshot }: Run, subject: string): readonly string[] {
  const waiting = snapshot.nodes.filter(({ staged }) => staged).map(({ name }) => name);
  if (waiting.length === 0) return [];
  return [
    `${subject} is still staged on ${listed(waiting)}. Replace it there first, because any reboot activates it.`,
  ];
}

interface ObservedRun extends Run {
  /** The nodes that are known as they are now. What they run shows which remedies have been applied. */
  readonly live: readonly Node[];
}

function runsPreviousConfiguration(
  { node, configuration }: ChangedNode,
  { live }: ObservedRun,
): boolean {
  if (configuration === undefined) return false;
  return live
    .filter(isHealthyNode)
    .some((each) => each.name === node && each.configurationDigest === configuration);
}

function runsPreviousVersion({ node, from }: ChangedNode, { live, hop }: ObservedRun): boolean {
  return from !== hop?.to && live.some((each) => each.name === node && each.talosVersion === from);
}

/** A rollback of Talos would keep the configuration that the boot has activated. */
function configurationAdvice(failed: readonly string[], run: ObservedRun): Message | undefined {
  const { snapshot, before = snapshot, hop } = run;
  const activated = hop?.nodes.filter(({ node, staged }) => staged && failed.includes(node)) ?? [];
  const nodes = activated.filter((node) => !runsPreviousConfiguration(node, run));
  if (nodes.length === 0) return undefined;
  const known = [...snapshot.nodes, ...snapshot.unreadable, ...before.nodes];
  const lines = [
    ...nodes.map(
      ({ node, staged }) =>
        `The reboot of ${node} activated a staged machine configuration, which changes ${staged?.fields ?? ""}.`,
    ),
    ...stagedWarning(run, "One"),
    ...nodes.map(({ node, staged }) => {
      const address = known.find(({ name }) => name === node)?.address ?? node;
      return msg`To apply the previous configuration of ${node} again, ${reapplyAdvice(staged?.previous, address, run.request)}`;
    }),
  ];
  return joinMessages(lines, "\n");
}

/** A machine configuration has the cluster's keys, so an encrypted one is piped to talosctl and never saved. */
function reapplyAdvice(location: string | undefined, address: string, request: Request): Message {
  const apply = (file: string): string =>
    `talosctl apply-config -n ${address} --mode=staged --file ${file} && talosctl reboot -n ${address}`;
  if (location === undefined || location === "") return `run: ${apply("<your copy of it>")}`;
  if (!isEncrypted(location)) return `run: ${apply(shellQuote(location))}`;
  const hasPassphrase = request.backupStorage.encryption?.passphrasePath !== undefined;
  const key = hasPassphrase
    ? ["--passphrase-file", placeholder("file")]
    : ["--identity", placeholder("key file")];
  const pipe = (file: string | Placeholder): Message =>
    msg`${cliCommand("read-backup", { words: [...key, file] })} | ${apply("/dev/stdin")}`;
  const isInCustomStore = !isAbsolute(location) && !location.startsWith("s3://");
  if (isInCustomStore)
    return msg`download ${location}, and run: ${pipe(placeholder("downloaded file"))}`;
  return msg`run: ${pipe(location)}`;
}

function systemAdvice(
  failed: readonly string[],
  run: ObservedRun,
  code: string,
): Message | undefined {
  if (run.hop?.kind === "kubernetes") return wayBackAdvice(run, code);
  if (run.hop?.kind !== "talos") return undefined;
  const rollbacks = withoutConflicts(failed.flatMap((name) => rollbackOf(name, run) ?? []));
  const isOfWorkload = kindOfCode(code) === "workloads" || kindOfCode(code) === "regression";
  if (rollbacks.length === 0) return isOfWorkload ? wayBackAdvice(run, code) : undefined;
  const names = rollbacks.map(({ node }) => node.node);
  const isBack =
    code === "NODE_FELL_BACK" ||
    rollbacks.every((each) => hasFallenBack(each, run) || runsPreviousVersion(each.node, run));
  const first = isBack ? "" : manualAdvice(names, run);
  const edit = wayBackAdvice(run, code);
  if (edit !== undefined) return msg`${first}${edit}`;
  const nodes = names.join(", ");
  const aim = isBack ? `To keep ${nodes} on its previous system` : `To roll ${nodes} back`;
  return msg`${first}${aim}, add an override. ${overrideAdvice(rollbacks, run)}`;
}

/** talosctl reboots the node without a drain, so it is offered only for one that no run can change. */
function manualAdvice(names: readonly string[], run: Run): Message {
  const [node, other] = names.filter((name) => !isRepairable(name, run));
  if (node === undefined) return "";
  const only = other === undefined ? node : undefined;
  return msg`pulumi up cannot repair ${only ?? "these nodes"} now. Only if ${only ? "it" : "a node"} runs the new system and stays unhealthy, first run talosctl rollback ${nodeFlag(only ?? "<node>")}. `;
}

/** On the legacy path, Talos itself refuses an upgrade unless every etcd member is healthy. */
function isRepairable(name: string, { snapshot, isUnreachable }: Run): boolean {
  const node = snapshot.nodes.find((each) => each.name === name);
  if (node === undefined || isUnreachable === true) return false;
  if (node.role === "worker" || snapshot.etcd.some((view) => view.node === name)) return true;
  return hasLifecycleApi(node.talosVersion) && !needsLegacyPath(node);
}

function overrideAdvice(rollbacks: readonly Rollback[], run: ObservedRun): Message {
  const names = rollbacks.map(({ node }) => node.node);
  const held = holdCommands(names, run);
  const hazards = rollbacks.flatMap((rollback) => hazardsOf(rollback, run));
  const commands = uniqueMessages([
    ...overrideCommands(rollbacks, run),
    ...held,
    ...(hazards.length === 0 ? [] : [allowCommand(allowEntries(run.request), ...hazards)]),
  ]);
  const note = held.length === 0 ? "" : "These commands also hold back the rest of the upgrade. ";
  return msg`${note}Run: ${chain([...commands, pulumiUp])}`;
}

/** The same advice for a run that is refused before it starts. The node of a failed upgrade may be the reason. */
export function adviceAfterRefusal(run: Run): Message | undefined {
  return rollbackAdvice(run, { code: "PLAN_REFUSED" });
}

/**
 * For an error that names no node: those that an earlier run failed on, and those that are unhealthy. Any upgraded node
 * may be why a health check fails.
 */
function unhealthyNodes(
  { snapshot: { nodes, unreadable }, hop }: Run,
  code: string,
): readonly string[] {
  const unhealthy = nodes.filter(({ fallback, kubernetesReady }) => fallback ?? !kubernetesReady);
  const names = new Set([...unhealthy, ...unreadable].map(({ name }) => name));
  const changed = hop?.nodes ?? [];
  // A configuration can break a service of Talos, such as etcd, while the kubelet stays Ready.
  for (const { name, machineReady, stage } of nodes)
    if (
      (!machineReady || stage !== "running") &&
      changed.some(({ node, staged }) => staged && node === name)
    )
      names.add(name);
  const known = changed.filter(({ node, hasFailed = names.has(node) }) => hasFailed);
  const isOfCheck = code === "HEALTH_CHECK_CLOSED" || Boolean(hop?.failure?.checks?.length);
  const isAny =
    known.length === 0 && isOfCheck && (hop?.isUpgrade === true || hop?.kind === "reboot");
  return (isAny ? changed : known).map(({ node }) => node);
}

function hasFallenBack({ node }: Rollback, { snapshot }: Run): boolean {
  return snapshot.nodes.find(({ name }) => name === node.node)?.fallback?.kind === "old-slot";
}

function rollbackOf(name: string, run: Run): Rollback | undefined {
  const { hop } = run;
  const node = hop?.nodes.find((each) => each.node === name);
  if (hop === undefined || node === undefined) return undefined;
  if (node.isControlPlane && isHeldByEtcd({ ...node, to: hop.to }, run)) return undefined;
  const settings = previousSettings(node, hop, run);
  return settings.length === 0 ? undefined : { node, settings };
}

/** Nodes that share an override cannot return to different systems by editing it. The first one decides. */
function withoutConflicts(rollbacks: readonly Rollback[]): readonly Rollback[] {
  const edits = rollbacks.flatMap(({ settings }) => settings);
  const agrees = ({ name, value, index }: Setting): boolean =>
    index === undefined ||
    edits.find((first) => first.index === index && first.name === name)?.value === value;
  return rollbacks.filter(({ settings }) => settings.every(agrees));
}

function hazardsOf({ node, settings }: Rollback, run: ObservedRun): string[] {
  const { snapshot, hop } = run;
  const changes = (setting: Setting["name"]) => settings.some(({ name }) => name === setting);
  const now = snapshot.nodes.find(({ name }) => name === node.node)?.extensions ?? [];
  const running = now.map(({ name }) => name);
  const lost = extensionsWithout(running, node.extensions ?? []);
  const entries: string[] = [];
  if (hop !== undefined && changes("talosVersion") && !runsPreviousVersion(node, run)) {
    const live = run.live.find(({ name }) => name === node.node)?.talosVersion;
    entries.push(downgradeEntry(live ?? hop.to));
  }
  if (changes("schematicId") && lost.length > 0) entries.push("generic-image");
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
  { node: name, from, schematic }: ChangedNode,
  { to }: BegunHop,
  { request, snapshot, before = snapshot }: Run,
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
function overrideCommands(rollbacks: readonly Rollback[], { request }: Run): Message[] {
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
function holdCommands(names: readonly string[], { plan, request, snapshot, hop }: Run): Message[] {
  const changes = [...plan.hops, ...(plan.waiting ?? [])].flatMap((hop) => hop.changes);
  // The plan omits a node that cannot be read, although the hop may still reach it.
  const unread = snapshot.unreadable.filter(
    ({ reported }) => reported && reported.talosVersion !== hop?.to,
  );
  const hasOthers = [
    ...changes.flatMap((change) => ("node" in change ? change.node : [])),
    ...unread.map(({ name }) => name),
  ].some((name) => !names.includes(name));
  const hasKubernetes = changes.some(({ kind }) => kind === "upgrade-kubernetes");
  return [
    ...(hasOthers && request.nodeSelector ? [configRemoveCommand("nodeSelector")] : []),
    ...(hasOthers ? [configSetCommand("nodes", names.join(","))] : []),
    ...(hasKubernetes ? [configSetCommand("upgradeType", "os")] : []),
  ];
}
