import assert from "node:assert/strict";
import { outwaitOthers, planAtRest } from "../../../../../provider/lifecycle/engine/plan-when-idle";
import { PortError } from "../../../../../provider/ports";
import { withoutHolder } from "../../../../../provider/lease/lease";
import { createStopping } from "../../../../../provider/run/stopping";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { fakeWorld, type FakeWorld, passingClock, seizeLease } from "../support/fake-joints";

const minute = 60_000;

let world: FakeWorld;
beforeEach(async () => {
  world = await fakeWorld();
});
afterEach(() => {
  world.remove();
});
const holders = () => [...world.leases.all.values()].map(({ holder }) => holder).join();

describe("planAtRest", () => {
  /** Done at each pause, with the time that has passed. */
  let meanwhile: (passedMs: number) => Promise<unknown>;
  beforeEach(() => {
    meanwhile = () => Promise.resolve();
  });

  async function plan(waitMs = 0, leases = world.leases) {
    const clock = passingClock(world, (passed) => meanwhile(passed));
    const plain = buildRequest({ talosVersion: "1.13.0" });
    const request = { ...plain, lease: { ...plain.lease, waitMs } };
    const cluster = { ...(await world.joints.openCluster(request)), leases };
    const progress = world.joints.openProgress(undefined);
    const stopping = createStopping({ clock });
    const planning = { request, cluster, progress, stopping, stored: undefined };
    return planAtRest(planning, { ...world.joints, clock });
  }

  const whole = buildSnapshot();
  const away = {
    ...whole,
    nodes: whole.nodes.filter(({ name }) => name !== "demo-worker-1"),
    unreadable: [
      { name: "demo-worker-1", address: "10.5.0.5", role: "worker" as const, reason: "it boots" },
    ],
  };

  it("gives the refusal where nobody else is at work", async () => {
    world.snapshot = away;
    const { planned } = await plan();
    assert.equal(planned.kind, "refused");
    assert.deepEqual(world.leases.writes, []);
  });

  it("says who is at work instead of what his work brings about", async () => {
    world.snapshot = away;
    await seizeLease(world);
    await assert.rejects(plan(), { code: "LEASE_HELD", message: /bob@desk/ });
  });

  it("waits for him where that is requested, and plans for what is there then", async () => {
    world.snapshot = away;
    let held = await seizeLease(world);
    meanwhile = async (passed) => {
      if (passed % minute === 0) held = await world.leases.replace({ ...held, renewedAt: passed });
      if (passed !== 10 * minute) return;
      world.snapshot = whole;
      await world.leases.replace(withoutHolder(held));
    };
    const { planned, snapshot } = await plan(60 * minute);
    assert.equal(planned.kind, "plan");
    assert.equal(snapshot, whole);
  });

  it("gives the refusal after all where the holder is dead and the node stays away", async () => {
    world.snapshot = away;
    await seizeLease(world);
    const begun = world.now;
    world.now += 5 * minute;
    const { planned } = await plan();
    assert.equal(planned.kind, "refused");
    assert.ok(world.now - begun > 10 * minute);
    assert.match(holders(), /^bob/);
  });

  it("gives the refusal at once where the holder died long ago", async () => {
    world.snapshot = away;
    await seizeLease(world);
    const begun = (world.now += 40 * minute);
    assert.equal((await plan()).planned.kind, "refused");
    assert.equal(world.now, begun);
  });

  it("says that he is at work where he only slept, instead of waiting for his node", async () => {
    world.snapshot = away;
    let held = await seizeLease(world);
    const begun = (world.now += 5 * minute);
    meanwhile = async (passed) => {
      if (passed < 4 * minute) return;
      held = await world.leases.replace({ ...held, renewedAt: world.now });
    };
    await assert.rejects(plan(), { code: "LEASE_HELD" });
    assert.ok(world.now - begun < 8 * minute, String(world.now - begun));
  });

  it("asks for no lease where the plan is not refused, or for another reason", async () => {
    await seizeLease(world);
    assert.equal((await plan()).planned.kind, "plan");
  });

  it("keeps the refusal where it may not read the lease, and advises to repair nothing where it cannot", async () => {
    world.snapshot = away;
    const failing = (kind: "not-permitted" | "unreachable") => ({
      ...world.leases,
      read: () => Promise.reject(new PortError({ kind, message: "no lease" })),
    });
    assert.equal((await plan(0, failing("not-permitted"))).planned.kind, "refused");
    await assert.rejects(plan(0, failing("unreachable")), { code: "CLUSTER_UNREACHABLE" });
  });
});

describe("outwaitOthers", () => {
  /** A holder who renews his lease at each pause of ours, until he is done. */
  async function outwait({ workMs, waitMs }: { workMs: number; waitMs: number }) {
    const request = buildRequest();
    let held = await seizeLease(world);
    const leaseClock = passingClock(world, async (passed) => {
      const next = passed < workMs ? { ...held, renewedAt: world.now } : withoutHolder(held);
      held = await world.leases.replace(next);
    });
    const cluster = await world.joints.openCluster(request);
    const progress = world.joints.openProgress(undefined);
    const stopping = createStopping({ clock: leaseClock });
    const joints = { clock: world.joints.clock, leaseClock };
    return outwaitOthers({ request, cluster, progress, stopping }, joints, waitMs);
  }

  it("waits as long as it is told to, by the clock of leases", async () => {
    assert.equal(await outwait({ workMs: 10 * minute, waitMs: 20 * minute }), true);
    assert.equal(holders(), "");
  });

  it("refuses while the holder lives longer than that", async () => {
    await assert.rejects(outwait({ workMs: 10 * minute, waitMs: minute }), { code: "LEASE_HELD" });
    assert.match(holders(), /^bob/);
  });
});
