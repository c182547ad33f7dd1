import { internalsOf } from "../cluster/internals";
import {
  controllerOf,
  isActive,
  isPodReady,
  mayMove,
  nodeNameOf,
  runningSince,
} from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import type {
  InstalledSystem,
  SimulatedChange,
  SimulatedCluster,
  SimulatedNode,
} from "../cluster/types";
import {
  graceMs,
  type Invariant,
  isOutOfService,
  ourEntryOf,
  ourMutationOf,
  trackDisruptions,
} from "./invariant";

/** A worker that the client has taken down. */
interface DownWorker {
  readonly node: SimulatedNode;
  /** Its applications at its cordon, apart from those that had only just arrived. */
  readonly pods: readonly KubernetesObject[];
}

/** Calls `check` whenever the client takes a worker down while it has others down. That worker comes first. */
function watchWaves(
  sim: SimulatedCluster,
  check: (wave: readonly [DownWorker, ...DownWorker[]]) => void,
): (change: SimulatedChange) => void {
  const disruptions = trackDisruptions(sim);
  const atCordon = new Map<string, readonly KubernetesObject[]>();
  const describe = (node: SimulatedNode): DownWorker => ({
    node,
    pods: atCordon.get(node.name) ?? [],
  });
  const isSettled = (pod: KubernetesObject): boolean =>
    sim.clock.now() - (runningSince(pod) ?? Infinity) >= graceMs;
  return (change) => {
    disruptions.observe(change);
    const { action, node: name = "" } = ourEntryOf(change) ?? {};
    const worker = sim.nodes.get(name);
    if (worker?.role !== "worker") return;
    if (action === "cordon") {
      const own = applications(sim).filter((pod) => nodeNameOf(pod) === name);
      atCordon.set(name, own.filter(isSettled));
    }
    if (action !== "down" || !disruptions.isUnderOurUpgrade(name)) return;
    const others = workersOf(sim).filter(
      (node) => node !== worker && isOutOfService(node) && disruptions.isOurs(node.name),
    );
    if (others.length > 0) check([describe(worker), ...others.map(describe)]);
  };
}

function applications(sim: SimulatedCluster): readonly KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Pod")
    .filter((pod) => pod.metadata.namespace !== "kube-system" && isActive(pod) && mayMove(pod));
}

function workersOf({ nodes }: SimulatedCluster): readonly SimulatedNode[] {
  return [...nodes.values()].filter(({ role }) => role === "worker");
}

function namesOf(wave: readonly DownWorker[]): string {
  return wave
    .map(({ node }) => node.name)
    .toSorted()
    .join(", ");
}

/**
 * The workers that boot a new system together are at most 1, 2, 4, …, for 0, 1, 3, … workers that run it already. For
 * those that had applications, a worker counts only once it has run one on that system.
 */
export const wavesGrowGradually: Invariant = {
  name: "waves-grow-gradually",
  watch(sim, report) {
    /** By system, the workers that have been in service with it, and those that have also run applications. */
    const passed = new Map<string, Set<string>>();
    const exercised = new Map<string, Set<string>>();
    const note = (known: Map<string, Set<string>>, { name, running }: SimulatedNode): void => {
      known.set(systemKey(running), (known.get(systemKey(running)) ?? new Set()).add(name));
    };
    const noteWorkers = (): void => {
      const hosts = new Set(applications(sim).filter(isPodReady).map(nodeNameOf));
      for (const worker of workersOf(sim).filter((node) => !isOutOfService(node))) {
        note(passed, worker);
        if (hosts.has(worker.name)) note(exercised, worker);
      }
    };
    const onWave = watchWaves(sim, (wave) => {
      const system = systemKey(wave[0].node.bootTarget);
      const booting = wave.filter(({ node }) => systemKey(node.bootTarget) === system);
      const checkWidth = (workers: readonly DownWorker[], tested: number, what: string): void => {
        if (workers.length > 2 ** Math.floor(Math.log2(tested + 1)))
          report(`${namesOf(workers)} are down, but only ${String(tested)} workers have ${what}`);
      };
      noteWorkers();
      checkWidth(booting, passed.get(system)?.size ?? 0, "booted their system");
      const busy = booting.filter(({ pods }) => pods.length > 0);
      checkWidth(busy, exercised.get(system)?.size ?? 0, "run applications on their system");
    });
    return {
      onChange(change) {
        // A worker may leave or fail between the start of a wave and its reboots.
        if (ourMutationOf(change)?.action === "cordon") noteWorkers();
        onWave(change);
      },
    };
  },
};

function systemKey({ talosVersion, schematicId }: InstalledSystem): string {
  return `${talosVersion} ${schematicId ?? ""}`;
}

/** No two workers that had members of one StatefulSet are down together, with or without a PDB. */
export const wavesShareNoStatefulSet: Invariant = {
  name: "waves-share-no-stateful-set",
  watch: (sim, report) => ({
    onChange: watchWaves(sim, ([worker, ...others]) => {
      for (const set of statefulSetsOf(worker)) {
        const sharing = others.filter((other) => statefulSetsOf(other).includes(set));
        if (sharing.length > 0)
          report(`${namesOf([worker, ...sharing])} are down, and share the StatefulSet ${set}`);
      }
    }),
  }),
};

function statefulSetsOf({ pods }: DownWorker): readonly string[] {
  return pods.flatMap((pod) => {
    const owner = controllerOf(pod);
    return owner?.kind === "StatefulSet" ? `${pod.metadata.namespace ?? ""}/${owner.name}` : [];
  });
}

/** Several workers that are down together are not all workers of a zone. */
export const wavesEmptyNoZone: Invariant = {
  name: "waves-empty-no-zone",
  watch: (sim, report) => ({
    onChange: watchWaves(sim, (wave) => {
      const zoneOf = (node: SimulatedNode): string | undefined => zoneOfNode(sim, node);
      const down = wave.map(({ node }) => node);
      const up = workersOf(sim).filter((node) => !down.includes(node));
      const remaining = new Set(up.map(zoneOf));
      for (const zone of down.map(zoneOf))
        if (zone !== undefined && !remaining.has(zone))
          report(`${namesOf(wave)} are down, and the zone ${zone} has no other worker`);
    }),
  }),
};

function zoneOfNode(sim: SimulatedCluster, { name }: SimulatedNode): string | undefined {
  const object = internalsOf(sim).store.peek("Node", undefined, name);
  return object?.metadata.labels?.["topology.kubernetes.io/zone"];
}

/** With `wavesKeepToZone`, the workers that are down together are in one zone. */
export const wavesStayInOneZone: Invariant = {
  name: "waves-stay-in-one-zone",
  watch: (sim, report, { wavesKeepToZone }) => ({
    onChange: watchWaves(sim, (wave) => {
      const zones = new Set(wave.map(({ node }) => zoneOfNode(sim, node)));
      if (wavesKeepToZone && zones.size > 1) report(`${namesOf(wave)} are down, in several zones`);
    }),
  }),
};

/** Several workers that are down together are not all the nodes that a DaemonSet has run on. */
export const wavesEmptyNoDaemonSet: Invariant = {
  name: "waves-empty-no-daemon-set",
  watch(sim, report) {
    const hosts = new Map<string, Set<string>>();
    const noteHosts = (): void => {
      for (const pod of internalsOf(sim).store.peekAll("Pod")) {
        const [owner, node] = [controllerOf(pod), nodeNameOf(pod)];
        if (owner?.kind !== "DaemonSet" || node === undefined || !isPodReady(pod)) continue;
        const set = `${pod.metadata.namespace ?? ""}/${owner.name}`;
        hosts.set(set, (hosts.get(set) ?? new Set()).add(node));
      }
    };
    const onWave = watchWaves(sim, (wave) => {
      const down = new Set(wave.map(({ node }) => node.name));
      for (const [set, nodes] of hosts)
        if (nodes.size > 1 && nodes.isSubsetOf(down))
          report(`${namesOf(wave)} are down, and the DaemonSet ${set} has no other node`);
    });
    return {
      onChange(change) {
        if (ourMutationOf(change)?.action === "cordon") noteHosts();
        onWave(change);
      },
    };
  },
};
