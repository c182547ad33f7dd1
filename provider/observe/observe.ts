import { UpgradeError, unreadableNodeError } from "../errors/upgrade-error";
import type { Node, UnreadableNode } from "../model/node";
import type { Request } from "../model/request";
import type { ClusterSnapshot, EtcdView } from "../model/snapshot";
import { type KubernetesNodeFacts, PortError, type Ports } from "../ports";
import { requestLimiter } from "../ports/requests";
import { allMembers, presentMembers } from "./discovered-members";
import { type EtcdViewAt, readEtcdViews } from "./read-etcd-views";
import { startClusterReads, type ClusterReads, type ClusterReadPorts } from "./read-cluster";
import { readIdentity, readMachineIdentity, readTalosNodeFacts } from "./read-node";
import {
  type Focus,
  type MachineReading,
  mayBeOtherMachine,
  recallReading,
  rememberReading,
} from "./settled-workers";
import { findLastRestart } from "./last-restart";
import { buildNode, splitKubeProxy } from "./build-node";
import { configurationReader, cacheConfiguration, readStaged } from "./configuration-reader";
import {
  type Candidate,
  findCandidates,
  isSchedulableNode,
  assertKnownNodes,
  skippableWorker,
  talosVersionIn,
  findUnmanagedNodes,
} from "./find-candidates";
import { groupBy, byName } from "../model/text";
import { digestConfiguration } from "./staged-configuration";
import type { PodFacts } from "../workloads/pod";

interface ObservePorts extends Pick<Ports, "talos" | "clock"> {
  readonly kubernetes: ClusterReadPorts["kubernetes"];
}

export interface ObserveOptions {
  /** By default every node is read, and nothing comes from a watch. */
  readonly focus?: Focus | undefined;
  readonly onCandidates?: OnCandidates | undefined;
  /** Cluster-wide reads that are already in flight. By default `observe` starts them. */
  readonly reads?: ClusterReads | undefined;
}

interface NodeRead extends MachineReading {
  readonly kind: "read";
  readonly candidate: Candidate;
}

/** Called with the nodes before they are read. */
export type OnCandidates = (candidates: readonly Candidate[]) => void;

/** Enough concurrency to keep every port busy. With thousands of reads in flight, most would only wait. */
const maxConcurrentNodes = 32;

type Reading =
  | NodeRead
  | { readonly kind: "unreadable"; readonly node: UnreadableNode }
  /** Only Talos discovery lists it. */
  | { readonly kind: "left-out"; readonly name: string };

/**
 * Takes a read-only snapshot of the cluster. It has every node that Talos discovery, Kubernetes or `nodes` lists,
 * either with its state or with the reason why it is unreadable. Throws CLUSTER_UNREACHABLE or NODE_UNKNOWN, and
 * CLUSTER_EMPTY or its cause if no node is readable.
 *
 * Makes four calls for the cluster, six per node, three per etcd member, one for etcd alarms, one per booting node, and
 * three per node that its Node object does not identify reliably. The ports limit how many are in flight.
 */
export async function observe(
  ports: ObservePorts,
  request: Pick<Request, "nodes" | "nodeSelector">,
  { onCandidates, focus, reads = startClusterReads(ports, focus) }: ObserveOptions = {},
): Promise<ClusterSnapshot> {
  const { candidates, kubernetesNodes, unmanagedNodes, gone } = await findNodes(
    ports,
    request,
    reads,
  );
  onCandidates?.(candidates);
  const limit = requestLimiter(maxConcurrentNodes);
  const settledWorkers = new Set<string>();
  const readUnlessSettled = async (candidate: Candidate): Promise<Reading> => {
    const known = focus && (await recallReading(ports, candidate, focus));
    if (known !== undefined) {
      settledWorkers.add(known.identity.nodename);
      return { ...known, kind: "read", candidate };
    }
    const reading = await read(ports, candidate);
    rememberReading(ports, candidate, reading.kind === "read" ? reading : undefined);
    return reading;
  };
  const [systemPods, clusterUid, results, views] = await Promise.all([
    reads.systemPods,
    reads.clusterUid,
    Promise.all(candidates.map((candidate) => limit(() => readUnlessSettled(candidate)))),
    readEtcdViews(ports, controlPlaneAddresses(candidates)),
  ]);
  const registered = new Set(kubernetesNodes.map(({ name }) => name));
  const readings = results.map((result) =>
    isJoining(result, registered) ? leftOut(result) : result,
  );
  const joined = joinAll(readings, kubernetesNodes, systemPods);
  const nodes = joined.filter((node) => "bootId" in node).sort(byName);
  const unread = joined.filter((node) => "reason" in node).sort(byName);
  if (nodes.length === 0) throw emptyCluster(unread);
  const skipped = unread.flatMap(
    (node) =>
      skippableWorker(node, {
        kubernetesNodes,
        named: request.nodes,
        selector: request.nodeSelector,
      }) ?? [],
  );
  const isSkipped = (name: string) => skipped.some((node) => node.name === name);
  const etcd = nodes.flatMap((node) => viewsOf(node, views));
  const others = readings.filter((reading) => reading.kind === "left-out");
  const excluded = [...gone, ...others.map(({ name }) => name)].sort();
  return {
    clusterUid,
    nodes,
    ...(settledWorkers.size > 0 && { settledWorkers }),
    unreadable: unread.filter(({ name }) => !isSkipped(name)),
    ...(unmanagedNodes.length + skipped.length === 0
      ? {}
      : { unmanagedNodes: [...unmanagedNodes, ...skipped].sort(byName) }),
    ...(excluded.length === 0 ? {} : { leftOut: excluded }),
    ...findLastRestart(nodes, { kubernetesNodes, systemPods }),
    etcd,
    ...splitKubeProxy(
      systemPods.filter(({ node }) => !isSkipped(node)),
      nodes,
    ),
  };
}

/** Lists the nodes without reading any of them. */
async function findNodes(
  { talos }: ObservePorts,
  { nodes: named }: Pick<Request, "nodes">,
  clusterReads: ClusterReads,
) {
  const [first, allNodes] = await Promise.all([clusterReads.members, clusterReads.kubernetesNodes]);
  assertKnownNodes({ members: first, kubernetesNodes: allNodes, named });
  const unmanagedNodes = findUnmanagedNodes(allNodes, first);
  const isUnmanaged = ({ name }: { readonly name: string }) =>
    unmanagedNodes.some((node) => node.name === name);
  const kubernetesNodes = allNodes.filter((node) => !isUnmanaged(node));
  const discovered = await allMembers(talos, first, kubernetesNodes);
  const members = presentMembers(discovered, kubernetesNodes).filter((node) => !isUnmanaged(node));
  // Removed machines that Talos discovery still lists.
  const gone = discovered.filter((member) => !members.includes(member)).map(({ name }) => name);
  const candidates = findCandidates({ members, kubernetesNodes, named });
  return { candidates, kubernetesNodes, unmanagedNodes, gone };
}

async function read({ talos }: ObservePorts, candidate: Candidate): Promise<Reading> {
  if (candidate.problem !== undefined) return unreadable(candidate, candidate.problem);
  try {
    const { address } = candidate;
    const readConfiguration = configurationReader(talos);
    let active = "";
    const [running, persistent] = await Promise.all([
      readTalosNodeFacts(talos, address, (text) => {
        cacheConfiguration(talos, address, (active = text));
        return readConfiguration(text);
      }),
      talos.persistentConfiguration(address),
    ]);
    const facts = {
      ...running,
      ...readStaged(talos, { active, persistent }),
      configurationDigest: digestConfiguration(active),
    };
    const identity = mayBeOtherMachine({ talos }, candidate, facts)
      ? await readMachineIdentity(talos, candidate)
      : await readIdentity(talos, candidate, facts);
    return { kind: "read", candidate, facts, identity };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const hasLeft = candidate.isOnlyDiscovered && error.kind === "unreachable";
    if (hasLeft) return leftOut({ candidate });
    return unreadable(candidate, error.message, causeOf(error));
  }
}

function unreadable(
  candidate: Candidate,
  reason: string,
  cause: Pick<UnreadableNode, "cause"> = {},
): Reading {
  return { kind: "unreadable", node: unreadableNode(candidate, reason, cause) };
}

function unreadableNode(
  { name, address, role }: Candidate,
  reason: string,
  cause: Pick<UnreadableNode, "cause">,
): UnreadableNode {
  return { name, address, role, reason, ...cause };
}

/**
 * A machine in maintenance mode has a self-signed certificate (v1.13.0 internal/app/maintenance/server.go). The message
 * comes from Go's TLS library.
 */
function causeOf({ message }: PortError): Pick<UnreadableNode, "cause"> {
  return message.includes("certificate signed by unknown authority")
    ? { cause: "unconfigured" }
    : {};
}

function joinAll(
  readings: readonly Reading[],
  kubernetesNodes: readonly KubernetesNodeFacts[],
  systemPods: readonly PodFacts[],
): (Node | UnreadableNode)[] {
  const nodesByName = new Map(kubernetesNodes.map((node) => [node.name, node]));
  const podsByNode = groupBy(systemPods, ({ node }) => node);
  const claims = groupBy(
    readings.filter((reading) => reading.kind === "read"),
    ({ identity }) => identity.nodename,
  );
  return readings.flatMap((reading) => {
    if (reading.kind === "left-out") return [];
    if (reading.kind === "unreadable") return withKubernetesStatus(reading.node, nodesByName);
    const { nodename } = reading.identity;
    const { name } = reading.candidate;
    // A host name may differ from the Node name, unless another Node has that name or another machine claims this Node.
    if (nodename !== name && (nodesByName.has(name) || claims.get(nodename)?.length !== 1)) {
      return withKubernetesStatus(otherMachine(reading), nodesByName);
    }
    return join(reading, nodesByName.get(nodename), podsByNode.get(nodename) ?? []);
  });
}

/** Adds the node's Kubernetes status, which is available even if its Talos API is not. */
function withKubernetesStatus(
  unread: UnreadableNode,
  nodesByName: ReadonlyMap<string, KubernetesNodeFacts>,
): UnreadableNode {
  const known = nodesByName.get(unread.name);
  if (known === undefined) return unread;
  const { osImage, kubeletVersion, labels } = known;
  const talosVersion = talosVersionIn(osImage);
  const node = talosVersion
    ? { ...unread, reported: { talosVersion, kubeletVersion, labels } }
    : unread;
  if (isSchedulableNode(known)) return { ...node, takesPods: true };
  const isDown = !known.ready && node.role === "worker" && node.cause === undefined;
  return isDown ? { ...node, cause: "away" } : node;
}

/**
 * Talos discovery lists a machine as soon as it has a configuration (v1.13.0 …/controllers/cluster/local_affiliate.go),
 * minutes before it is installed and registers its Node. An upgrade does not wait for it.
 */
function isJoining(reading: Reading, registered: ReadonlySet<string>): reading is NodeRead {
  if (reading.kind !== "read" || registered.has(reading.identity.nodename)) return false;
  return reading.candidate.isOnlyDiscovered && reading.facts.status.stage !== "running";
}

function leftOut({ candidate }: Pick<NodeRead, "candidate">): Reading {
  return { kind: "left-out", name: candidate.name };
}

/** Another machine's state must never be attributed to this node, which would then be skipped or counted as done. */
function otherMachine({ candidate, identity }: NodeRead): UnreadableNode {
  const reason = `${identity.nodename} answers at its address ${candidate.address}`;
  return unreadableNode(candidate, reason, { cause: "another-machine" });
}

/** The Node object is found by the name under which Talos registered the node, since a host name may differ from it. */
function join(
  { candidate, facts, identity }: NodeRead,
  kubernetes: KubernetesNodeFacts | undefined,
  systemPods: readonly PodFacts[],
): Node | UnreadableNode {
  if (kubernetes !== undefined) {
    return buildNode({ candidate, facts, identity, kubernetes, systemPods });
  }
  const reason = `Kubernetes has no Node "${identity.nodename}" for it`;
  const isIntended = facts.configuration.skipsRegistration === true;
  return unreadableNode(candidate, reason, {
    cause: isIntended ? "never-registers" : "unregistered",
  });
}

function controlPlaneAddresses(candidates: readonly Candidate[]): string[] {
  return candidates
    .filter(({ role, problem }) => role === "controlplane" && problem === undefined)
    .map(({ address }) => address);
}

function viewsOf(node: Node, views: readonly EtcdViewAt[]): EtcdView[] {
  return views
    .filter(({ address }) => address === node.address)
    .map(({ address: _address, ...view }) => ({ node: node.name, ...view }));
}

function emptyCluster(unreadable: readonly UnreadableNode[]): UpgradeError {
  // If a machine responds, the cluster is not down and waiting does not help.
  const responding = unreadable.find(({ cause }) => cause !== undefined && cause !== "away");
  if (responding !== undefined) {
    const { code, values } = unreadableNodeError(responding);
    return new UpgradeError(code, { values });
  }
  const reasons = unreadable.map(({ name, reason }) => `${name}: ${reason}`).join("; ");
  return new UpgradeError("CLUSTER_EMPTY", {
    values: { reasons: reasons === "" ? "neither Talos nor Kubernetes knows a node" : reasons },
  });
}
