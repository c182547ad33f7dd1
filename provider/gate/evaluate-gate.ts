import { fieldsOf } from "../model/fields";
import {
  type After,
  type AwaitedStack,
  type Component,
  type ComponentVersion,
  components,
  type Gate,
  isSameVersion,
  openGate,
  type TargetVersions,
} from "../model/gate";
import type { Hop } from "../model/plan";
import { describeTarget, hasVersions } from "../model/target-versions";
import { listed, printable } from "../model/text";
import { compareVersions, isOlder, type Version } from "../model/version";
import type { StackUpdates } from "../ports/stacks";
import { checkVersion, type Evidence, type Obstacle, untimed } from "./check-version";
import type { StackState, StoredCluster } from "./stack-state";

export interface GateQuery {
  readonly after: After;
  /** The versions that must have soaked on the earlier stacks. */
  readonly target: TargetVersions;
  /** Further hops. They need no soak, but no earlier stack may have been unhealthy on them. */
  readonly hops?: readonly Pick<Hop, "kind" | "to">[];
  /** The newest versions that the waiting cluster runs. */
  readonly running?: TargetVersions;
  readonly stateOf: (stack: string) => StackState | undefined;
  /** Undefined if they were not read, so that only the state counts. */
  readonly updatesOf: (stack: string) => StackUpdates | undefined;
  /** The stacks that those in `after` follow in turn. Only their problems and pauses count. */
  readonly ancestors?: readonly string[];
  /** Whether a cluster is the one that waits. */
  readonly isSelf: (cluster: StoredCluster) => boolean;
  /** The time of day. */
  readonly now: number;
}

/** Open if each target version has completed a soak on every cluster of every listed stack, and none is paused. */
export function evaluateGate(query: GateQuery): Gate {
  const waitingFor = findAwaited(query);
  const [worst] = waitingFor;
  if (worst === undefined) {
    const notes = describeLimits(query).map((note) => printable(note));
    return { ...openGate(), ...(notes.length > 0 && { notes }) };
  }
  const passing = findPassing(query);
  return { state: worst.state, opensAt: worst.opensAt, waitingFor, ...(passing && { passing }) };
}

function findAwaited(query: GateQuery): AwaitedStack[] {
  const { after, ancestors = [], target, hops = [] } = query;
  if (!hasVersions(target) && hops.length === 0) return [];
  return [...after.stacks, ...ancestors]
    .flatMap((stack) => {
      const required = after.stacks.includes(stack) ? listVersions(target) : [];
      const unusable = required.length === 0 ? undefined : whyUnusable(stack, query);
      const [worst] = unusable
        ? [untimed("unreadable", unusable)]
        : findObstacles(stack, required, query).toSorted(worstFirst);
      return worst === undefined ? [] : [{ stack, ...worst, reason: printable(worst.reason) }];
    })
    .toSorted(worstFirst);
}

const severity = { unreadable: 2, blocked: 1, waiting: 0 } as const;

/** By state, then those without an opening time, then the latest. */
function worstFirst(left: Obstacle, right: Obstacle): number {
  const timeOf = ({ opensAt }: Obstacle) => (opensAt ? Date.parse(opensAt) : Number.MAX_VALUE);
  return severity[right.state] - severity[left.state] || timeOf(right) - timeOf(left);
}

function listVersions(target: TargetVersions): readonly ComponentVersion[] {
  return components.flatMap((component) => {
    const version = target[component];
    return version === undefined ? [] : { component, version };
  });
}

function listClusters(stack: string, { stateOf, isSelf }: GateQuery): readonly StoredCluster[] {
  const state = stateOf(stack);
  return state?.kind === "clusters" ? state.clusters.filter((each) => !isSelf(each)) : [];
}

function whyUnusable(stack: string, { stateOf, updatesOf, isSelf }: GateQuery): string | undefined {
  const [state, updates] = [stateOf(stack), updatesOf(stack)];
  if (state?.kind !== "clusters") return state?.reason ?? "it was not read";
  if (state.clusters.length === 0) return "its state has no cluster";
  if (state.clusters.some(isSelf)) return "it is this cluster's own stack, which cannot go first";
  return updates?.kind === "unreadable" ? updates.reason : undefined;
}

function findObstacles(
  stack: string,
  required: readonly ComponentVersion[],
  query: GateQuery,
): readonly Obstacle[] {
  const { after, target, hops = [], now } = query;
  const [clusters, read] = [listClusters(stack, query), query.updatesOf(stack)];
  if (clusters.some(({ outputs }) => fieldsOf(outputs["gate"])["pause"] !== undefined))
    return [untimed("waiting", "its upgrades are paused until someone runs resume there")];
  const updates = read?.kind === "updates" ? read.updates : [];
  const passed = hops.flatMap(({ kind, to }) =>
    kind === "reboot" ? [] : { component: kind, version: to },
  );
  return [...listVersions(target), ...passed].flatMap((wanted) =>
    clustersUpgrading(clusters, wanted.component).flatMap((cluster) => {
      const evidence = { stack, cluster, updates, soakMs: after.soakMs, now };
      const { obstacle, isSuspect } = checkVersion(wanted, evidence);
      if (obstacle === undefined) return [];
      const isRequired = required.some(isSameVersion(wanted));
      if (!isSuspect && (!isRequired || (after.allowNewer && isVouchedFor(wanted, evidence))))
        return [];
      const prefix = clusters.length > 1 ? `${cluster.name}: ` : "";
      const isPassedThrough = hasVersions(target) && target[wanted.component] !== wanted.version;
      const suffix = isPassedThrough ? "; pin another patch of that minor in supportMatrix" : "";
      return { ...obstacle, reason: prefix + obstacle.reason + suffix };
    }),
  );
}

function isVouchedFor({ component, version }: ComponentVersion, evidence: Evidence): boolean {
  return (evidence.cluster.history?.[component] ?? []).some(
    (newer) =>
      isOlder(version, newer.version) &&
      checkVersion({ component, version: newer.version }, evidence).obstacle === undefined,
  );
}

/** If two resources split a cluster by `upgradeType`, each is up to date only for its own component. */
function clustersUpgrading(
  clusters: readonly StoredCluster[],
  component: Component,
): StoredCluster[] {
  const otherType = component === "talos" ? "k8s" : "os";
  const upgrades = ({ outputs }: StoredCluster) => outputs["upgradeType"] !== otherType;
  const covered = new Set(clusters.filter(upgrades).map(({ outputs }) => outputs["clusterUid"]));
  return clusters.filter((each) => upgrades(each) || !covered.has(each.outputs["clusterUid"]));
}

/** Whether the version passes if it is the only one requested. */
function passes({ component, version }: ComponentVersion, query: GateQuery): boolean {
  return findAwaited({ ...query, target: { [component]: version }, hops: [] }).length === 0;
}

/** A component without a version that passes must stay on the running one, or the gate would remain closed. */
function findPassing(query: GateQuery): Gate["passing"] {
  const clusters = query.after.stacks.flatMap((stack) => listClusters(stack, query));
  const closed = listVersions(query.target).filter((wanted) => !passes(wanted, query));
  const options = closed.map(({ component }) => {
    const running = query.running?.[component];
    const recorded = clusters.flatMap(({ history }) => history?.[component] ?? []);
    const newer = [...new Set(recorded.map(({ version }) => version))]
      .filter((version) => running !== undefined && isOlder(running, version))
      .filter((version) => passes({ component, version }, query))
      .toSorted((left, right) => compareVersions(right, left));
    const staying: Version[] = running === undefined ? [] : [running];
    return { component, newer, versions: newer.length > 0 ? newer : staying };
  });
  if (options.every(({ newer }) => newer.length === 0)) return undefined;
  return Object.fromEntries(options.map(({ component, versions }) => [component, versions]));
}

/** What an open gate does not guarantee. */
function describeLimits(query: GateQuery): readonly string[] {
  const { after, ancestors = [], target, stateOf } = query;
  const exactly = { ...query, after: { stacks: after.stacks, soakMs: after.soakMs } };
  const vouched = listVersions(after.allowNewer ? target : {})
    .filter((wanted) => !passes(wanted, exactly))
    .map(({ component, version }) => describeTarget({ [component]: version }))
    .map((name) => `${name} itself has not soaked: a newer version vouches for it.`);
  const unread = ancestors.filter((stack) => stateOf(stack)?.kind !== "clusters");
  if (unread.length === 0) return vouched;
  return [...vouched, `Cannot read whether ${listed(unread)} rejected these versions.`];
}
