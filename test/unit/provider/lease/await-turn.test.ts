import assert from "node:assert/strict";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { observe } from "../../../../provider/observe/observe";
import { PortError } from "../../../../provider/ports";
import type { LeaseFacts } from "../../../../provider/ports/leases";
import {
  awaitTurn,
  createLeaseWatch,
  type MayBeTaken,
  waitUntilQuiet,
} from "../../../../provider/lease/await-turn";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { key, leaseStage, type LeaseStage, request } from "./lease-stage";

const minute = 60_000;

describe("awaitTurn", () => {
  let stage: LeaseStage;
  beforeEach(() => {
    stage = leaseStage();
  });

  const wait = <T>(
    attempt: (mayBeTaken: MayBeTaken) => Promise<T | undefined>,
    interruption: () => UpgradeError | undefined = () => undefined,
  ): Promise<T> => {
    const { ports } = stage;
    const observed = (): ReturnType<typeof observe> => observe(ports, request);
    const waiting = {
      request: request.lease,
      observe: observed,
      restMs: 10 * minute,
      interruption,
    };
    return stage.settle(awaitTurn(ports, waiting, attempt));
  };
  const failing = (kind: PortError["kind"], times: number) => {
    let left = times;
    return (): Promise<string> => {
      left -= 1;
      if (left < 0) return Promise.resolve("done");
      return Promise.reject(new PortError({ kind, message: `${kind} it is` }));
    };
  };

  it("tries again for a minute where somebody was faster or nobody answers", async () => {
    for (const kind of ["conflict", "not-found", "unreachable"] as const) {
      assert.equal(await wait(failing(kind, 10)), "done");
      await assert.rejects(wait(failing(kind, 20)), { kind });
    }
    await assert.rejects(wait(failing("not-permitted", 1)), { kind: "not-permitted" });
  });

  it("counts that minute anew when the cluster has come to rest", async () => {
    await stage.settle(stage.upgrader("dead").claim());
    await stage.pass(5 * minute);
    const take = failing("unreachable", 10);
    const taken = wait(async (mayBeTaken) => {
      const found = await stage.ports.leases.read(request.lease);
      assert.ok(found !== undefined);
      return (await mayBeTaken(found)) ? take() : undefined;
    });
    assert.equal(await taken, "done");
  });

  it("takes nothing from a holder who turns out to be alive while the cluster comes to rest", async () => {
    const { leases } = stage.ports;
    await stage.settle(stage.upgrader("asleep").claim());
    await stage.pass(5 * minute);
    const renew = async (): Promise<void> => {
      const held = await leases.read(request.lease);
      assert.ok(held !== undefined);
      await leases.replace({ ...held, renewedAt: stage.ports.clock.now() });
    };
    stage.clock.after(2.5 * minute, () => void renew());
    const taken = wait(async (mayBeTaken) => {
      const found = await leases.read(request.lease);
      assert.ok(found !== undefined);
      return (await mayBeTaken(found)) ? "taken" : undefined;
    });
    await assert.rejects(taken, { code: "LEASE_HELD" });
  });

  it("ends when it is interrupted, before the next attempt", async () => {
    const stop = new UpgradeError("RUN_STOPPED");
    const never = (): Promise<undefined> => assert.fail("it was tried");
    await assert.rejects(
      wait(never, () => stop),
      stop,
    );
  });
});

const lease: LeaseFacts = {
  ...key,
  uid: "u",
  resourceVersion: "1",
  holder: "somebody",
  durationMs: 2 * minute,
  acquiredAt: 0,
  renewedAt: 100 * minute,
  transitions: 0,
  annotations: {},
};

function watching(start: number, own = minute) {
  const clock = { at: start, now: () => clock.at };
  return { clock, watch: createLeaseWatch(clock, own) };
}

describe("createLeaseWatch", () => {
  it("takes a lease that was just renewed for held", () => {
    const { watch } = watching(101 * minute);
    const seen = watch.see(lease);
    assert.deepEqual(seen, {
      isAbandoned: false,
      mayBeAbandoned: false,
      remainingMs: 2 * minute,
      watchedMs: 0,
    });
  });

  it("calls one abandoned only after its duration of silence, whatever the clocks say", () => {
    for (const start of [0, 90 * minute, 101 * minute, 1e6 * minute]) {
      const { watch, clock } = watching(start);
      assert.equal(watch.see(lease).isAbandoned, false);
      clock.at += 2 * minute - 1;
      assert.equal(watch.see(lease).isAbandoned, false);
      clock.at += 1;
      assert.equal(watch.see(lease).isAbandoned, true);
    }
  });

  it("begins anew with each renewal, and with another lease of that name", () => {
    const { watch, clock } = watching(200 * minute);
    assert.equal(watch.see(lease).mayBeAbandoned, true);
    clock.at += minute;
    const renewed = { ...lease, renewedAt: 101 * minute };
    assert.equal(watch.see(renewed).mayBeAbandoned, false);
    clock.at += minute;
    assert.equal(watch.see(renewed).isAbandoned, false);
    clock.at += minute;
    assert.equal(watch.see(renewed).isAbandoned, true);
    assert.equal(watch.see({ ...renewed, uid: "v" }).isAbandoned, false);
  });

  it("takes nothing that others write on a lease for a renewal", () => {
    const { watch, clock } = watching(200 * minute);
    watch.see(lease);
    clock.at += 2 * minute;
    const annotated = { ...lease, resourceVersion: "2", annotations: { "a.test/note": "yes" } };
    assert.equal(watch.see(annotated).isAbandoned, true);
    assert.equal(watch.see({ ...annotated, holder: "another" }).isAbandoned, false);
  });

  it("needs no duration, and believes in none beyond an hour", () => {
    const { watch, clock } = watching(0);
    assert.equal(watch.see({ ...lease, durationMs: undefined }).remainingMs, minute);
    const endless = { ...lease, durationMs: 1e12 };
    clock.at += 60 * minute;
    assert.equal(watch.see(endless).isAbandoned, true);
  });
});

const reporter = { status: () => undefined, info: () => undefined, warn: () => undefined };
const calm = buildSnapshot();
const worker = "demo-worker-1";

/** Looks give these one after the other, the last one for ever. */
async function wait(looks: readonly ClusterSnapshot[], stopAt = Infinity): Promise<number[]> {
  const times: number[] = [];
  let now = 0;
  const clock = { now: () => now, sleep: (ms: number) => Promise.resolve(void (now += ms)) };
  await waitUntilQuiet(
    { clock, reporter },
    {
      observe: () => {
        times.push(now);
        return Promise.resolve(looks[Math.min(times.length, looks.length) - 1] ?? calm);
      },
      holder: "alice",
      deadlineMs: 600_000,
      interruption: () => (now >= stopAt ? new UpgradeError("RUN_STOPPED") : undefined),
    },
  );
  return times;
}

describe("waitUntilQuiet", () => {
  it("wants two looks a minute apart that agree", async () => {
    assert.deepEqual(await wait([calm]), [0, 60_000]);
  });

  it("begins anew with whatever moves meanwhile", async () => {
    const moves = [
      withNode(calm, worker, { bootId: "another" }),
      withNode(calm, worker, { stage: "upgrading" }),
      withNode(calm, worker, { stage: "booting" }),
      withNode(calm, worker, { kubeletVersion: "1.34.2" }),
      { ...calm, etcd: calm.etcd.slice(1) },
      {
        ...calm,
        unreadable: [{ name: "x", address: "10.0.0.9", role: undefined, reason: "no answer" }],
      },
    ];
    for (const moved of moves) {
      const times = await wait([calm, moved, calm]);
      assert.ok(times.length >= 4, JSON.stringify(times));
      assert.equal((times.at(-1) ?? 0) - (times.at(-2) ?? 0), 60_000);
    }
  });

  it("does not mind who leads, which changes by itself", async () => {
    const etcd = calm.etcd.map((view) => ({ ...view, leaderId: "f".repeat(16), raftTerm: 9 }));
    assert.equal((await wait([calm, { ...calm, etcd }])).length, 2);
  });

  it("gives up at its deadline, naming what moves, and when it is interrupted", async () => {
    const moving = withNode(calm, worker, { stage: "rebooting" });
    await assert.rejects(wait([moving]), {
      code: "LEASE_TAKEOVER_UNSAFE",
      message: /alice left the lease behind,[^]* demo-worker-1 is rebooting/,
    });
    await assert.rejects(wait([moving], 60_000), { code: "RUN_STOPPED" });
  });
});
