import type { HealthOptions } from "../../../provider/ports";
import {
  hasCondition,
  isCordoned,
  isFinished,
  nodeMismatch,
} from "../../cluster/kubernetes/read-objects";
import { nodesForHealth } from "../../cluster/node/join-and-leave";
import {
  controlPlaneComponents,
  type SimulatedCluster,
  type SimulatedNode,
} from "../../cluster/types";
import { kubernetesStore, nodeAt, poll, type RunningCommand } from "./command";

interface HealthTask extends Pick<HealthOptions, "nodes"> {
  readonly node: string;
  readonly limitMs: number;
}

interface HealthCheck {
  readonly name: string;
  /** Undefined when it passes. */
  readonly problem: (sim: SimulatedCluster, nodes: readonly SimulatedNode[]) => string | undefined;
}

/** In the order of pkg/cluster/check/default.go (v1.9 to v1.14). The memory and disk checks are omitted. */
const healthChecks: readonly HealthCheck[] = [
  { name: "etcd to be healthy", problem: serviceProblem("etcd") },
  { name: "etcd members to be consistent across nodes", problem: memberProblem },
  { name: "etcd members to be control plane nodes", problem: unexpectedMembers },
  { name: "apid to be ready", problem: everyNode(({ isUp }) => isUp) },
  { name: "no diagnostics", problem: everyNode(({ diagnostics }) => diagnostics.length === 0) },
  { name: "kubelet to be healthy", problem: serviceProblem("kubelet") },
  {
    name: "all nodes to finish boot sequence",
    problem: everyNode(({ isUp, stage }) => isUp && stage === "running"),
  },
  { name: "all k8s nodes to report", problem: unexpectedNodes },
  {
    name: "all control plane static pods to be running",
    problem: everyNode(
      ({ role, staticPods }) =>
        role === "worker" ||
        controlPlaneComponents.every((name) => staticPods.get(name)?.isReady === true),
    ),
  },
  { name: "all k8s nodes to report ready", problem: unreadyNodes },
  { name: "kube-proxy to report ready", problem: unreadyPods("DaemonSet", "kube-proxy") },
  { name: "coredns to report ready", problem: unreadyPods("Deployment", "kube-dns") },
  { name: "all k8s nodes to report schedulable", problem: cordonedNodes },
];

function serviceProblem(id: string): HealthCheck["problem"] {
  return everyNode((node) => {
    if (node.role !== "controlplane") return true;
    const service = node.services.get(id);
    return node.isUp && service?.state === "Running" && service.healthy;
  });
}

function everyNode(holds: (node: SimulatedNode) => boolean): HealthCheck["problem"] {
  return (_sim, nodes) => {
    const bad = nodes.filter((node) => !holds(node));
    return bad.length === 0 ? undefined : `not so on ${bad.map(({ name }) => name).join(", ")}`;
  };
}

function memberProblem({ etcd }: SimulatedCluster): string | undefined {
  const bad = etcd.members.filter(({ isStarted, isLearner }) => !isStarted || isLearner);
  return bad.length === 0 ? undefined : `${bad.length} etcd members are not started`;
}

/** A simulated etcd member has the address of its node. */
function unexpectedMembers(
  sim: SimulatedCluster,
  nodes: readonly SimulatedNode[],
): string | undefined {
  const known = nodes.flatMap(({ role, address }) => (role === "controlplane" ? address : []));
  const members = sim.etcd.members.map(({ node }) => sim.nodes.get(node)?.address ?? "");
  if (members.every((address) => known.includes(address))) return undefined;
  return `etcd member ips ["${members.join('" "')}"] are not subset of control plane node ips ["${known.join('" "')}"]`;
}

function unexpectedNodes(
  sim: SimulatedCluster,
  nodes: readonly SimulatedNode[],
): string | undefined {
  return nodeMismatch(nodes, kubernetesStore(sim).peekAll("Node"));
}

function unreadyNodes(sim: SimulatedCluster): string | undefined {
  const bad = kubernetesStore(sim)
    .peekAll("Node")
    .filter((node) => !hasCondition(node, "Ready"));
  if (bad.length === 0) return undefined;
  return `some nodes are not ready: [${bad.map(({ metadata }) => metadata.name).join(" ")}]`;
}

/** Skipped without the workload; with it, at least one pod is required (pkg/cluster/check/kubernetes.go). */
function unreadyPods(kind: string, app: string): HealthCheck["problem"] {
  return (sim) => {
    const labelled = (wanted: string) =>
      kubernetesStore(sim)
        .peekAll(wanted, "kube-system")
        .filter(({ metadata }) => metadata.labels?.["k8s-app"] === app);
    if (labelled(kind).length === 0) return undefined;
    const pods = labelled("Pod").filter((pod) => !isFinished(pod));
    if (pods.length === 0) return "no pods found";
    return pods.every((pod) => hasCondition(pod, "Ready")) ? undefined : "some pods are not ready";
  };
}

function cordonedNodes(sim: SimulatedCluster): string | undefined {
  const bad = kubernetesStore(sim).peekAll("Node").filter(isCordoned);
  if (bad.length === 0) return undefined;
  return `some nodes are not schedulable: [${bad.map(({ metadata }) => metadata.name).join(" ")}]`;
}

const roundTripMs = 200;

const intervalMs = 5_000;

/** `talosctl health` in server mode: every line goes to stderr. */
export async function health(
  command: RunningCommand,
  { node, limitMs, nodes }: HealthTask,
): Promise<void> {
  const { sim, stderr } = command;
  const member = nodeAt(sim, node);
  const until = sim.clock.now() + limitMs;
  const checked = checkedNodes(member, { sim, given: nodes });
  stderr(`discovered nodes: ["${checked.map(({ address }) => address).join('" "')}"]`);
  for (const { name, problem } of healthChecks) {
    stderr(`waiting for ${name}: ...`);
    await command.wait(roundTripMs);
    await poll(command, {
      intervalMs,
      limitMs: until - sim.clock.now(),
      problem: () => problem(sim, checked.map(nowAtAddressOf(sim))),
      onProblem: (text) => {
        stderr(`waiting for ${name}: ${text}`);
      },
    });
    stderr(`waiting for ${name}: OK`);
  }
}

function checkedNodes(
  member: SimulatedNode,
  { sim, given }: { readonly sim: SimulatedCluster; readonly given: HealthTask["nodes"] },
): readonly SimulatedNode[] {
  if (given === undefined) return nodesForHealth(sim, member);
  const addresses = [...given.controlPlane, ...given.workers];
  return [...sim.nodes.values()].filter(({ address }) => addresses.includes(address));
}

/** talosctl checks addresses, so it reaches whichever machine has each address now. */
function nowAtAddressOf({ nodes }: SimulatedCluster): (node: SimulatedNode) => SimulatedNode {
  const byAddress = new Map([...nodes.values()].map((node) => [node.address, node]));
  return (node) => byAddress.get(node.address) ?? node;
}
