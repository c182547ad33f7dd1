import type { Fields } from "./fields";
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

/** The sandbox image among those of a node. Every pod needs it, so it takes no pull and no registry. */
export function findPauseImage(images: readonly string[]): string | undefined {
  return images.findLast((image) => /\/pause:[\w.-]+$/.test(image));
}

/** A pod that requests nothing, runs on a cordoned node, and is gone as soon as it is deleted. */
export function probePodManifest(node: string, image: string): Fields {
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
          name: "pause",
          image,
          imagePullPolicy: "Never",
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
