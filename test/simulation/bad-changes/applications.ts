import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { pdbObject, workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import {
  deployment,
  injectObjects,
  localVolume,
} from "../../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../../simulator/cluster/internals";
import {
  type ContainerBehavior,
  type ContainerProgram,
  type ContainerStart,
  programContainers,
} from "../../../simulator/cluster/kubernetes/container-programs";
import { placeDeployment } from "../../../simulator/cluster/kubernetes/deployments";
import {
  isFinished,
  isPodReady,
  isTerminating,
} from "../../../simulator/cluster/kubernetes/read-objects";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { existingStack, type StackHooks, versions } from "../cases/existing-stack";
import { badVersion } from "./breakages";

export const [minuteMs, hourMs] = [60_000, 3_600_000];

export const shapes = {
  "1+0": { controlPlanes: 1, workers: 0, parallel: 1 },
  "3+0": { controlPlanes: 3, workers: 0, parallel: 1 },
  "1+2": { controlPlanes: 1, workers: 2, parallel: 1 },
  "3+3": { controlPlanes: 3, workers: 3, parallel: 1 },
  "1+5, two at once": { controlPlanes: 1, workers: 5, parallel: 2 },
  "3+1": { controlPlanes: 3, workers: 1, parallel: 1 },
  "3+12": { controlPlanes: 3, workers: 12, parallel: undefined },
};

export type Shape = keyof typeof shapes;

/** Those that every series of seeds draws. Another entry would change the meaning of all seeds. */
export const smallShapes: readonly Shape[] = ["1+0", "3+0", "1+2", "3+3", "1+5, two at once"];

/** A container with a readiness probe that exits at once. */
export const crash = { exitsAfter: 2, readyAfter: Infinity };
export const everywhere = { tolerations: [{ operator: "Exists" }] };

export function isNew({ node }: Pick<ContainerStart, "node">): boolean {
  return node.running.talosVersion !== versions.talosVersion;
}

export function onNewTalos(behavior: ContainerBehavior) {
  return (start: ContainerStart): ContainerBehavior => (isNew(start) ? behavior : {});
}

interface StackOptions extends StackHooks, Pick<CreateClusterOptions, "documents"> {
  readonly running?: typeof versions;
}

/** A stack whose applications a test programs. Its jobs start an hour apart, with the default timeouts. */
export async function stackWithApplications(
  shape: Shape,
  settings: Properties = {},
  seed = 1,
  { running = versions, documents = {}, ...hooks }: StackOptions = {},
) {
  const { controlPlanes, workers, parallel } = shapes[shape];
  const options = { seed, controlPlanes, workers, documents, ...running };
  const stack = await existingStack(options, running, hooks);
  const { sim, names, clock } = stack;
  const { store } = internalsOf(sim);
  /** The nodes that run applications. */
  const hosts = workers > 0 ? names.slice(controlPlanes) : names;
  const pods = (app = "app") =>
    store
      .peekAll("Pod")
      .filter((pod) => pod.metadata.labels?.app === app && !isTerminating(pod) && !isFinished(pod));
  const request = {
    talosVersion: badVersion,
    allow: ["control-plane-downtime"],
    ...(parallel !== undefined && { workers: { parallel } }),
    ...settings,
  };
  return {
    ...stack,
    store,
    request,
    pods,
    host: (index: number) => hosts[index % hosts.length] ?? "",
    ready: (app = "app") => pods(app).filter(isPodReady).length,
    changed: () => names.filter((name) => isNew({ node: stack.node(name) })),
    add: (kind: Parameters<typeof workloadObject>[0], name = "app", replicas = 1, pod = {}) =>
      injectObjects(sim, [
        workloadObject(kind, { namespace: "default", name, image: pauseImage, replicas, pod }),
      ]),
    /** Adds a Deployment whose only pod starts on this node. */
    addOn: (node: string, name = "app") =>
      changeAndConverge(sim, () => placeDeployment(sim, deployment({ name }), stack.node(node))),
    addPdb: (app = "app") =>
      injectObjects(sim, [
        pdbObject(
          { namespace: "default", name: app },
          { maxUnavailable: 1, selector: { matchLabels: { app } } },
        ),
      ]),
    /** What the refusal advises if a PDB protects a failing pod. */
    allowUnhealthyEvictions: () => {
      for (const pdb of sim.kubernetes.list("PodDisruptionBudget"))
        store.update({
          ...pdb,
          spec: { ...(pdb.spec as object), unhealthyPodEvictionPolicy: "AlwaysAllow" },
        });
    },
    /** The part of a pod's spec that binds it to the node. */
    volumeOn: (node: string, claimName = "data") => {
      injectObjects(sim, localVolume(claimName, node));
      return { volumes: [{ name: "data", persistentVolumeClaim: { claimName } }] };
    },
    program: (app: string, program: Partial<ContainerProgram>) =>
      programContainers(sim, { selects: (pod) => pod.metadata.labels?.app === app, ...program }),
    /** Acts once this many of the nodes that run applications have had the action. */
    afterHosts: (action: string, count: number, act: () => void) =>
      stack.at(action, names.length - hosts.length + count, () => clock.after(1, act)),
    nextJob: async (more: Properties = {}) => {
      await stack.wait(hourMs);
      return stack.up({ ...request, ...more });
    },
  };
}

export type ApplicationStack = Awaited<ReturnType<typeof stackWithApplications>>;
