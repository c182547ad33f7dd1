import assert from "node:assert/strict";
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import {
  type Event,
  EventsRequestSchema,
  MachineStatusEventSchema,
  PhaseEventSchema,
  SequenceEventSchema,
  ServiceStateEventSchema,
  TaskEventSchema,
} from "../../../../../simulator/proto/generated/machine_pb";
import { encodeEvent, events, retained } from "../../../../../simulator/talos-api/methods/events";
import { announce } from "../../../../../simulator/cluster/record";
import type { NodeEvent } from "../../../../../simulator/cluster/types";
import { testCall, testSimulated, type TestSimulated } from "../fixtures/test-call";

const phase = (id: string, at: number, actorId = ""): NodeEvent => ({
  ...{ id, at, actorId, kind: "phase", phase: id, action: "START" },
});

const happened = ({ sim, worker }: TestSimulated, event: NodeEvent): void => {
  worker.events.push(event);
  announce(sim, { kind: "event", node: worker.name, event });
};

describe("retained", () => {
  it("gives as many as asked for", () => {
    const { sim, worker: node } = testSimulated();
    node.events = [phase("a", 0), phase("b", 0), phase("c", 0)];
    const ids = (request: MessageInitShape<typeof EventsRequestSchema>): string[] =>
      retained({ sim, node }, create(EventsRequestSchema, request)).map(({ id }) => id);
    assert.deepEqual(ids({}), []);
    assert.deepEqual(ids({ tailEvents: 2 }), ["b", "c"]);
    assert.deepEqual(ids({ tailEvents: -1 }), ["a", "b", "c"]);
    assert.deepEqual(ids({ tailId: "b" }), ["c"]);
  });

  it("gives those of the last seconds", () => {
    const { sim, clock, worker: node } = testSimulated();
    node.events = [phase("old", 0)];
    clock.advance(60_000);
    node.events.push(phase("new", 59_000));
    const recent = retained({ sim, node }, create(EventsRequestSchema, { tailSeconds: 5 }));
    assert.deepEqual(
      recent.map(({ id }) => id),
      ["new"],
    );
  });
});

describe("events", () => {
  /** What a listener at the worker is told until it leaves. */
  async function listen(
    request: MessageInitShape<typeof EventsRequestSchema>,
    {
      past = [] as NodeEvent[],
      meanwhile,
    }: { past?: NodeEvent[]; meanwhile: (test: TestSimulated) => void },
  ): Promise<readonly Event[]> {
    const test = testSimulated();
    const ended = new AbortController();
    const frames: Event[] = [];
    const call = testCall(test.sim, test.worker, { signal: ended.signal });
    test.worker.events = past;
    const asked = create(EventsRequestSchema, request);
    const stream = events(call, asked, (frame) => frames.push(frame));
    meanwhile(test);
    ended.abort();
    await stream;
    happened(test, phase("late", 0));
    return frames;
  }

  it("says hello, tells what was and what happens at this node, until the end", async () => {
    const frames = await listen(
      { tailEvents: -1 },
      {
        past: [phase("past", 0)],
        meanwhile: (test) => {
          happened(test, phase("present", 0));
          const { sim, controlPlane } = test;
          announce(sim, { kind: "event", node: controlPlane.name, event: phase("elsewhere", 0) });
        },
      },
    );
    const ids = frames.map(({ id }) => id);
    assert.deepEqual(ids, ["", "past", "present"]);
    assert.equal(frames[0]?.data, undefined);
  });

  it("keeps to an actor when asked", async () => {
    const meanwhile = (test: TestSimulated): void => {
      happened(test, phase("theirs", 0, "other"));
      happened(test, phase("ours", 0, "mine"));
    };
    const ids = (await listen({ withActorId: "mine" }, { meanwhile })).map(({ id }) => id);
    assert.deepEqual(ids, ["", "ours"]);
  });
});

const base = { id: "1", actorId: "actor", at: 0 };

/** An event as it is on the wire, read again. */
function reread<Desc extends DescMessage>(schema: Desc, event: object): MessageShape<Desc> {
  const { data } = encodeEvent({ ...base, ...event } as NodeEvent);
  return fromBinary(schema, data?.value ?? Buffer.alloc(0));
}

describe("encodeEvent", () => {
  it("keeps id and actor and names the message below Talos' prefix", () => {
    const drain = { kind: "phase", phase: "drain", action: "STOP" } as const;
    const { id, actorId, data } = encodeEvent({ ...base, ...drain });
    assert.deepEqual(
      [id, actorId, data?.typeUrl],
      ["1", "actor", "talos/runtime/machine.PhaseEvent"],
    );
    const { phase, action } = reread(PhaseEventSchema, drain);
    assert.deepEqual([phase, action], ["drain", 1]);
  });

  it("carries the error of a sequence as fatal", () => {
    const sequence = { kind: "sequence", sequence: "upgrade", action: "STOP" };
    const failed = reread(SequenceEventSchema, { ...sequence, error: "installer failed" });
    assert.deepEqual(
      [failed.action, failed.error?.code, failed.error?.message],
      [2, 0, "installer failed"],
    );
    assert.equal(reread(SequenceEventSchema, sequence).error, undefined);
  });

  it("encodes tasks, services and the machine's status", () => {
    const { task } = reread(TaskEventSchema, {
      kind: "task",
      task: "stopAllServices",
      action: "START",
    });
    assert.equal(task, "stopAllServices");
    const etcd = { service: "etcd", action: "RUNNING", message: "up", healthy: true };
    const state = reread(ServiceStateEventSchema, { kind: "service", ...etcd });
    assert.deepEqual([state.service, state.action, state.health?.healthy], ["etcd", 3, true]);
    const unmet = [{ name: "services", reason: "etcd not healthy" }];
    const machine = { kind: "machine-status", stage: "running", ready: false, unmet };
    const { stage, status } = reread(MachineStatusEventSchema, machine);
    assert.deepEqual([stage, status?.ready], [4, false]);
    const told = status?.unmetConditions.map(({ name, reason }) => ({ name, reason }));
    assert.deepEqual(told, unmet);
  });
});
