import {
  DiagnosticSchema,
  ExtensionStatusSchema,
  ImageFactorySchematicSchema,
  MachineStatusSchema,
  SecurityStateSchema,
  ServiceSchema,
  SystemInformationSchema,
  VolumeStatusSchema,
} from "../../proto/generated/specs_pb";
import { encode } from "../../proto/grpc";
import { securityStateOf } from "../../cluster/node/hardware";
import type { SimulatedNode } from "../../cluster/types";
import { runsSince } from "../router/node-call";
import { resourceKind, stageNumber } from "./resource-kind";

/** Baked-in extensions, and for factory images the virtual one that names the schematic. */
export const extensionStatuses = resourceKind({
  type: "ExtensionStatuses.runtime.talos.dev",
  singular: "ExtensionStatus",
  namespace: "runtime",
  owner: "runtime.ExtensionStatusController",
  aliases: ["extensions"],
  printColumns: [
    { name: "Name", jsonPath: "{.metadata.name}" },
    { name: "Version", jsonPath: "{.metadata.version}" },
  ],
  list: (_sim, node) =>
    extensionLayers(node).map((metadata, index) => {
      const layer = { image: `${index}.sqsh`, metadata };
      const { extraInfo, ...shown } = metadata;
      return {
        id: String(index),
        yaml: {
          value: { ...layer, metadata: extraInfo === "" ? shown : { ...shown, extraInfo } },
        },
        proto: encode(ExtensionStatusSchema, layer),
      };
    }),
});

interface ExtensionMetadata {
  readonly name: string;
  readonly version: string;
  readonly author: string;
  readonly description: string;
  readonly compatibility: { readonly talos: { readonly version: string } };
  readonly extraInfo: string;
}

function extensionLayers({ running }: SimulatedNode): ExtensionMetadata[] {
  const compatibility = { talos: { version: ">= 1.0.0" } };
  const baked = running.extensions.map(({ name, version }) => ({
    name,
    version,
    author: "Sidero Labs",
    description: `System extension ${name}.`,
    compatibility,
    extraInfo: "",
  }));
  if (running.schematicId === undefined) return baked;
  const factory = running.factory === undefined ? "" : ` (https://${running.factory})`;
  const schematic = {
    name: "schematic",
    version: running.schematicId,
    author: `Image Factory${factory}`,
    description:
      "Virtual extension which specifies the schematic of the image built with Image Factory.",
    compatibility,
    extraInfo: "",
  };
  return [...baked, schematic];
}

/** The running services. A stopped service disappears, which upgrade-k8s waits for. */
export const services = resourceKind({
  type: "Services.v1alpha1.talos.dev",
  singular: "Service",
  namespace: "runtime",
  owner: "v1alpha1.ServiceController",
  aliases: ["svc"],
  printColumns: [
    { name: "Running", jsonPath: "{.running}" },
    { name: "Healthy", jsonPath: "{.healthy}" },
    { name: "Health Unknown", jsonPath: "{.unknown}" },
  ],
  list: (_sim, node) =>
    [...node.services.values()]
      .filter(({ state }) => state === "Running")
      .map(({ id, healthy }) => {
        const spec = { running: true, healthy, unknown: false };
        return { id, yaml: { value: spec }, proto: encode(ServiceSchema, spec) };
      }),
});

export const machineStatuses = resourceKind({
  type: "MachineStatuses.runtime.talos.dev",
  singular: "MachineStatus",
  namespace: "runtime",
  owner: "runtime.MachineStatusController",
  printColumns: [
    { name: "Stage", jsonPath: "{.stage}" },
    { name: "Ready", jsonPath: "{.status.ready}" },
  ],
  list: (_sim, { stage, ready, unmet }) => {
    const status = { ready, unmetConditions: unmet.map((condition) => ({ ...condition })) };
    return [
      {
        id: "machine",
        yaml: { value: { stage, status } },
        proto: encode(MachineStatusSchema, { stage: stageNumber(stage), status }),
      },
    ];
  },
});

export const diagnostics = resourceKind({
  type: "Diagnostics.runtime.talos.dev",
  singular: "Diagnostic",
  namespace: "runtime",
  owner: "runtime.DiagnosticsController",
  printColumns: [{ name: "Message", jsonPath: "{.message}" }],
  list: (_sim, node) =>
    node.diagnostics.map(({ message, details }, index) => {
      const spec = { message, details: [...details] };
      const proto = encode(DiagnosticSchema, spec);
      return { id: `diagnostic-${index}`, yaml: { value: spec }, proto };
    }),
});

export const securityStates = resourceKind({
  type: "SecurityStates.talos.dev",
  singular: "SecurityState",
  namespace: "runtime",
  owner: "runtime.SecurityStateController",
  printColumns: [{ name: "SecureBoot", jsonPath: "{.secureBoot}" }],
  list: (sim, node) => {
    const { secureBoot, bootedWithUki = false, ...others } = securityStateOf(sim, node);
    const { pcrSigningKeyFingerprint } = others;
    return [
      {
        id: "securitystate",
        // Talos omits empty and false fields, except secureBoot.
        yaml: {
          value: {
            secureBoot,
            ...(pcrSigningKeyFingerprint === "" ? {} : { pcrSigningKeyFingerprint }),
            ...(node.isSelinuxEnforcing ? { selinuxState: "enabled, enforcing" } : {}),
            ...(bootedWithUki ? { bootedWithUKI: true } : {}),
          },
        },
        proto: encode(SecurityStateSchema, { secureBoot, bootedWithUki }),
      },
    ];
  },
});

export const systemInformations = resourceKind({
  type: "SystemInformations.hardware.talos.dev",
  singular: "SystemInformation",
  namespace: "hardware",
  owner: "hardware.SystemInfoController",
  aliases: ["systeminformation"],
  printColumns: [
    { name: "Manufacturer", jsonPath: "{.manufacturer}" },
    { name: "UUID", jsonPath: "{.uuid}" },
  ],
  list: (_sim, { uuid }) => {
    const spec = {
      manufacturer: "Simulator",
      productName: "Simulated machine",
      version: "1",
      serialNumber: uuid.slice(0, 8),
      uuid,
    };
    const { serialNumber, ...shown } = spec;
    return [
      {
        id: "systeminformation",
        yaml: { value: { ...shown, serialnumber: serialNumber } },
        proto: encode(SystemInformationSchema, spec),
      },
    ];
  },
});

const gibibyte = 1024n ** 3n;

/** The data partition and etcd's volume. A directory volume has no location. */
export const volumeStatuses = resourceKind({
  type: "VolumeStatuses.block.talos.dev",
  singular: "VolumeStatus",
  namespace: "runtime",
  owner: "block.VolumeManagerController",
  printColumns: [{ name: "Location", jsonPath: "{.location}" }],
  list: ({ options }, node) => {
    const spec = { location: "/dev/vda4", size: 40n * gibibyte };
    const etcd = options.hasEtcdVolume
      ? { phase: "ready", type: "partition", location: "/dev/vda5" }
      : { phase: "ready", type: "directory", parentID: "/var/lib" };
    const { location = "" } = etcd;
    return [
      ...(node.role === "controlplane" && runsSince(node, "1.11.0")
        ? [
            {
              id: "ETCD",
              yaml: { value: etcd },
              proto: encode(VolumeStatusSchema, { location, size: 0n }),
            },
          ]
        : []),
      {
        id: "EPHEMERAL",
        yaml: {
          value: {
            phase: "ready",
            type: "partition",
            ...spec,
            size: Number(spec.size),
            prettySize: "43 GB",
          },
        },
        proto: encode(VolumeStatusSchema, spec),
      },
    ];
  },
});

/** Image, flavour and factory of the running image, from Talos 1.14. */
export const imageFactorySchematics = resourceKind({
  type: "ImageFactorySchematics.runtime.talos.dev",
  singular: "ImageFactorySchematic",
  namespace: "runtime",
  owner: "runtime.ImageFactorySchematicController",
  since: "1.14.0",
  printColumns: [
    { name: "Schematic ID", jsonPath: "{.schematicId}" },
    { name: "Flavor", jsonPath: "{.flavor}" },
    { name: "API URL", jsonPath: "{.apiUrl}" },
  ],
  list: (_sim, { running }) => {
    if (running.schematicId === undefined) return [];
    const apiUrl = running.factory === undefined ? "" : `https://${running.factory}`;
    const spec = { schematicId: running.schematicId, flavor: "", apiUrl };
    const proto = encode(ImageFactorySchematicSchema, spec);
    return [{ id: "image-factory-schematic", yaml: { value: spec }, proto }];
  },
});
