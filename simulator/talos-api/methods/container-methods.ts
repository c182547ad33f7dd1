import { create } from "@bufbuild/protobuf";
import { runDebugContainer } from "../../cluster/operations/debug";
import { containerLogOf, containersOf, restartContainer } from "../../cluster/node/containers";
import { ContainerDriver, type Data, DataSchema } from "../../proto/generated/common_pb";
import {
  type ContainersRequest,
  type ContainersResponse,
  ContainersResponseSchema,
  type DebugContainerRunRequest,
  type DebugContainerRunResponse,
  DebugContainerRunResponseSchema,
  type LogsRequest,
  type RestartRequest,
  type RestartResponse,
  RestartResponseSchema,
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

export function restart({ sim, node }: NodeCall, { id }: RestartRequest): RestartResponse {
  restartContainer(sim, node, id);
  return create(RestartResponseSchema, { messages: [{}] });
}

/** `DebugService.ContainerRun`: the command's output, then its exit code. */
export async function containerRun(
  { sim, node }: NodeCall,
  { spec }: DebugContainerRunRequest,
  send: (frame: DebugContainerRunResponse) => void,
): Promise<void> {
  const { exitCode, output } = runDebugContainer(sim, node, spec?.args ?? []);
  const frames = [
    { case: "stdoutData", value: Buffer.from(output) },
    { case: "exitCode", value: exitCode },
  ] as const;
  for (const resp of frames) send(create(DebugContainerRunResponseSchema, { resp }));
  return Promise.resolve();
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
