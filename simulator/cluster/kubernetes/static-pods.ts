import { createHash } from "node:crypto";
import { memoize } from "../../../provider/model/memoize";
import { imageVersion } from "../compatibility";
import { internalsOf } from "../internals";
import { configurationOf } from "../machine-configuration/read";
import type { KubernetesObject } from "../object-store";
import type {
  ControlPlaneComponentName,
  SimulatedCluster,
  SimulatedNode,
  SimulatedStaticPod,
} from "../types";
import { silenceOf } from "./node-objects";
import { buildPod, reportReadiness, withPodReadiness } from "./pods";
import { withRuns } from "./crash-loops";

/** Updates the mirror pods of the control plane as the kubelets would. */
export function reconcileStaticPods(sim: SimulatedCluster): void {
  for (const node of sim.nodes.values()) {
    if (configurationOf(node).skipsRegistration) continue;
    for (const [component, pod] of node.staticPods)
      reconcileStaticPod(sim, { node, component, pod });
  }
}

/** Stops the static pods that the node's configuration disables, and starts those that it enables again. */
export function syncOptionalStaticPods(sim: SimulatedCluster, node: SimulatedNode): void {
  if (node.role !== "controlplane") return;
  const { store } = internalsOf(sim);
  const { disabled, componentImages } = configurationOf(node);
  for (const component of ["kube-controller-manager", "kube-scheduler"] as const) {
    if (disabled.includes(component)) {
      if (node.staticPods.delete(component))
        store.delete("Pod", "kube-system", `${component}-${node.name}`);
    } else if (!node.staticPods.has(component)) {
      const image = componentImages[component] ?? "";
      node.staticPods.set(component, {
        image,
        configVersion: node.componentVersions[component],
        isReady: true,
      });
    }
  }
}

interface StaticPodIdentity {
  readonly node: SimulatedNode;
  readonly component: ControlPlaneComponentName;
  readonly pod: SimulatedStaticPod;
}

function reconcileStaticPod(sim: SimulatedCluster, identity: StaticPodIdentity): void {
  const { store } = internalsOf(sim);
  const { node, pod } = identity;
  const name = nameOf(identity);
  const existing = store.peek("Pod", "kube-system", name);
  const silence = silenceOf(sim, node);
  if (silence === "unnoticed") return;
  if (silence === "noticed") {
    if (existing !== undefined) reportReadiness(sim, existing, false);
    return;
  }
  const isReady = isReportedReady(pod);
  if (existing !== undefined && isFromSameManifest(existing, pod)) {
    if (pod.runs === undefined) reportReadiness(sim, existing, isReady);
    else store.write(withRuns(withPodReadiness(sim, existing, isReady), pod.runs));
    return;
  }
  // When the manifest changes, the kubelet replaces the mirror pod, which gets a new uid.
  if (existing !== undefined) store.delete("Pod", "kube-system", name);
  store.create(withPodReadiness(sim, mirrorPod(sim, identity), isReady));
}

/** What the kubelet says, as opposed to whether the component works. */
export function isReportedReady({
  isReady,
  isRestarting,
  isReportedEarly,
}: SimulatedStaticPod): boolean {
  return isReady || (isRestarting === true && isReportedEarly === true);
}

const names = new WeakMap<SimulatedStaticPod, string>();

/** Cached, because it is needed on every reconciliation. */
function nameOf({ node, component, pod }: StaticPodIdentity): string {
  const known = names.get(pod);
  if (known !== undefined) return known;
  const name = `${component}-${node.name}`;
  names.set(pod, name);
  return name;
}

/** The last known manifest of each static pod. */
const manifests = new WeakMap<
  SimulatedStaticPod,
  Pick<SimulatedStaticPod, "image" | "configVersion"> & { readonly hash: string }
>();

function isFromSameManifest(existing: KubernetesObject, pod: SimulatedStaticPod): boolean {
  const known = manifests.get(pod);
  const hash =
    known?.image === pod.image && known.configVersion === pod.configVersion
      ? known.hash
      : manifestHash(pod);
  if (known?.hash !== hash)
    manifests.set(pod, { image: pod.image, configVersion: pod.configVersion, hash });
  return existing.metadata.annotations?.["kubernetes.io/config.hash"] === hash;
}

const hashOf = memoize(100, (text) => createHash("md5").update(text).digest("hex"));

function manifestHash({ image, configVersion }: SimulatedStaticPod): string {
  return hashOf(`${image} ${String(configVersion)}`);
}

/** Talos' own requests (v1.13.0 …/controllers/k8s/control_plane_static_pod.go). */
const requests: Readonly<Record<ControlPlaneComponentName, Readonly<Record<string, string>>>> = {
  "kube-apiserver": { cpu: "200m", memory: "512Mi" },
  "kube-controller-manager": { cpu: "50m", memory: "256Mi" },
  "kube-scheduler": { cpu: "10m", memory: "64Mi" },
};

function mirrorPod(sim: SimulatedCluster, identity: StaticPodIdentity): KubernetesObject {
  const { node, component, pod } = identity;
  const name = nameOf(identity);
  const owner = internalsOf(sim).store.peek("Node", undefined, node.name);
  const version = imageVersion(pod.image) ?? "";
  return buildPod({
    namespace: "kube-system",
    name,
    // v1.12.0 internal/app/machined/pkg/controllers/k8s/control_plane_static_pod.go
    labels: {
      tier: "control-plane",
      "k8s-app": component,
      component,
      "app.kubernetes.io/name": component,
      "app.kubernetes.io/version": version,
      "app.kubernetes.io/component": "control-plane",
      "app.kubernetes.io/managed-by": "Talos",
    },
    annotations: {
      "kubernetes.io/config.hash": manifestHash(pod),
      "kubernetes.io/config.mirror": manifestHash(pod),
      "kubernetes.io/config.source": "file",
      "talos.dev/config-version": String(pod.configVersion),
      "talos.dev/secrets-version": "1",
    },
    owner: { apiVersion: "v1", kind: "Node", name: node.name, uid: owner?.metadata.uid ?? "" },
    template: {
      spec: {
        hostNetwork: true,
        priorityClassName: "system-cluster-critical",
        containers: [
          { name: component, image: pod.image, resources: { requests: requests[component] } },
        ],
      },
    },
    node,
  });
}
