import { stringify } from "yaml";
import { injectConfiguration } from "../defects/configuration-defects";
import { injectObjects, removeWithPods } from "../defects/workload-defects";
import { inlineManifestsOf } from "../kubernetes/inline-manifests";
import { withField } from "../machine-configuration/layout";
import { readConfiguration } from "../machine-configuration/read";
import { controlPlanesOf } from "../nodes";
import type { KubernetesObject } from "../object-store";
import { changeAndConverge } from "../reconcile";
import type { SimulatedCluster } from "../types";

export interface CiliumOptions {
  /** The version that runs. Default: 1.19.4. */
  readonly version?: string;
  /** The version in `cluster.inlineManifests`, with which the cluster was bootstrapped. Default: no such manifest. */
  readonly bootstrapVersion?: string;
  /** Cilium replaces kube-proxy, which is then disabled and deleted. Default: true. */
  readonly kubeProxyReplacement?: boolean;
}

const namespace = "kube-system";

/** Replaces Flannel with Cilium, as if the cluster had been created that way. */
export function installCilium(sim: SimulatedCluster, options: CiliumOptions = {}): void {
  const { version = "1.19.4", bootstrapVersion, kubeProxyReplacement = true } = options;
  injectConfiguration(sim, controlPlanesOf(sim), (yaml) => {
    const withoutCni = withField(yaml, ["cluster", "network", "cni"], { name: "none" });
    return kubeProxyReplacement
      ? withField(withoutCni, ["cluster", "proxy", "disabled"], true)
      : withoutCni;
  });
  changeAndConverge(sim, () => {
    for (const name of ["kube-flannel", ...(kubeProxyReplacement ? ["kube-proxy"] : [])]) {
      const metadata = { namespace, name };
      removeWithPods(sim, { apiVersion: "apps/v1", kind: "DaemonSet", metadata });
    }
  });
  injectObjects(sim, ciliumObjects(version));
  if (bootstrapVersion !== undefined) setCiliumManifest(sim, bootstrapVersion);
}

/** Edits the inline manifest on every control-plane node; `undefined` removes it. The live objects do not change. */
export function setCiliumManifest(sim: SimulatedCluster, version: string | undefined): void {
  const documents = version === undefined ? [] : ciliumObjects(version);
  const contents = documents.map((object) => stringify(object)).join("---\n");
  injectConfiguration(sim, controlPlanesOf(sim), (yaml) => {
    const manifests = inlineManifestsOf(readConfiguration(yaml).cluster);
    const others = manifests.filter(({ name }) => name !== "cilium");
    const own = version === undefined ? [] : [{ name: "cilium", contents }];
    return withField(yaml, ["cluster", "inlineManifests"], [...others, ...own]);
  });
}

/**
 * The chart's workloads, shortened from cilium/cilium install/kubernetes/cilium/templates, with the defaults of 1.16
 * in Documentation/helm-values.rst. By default the chart has no PodDisruptionBudget and no resource requests.
 */
function ciliumObjects(version: string): KubernetesObject[] {
  return [agent(version), envoy(version), operator(version)];
}

/** cilium-agent/daemonset.yaml. */
function agent(version: string): KubernetesObject {
  const image = `quay.io/cilium/cilium:v${version}`;
  const steps = ["config", "clean-cilium-state", "install-cni-binaries"];
  return daemonSet(
    "cilium",
    { "app.kubernetes.io/name": "cilium-agent" },
    {
      initContainers: steps.map((name) => ({ name, image })),
      containers: [{ name: "cilium-agent", image }],
    },
  );
}

/** Its tag is a version of Envoy with a build time and a commit. Here it is made up from Cilium's minor version. */
function envoy(version: string): KubernetesObject {
  const name = "cilium-envoy";
  const minor = Number(version.split(".")[1]) + 14;
  const image = `quay.io/cilium/${name}:v1.${String(minor)}.8-1733837904-eaae5aca0fb9`;
  return daemonSet(
    name,
    { name, "app.kubernetes.io/name": name },
    { containers: [{ name, image }] },
  );
}

type Labels = Readonly<Record<string, string>>;

function daemonSet(name: string, ownLabels: Labels, pod: object): KubernetesObject {
  const labels = { "k8s-app": name, "app.kubernetes.io/part-of": "cilium", ...ownLabels };
  return {
    apiVersion: "apps/v1",
    kind: "DaemonSet",
    metadata: { name, namespace, labels: { ...labels } },
    spec: {
      selector: { matchLabels: { "k8s-app": name } },
      updateStrategy: { type: "RollingUpdate", rollingUpdate: { maxUnavailable: 2 } },
      template: {
        metadata: { labels },
        spec: {
          ...pod,
          hostNetwork: true,
          priorityClassName: "system-node-critical",
          terminationGracePeriodSeconds: 1,
          tolerations: [{ operator: "Exists" }],
        },
      },
    },
  };
}

/** cilium-operator/deployment.yaml. It tolerates every taint, so an evicted replica may return to a cordoned node. */
function operator(version: string): KubernetesObject {
  const name = "cilium-operator";
  const app = { "io.cilium/app": "operator" };
  const labels = {
    ...app,
    name,
    "app.kubernetes.io/name": name,
    "app.kubernetes.io/part-of": "cilium",
  };
  const onePerNode = { labelSelector: { matchLabels: app }, topologyKey: "kubernetes.io/hostname" };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace, labels: { ...labels } },
    spec: {
      replicas: 2,
      selector: { matchLabels: { ...app, name } },
      strategy: {
        type: "RollingUpdate",
        rollingUpdate: { maxSurge: "25%", maxUnavailable: "50%" },
      },
      template: {
        metadata: { labels },
        spec: {
          affinity: {
            podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [onePerNode] },
          },
          containers: [{ name, image: `quay.io/cilium/operator-generic:v${version}` }],
          hostNetwork: true,
          priorityClassName: "system-cluster-critical",
          tolerations: [{ operator: "Exists" }],
        },
      },
    },
  };
}
