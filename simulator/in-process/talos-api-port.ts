import { stringify } from "yaml";
import type { EtcdMember } from "../../provider/model/snapshot";
import {
  type DiscoveredMember,
  type EtcdStatusFacts,
  PortError,
  type TalosApi,
  unlessPortError,
} from "../../provider/ports";
import type { AccessFacts, ManifestFacts, TalosInspection } from "../../provider/ports/inspection";
import { simulationEpoch } from "../cluster/clocks";
import { etcdVersion } from "../cluster/compatibility";
import { membersSeenFrom } from "../cluster/defects/passive-defects";
import { membershipStatusOf } from "../cluster/etcd/lifecycle";
import { hexOf } from "../cluster/etcd/membership";
import { blocksEtcdCalls, progressOf, rejectIfLearner } from "../cluster/etcd/status";
import { countObservedEtcdFaults } from "../cluster/faults/etcd-faults";
import { respondingNode, apidDelayOf, isUsableEndpoint } from "../cluster/faults/talos-api-faults";
import { bootstrapManifests } from "../cluster/kubernetes/bootstrap-manifests";
import { containerLogOf, containersOf } from "../cluster/node/containers";
import { partitionsOf, platformOf, securityStateOf } from "../cluster/node/hardware";
import { addressesOf, discoveredNodes } from "../cluster/node/join-and-leave";
import { controlPlanesOf, findNode } from "../cluster/nodes";
import type { KubernetesObject } from "../cluster/object-store";
import { persistentConfiguration } from "../cluster/sequences/configuration-work";
import type { SimulatedCluster, SimulatedEtcdMember, SimulatedNode } from "../cluster/types";
import {
  withPortErrors,
  type ProcessLifetime,
  reachAnyControlPlaneNode,
  reachNode,
} from "./process-lifetime";
import { installerPort } from "./installer-port";
import type { Installer } from "../../provider/ports/installer";
import { pinned } from "../cluster/factory/registry";
import { hasCommittedOtherEntry, kernelLogOf, serviceLogOf } from "../cluster/node/logs";
import { listedServicesOf } from "../cluster/node/inventory";
import { inventoryOf } from "./inventory";
import { digestSecret } from "../../provider/model/managed-fields";
import { pauseImage } from "../cluster/add-ons/install-objects";

/** One round trip on a local network, in milliseconds. */
const latencyMs = 2;

/** The Talos API port, backed by the simulated cluster. */
export function talosApiPort(sim: SimulatedCluster, lifetime: ProcessLifetime): TalosApi {
  const query = async <T>(node: string, read: (found: SimulatedNode) => T): Promise<T> => {
    await lifetime.wait(latencyMs);
    if (sim.faults.size > 0) await awaitApidDelay(sim, lifetime, node);
    return withPortErrors(() => read(respondingNode(sim, reachNode(sim, node))));
  };
  const queryEtcd: Query = async (node, read) => {
    const found = findNode(sim, node);
    if (found !== undefined && blocksEtcdCalls(found)) await waitForEtcd(sim, lifetime, found);
    return query(node, read);
  };
  return {
    ...machineReads(sim, query),
    ...installerPort(sim, lifetime, (node) => query(node, (found) => found)),
    ...etcdReads(sim, queryEtcd),
    etcdMembership: (node) =>
      query(node, (found) => {
        const status = membershipStatusOf(sim, found);
        return status && { phase: status.phase, error: status.error };
      }),
    inventory: async (node) => {
      const read = query(node, (found) => ({
        ...inventoryOf(sim, found),
        extensions: extensionsOf(found).map(({ name }) => name),
      }));
      return (await unlessPortError(read)) ?? { isIncomplete: true };
    },
    members: (node = anyEndpoint(sim)) =>
      query(node, (found) => discoveredNodes(sim, found).map(discovered)),
    kubeconfig: () =>
      query(anyEndpoint(sim), () => {
        requireAdministrator(sim);
        return kubeconfigOf(sim);
      }),
    otherEndpoints: async (node) => {
      await lifetime.wait(latencyMs);
      const endpoints = controlPlanesOf(sim).map(({ address }) => address);
      const others = endpoints.filter((address) => address !== node);
      return others.length > 0 ? others : endpoints;
    },
    close: () => undefined,
  };
}

/** The adapter's timeout for a call, in milliseconds. */
const callTimeoutMs = 10_000;

/** Waits for apid's delay. @throws PortError if it exceeds the timeout. */
async function awaitApidDelay(
  sim: SimulatedCluster,
  lifetime: ProcessLifetime,
  node: string,
): Promise<void> {
  const ms = apidDelayOf(sim, findNode(sim, node)?.name ?? "");
  if (ms === 0) return;
  await lifetime.wait(Math.min(ms, callTimeoutMs));
  if (ms < callTimeoutMs) return;
  throw new PortError({ kind: "unreachable", message: `${node} gave no answer in time` });
}

const etcdPollMs = 1_000;

/** Waits while the node's etcd blocks calls. @throws PortError after the timeout. */
function waitForEtcd(
  { clock }: SimulatedCluster,
  lifetime: ProcessLifetime,
  node: SimulatedNode,
): Promise<void> {
  const deadline = clock.now() + callTimeoutMs;
  return lifetime.repeat(etcdPollMs, () => {
    if (!blocksEtcdCalls(node)) return undefined;
    if (clock.now() < deadline) return etcdPollMs;
    throw new PortError({
      kind: "unreachable",
      message: `etcd on ${node.name}: request timed out`,
    });
  });
}

type Query = <T>(node: string, read: (found: SimulatedNode) => T) => Promise<T>;

function machineReads(
  sim: SimulatedCluster,
  query: Query,
): Omit<
  TalosApi,
  | keyof Installer
  | "inventory"
  | "members"
  | "kubeconfig"
  | "otherEndpoints"
  | "close"
  | "etcdStatus"
  | "etcdMembers"
  | "etcdAlarms"
  | "etcdMembership"
> {
  return {
    version: (node) =>
      query(node, ({ running, machineConfig }) => ({
        talosVersion: running.talosVersion,
        ...(running.versionSuffix === undefined ? {} : { buildSuffix: running.versionSuffix }),
        platform: platformOf(sim, { running, machineConfig }),
        mode: "metal",
      })),
    bootId: (node) => query(node, ({ bootId }) => bootId),
    machineStatus: (node) =>
      query(node, ({ stage, ready, unmet }) => ({
        stage,
        ready,
        unmetConditions: unmet.map(({ name, reason }) => `${name}: ${reason}`),
      })),
    services: (node) =>
      query(node, (found) =>
        listedServicesOf(sim, found).map(({ id, state, healthy, lastMessage, lastChange }) => ({
          id,
          state,
          lastEvent: lastMessage,
          lastEventAt: simulationEpoch + lastChange,
          running: state === "Running",
          healthy,
        })),
      ),
    extensions: (node) => query(node, extensionsOf),
    machineConfiguration: (node) =>
      query(node, ({ machineConfig }) => {
        requireAdministrator(sim);
        return machineConfig;
      }),
    versionedConfiguration: (node) =>
      query(node, ({ machineConfig: text, machineConfigVersion: version }) => {
        requireAdministrator(sim);
        return { text, version };
      }),
    persistentConfiguration: (node) =>
      query(node, (found) => {
        requireAdministrator(sim);
        return persistentConfiguration(sim, found);
      }),
    nodename: (node) => query(node, ({ name }) => name),
    nodeId: (node) => query(node, ({ nodeId }) => nodeId),
    systemUuid: (node) => query(node, ({ uuid }) => uuid),
    securityState: (node) =>
      query(node, (found) => {
        const { secureBoot, bootedWithUki, pcrSigningKeyFingerprint } = securityStateOf(sim, found);
        const bootedSigned = pcrSigningKeyFingerprint !== "";
        const facts = { secureBoot, bootedWithUki: bootedWithUki ?? bootedSigned, bootedSigned };
        return found.isSelinuxEnforcing ? { ...facts, isSelinuxEnforcing: true } : facts;
      }),
    podImages: (node) => query(node, ({ images }) => [...images.cri, pauseImage]),
    systemImages: (node) =>
      query(node, ({ images }) => [...images.system].flatMap((name) => [name, pinned(name)])),
    containers: (node) =>
      query(node, (found) =>
        containersOf(sim, found).map(({ id, image, isRunning }) => ({
          id,
          image,
          state: isRunning ? "running" : "exited",
        })),
      ),
    containerLog: (node, id) => query(node, (found) => containerLogOf(sim, found, id)),
    serviceLog: (node, id) => query(node, (found) => serviceLogOf(found, id)),
    kernelLog: (node) => query(node, kernelLogOf),
    diagnostics: (node) =>
      query(node, ({ diagnostics }) => diagnostics.map(({ message }) => message)),
  };
}

/** The installed extensions, plus the virtual one with which the factory identifies the schematic. */
function extensionsOf({ running }: SimulatedNode): Awaited<ReturnType<TalosApi["extensions"]>> {
  const extensions = running.extensions.map((extension) => ({ ...extension, author: "" }));
  if (running.schematicId === undefined) return extensions;
  const author = `Image Factory (https://${running.factory ?? "factory.talos.dev"}/)`;
  return [...extensions, { name: "schematic", version: running.schematicId, author }];
}

/** @throws PortError `not-permitted`, as Talos does for resources that contain secrets. */
function requireAdministrator({ options }: SimulatedCluster): void {
  if (options.clientAccess.roles.includes("os:admin")) return;
  throw new PortError({ kind: "not-permitted", message: "not authorized" });
}

function etcdReads(
  sim: SimulatedCluster,
  query: Query,
): Pick<TalosApi, "etcdStatus" | "etcdMembers" | "etcdAlarms"> {
  return {
    etcdStatus: (node) =>
      query(node, (found) => ({
        ...statusOf(sim, memberOn(sim, found)),
        version: etcdVersion(found.running.talosVersion, sim.options).server,
      })),
    etcdMembers: (node) =>
      query(node, (found) => {
        rejectIfLearner(memberOn(sim, found));
        return membersSeenFrom(sim, found).map((member) => memberFacts(sim, member));
      }),
    etcdAlarms: (node = anyEndpoint(sim)) =>
      query(node, (found) => {
        rejectIfLearner(memberOn(sim, found), "failed to list etcd alarms");
        return sim.etcd.members.flatMap(({ id, alarms }) =>
          alarms.map((alarm) => `${alarm} ${hexOf(id)}`),
        );
      }),
  };
}

function statusOf(sim: SimulatedCluster, member: SimulatedEtcdMember): EtcdStatusFacts {
  return {
    memberId: hexOf(member.id),
    leaderId: hexOf(sim.etcd.leader ?? 0n),
    raftTerm: sim.etcd.term,
    ...progressOf(sim, member),
    isLearner: member.isLearner,
    errors: member.errors,
    databaseSizeBytes: member.databaseSizeBytes,
  };
}

function memberOn(sim: SimulatedCluster, node: SimulatedNode): SimulatedEtcdMember {
  countObservedEtcdFaults(sim);
  if (node.role !== "controlplane") {
    const message = "etcd is only available on control plane nodes";
    throw new PortError({ kind: "unsupported", message });
  }
  const member = sim.etcd.members.find((candidate) => candidate.node === node.name);
  if (member?.isStarted === true) return member;
  throw new PortError({ kind: "unreachable", message: `etcd on ${node.name} does not answer` });
}

function memberFacts(sim: SimulatedCluster, member: SimulatedEtcdMember): EtcdMember {
  const address = sim.nodes.get(member.node)?.address ?? "";
  return {
    id: hexOf(member.id),
    name: member.name,
    isLearner: member.isLearner,
    peerUrls: [`https://${address}:2380`],
  };
}

function anyEndpoint(sim: SimulatedCluster): string {
  const up = controlPlanesOf(sim).find((node) => isUsableEndpoint(sim, node));
  return (up ?? controlPlanesOf(sim)[0])?.address ?? "";
}

function discovered(node: SimulatedNode): DiscoveredMember {
  return { name: node.name, addresses: addressesOf(node), role: node.role };
}

function kubeconfigOf(sim: SimulatedCluster): string {
  const server = sim.options.namedEndpoint ?? `https://${anyEndpoint(sim)}:6443`;
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: sim.options.clusterName, cluster: { server } }],
  });
}

/** The Talos API reads of the preflight checks, backed by the simulated cluster. */
export function talosInspectionPort(
  sim: SimulatedCluster,
  lifetime: ProcessLifetime,
): TalosInspection {
  return {
    volumes: async (node) => {
      await lifetime.wait(latencyMs);
      return withPortErrors(() =>
        partitionsOf(sim, reachNode(sim, node)).map(({ label, sizeBytes }) => ({
          label,
          sizeBytes,
        })),
      );
    },
    bootedWithUpgradeTag: async (node) => {
      await lifetime.wait(latencyMs);
      return withPortErrors(() => hasCommittedOtherEntry(reachNode(sim, node)));
    },
    manifests: async () => {
      await lifetime.wait(latencyMs);
      return withPortErrors(() =>
        bootstrapManifests(sim, reachAnyControlPlaneNode(sim)).map(manifestFacts),
      );
    },
    access: () => accessFacts(sim),
  };
}

/** A JSON copy of the object, without the contents of a Secret. */
function manifestFacts({ stringData, ...object }: KubernetesObject): ManifestFacts {
  const { apiVersion, kind, metadata } = object;
  return {
    ...(kind === "Secret" && { secretDigests: digestSecret({ ...object, stringData }) }),
    apiVersion,
    kind,
    namespace: metadata.namespace ?? "",
    name: metadata.name,
    object: JSON.parse(JSON.stringify(object)) as ManifestFacts["object"],
  };
}

function accessFacts({ options }: SimulatedCluster): AccessFacts {
  const { roles, validForMs } = options.clientAccess;
  return { roles: [...roles], expiresAt: simulationEpoch + validForMs };
}
