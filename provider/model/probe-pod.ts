import { clusterCommand } from "../errors/shell-commands";
import { runningTag } from "./changes/kubernetes-images";
import { repositoryOf } from "./images";
import type { Node } from "./node";
import type { Fields } from "./fields";
import { type ProbeCheck, probeScript } from "./probe-script";
import type { PodFacts } from "../workloads/pod";

/** The label of the temporary pods with which a run checks a node's pod network. */
export const probeLabel = "talos-upgrade.pulumi.com/probe";

/** Talos exempts it from Pod Security admission, and it is seldom behind a network policy. */
export const probeNamespace = "kube-system";

const controller = { kind: "Probe", name: "pulumi-talos-upgrade" };

/** The `templateKey` of all probe pods. Baselines store it. */
export const probeWorkload = `${controller.kind} ${probeNamespace}/${controller.name}`;

/** Nothing listens in the pod. A refused connection shows that the request has crossed the network. */
export const probePodFacts = {
  controller,
  httpProbe: { scheme: "http", port: 9, path: "/", timeoutSeconds: 1 },
} as const satisfies Partial<PodFacts>;

export function isProbePod({ namespace, labels }: Pick<PodFacts, "namespace" | "labels">): boolean {
  return namespace === probeNamespace && probeLabel in labels;
}

/** A pod of `stacks/network-probe.yaml`. */
export function isProbeDaemon({ namespace, labels }: PodFacts): boolean {
  return namespace === probeNamespace && labels["app"] === "network-probe";
}

export const deployProbeCommand = clusterCommand`kubectl apply -f node_modules/pulumi-talos-upgrade/stacks/network-probe.yaml`;

/** A temporary pod. With `checks` it runs them and ends. Without, it is a target until it is deleted. */
export interface ProbePod {
  readonly node: string;
  readonly image: string;
  readonly checks?: readonly ProbeCheck[];
}

/** A policy may add others. */
export const probeContainer = "probe";

const resultsPath = "/dev/termination-log";

/** The sandbox image among those of a node. Every pod needs it, so it takes no pull and no registry. */
export function findPauseImage(images: readonly string[]): string | undefined {
  return images.findLast((image) => /\/pause:[\w.-]+$/.test(image));
}

/**
 * The node's own kubelet image, which every registry mirror must have. Talos keeps it apart from the images of pods, so the
 * first pod asks the registry for its manifest. Later ones take any version that is `present`, and need no registry.
 */
export function chooseKubeletImage(
  node: Pick<Node, "configuration" | "kubeletVersion">,
  present: readonly string[],
): string {
  const repository = repositoryOf("kubelet", node.configuration?.images.kubelet);
  const isKubelet = (image: string): boolean =>
    image.startsWith(`${repository}:`) || image.startsWith(`${repository}@`);
  return (
    present.find(isKubelet) ?? `${repository}:${runningTag(node, "kubelet", node.kubeletVersion)}`
  );
}

/** A pod that requests nothing, runs on a cordoned node, and is gone as soon as it is deleted. */
export function probePodManifest({ node, image, checks }: ProbePod): Fields {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      namespace: probeNamespace,
      generateName: `${controller.name}-probe-`,
      labels: { [probeLabel]: "true" },
      annotations: { "cluster-autoscaler.kubernetes.io/safe-to-evict": "true" },
    },
    spec: {
      nodeName: node,
      ...(checks && { restartPolicy: "Never", activeDeadlineSeconds: 120 }),
      tolerations: [{ operator: "Exists" }],
      terminationGracePeriodSeconds: 0,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: {
        runAsNonRoot: true,
        runAsUser: 65_535,
        seccompProfile: { type: "RuntimeDefault" },
      },
      containers: [
        {
          name: probeContainer,
          image,
          // A policy may rewrite the image to that of a mirror.
          imagePullPolicy: "IfNotPresent",
          ...(checks && {
            command: ["/bin/sh", "-c", probeScript, "probe", resultsPath],
            args: checks,
            terminationMessagePath: resultsPath,
          }),
          resources: { requests: { cpu: "0", memory: "0" }, limits: { memory: "64Mi" } },
          securityContext: {
            allowPrivilegeEscalation: false,
            readOnlyRootFilesystem: true,
            capabilities: { drop: ["ALL"] },
          },
        },
      ],
    },
  };
}
