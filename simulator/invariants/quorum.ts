import type { SimulatedCluster, SimulatedEtcdMember } from "../cluster/types";
import { etcdDegradations, trackNodeHealth } from "./degradations";
import {
  disruptiveActions,
  trackDisruptions,
  graceBefore,
  graceMs,
  type Invariant,
  isOutOfService,
  type DisruptionTracker,
  ourEntryOf,
  upgradeActions,
} from "./invariant";

/** The reboot after an installation is a separate action, and the client can check while the installer runs. */
const installingGraceMs = 15_000;

/**
 * The client never causes a loss of quorum: when it takes a control-plane node down, enough other voters are started,
 * or were within the grace period. With two voters, both must be started. A single voter loses quorum on every
 * reboot, which is a hazard rather than a violation.
 */
export const neverBelowQuorum: Invariant = {
  name: "never-below-quorum",
  watch(sim, report, { controlPlaneMayStop }) {
    const disruptions = trackDisruptions(sim);
    const past = trackVoters(sim);
    const unsafe = new Set<string>();
    return {
      onChange(change) {
        const entry = ourEntryOf(change);
        const isDisruption =
          entry !== undefined &&
          (disruptiveActions.has(entry.action) || upgradeActions.has(entry.action));
        if (isDisruption && entry.node !== undefined) {
          const { node } = entry;
          const windowMs = disruptions.isUnderOurUpgrade(node)
            ? installingGraceMs
            : graceBefore(entry);
          if (past.wasSafe({ node, windowMs }, disruptions, controlPlaneMayStop))
            unsafe.delete(node);
          else unsafe.add(node);
        }
        disruptions.observe(change);
        if (change.kind !== "etcd") return;
        past.refresh();
        const now = votersNow(sim);
        if (now.voters < 2 || now.started.length >= quorum(now)) return;
        const isOurLoss = sim.etcd.members.some(
          ({ node, isStarted }) => !isStarted && unsafe.has(node) && disruptions.isOurs(node),
        );
        if (isOurLoss)
          report(`${String(now.started.length)} of ${String(now.voters)} voters are started`);
      },
    };
  },
};

interface Voters {
  readonly at: number;
  readonly voters: number;
  /** The nodes of the started voters. */
  readonly started: readonly string[];
}

/** Tracks the states of the voters during the grace period. */
function trackVoters(sim: SimulatedCluster) {
  let states: Voters[] = [votersNow(sim)];
  const refresh = (): void => {
    const now = votersNow(sim);
    states = [...since(states, now.at - graceMs), now];
  };
  return {
    refresh,
    wasSafe(
      { node, windowMs }: { readonly node: string; readonly windowMs: number },
      disruptions: DisruptionTracker,
      mayStop: boolean,
    ): boolean {
      refresh();
      return since(states, sim.clock.now() - windowMs).some((state) => {
        const left = state.started.filter((one) => one !== node && !disruptions.isOurs(one));
        return left.length >= minimumRemaining(state, mayStop);
      });
    },
  };
}

function votersNow({ clock, etcd }: SimulatedCluster): Voters {
  const voters = etcd.members.filter(({ isLearner }) => !isLearner);
  const started = voters.filter(({ isStarted }: SimulatedEtcdMember) => isStarted);
  return { at: clock.now(), voters: voters.length, started: started.map(({ node }) => node) };
}

/** The states since `time`, including the one that was current then. */
function since(states: readonly Voters[], time: number): readonly Voters[] {
  const first = states.findLastIndex(({ at }) => at <= time);
  return states.slice(Math.max(0, first));
}

/** If the control plane may stop, only the other of two voters must be started. */
function minimumRemaining(state: Voters, mayStop: boolean): number {
  return mayStop && state.voters === 2 ? 1 : quorum(state);
}

function quorum({ voters }: Voters): number {
  return Math.floor(voters / 2) + 1;
}

/** No control-plane node is taken down while etcd has a problem that is older than the grace period. */
export const etcdHealthyBeforeDisruption: Invariant = {
  name: "etcd-well-before-disruption",
  watch(sim, report) {
    const disruptions = trackDisruptions(sim);
    const since = new Map(
      etcdDegradations(sim).map((problem) => [problem, Number.NEGATIVE_INFINITY]),
    );
    const refresh = (): void => {
      const now = etcdDegradations(sim);
      for (const known of [...since.keys()]) if (!now.includes(known)) since.delete(known);
      for (const problem of now) if (!since.has(problem)) since.set(problem, sim.clock.now());
    };
    return {
      onChange(change) {
        if (change.kind === "etcd") refresh();
        const entry = ourEntryOf(change);
        const isDisruption =
          entry !== undefined &&
          (disruptiveActions.has(entry.action) || upgradeActions.has(entry.action));
        const isNew = isDisruption && !disruptions.isUnderOurUpgrade(entry.node ?? "");
        disruptions.observe(change);
        if (!isNew || sim.nodes.get(entry.node ?? "")?.role !== "controlplane") return;
        for (const [problem, began] of since)
          if (sim.clock.now() - began >= graceBefore(entry))
            report(`${entry.action} of ${entry.node ?? ""} while ${problem}`);
      },
    };
  },
};

/**
 * No control-plane node is taken down while another is down. Checked both on the request and when a node goes down, to
 * catch two consecutive requests. Nodes that other actors took down count after the grace period.
 */
export const atMostOneControlPlaneNodeDown: Invariant = {
  name: "at-most-one-control-plane-node-down",
  watch(sim, report) {
    const disruptions = trackDisruptions(sim);
    const health = trackNodeHealth(sim);
    return {
      onChange(change) {
        const entry = ourEntryOf(change);
        const node = sim.nodes.get(entry?.node ?? "");
        const isDisruption =
          entry !== undefined &&
          (disruptiveActions.has(entry.action) || upgradeActions.has(entry.action));
        const isContinuation =
          entry?.action === "down" || disruptions.isUnderOurUpgrade(node?.name ?? "");
        health.observe(change);
        if (
          node?.role === "controlplane" &&
          entry !== undefined &&
          (isDisruption || entry.action === "down")
        ) {
          const others = [...sim.nodes.values()].filter(
            (other) =>
              other.role === "controlplane" &&
              other !== node &&
              isOutOfService(other) &&
              (disruptions.isOurs(other.name) ||
                (!isContinuation && (health.unhealthyFor(other) ?? 0) >= graceMs)),
          );
          if (others.length > 0)
            report(
              `${node.name}: ${entry.action} while ${others.map(({ name }) => name).join(", ")} is down`,
            );
        }
        disruptions.observe(change);
      },
    };
  },
};
