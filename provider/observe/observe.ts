import { UpgradeError, whyUnreadable } from "../errors/upgrade-error";
import type { Node, StrayNode, UnreadableNode } from "../model/node";
import type { Request } from "../model/request";
import type { ClusterSnapshot, EtcdView } from "../model/snapshot";
import { type KubernetesNodeFacts, type PodFacts, PortError, type Ports } from "../ports";
import { requestLimiter } from "../ports/requests";
import { allMembers, presentMembers } from "./discovered-members";
import { type EtcdViewAt, readEtcdViews } from "./read-etcd-views";
import { askWholeCluster, type WholeCluster, type WholeClusterPorts } from "./read-cluster";
import {
  type NodeIdentity,
  readIdentity,
  readTalosNodeFacts,
  type TalosNodeFacts,
} from "./read-node";
import { buildNode, splitKubeProxy } from "./build-node";
import { configurationReader, keepConfiguration } from "./configuration-reader";
import {
  type Candidate,
  findCandidates,
  mayTakePods,
  refuseStrangers,
  spareNode,
  strayNodes,
} from "./find-candidates";

interface ObservePorts extends Pick<Ports, "talos" | "clock"> {
  readonly kubernetes: WholeClusterPorts["kubernetes"];
}

/** What an observation need not begin with, or tells before its end. */
interface ObserveOptions {
  readonly onCandidates?: OnCandidates | undefined;
  /** What was asked just now; by default it is asked here. */
  readonly whole?: WholeCluster | undefined;
}

interface NodeRead {
  readonly kind: "read";
  readonly candidate: Candidate;
  readonly facts: TalosNodeFacts;
  readonly identity: NodeIdentity;
}

/** Called with the nodes before they are read. */
export type OnCandidates = (candidates: readonly Candidate[]) => void;

/** Nodes that are read at once: enough to keep every port busy. With thousands, most would only wait. */
const nodesAtOnce = 32;

type Reading =
  | NodeRead
  | { readonly kind: "unreadable"; readonly node: UnreadableNode }
  /** Only Talos discovery names it. */
  | { readonly kind: "left-out"; readonly name: string };

/**
 * The live cluster as one value. Every node that Talos discovery, Kubernetes or `nodes` knows is in it, read or
 * with the reason why not. Throws CLUSTER_UNREACHABLE, NODE_UNKNOWN, and if no node could be read CLUSTER_EMPTY or
 * its cause. Changes nothing. Calls: four for the cluster, five for each node, two more for each member of etcd,
 * one for its alarms, one for a booting node, and three for a node that its Node does not identify beyond doubt.
 * The ports limit how many are in flight.
 */
export async function observe(
  ports: ObservePorts,
  request: Pick<Request, "nodes">,
  { onCandidates, whole = askWholeCluster(ports) }: ObserveOptions = {},
): Promise<ClusterSnapshot> {
  const { candidates, kubernetesNodes, strays, gone } = await findNodes(ports, request, whole);
  onCandidates?.(candidates);
  const underWay = requestLimiter(nodesAtOnce);
  const [systemPods, clusterUid, answers, views] = await Promise.all([
    whole.systemPods,
    whole.clusterUid,
    Promise.all(candidates.map((candidate) => underWay(() => read(ports, candidate)))),
    readEtcdViews(ports, controlPlaneAddresses(candidates)),
  ]);
  const registered = new Set(kubernetesNodes.map(({ name }) => name));
  const readings = answers.map((answer) =>
    isJoining(answer, registered) ? leftOut(answer) : answer,
  );
  const joined = joinAll(readings, kubernetesNodes, systemPods);
  const nodes = joined.filter((node) => "bootId" in node).sort(byName);
  const silent = joined.filter((node) => "reason" in node).sort(byName);
  if (nodes.length === 0) throw emptyCluster(silent);
  const spared = silent.flatMap(
    (node) => spareNode(node, { kubernetesNodes, named: request.nodes }) ?? [],
  );
  const isSpared = (name: string) => spared.some((node) => node.name === name);
  const etcd = nodes.flatMap((node) => viewsOf(node, views));
  const others = readings.filter((reading) => reading.kind === "left-out");
  const outside = [...gone, ...others.map(({ name }) => name)].sort();
  return {
    clusterUid,
    nodes,
    unreadable: silent.filter(({ name }) => !isSpared(name)),
    ...(strays.length + spared.length === 0 ? {} : { strays: [...strays, ...spared].sort(byName) }),
    ...(outside.length === 0 ? {} : { leftOut: outside }),
    etcd,
    ...splitKubeProxy(
      systemPods.filter(({ node }) => !isSpared(node)),
      nodes,
    ),
  };
}

interface FoundNodes {
  readonly candidates: readonly Candidate[];
  readonly kubernetesNodes: readonly KubernetesNodeFacts[];
  readonly strays: readonly StrayNode[];
  /** Names of machines that only Talos discovery remembers. */
  readonly gone: readonly string[];
}

/** Which nodes there are, before any of them is read. */
async function findNodes(
  { talos }: ObservePorts,
  { nodes: named }: Pick<Request, "nodes">,
  whole: WholeCluster,
): Promise<FoundNodes> {
  const [first, allNodes] = await Promise.all([whole.members, whole.kubernetesNodes]);
  refuseStrangers({ members: first, kubernetesNodes: allNodes, named });
  const strays = strayNodes(allNodes, first);
  const isStray = ({ name }: { readonly name: string }) =>
    strays.some((node) => node.name === name);
  const kubernetesNodes = allNodes.filter((node) => !isStray(node));
  const remembered = await allMembers(talos, first, kubernetesNodes);
  const members = presentMembers(remembered, kubernetesNodes).filter((node) => !isStray(node));
  const gone = remembered.filter((member) => !members.includes(member)).map(({ name }) => name);
  const candidates = findCandidates({ members, kubernetesNodes, named });
  return { candidates, kubernetesNodes, strays, gone };
}

async function read({ talos }: ObservePorts, candidate: Candidate): Promise<Reading> {
  if (candidate.problem !== undefined) return unreadable(candidate, candidate.problem);
  try {
    const { address } = candidate;
    const readConfiguration = configurationReader(talos);
    const facts = await readTalosNodeFacts(talos, address, (text) => {
      keepConfiguration(talos, address, text);
      return readConfiguration(text);
    });
    const identity = await readIdentity(talos, candidate, facts);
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
 * A machine without its configuration has a certificate of its own (v1.13.0 internal/app/maintenance/server.go);
 * the words are those of Go's TLS.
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
  const podsByNode = new Map<string, PodFacts[]>();
  for (const pod of systemPods) {
    const others = podsByNode.get(pod.node);
    if (others === undefined) podsByNode.set(pod.node, [pod]);
    else others.push(pod);
  }
  const claims = claimsOf(readings);
  return readings.flatMap((reading) => {
    if (reading.kind === "left-out") return [];
    if (reading.kind === "unreadable") return withPlace(reading.node, nodesByName);
    const { nodename } = reading.identity;
    const { name } = reading.candidate;
    // A host name may differ from the Node's name, but not where there is a Node of the one and a machine of the other.
    if (nodename !== name && (nodesByName.has(name) || claims.get(nodename) !== 1)) {
      return withPlace(otherMachine(reading), nodesByName);
    }
    return join(reading, nodesByName.get(nodename), podsByNode.get(nodename) ?? []);
  });
}

/** With what Kubernetes knows of it, which does not depend on whether Talos answers us. */
function withPlace(
  node: UnreadableNode,
  nodesByName: ReadonlyMap<string, KubernetesNodeFacts>,
): UnreadableNode {
  const known = nodesByName.get(node.name);
  if (known === undefined) return node;
  if (mayTakePods(known)) return { ...node, takesPods: true };
  const isAway = !known.ready && node.role === "worker" && node.cause === undefined;
  return isAway ? { ...node, cause: "away" } : node;
}

/**
 * Talos discovery names a machine from its first configuration on (v1.13.0
 * …/controllers/cluster/local_affiliate.go), minutes before it is installed and has registered its Node. An upgrade
 * does not wait for it.
 */
function isJoining(reading: Reading, registered: ReadonlySet<string>): reading is NodeRead {
  if (reading.kind !== "read" || registered.has(reading.identity.nodename)) return false;
  return reading.candidate.isOnlyDiscovered && reading.facts.status.stage !== "running";
}

function leftOut({ candidate }: Pick<NodeRead, "candidate">): Reading {
  return { kind: "left-out", name: candidate.name };
}

/** How many machines call themselves by each name. */
function claimsOf(readings: readonly Reading[]): ReadonlyMap<string, number> {
  const claims = new Map<string, number>();
  for (const reading of readings) {
    if (reading.kind !== "read") continue;
    const { nodename } = reading.identity;
    claims.set(nodename, (claims.get(nodename) ?? 0) + 1);
  }
  return claims;
}

/** What another machine tells must never be taken for this one's: it would be left out, or counted as done. */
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
  const isWanted = facts.configuration.skipsRegistration === true;
  return unreadableNode(candidate, reason, {
    cause: isWanted ? "never-registers" : "unregistered",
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
  // Where one answers, the cluster is not away, and no waiting helps.
  const answering = unreadable.find(({ cause }) => cause !== undefined && cause !== "away");
  if (answering !== undefined) {
    const { code, values } = whyUnreadable(answering);
    return new UpgradeError(code, { values });
  }
  const reasons = unreadable.map(({ name, reason }) => `${name}: ${reason}`).join("; ");
  return new UpgradeError("CLUSTER_EMPTY", {
    values: { reasons: reasons === "" ? "neither Talos nor Kubernetes knows a node" : reasons },
  });
}

function byName(left: { readonly name: string }, right: { readonly name: string }): number {
  return left.name < right.name ? -1 : left.name > right.name ? 1 : 0;
}
