import { findImage, type RegistryImage, withoutDigest } from "../cluster/factory/registry";
import type { InstalledSystem, LogEntry, SimulatedCluster, SimulatedNode } from "../cluster/types";
import { trackDegradations, trackNodeHealth } from "./degradations";
import {
  entryOf,
  trackDisruptions,
  graceBefore,
  type Invariant,
  isLocked,
  isPlainReboot,
  ourMutationOf,
  ourEntryOf,
  upgradeActions,
} from "./invariant";

/** Unless a worker already runs the target, no second worker starts before the first is back with it. */
export const canaryFirst: Invariant = {
  name: "canary-first",
  watch(sim, report) {
    /** The target version of each worker that has started and is not back with it yet. */
    const started = new Map<string, string>();
    /** Systems that a worker came back with. The worker may have left since. */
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
        if (others.length === 0 || isTargetVerified(sim, node, { target: image.system, seen }))
          return;
        report(
          `${node.name} is started before ${others.join(", ")} has come back with ${image.system.talosVersion}`,
        );
      },
    };
  },
};

type Target = Extract<RegistryImage, { readonly kind: "installer" }>["system"];

/** Whether a healthy worker runs the target, or did in this run. If the version stays, the schematic must match. */
function isTargetVerified(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { target, seen }: { readonly target: Target; readonly seen: readonly InstalledSystem[] },
): boolean {
  const isSchematicOnly = node.running.talosVersion === target.talosVersion;
  const healthy = [...sim.nodes.values()].filter(
    ({ role, readyBootId, bootId, isUp }) => role === "worker" && isUp && readyBootId === bootId,
  );
  return [...healthy.map(({ running }) => running), ...seen].some(
    ({ talosVersion, schematicId }) =>
      talosVersion === target.talosVersion &&
      (!isSchematicOnly || schematicId === target.schematicId),
  );
}

/**
 * While no node is being upgraded, no other is started as long as kube-proxy, CoreDNS or a machine's diagnostics show
 * a problem. Only problems count that existed at the last cluster health check: at the start of the run, or when the
 * last upgraded node came back.
 */
export const clusterHealthyBeforeNextNode: Invariant = {
  name: "cluster-whole-before-next-node",
  watch(sim, report) {
    const disruptions = trackDisruptions(sim);
    const degradations = trackDegradations(sim);
    let checkedAt = sim.clock.now();
    return {
      onChange(change) {
        degradations.observe(change);
        const entry = ourEntryOf(change);
        if (entry?.action === "ready" && disruptions.isUnderOurUpgrade(entry.node ?? ""))
          checkedAt = sim.clock.now();
        const isAlone = [...sim.nodes.keys()].every((node) => !disruptions.isOurs(node));
        const act = ourMutationOf(change);
        if (act?.action === "cordon" && isAlone)
          for (const degradation of degradations.lasting(sim.clock.now() - checkedAt))
            report(`${act.action} of ${act.node ?? ""} while degraded: ${degradation}`);
        disruptions.observe(change);
      },
    };
  },
};

/**
 * No node is upgraded or rebooted while a control-plane node is not ready, an etcd member has not started, or a worker is not
 * ready for a reason other than this upgrade. `workers-down-limit` covers the workers being upgraded. Changes by other
 * actors count after the grace period.
 */
export const noUpgradeWhileAnotherIsUnhealthy: Invariant = {
  name: "no-upgrade-while-another-is-unhealthy",
  watch(sim, report) {
    const touched = new Set<string>();
    const health = trackNodeHealth(sim);
    const mustBlock = (node: SimulatedNode, graceMs: number): boolean => {
      if (touched.has(node.name)) return node.role === "controlplane";
      return (health.unhealthyFor(node) ?? 0) >= graceMs;
    };
    return {
      onChange(change) {
        health.observe(change);
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        if (entry.action === "ready") touched.delete(entry.node);
        if (!upgradeActions.has(entry.action) && !isPlainReboot(sim, entry)) return;
        if (entry.by !== undefined) {
          touched.delete(entry.node);
          return;
        }
        const unhealthy = [...sim.nodes.values()].filter(
          (node) =>
            node.name !== entry.node &&
            health.unhealthyFor(node) !== undefined &&
            mustBlock(node, graceBefore(entry)),
        );
        touched.add(entry.node);
        if (unhealthy.length > 0)
          report(
            `${entry.action} of ${entry.node} while ${unhealthy.map(({ name }) => name).join(", ")} is unhealthy`,
          );
      },
    };
  },
};

/** A node has pulled its target image before it is cordoned, so that no pod is evicted for an unavailable image. */
export const imageBeforeDrain: Invariant = {
  name: "image-before-drain",
  watch(sim, report) {
    /** The images that each node had when the client cordoned it. */
    const atCordon = new Map<string, ReadonlySet<string>>();
    return {
      onChange(change) {
        const { node, action } = entryOf(change) ?? {};
        if (node === undefined) return;
        if (action === "uncordon" || action === "left") atCordon.delete(node);
        const act = ourMutationOf(change);
        if (act === undefined) return;
        if (act.action === "cordon")
          atCordon.set(node, new Set(sim.nodes.get(node)?.images.system));
        if (!upgradeActions.has(act.action) || sim.fired.has("talosctl-exits-without-doing"))
          return;
        const image = withoutDigest(act.detail.split(" ").at(-1) ?? "");
        if (atCordon.get(node)?.has(image) === false)
          report(`${node} was drained for ${image}, which it had not pulled`);
      },
    };
  },
};

/**
 * Every node has pulled its image before the first one is upgraded, so that an unreachable registry stops the run
 * early. Exceptions: machines that joined during the run, locked nodes, and a talosctl that falsely reports a pull.
 */
export const imagesBeforeFirstNode: Invariant = {
  name: "images-before-first-node",
  watch(sim, report) {
    const machines = new Set([...sim.nodes.values()].map(({ uuid }) => uuid));
    /** Nodes that have been locked at any time during the run. */
    const locked = new Set([...sim.nodes.keys()].filter((name) => isLocked(sim, name)));
    const holders = new Map<string, Set<string>>();
    for (const { name, images } of sim.nodes.values())
      for (const image of [...images.system, ...images.cri, ...images.inmem])
        hold(holders, withoutDigest(image), name);
    /** By image: the nodes that had not pulled it when the first node was upgraded to it. */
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
          report(`${entry.node} is given ${image}, which it had not pulled before the first node`);
      },
    };
  },
};

function hold(holders: Map<string, Set<string>>, image: string, node: string): void {
  holders.set(image, (holders.get(image) ?? new Set()).add(node));
}

/** Nodes on a different version than the first node receive the image in another hop. */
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

/**
 * Nothing changes before this run has an intact etcd snapshot, except the Lease, the journal, image pulls, and what an
 * earlier snapshot covers.
 */
export const noChangeBeforeBackup: Invariant = {
  name: "no-change-before-backup",
  watch(_sim, report, { backupMayBeDamaged, earlierBackupCovers }) {
    let isBackedUp = earlierBackupCovers === "everything";
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.action === "etcd-snapshot") isBackedUp = true;
        if (entry?.action === "etcd-snapshot-damaged") isBackedUp = backupMayBeDamaged;
        const ours = ourEntryOf(change);
        if (ours === undefined || isBackedUp || !ours.isMutation || isExcepted(ours)) return;
        if (earlierBackupCovers === "preparation" && !versionActions.has(ours.action)) return;
        report(`${ours.action} ${ours.detail}`);
      },
    };
  },
};

/** Client actions that change what a node runs. */
const versionActions: ReadonlySet<string> = new Set([
  ...upgradeActions,
  "reboot",
  "rollback",
  "apply-configuration",
]);

function isExcepted({ action, detail }: LogEntry): boolean {
  if (action === "pull-image") return true;
  return action.startsWith("kubernetes-") && /^(?:Lease |ConfigMap .*journal)/.test(detail);
}
