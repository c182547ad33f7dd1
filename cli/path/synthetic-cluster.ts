import type { Node, Role } from "../../provider/model/node";
import type { VersionPair } from "../../provider/model/plan";
import type { Hazard, Request } from "../../provider/model/request";
import type { ClusterSnapshot, EtcdMember, EtcdView } from "../../provider/model/snapshot";
import { buildRequest } from "../../provider/inputs/build-request";
import { defaultBackupStorage } from "../../provider/inputs/defaults";
import { vanillaSchematic } from "../../provider/model/images";
import type { ClusterSize } from "./path-summary";
import { entryInForce } from "../../provider/model/allow";

/**
 * A healthy cluster for offline planning: metal machines on the same versions, with the Image Factory's image without
 * extensions, booted by systemd-boot. Only its versions and its size can cause hazards.
 */
export function syntheticCluster(pair: VersionPair, size: ClusterSize): ClusterSnapshot {
  const controlPlane = names("control-plane", size.controlPlaneNodes);
  const workers = names("worker", size.workers);
  return {
    clusterUid: "",
    nodes: [
      ...controlPlane.map((name, index) => node({ name, role: "controlplane", index }, pair)),
      ...workers.map((name, index) => node({ name, role: "worker", index }, pair)),
    ],
    unreadable: [],
    etcd: views(controlPlane),
    kubeProxy: [],
  };
}

/** A request for the entire cluster. Settings that do not affect the path have their defaults. */
export function syntheticRequest(request: VersionPair, allow: readonly Hazard[]): Request {
  return {
    ...buildRequest({ talosconfig: "" }),
    talosVersion: request.talos,
    kubernetesVersion: request.kubernetes,
    programDirectory: "",
    backupDirectory: "",
    backupStorage: defaultBackupStorage,
    backupVerification: "checksum",
    allow: allow.map(entryInForce),
  };
}

/** Zero-padded, so that names sort numerically. */
function names(role: string, count: number): readonly string[] {
  const width = String(count).length;
  return Array.from(
    { length: count },
    (_, index) => `${role}-${String(index + 1).padStart(width, "0")}`,
  );
}

function node(
  { name, role, index }: { readonly name: string; readonly role: Role; readonly index: number },
  { talos, kubernetes }: VersionPair,
): Node {
  const component = { version: kubernetes, ready: true };
  return {
    name,
    address: `10.${role === "worker" ? "1" : "0"}.${String(index >> 8)}.${String(index & 255)}`,
    role,
    systemUuid: name,
    talosVersion: talos,
    bootId: name,
    stage: "running",
    machineReady: true,
    unmetConditions: [],
    platform: "metal",
    secureBoot: false,
    bootedWithUki: true,
    bootedSigned: false,
    schematic: { id: vanillaSchematic, factory: "factory.talos.dev" },
    extensions: [],
    install: {
      image: `factory.talos.dev/metal-installer/${vanillaSchematic}:v${talos}`,
      extraKernelArgs: [],
      grubUseUkiCmdline: true,
    },
    kubeletVersion: kubernetes,
    components:
      role === "worker"
        ? []
        : [
            { ...component, name: "kube-apiserver" },
            { ...component, name: "kube-controller-manager" },
            { ...component, name: "kube-scheduler" },
          ],
    kubernetesReady: true,
    unschedulable: false,
    cordonState: undefined,
    cordonedByTalos: false,
    labels: {},
    lock: undefined,
    fallback: undefined,
  };
}

/** A healthy etcd cluster: all members report the same state. */
function views(controlPlane: readonly string[]): readonly EtcdView[] {
  const members: readonly EtcdMember[] = controlPlane.map((name, index) => ({
    id: String(index + 1).padStart(16, "0"),
    name,
    isLearner: false,
    peerUrls: [],
  }));
  return members.map(({ id, name }) => ({
    node: name,
    memberId: id,
    leaderId: members[0]?.id ?? id,
    raftTerm: 1,
    raftIndex: 1,
    raftAppliedIndex: 1,
    isLearner: false,
    errors: [],
    members,
    alarms: [],
    databaseSizeBytes: 0,
  }));
}
