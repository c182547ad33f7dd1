import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf, requestReconcile } from "../../../simulator/cluster/internals";
import {
  type ContainerProgram,
  programContainers,
} from "../../../simulator/cluster/kubernetes/container-programs";
import { isActive, isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import { addOperator } from "../../../simulator/cluster/reconcile";
import { actAs } from "../../../simulator/cluster/record";
import { goDown } from "../../../simulator/cluster/sequences/shutdown";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { connectionOf } from "../../../simulator/in-process/connection";
import { crash, hourMs } from "../bad-changes/applications";
import { existingStack, type StackHooks, versions } from "../cases/existing-stack";
import { countReverts, templateSettings } from "../reference-clusters/untidy/run-untidy";
import type { JobResult } from "../simulated-stack";

export const talosPatch = { talosVersion: "1.13.4" };
export const kubernetesPatch = { kubernetesVersion: "1.35.5" };

export function hasNewTalos({ running }: SimulatedNode): boolean {
  return running.talosVersion === talosPatch.talosVersion;
}

export function hasNewKubelet({ kubelet }: SimulatedNode): boolean {
  return kubelet.image.endsWith(kubernetesPatch.kubernetesVersion);
}

export function hasNewApiServer({ staticPods }: SimulatedNode): boolean {
  return (
    staticPods.get("kube-apiserver")?.image.endsWith(kubernetesPatch.kubernetesVersion) === true
  );
}

/** A container that exits at once while the condition holds, also if it has been running. */
export function crashesIf(isBad: (node: SimulatedNode) => boolean): Partial<ContainerProgram> {
  return {
    behave: ({ node }) => (isBad(node) ? crash : { readyAfter: 5 }),
    exitsIn: ({ node }) => isBad(node) && 2,
  };
}

interface Options extends Pick<StackHooks, "isCut" | "nodesPerJob"> {
  readonly running?: typeof versions;
}

/** A cluster such as `3+2`, with the template's settings and an hourly job. */
export async function openHourlyStack(
  shape: string,
  request: Properties,
  { running = versions, ...hooks }: Options = {},
) {
  const [controlPlanes = 1, workers = 0] = shape.split("+").map(Number);
  const stack = await existingStack({ controlPlanes, workers, ...running }, running, hooks);
  const { sim, clock } = stack;
  const { store } = internalsOf(sim);
  const connection = connectionOf(sim);
  const nodes = () => [...sim.nodes.values()];
  const pods = (app: string) =>
    store
      .peekAll("Pod", "default")
      .filter((pod) => pod.metadata.labels?.app === app && isActive(pod));
  const jobs: JobResult[] = [];
  const later = (ms: number, act: () => void): void =>
    void clock.after(ms, () => {
      act();
      requestReconcile(sim);
    });
  const job = async (more: Properties = {}): Promise<JobResult> => {
    await stack.wait(hourMs);
    const result = await stack.up({
      ...running,
      ...templateSettings,
      lease: { waitSeconds: 900 },
      ...request,
      ...more,
    });
    jobs.push(result);
    return result;
  };
  return {
    ...stack,
    store,
    connection,
    nodes,
    members: nodes().slice(0, controlPlanes),
    workers: nodes().slice(controlPlanes),
    reverts: countReverts(sim),
    jobs,
    job,
    later,
    ready: (app: string) => pods(app).filter(isPodReady).length,
    add: (
      kind: Parameters<typeof workloadObject>[0],
      name: string,
      pod: object = {},
      replicas = 1,
    ) => {
      const containers = [
        { name, image: pauseImage, readinessProbe: { httpGet: { path: "/", port: 8080 } } },
      ];
      injectObjects(sim, [
        workloadObject(kind, {
          namespace: "default",
          name,
          image: pauseImage,
          replicas,
          pod: { containers, ...pod },
        }),
      ]);
    },
    program: (prefix: string, program: Partial<ContainerProgram>) =>
      programContainers(sim, {
        selects: ({ metadata }) => metadata.labels?.app?.startsWith(prefix) === true,
        ...program,
      }),
    /** Acts once, this long after the condition has first held. */
    when: (isDue: () => boolean, act: () => void, afterMs = 1) => {
      let isDone = false;
      addOperator(sim, () => {
        if (isDone || !isDue()) return;
        isDone = true;
        later(afterMs, act);
      });
    },
    /** The nodes for which the condition has held at any time. The set keeps growing. */
    track: (holds: (node: SimulatedNode) => boolean): ReadonlySet<string> => {
      const names = new Set<string>();
      addOperator(sim, () =>
        nodes()
          .filter(holds)
          .forEach(({ name }) => names.add(name)),
      );
      return names;
    },
    /** The runner's packets to port 6443 of these nodes are dropped. */
    closePorts: (isClosed: (node: SimulatedNode) => boolean) => {
      connection.disturb = ({ api, node }) =>
        api === "kubernetes" && nodes().some((each) => each.address === node && isClosed(each))
          ? { delayMs: hourMs }
          : undefined;
    },
    /** Switches a node off, and returns what switches it on again. */
    switchOff: (node: SimulatedNode): (() => void) => {
      const switchOn = armFault(sim, { kind: "node-stays-down", node: node.name });
      actAs(sim, "operator", () => goDown(sim, node, "power"));
      return switchOn;
    },
    /** Runs jobs until one succeeds or meets a hold, and returns all codes. */
    hourly: async (limit = 3): Promise<readonly (string | undefined)[]> => {
      for (let left = limit; left > 0; left -= 1) {
        const { code = "" } = await job();
        assert.notEqual(code, "RUN_BROKE", jobs.at(-1)?.text);
        if (["done", "same", "NODE_FELL_BACK_BEFORE"].includes(code)) break;
      }
      return jobs.map(({ code }) => code);
    },
  };
}

export type HourlyStack = Awaited<ReturnType<typeof openHourlyStack>>;
