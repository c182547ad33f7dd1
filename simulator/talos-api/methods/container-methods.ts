import { create } from "@bufbuild/protobuf";
import { containerLogOf, containersOf } from "../../cluster/node/containers";
import { ContainerDriver, type Data, DataSchema } from "../../proto/generated/common_pb";
import {
  type ContainersRequest,
  type ContainersResponse,
  ContainersResponseSchema,
  type LogsRequest,
} from "../../proto/generated/machine_pb";
import type { NodeCall } from "../router/node-call";
import { kernelLogOf, serviceLogOf } from "../../cluster/node/logs";

/** Containers of Talos' own services are not simulated. */
function isForPods({ namespace, driver }: ContainersRequest | LogsRequest): boolean {
  return namespace === "k8s.io" && driver === ContainerDriver.CRI;
}

export function containers(
  { sim, node }: NodeCall,
  request: ContainersRequest,
): ContainersResponse {
  const all = (isForPods(request) ? containersOf(sim, node) : []).map(
    ({ id, image, isRunning }) => ({
      id,
      image,
      status: isRunning ? "CONTAINER_RUNNING" : "CONTAINER_EXITED",
    }),
  );
  return create(ContainersResponseSchema, { messages: [{ containers: all }] });
}

export async function logs(
  { sim, node }: NodeCall,
  request: LogsRequest,
  send: (frame: Data) => void,
): Promise<void> {
  let log = "";
  if (request.namespace === "system") log = serviceLogOf(node, request.id);
  else if (isForPods(request)) log = containerLogOf(sim, node, request.id);
  if (request.tailLines === 0) log = "";
  send(create(DataSchema, { bytes: Buffer.from(log) }));
  return Promise.resolve();
}

export async function dmesg(
  { node }: NodeCall,
  _request: unknown,
  send: (frame: Data) => void,
): Promise<void> {
  send(create(DataSchema, { bytes: Buffer.from(kernelLogOf(node)) }));
  return Promise.resolve();
}
