import {
  type ContainerFacts,
  PortError,
  type TalosApi,
  timeOfDay,
  unlessPortError,
} from "../../ports";
import type { TalosInspection, VolumeFacts } from "../../ports/inspection";
import { type Endpoint, otherEndpoints, type TalosAccess } from "./talosconfig";
import { lazyTalosClient, type TalosApiOptions } from "./lazy-client";
import {
  accessFacts,
  alarmLines,
  diagnosticLine,
  etcdMemberFacts,
  etcdStatusFacts,
  extensionFacts,
  flagAt,
  machineStatusFacts,
  manifestFacts,
  memberFacts,
  type ResourceKind,
  resourceKinds,
  serviceFacts,
  specParser,
  type SpecValue,
  textAt,
  unwrapMachineConfiguration,
  versionFacts,
} from "./facts";
import type { TalosClient, Target } from "./talos-client";
import type { Installer } from "../../ports/installer";
import { inventoryFacts, type InventoryResponses } from "./inventory-facts";
import { type InventoryReading } from "../../ports/inventory";

export type { TalosApiOptions };

/**
 * Talos API client (gRPC with mTLS) for Talos 1.9 to 1.15. Loads gRPC and connects on the first read. Every
 * method throws PortError.
 */
export function talosApi(access: TalosAccess, options: TalosApiOptions): TalosApi {
  const { client, close } = options.client ?? lazyTalosClient(access, options);
  const resources = resourcesOf(client);
  return {
    ...machineReads(client),
    ...installerCalls(client),
    ...clusterReads(resources),
    ...nodeReads(resources),
    versionedConfiguration: async (node) => {
      const kind = resourceKinds.machineConfigs;
      const { metadata, spec } = await (await client()).resource({ node }, kind, "v1alpha1");
      const text = unwrapMachineConfiguration(spec?.yamlSpec ?? "");
      return { text, version: Number(metadata?.version) };
    },
    inventory: async (node, now = timeOfDay(options.clock)) => {
      const { isIncomplete, ...responses } = await requestInventory(client, node);
      return { ...inventoryFacts(responses, now), ...(isIncomplete && { isIncomplete }) };
    },
    otherEndpoints: otherEndpointsFinder(access.endpoints, client),
    close,
  };
}

type Client = () => Promise<TalosClient>;

/**
 * The files from which the kubelet reads its system UUID (cAdvisor: utils/sysfs/sysfs.go, GetSystemUUID). Talos'
 * SystemInformation may report a different one (v1.13.0 pkg/machinery/meta/constants.go, UUIDOverride).
 */
const uuidFiles = ["/sys/class/dmi/id/product_uuid", "/etc/machine-id"];

/** The CRI's states. Sandboxes have others (v1.13.0 internal/pkg/containers/cri/cri.go). */
const containerStates: ReadonlyMap<string, ContainerFacts["state"]> = new Map([
  ["CONTAINER_RUNNING", "running"],
  ["CONTAINER_EXITED", "exited"],
]);

function machineReads(client: Client) {
  return {
    version: async (node) => versionFacts(await (await client()).version({ node })),
    bootId: async (node) => {
      const text = await (await client()).readFile({ node }, "/proc/sys/kernel/random/boot_id");
      return text.trim();
    },
    systemUuid: async (node) => {
      for (const path of uuidFiles) {
        const text = await unlessPortError((await client()).readFile({ node }, path), "not-found");
        if (text !== undefined) return text.trim();
      }
      return "";
    },
    services: async (node) =>
      (await (await client()).services({ node })).services.map(serviceFacts),
    systemImages: async (node) => (await (await client()).images({ node })).map(({ name }) => name),
    podImages: async (node) =>
      (await (await client()).images({ node }, "cri")).map(({ name }) => name),
    containers: async (node) =>
      (await (await client()).containers({ node })).containers.map(({ id, image, status }) => ({
        id,
        image,
        state: containerStates.get(status) ?? "other",
      })),
    containerLog: async (node, id) => (await client()).containerLog({ node }, id),
    serviceLog: async (node, id, lines) => (await client()).serviceLog({ node }, id, lines),
    kernelLog: async (node) => (await client()).kernelLog({ node }),
    etcdStatus: async (node) => {
      const { memberStatus } = await (await client()).etcdStatus({ node });
      if (memberStatus !== undefined) return etcdStatusFacts(memberStatus);
      throw new PortError({ kind: "other", message: `EtcdStatus of node ${node} is empty` });
    },
    etcdMembers: async (node) =>
      (await (await client()).etcdMembers({ node })).members.map(etcdMemberFacts),
    etcdAlarms: async (node) =>
      alarmLines(await (await client()).etcdAlarms(node === undefined ? "any" : { node })),
    kubeconfig: async () => (await client()).kubeconfig(),
  } satisfies Partial<TalosApi>;
}

function installerCalls(client: Client): Installer {
  return {
    install: async (node, image, options) => (await client()).install(node, image, options),
    isInstalling: async (node) => {
      // Talos checks for another installer before it rejects the empty name (v1.13.0 internal/app/lifecycle/lifecycle.go).
      const result = await (await client()).install(node, "");
      if (result.kind === "disconnected")
        throw new PortError({ kind: "unreachable", message: result.reason });
      return result.kind === "busy";
    },
  };
}

type Resources = ReturnType<typeof resourcesOf>;

/** Reads of COSI resources. */
export function resourcesOf(client: Client) {
  const parse = specParser();
  const text = async (target: Target, kind: ResourceKind, id: string) =>
    (await (await client()).resource(target, kind, id)).spec?.yamlSpec ?? "";
  const texts = async (target: Target, kind: ResourceKind) =>
    (await (await client()).resources(target, kind)).map(({ metadata, spec }) => ({
      id: metadata?.id ?? "",
      yaml: spec?.yamlSpec ?? "",
    }));
  return {
    text,
    spec: async (target: Target, kind: ResourceKind, id: string) =>
      parsed(kind, await text(target, kind, id), parse),
    texts,
    list: async (target: Target, kind: ResourceKind) =>
      (await texts(target, kind)).map(({ id, yaml }) => ({ id, spec: parsed(kind, yaml, parse) })),
  };
}

function parsed<T>({ type }: ResourceKind, yaml: string, parse: (yaml: string) => T): T {
  try {
    return parse(yaml);
  } catch (error) {
    const message = `the spec of ${type} is not valid YAML`;
    throw new PortError({ kind: "other", message }, { cause: error });
  }
}

function clusterReads({ list }: Resources) {
  return {
    members: async (node) =>
      (await list(node === undefined ? "any" : { node }, resourceKinds.members)).map(
        ({ id, spec }) => memberFacts(id, spec),
      ),
    extensions: async (node) =>
      (await list({ node }, resourceKinds.extensions)).map(({ spec }) => extensionFacts(spec)),
    diagnostics: async (node) =>
      (await list({ node }, resourceKinds.diagnostics)).map(({ spec }) => diagnosticLine(spec)),
  } satisfies Partial<TalosApi>;
}

function nodeReads(resources: Resources) {
  const { spec, text } = resources;
  return {
    nodename: (node) => nodenameOf(resources, { node }),
    nodeId: async (node) =>
      textAt(await spec({ node }, resourceKinds.identities, "local"), "nodeId"),
    machineStatus: async (node) =>
      machineStatusFacts(await spec({ node }, resourceKinds.machineStatuses, "machine")),
    machineConfiguration: async (node) =>
      unwrapMachineConfiguration(await text({ node }, resourceKinds.machineConfigs, "v1alpha1")),
    persistentConfiguration: async (node) => {
      const read = text({ node }, resourceKinds.machineConfigs, "persistent");
      const found = await unlessPortError(read, "not-found");
      return found === undefined ? undefined : unwrapMachineConfiguration(found);
    },
    etcdMembership: async (node) => {
      const read = spec({ node }, resourceKinds.etcdMemberships, "etcd");
      // Talos denies access to a type that it does not know. Every role may read this one.
      const found = await unlessPortError(read, "not-found", "not-permitted");
      if (found === undefined) return undefined;
      return { phase: textAt(found, "phase"), error: textAt(found, "error") };
    },
    securityState: async (node) => {
      const kind = resourceKinds.securityStates;
      const found = await unlessPortError(spec({ node }, kind, "securitystate"), "not-found");
      if (found === undefined)
        return { secureBoot: false, bootedWithUki: false, bootedSigned: false };
      const bootedSigned = textAt(found, "pcrSigningKeyFingerprint") !== "";
      const isEnforcing = textAt(found, "selinuxState") === "enabled, enforcing";
      return {
        secureBoot: flagAt(found, "secureBoot"),
        // Talos 1.8 and 1.9 do not report bootedWithUKI, and all their unified kernel images are signed
        // (v1.9.6 …/controllers/runtime/security_state.go, …/runtime/v1alpha1/bootloader/bootloader.go).
        bootedWithUki: flagAt(found, "bootedWithUKI") || bootedSigned,
        bootedSigned,
        ...(isEnforcing && { isSelinuxEnforcing: true }),
      };
    },
  } satisfies Partial<TalosApi>;
}

/** The responses are secret: they include the machine configuration. */
export async function requestInventory(
  client: Client,
  node: string,
): Promise<InventoryResponses & Pick<InventoryReading, "isIncomplete">> {
  const resources = resourcesOf(client);
  const failures: PortError[] = [];
  const optional = <T>(request: Promise<T>): Promise<T | undefined> =>
    request.catch((error: unknown) => {
      if (!(error instanceof PortError)) throw error;
      return void failures.push(error);
    });
  const list = (kind: ResourceKind) => optional(resources.list({ node }, kind));
  const [
    links,
    routes,
    devices,
    extensions,
    resolvers,
    services,
    configuration,
    linkSpecs,
    addressSpecs,
    operatorSpecs,
  ] = await Promise.all([
    list(resourceKinds.links),
    list(resourceKinds.ownRoutes),
    list(resourceKinds.pciDevices),
    list(resourceKinds.extensions),
    optional(resources.spec({ node }, resourceKinds.resolvers, "resolvers")),
    optional(client().then((talos) => talos.services({ node }))),
    optional(nodeReads(resources).machineConfiguration(node)),
    list(resourceKinds.linkSpecs),
    list(resourceKinds.addressSpecs),
    list(resourceKinds.operatorSpecs),
  ]);
  return {
    links,
    routes,
    devices,
    extensions,
    resolvers,
    services,
    configuration,
    linkSpecs,
    addressSpecs,
    operatorSpecs,
    ...(failures.some(({ kind }) => kind === "unreachable") && { isIncomplete: true }),
  };
}

async function nodenameOf({ spec }: Resources, target: Target): Promise<string> {
  return textAt(await spec(target, resourceKinds.nodenames, "nodename"), "nodename");
}

/** Caches node names: an endpoint's name does not change, and a node cannot respond in the middle of its upgrade. */
function otherEndpointsFinder(
  endpoints: readonly Endpoint[],
  client: Client,
): TalosApi["otherEndpoints"] {
  const resources = resourcesOf(client);
  const known = new Map<Endpoint | string, string>();
  const nameOf = async (key: Endpoint | string, target: Target): Promise<string | undefined> => {
    const name = known.get(key) ?? (await nodenameOf(resources, target).catch(() => ""));
    if (name === "") return undefined;
    known.set(key, name);
    return name;
  };
  return async (node) => {
    const workers = (await client()).workerEndpoints();
    return otherEndpoints(node, {
      endpoints: endpoints.filter(({ text }) => !workers.includes(text)),
      nameOf: (endpoint) => nameOf(endpoint, { endpoint }),
      nameOfNode: (each) => nameOf(each, { node: each }),
    });
  };
}

/** Owns its connection. */
export interface OpenTalosInspection extends TalosInspection {
  close(): void;
}

/** The Talos reads of the preflight checks. Loads gRPC and connects on the first read. Every method throws PortError. */
export function talosInspection(
  access: TalosAccess,
  options: TalosApiOptions,
): OpenTalosInspection {
  const { client, close } = options.client ?? lazyTalosClient(access, options);
  const { list, texts } = resourcesOf(client);
  return {
    volumes: async (node) =>
      (await list({ node }, resourceKinds.discoveredVolumes))
        .map(({ spec }) => volumeFacts(spec))
        .filter(({ label }) => label !== ""),
    bootedWithUpgradeTag: async (node) => bootedWithUpgradeTag(await client(), { node }),
    // Only endpoints are queried, and those are control-plane nodes.
    manifests: async () => {
      const kind = resourceKinds.manifests;
      return (await texts("any", kind)).flatMap(({ yaml }) => parsed(kind, yaml, manifestFacts));
    },
    access: () => accessFacts(access.certificate),
    close,
  };
}

/** Only x86 reports it (Linux arch/x86/kernel/kexec-bzimage64.c, type_of_loader). */
const kexecLoaderType = 0xd0;

/** Talos logs the removal of the tag (v1.8.0 to v1.14 controllers/runtime/drop_upgrade_fallback.go). */
async function bootedWithUpgradeTag(client: TalosClient, target: Target): Promise<boolean> {
  if (!(await client.kernelLog(target)).includes("removing fallback entry")) return false;
  const loader = await unlessPortError(client.readFile(target, "/proc/sys/kernel/bootloader_type"));
  return Number(loader) !== kexecLoaderType;
}

/** Uses the partition label, not the file system label. Disks have none. */
function volumeFacts(spec: SpecValue): VolumeFacts {
  return { label: textAt(spec, "partition_label"), sizeBytes: Number(textAt(spec, "size")) };
}
