import { createHash } from "node:crypto";
import { inlineObjects } from "./inline-manifests";
import { configurationOf } from "../machine-configuration/read";
import { controlPlanesOf } from "../nodes";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { isAtLeastMinor } from "../../../provider/model/version";
import { addOnTags } from "./shipped-add-ons";

/**
 * What the `Manifests` resources of a control-plane node hold, by default of the first one. Shortened from v1.12.0
 * internal/app/machined/pkg/controllers/k8s/internal/k8stemplates.
 */
export function bootstrapManifests(
  sim: SimulatedCluster,
  node = controlPlanesOf(sim)[0],
  talosVersion = node?.running.talosVersion ?? sim.options.talosVersion,
): KubernetesObject[] {
  if (node === undefined) return [];
  const { proxyImage, cluster, disabled } = configurationOf(node);
  const tags = addOnTags(sim, talosVersion);
  return [
    ...nodeAccess(String(cluster.token)),
    ...(proxyImage === undefined || disabled.includes("kube-proxy")
      ? []
      : kubeProxy(proxyImage, talosVersion, proxySettings(node))),
    ...(disabled.includes("flannel") ? [] : [flannelSettings(talosVersion), flannel(tags.flannel)]),
    ...(disabled.includes("coredns") ? [] : [corefile(), coreDns(tags.coredns, talosVersion)]),
    ...inlineObjects(cluster),
  ];
}

/** The bootstrap token and RBAC objects that kubelets need to join. */
function nodeAccess(token: string): KubernetesObject[] {
  const [id = "", secret = ""] = token.split(".");
  const requests = "system:certificates.k8s.io:certificatesigningrequests";
  const joining = group("system:bootstrappers:nodes");
  const nodes = group("system:nodes");
  return [
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: `bootstrap-token-${id}`, namespace: "kube-system" },
      type: "bootstrap.kubernetes.io/token",
      stringData: {
        "token-id": id,
        "token-secret": secret,
        "usage-bootstrap-authentication": "true",
        "auth-extra-groups": joining.name,
      },
    },
    binding("system-bootstrap-approve-node-client-csr", `${requests}:nodeclient`, [joining]),
    binding("system-bootstrap-node-bootstrapper", "system:node-bootstrapper", [joining, nodes]),
    binding("system-bootstrap-node-renewal", `${requests}:selfnodeclient`, [nodes]),
    {
      apiVersion: `${rbac}/v1`,
      kind: "ClusterRole",
      metadata: { name: "system:talos-nodes" },
      rules: [
        {
          apiGroups: ["discovery.k8s.io"],
          resources: ["endpointslices"],
          verbs: ["get", "list", "watch"],
        },
      ],
    },
    binding("system:talos-nodes", "system:talos-nodes", [nodes]),
  ];
}

function group(name: string) {
  return { apiGroup: rbac, kind: "Group", name };
}

const rbac = "rbac.authorization.k8s.io";

function binding(name: string, role: string, subjects: readonly object[]): KubernetesObject {
  return {
    apiVersion: `${rbac}/v1`,
    kind: "ClusterRoleBinding",
    metadata: { name },
    roleRef: { apiGroup: rbac, kind: "ClusterRole", name: role },
    subjects,
  };
}

/** Where the host has its kernel modules. Later versions keep `/lib` as a link (siderolabs/talos#10886). */
export function modulesPath(talosVersion: string): string {
  return isAtLeastMinor(talosVersion, 10) ? "/usr/lib/modules" : "/lib/modules";
}

function configMap(name: string, data: Record<string, string>): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "kube-system" },
    data,
  };
}

/** From Talos 1.14, kube-proxy and CoreDNS have a node affinity (v1.14.0-rc.1 k8stemplates). */
function affinityOf(talosVersion: string): object {
  if (!isAtLeastMinor(talosVersion, 14)) return {};
  const matchExpressions = [{ key: "kubernetes.io/os", operator: "In", values: ["linux"] }];
  const required = { nodeSelectorTerms: [{ matchExpressions }] };
  return {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } },
  };
}

/** A KubeProxyConfig document is rendered into a ConfigMap that is named after its content. */
function proxySettings({ machineConfig }: SimulatedNode): KubernetesObject | undefined {
  const document = machineConfig
    .split(/^---\n/m)
    .find((each) => /^kind: KubeProxyConfig$/m.test(each));
  if (document === undefined) return undefined;
  const [settings = ""] = /^config:.*\n(?: .*\n)*/m.exec(document) ?? [];
  const checksum = createHash("sha256").update(settings).digest("hex").slice(0, 16);
  return configMap(`kube-proxy-config-${checksum}`, { "config.conf": settings });
}

function kubeProxy(
  image: string,
  talosVersion: string,
  settings: KubernetesObject | undefined,
): KubernetesObject[] {
  const name = "kube-proxy";
  const account = { kind: "ServiceAccount", name, namespace: "kube-system" };
  const flag = settings ? "--config=/var/lib/kube-proxy/config.conf" : "--proxy-mode=nftables";
  const resources = { requests: { cpu: "100m", memory: "50Mi" } };
  const container = {
    name,
    image,
    command: ["/usr/local/bin/kube-proxy", flag],
    ...(isAtLeastMinor(talosVersion, 14) && { resources }),
  };
  const volumes = [
    { name: "lib-modules", hostPath: { path: modulesPath(talosVersion) } },
    ...(settings
      ? [{ name: "kube-proxy-config", configMap: { name: settings.metadata.name } }]
      : []),
  ];
  return [
    ...(settings ? [settings] : []),
    daemonSet(name, { "k8s-app": name, tier: "node" }, [container], {
      volumes,
      ...affinityOf(talosVersion),
    }),
    {
      apiVersion: "v1",
      kind: account.kind,
      metadata: { name, namespace: account.namespace },
    },
    binding(name, "system:node-proxier", [account]),
  ];
}

interface Container {
  readonly name: string;
  readonly image: string;
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly resources?: object;
}

function daemonSet(
  name: string,
  labels: Record<string, string>,
  containers: readonly Container[],
  podSpec: object,
): KubernetesObject {
  return {
    apiVersion: "apps/v1",
    kind: "DaemonSet",
    metadata: { name, namespace: "kube-system", labels: { ...labels } },
    spec: {
      selector: { matchLabels: { ...labels } },
      template: {
        metadata: { labels: { ...labels } },
        spec: {
          containers,
          hostNetwork: true,
          priorityClassName: "system-node-critical",
          serviceAccountName: name,
          tolerations: [
            { effect: "NoSchedule", operator: "Exists" },
            { effect: "NoExecute", operator: "Exists" },
          ],
          ...podSpec,
        },
      },
      updateStrategy: { rollingUpdate: { maxUnavailable: 1 }, type: "RollingUpdate" },
    },
  };
}

function flannelSettings(talosVersion: string): KubernetesObject {
  const settings = {
    Network: "10.244.0.0/16",
    ...(isAtLeastMinor(talosVersion, 14) && { EnableNFTables: true }),
  };
  return configMap("kube-flannel-cfg", { "net-conf.json": JSON.stringify(settings) });
}

function flannel(tag: string): KubernetesObject {
  const container = {
    name: "kube-flannel",
    image: `ghcr.io/siderolabs/flannel:${tag}`,
    command: ["/opt/bin/flanneld"],
    args: ["--ip-masq", "--kube-subnet-mgr"],
    resources: { requests: { cpu: "100m", memory: "50Mi" } },
  };
  const volumes = [{ name: "flannel-cfg", configMap: { name: "kube-flannel-cfg" } }];
  return daemonSet("kube-flannel", { "k8s-app": "flannel", tier: "node" }, [container], {
    volumes,
  });
}

function corefile(): KubernetesObject {
  return configMap("coredns", { Corefile: ".:53 {\n    forward . /etc/resolv.conf\n}\n" });
}

function coreDns(tag: string, talosVersion: string): KubernetesObject {
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: {
      name: "coredns",
      namespace: "kube-system",
      labels: { "k8s-app": "kube-dns", "kubernetes.io/name": "CoreDNS" },
    },
    spec: {
      replicas: 2,
      selector: { matchLabels: { "k8s-app": "kube-dns" } },
      strategy: { rollingUpdate: { maxUnavailable: 1 }, type: "RollingUpdate" },
      template: {
        metadata: { labels: { "k8s-app": "kube-dns" } },
        spec: {
          containers: [
            {
              name: "coredns",
              image: `registry.k8s.io/coredns/coredns:${tag}`,
              args: ["-conf", "/etc/coredns/Corefile"],
              readinessProbe: { httpGet: { path: "/ready", port: 8181, scheme: "HTTP" } },
              resources: { limits: { memory: "170Mi" }, requests: { cpu: "100m", memory: "70Mi" } },
            },
          ],
          priorityClassName: "system-cluster-critical",
          serviceAccountName: "coredns",
          volumes: [{ name: "config-volume", configMap: { name: "coredns" } }],
          ...affinityOf(talosVersion),
          tolerations: [
            {
              effect: "NoSchedule",
              key: "node-role.kubernetes.io/control-plane",
              operator: "Exists",
            },
          ],
        },
      },
    },
  };
}

/** The ConfigMap in which Talos 1.13 and later list the objects they applied (v1.13.0 pkg/machinery/constants). */
export const inventoryName = "talos-bootstrap-manifests-inventory";

/** The annotation that an applied object carries (siderolabs/go-kubernetes v0.2.36 kubernetes/ssa/inventory.go). */
const inventoryAnnotation = "config.k8s.io/owning-inventory";

export function withInventoryAnnotation(object: KubernetesObject): KubernetesObject {
  const { metadata } = object;
  const annotations = { ...metadata.annotations, [inventoryAnnotation]: inventoryName };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** The inventory of these objects: their keys, without values (go-kubernetes v0.2.36 kubernetes/ssa/internal). */
export function inventoryOf(objects: readonly KubernetesObject[]): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: inventoryName, namespace: "kube-system" },
    data: Object.fromEntries(objects.map((object) => [inventoryKey(object), ""])),
  };
}

/** `<namespace>_<name>_<group>_<Kind>`; a colon in the name becomes two underscores (cli-utils pkg/object). */
export function inventoryKey({ apiVersion, kind, metadata }: KubernetesObject): string {
  const group = apiVersion.includes("/") ? (apiVersion.split("/")[0] ?? "") : "";
  const name = metadata.name.replaceAll(":", "__");
  return [metadata.namespace ?? "", name, group, kind].join("_");
}
