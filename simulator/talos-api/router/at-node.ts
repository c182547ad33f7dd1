import { isIP } from "node:net";
import { type ServerUnaryCall, status } from "@grpc/grpc-js";
import { pause } from "../../cluster/clocks";
import { maintenanceTlsError } from "../../cluster/faults/install-faults";
import {
  respondingNode,
  apidDelayOf,
  countFormerAddressRequest,
} from "../../cluster/faults/talos-api-faults";
import { findNode } from "../../cluster/nodes";
import type { SimulatedCluster, SimulatedNode } from "../../cluster/types";
import { type Endpoint, type NodeCall, StatusError } from "./node-call";

/** Port of apid on every node, to which endpoints forward. */
const apidPort = 50000;

/**
 * Finds a reachable node by address or name.
 *
 * @throws StatusError Unavailable with the text of a failed dial, Internal for a target with a port
 *   (v1.13.0 internal/app/apid/pkg/backend/apid.go).
 */
export function reachNode(sim: SimulatedCluster, target: string): SimulatedNode {
  if (target === "" || /^\[|^[^:]+:\d+$/.test(target)) {
    throw new StatusError(status.INTERNAL, `invalid target "${target}"`);
  }
  const node = findNode(sim, target);
  if (node === undefined) {
    countFormerAddressRequest(sim, target);
    throw unreachable(unknownHostReason(target));
  }
  const tlsError = maintenanceTlsError(node);
  if (tlsError !== undefined) throw connectionError(tlsError);
  if (!node.isUp)
    throw unreachable(`dial tcp ${node.address}:${apidPort}: connect: connection refused`);
  return node;
}

function unreachable(reason: string): StatusError {
  return connectionError(`Error while dialing: ${reason}`);
}

function connectionError(reason: string): StatusError {
  return new StatusError(status.UNAVAILABLE, `connection error: desc = "transport: ${reason}"`);
}

function unknownHostReason(target: string): string {
  return isIP(target) === 0
    ? `dial tcp: lookup ${target}: no such host`
    : `dial tcp ${target}:${apidPort}: connect: no route to host`;
}

/** A request to one node. */
interface NodeRequest {
  readonly path: string;
  readonly endpoint: Endpoint;
  readonly caller: Caller;
  /** Name or address. Undefined targets the endpoint's own node. */
  readonly target: string | undefined;
}

/**
 * Runs a call on one node, and aborts it if the node goes down or the client disconnects.
 *
 * @throws StatusError Unavailable for a node that cannot be reached or goes down meanwhile, PermissionDenied when the
 *   caller's roles do not suffice (v1.14.0-rc.1 pkg/grpc/middleware/authz/authorizer.go).
 */
export async function atNode<Result>(
  request: NodeRequest,
  run: (call: NodeCall) => Result | Promise<Result>,
): Promise<Result> {
  const { endpoint, caller, path } = request;
  const { sim } = endpoint.setting;
  requireForwarding(request);
  const target = request.target === undefined ? endpoint.node : reachNode(sim, request.target);
  if (!mayCall(path, caller.roles)) {
    throw new StatusError(status.PERMISSION_DENIED, "not authorized");
  }
  const node = isRead(path) ? respondingNode(sim, target) : target;
  const delayMs = apidDelayOf(sim, target.name);
  const ending = endWith(sim, node, caller);
  try {
    const call = {
      ...endpoint.setting,
      node,
      roles: caller.roles,
      get signal() {
        return ending.signal();
      },
    };
    const respond = async (): Promise<Result> => {
      if (delayMs > 0) await pause(sim.clock, delayMs);
      return run(call);
    };
    return await Promise.race([respond(), ending.lost]);
  } finally {
    ending.release();
  }
}

/** A worker serves only requests for itself (v1.13.0 internal/app/apid/pkg/director/director.go). */
function requireForwarding({ endpoint: { node }, target }: NodeRequest): void {
  if (node.role === "worker" && ![undefined, node.name, node.address].includes(target))
    throw new StatusError(status.PERMISSION_DENIED, "no request forwarding");
}

/** Methods that os:reader may call are read-only. */
function isRead(path: string): boolean {
  return mayCall(path, ["os:reader"]);
}

interface Ending {
  /** Aborts when the call ends for any reason. Created lazily, because most calls do not need it. */
  readonly signal: () => AbortSignal;
  /** Rejects when the node goes down or the client disconnects. */
  readonly lost: Promise<never>;
  readonly release: () => void;
}

/** Shared by all finished calls, because creating an error costs as much as a call. */
const released = connectionLost();

/** The error of an in-flight call whose node goes down. */
function connectionLost(): StatusError {
  return new StatusError(status.UNAVAILABLE, "error reading from server: EOF");
}

function endWith(sim: SimulatedCluster, node: SimulatedNode, caller: Caller): Ending {
  const { promise: lost, reject } = Promise.withResolvers<never>();
  lost.catch(() => undefined);
  let controller: AbortController | undefined;
  let reason: StatusError | undefined;
  const end = (why: StatusError): void => {
    reason ??= why;
    reject(reason);
    controller?.abort(reason);
  };
  const onChange = (): void => {
    if (!node.isUp) end(connectionLost());
  };
  sim.listeners.add(onChange);
  const unsubscribe = caller.onGone(() => {
    end(new StatusError(status.CANCELLED, "context canceled"));
  });
  return {
    signal: () => {
      controller ??= new AbortController();
      if (reason !== undefined) controller.abort(reason);
      return controller.signal;
    },
    lost,
    release: () => {
      sim.listeners.delete(onChange);
      unsubscribe();
      reason ??= released;
      controller?.abort(reason);
    },
  };
}

/** The client of a call. */
export interface Caller {
  readonly roles: readonly string[];
  /** Subscribes to the client's disconnection. Returns a function that unsubscribes. */
  readonly onGone: (listener: () => void) => () => void;
}

/** What every kind of call has. */
interface IncomingCall {
  getPeer(): string;
  getAuthContext(): ReturnType<ServerUnaryCall<unknown, unknown>["getAuthContext"]>;
  on(event: "cancelled", listener: () => void): unknown;
}

/**
 * Reads the roles from the client certificate's Organization.
 *
 * @throws StatusError Unauthenticated unless its extended key usage is client authentication alone
 *   (v1.12.0 internal/app/apid/main.go verifyExtKeyUsage).
 */
export type ReadCaller = (call: IncomingCall) => Caller;

/** The roles of a connection with calls in flight. */
interface KnownPeer {
  readonly roles: readonly string[];
  calls: number;
}

/** Identifies the callers of one endpoint. Concurrent calls on a connection share one certificate lookup. */
export function callerReader(): ReadCaller {
  const known = new Map<string, KnownPeer>();
  return (call) => {
    const address = call.getPeer();
    const peer = known.get(address) ?? { roles: rolesOf(call), calls: 0 };
    known.set(address, peer);
    peer.calls += 1;
    const listeners = new Set<() => void>();
    // grpc-js emits this at the end of every call.
    call.on("cancelled", () => {
      peer.calls -= 1;
      if (peer.calls === 0) known.delete(address);
      for (const listener of listeners) listener();
    });
    return {
      roles: peer.roles,
      onGone: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
  };
}

const clientAuth = "1.3.6.1.5.5.7.3.2";

function rolesOf(call: IncomingCall): readonly string[] {
  const certificate = call.getAuthContext().sslPeerCertificate;
  const usages = certificate?.ext_key_usage ?? [];
  if (certificate === undefined || usages.length !== 1 || usages[0] !== clientAuth) {
    throw new StatusError(status.UNAUTHENTICATED, "certificate has no valid extended key usage");
  }
  const organizations: string | string[] | undefined = certificate.subject.O;
  return organizations === undefined ? [] : [organizations].flat();
}

const admin: readonly string[] = ["os:admin"];

const operator: readonly string[] = [...admin, "os:operator"];

const reader: readonly string[] = [...operator, "os:reader"];

/**
 * Who may call what (v1.13.0 internal/app/machined/pkg/system/services/machined.go). A method that is not listed is
 * for os:admin alone. ApplyConfiguration admits os:reader in maintenance mode only, which no node here has.
 */
const rules: ReadonlyMap<string, readonly string[]> = new Map([
  ["/cluster.ClusterService/HealthCheck", reader],
  ["/machine.ImageService/List", reader],
  ["/machine.ImageService/Pull", operator],
  ["/machine.MachineService/EtcdAlarmDisarm", operator],
  ["/machine.MachineService/EtcdAlarmList", [...reader, "os:etcd:backup"]],
  ["/machine.MachineService/EtcdMemberList", [...reader, "os:etcd:backup"]],
  ["/machine.MachineService/EtcdSnapshot", [...operator, "os:etcd:backup"]],
  ["/machine.MachineService/EtcdStatus", [...reader, "os:etcd:backup"]],
  ["/machine.MachineService/Events", reader],
  ["/machine.MachineService/Hostname", reader],
  ["/machine.MachineService/ImageList", reader],
  ["/machine.MachineService/ImagePull", operator],
  ["/machine.MachineService/List", reader],
  ["/machine.MachineService/Memory", reader],
  ["/machine.MachineService/Mounts", reader],
  ["/machine.MachineService/Reboot", operator],
  ["/machine.MachineService/Restart", operator],
  ["/machine.MachineService/ServiceList", reader],
  ["/machine.MachineService/ServiceRestart", operator],
  ["/machine.MachineService/ServiceStart", operator],
  ["/machine.MachineService/ServiceStop", operator],
  ["/machine.MachineService/Version", reader],
  ["/cosi.resource.State/Get", reader],
  ["/cosi.resource.State/List", reader],
  ["/cosi.resource.State/Watch", reader],
]);

/** Whether a caller with these roles may call a method, named by its gRPC path. */
export function mayCall(path: string, roles: readonly string[]): boolean {
  const allowed = rules.get(path) ?? admin;
  return roles.some((role) => allowed.includes(role));
}
