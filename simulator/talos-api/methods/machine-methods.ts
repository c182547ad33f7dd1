import { gzipSync } from "node:zlib";
import { create } from "@bufbuild/protobuf";
import { timestampFromDate } from "@bufbuild/protobuf/wkt";
import { status } from "@grpc/grpc-js";
import { pack } from "tar-stream";
import { type Data, DataSchema } from "../../proto/generated/common_pb";
import {
  type ApplyConfigurationRequest,
  type ApplyConfigurationResponse,
  ApplyConfigurationResponseSchema,
  type HostnameResponse,
  HostnameResponseSchema,
  type MemoryResponse,
  MemoryResponseSchema,
  ApplyConfigurationRequest_Mode as Mode,
  type ReadRequest,
  type RebootRequest,
  RebootRequest_Mode,
  type RebootResponse,
  RebootResponseSchema,
  type RollbackResponse,
  RollbackResponseSchema,
  type ServiceListResponse,
  ServiceListResponseSchema,
  type ServiceRestartResponse,
  ServiceRestartResponseSchema,
  type ServiceStartResponse,
  ServiceStartResponseSchema,
  type ServiceStopResponse,
  ServiceStopResponseSchema,
  type UpgradeRequest,
  UpgradeRequest_RebootMode,
  type UpgradeResponse,
  UpgradeResponseSchema,
  type VersionResponse,
  VersionResponseSchema,
} from "../../proto/generated/machine_pb";
import { requireControlPlane } from "../../cluster/etcd/status";
import { configurationOf } from "../../cluster/machine-configuration/read";
import { platformOf } from "../../cluster/node/hardware";
import { versionTagOf } from "../../cluster/node/version-tag";
import type { SimulatedNode } from "../../cluster/types";
import { ClusterError } from "../../cluster/cluster-error";
import { type NodeCall, StatusError } from "../router/node-call";
import { listedServicesOf } from "../../cluster/node/inventory";

/** Legacy upgrade. The sequence continues after the response. */
export async function upgrade(
  { operations, sim, node }: NodeCall,
  { image, preserve, stage, force, rebootMode }: UpgradeRequest,
): Promise<UpgradeResponse> {
  const powercycle = rebootMode === UpgradeRequest_RebootMode.POWERCYCLE;
  const request = { image, preserve, stage, force, powercycle };
  const { actorId } = await operations.upgradeLegacy(sim, node, request);
  return create(UpgradeResponseSchema, {
    messages: [{ ack: "Upgrade request received", actorId }],
  });
}

export function reboot(
  { operations, sim, node }: NodeCall,
  { mode }: Pick<RebootRequest, "mode">,
): RebootResponse {
  const { actorId } = operations.reboot(sim, node, rebootMode(mode));
  return create(RebootResponseSchema, { messages: [{ actorId }] });
}

function rebootMode(mode: RebootRequest_Mode): "default" | "powercycle" | "force" {
  if (mode === RebootRequest_Mode.POWERCYCLE) return "powercycle";
  return mode === RebootRequest_Mode.FORCE ? "force" : "default";
}

export function rollback({ operations, sim, node }: NodeCall): RollbackResponse {
  operations.rollback(sim, node);
  return create(RollbackResponseSchema, { messages: [{}] });
}

export function applyConfiguration(
  { operations, sim, node }: NodeCall,
  { data, mode, dryRun }: ApplyConfigurationRequest,
): ApplyConfigurationResponse {
  const applied = operations.applyConfiguration(sim, node, {
    yaml: Buffer.from(data).toString("utf8"),
    mode: applyMode(mode),
    dryRun,
  });
  const appliedMode = Mode[applied.mode.toUpperCase().replaceAll("-", "_") as keyof typeof Mode];
  return create(ApplyConfigurationResponseSchema, {
    messages: [{ warnings: applied.warnings, mode: appliedMode, modeDetails: applied.modeDetails }],
  });
}

type ApplyMode = "reboot" | "auto" | "no-reboot" | "staged" | "try";

function applyMode(mode: Mode): ApplyMode {
  switch (mode) {
    case Mode.REBOOT:
      return "reboot";
    case Mode.NO_REBOOT:
      return "no-reboot";
    case Mode.STAGED:
      return "staged";
    case Mode.TRY:
      return "try";
    default:
      return "auto";
  }
}

/** Always includes the last event and the health, because talosctl 1.9.5 to 1.13.0 panics without them. */
export function serviceList({ sim, node, calendar }: NodeCall): ServiceListResponse {
  const services = listedServicesOf(sim, node)
    .toSorted(byId)
    .map((service) => {
      const changed = timestampFromDate(calendar(service.lastChange));
      return {
        id: service.id,
        state: service.state,
        events: {
          events: service.events.map(({ msg, state, at }) => ({
            msg,
            state,
            ts: timestampFromDate(calendar(at)),
          })),
        },
        health: {
          unknown: service.state !== "Running",
          healthy: service.healthy,
          lastMessage: service.healthy ? "" : service.lastMessage,
          lastChange: changed,
        },
      };
    });
  return create(ServiceListResponseSchema, { messages: [{ services }] });
}

function byId(left: { readonly id: string }, right: { readonly id: string }): number {
  return left.id < right.id ? -1 : 1;
}

export function serviceStart(call: NodeCall, { id }: { id: string }): ServiceStartResponse {
  return create(ServiceStartResponseSchema, change(call, id, "start"));
}

function change(
  { operations, sim, node }: NodeCall,
  id: string,
  action: "start" | "stop" | "restart",
): { messages: { resp: string }[] } {
  const { response } = operations.changeService(sim, node, { id, action });
  return { messages: [{ resp: response }] };
}

export function serviceStop(call: NodeCall, { id }: { id: string }): ServiceStopResponse {
  return create(ServiceStopResponseSchema, change(call, id, "stop"));
}

export function serviceRestart(call: NodeCall, { id }: { id: string }): ServiceRestartResponse {
  return create(ServiceRestartResponseSchema, change(call, id, "restart"));
}

/** The node's Talos version and platform. The commit and Go version are placeholders. */
export function version({ node, sim }: NodeCall): VersionResponse {
  const platform = platformOf(sim, node);
  return create(VersionResponseSchema, {
    messages: [
      {
        version: {
          tag: versionTagOf(node),
          sha: "5a4d6b0e",
          built: "",
          goVersion: "go1.25.5",
          os: "linux",
          arch: "amd64",
        },
        platform: { name: platform, mode: platform === "metal" ? "metal" : "cloud" },
        features: { rbac: true },
      },
    ],
  });
}

/** The node's name. */
export function hostname({ node }: NodeCall): HostnameResponse {
  return create(HostnameResponseSchema, { messages: [{ hostname: node.name }] });
}

/** Memory of the node; half of it is free. */
export function memory({ node }: NodeCall): MemoryResponse {
  const total = BigInt(node.memoryKiB);
  const meminfo = { memtotal: total, memfree: total / 2n, memavailable: total / 2n };
  return create(MemoryResponseSchema, { messages: [{ meminfo }] });
}

const files: ReadonlyMap<string, (node: SimulatedNode) => string> = new Map([
  ["/proc/sys/kernel/random/boot_id", (node) => `${node.bootId}\n`],
  ["/sys/class/dmi/id/product_uuid", (node) => `${node.uuid}\n`],
  ["/etc/machine-id", (node) => node.uuid.replaceAll("-", "")],
  ["/system/state/config.yaml", (node) => node.machineConfig],
]);

const directories = ["/etc", "/proc", "/sys", "/system", "/var"];

/**
 * The content of a file, if it is one of the few that exist here.
 *
 * @throws StatusError NotFound for any other path, and Unknown for a directory.
 */
export async function read(
  { node }: NodeCall,
  { path }: Pick<ReadRequest, "path">,
  send: (frame: Data) => void,
): Promise<void> {
  if (directories.includes(path))
    throw new StatusError(status.UNKNOWN, "path must be a regular file");
  const content = files.get(path);
  if (content === undefined) {
    throw new StatusError(status.NOT_FOUND, `stat ${path}: no such file or directory`);
  }
  send(create(DataSchema, { bytes: Buffer.from(content(node)) }));
  return Promise.resolve();
}

/** The admin kubeconfig as a compressed archive of one file (v1.12.0 v1alpha1_server.go Kubeconfig). */
export async function kubeconfig(
  call: NodeCall,
  _request: unknown,
  send: (frame: Data) => void,
): Promise<void> {
  requireControlPlane(call.node, "kubeconfig");
  // Talos 1.14 can run without Kubernetes (v1.14.0-rc.1 v1alpha1_server.go Kubeconfig).
  if (configurationOf(call.node).cluster.ca === undefined)
    throw new ClusterError("failed-precondition", "k8s API server CA config is not set");
  const archive = pack();
  archive.entry({ name: "kubeconfig", mode: 0o600 }, call.kubeconfig());
  archive.finalize();
  const chunks: Buffer[] = [];
  for await (const chunk of archive) chunks.push(Buffer.from(chunk as Uint8Array));
  send(create(DataSchema, { bytes: gzipSync(Buffer.concat(chunks)) }));
}
