import type { SimulatedCluster, SimulatedEtcdMember } from "../cluster/types";
import { etcdDegradations, followSickness } from "./degradations";
import {
  disruptiveActions,
  followOurDoing,
  graceBefore,
  graceMs,
  type Invariant,
  isOutOfService,
  type OurDoing,
  ourEntryOf,
  upgradeActions,
} from "./invariant";

/** The reboot after our installation is an act of its own, and we can look while the installer runs. */
const installingGraceMs = 15_000;

/**
 * Started voters never fall below quorum because of us: when we took a control-plane node down, enough others must
 * have been started, then or shortly before. Of two voters both must have been started. A single voter loses quorum
 * with each reboot, which is a hazard and no violation.
 */
export const neverBelowQuorum: Invariant = {
  name: "never-below-quorum",
  watch(sim, report, { controlPlaneMayStop }) {
    const doing = followOurDoing(sim);
    const past = followVoters(sim);
    const rash = new Set<string>();
    return {
      onChange(change) {
        const entry = ourEntryOf(change);
        const isAsked =
          entry !== undefined &&
          (disruptiveActions.has(entry.action) || upgradeActions.has(entry.action));
        if (isAsked && entry.node !== undefined) {
          const { node } = entry;
          const lookMs = doing.isUnderOurUpgrade(node) ? installingGraceMs : graceBefore(entry);
          if (past.wasSafe({ node, lookMs }, doing, controlPlaneMayStop)) rash.delete(node);
          else rash.add(node);
        }
        doing.hear(change);
        if (change.kind !== "etcd") return;
        past.look();
        const now = votersNow(sim);
        if (now.voters < 2 || now.started.length >= quorum(now)) return;
        const isOurLoss = sim.etcd.members.some(
          ({ node, isStarted }) => !isStarted && rash.has(node) && doing.isOurs(node),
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
  /** Nodes of the started ones. */
  readonly started: readonly string[];
}

/** The voters as they were in the time that a look is worth. */
function followVoters(sim: SimulatedCluster) {
  let states: Voters[] = [votersNow(sim)];
  const look = (): void => {
    const now = votersNow(sim);
    states = [...since(states, now.at - graceMs), now];
  };
  return {
    look,
    wasSafe(
      { node, lookMs }: { readonly node: string; readonly lookMs: number },
      doing: OurDoing,
      mayStop: boolean,
    ): boolean {
      look();
      return since(states, sim.clock.now() - lookMs).some((state) => {
        const left = state.started.filter((one) => one !== node && !doing.isOurs(one));
        return left.length >= leastLeft(state, mayStop);
      });
    },
  };
}

function votersNow({ clock, etcd }: SimulatedCluster): Voters {
  const voters = etcd.members.filter(({ isLearner }) => !isLearner);
  const started = voters.filter(({ isStarted }: SimulatedEtcdMember) => isStarted);
  return { at: clock.now(), voters: voters.length, started: started.map(({ node }) => node) };
}

/** The state before a time still held at it. */
function since(states: readonly Voters[], time: number): readonly Voters[] {
  const first = states.findLastIndex(({ at }) => at <= time);
  return states.slice(Math.max(0, first));
}

/** Of two voters the other one must be there, whether its quorum is or not. */
function leastLeft(state: Voters, mayStop: boolean): number {
  return mayStop && state.voters === 2 ? 1 : quorum(state);
}

function quorum({ voters }: Voters): number {
  return Math.floor(voters / 2) + 1;
}

/** We take no control-plane node down while etcd has a problem that we could have seen. */
export const etcdWellBeforeDisruption: Invariant = {
  name: "etcd-well-before-disruption",
  watch(sim, report) {
    const doing = followOurDoing(sim);
    const since = new Map(
      etcdDegradations(sim).map((complaint) => [complaint, Number.NEGATIVE_INFINITY]),
    );
    const look = (): void => {
      const now = etcdDegradations(sim);
      for (const known of [...since.keys()]) if (!now.includes(known)) since.delete(known);
      for (const complaint of now) if (!since.has(complaint)) since.set(complaint, sim.clock.now());
    };
    return {
      onChange(change) {
        if (change.kind === "etcd") look();
        const entry = ourEntryOf(change);
        const isAsked =
          entry !== undefined &&
          (disruptiveActions.has(entry.action) || upgradeActions.has(entry.action));
        const isNew = isAsked && !doing.isUnderOurUpgrade(entry.node ?? "");
        doing.hear(change);
        if (!isNew || sim.nodes.get(entry.node ?? "")?.role !== "controlplane") return;
        for (const [complaint, began] of since)
          if (sim.clock.now() - began >= graceBefore(entry))
            report(`${entry.action} of ${entry.node ?? ""} while ${complaint}`);
      },
    };
  },
};

/**
 * We take no control-plane node down while another one is down. Judged when we ask and when a node goes down, so that
 * two requests in a row are caught. What others took down counts once we could have seen it.
 */
export const atMostOneControlPlaneNodeDown: Invariant = {
  name: "at-most-one-control-plane-node-down",
  watch(sim, report) {
    const doing = followOurDoing(sim);
    const sickness = followSickness(sim);
    return {
      onChange(change) {
        const entry = ourEntryOf(change);
        const node = sim.nodes.get(entry?.node ?? "");
        const isAsked =
          entry !== undefined &&
          (disruptiveActions.has(entry.action) || upgradeActions.has(entry.action));
        const goesOn = entry?.action === "down" || doing.isUnderOurUpgrade(node?.name ?? "");
        sickness.hear(change);
        if (
          node?.role === "controlplane" &&
          entry !== undefined &&
          (isAsked || entry.action === "down")
        ) {
          const others = [...sim.nodes.values()].filter(
            (other) =>
              other.role === "controlplane" &&
              other !== node &&
              isOutOfService(other) &&
              (doing.isOurs(other.name) || (!goesOn && (sickness.sickFor(other) ?? 0) >= graceMs)),
          );
          if (others.length > 0)
            report(
              `${node.name}: ${entry.action} while ${others.map(({ name }) => name).join(", ")} is down`,
            );
        }
        doing.hear(change);
      },
    };
  },
};
