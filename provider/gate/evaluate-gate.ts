import {
  type After,
  type AwaitedStack,
  type Component,
  componentNames,
  components,
  type Gate,
  openGate,
  type TargetVersions,
} from "../model/gate";
import { listed, printable } from "../model/text";
import { isOlder, type Version } from "../model/version";
import type { StackState, StoredCluster } from "./stack-state";
import { hasVersions } from "./target-versions";

export interface GateQuery {
  readonly after: After;
  /** The versions that the earlier stacks must have run. */
  readonly target: TargetVersions;
  readonly stateOf: (stack: string) => StackState | undefined;
  /** Whether a cluster is the one that waits. */
  readonly isSelf: (cluster: StoredCluster) => boolean;
  /** The time of day. */
  readonly now: number;
}

type Obstacle = Omit<AwaitedStack, "stack">;

/** Open if every cluster of every stack has run the target versions, or newer ones, for the soak time. */
export function evaluateGate(query: GateQuery): Gate {
  if (!hasVersions(query.target)) return openGate();
  const waitingFor = query.after.stacks
    .flatMap((stack) => {
      const [worst] = obstaclesOf(query.stateOf(stack), query).toSorted(worstFirst);
      return worst === undefined ? [] : [{ stack, ...worst, reason: printable(worst.reason) }];
    })
    .toSorted(worstFirst);
  const [worst] = waitingFor;
  return worst ? { state: worst.state, opensAt: worst.opensAt, waitingFor } : openGate();
}

const severity = { unreadable: 2, blocked: 1, waiting: 0 } as const;

/** By state, then those without an opening time, then the latest. */
function worstFirst(left: Obstacle, right: Obstacle): number {
  const timeOf = ({ opensAt }: Obstacle) => (opensAt ? Date.parse(opensAt) : Number.MAX_VALUE);
  return severity[right.state] - severity[left.state] || timeOf(right) - timeOf(left);
}

function obstaclesOf(state: StackState | undefined, query: GateQuery): readonly Obstacle[] {
  if (state?.kind !== "clusters")
    return [untimed("unreadable", state?.reason ?? "it was not read")];
  const { clusters } = state;
  if (clusters.length === 0) return [untimed("unreadable", "its state has no cluster")];
  if (clusters.some(query.isSelf))
    return [untimed("unreadable", "it is this cluster's own stack, which cannot go first")];
  return components.flatMap((component) => {
    const version = query.target[component];
    if (version === undefined) return [];
    return witnesses(clusters, component).flatMap((cluster) => {
      const obstacle = failureOf(cluster) ?? soakOf(cluster, { component, version }, query);
      const prefix = clusters.length > 1 ? `${cluster.name}: ` : "";
      return obstacle === undefined ? [] : [{ ...obstacle, reason: prefix + obstacle.reason }];
    });
  });
}

/** If two resources split a cluster by `upgradeType`, each is up to date only for its own component. */
function witnesses(clusters: readonly StoredCluster[], component: Component): StoredCluster[] {
  const otherType = component === "talos" ? "k8s" : "os";
  const upgrades = ({ outputs }: StoredCluster) => outputs["upgradeType"] !== otherType;
  const covered = new Set(clusters.filter(upgrades).map(({ outputs }) => outputs["clusterUid"]));
  return clusters.filter((each) => upgrades(each) || !covered.has(each.outputs["clusterUid"]));
}

function failureOf({ fallbacks, isUpdating, history }: StoredCluster): Obstacle | undefined {
  if (isUpdating) return untimed("waiting", "a pulumi up is running there, or was killed");
  if (fallbacks.length > 0) return untimed("blocked", `${listed(fallbacks)} fell back`);
  if (history === undefined) return untimed("blocked", "its last run did not finish");
  const { lastRun, talos } = history;
  if (lastRun?.result !== "failed" || talos.length > 0) return undefined;
  const how = lastRun.code === undefined ? "was killed" : `failed with ${lastRun.code}`;
  return untimed("blocked", `its last run ${how}`);
}

function soakOf(
  { history, running }: StoredCluster,
  { component, version }: { readonly component: Component; readonly version: Version },
  { after, now }: GateQuery,
): Obstacle | undefined {
  const name = componentNames[component];
  const lowest = running[component];
  if (lowest !== undefined && isOlder(lowest, version))
    return untimed("waiting", `it runs ${name} ${lowest}, not yet ${version} on all nodes`);
  const entry = history?.[component].find((each) => !isOlder(each.version, version));
  if (entry === undefined)
    return untimed("waiting", `no pulumi up has verified ${name} ${version} there`);
  const opensAt = Date.parse(entry.since) + after.soakMs;
  if (opensAt <= now) return undefined;
  const reason = `it has run ${name} ${entry.version} only since ${toSecond(Date.parse(entry.since))}`;
  return { state: "waiting", reason, opensAt: toSecond(opensAt) };
}

function untimed(state: Obstacle["state"], reason: string): Obstacle {
  return { state, reason, opensAt: null };
}

/** Rounded up, so that the gate is open at the time shown. */
function toSecond(at: number): string {
  return new Date(Math.ceil(at / 1000) * 1000).toISOString().replace(".000Z", "Z");
}
