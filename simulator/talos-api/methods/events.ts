import { create } from "@bufbuild/protobuf";
import { status } from "@grpc/grpc-js";
import { Code } from "../../proto/generated/common_pb";
import {
  type Event,
  EventSchema,
  type EventsRequest,
  MachineStatusEventSchema,
  PhaseEvent_Action,
  PhaseEventSchema,
  SequenceEvent_Action,
  SequenceEventSchema,
  ServiceStateEvent_Action,
  ServiceStateEventSchema,
  TaskEvent_Action,
  TaskEventSchema,
} from "../../proto/generated/machine_pb";
import { encode } from "../../proto/grpc";
import type { NodeEvent, SimulatedChange } from "../../cluster/types";
import { stageNumber } from "../resources/resource-kind";
import { type NodeCall, StatusError } from "../router/node-call";

/** An empty frame, the retained events, then new ones (v1.12.0 …/v1alpha1/v1alpha1_server.go Events). */
export async function events(
  call: NodeCall,
  request: EventsRequest,
  send: (frame: Event) => void,
): Promise<void> {
  if (request.tailSeconds !== 0 && (request.tailEvents !== 0 || request.tailId !== "")) {
    const others = "WithTailEvents or WithTailID";
    const text = `WithTailDuration can't be specified at the same time with ${others}`;
    throw new StatusError(status.UNKNOWN, text);
  }
  const isWanted = (event: NodeEvent): boolean =>
    request.withActorId === "" || event.actorId === request.withActorId;
  send(create(EventSchema, {}));
  for (const event of retained(call, request).filter(isWanted)) send(encodeEvent(event));
  const onChange = (change: SimulatedChange): void => {
    if (change.kind !== "event" || change.node !== call.node.name) return;
    if (isWanted(change.event)) send(encodeEvent(change.event));
  };
  call.sim.listeners.add(onChange);
  await ended(call.signal);
  call.sim.listeners.delete(onChange);
}

async function ended(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    signal.addEventListener("abort", () => {
      resolve();
    });
  });
}

/** The retained events that a request replays. */
export function retained(
  { node, sim }: Pick<NodeCall, "node" | "sim">,
  { tailEvents, tailId, tailSeconds }: Pick<EventsRequest, "tailEvents" | "tailId" | "tailSeconds">,
): readonly NodeEvent[] {
  if (tailId !== "") {
    return node.events.slice(node.events.findIndex(({ id }) => id === tailId) + 1);
  }
  if (tailSeconds > 0) {
    const oldest = sim.clock.now() - tailSeconds * 1000;
    return node.events.filter(({ at }) => at >= oldest);
  }
  if (tailEvents < 0) return [...node.events];
  return tailEvents === 0 ? [] : node.events.slice(-tailEvents);
}

/** An event as the Events stream carries it (v1.14.0-rc.1 pkg/machinery/client/events.go). */
export function encodeEvent(event: NodeEvent): Event {
  const { message, value } = encodePayload(event);
  return create(EventSchema, {
    data: { typeUrl: `talos/runtime/machine.${message}`, value },
    id: event.id,
    actorId: event.actorId,
  });
}

interface Encoded {
  readonly message: string;
  readonly value: Buffer;
}

function encodePayload(event: NodeEvent): Encoded {
  switch (event.kind) {
    case "sequence": {
      const error = event.error === undefined ? undefined : fatal(event.error);
      const action = SequenceEvent_Action[event.action];
      const payload = create(SequenceEventSchema, { sequence: event.sequence, action, error });
      return { message: "SequenceEvent", value: encode(SequenceEventSchema, payload) };
    }
    case "phase": {
      const payload = { phase: event.phase, action: PhaseEvent_Action[event.action] };
      return { message: "PhaseEvent", value: encode(PhaseEventSchema, payload) };
    }
    case "task": {
      const payload = { task: event.task, action: TaskEvent_Action[event.action] };
      return { message: "TaskEvent", value: encode(TaskEventSchema, payload) };
    }
    case "service": {
      const payload = create(ServiceStateEventSchema, {
        service: event.service,
        action: serviceAction(event.action),
        message: event.message,
        health: { healthy: event.healthy, unknown: !event.healthy },
      });
      return { message: "ServiceStateEvent", value: encode(ServiceStateEventSchema, payload) };
    }
    case "machine-status": {
      const payload = create(MachineStatusEventSchema, {
        stage: stageNumber(event.stage),
        status: { ready: event.ready, unmetConditions: event.unmet.map((one) => ({ ...one })) },
      });
      return { message: "MachineStatusEvent", value: encode(MachineStatusEventSchema, payload) };
    }
  }
}

function fatal(message: string): { code: Code; message: string } {
  return { code: Code.FATAL, message };
}

function serviceAction(action: string): ServiceStateEvent_Action {
  const known =
    ServiceStateEvent_Action[action.toUpperCase() as keyof typeof ServiceStateEvent_Action];
  return known ?? ServiceStateEvent_Action.INITIALIZED;
}
