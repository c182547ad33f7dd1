import { setTimeout } from "node:timers/promises";
import { runKubectl, runTalosctl, type Access } from "./commands";

export interface NodeFacts {
  readonly name: string;
  readonly address: string;
  readonly isControlPlane: boolean;
  readonly isCordoned: boolean;
  readonly isReady: boolean;
  /** Without `v`, or "unreachable". */
  readonly talos: string;
  readonly platform: string;
  /** Versions of the kubelet and the control-plane static pods, by name. */
  readonly kubernetes: Readonly<Record<string, string>>;
  readonly schematic: string;
  readonly extensions: readonly string[];
  /** The etcd members that this node lists, as `id name`, with `learner` if it is one. */
  readonly etcd: readonly string[];
}

/** A cluster as talosctl and kubectl describe it. */
export interface ClusterFacts {
  readonly nodes: readonly NodeFacts[];
  /** The error of `talosctl health`, or empty. */
  readonly healthError: string;
  /** Workloads with a pod that is not ready, as `namespace/name`. */
  readonly unready: readonly string[];
}

const unreachable = "unreachable";

/** Reads the cluster. Waits up to `minutes` until it is healthy and no workload is less ready than before. */
export async function observeCluster(
  access: Access,
  { minutes, before }: { readonly minutes: number; readonly before?: ClusterFacts },
): Promise<ClusterFacts> {
  const end = performance.now() + minutes * 60_000;
  for (;;) {
    const { nodes, unready } = await observeKubernetes(access);
    const worse = unready.filter((name) => !before?.unready.includes(name));
    if (before === undefined || worse.length === 0 || performance.now() > end) {
      const first = nodes.find(({ isControlPlane }) => isControlPlane)?.address ?? "";
      const waitFlags = [`--wait-timeout=${minutes}m`];
      const health = runTalosctl(access, ["-n", first, "health", ...waitFlags], {
        seconds: minutes * 60 + 30,
      });
      const observed = Promise.all(nodes.map((node) => observeTalos(access, node)));
      const { isGood, errorText } = await health;
      return { nodes: await observed, unready, healthError: isGood ? "" : lastLineOf(errorText) };
    }
    await setTimeout(5_000);
  }
}

type KubernetesNode = Omit<NodeFacts, "talos" | "platform" | "schematic" | "extensions" | "etcd">;

interface ApiObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
}

interface ApiNode extends ApiObject {
  readonly spec: { readonly unschedulable?: boolean };
  readonly status: {
    readonly addresses: readonly { readonly type: string; readonly address: string }[];
    readonly conditions: readonly Condition[];
    readonly nodeInfo: { readonly kubeletVersion: string };
  };
}

interface ApiPod extends ApiObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly { readonly image: string }[];
  };
  readonly status: { readonly phase?: string; readonly conditions?: readonly Condition[] };
}

interface Condition {
  readonly type: string;
  readonly status: string;
}

async function observeKubernetes(
  access: Access,
): Promise<{ readonly nodes: readonly KubernetesNode[]; readonly unready: readonly string[] }> {
  const nodes = await list<ApiNode>(access, ["get", "nodes"]);
  const pods = await list<ApiPod>(access, ["get", "pods", "--all-namespaces"]);
  return {
    nodes: nodes.map((node) => ({
      name: node.metadata.name,
      address: node.status.addresses.find(({ type }) => type === "InternalIP")?.address ?? "",
      isControlPlane: "node-role.kubernetes.io/control-plane" in (node.metadata.labels ?? {}),
      isCordoned: node.spec.unschedulable === true,
      isReady: isReady(node.status.conditions),
      kubernetes: {
        kubelet: node.status.nodeInfo.kubeletVersion.replace(/^v/, ""),
        ...staticPodsOn(node.metadata.name, pods),
      },
    })),
    unready: [...new Set(pods.filter(isUnready).map(workloadOf))].toSorted(),
  };
}

/** Retries while the API moves to another node. */
async function list<T>(access: Access, command: readonly string[]): Promise<readonly T[]> {
  let errorText = "";
  for (let attempt = 0; attempt < 10; attempt += 1) {
    const result = await runKubectl(access, [...command, "--output=json"]);
    if (result.isGood) return (JSON.parse(result.text) as { readonly items: readonly T[] }).items;
    errorText = result.errorText;
    await setTimeout(3_000);
  }
  throw new Error(`kubectl ${command.join(" ")}: ${errorText}`);
}

function staticPodsOn(name: string, pods: readonly ApiPod[]): Readonly<Record<string, string>> {
  const images = pods
    .filter(({ spec, metadata }) => spec.nodeName === name && metadata.namespace === "kube-system")
    .flatMap(({ spec }) => spec.containers.map(({ image }) => image));
  const found = images.map((image) =>
    /\/(kube-(?:apiserver|controller-manager|scheduler)):v([^@]+)/.exec(image),
  );
  return Object.fromEntries(
    found.flatMap((match) => (match === null ? [] : [[match[1] ?? "", match[2] ?? ""]])),
  );
}

/** The kubelet marks pods that it stopped for a reboot as failed. Their controller has replaced them. */
function isUnready({ metadata, status }: ApiPod): boolean {
  const owner = metadata.ownerReferences?.[0];
  const isFinished =
    status.phase === "Succeeded" ||
    (status.phase === "Failed" && owner !== undefined) ||
    owner?.kind === "Job" ||
    metadata.deletionTimestamp !== undefined;
  return !isFinished && !isReady(status.conditions ?? []);
}

function isReady(conditions: readonly Condition[]): boolean {
  return conditions.some(({ type, status }) => type === "Ready" && status === "True");
}

/** Pods of a ReplicaSet get new names. The ReplicaSet keeps its name until its pod template changes. */
function workloadOf({ metadata }: ApiPod): string {
  const owner = metadata.ownerReferences?.[0]?.name ?? metadata.name;
  return `${metadata.namespace ?? ""}/${owner}`;
}

async function observeTalos(access: Access, node: KubernetesNode): Promise<NodeFacts> {
  // Retries while a node is busy or has just come back.
  const queryNode = async (...command: readonly string[]) => {
    for (let attempt = 1; ; attempt += 1) {
      const result = await runTalosctl(access, ["-n", node.address, ...command]);
      if (result.isGood || attempt === 5) return result;
      await setTimeout(2_000);
    }
  };
  const [version, extensions, etcd] = await Promise.all([
    queryNode("version", "--json"),
    queryNode("get", "extensions", "--output=json"),
    node.isControlPlane ? queryNode("etcd", "members") : undefined,
  ]);
  const found = readExtensions(extensions.text);
  return {
    ...node,
    ...readVersion(version.isGood ? version.text : "{}"),
    // The image factory adds an extension of this name to its images.
    schematic: found.find(({ name }) => name === "schematic")?.version ?? "none",
    extensions: extensions.isGood
      ? found.map(({ name }) => name).filter((name) => name !== "schematic")
      : [unreachable],
    etcd: etcd?.isGood === false ? [unreachable] : readMembers(etcd?.text ?? ""),
  };
}

function readVersion(text: string): Pick<NodeFacts, "talos" | "platform"> {
  const { version, platform } = JSON.parse(text) as {
    readonly version?: { readonly tag?: string };
    readonly platform?: { readonly name?: string };
  };
  return {
    talos: version?.tag?.replace(/^v/, "") ?? unreachable,
    platform: platform?.name ?? "unknown",
  };
}

interface Extension {
  readonly name: string;
  readonly version: string;
}

/** Parses concatenated JSON documents, each starting with a line that holds only a brace. */
function readExtensions(text: string): readonly Extension[] {
  const documents = text.split(/^(?=\{$)/m).filter((document) => document.trim() !== "");
  return documents.map((document) => {
    const { spec } = JSON.parse(document) as { readonly spec: { readonly metadata: Extension } };
    return spec.metadata;
  });
}

/** Rows of the table with columns `[NODE] ID HOSTNAME PEER URLS CLIENT URLS LEARNER`. */
function readMembers(text: string): readonly string[] {
  const rows = text.matchAll(/(?:^| )([0-9a-f]{8,16}) +(\S+) .* (true|false) *$/gm);
  return [...rows]
    .map(
      ([, id = "", name = "", learner]) => `${id} ${name}${learner === "true" ? " learner" : ""}`,
    )
    .toSorted();
}

function linesOf(text: string): readonly string[] {
  return text.split("\n").filter((line) => line.trim() !== "");
}

function lastLineOf(text: string): string {
  return linesOf(text).at(-1) ?? unreachable;
}
