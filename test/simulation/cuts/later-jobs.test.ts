import assert from "node:assert/strict";
import { joinWorker, leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { actAs } from "../../../simulator/cluster/record";
import { minuteMs } from "../bad-changes/applications";
import {
  hasNewApiServer,
  hasNewTalos,
  kubernetesPatch,
  openHourlyStack,
  talosPatch,
} from "./hourly-stack";

describe("an API server that responded before its change", () => {
  for (const { name, request, hasIt } of [
    { name: "Talos", request: talosPatch, hasIt: hasNewTalos },
    { name: "Kubernetes", request: kubernetesPatch, hasIt: hasNewApiServer },
  ]) {
    it(`is found by the next job if the port closes between two jobs: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", request);
      const reached = stack.track(hasIt);
      stack.when(() => reached.size > 0, stack.endJob);
      assert.equal((await stack.job()).code, "RUN_STOPPED");
      stack.closePorts(hasIt);
      assert.deepEqual([(await stack.job()).code, reached.size], ["ROLLED_BACK", 1]);
    });

    it(`is not suspected by a next job that reaches only the load balancer: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", request);
      stack.add("DaemonSet", "agent");
      stack.when(() => stack.nodes().some(hasIt), stack.endJob);
      assert.equal((await stack.job()).code, "RUN_STOPPED");
      stack.closePorts(() => true);
      const { code, text } = await stack.job();
      assert.equal(code, "done", text);
    });
  }
});

describe("a healthy release", () => {
  it("is not held if a worker is replaced after the connection was lost in its reboot", async () => {
    const stack = await openHourlyStack("3+2", talosPatch);
    const { sim, workers } = stack;
    let [lost, other] = workers;
    stack.when(
      () => workers.some(({ isUp }) => !isUp),
      () => {
        if (lost?.isUp) [lost, other] = [other, lost];
        stack.connection.cut(40 * minuteMs);
      },
    );
    assert.equal((await stack.job()).code, "CONNECTION_LOST");
    actAs(sim, "operator", () => {
      assert.ok(lost && other);
      leaveCluster(sim, lost);
      joinWorker(sim, lost.name, other);
    });
    assert.deepEqual(await stack.hourly(), ["CONNECTION_LOST", "done"]);
    assert.ok(stack.nodes().every(hasNewTalos));
  });
});
