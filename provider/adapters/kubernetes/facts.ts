import type {
  V1Container,
  V1Node,
  V1NodeSelectorRequirement,
  V1NodeSelectorTerm,
  V1PersistentVolume,
  V1Pod,
  V1PodDisruptionBudget,
  V1PodSpec,
} from "@kubernetes/client-node";
import { claimsOf, isSelected, parseQuantity } from "../../model/kubernetes-objects";
import { volumeHost } from "../../model/volume-hosts";
import { getOrCreate, memoize } from "../../model/memoize";
import { waitingTaint } from "../../model/node";
import { groupBy } from "../../model/text";
import { parseVersion } from "../../model/version";
import { type KubernetesNodeFacts, type PdbFacts, PortError, type Taint } from "../../ports";
import type { PlacedPodFacts } from "../../ports/inspection";
import type { Capacity, NodeCapacityFacts, PersistentVolumeFacts } from "../../ports/scheduling";
import { placementFacts } from "./placement-facts";
import { podFacts, readController, timeOf } from "./pod-facts";
import { hasFinished, isActive, type PodFacts } from "../../workloads/pod";
import { pressureConditions } from "../../model/pressure";

const controlPlaneLabel = "node-role.kubernetes.io/control-plane";
const plainVersion = /^v?\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?/;

/**
 * Drops vendor suffixes, as in `v1.31.2+k3s1`. A Node without a kubelet version, such as a KWOK node, is not a Talos
 * machine. Throws PortError if such a Node reports Talos as its OS.
 */
export function nodeFacts(node: V1Node): KubernetesNodeFacts {
  const name = node.metadata?.name ?? "";
  const reported = node.status?.nodeInfo?.kubeletVersion ?? "";
  const system = node.status?.nodeInfo?.osImage ?? "";
  const kubeletVersion = parseVersion(plainVersion.exec(reported)?.[0] ?? "");
  if (kubeletVersion === undefined && (name === "" || system.startsWith("Talos"))) {
    const message = `node ${name}: "${reported}" is not a valid kubelet version`;
    throw new PortError({ kind: "other", message });
  }
  const other = reported === "" ? "no kubelet" : `the kubelet "${reported}"`;
  const osImage = kubeletVersion === undefined && system === "" ? other : system;
  const ready = node.status?.conditions?.find(({ type }) => type === "Ready");
  const pressure = pressureConditions.filter((each) =>
    node.status?.conditions?.some(({ type, status }) => type === each && status === "True"),
  );
  const [created, readyChanged] = [
    timeOf(node.metadata?.creationTimestamp),
    timeOf(ready?.lastTransitionTime),
  ];
  return {
    name,
    addresses: addressesOf(node),
    role: node.metadata?.labels?.[controlPlaneLabel] === undefined ? "worker" : "controlplane",
    ready: ready?.status === "True",
    unschedulable: node.spec?.unschedulable ?? false,
    kubeletVersion: kubeletVersion ?? "0.0.0",
    systemUuid: node.status?.nodeInfo?.systemUUID ?? "",
    bootId: node.status?.nodeInfo?.bootID ?? "",
    osImage,
    labels: node.metadata?.labels ?? {},
    annotations: node.metadata?.annotations ?? {},
    ...(created !== undefined &&
      readyChanged !== undefined && { times: { created, readyChanged } }),
    ...(node.spec?.taints?.some(isTaint(waitingTaint)) === true && { hasWaitingTaint: true }),
    ...(pressure.length > 0 && { pressure }),
  };
}

/** Key and effect identify a taint (Kubernetes: staging/src/k8s.io/api/core/v1/taint.go, MatchTaint). */
export function isTaint({ key, effect }: Taint): (other: Taint) => boolean {
  return (other) => other.key === key && other.effect === effect;
}

/** Internal addresses first. Host names are omitted. */
function addressesOf(node: V1Node): string[] {
  const reported = node.status?.addresses ?? [];
  return ["InternalIP", "ExternalIP"].flatMap((type) =>
    reported.filter((each) => each.type === type).map(({ address }) => address),
  );
}

/** Stands for a pod's controller where a label is expected. No label has this name. */
const byOwner = "(owner)";

const podIndexes = new WeakMap<readonly PodFacts[], ReturnType<typeof indexPods>>();

/** Finds the pods of a namespace by the value of a label, since a cluster may have thousands of PDBs. */
function indexPods(pods: readonly PodFacts[]) {
  const groups = memoize(Infinity, (label) =>
    groupBy(
      pods,
      (pod) =>
        `${pod.namespace} ${label === byOwner ? controllerKey(pod) : (pod.labels[label] ?? "")}`,
    ),
  );
  return (namespace: string, label = "", value = "") =>
    groups(label).get(`${namespace} ${value}`) ?? [];
}

/** `pods` may include pods from other namespaces, and must not change afterwards. */
export function pdbFacts(pdb: V1PodDisruptionBudget, pods: readonly PodFacts[]): PdbFacts {
  const namespace = pdb.metadata?.namespace ?? "";
  const { currentHealthy = 0, desiredHealthy = 0 } = pdb.status ?? {};
  const { selector, minAvailable, maxUnavailable } = pdb.spec ?? {};
  const podsWith = getOrCreate(podIndexes, pods, indexPods);
  const [label, value] = Object.entries(selector?.matchLabels ?? {})[0] ?? [];
  const matching = podsWith(namespace, label, value).filter((pod) =>
    isSelected(selector, pod.labels),
  );
  const selected = new Set(matching.filter(isActive));
  const owners = new Set([...selected].map(controllerKey));
  const unreadyPods = [...selected].filter(({ ready }) => !ready);
  const siblingPods = [...owners]
    .flatMap((owner) => podsWith(namespace, byOwner, owner))
    .filter((pod) => pod.controller !== undefined && isActive(pod) && !selected.has(pod));
  // For an integer minAvailable the controller expects every matching pod, even one that has finished and will never
  // be ready again (Kubernetes: pkg/controller/disruption/disruption.go, getExpectedPodCount).
  const finished = typeof minAvailable === "number" ? matching.filter(hasFinished).length : 0;
  // For the other forms it expects the scale of the pods' controllers, to which a detached pod comes in addition.
  const detached =
    typeof minAvailable === "number" ? [] : [...selected].filter((pod) => pod.isDetached);
  return {
    namespace,
    name: pdb.metadata?.name ?? "",
    // Eviction ignores PDBs for pods that have not started, have finished or are terminating (Kubernetes:
    // pkg/registry/core/pod/storage/eviction.go, canIgnorePDB).
    pods: [...selected].filter(({ phase }) => phase !== "Pending").map(({ name }) => name),
    ...(unreadyPods.length === 0 ? {} : { unreadyPods }),
    ...(siblingPods.length === 0 ? {} : { siblingPods }),
    disruptionsAllowed: pdb.status?.disruptionsAllowed ?? 0,
    currentHealthy,
    desiredHealthy,
    ...((minAvailable ?? maxUnavailable) === undefined && { hasNoLimit: true }),
    evictsUnreadyPods:
      pdb.spec?.unhealthyPodEvictionPolicy === "AlwaysAllow" ||
      (desiredHealthy > 0 && currentHealthy >= desiredHealthy),
    expectedPods: (pdb.status?.expectedPods ?? 0) - finished + detached.length,
    controller: readController(pdb),
  };
}

function controllerKey({ controller }: PodFacts): string {
  return `${controller?.kind ?? ""}/${controller?.name ?? ""}`;
}

/** The API server's default (Kubernetes: pkg/apis/core/v1/defaults.go). */
const defaultGracePeriodSeconds = 30;

export function placedPodFacts(pod: V1Pod): PlacedPodFacts {
  const { spec } = pod;
  const placement = placementFacts(pod);
  const volumes = (spec?.volumes ?? []).filter(({ ephemeral }) => ephemeral === undefined);
  return {
    ...podFacts(pod),
    requests: podRequests(spec),
    gracePeriodSeconds: spec?.terminationGracePeriodSeconds ?? defaultGracePeriodSeconds,
    claims: claimsOf(pod.metadata?.name ?? "", volumes),
    nodeSelector: spec?.nodeSelector ?? {},
    tolerations: spec?.tolerations ?? [],
    pullableImages: pullableImages(spec),
    ...alwaysPulled(spec),
    ...(spec?.priority ? { priority: spec.priority } : {}),
    ...(Object.keys(placement).length > 0 && { placement }),
  };
}

function alwaysPulled(spec: V1PodSpec | undefined): Pick<PlacedPodFacts, "alwaysPulledImages"> {
  const alwaysPulledImages = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])]
    .filter(({ imagePullPolicy }) => imagePullPolicy === "Always")
    .flatMap(({ image }) => image ?? []);
  return alwaysPulledImages.length === 0 ? {} : { alwaysPulledImages };
}

function pullableImages(spec: V1PodSpec | undefined): readonly string[] {
  if ((spec?.imagePullSecrets ?? []).length > 0) return [];
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].flatMap(
    ({ image, imagePullPolicy }) => (imagePullPolicy === "Never" ? [] : (image ?? [])),
  );
}

export function nodeCapacityFacts({ metadata, spec, status }: V1Node): NodeCapacityFacts {
  return {
    node: metadata?.name ?? "",
    allocatable: capacityOf(status?.allocatable),
    labels: metadata?.labels ?? {},
    annotations: metadata?.annotations ?? {},
    unschedulable: spec?.unschedulable ?? false,
    taints: (spec?.taints ?? [])
      .filter(({ effect }) => effect === "NoSchedule" || effect === "NoExecute")
      .map(({ key, value, effect }) => ({ key, effect, ...(value ? { value } : {}) })),
  };
}

export function persistentVolumeFacts({
  metadata,
  spec,
}: V1PersistentVolume): PersistentVolumeFacts {
  const namespace = spec?.claimRef?.namespace;
  const name = spec?.claimRef?.name;
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms;
  const nodes = terms && nodesOf(terms);
  const host = volumeHost(spec);
  return {
    name: metadata?.name ?? "",
    claim: namespace === undefined || name === undefined ? undefined : { namespace, name },
    nodes,
    ...(terms && nodes === undefined && { nodeAffinity: terms }),
    ...(spec?.csi && { driver: spec.csi.driver }),
    ...(host !== undefined && { host }),
    ...(spec?.hostPath && { hostPath: spec.hostPath.path }),
    ...(spec?.accessModes?.some((mode) => mode.endsWith("Many")) && { isMultiNode: true }),
  };
}

/** Terms are ORed, so one that names no nodes, such as a zone term, allows any node. */
function nodesOf(terms: readonly V1NodeSelectorTerm[]): string[] | undefined {
  const named = terms.map(({ matchExpressions, matchFields }) =>
    [...(matchExpressions ?? []), ...(matchFields ?? [])].find(namesNodes),
  );
  if (named.some((requirement) => requirement === undefined)) return undefined;
  return [...new Set(named.flatMap((requirement) => requirement?.values ?? []))].sort();
}

/**
 * Whether a requirement lists nodes by name: `kubernetes.io/hostname`, `metadata.name`, and the keys of local
 * storage such as `topology.topolvm.io/node` or `openebs.io/nodename`.
 */
function namesNodes({ key, operator }: V1NodeSelectorRequirement): boolean {
  return operator === "In" && /(?:^metadata\.name|\/(?:hostname|node|nodename))$/.test(key);
}

/**
 * What the scheduler reserves for a pod: the sum of its containers and sidecars, or the peak during initialization if
 * that is higher, plus overhead. Pod-level requests replace the sum (Kubernetes:
 * staging/src/k8s.io/component-helpers/resource/helpers.go, PodRequests).
 */
export function podRequests(spec: V1PodSpec | undefined): Capacity {
  if (spec === undefined) return zeroCapacity;
  const podLevel = spec.resources?.requests;
  const ofContainers = containerRequests(spec.containers, spec.initContainers ?? []);
  const requested = {
    ...ofContainers,
    cpuMillis:
      podLevel?.cpu === undefined ? ofContainers.cpuMillis : capacityOf(podLevel).cpuMillis,
    memoryBytes:
      podLevel?.memory === undefined ? ofContainers.memoryBytes : capacityOf(podLevel).memoryBytes,
  };
  return sumOf([requested, capacityOf(spec.overhead)]);
}

function containerRequests(
  containers: readonly V1Container[],
  initContainers: readonly V1Container[],
): Capacity {
  let sidecars = zeroCapacity;
  const initPeaks: Capacity[] = [];
  for (const container of initContainers) {
    const own = requestsOf(container);
    initPeaks.push(sumOf([sidecars, own]));
    // A sidecar keeps running alongside all later containers.
    if (container.restartPolicy === "Always") sidecars = sumOf([sidecars, own]);
  }
  return largestOf([sumOf([sidecars, ...containers.map(requestsOf)]), ...initPeaks]);
}

function requestsOf({ resources }: V1Container): Capacity {
  return capacityOf(resources?.requests);
}

/** Quantities by resource name, as in `resources.requests`. */
type ResourceList = Readonly<Record<string, string>>;

export const zeroCapacity: Capacity = { cpuMillis: 0, memoryBytes: 0 };

/** Missing resources count as zero. Fractions round up, as in the scheduler. */
export function capacityOf(list: ResourceList | undefined): Capacity {
  const other = Object.keys(list ?? {})
    .filter((name) => name !== "cpu" && name !== "memory")
    .map((name) => [name, Math.ceil(rounded(amountOf(list, name)))] as const);
  return {
    cpuMillis: Math.ceil(rounded(amountOf(list, "cpu") * 1000)),
    memoryBytes: Math.ceil(rounded(amountOf(list, "memory"))),
    ...(other.length > 0 && { other: Object.fromEntries(other) }),
  };
}

export function sumOf(capacities: readonly Capacity[]): Capacity {
  return combine(capacities, (left, right) => left + right);
}

/** The maximum of each resource. */
export function largestOf(capacities: readonly Capacity[]): Capacity {
  return combine(capacities, Math.max);
}

function combine(
  capacities: readonly Capacity[],
  merge: (left: number, right: number) => number,
): Capacity {
  const total = (amount: (capacity: Capacity) => number): number =>
    capacities.reduce((result, capacity) => merge(result, amount(capacity)), 0);
  const names = new Set(capacities.flatMap(({ other }) => Object.keys(other ?? {})));
  const other = [...names].map((name) => [name, total((each) => each.other?.[name] ?? 0)] as const);
  return {
    cpuMillis: total(({ cpuMillis }) => cpuMillis),
    memoryBytes: total(({ memoryBytes }) => memoryBytes),
    ...(other.length > 0 && { other: Object.fromEntries(other) }),
  };
}

function amountOf(list: ResourceList | undefined, name: string): number {
  return parseQuantity(list?.[name] ?? "0") ?? 0;
}

/** Removes floating-point error, which Math.ceil would turn into a whole unit. */
function rounded(value: number): number {
  return Number(value.toFixed(6));
}
