import { pauseImage } from "../../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../../../simulator/cluster/internals";
import {
  type ContainerProgram,
  type ContainerStart,
  programContainers,
} from "../../../../simulator/cluster/kubernetes/container-programs";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { crash } from "../../bad-changes/applications";
import { type Disturbance, secondMs } from "./scenario";
import type { Schedule } from "./schedule";

/** Adds workloads whose names begin with `name`, and gives them the disturbance. */
export function disturbWorkloads(
  sim: SimulatedCluster,
  name: string,
  disturbance: Disturbance,
  schedule: Schedule,
): void {
  const { who, what } = disturbance;
  const isShared = who === "workloads with a shared dependency";
  const names = isShared ? ["web", "api", "jobs"].map((part) => `${name}-${part}`) : [name];
  for (const each of names) addWorkload(sim, each, disturbance);
  if (what === "without room") {
    takeRoom(sim, disturbance, schedule);
    return;
  }
  const isChosen = who === "one pod" ? onePodChooser(sim) : () => true;
  const isAffected = (container: ContainerStart): boolean =>
    schedule.isOn(`${container.pod.metadata.uid} ${container.node.bootId}`) && isChosen(container);
  programContainers(sim, {
    selects: ({ metadata }) => names.includes(metadata.labels?.app ?? ""),
    ...programFor(disturbance, isAffected),
  });
}

function programFor(
  { what, when, lengthMs }: Disturbance,
  isAffected: (container: ContainerStart) => boolean,
): Partial<ContainerProgram> {
  if (what === "unready") return { failsProbe: isAffected };
  // A memory leak: it works after each start, and then exits.
  if (what === "crashing" && when === "after every restart")
    return {
      behave: (start) => {
        isAffected(start);
        return { readyAfter: 5, exitsAfter: lengthMs / secondMs };
      },
    };
  const disturbed = what === "slow" ? { readyAfter: Math.min(lengthMs / secondMs, 1_800) } : crash;
  return {
    behave: (start) => (isAffected(start) ? disturbed : { readyAfter: 5 }),
    exitsIn: (container) => what === "crashing" && isAffected(container) && 2,
  };
}

/** The pod's replacement works, as after a corrupted cache. */
function onePodChooser({ clock }: SimulatedCluster): (container: ContainerStart) => boolean {
  let chosen: string | undefined;
  let seenAt = -Infinity;
  return ({ pod }) => {
    if (clock.now() - seenAt > 900 * secondMs) chosen = pod.metadata.uid;
    seenAt = clock.now();
    return pod.metadata.uid === chosen;
  };
}

function hostsOf({ nodes }: SimulatedCluster): readonly string[] {
  const workers = [...nodes.values()].filter(({ role }) => role === "worker");
  return workers.length > 0 ? workers.map(({ name }) => name) : [...nodes.keys()];
}

function addWorkload(sim: SimulatedCluster, name: string, disturbance: Disturbance): void {
  const { who, what, isPinned, atMs = 0 } = disturbance;
  const kind = who === "StatefulSet" || who === "DaemonSet" ? who : "Deployment";
  const replicas = ["one pod", "Deployment", "StatefulSet"].includes(who) ? 2 : 1;
  const hosts = hostsOf(sim);
  const resources = what === "without room" ? { requests: { memory: "300Mi" } } : {};
  const readinessProbe = { tcpSocket: { port: 80 } };
  const pod = {
    containers: [{ name, image: pauseImage, readinessProbe, resources }],
    ...(isPinned && { nodeSelector: { "kubernetes.io/hostname": hosts[atMs % hosts.length] } }),
  };
  const object = workloadObject(kind, { namespace: "default", name, image: "", replicas, pod });
  if (who === "single replica with Recreate")
    Object.assign(object.spec as object, { strategy: { type: "Recreate" } });
  injectObjects(sim, [object]);
}

/** A batch of other pods takes most of the free memory. */
function takeRoom(sim: SimulatedCluster, { lengthMs }: Disturbance, schedule: Schedule): void {
  const { store } = internalsOf(sim);
  const name = `batch-${lengthMs}`;
  const resources = { requests: { memory: "1800Mi" } };
  const pod = { containers: [{ name, image: pauseImage, resources }] };
  injectObjects(sim, [
    workloadObject("Deployment", { namespace: "default", name, image: "", replicas: 0, pod }),
  ]);
  let current = 0;
  addOperator(sim, () => {
    const replicas = schedule.isOn(bootsOf(sim)) ? 4 * hostsOf(sim).length : 0;
    const live = store.peek("Deployment", "default", name);
    if (replicas === current || live === undefined) return;
    current = replicas;
    store.write({ ...live, spec: { ...(live.spec as object), replicas } });
  });
}

/** Changes with every reboot. */
export function bootsOf({ nodes }: SimulatedCluster): string {
  return [...nodes.values()].map(({ bootId }) => bootId).join();
}
