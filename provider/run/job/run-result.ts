import { messageOf } from "../../errors/message-of";
import type { Message } from "../../errors/message-parts";
import { UpgradeError } from "../../errors/upgrade-error";
import { configuredVersion } from "../../model/changes/kubernetes-images";
import type { Fallback } from "../../model/fallback";
import {
  type ConfiguredComponent,
  controlPlaneNames,
  isSameMachine,
  type Node,
} from "../../model/node";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { BackupState, ReportedCheck, StepDurations, TalosctlState } from "../../model/state";
import { counted, groupBy } from "../../model/text";
import type { BegunHop } from "../../model/unresolved";
import { PortError } from "../../ports";
import { FileError, unusableFile } from "../../ports/file-error";
import type { Timing } from "./owners/timings";

/** The state after a run, however it ended. */
export interface RunFacts {
  /** The cluster when the run began. */
  readonly before: ClusterSnapshot;
  /** The cluster as it was last observed. */
  readonly snapshot: ClusterSnapshot;
  /** What is still pending, as sentences; empty when done. */
  readonly pending: readonly string[];
  /** What this run changed: one sentence per change, without a full stop. */
  readonly changed: readonly string[];
  /** The findings, checks and signals that `allow` has overruled. Default: none. */
  readonly overruled?: readonly string[];
  /** After a success, a sentence for each entry of `allow` that had an effect. Default: none. */
  readonly allowed?: readonly string[];
  readonly backup: BackupState | undefined;
  readonly talosctl: TalosctlState | undefined;
  /** Milliseconds since 1970. */
  readonly started: number;
  readonly finished: number;
  readonly durations: StepDurations;
  readonly checks: readonly ReportedCheck[];
  /** Nodes that fell back in this run. */
  readonly fallbacks: readonly Fallback[];
  /** Names of the nodes whose earlier fallback this run cleared. */
  readonly cleared: readonly string[];
  /** The last hop in which this run, or one that it resumed, changed the cluster. */
  readonly hop?: BegunHop | undefined;
  /** The last change and its way back, if the cluster did not respond when the run ended. */
  readonly silentChange?: Message;
}

/** A failed run returns the same facts as a successful one, plus its error. */
export type RunResult =
  | ({ readonly kind: "done" } & RunFacts)
  | ({ readonly kind: "failed"; readonly error: UpgradeError } & RunFacts);

/**
 * Describes how the cluster has changed: one sentence per change, without a full stop. Equal changes are grouped. `booted`
 * has the Talos version that the run last saw on each node that it rebooted, in case the node cannot be read now.
 */
export function describeChanges(
  before: ClusterSnapshot,
  now: ClusterSnapshot,
  booted: ReadonlyMap<string, { readonly to: string }> = new Map(),
): readonly string[] {
  const names = new Set([...now.nodes, ...now.unreadable].map(({ name }) => name));
  const gone = before.nodes.filter(({ name }) => !names.has(name));
  const pairs = now.nodes
    .filter((node) => !before.unreadable.some(({ name }) => name === node.name))
    .map((node) => ({ node, earlier: before.nodes.find(({ name }) => name === node.name) }));
  const stayed = pairs.filter(
    (pair): pair is Pair => pair.earlier !== undefined && isSameMachine(pair.earlier, pair.node),
  );
  const removed = gone.filter((node) => !now.nodes.some((other) => isRenamed(node, other)));
  const unread = before.nodes
    .filter(({ name }) => now.unreadable.some((node) => node.name === name))
    .map((earlier) => {
      const talosVersion = booted.get(earlier.name)?.to ?? earlier.talosVersion;
      return { earlier, node: { ...earlier, talosVersion } };
    });
  const moves = movesOf([...stayed, ...unread], before, now);
  return [
    ...describeMoves(moves, names.size),
    ...describeCordons(stayed),
    ...pairs.flatMap(({ earlier, node }) => arrival(earlier, node, gone)),
    ...removed.map(({ name }) => `${name} has left the cluster`),
  ];
}

/** A machine before and after. */
interface Pair {
  readonly earlier: Node;
  readonly node: Node;
}

function arrival(earlier: Node | undefined, node: Node, gone: readonly Node[]): readonly string[] {
  if (earlier !== undefined)
    return isSameMachine(earlier, node) ? [] : [`${node.name} was replaced by another machine`];
  const renamed = gone.find((other) => isRenamed(other, node));
  return [renamed === undefined ? `${node.name} is new` : `${renamed.name} is now ${node.name}`];
}

function isRenamed(earlier: Node, now: Node): boolean {
  return earlier.systemUuid !== "" && earlier.systemUuid === now.systemUuid;
}

function describeCordons(pairs: readonly Pair[]): readonly string[] {
  const changed = pairs.filter(({ earlier, node }) => earlier.unschedulable !== node.unschedulable);
  const byState = groupBy(changed, ({ node }) =>
    node.unschedulable ? "cordoned" : "schedulable again",
  );
  return [...byState].map(([state, same]) =>
    same.length === 1 ? `${same[0].node.name} is ${state}` : `${same.length} nodes are ${state}`,
  );
}

/** The change of one component on one node. */
interface Move {
  readonly name: string;
  readonly node: string;
  readonly from: string | undefined;
  readonly to: string | undefined;
}

type Versions = Pick<Move, "from" | "to">;

/** By component, in the order in which an upgrade changes them. */
function movesOf(
  pairs: readonly Pair[],
  before: ClusterSnapshot,
  now: ClusterSnapshot,
): readonly Move[] {
  const [earlierProxies, proxies] = [before, now].map(
    ({ kubeProxy }) => new Map(kubeProxy.map(({ node, version }) => [node, version])),
  );
  const of = (name: string, versionsOf: (pair: Pair) => Versions): readonly Move[] =>
    pairs.map((pair) => ({ name, node: pair.node.name, ...versionsOf(pair) }));
  return [
    ...controlPlaneNames.flatMap((name) => of(name, (pair) => componentVersions(name, pair))),
    ...of("kube-proxy", ({ node: { name } }) => ({
      from: earlierProxies?.get(name),
      to: proxies?.get(name),
    })),
    ...of("kubelet", (pair) => componentVersions("kubelet", pair)),
    ...of("Talos", ({ earlier, node }) => ({ from: earlier.talosVersion, to: node.talosVersion })),
    ...of("schematic", ({ earlier, node }) => ({
      from: earlier.schematic?.id ?? "none",
      to: node.schematic?.id ?? "none",
    })),
  ].filter(({ from, to }) => from !== undefined && to !== undefined && from !== to);
}

/** A component that does not start reports its old version, or none. Its machine configuration has changed all the same. */
function componentVersions(name: ConfiguredComponent, { earlier, node: now }: Pair): Versions {
  const configured = [earlier, now].map((node) => configuredVersion(node, name));
  const [ran, runs] = [earlier, now].map(({ kubeletVersion, components }) =>
    name === "kubelet" ? kubeletVersion : components.find((pod) => pod.name === name)?.version,
  );
  const [from = ran, to = runs] = configured[0] === configured[1] ? [ran, runs] : configured;
  return { from, to };
}

function describeVersions({ from = "", to = "" }: Versions): string {
  return `${from} → ${to}`;
}

/** Each component is counted by itself. Those that made the same change on the same nodes share a sentence. */
function describeMoves(moves: readonly Move[], total: number): readonly string[] {
  const groups = groupBy(moves, (move) => `${move.name} ${describeVersions(move)}`);
  const changes = [...groups.values()].map((same) => ({
    name: same[0].name,
    versions: describeVersions(same[0]),
    nodes: same.map(({ node }) => node),
  }));
  const shared = groupBy(changes, ({ versions, nodes }) => [versions, ...nodes].join());
  return [...shared.values()].map((same) => {
    const [{ versions, nodes }] = same;
    const names = same.map(({ name }) => name).join(", ");
    const all = nodes.length === total ? "all " : "";
    const where = nodes.length === 1 ? nodes.join() : `${all}${nodes.length} nodes`;
    return `${names.replace(controlPlaneNames.join(", "), "control plane")} ${versions} on ${where}`;
  });
}

/** One sentence for all drains; none if they have evicted nothing. `counts` is by node name. */
export function describeEvictions(counts: ReadonlyMap<string, number>): readonly string[] {
  const pods = [...counts.values()].reduce((sum, count) => sum + count, 0);
  return pods === 0 ? [] : [`${counted(pods, "pod")} evicted from ${counted(counts.size, "node")}`];
}

/** The mean duration of each kind of change that the run made, rounded to milliseconds. */
export function meanDurations(timings: readonly Timing[]): StepDurations {
  const means = [...groupBy(timings, ({ kind }) => kind)].map(
    ([kind, all]) =>
      [kind, Math.round(all.reduce((sum, { ms }) => sum + ms, 0) / all.length)] as const,
  );
  return Object.fromEntries(means);
}

/** Converts any failure of a run into a user-facing error. */
export function toUpgradeError(error: unknown): UpgradeError {
  if (error instanceof UpgradeError) return error;
  if (error instanceof FileError) return unusableFile(error);
  const reason = messageOf(error);
  const code = error instanceof PortError ? "CLUSTER_CALL_FAILED" : "RUN_BROKE";
  return new UpgradeError(code, { values: { reason }, cause: error });
}
