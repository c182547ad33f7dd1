import { moveLeader, votersOf } from "../etcd/membership";
import { armFault } from "../faults";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import { changeAtOnce } from "../reconcile";
import { announce } from "../record";
import type { World, WorldEtcdMember } from "../types";
import { WorldError } from "../cluster-error";
import { plantConfiguration, withField } from "./configuration-defects";
import type { DefectOf } from "./defect";
import { type Lift, memberOn, nodeOf, plantObjects } from "./workload-defects";

export function plantAlarm(world: World, { node }: DefectOf<"etcd-alarm">): Lift {
  memberOn(world, node);
  return armFault(world, { kind: "etcd-alarm", node });
}

export function plantLearner(world: World, { node }: DefectOf<"etcd-learner">): Lift {
  const member = withoutLeadership(world, node);
  member.isLearner = true;
  announce(world, { kind: "etcd" });
  return () => {
    member.isLearner = false;
    announce(world, { kind: "etcd" });
  };
}

/** A voter that etcd can do without. @throws WorldError `failed-precondition` where it is the only one. */
function withoutLeadership(world: World, node: string): WorldEtcdMember {
  const member = memberOn(world, node);
  if (votersOf(world.etcd).length < 2)
    throw new WorldError("failed-precondition", `${node} has the only etcd voter`);
  if (world.etcd.leader === member.id) moveLeader(world, member);
  return member;
}

/** `membersSeenFrom` computes the members as each node sees them. */
export function plantDifferingMemberList(
  world: World,
  { node }: DefectOf<"differing-member-list">,
): Lift {
  memberOn(world, node);
  return () => undefined;
}

export function plantMissingMember(world: World, { node }: DefectOf<"missing-member">): Lift {
  const { members } = world.etcd;
  const member = withoutLeadership(world, node);
  members.splice(members.indexOf(member), 1);
  announce(world, { kind: "etcd" });
  return () => {
    const index = Math.max(...members.map(({ raftIndex }) => raftIndex));
    members.push({ ...member, raftIndex: index, raftAppliedIndex: index });
    announce(world, { kind: "etcd" });
  };
}

export function plantPublicAddress(
  world: World,
  { node: name, address }: DefectOf<"public-address">,
): Lift {
  const node = nodeOf(world, name);
  const give = (publicAddress: string | undefined): void => {
    changeAtOnce(world, () => {
      node.publicAddress = publicAddress;
    });
  };
  give(address);
  return () => {
    give(undefined);
  };
}

export function plantGpu(
  world: World,
  { node: name, talosVersion }: DefectOf<"gpu-not-found">,
): Lift {
  const node = nodeOf(world, name);
  const give = (version: string | undefined): void => {
    changeAtOnce(world, () => {
      node.gpuUnknownTo = version;
    });
  };
  give(talosVersion);
  return () => {
    give(undefined);
  };
}

/** A kubelet that was joined by hand. It reports, and no Talos answers there. */
export function plantAnotherSystem(
  world: World,
  { name, address, system }: DefectOf<"another-system">,
): Lift {
  const identity = { machineID: "ab".repeat(16), systemUUID: world.random.uuid() };
  return plantObjects(world, [
    worker({ name, address, ready: "True", nodeInfo: { ...identity, osImage: system } }, world),
  ]);
}

interface Worker {
  readonly name: string;
  readonly address: string;
  readonly ready: "True" | "Unknown";
  readonly nodeInfo: object;
}

function worker({ name, address, ready, nodeInfo }: Worker, world: World): KubernetesObject {
  const room = { cpu: "4", memory: "8000000Ki", pods: "110" };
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
      capacity: room,
      allocatable: room,
      addresses: [
        { type: "InternalIP", address },
        { type: "Hostname", address: name },
      ],
      conditions: [{ type: "Ready", status: ready }],
      nodeInfo: {
        architecture: "amd64",
        bootID: world.random.uuid(),
        containerRuntimeVersion: "containerd://1.7.27",
        kernelVersion: "6.8.0",
        kubeProxyVersion: "",
        kubeletVersion: `v${world.options.kubernetesVersion}`,
        operatingSystem: "linux",
        ...nodeInfo,
      },
    },
  };
}

/** Its kubelet has restarted since, and its former Node was deleted. */
export function plantNeverRegistered(
  world: World,
  { node: name }: DefectOf<"never-registered">,
): Lift {
  const lift = plantConfiguration(world, [nodeOf(world, name)], (yaml) =>
    withField(yaml, ["machine", "kubelet", "skipNodeRegistration"], true),
  );
  const { store } = internalsOf(world);
  changeAtOnce(world, () => {
    for (const { metadata, spec } of store.peekAll("Pod"))
      if ((spec as { nodeName?: string } | undefined)?.nodeName === name)
        store.delete("Pod", metadata.namespace, metadata.name);
    store.delete("Node", undefined, name);
  });
  return () => {
    changeAtOnce(world, lift);
  };
}

/** Only an operator or a cloud controller deletes it. */
export function plantLeftBehindNode(
  world: World,
  { node, name }: DefectOf<"left-behind-node">,
): Lift {
  const { address, uuid, running } = nodeOf(world, node);
  const nodeInfo = {
    machineID: uuid.replaceAll("-", ""),
    systemUUID: uuid,
    osImage: `Talos (v${running.talosVersion})`,
  };
  return plantObjects(world, [worker({ name, address, ready: "Unknown", nodeInfo }, world)]);
}
