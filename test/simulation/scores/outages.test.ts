import assert from "node:assert/strict";
import { crash, isNew, minuteMs, stackWithApplications } from "../bad-changes/applications";
import { type Outage, trackOutage } from "./outages";

/** The outage of one Talos upgrade, in a cluster whose only application needs 20 s to start. */
async function measure(kind: "Deployment" | "StatefulSet", replicas: number): Promise<Outage> {
  const stack = await stackWithApplications("1+2");
  stack.add(kind, "app", replicas);
  stack.program("app", { behave: () => ({ readyAfter: 20 }) });
  await stack.wait(10 * minuteMs);
  const outage = trackOutage(stack.sim, ({ name }) => name === "app");
  assert.equal((await stack.up(stack.request)).code, "done");
  return outage();
}

describe("the seconds in which a workload has no ready pod", () => {
  it("include the start of a single replica that cannot be surged", async () => {
    const { faultSeconds } = await measure("StatefulSet", 1);
    assert.ok(faultSeconds >= 20 && faultSeconds < 120, `${faultSeconds} s`);
  });

  it("are none while a surged pod keeps serving", async () => {
    assert.equal((await measure("Deployment", 1)).faultSeconds, 0);
  });

  it("include the reboot of the only node, during which no status is written", async () => {
    const stack = await stackWithApplications("1+0");
    stack.add("Deployment");
    const outage = trackOutage(stack.sim, ({ name }) => name !== "app");
    await stack.up(stack.request);
    const [down, up] = ["down", "up"].map((action) => stack.logged(action).at(-1)?.at ?? NaN);
    assert.ok(outage().otherSeconds >= (Number(up) - Number(down)) / 1_000);
  });

  it("keep growing after a job that leaves a workload broken", async () => {
    const stack = await stackWithApplications("1+0", { rollbackOnFailure: false });
    stack.add("Deployment");
    stack.program("app", { behave: (start) => (isNew(start) ? crash : {}) });
    const outage = trackOutage(stack.sim, () => true);
    await stack.up(stack.request);
    const before = outage().faultSeconds;
    await stack.wait(10 * minuteMs);
    assert.ok(Math.abs(outage().faultSeconds - before - 600) <= 1);
  });
});
