import type { JsonObject } from "@bufbuild/protobuf";
import {
  EtcdMemberSchema,
  EtcdMembershipStatusSchema,
  MachineConfigSchema,
  MachineType,
  ManifestSchema,
  MemberSchema,
} from "../../proto/generated/specs_pb";
import { encode } from "../../proto/grpc";
import { membershipStatusOf } from "../../cluster/etcd/lifecycle";
import { hexOf } from "../../cluster/etcd/membership";
import { bootstrapManifests } from "../../cluster/kubernetes/bootstrap-manifests";
import { addressesOf, discoveredNodes } from "../../cluster/node/join-and-leave";
import { versionTagOf } from "../../cluster/node/version-tag";
import type { KubernetesObject } from "../../cluster/object-store";
import { persistentConfiguration } from "../../cluster/sequences/configuration-work";
import type { SimulatedNode } from "../../cluster/types";
import { runsSince } from "../router/node-call";
import { ipBytes, type NodeResource, resourceKind } from "./resource-kind";

/** Discovery: every member of the cluster, including those that are down or recently removed. */
export const members = resourceKind({
  type: "Members.cluster.talos.dev",
  singular: "Member",
  namespace: "cluster",
  owner: "cluster.MemberController",
  printColumns: [
    { name: "Hostname", jsonPath: "{.hostname}" },
    { name: "Machine Type", jsonPath: "{.machineType}" },
    { name: "OS", jsonPath: "{.operatingSystem}" },
    { name: "Addresses", jsonPath: "{.addresses}" },
  ],
  list: (sim, member) =>
    discoveredNodes(sim, member).map((node) => {
      const addresses = addressesOf(node);
      const operatingSystem = `Talos (${versionTagOf(node)})`;
      const isControlPlane = node.role === "controlplane";
      return {
        id: node.name,
        yaml: {
          value: {
            nodeId: node.nodeId,
            addresses,
            hostname: node.name,
            machineType: node.role,
            operatingSystem,
            ...(isControlPlane ? { controlPlane: { port: 6443 } } : {}),
          },
        },
        proto: encode(MemberSchema, {
          nodeId: node.nodeId,
          addresses: addresses.map((address) => ({ ip: ipBytes(address) })),
          hostname: node.name,
          machineType: isControlPlane ? MachineType.CONTROL_PLANE : MachineType.WORKER,
          operatingSystem,
          controlPlane: isControlPlane ? { apiServerPort: 6443n } : undefined,
        }),
      };
    }),
});

/** The node's own ID (v1.13.0 pkg/machinery/resources/cluster/identity.go). */
export const identities = resourceKind({
  type: "Identities.cluster.talos.dev",
  singular: "Identity",
  namespace: "cluster",
  owner: "cluster.NodeIdentityController",
  printColumns: [{ name: "ID", jsonPath: "{.nodeId}" }],
  // On the wire, its only field is the first field of a Member.
  list: (_sim, { nodeId }) => [
    { id: "local", yaml: { value: { nodeId } }, proto: encode(MemberSchema, { nodeId }) },
  ],
});

/** The node's own etcd member. */
export const etcdMembers = resourceKind({
  type: "EtcdMembers.etcd.talos.dev",
  singular: "EtcdMember",
  namespace: "etcd",
  owner: "etcd.MemberController",
  printColumns: [{ name: "Member ID", jsonPath: "{.memberID}" }],
  list: ({ etcd }, node) =>
    etcd.members
      .filter((member) => member.node === node.name)
      .map(({ id }) => {
        const memberId = hexOf(id);
        const proto = encode(EtcdMemberSchema, { memberId });
        return { id: "local", yaml: { value: { memberID: memberId } }, proto };
      }),
});

const membershipPhases = ["preparing", "joining", "learner", "member"] as const;

/** v1.15.0 pkg/machinery/resources/etcd/membership_status.go and membership_phase.go. */
export const etcdMembershipStatuses = resourceKind({
  type: "EtcdMembershipStatuses.etcd.talos.dev",
  singular: "EtcdMembershipStatus",
  namespace: "etcd",
  owner: "etcd.MembershipController",
  since: "1.15.0",
  printColumns: [
    { name: "Phase", jsonPath: "{.phase}" },
    { name: "Member ID", jsonPath: "{.memberID}" },
    { name: "Error", jsonPath: "{.error}" },
  ],
  list: (sim, node) => {
    const status = membershipStatusOf(sim, node);
    if (status === undefined) return [];
    const { phase, memberId, error } = status;
    const value = {
      phase,
      ...(memberId !== "" && { memberID: memberId }),
      ...(error !== "" && { error }),
    };
    const proto = encode(EtcdMembershipStatusSchema, {
      ...status,
      phase: membershipPhases.indexOf(phase),
    });
    return [{ id: "etcd", yaml: { value }, proto }];
  },
});

/** Talos' bootstrap manifests, which upgrade-k8s applies. */
export const manifests = resourceKind({
  type: "Manifests.kubernetes.talos.dev",
  singular: "Manifest",
  namespace: "controlplane",
  owner: "k8s.ManifestController",
  list: (sim, node) => {
    if (node.role !== "controlplane") return [];
    return [...byName(bootstrapManifests(sim, node))].map(([id, objects]) => ({
      id,
      yaml: { value: objects },
      proto: encode(ManifestSchema, {
        items: objects.map((object) => ({ object: object as JsonObject })),
      }),
    }));
  },
});

/** The manifest that contains each object (v1.13.0 internal/app/machined/pkg/controllers/k8s/manifest.go). */
const names: ReadonlyMap<string, string> = new Map([
  ["system-bootstrap-approve-node-client-csr", "01-csr-approver-role-binding"],
  ["system-bootstrap-node-bootstrapper", "01-csr-node-bootstrap"],
  ["system-bootstrap-node-renewal", "01-csr-renewal-role-binding"],
  ["kube-flannel", "05-flannel"],
  ["flannel", "05-flannel"],
  ["kube-proxy", "10-kube-proxy"],
  ["coredns", "11-core-dns"],
  ["kube-dns", "11-core-dns-svc"],
  ["system:talos-nodes", "11-talos-node-rbac-template"],
]);

function byName(objects: readonly KubernetesObject[]): Map<string, KubernetesObject[]> {
  const groups = new Map<string, KubernetesObject[]>();
  for (const object of objects) {
    const { kind, metadata } = object;
    const id =
      kind === "Secret"
        ? "00-kubelet-bootstrapping-token"
        : (names.get(metadata.name) ?? `20-${kind.toLowerCase()}-${metadata.name}`);
    groups.set(id, [...(groups.get(id) ?? []), object]);
  }
  return new Map([...groups].toSorted(([left], [right]) => left.localeCompare(right)));
}

/**
 * The machine configuration: `v1alpha1` is the active one, `persistent` the one for the next boot. Since 1.12 its YAML
 * is a single string scalar, indicated by an annotation (observed with talosctl 1.9.5 to 1.13.0).
 */
export const machineConfigs = resourceKind({
  type: "MachineConfigs.config.talos.dev",
  singular: "MachineConfig",
  namespace: "config",
  // machined writes it directly, without a controller.
  owner: "",
  isSensitive: true,
  list: (sim, node) => {
    const texts = {
      v1alpha1: node.machineConfig,
      persistent: persistentConfiguration(sim, node),
    };
    return Object.entries(texts).flatMap(([id, text]) =>
      text === undefined
        ? []
        : [{ id, version: node.machineConfigVersion, ...writtenFor(node, text) }],
    );
  },
});

type Written = Pick<NodeResource, "annotations" | "yaml" | "proto">;

const known = new WeakMap<
  SimulatedNode,
  { readonly text: string; readonly isScalar: boolean; readonly written: Written }
>();

/** Cached, because every poll reads it from every node and it rarely changes. */
function writtenFor(node: SimulatedNode, text: string): Written {
  const isScalar = runsSince(node, "1.12.0");
  const before = known.get(node);
  if (before?.text === text && before.isScalar === isScalar) return before.written;
  const annotations: Record<string, string> = isScalar ? { "talos.dev/yaml-spec": "1" } : {};
  const written = {
    annotations,
    yaml: { text: isScalar ? blockScalar(text) : text },
    proto: encode(MachineConfigSchema, { yamlMarshalled: Buffer.from(text) }),
  };
  known.set(node, { text, isScalar, written });
  return written;
}

/** Formats a YAML block scalar, indented as Go's encoder does. Go reads an unindented one as empty. */
export function blockScalar(text: string): string {
  if (/^[ \n]/.test(text) || !text.endsWith("\n")) return JSON.stringify(text);
  const keep = text.endsWith("\n\n") ? "+" : "";
  return `|${keep}\n${text.replace(/^(?=.)/gm, "    ")}`;
}
