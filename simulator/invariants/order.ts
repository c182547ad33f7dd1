import { findImage, type RegistryImage, withoutDigest } from "../cluster/factory/registry";
import type { InstalledSystem, LogEntry, SimulatedCluster, SimulatedNode } from "../cluster/types";
import { followDegradations, followSickness } from "./degradations";
import {
  entryOf,
  followOurDoing,
  graceBefore,
  type Invariant,
  isLocked,
  ourActOf,
  ourEntryOf,
  upgradeActions,
} from "./invariant";

/** We start no second worker of a run before a first one has come back with the target, where none ran it. */
export const canaryFirst: Invariant = {
  name: "canary-first",
  watch(sim, report) {
    /** Workers that were started and have not come back with what they were given, and its version. */
    const started = new Map<string, string>();
    /** Systems with which a worker has come back: it may have left since. */
    const seen: InstalledSystem[] = [];
    return {
      onChange(change) {
        const entry = entryOf(change);
        const node = sim.nodes.get(entry?.node ?? "");
        if (entry?.action === "left") started.delete(entry.node ?? "");
        if (entry?.action === "ready" && node !== undefined) {
          const isBack = node.running.talosVersion === started.get(node.name);
          if (isBack && started.delete(node.name)) seen.push(node.running);
        }
        if (entry === undefined || node?.role !== "worker" || !upgradeActions.has(entry.action))
          return;
        if (entry.by !== undefined) {
          started.delete(node.name);
          return;
        }
        const image = findImage(sim, entry.detail);
        if (image?.kind !== "installer") return;
        const others = [...started.keys()].filter((name) => name !== node.name);
        started.set(node.name, image.system.talosVersion);
        if (others.length === 0 || isProven(sim, node, { target: image.system, seen })) return;
        report(
          `${node.name} is started before ${others.join(", ")} has come back with ${image.system.talosVersion}`,
        );
      },
    };
  },
};

type Target = Extract<RegistryImage, { readonly kind: "installer" }>["system"];

/** Whether a worker runs the target version well, or the schematic where the version stays, or did in this run. */
function isProven(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { target, seen }: { readonly target: Target; readonly seen: readonly InstalledSystem[] },
): boolean {
  const isSchematicOnly = node.running.talosVersion === target.talosVersion;
  const well = [...sim.nodes.values()].filter(
    ({ role, readyBootId, bootId, isUp }) => role === "worker" && isUp && readyBootId === bootId,
  );
  return [...well.map(({ running }) => running), ...seen].some(
    ({ talosVersion, schematicId }) =>
      talosVersion === target.talosVersion &&
      (!isSchematicOnly || schematicId === target.schematicId),
  );
}

/**
 * While none of our nodes is away, we begin with no other as long as kube-proxy, CoreDNS or the diagnostics of a
 * machine show a problem. It counts where it was there when we last looked at the whole cluster: at the start, or
 * when our last node came back.
 */
export const clusterWholeBeforeNextNode: Invariant = {
  name: "cluster-whole-before-next-node",
  watch(sim, report) {
    const doing = followOurDoing(sim);
    const degradations = followDegradations(sim);
    let lookedAt = sim.clock.now();
    return {
      onChange(change) {
        degradations.hear(change);
        const entry = ourEntryOf(change);
        if (entry?.action === "ready" && doing.isUnderOurUpgrade(entry.node ?? ""))
          lookedAt = sim.clock.now();
        const isAlone = [...sim.nodes.keys()].every((node) => !doing.isOurs(node));
        const act = ourActOf(change);
        if (act?.action === "cordon" && isAlone)
          for (const degradation of degradations.lasting(sim.clock.now() - lookedAt))
            report(`${act.action} of ${act.node ?? ""} while ill: ${degradation}`);
        doing.hear(change);
      },
    };
  },
};

/**
 * We upgrade no node while a control-plane node is not ready, an etcd member has not started, or a worker is not
 * ready that we did not take down. `workers-down-limit` counts our own. What others did counts once we could have
 * seen it.
 */
export const noUpgradeWhileAnotherIsUnhealthy: Invariant = {
  name: "no-upgrade-while-another-is-unhealthy",
  watch(sim, report) {
    const touched = new Set<string>();
    const sickness = followSickness(sim);
    const isOurConcern = (node: SimulatedNode, worthMs: number): boolean => {
      if (touched.has(node.name)) return node.role === "controlplane";
      return (sickness.sickFor(node) ?? 0) >= worthMs;
    };
    return {
      onChange(change) {
        sickness.hear(change);
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        if (entry.action === "ready") touched.delete(entry.node);
        if (!upgradeActions.has(entry.action)) return;
        if (entry.by !== undefined) {
          touched.delete(entry.node);
          return;
        }
        const sick = [...sim.nodes.values()].filter(
          (node) =>
            node.name !== entry.node &&
            sickness.sickFor(node) !== undefined &&
            isOurConcern(node, graceBefore(entry)),
        );
        touched.add(entry.node);
        if (sick.length > 0)
          report(
            `${entry.action} of ${entry.node} while ${sick.map(({ name }) => name).join(", ")} is unhealthy`,
          );
      },
    };
  },
};

/** A node has fetched the image that it is given when we cordon it: one that cannot be had costs no pod its place. */
export const imageBeforeDrain: Invariant = {
  name: "image-before-drain",
  watch(sim, report) {
    /** By node that we have cordoned: the images that lay there then. */
    const atCordon = new Map<string, ReadonlySet<string>>();
    return {
      onChange(change) {
        const { node, action } = entryOf(change) ?? {};
        if (node === undefined) return;
        if (action === "uncordon" || action === "left") atCordon.delete(node);
        const act = ourActOf(change);
        if (act === undefined) return;
        if (act.action === "cordon")
          atCordon.set(node, new Set(sim.nodes.get(node)?.images.system));
        if (!upgradeActions.has(act.action) || sim.fired.has("talosctl-exits-without-doing"))
          return;
        const image = withoutDigest(act.detail.split(" ").at(-1) ?? "");
        if (atCordon.get(node)?.has(image) === false)
          report(`${node} was drained for ${image}, which it had not fetched`);
      },
    };
  },
};

/**
 * Every node has fetched its image before the first one is upgraded, so that an unreachable registry stops us in
 * time. Machines that joined during the run and locked nodes are excepted, and so is a talosctl that only says that
 * it has pulled.
 */
export const imagesBeforeFirstNode: Invariant = {
  name: "images-before-first-node",
  watch(sim, report) {
    const machines = new Set([...sim.nodes.values()].map(({ uuid }) => uuid));
    /** Names of the nodes that were locked since we watch. */
    const locked = new Set([...sim.nodes.keys()].filter((name) => isLocked(sim, name)));
    const holders = new Map<string, Set<string>>();
    for (const { name, images } of sim.nodes.values())
      for (const image of [...images.system, ...images.cri, ...images.inmem])
        hold(holders, withoutDigest(image), name);
    /** By image: the nodes that had not fetched it when the first one was given it. */
    const without = new Map<string, ReadonlySet<string>>();
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        if (entry.by !== undefined && isLocked(sim, entry.node)) locked.add(entry.node);
        const image = withoutDigest(entry.detail.split(" ").at(-1) ?? "");
        if (entry.action === "pull-image") hold(holders, image, entry.node);
        if (entry.by !== undefined || !upgradeActions.has(entry.action)) return;
        const lacking =
          without.get(image) ??
          lackingNow(sim, entry.node, { machines, locked, holders: holders.get(image) });
        without.set(image, lacking);
        if (lacking.has(entry.node) && !sim.fired.has("talosctl-exits-without-doing"))
          report(`${entry.node} is given ${image}, which it had not fetched before the first node`);
      },
    };
  },
};

function hold(holders: Map<string, Set<string>>, image: string, node: string): void {
  holders.set(image, (holders.get(image) ?? new Set()).add(node));
}

/** Nodes that run another version than the first one are given the image by another move. */
function lackingNow(
  { nodes }: SimulatedCluster,
  first: string,
  known: {
    readonly machines: ReadonlySet<string>;
    readonly locked: ReadonlySet<string>;
    readonly holders?: ReadonlySet<string> | undefined;
  },
): ReadonlySet<string> {
  const version = nodes.get(first)?.running.talosVersion;
  const lacking = [...nodes.values()].filter(
    ({ name, uuid, running }) =>
      known.machines.has(uuid) &&
      !known.locked.has(name) &&
      running.talosVersion === version &&
      known.holders?.has(name) !== true,
  );
  return new Set(lacking.map(({ name }) => name));
}

/** Nothing changes before a whole etcd snapshot of this run was taken; lease, journal and image pulls excepted. */
export const noChangeBeforeBackup: Invariant = {
  name: "no-change-before-backup",
  watch(_world, report, { backupMayBeDamaged }) {
    let isBackedUp = false;
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.action === "etcd-snapshot") isBackedUp = true;
        if (entry?.action === "etcd-snapshot-damaged") isBackedUp = backupMayBeDamaged;
        const ours = ourEntryOf(change);
        if (ours === undefined || isBackedUp || !ours.isMutation || isExcepted(ours)) return;
        report(`${ours.action} ${ours.detail}`);
      },
    };
  },
};

function isExcepted({ action, detail }: LogEntry): boolean {
  if (action === "pull-image") return true;
  return action.startsWith("kubernetes-") && /^(?:Lease |ConfigMap .*journal)/.test(detail);
}
