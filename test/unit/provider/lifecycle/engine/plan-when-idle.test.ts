import assert from "node:assert/strict";
import {
  waitForOtherRuns,
  planWhenIdle,
} from "../../../../../provider/lifecycle/engine/plan-when-idle";
import { PortError } from "../../../../../provider/ports";
import { withoutHolder } from "../../../../../provider/lease/lease";
import { createStopping } from "../../../../../provider/run/job/stopping";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import {
  fakeEnvironment,
  type FakeEnvironment,
  passingClock,
  seizeLease,
} from "../support/fake-dependencies";

const minute = 60_000;

let sim: FakeEnvironment;
function useFixture(): void {
  beforeEach(async () => {
    sim = await fakeEnvironment();
  });
  afterEach(() => {
    sim.remove();
  });
}
const holders = () => [...sim.leases.all.values()].map(({ holder }) => holder).join();

describe("planWhenIdle", () => {
  useFixture();

  /** Called at each sleep, with the elapsed time. */
  let meanwhile: (passedMs: number) => Promise<unknown>;
  beforeEach(() => {
    meanwhile = () => Promise.resolve();
  });

  async function plan(waitMs = 0, leases = sim.leases) {
    const clock = passingClock(sim, (passed) => meanwhile(passed));
    const plain = buildRequest({ talosVersion: "1.13.0" });
    const request = { ...plain, lease: { ...plain.lease, waitMs } };
    const cluster = { ...(await sim.dependencies.openCluster(request)), leases };
    const progress = sim.dependencies.openProgress(undefined);
    const stopping = createStopping({ clock });
    const planning = { request, cluster, progress, stopping, stored: undefined };
    return planWhenIdle(planning, { ...sim.dependencies, clock });
  }

  const healthy = buildSnapshot();
  const degraded = {
    ...healthy,
    nodes: healthy.nodes.filter(({ name }) => name !== "demo-worker-1"),
    unreadable: [
      { name: "demo-worker-1", address: "10.5.0.5", role: "worker" as const, reason: "it boots" },
    ],
  };

  it("returns the refusal if no other run is active", async () => {
    sim.snapshot = degraded;
    const { planned } = await plan();
    assert.equal(planned.kind, "refused");
    assert.deepEqual(sim.leases.writes, []);
  });

  it("fails with LEASE_HELD instead of the refusal that the other run causes", async () => {
    sim.snapshot = degraded;
    await seizeLease(sim);
    await assert.rejects(plan(), { code: "LEASE_HELD", message: /bob@desk/ });
  });

  it("waits for the holder if configured, then plans again", async () => {
    sim.snapshot = degraded;
    let held = await seizeLease(sim);
    meanwhile = async (passed) => {
      if (passed % minute === 0) held = await sim.leases.replace({ ...held, renewedAt: passed });
      if (passed !== 10 * minute) return;
      sim.snapshot = healthy;
      await sim.leases.replace(withoutHolder(held));
    };
    const { planned, snapshot } = await plan(60 * minute);
    assert.equal(planned.kind, "plan");
    assert.equal(snapshot, healthy);
  });

  it("returns the refusal if the holder is dead and the node stays down", async () => {
    sim.snapshot = degraded;
    await seizeLease(sim);
    const begun = sim.now;
    sim.now += 5 * minute;
    const { planned } = await plan();
    assert.equal(planned.kind, "refused");
    assert.ok(sim.now - begun > 10 * minute);
    assert.match(holders(), /^bob/);
  });

  it("returns the refusal immediately if the holder died long ago", async () => {
    sim.snapshot = degraded;
    await seizeLease(sim);
    const begun = (sim.now += 40 * minute);
    assert.equal((await plan()).planned.kind, "refused");
    assert.equal(sim.now, begun);
  });

  it("fails with LEASE_HELD if the holder resumes renewing", async () => {
    sim.snapshot = degraded;
    let held = await seizeLease(sim);
    const begun = (sim.now += 5 * minute);
    meanwhile = async (passed) => {
      if (passed < 4 * minute) return;
      held = await sim.leases.replace({ ...held, renewedAt: sim.now });
    };
    await assert.rejects(plan(), { code: "LEASE_HELD" });
    assert.ok(sim.now - begun < 8 * minute, String(sim.now - begun));
  });

  it("ignores the Lease if the plan is not refused", async () => {
    await seizeLease(sim);
    assert.equal((await plan()).planned.kind, "plan");
  });

  it("keeps the refusal if the Lease is forbidden, and fails if it is unreachable", async () => {
    sim.snapshot = degraded;
    const failing = (kind: "not-permitted" | "unreachable") => ({
      ...sim.leases,
      read: () => Promise.reject(new PortError({ kind, message: "no Lease" })),
    });
    assert.equal((await plan(0, failing("not-permitted"))).planned.kind, "refused");
    await assert.rejects(plan(0, failing("unreachable")), { code: "CLUSTER_UNREACHABLE" });
  });
});

describe("waitForOtherRuns", () => {
  useFixture();

  /** Waits for a holder that renews its Lease at each sleep until its work is done. */
  async function waitFor({ workMs, waitMs }: { workMs: number; waitMs: number }) {
    const request = buildRequest();
    let held = await seizeLease(sim);
    const leaseClock = passingClock(sim, async (passed) => {
      const next = passed < workMs ? { ...held, renewedAt: sim.now } : withoutHolder(held);
      held = await sim.leases.replace(next);
    });
    const cluster = await sim.dependencies.openCluster(request);
    const progress = sim.dependencies.openProgress(undefined);
    const stopping = createStopping({ clock: leaseClock });
    const dependencies = { clock: sim.dependencies.clock, leaseClock };
    return waitForOtherRuns({ request, cluster, progress, stopping }, dependencies, waitMs);
  }

  it("waits up to waitMs on the Lease clock", async () => {
    assert.equal(await waitFor({ workMs: 10 * minute, waitMs: 20 * minute }), true);
    assert.equal(holders(), "");
  });

  it("fails if the holder is active for longer", async () => {
    await assert.rejects(waitFor({ workMs: 10 * minute, waitMs: minute }), { code: "LEASE_HELD" });
    assert.match(holders(), /^bob/);
  });
});
