import { moveLeader, votersOf } from "../etcd/membership";
import { armFault } from "../faults";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import { changeAndConverge } from "../reconcile";
import { notifyListeners } from "../record";
import type { SimulatedCluster, SimulatedEtcdMember } from "../types";
import { ClusterError } from "../cluster-error";
import { withField } from "../machine-configuration/layout";
import { injectConfiguration } from "./configuration-defects";
import type { DefectOf } from "./defect";
import { type ClearDefect, memberOn, nodeOf, injectObjects } from "./workload-defects";

export function injectAlarm(sim: SimulatedCluster, { node }: DefectOf<"etcd-alarm">): ClearDefect {
  memberOn(sim, node);
  return armFault(sim, { kind: "etcd-alarm", node });
}

export function injectLearner(
  sim: SimulatedCluster,
  { node }: DefectOf<"etcd-learner">,
): ClearDefect {
  const member = withoutLeadership(sim, node);
  member.isLearner = true;
  notifyListeners(sim, { kind: "etcd" });
  return () => {
    member.isLearner = false;
    notifyListeners(sim, { kind: "etcd" });
  };
}

/** Moves leadership away from the node's member. @throws ClusterError `failed-precondition` for the only voter. */
function withoutLeadership(sim: SimulatedCluster, node: string): SimulatedEtcdMember {
  const member = memberOn(sim, node);
  if (votersOf(sim.etcd).length < 2)
    throw new ClusterError("failed-precondition", `${node} has the only etcd voter`);
  if (sim.etcd.leader === member.id) moveLeader(sim, member);
  return member;
}

/** `membersSeenFrom` computes the members as each node sees them. */
export function injectDifferingMemberList(
  sim: SimulatedCluster,
  { node }: DefectOf<"differing-member-list">,
): ClearDefect {
  memberOn(sim, node);
  return () => undefined;
}

export function injectMissingMember(
  sim: SimulatedCluster,
  { node }: DefectOf<"missing-member">,
): ClearDefect {
  const { members } = sim.etcd;
  const member = withoutLeadership(sim, node);
  members.splice(members.indexOf(member), 1);
  notifyListeners(sim, { kind: "etcd" });
  return () => {
    const index = Math.max(...members.map(({ raftIndex }) => raftIndex));
    members.push({ ...member, raftIndex: index, raftAppliedIndex: index });
    notifyListeners(sim, { kind: "etcd" });
  };
}

export function injectPublicAddress(
  sim: SimulatedCluster,
  { node: name, address }: DefectOf<"public-address">,
): ClearDefect {
  const node = nodeOf(sim, name);
  const set = (publicAddress: string | undefined): void => {
    changeAndConverge(sim, () => {
      node.publicAddress = publicAddress;
    });
  };
  set(address);
  return () => {
    set(undefined);
  };
}

export function injectGpu(
  sim: SimulatedCluster,
  { node: name, talosVersion }: DefectOf<"gpu-not-found">,
): ClearDefect {
  const node = nodeOf(sim, name);
  const set = (version: string | undefined): void => {
    changeAndConverge(sim, () => {
      node.gpuUnknownTo = version;
    });
  };
  set(talosVersion);
  return () => {
    set(undefined);
  };
}

/** A manually joined Node whose kubelet reports, but which has no Talos API. */
export function injectAnotherSystem(
  sim: SimulatedCluster,
  { name, address, system }: DefectOf<"another-system">,
): ClearDefect {
  const identity = { machineID: "ab".repeat(16), systemUUID: sim.random.uuid() };
  return injectObjects(sim, [
    worker({ name, address, ready: "True", nodeInfo: { ...identity, osImage: system } }, sim),
  ]);
}

interface Worker {
  readonly name: string;
  readonly address: string;
  readonly ready: "True" | "Unknown";
  readonly nodeInfo: object;
}

function worker(
  { name, address, ready, nodeInfo }: Worker,
  sim: SimulatedCluster,
): KubernetesObject {
  const capacity = { cpu: "4", memory: "8000000Ki", pods: "110" };
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: {
      name,
      labels: { "kubernetes.io/hostname": name, "kubernetes.io/os": "linux" },
      annotations: {},
    },
    spec: {},
    status: {
      capacity: capacity,
      allocatable: capacity,
      addresses: [
        { type: "InternalIP", address },
        { type: "Hostname", address: name },
      ],
      conditions: [{ type: "Ready", status: ready }],
      nodeInfo: {
        architecture: "amd64",
        bootID: sim.random.uuid(),
        containerRuntimeVersion: "containerd://1.7.27",
        kernelVersion: "6.8.0",
        kubeProxyVersion: "",
        kubeletVersion: `v${sim.options.kubernetesVersion}`,
        operatingSystem: "linux",
        ...nodeInfo,
      },
    },
  };
}

/** Sets `skipNodeRegistration` and deletes the existing Node, as if the kubelet had restarted since. */
export function injectNeverRegistered(
  sim: SimulatedCluster,
  { node: name }: DefectOf<"never-registered">,
): ClearDefect {
  const clear = injectConfiguration(sim, [nodeOf(sim, name)], (yaml) =>
    withField(yaml, ["machine", "kubelet", "skipNodeRegistration"], true),
  );
  const { store } = internalsOf(sim);
  changeAndConverge(sim, () => {
    for (const { metadata, spec } of store.peekAll("Pod"))
      if ((spec as { nodeName?: string } | undefined)?.nodeName === name)
        store.delete("Pod", metadata.namespace, metadata.name);
    store.delete("Node", undefined, name);
  });
  return () => {
    changeAndConverge(sim, clear);
  };
}

/** The stale Node stays until an operator or a cloud controller deletes it. */
export function injectLeftBehindNode(
  sim: SimulatedCluster,
  { node, name }: DefectOf<"left-behind-node">,
): ClearDefect {
  const { address, uuid, running } = nodeOf(sim, node);
  const nodeInfo = {
    machineID: uuid.replaceAll("-", ""),
    systemUUID: uuid,
    osImage: `Talos (v${running.talosVersion})`,
  };
  return injectObjects(sim, [worker({ name, address, ready: "Unknown", nodeInfo }, sim)]);
}
