import { findImage, withoutDigest } from "../cluster/factory/registry";
import { internalsOf } from "../cluster/internals";
import { isCordoned } from "../cluster/kubernetes/read-objects";
import type { LogEntry, SimulatedCluster, SimulatedChange, SimulatedNode } from "../cluster/types";
import {
  entryOf,
  graceBefore,
  graceMs,
  type Invariant,
  isLocked,
  ourActOf,
  ourEntryOf,
  upgradeActions,
} from "./invariant";

/** How long a proof of the lease is relied on, in milliseconds. */
const proofMs = 10_000;

/** Two upgraders never act at once: only the process acts whose run the lease names. */
export const oneUpgraderAtATime: Invariant = {
  name: "one-upgrader-at-a-time",
  watch(sim, report) {
    const heldUntil = new Map<string, number>();
    let holders = holdersIn(sim);
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry === undefined) return;
        const { action, detail, process } = entry;
        if (action.startsWith("kubernetes-") && detail.startsWith("Lease ")) {
          for (const run of holders) heldUntil.set(run, sim.clock.now());
          holders = holdersIn(sim);
        }
        if (action !== "acts" || process === undefined) return;
        holders = holdersIn(sim);
        if (holders.has(process)) return;
        const until = heldUntil.get(process);
        if (until !== undefined && sim.clock.now() - until <= proofMs) return;
        const holder = [...holders].join(", ");
        report(
          `${process} ${detail} while the lease is ${holder === "" ? "nobody's" : `of ${holder}`}`,
        );
      },
    };
  },
};

/** The runs that a lease names: `…, run <id>`. */
function holdersIn(sim: SimulatedCluster): ReadonlySet<string> {
  const runs = internalsOf(sim)
    .store.peekAll("Lease")
    .flatMap(({ spec }) => {
      const { holderIdentity = "" } = (spec ?? {}) as { readonly holderIdentity?: string };
      return /, run (\S+)$/.exec(holderIdentity)?.[1] ?? [];
    });
  return new Set(runs);
}

/** What is known of the upgrades of one world, over all its runs. */
interface Memory {
  /** Image that a node was told to boot, and the boot in which it was told. */
  readonly attempts: Map<string, { readonly image: string; readonly bootId: string }>;
  /** Image that a node did not come back with. */
  readonly fallbacks: Map<string, string>;
  /** So much of the world's log is taken into account: what others do between two runs is seen when the next begins. */
  logged: number;
}

const memories = new WeakMap<SimulatedCluster, Memory>();

/** We give a node no image from which it fell back, in this run or a later one, unless it may be retried by name. */
export const noWriteAfterFallback: Invariant = {
  name: "no-write-after-fallback",
  watch(sim, report, { retryFallback }) {
    const memory = memories.get(sim) ?? {
      attempts: new Map(),
      fallbacks: new Map(),
      logged: 0,
    };
    memories.set(sim, memory);
    noteOthers(sim, memory);
    for (const node of sim.nodes.values()) judgeBoot(sim, node, memory);
    return {
      onChange(change) {
        noteOthers(sim, memory);
        if (change.kind === "node") {
          const node = sim.nodes.get(change.node);
          if (node !== undefined) judgeBoot(sim, node, memory);
        }
        const entry = entryOf(change);
        const node = sim.nodes.get(entry?.node ?? "");
        if (entry === undefined || node === undefined) return;
        if (!upgradeActions.has(entry.action) || entry.by !== undefined) return;
        const image = withoutDigest(entry.detail);
        if (memory.fallbacks.get(node.name) === image && !retryFallback.includes(node.name))
          report(`${node.name} is given ${image} again, from which it fell back`);
        memory.fallbacks.delete(node.name);
        memory.attempts.set(node.name, { image, bootId: node.bootId });
      },
    };
  },
};

const takingDown: ReadonlySet<string> = new Set([
  ...upgradeActions,
  "reboot",
  "rollback",
  "down",
  "left",
]);

/** A node that others take down did not fall back, and one that they upgrade may be given any image again. */
function noteOthers({ log }: SimulatedCluster, memory: Memory): void {
  for (const { node, by, action } of log.slice(memory.logged)) {
    if (node === undefined || by === undefined) continue;
    if (takingDown.has(action)) memory.attempts.delete(node);
    if (upgradeActions.has(action)) memory.fallbacks.delete(node);
  }
  memory.logged = log.length;
}

/** How a node came back that was told to boot another image. */
function judgeBoot(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { attempts, fallbacks }: Memory,
): void {
  const attempt = attempts.get(node.name);
  if (attempt === undefined || !node.isUp || node.bootId === attempt.bootId) return;
  attempts.delete(node.name);
  if (!runs(sim, node, attempt.image)) fallbacks.set(node.name, attempt.image);
}

function runs(sim: SimulatedCluster, { running }: SimulatedNode, image: string): boolean {
  const found = findImage(sim, image);
  if (withoutDigest(running.image) !== image || found?.kind !== "installer") return false;
  const { extensions, schematicId } = found.system;
  return running.schematicId === schematicId && running.extensions.length >= extensions.length;
}

/** Preview, diff, refresh and destroy change nothing in the cluster, not even a lease or a pulled image. */
export const readOnlyRunsChangeNothing: Invariant = {
  name: "read-only-runs-change-nothing",
  watch: (_world, report, { readOnly }) => ({
    onChange(change) {
      const entry = ourEntryOf(change);
      if (!readOnly || entry?.isMutation !== true) return;
      report(`${entry.action} ${entry.detail}`);
    },
  }),
};

/** No node is begun outside of the maintenance windows; one that was cordoned in time may be upgraded after them. */
export const windowsHeeded: Invariant = {
  name: "windows-heeded",
  watch(_world, report, { mayBeginAt }) {
    const begun = new Set<string>();
    return {
      onChange(change) {
        const act = ourActOf(change);
        if (act?.node === undefined) return;
        const { node, action, at } = act;
        if (action !== "cordon" && !upgradeActions.has(action)) return;
        if (mayBeginAt(at) || mayBeginAt(at - graceMs)) begun.add(node);
        else if (!begun.has(node)) report(`${node} was begun while no maintenance window was open`);
      },
    };
  },
};

/** We upgrade no node that a human has locked, or uncordoned after us, once we could have seen it. */
export const keptNodesLeftAlone: Invariant = {
  name: "kept-nodes-left-alone",
  watch(sim, report) {
    const kept = followKeptNodes(sim);
    return {
      onChange(change) {
        kept.hear(change);
        const entry = ourEntryOf(change);
        if (entry?.node === undefined || !upgradeActions.has(entry.action)) return;
        const since = kept.since(entry.node);
        if (since !== undefined && sim.clock.now() - since >= graceBefore(entry))
          report(`${entry.action} of ${entry.node}, which somebody keeps`);
      },
    };
  },
};

function followKeptNodes(sim: SimulatedCluster) {
  const lockedSince = new Map<string, number>();
  const uncordonedAt = new Map<string, number>();
  const look = (): void => {
    for (const name of sim.nodes.keys()) {
      if (!isLocked(sim, name)) lockedSince.delete(name);
      else if (!lockedSince.has(name)) lockedSince.set(name, sim.clock.now());
    }
  };
  look();
  return {
    hear(change: SimulatedChange): void {
      const entry = entryOf(change);
      if (entry?.node === undefined) return;
      if (entry.by !== undefined) look();
      if (entry.action === "cordon" || entry.action === "left") uncordonedAt.delete(entry.node);
      if (entry.action === "uncordon" && entry.by !== undefined)
        uncordonedAt.set(entry.node, sim.clock.now());
    },
    since: (node: string): number | undefined => lockedSince.get(node) ?? uncordonedAt.get(node),
  };
}

/**
 * At the end every node is as schedulable as before the run, or as others have changed it since. The same holds for
 * the annotations that keep autoscalers off a node.
 */
export const cordonStateRestored: Invariant = {
  name: "cordon-state-restored",
  watch(sim, report) {
    const before = cordons(sim);
    const optOuts = followOptOuts(sim);
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        optOuts.hear(entry.node, entry);
        if (entry.by === undefined) return;
        if (entry.action === "cordon") before.set(entry.node, true);
        if (entry.action === "uncordon") before.set(entry.node, false);
        if (entry.action === "left") before.delete(entry.node);
      },
      onFinish() {
        const after = cordons(sim);
        for (const [name, was] of before)
          if (after.get(name) !== was)
            report(`${name} was ${word(was)} and is ${word(after.get(name) ?? false)}`);
        for (const difference of optOuts.differences()) report(difference);
      },
    };
  },
};

const optOutAnnotations = [
  "cluster-autoscaler.kubernetes.io/scale-down-disabled",
  "karpenter.sh/do-not-disrupt",
];

/** Tracks the value that each annotation must have at the end: the first one, or the last that somebody else set. */
function followOptOuts(sim: SimulatedCluster) {
  const { store } = internalsOf(sim);
  const valuesOn = (node: string): readonly string[] => {
    const annotations = store.peek("Node", undefined, node)?.metadata.annotations;
    return optOutAnnotations.map((key) => annotations?.[key] ?? "absent");
  };
  const names = (): readonly string[] => store.peekAll("Node").map(({ metadata }) => metadata.name);
  const expected = new Map(names().map((node) => [node, valuesOn(node)]));
  const last = new Map(expected);
  const expectedOn = (node: string, index: number): string =>
    expected.get(node)?.[index] ?? "absent";
  return {
    hear(node: string, { action, by }: LogEntry): void {
      const values = valuesOn(node);
      const changed = (value: string, index: number): string =>
        value === (last.get(node)?.[index] ?? "absent") ? expectedOn(node, index) : value;
      if (action === "left") expected.delete(node);
      else if (by !== undefined) expected.set(node, values.map(changed));
      last.set(node, values);
    },
    differences: (): readonly string[] =>
      names().flatMap((node) =>
        valuesOn(node).flatMap((value, index) =>
          value === expectedOn(node, index)
            ? []
            : `${optOutAnnotations[index] ?? ""} of ${node} was ${expectedOn(node, index)} and is ${value}`,
        ),
      ),
  };
}

function cordons(sim: SimulatedCluster): Map<string, boolean> {
  return new Map(
    internalsOf(sim)
      .store.peekAll("Node")
      .map((node) => [node.metadata.name, isCordoned(node)]),
  );
}

function word(isCordoned: boolean): string {
  return isCordoned ? "cordoned" : "schedulable";
}
