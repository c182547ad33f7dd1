import type { PodPath } from "../../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { programContainers } from "../../../../simulator/cluster/kubernetes/container-programs";
import { proxySyncOf } from "../../../../simulator/cluster/kubernetes/kube-proxy";
import { losePath, nodesShowingLoss } from "../../../../simulator/cluster/kubernetes/lost-paths";
import { cutPodNetwork } from "../../../../simulator/cluster/kubernetes/pod-network";
import {
  isActive,
  isPodReady,
  nodeNameOf,
} from "../../../../simulator/cluster/kubernetes/read-objects";
import { programComponents } from "../../../../simulator/cluster/node/component-programs";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { crash } from "../applications";
import { isBrokenScheduler } from "./broken-versions";
import type { Culprit } from "./culprits";
import {
  closeApiServerPort,
  fillDisk,
  keepRebooting,
  leaveEndpoint,
  loseResolvers,
} from "./node-symptoms";
import { requestedVersions } from "./requests";
import { isPrompt, type Row } from "./row";
import type { IsShowing, Scene } from "./scene";

function someNode({ stack }: Scene, holds: Culprit["affects"]): boolean {
  return [...stack.sim.nodes.values()].some(holds);
}

function isApplication({ metadata }: KubernetesObject): boolean {
  return metadata.labels?.app === "app";
}

interface PodFailure {
  readonly selects?: (pod: KubernetesObject) => boolean;
  readonly affects: Culprit["affects"];
  readonly how: "never starts" | "crashes" | "fails its probe";
}

function failPods(
  { stack, row }: Scene,
  { selects = isApplication, affects, how }: PodFailure,
): IsShowing {
  const crashed = new Set<string | undefined>();
  programContainers(stack.sim, {
    selects,
    behave: ({ node }) => (how === "never starts" && affects(node) ? crash : {}),
    failsProbe: ({ node }) => how === "fails its probe" && affects(node),
    exitsIn: ({ pod, node, crashes }) => {
      if (crashes > 0) crashed.add(pod.metadata.uid);
      // After a delay, the container is already running.
      if (how === "never starts" && row.delayMinutes > 0) return affects(node) && crash.exitsAfter;
      return how === "crashes" && affects(node) && row.seconds;
    },
  });
  return () =>
    stack.store.peekAll("Pod").some((pod) => {
      if (!selects(pod) || !isActive(pod)) return false;
      const node = stack.sim.nodes.get(nodeNameOf(pod) ?? "");
      return (
        node !== undefined && affects(node) && (!isPodReady(pod) || crashed.has(pod.metadata.uid))
      );
    });
}

function failProcess(scene: Scene, how: "never starts" | "crashes"): IsShowing {
  const { process } = scene.culprit;
  if (process.kind === "pods") {
    const { selects, failsOn = () => true } = process;
    return failPods(scene, { selects, affects: failsOn, how });
  }
  const { name, isFaultyOn, worksForMs = () => 0 } = process;
  const seconds = how === "crashes" ? scene.row.seconds : 0;
  programComponents(scene.stack.sim, (start) => {
    if (isBrokenScheduler(scene.row, start)) return 0;
    if (start.component !== name || !isFaultyOn(start.node)) return Infinity;
    return worksForMs(start.node) / 1_000 + seconds;
  });
  const hasFailed = ({ services, staticPods }: SimulatedNode): boolean => {
    if (name === "kubelet") return services.get(name)?.state === "Failed";
    const pod = staticPods.get(name);
    return pod?.isReady === false || pod?.runs?.lastRun !== undefined;
  };
  return () =>
    someNode(scene, (node) => isFaultyOn(node) && worksForMs(node) === 0 && hasFailed(node));
}

/** The old rules keep working until an endpoint changes. The application then loses the Services that it needs. */
function failProxySync(scene: Scene): IsShowing {
  const { sim, store } = scene.stack;
  const { kubernetesVersion } = requestedVersions(scene.row);
  injectDefect(sim, { kind: "proxy-cannot-sync", kubernetesVersion });
  const affects: Culprit["affects"] = ({ name }) =>
    store
      .peekAll("Pod", "kube-system")
      .some((pod) => nodeNameOf(pod) === name && proxySyncOf(sim, pod)?.isStale);
  failPods(scene, { affects, how: "fails its probe" });
  return () => someNode(scene, scene.culprit.affects);
}

/** It shows only on a path from an API server to a pod with an HTTP probe on another node. */
function cutNetwork({ stack, culprit: { affects } }: Scene): IsShowing {
  cutPodNetwork(stack.sim, affects);
  const servers = [...stack.sim.nodes.values()].filter(({ role }) => role === "controlplane");
  const isTarget = (pod: KubernetesObject): boolean =>
    isPodReady(pod) && (isApplication(pod) || pod.metadata.name.startsWith("coredns"));
  return () =>
    stack.store
      .peekAll("Pod")
      .filter(isTarget)
      .some((pod) => {
        const host = stack.node(nodeNameOf(pod) ?? "");
        return servers.some((server) => server !== host && (affects(server) || affects(host)));
      });
}

function losePodPath(path: PodPath): (scene: Scene) => IsShowing {
  return ({ stack: { sim }, culprit: { affects } }) => {
    losePath(sim, { path, affects });
    return () => nodesShowingLoss(sim, path).length > 0;
  };
}

/** Each entry gives the culprit its symptom. */
export const symptoms: Readonly<Record<Row["symptom"], (scene: Scene) => IsShowing>> = {
  "never starts": (scene) => failProcess(scene, "never starts"),
  "crashes later": (scene) => failProcess(scene, "crashes"),
  "crashes a workload": (scene) =>
    failPods(scene, { affects: scene.culprit.affects, how: "crashes" }),
  "fails a workload's probe": (scene) =>
    failPods(scene, { affects: scene.culprit.affects, how: "fails its probe" }),
  "breaks the network": (scene) =>
    scene.row.culprit === "kube-proxy" && isPrompt(scene.row)
      ? failProxySync(scene)
      : cutNetwork(scene),
  "fails a health check": (scene) => () =>
    scene.row.healthChecks && someNode(scene, scene.culprit.affects),
  "shows after a reboot": (scene) => {
    const firstBoots = new Set([...scene.stack.sim.nodes.values()].map(({ bootId }) => bootId));
    const affects: Culprit["affects"] = (node) =>
      !firstBoots.has(node.bootId) && scene.culprit.affects(node);
    return failPods(scene, { affects, how: "never starts" });
  },
  "keeps rebooting": keepRebooting,
  "loses DNS": losePodPath("dns"),
  "loses Services": losePodPath("services"),
  "loses traffic between pods": losePodPath("pod-traffic"),
  "loses the name servers": loseResolvers,
  "fills the disk": fillDisk,
  "leaves the endpoint": leaveEndpoint,
  "closes the API server's port": closeApiServerPort,
};
