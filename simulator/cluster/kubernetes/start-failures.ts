import { isImageMissing } from "../faults/install-faults";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { behaviorOf } from "./pod-behavior";
import { isPodReady } from "./read-objects";
import { modulesPath } from "./bootstrap-manifests";

interface Container {
  readonly image: string;
  readonly imagePullPolicy?: string;
  readonly envFrom?: readonly Partial<Record<"configMapRef" | "secretRef", Reference>>[];
}

interface Reference {
  readonly name: string;
  readonly optional?: boolean;
}

/** Why the kubelet cannot start the pod's containers. A pod that is ready needs neither its image nor its variables. */
export function startFailure(
  sim: SimulatedCluster,
  node: SimulatedNode,
  pod: KubernetesObject,
): string | undefined {
  if (isPodReady(pod)) return undefined;
  if (behaviorOf(pod).crashes === true) return "CrashLoopBackOff";
  if (lacksModulesPath(node, pod)) return "CreateContainerError";
  const { store } = internalsOf(sim);
  const isMissing = (kind: string, reference: Reference | undefined): boolean =>
    reference !== undefined &&
    reference.optional !== true &&
    store.peek(kind, pod.metadata.namespace, reference.name) === undefined;
  const { containers = [] } = pod.spec as { readonly containers?: readonly Container[] };
  for (const { image, imagePullPolicy, envFrom = [] } of containers) {
    const pulls = imagePullPolicy === "Always" || !node.images.cri.has(image);
    if (pulls && isImageMissing(sim, image)) return "ImagePullBackOff";
    if (
      envFrom.some(
        (each) => isMissing("ConfigMap", each.configMapRef) || isMissing("Secret", each.secretRef),
      )
    )
      return "CreateContainerConfigError";
  }
  return undefined;
}

/** The root file system is read-only, so the runtime cannot create the missing directory (siderolabs/talos#11250). */
function lacksModulesPath({ running }: SimulatedNode, { spec }: KubernetesObject): boolean {
  const { volumes = [] } = spec as { volumes?: readonly { hostPath?: { path: string } }[] };
  const path = "/usr/lib/modules";
  const isMounted = volumes.some(({ hostPath }) => hostPath?.path === path);
  return isMounted && modulesPath(running.talosVersion) !== path;
}

/** An unready pod whose containers wait for this reason. */
export function asFailing(pod: KubernetesObject, reason: string): KubernetesObject {
  const status = pod.status as { readonly containerStatuses: readonly object[] };
  const crashes = reason === "CrashLoopBackOff";
  const containerStatuses = status.containerStatuses.map((container) => ({
    ...container,
    restartCount: crashes ? 5 : 0,
    state: { waiting: { reason } },
  }));
  return {
    ...pod,
    status: { ...status, phase: crashes ? "Running" : "Pending", containerStatuses },
  };
}
