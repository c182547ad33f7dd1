import { render } from "../errors/render";
import { adviceFromData } from "../errors/shell-commands";
import { addToAllow, chain, configSetCommand } from "../errors/commands";
import { joinMessages, type Message, msg } from "../errors/message";
import { stageEtcdChange } from "../model/etcd";
import type { Finding, Hop } from "../model/plan";
import type { Advisory } from "../model/releases";
import type { Hazard } from "../model/request";
import { byName, listed } from "../model/text";
import {
  highestVersion,
  isAtLeastMinor,
  isInRange,
  isOlder,
  lowestVersion,
  minorOf,
  type Version,
} from "../model/version";
import { conditionEvaluator, type ConditionSubject, type Evidence, evidenceOf } from "./conditions";
import { isBetween } from "./matrix";
import { isRebootOnly } from "../model/plan";
import { stepsOf } from "../errors/steps";
import { machineConfigCommand, withClientCheck } from "../model/lossy-talosctl";
import { isOverrulable, otherAdvisories } from "../model/overrulable";

export interface AdvisoryNode extends ConditionSubject {
  readonly name: string;
  /** Before the first hop. */
  readonly talosVersion: Version;
  /** For the commands in remedies; absent without a live cluster. */
  readonly address?: string;
}

/** An advisory that applies to a plan. It holds no configuration values. */
export interface AdvisoryMatch {
  readonly advisory: Advisory;
  /** Sorted. */
  readonly nodes: readonly string[];
  /** The configuration paths and extensions that met the condition, sorted. */
  readonly evidence: readonly string[];
  /** False if the condition could be decided for none of the nodes. */
  readonly isCertain: boolean;
  /** The advisory's remedy with the addresses of the nodes; absent if they are not known. */
  readonly remedy?: Message;
  /** The commands of the advisory's `fix`, one per node. */
  readonly commands?: readonly Message[];
  /** A warning of the release data that blocks, because a later patch fixes it. */
  readonly isAvoidable?: true;
  /** The `talosVersion` that avoids it. */
  readonly fixedTalos?: Version;
}

/** A blocker whose hazard is allowed becomes a warning. */
export function withAllowedHazards(
  advisories: readonly Advisory[],
  allow: readonly Hazard[],
): readonly Advisory[] {
  return advisories.map((advisory) => {
    const { severity, hazard } = advisory;
    const isAllowed = severity === "blocker" && hazard !== undefined && allow.includes(hazard);
    return isAllowed ? { ...advisory, severity: "warning" } : advisory;
  });
}

/**
 * The blockers for a failure that may or may not happen. A revert, or the rest of a hop that has begun, only gets a
 * warning: refusing it would leave the cluster on a failed version, or between two.
 */
const blocksOnlyNewUpgrades: readonly string[] = ["kubelet-restart-hangs"];

/**
 * The advisories that apply, or may apply, to these hops of these nodes, in the order given. `begun` is the version of
 * a Kubernetes hop that has begun.
 */
export function matchAdvisories(
  advisories: readonly Advisory[],
  hops: readonly Pick<Hop, "changes">[],
  nodes: readonly AdvisoryNode[],
  begun?: Version,
): readonly AdvisoryMatch[] {
  const changes = hops.flatMap((hop) => hop.changes);
  const evaluate = conditionEvaluator(nodes);
  return advisories.flatMap((advisory) => {
    const isKubernetes = advisory.component === "kubernetes";
    const covered = changes.flatMap((change, index) => {
      const move = moveOf(advisory.component, change);
      return move && isBetween(advisory, move.from, move.to) ? { ...change, ...move, index } : [];
    });
    if (covered.length === 0) return [];
    const names = new Set(covered.flatMap((change) => ("node" in change ? change.node : [])));
    const { talos } = advisory;
    const runsTalos = (node: AdvisoryNode): boolean =>
      talos === undefined ||
      covered.some(({ index }) => isInRange(talosAfter(changes.slice(0, index), node), talos));
    const results = nodes
      .filter(runsTalos)
      .filter(({ name }) => isKubernetes || names.has(name))
      .map((node) => ({ node, result: evaluate(advisory.when ?? {}, node) }))
      .filter(({ result }) => result !== "no");
    if (results.length === 0) return [];
    const certain = results.filter(({ result }) => result !== "unknown");
    const isCertain = certain.length > 0;
    const affected = (isCertain ? certain : results)
      .map(({ node, result }) => ({ ...node, found: evidenceOf(result) }))
      .toSorted(byName);
    const isExcused =
      advisory.severity === "blocker" &&
      blocksOnlyNewUpgrades.includes(advisory.code) &&
      covered.every(({ from, to }) => to === begun || isOlder(to, from));
    return {
      advisory: withMinors(isExcused ? { ...advisory, severity: "warning" } : advisory, covered),
      nodes: affected.map(({ name }) => name),
      evidence: [...new Set(affected.flatMap(({ found }) => found.map(({ text }) => text)))].sort(),
      isCertain,
      ...remedyFor(advisory, affected),
    };
  });
}

/** The Talos version that a node runs after these changes. */
export function talosAfter(
  changes: readonly Hop["changes"][number][],
  node: Pick<AdvisoryNode, "name" | "talosVersion">,
): Version {
  const last = changes.findLast((change) => "node" in change && change.node === node.name);
  return last?.to ?? node.talosVersion;
}

type Move = Pick<Hop, "from" | "to">;

/** The versions of a component before and after a change. Undefined if the change is not about it. */
function moveOf(
  component: Advisory["component"],
  change: Hop["changes"][number],
): Move | undefined {
  if (change.kind === "upgrade-kubernetes") return component === "kubernetes" ? change : undefined;
  return component === "etcd"
    ? change.etcd
    : component === "talos" && !isRebootOnly(change)
      ? change
      : undefined;
}

function withMinors(advisory: Advisory, moves: readonly Move[]): Advisory {
  const from = minorOf(lowestVersion(moves.map((move) => move.from)) ?? "");
  const to = minorOf(highestVersion(moves.map((move) => move.to)) ?? "");
  const fillIn = (text: string): string => text.replaceAll("<from>", from).replaceAll("<to>", to);
  const { message, summary } = advisory;
  return { ...advisory, message: fillIn(message), ...(summary && { summary: fillIn(summary) }) };
}

interface AffectedNode {
  readonly talosVersion: Version;
  readonly address?: string;
  readonly found: readonly Evidence[];
}

function remedyFor(
  { remedy, fix }: Advisory,
  affected: readonly AffectedNode[],
): Pick<AdvisoryMatch, "remedy" | "commands"> {
  const addresses = affected.flatMap(({ address }) => address ?? []);
  if (addresses.length < affected.length) return {};
  const located = remedy.replaceAll("<addresses>", addresses.join(" "));
  if (affected.some(restartsEtcd))
    return { remedy: msg`${adviceFromData(located)} ${stageEtcdChange}.` };
  const versions = affected.map(({ talosVersion }) => talosVersion);
  const steps = stepsOf(adviceFromData(located)).flatMap(({ text, command = "" }) => [
    text,
    render(command).includes(" edit machineconfig ") ? withClientCheck(command, versions) : command,
  ]);
  return {
    remedy: joinMessages(steps, ""),
    commands: fix === undefined ? [] : affected.flatMap(removalCommand),
  };
}

/** Whether a patch of what was found would restart the node's etcd at once. One command would stop all members. */
function restartsEtcd({ talosVersion, found }: AffectedNode): boolean {
  const isOfEtcd = ({ text }: Evidence): boolean =>
    /^(?:cluster\.etcd\.|Etcd\w+Config )/.test(text);
  return isAtLeastMinor(talosVersion, 15) && found.some(isOfEtcd);
}

/** Talos fails a `$patch: delete` of a field that is absent, so each node gets its own command. */
function removalCommand({ address = "", talosVersion, found }: AffectedNode): readonly Message[] {
  const patches = new Map<string | undefined, Patch>();
  for (const { field } of found) {
    // Other names would need shell quoting.
    if (field === undefined || !/^[\w./-]+$/.test([field.kind, ...field.keys].join(""))) return [];
    const { kind, keys } = field;
    const empty = kind === undefined ? {} : { apiVersion: "v1alpha1", kind };
    patches.set(kind, withDeletion(patches.get(kind) ?? empty, keys));
  }
  const flags = [...patches.values()].map((patch) => `-p '${JSON.stringify(patch)}'`);
  return flags.length === 0
    ? []
    : [machineConfigCommand("patch", [talosVersion], `-n ${address} ${flags.join(" ")}`)];
}

interface Patch {
  readonly [key: string]: Patch | string | undefined;
}

function withDeletion(patch: Patch, [key, ...rest]: readonly string[]): Patch {
  if (key === undefined) return { $patch: "delete" };
  const child = patch[key];
  return { ...patch, [key]: withDeletion(typeof child === "object" ? child : {}, rest) };
}

/** One finding for all nodes. */
export function advisoryFinding(match: AdvisoryMatch): Finding {
  const { advisory, remedy = adviceFromData(advisory.remedy), commands = [], fixedTalos } = match;
  const { code, severity, hazard, message, summary, source } = advisory;
  const sentences = [
    remedy,
    ...(hazard !== undefined && severity === "blocker" ? [msg`Then ${addToAllow(hazard)}.`] : []),
    `See ${source} for details.`,
    ...(fixedTalos === undefined
      ? []
      : [msg`To request it: ${configSetCommand("talosVersion", fixedTalos)}`]),
    ...(commands.length === 0 ? [] : [msg`Run: ${chain(commands)}`]),
  ];
  return {
    code,
    severity,
    ...(match.isAvoidable && !isOverrulable(code) && { overruledAs: otherAdvisories }),
    message: `${message}${describeNodes(match)}`,
    remedy: joinMessages(sentences, " "),
    // What could not be checked must not read as certain.
    ...(summary !== undefined && match.isCertain && { summary }),
    ...(severity !== "blocker" && commands.length === 0 && { shortRemedy: remedy }),
    ...(advisory.when && { objects: match.nodes.map((name) => ({ kind: "Node", name })) }),
  };
}

function describeNodes({ advisory, nodes, evidence, isCertain }: AdvisoryMatch): string {
  const where = listed(nodes, 10);
  if (!isCertain) return ` The machine configuration of ${where} could not be checked for this.`;
  if (evidence.length > 0) return ` Found on ${where}: ${listed(evidence, 10)}.`;
  return advisory.when === undefined ? "" : ` This affects ${listed(nodes)}.`;
}
