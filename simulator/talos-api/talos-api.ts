import type { DescService } from "@bufbuild/protobuf";
import {
  type ServerCredentials as Credentials,
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServerWritableStream,
  type ServiceDefinition,
  type UntypedHandleCall,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { ClusterService } from "../proto/generated/cluster_pb";
import { State } from "../proto/generated/cosi_pb";
import {
  DebugService,
  ImageService,
  LifecycleService,
  MachineService,
} from "../proto/generated/machine_pb";
import { definitionOf } from "../proto/grpc";
import { pause } from "../cluster/clocks";
import { isUsableEndpoint } from "../cluster/faults/talos-api-faults";
import { controlPlanesOf } from "../cluster/nodes";
import type { Admit } from "../cluster/operations";
import type { SimulatedNode } from "../cluster/types";
import { clusterService } from "./health/cluster-service";
import { containerRun, containers, dmesg, logs, restart } from "./methods/container-methods";
import {
  bootstrap,
  etcdAlarmDisarm,
  etcdAlarmList,
  etcdForfeitLeadership,
  etcdMemberList,
  etcdRecover,
  etcdSnapshot,
  etcdStatus,
  reset,
  withMemberView,
} from "./methods/etcd-methods";
import { list, mounts } from "./methods/file-methods";
import { events } from "./methods/events";
import {
  imageList,
  imagePull,
  imageServiceList,
  imageServicePull,
  lifecycleUpgrade,
} from "./methods/image-methods";
import {
  applyConfiguration,
  hostname,
  kubeconfig,
  memory,
  read,
  reboot,
  rollback,
  serviceList,
  serviceRestart,
  serviceStart,
  serviceStop,
  upgrade,
  version,
} from "./methods/machine-methods";
import { createResourceHistory, type ResourceHistory } from "./resources/resource-kind";
import { stateService } from "./resources/state-service";
import type { NodeMethods, TalosApiSetting } from "./router/node-call";
import { serveService } from "./router/serve-service";

/** The methods of `machine.MachineService` that talosctl and the provider call. */
export const machineService: NodeMethods<typeof MachineService> = {
  applyConfiguration,
  bootstrap,
  containers,
  dmesg,
  etcdAlarmDisarm,
  etcdAlarmList: withMemberView(etcdAlarmList),
  etcdForfeitLeadership,
  etcdMemberList: withMemberView(etcdMemberList),
  etcdRecover,
  etcdSnapshot,
  etcdStatus: withMemberView(etcdStatus),
  events,
  hostname,
  imageList,
  imagePull,
  kubeconfig,
  list,
  logs,
  memory,
  mounts,
  read,
  reboot,
  reset,
  restart,
  rollback,
  serviceList,
  serviceRestart,
  serviceStart,
  serviceStop,
  upgrade,
  version,
};

/** `machine.ImageService`, Unimplemented below Talos 1.13. */
export const imageService: NodeMethods<typeof ImageService> = {
  list: imageServiceList,
  pull: imageServicePull,
};

/** `machine.LifecycleService`, Unimplemented below Talos 1.13. */
export const lifecycleService: NodeMethods<typeof LifecycleService> = {
  upgrade: lifecycleUpgrade,
};

/** The simulated Talos API: one endpoint per control-plane node, each routing to every node. */
interface TalosApi {
  /** `127.0.0.1:<port>` by the name of the control-plane node. */
  readonly endpoints: ReadonlyMap<string, string>;
  close(): void;
}

/** Opens an endpoint on loopback for every control-plane node. Every call passes `admit` first. */
export async function openTalosApi(
  setting: TalosApiSetting,
  identity: ServerIdentity,
  admit: Admit = () => undefined,
): Promise<TalosApi> {
  const history = createResourceHistory(setting.sim, setting.calendar);
  const workers = [...setting.sim.nodes.values()].filter(
    ({ role }) => role === "worker" && setting.hasWorkerEndpoints === true,
  );
  const opened = await Promise.all(
    [...controlPlanesOf(setting.sim), ...workers].map(async (node) => {
      const endpoint = await openTalosEndpoint({ node, setting, identity, history, admit });
      return { name: node.name, endpoint };
    }),
  );
  return {
    endpoints: new Map(opened.map(({ name, endpoint }) => [name, endpoint.address])),
    close: () => {
      for (const { endpoint } of opened) endpoint.close();
    },
  };
}

/** The PEM identity of a TLS server that requires client certificates. */
export interface ServerIdentity {
  readonly authority: string;
  readonly certificate: string;
  readonly privateKey: string;
}

interface TalosEndpointOptions {
  readonly node: SimulatedNode;
  readonly setting: TalosApiSetting;
  readonly identity: ServerIdentity;
  readonly history: ResourceHistory;
  readonly admit: Admit;
}

/** The apid of one control-plane node on loopback. */
interface TalosEndpoint {
  /** `127.0.0.1:<port>`, constant while the simulator runs. */
  readonly address: string;
  close(): void;
}

/** Milliseconds between attempts to bind the endpoint's port again. */
const retryBind = 20;

/** Listens, always on the same port, while its node is up and reachable. */
export async function openTalosEndpoint(options: TalosEndpointOptions): Promise<TalosEndpoint> {
  const { node, setting } = options;
  let isClosed = false;
  let server: Server | undefined = newServer(options);
  const port = await bind(server, 0, options.identity);
  const address = `127.0.0.1:${port}`;
  const reopen = async (): Promise<void> => {
    const next = newServer(options);
    server = next;
    while (server === next) {
      const isBound = await bind(next, port, options.identity).then(
        () => true,
        () => false,
      );
      if (server !== next) next.forceShutdown();
      if (isBound) return;
      await pause(setting.realClock, retryBind);
    }
  };
  const follow = (): void => {
    const isUsable = node.role === "worker" ? node.isUp : isUsableEndpoint(setting.sim, node);
    if (!isUsable && server !== undefined) {
      server.forceShutdown();
      server = undefined;
    }
    if (isUsable && server === undefined && !isClosed) void reopen();
  };
  setting.sim.listeners.add(follow);
  return {
    address,
    close: () => {
      isClosed = true;
      setting.sim.listeners.delete(follow);
      server?.forceShutdown();
      server = undefined;
    },
  };
}

/** gRPC message limit of Talos on both sides (v1.14.0-rc.1 pkg/machinery/constants/constants.go). */
const messageLimit = 32 * 1024 * 1024;

function newServer({ node, setting, history, admit }: TalosEndpointOptions): Server {
  const server = new Server({
    "grpc.max_receive_message_length": messageLimit,
    "grpc.max_send_message_length": messageLimit,
    // Statistics of its calls are not needed.
    "grpc.enable_channelz": 0,
  });
  const add = <Service extends DescService>(
    service: Service,
    methods: NodeMethods<Service>,
  ): void => {
    const definition = definitionOf(service);
    const implementation = serveService(service, methods, { node, setting });
    server.addService(definition, admitCalls(definition, implementation, admit));
  };
  add(MachineService, machineService);
  add(ImageService, imageService);
  add(LifecycleService, lifecycleService);
  add(DebugService, { containerRun });
  add(ClusterService, clusterService);
  add(State, stateService(history));
  return server;
}

function bind(server: Server, port: number, identity: ServerIdentity): Promise<number> {
  return new Promise((resolve, reject) => {
    server.bindAsync(`127.0.0.1:${port}`, credentialsOf(identity), (error, bound) => {
      if (error) reject(error);
      else resolve(bound);
    });
  });
}

function credentialsOf({ authority, certificate, privateKey }: ServerIdentity): Credentials {
  return ServerCredentials.createSsl(
    Buffer.from(authority),
    [{ cert_chain: Buffer.from(certificate), private_key: Buffer.from(privateKey) }],
    true,
  );
}

type AnyCall = ServerUnaryCall<unknown, unknown> | ServerWritableStream<unknown, unknown>;

// One wrapper serves both unary methods, which have a callback, and streams, which do not.
type AnyHandler = (call: AnyCall, callback?: sendUnaryData<unknown>) => void;

/** Passes every call through `admit` before its method runs. A call that is cancelled meanwhile is dropped. */
export function admitCalls(
  definition: ServiceDefinition,
  implementation: UntypedServiceImplementation,
  admit: Admit,
): UntypedServiceImplementation {
  const entries = Object.entries(implementation).map(([name, method]) => {
    const path = definition[name]?.path ?? name;
    const handler = method as AnyHandler;
    const admitted: AnyHandler = (call, callback) => {
      const wait = admit({ method: methodOf(path, call), node: nodeOf(call) });
      if (wait === undefined) {
        handler(call, callback);
        return;
      }
      void wait.then(() => {
        if (!call.cancelled) handler(call, callback);
      });
    };
    return [name, admitted as UntypedHandleCall];
  });
  return Object.fromEntries(entries) as UntypedServiceImplementation;
}

function methodOf(path: string, { request }: AnyCall): string {
  const type = typeof request === "object" && request !== null && "type" in request && request.type;
  return path.startsWith("/cosi.") && typeof type === "string" ? `${path} ${type}` : path;
}

function nodeOf({ metadata }: AnyCall): string {
  return metadata.get("node").concat(metadata.get("nodes")).map(String).join(",");
}
