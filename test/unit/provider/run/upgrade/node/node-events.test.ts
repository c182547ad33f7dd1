import assert from "node:assert/strict";
import type { Message } from "../../../../../../provider/errors/message";
import { render } from "../../../../../../provider/errors/render";
import { type KubernetesApi, type NodeEvent, PortError } from "../../../../../../provider/ports";
import { startNodeEvents } from "../../../../../../provider/run/upgrade/node/node-events";
import { sampleError } from "../../../../../support/sample-error";
import { eventLines } from "../../../../../../provider/model/progress-event";

const change = { node: "w-1", from: "1.12.0", to: "1.13.0" } as const;
const secret = "s3cret";
const values = { node: "w-1", image: secret, reason: secret, where: "", cause: "cancelled" };

function setUp(respond: () => Promise<void> = () => Promise.resolve()) {
  const events: NodeEvent[] = [];
  const createNodeEvent = (event: NodeEvent) => {
    events.push(event);
    return respond();
  };
  const ports = {
    kubernetes: { createNodeEvent } as KubernetesApi,
    clock: { now: () => 0, sleep: () => assert.fail() },
    reporter: {
      emit: eventLines(assert.fail),
      info: (line: Message) => assert.fail(render(line)),
      warn: (line: Message) => assert.fail(render(line)),
    },
  };
  return { ports, events };
}

describe("startNodeEvents", () => {
  for (const [error, type, reason] of [
    [undefined, "Normal", "TalosUpgradeSucceeded"],
    [sampleError("RUN_STOPPED", { values }), "Normal", "TalosUpgradeStopped"],
    [sampleError("NODE_FELL_BACK", { values }), "Warning", "TalosUpgradeFellBack"],
    [sampleError("CLUSTER_CALL_FAILED", { values }), "Warning", "TalosUpgradeFailed"],
    [new Error(secret), "Warning", "TalosUpgradeFailed"],
  ] as const)
    it(`ends with ${reason} after ${error?.name ?? "a success"}, without its text`, () => {
      const { ports, events } = setUp();
      const started = startNodeEvents(ports, change);
      if (error === undefined) started.succeeded();
      else started.failed(error);
      assert.deepEqual(
        events.map((event) => `${event.node} ${event.type} ${event.reason}`),
        ["w-1 Normal TalosUpgradeStarted", `w-1 ${type} ${reason}`],
      );
      assert.ok(!JSON.stringify(events).includes(secret));
    });

  for (const [title, respond] of Object.entries({
    forbids: () => Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" })),
    "never responds to": () => new Promise<void>(() => undefined),
  }))
    it(`finishes if the API ${title} Events`, () => {
      const { ports, events } = setUp(respond);
      startNodeEvents(ports, change).succeeded();
      assert.equal(events.length, 2);
    });
});
