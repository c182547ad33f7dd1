import {
  type AwaitedStack,
  componentNames,
  type ComponentVersion,
  isSameVersion,
  openOutage,
} from "../model/gate";
import { listed } from "../model/text";
import { isOlder } from "../model/version";
import type { StackUpdate } from "../ports/stacks";
import { countsAgainst, versionsIn } from "../state/read-history";
import { evaluateSoak, type Soak } from "./soak";
import type { StoredCluster } from "./stack-state";
import { buildTimeline, type Timeline } from "./timeline";

export type Obstacle = Omit<AwaitedStack, "stack">;

/** What is known about one cluster of an earlier stack. */
export interface Evidence {
  readonly stack: string;
  readonly cluster: StoredCluster;
  readonly updates: readonly StackUpdate[];
  readonly soakMs: number;
  readonly now: number;
}

interface Verdict {
  /** Undefined if the version has completed its soak. */
  readonly obstacle?: Obstacle | undefined;
  /** The cluster has had a problem with the version, and no full soak since. */
  readonly isSuspect: boolean;
}

/** Whether this very version has completed a soak on the cluster. */
export function checkVersion(wanted: ComponentVersion, evidence: Evidence): Verdict {
  const { cluster, updates, soakMs, now } = evidence;
  const { history, isUpdating } = cluster;
  const name = `${componentNames[wanted.component]} ${wanted.version}`;
  const timeline = history && { ...buildTimeline(history, updates), history };
  const isOnAllNodes = runsOnly(wanted, cluster);
  const soak = timeline && evaluateSoak(wanted, { ...timeline, soakMs, now, isOnAllNodes });
  const rejected = history?.rejected?.find(isSameVersion(wanted));
  const isCleared = (rejected?.soakedSeconds ?? -1) * 1000 >= soakMs;
  if (soak === undefined && rejected !== undefined && !isCleared)
    return {
      obstacle: untimed("blocked", `it rejected ${name}: ${rejected.reason}`),
      isSuspect: true,
    };
  // A failure after the cluster has begun to leave a version says nothing about that version.
  const isUpgrading = soak !== undefined && hasBegunUpgrade(wanted, cluster);
  const isExcused = soak?.hasLeft === true || isUpgrading || isCleared;
  const failure = isExcused ? undefined : describeFailure(wanted, cluster);
  const pending = soak
    ? checkSoak(soak, name, { ...evidence, seen: timeline.seen })
    : describeMissing(wanted, name, cluster);
  const isComplete = soak ? pending === undefined : isCleared;
  const isUnhealthy = soak?.wasUnhealthy === true || (soak?.state === "failing" && !soak.hasLeft);
  const isSuspect = !isComplete && isUnhealthy;
  if (isUpdating)
    return {
      obstacle: untimed("waiting", "a pulumi up is running there, or was killed"),
      isSuspect,
    };
  if (failure !== undefined) return { obstacle: untimed("blocked", failure), isSuspect };
  return { obstacle: isComplete ? undefined : pending, isSuspect };
}

function runsOnly({ component, version }: ComponentVersion, { outputs }: StoredCluster): boolean {
  const running = versionsIn(outputs, component);
  return running.length > 0 && running.every((each) => each === version);
}

/** Whether the last run has failed on the way to a newer version. */
function hasBegunUpgrade({ component }: ComponentVersion, { history }: StoredCluster): boolean {
  return (
    history?.lastRun?.result === "failed" && history[component].at(-1)?.upgradeStarted !== undefined
  );
}

function describeFailure(
  wanted: ComponentVersion,
  { fallbacks, history }: StoredCluster,
): string | undefined {
  const nodes = fallbacks.filter(countsAgainst(wanted)).map(({ node }) => node);
  if (nodes.length > 0) return `${listed(nodes)} fell back`;
  if (history === undefined) return "its last run did not finish";
  const { result, code } = history.lastRun ?? {};
  if (result !== "failed") return undefined;
  return code === undefined ? "its last run was killed" : `its last run failed with ${code}`;
}

function describeMissing(
  { component, version }: ComponentVersion,
  name: string,
  { running }: StoredCluster,
): Obstacle {
  const lowest = running[component] ?? version;
  if (lowest === version) return untimed("waiting", `no pulumi up has verified ${name} there`);
  const runs = `it runs ${componentNames[component]} ${lowest}`;
  return isOlder(lowest, version)
    ? untimed("waiting", `${runs}, not yet ${version} on all nodes`)
    : untimed(
        "waiting",
        `${runs}, and has no record of ${version}; after.allowNewer lets a newer version vouch for it`,
      );
}

function checkSoak(
  { state, start, wasUnhealthy }: Soak,
  name: string,
  { stack, cluster, soakMs, now, seen }: Evidence & Pick<Timeline, "seen">,
): Obstacle | undefined {
  const command = `pulumi up --stack ${stack}`;
  const outage = openOutage(cluster.history);
  const lastSeenAt = seen.at(-1) ?? start;
  const lastSeen = `was last seen healthy at ${toSecond(lastSeenAt)}`;
  switch (state) {
    case "complete":
      return undefined;
    case "ended":
      return untimed(
        "blocked",
        wasUnhealthy
          ? `it left ${name} after a problem, without a full soak since`
          : `it left ${name} during its soak, and had a problem before that ended`,
      );
    case "failing": {
      if (outage === undefined)
        return untimed("waiting", `an update could not reach it, and it ${lastSeen}`);
      const reason = `it has been unhealthy since ${toSecond(Date.parse(outage.since))}: ${outage.reason}`;
      return { ...untimed("waiting", reason), cause: "outage" };
    }
    case "stale":
      return untimed("waiting", `it ${lastSeen}, which is too long ago; run: ${command}`);
    case "running": {
      const opensAt = toSecond(start + soakMs);
      if (start + soakMs <= now)
        return untimed(
          "waiting",
          `it ${lastSeen}, before its soak ended at ${opensAt}; run: ${command}`,
        );
      const reason = `it has been healthy on ${name} only since ${toSecond(start)}, and was last seen at ${toSecond(lastSeenAt)}`;
      return { state: "waiting", reason, opensAt };
    }
  }
}

export function untimed(state: Obstacle["state"], reason: string): Obstacle {
  return { state, reason, opensAt: null };
}

/** Rounded up, so that the gate is open at the time shown. */
function toSecond(at: number): string {
  return new Date(Math.ceil(at / 1000) * 1000).toISOString().replace(".000Z", "Z");
}
