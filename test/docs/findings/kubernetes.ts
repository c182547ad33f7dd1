import {
  kubernetesMissing,
  ownImagesMissing,
} from "../../../provider/adapters/image-factory/image-findings";
import { configurationFindings } from "../../../provider/lifecycle/engine/configuration-findings";
import type { Fields } from "../../../provider/model/fields";
import type { ComponentSettings, ConfigurationFacts } from "../../../provider/model/node";
import type { Facts } from "../../../provider/preflight/facts";
import { allManifests } from "../../../provider/preflight/manifest-downgrades";
import { buildPlacedPod, coreDns } from "../../support/preflight-cluster";
import { fixedMatrix } from "../../support/releases";
import { withNode } from "../../support/snapshot-builder";
import {
  buildConfiguration,
  configured,
  controlPlaneNode,
  plan,
  planOf,
  preflight,
  type Samples,
  snapshot,
  worker,
} from "./sample";

const digest = `sha256:${"0".repeat(64)}`;

function withImages(images: ConfigurationFacts["images"], node = worker) {
  return preflight({ snapshot: configured(node, { images }) });
}

/** Two control-plane nodes pull a component from different repositories. */
function withMirror(component: "kubelet" | "kube-apiserver", repository: string) {
  const from = (registry: string) => ({
    images: { [component]: `${registry}/${component}:v1.34.1` },
  });
  const first = configured(controlPlaneNode, from("registry.example.org"));
  const configuration = buildConfiguration(from(repository));
  return preflight({ snapshot: withNode(first, "demo-control-plane-2", { configuration }) });
}

function withKubeletSettings(given: Partial<ComponentSettings>): Partial<Facts> {
  const none = { flags: [], featureGates: [], admissionPlugins: [] };
  return {
    snapshot: configured(worker, { settings: [{ component: "kubelet", ...none, ...given }] }),
  };
}

/** A bootstrap manifest, and a live object that kubectl has edited. */
function edited(kind: string, name: string, shipped: Fields, live: Fields): Partial<Facts> {
  const apiVersion = kind === "DaemonSet" ? "apps/v1" : "v1";
  const metadata = { namespace: "kube-system", name };
  const managedFields = [
    { manager: "kubectl-edit", operation: "Update", fieldsV1: ownedFields(live) },
  ];
  const manifest = {
    apiVersion,
    kind,
    ...metadata,
    object: { apiVersion, kind, metadata, ...shipped },
  };
  const object = { apiVersion, kind, metadata: { ...metadata, managedFields }, ...live };
  return { manifests: [{ manifest, live: object }] };
}

/** The format of `fieldsV1`. A list is owned as a whole. */
function ownedFields(value: unknown): Fields {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return {};
  const entries = Object.entries(value).map(
    ([key, inner]) => [`f:${key}`, ownedFields(inner)] as const,
  );
  return Object.fromEntries(entries);
}

function cilium(tag: string): Fields {
  const containers = [{ name: "cilium-agent", image: `quay.io/cilium/cilium:${tag}` }];
  return { spec: { template: { spec: { containers } } } };
}

const [previousImage, image] = ["v1.12.1", "v1.13.1"].map(
  (tag) => `registry.k8s.io/coredns/coredns:${tag}`,
);
const newCoreDns = {
  manifest: coreDns,
  live: coreDns.object,
  replacements: [{ text: "coredns v1.12.1 → v1.13.1", image, previousImage }],
};

export const kubernetesSamples: Samples = {
  "add-on-outdated": () =>
    preflight({
      pods: [buildPlacedPod("cilium-1", { images: ["quay.io/cilium/cilium:v1.18.2"] })],
    }),
  "component-image-overridden": () => withMirror("kube-apiserver", "registry.k8s.io"),
  "feature-gate-obsolete": () => {
    const kubernetes = fixedMatrix.kubernetes.map(({ removedFeatureGates: _, ...minor }) => minor);
    return preflight({
      ...withKubeletSettings({ featureGates: ["SidecarContainers"] }),
      featureStages: [{ name: "SidecarContainers", stage: "GA" }],
      matrix: { ...fixedMatrix, kubernetes },
    });
  },
  "kube-proxy-too-new": () =>
    preflight({ snapshot: withNode(snapshot, worker, { talosVersion: "1.9.5" }) }),
  "kube-proxy-unmanaged": () => {
    const unmanagedKubeProxy = snapshot.kubeProxy.map((pod) => ({
      ...pod,
      daemonSet: "kube-proxy",
    }));
    return preflight({ snapshot: { ...snapshot, kubeProxy: [], unmanagedKubeProxy } });
  },
  "kubelet-image-overridden": () => withMirror("kubelet", "ghcr.io/siderolabs"),
  "kubernetes-digest-dropped": () =>
    withImages({ kubelet: `ghcr.io/siderolabs/kubelet:v1.34.1@${digest}` }),
  "kubernetes-image-missing": () => [
    ownImagesMissing("1.35.1", ["registry.example.org/kubelet:v1.35.1"]),
  ],
  "kubernetes-image-unset": () =>
    preflight({
      snapshot: configured(worker, {}),
      plan: { ...plan, changes: plan.changes.slice(1) },
    }),
  "kubernetes-tag-dropped": () =>
    withImages({ kubelet: "registry.example.org/kubelet:v1.34.1-iscsi" }),
  "kubernetes-version-missing": () => [
    kubernetesMissing("1.35.99", ["registry.k8s.io/kube-apiserver:v1.35.99"]),
  ],
  "manifest-changes-unknown": () =>
    preflight({
      plan: { ...plan, hops: plan.hops.toReversed(), changes: plan.changes.toReversed() },
    }),
  "manifest-changes-workload": () => preflight({ workloadChanges: [newCoreDns] }),
  "manifest-downgrade": () =>
    preflight(edited("DaemonSet", "cilium", cilium("v1.18.2"), cilium("v1.19.1"))),
  "manifest-edit-kept": () =>
    preflight(
      edited("ConfigMap", "coredns", { data: { Corefile: "a" } }, { data: { Corefile: "b" } }),
    ),
  "manifest-image-unusable": () =>
    preflight({
      manifestImages: [
        {
          workload: newCoreDns,
          image: image ?? "",
          lookup: { kind: "missing" },
          previous: undefined,
        },
      ],
    }),
  "manifest-overwritten": () =>
    preflight(edited("Secret", "cloud", { data: { token: "YQ==" } }, { data: { token: "Yg==" } })),
  "manifest-pruned": () =>
    preflight({
      staleObjects: [
        { group: "apps", kind: "DaemonSet", namespace: "kube-system", name: "kube-flannel" },
      ],
    }),
  "manifest-refused": () =>
    preflight({ manifests: [{ ...newCoreDns, refusal: "spec.selector: field is immutable" }] }),
  "manifest-unverified": () =>
    preflight({
      unread: [
        {
          what: allManifests,
          node: undefined,
          kind: "unreachable",
          reason: "deadline exceeded",
          finds: [],
        },
      ],
    }),
  "manifest-version-changed": () =>
    preflight(edited("DaemonSet", "cilium", cilium("v1.18.2"), cilium("latest"))),
  "manifests-held": () => {
    const templates = [
      { kind: "Deployment", namespace: "kube-system", name: "coredns", shipped: "" } as const,
    ];
    return preflight({ heldManifests: { templates, restored: [], acceptedAs: "1.35.1" } });
  },
  "removed-api-in-use": () =>
    preflight({
      plan: planOf({ kubernetes: "1.37.0" }),
      deprecatedCalls: [
        { apiVersion: "scheduling.k8s.io/v1alpha2", resource: "podgroups", removedIn: "1.37" },
      ],
    }),
  "setting-removed": () => preflight(withKubeletSettings({ flags: ["pod-infra-container-image"] })),
  "static-pod-disabled": () =>
    preflight({ snapshot: configured(controlPlaneNode, { disabled: ["kube-scheduler"] }) }),
  "stored-configurations": () => configurationFindings({ kind: "plan", plan }),
};
