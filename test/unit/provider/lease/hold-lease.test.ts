import assert from "node:assert/strict";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { PortError } from "../../../../provider/ports";
import { releaseLease } from "../../../../provider/lease/hold-lease";
import { hasHolderEnded, inFlightOn, withStopRequest } from "../../../../provider/lease/lease";
import { type CutLeases, cutLeases, leaseFixture, type LeaseFixture } from "./lease-fixture";
import { recordAnnotation } from "../../../../provider/ports/leases";
import { createQueue } from "../../../../provider/ports/waiting";

const minute = 60_000;
const lease = "the Lease kube-system/pulumi-talos-upgrade";

let fixture: LeaseFixture;
let leases: CutLeases;
function useFixture(): void {
  beforeEach(() => {
    fixture = leaseFixture();
    leases = cutLeases(fixture.ports.leases);
  });
}

describe("holdLease", () => {
  useFixture();

  const recordOn = async () => (await fixture.read())?.annotations[recordAnnotation];

  it("renews every third of the duration, with what is in flight", async () => {
    const { claimed, heldLease } = await fixture.holder("1");
    heldLease.operations.add("demo-worker-1");
    await fixture.pass(10 * minute);
    const found = await fixture.read();
    assert.ok((found?.renewedAt ?? 0) - (claimed.renewedAt ?? 0) >= 9 * minute);
    assert.equal(found?.acquiredAt, claimed.acquiredAt);
    assert.deepEqual(Object.values(found?.annotations ?? {}), ["demo-worker-1"]);
    const renewals = fixture.sim.log.filter(({ action }) => action === "kubernetes-update");
    assert.equal(renewals.length, 14);
  });

  it("stops renewing and writing after the release", async () => {
    const pauses: number[] = [];
    const { heldLease, events } = await fixture.holder("1", { pauses });
    await fixture.pass(5 * minute);
    await fixture.settle(heldLease.release());
    const [left, before] = [await fixture.read(), pauses.length];
    assert.equal(left?.holder, "");
    assert.ok(before >= 7);
    await fixture.pass(10 * minute);
    assert.deepEqual(await fixture.read(), left);
    assert.equal(pauses.length, before);
    assert.deepEqual(events, []);
    await assert.rejects(fixture.settle(heldLease.verify(0)), { code: "LEASE_LOST" });
  });

  for (const action of ["renewal", "release", "exit"] as const)
    it(`keeps a record of an unknown version that appears before its ${action}`, async () => {
      const { claimed, heldLease } = await fixture.holder("1");
      const annotations = { [recordAnnotation]: '{"version":3}' };
      await fixture.settle(fixture.ports.leases.replace({ ...claimed, annotations }));
      heldLease.setRecord("own");
      if (action === "renewal")
        await assert.rejects(fixture.settle(heldLease.verify(0)), { code: "LEASE_LOST" });
      if (action === "exit") await fixture.settle(heldLease.leave("SIGTERM"));
      await fixture.settle(heldLease.release());
      assert.equal(await recordOn(), '{"version":3}');
    });

  it("writes a new record before the next mutation, even if the Lease is fresh", async () => {
    const { heldLease } = await fixture.holder("1", { leases });
    heldLease.setRecord("one");
    assert.equal(await recordOn(), undefined);
    await fixture.settle(heldLease.verify(5_000));
    assert.equal(await recordOn(), "one");
    heldLease.setRecord("two");
    leases.isCut = true;
    await assert.rejects(fixture.settle(heldLease.verify(5_000)), { kind: "unreachable" });
    leases.isCut = false;
    await fixture.pass(minute);
    assert.equal(await recordOn(), "two");
  });

  it("retries writing the record while the Lease has not expired", async () => {
    const { heldLease } = await fixture.holder("1", { leases });
    heldLease.setRecord("one");
    leases.isCut = true;
    const verification = heldLease.verify(5_000);
    await fixture.pass(5_000);
    assert.equal(await recordOn(), undefined);
    leases.isCut = false;
    await fixture.settle(verification);
    assert.equal(await recordOn(), "one");
  });

  it("leaves the record for the next run, until that run sets its own", async () => {
    const { heldLease } = await fixture.holder("1");
    heldLease.setRecord("left");
    await fixture.settle(heldLease.release());
    const next = await fixture.holder("2");
    await fixture.settle(next.heldLease.verify(0));
    assert.equal(await recordOn(), "left");
    next.heldLease.setRecord("");
    await fixture.settle(next.heldLease.release());
    assert.equal(await recordOn(), undefined);
  });

  it("verifies a fresh lease without a request, and any other by renewing it", async () => {
    const { heldLease } = await fixture.holder("1", { leases });
    const { calls } = leases;
    await fixture.settle(heldLease.verify(5_000));
    assert.equal(leases.calls, calls);
    await fixture.settle(heldLease.verify(0));
    assert.equal(leases.calls, calls + 1);
  });

  for (const [title, change, reason] of [
    ["deleted", undefined, "was deleted"],
    ["released", { holder: "" }, "was released by someone else"],
    ["taken", { holder: "thief" }, 'was taken by "thief"'],
  ] as const) {
    it(`reports once that the Lease was ${title}, and never holds it again`, async () => {
      const { claimed, heldLease, events } = await fixture.holder("1");
      if (change === undefined) fixture.remove();
      else await fixture.write(change);
      await fixture.pass(minute);
      assert.deepEqual(events, [`${lease} ${reason}`]);
      if (change !== undefined) await fixture.write({ holder: claimed.holder });
      const left = await fixture.read();
      await assert.rejects(fixture.settle(heldLease.verify(0)), { code: "LEASE_LOST" });
      await fixture.settle(heldLease.release());
      assert.deepEqual(await fixture.read(), left);
      assert.equal(events.length, 1);
    });
  }

  it("does not report a takeover that happens during the release", async () => {
    const ending = { release: () => Promise.resolve() };
    const { replace } = fixture.ports.leases;
    const thief: typeof replace = async (given) => {
      await replace({ ...given, holder: "thief" });
      void ending.release();
      throw new PortError({ kind: "conflict", message: "the Lease was changed" });
    };
    const stolen = { ...fixture.ports.leases, replace: thief };
    const { heldLease, events } = await fixture.holder("1", { leases: stolen });
    ending.release = () => heldLease.release();
    await assert.rejects(fixture.settle(heldLease.verify(0)), { code: "LEASE_LOST" });
    await fixture.pass(10 * minute);
    assert.deepEqual(events, []);
    assert.equal((await fixture.read())?.holder, "thief");
  });

  for (const refusal of [
    new PortError({ kind: "unreachable", message: "the API server is down" }),
    new UpgradeError("KUBECONFIG_UNREADABLE", { values: { reason: "there is no file" } }),
  ]) {
    it(`holds the Lease for its duration, then only after a renewal: ${refusal.message.split("\n")[0]}`, async () => {
      const { heldLease, events } = await fixture.holder("1", { leases });
      leases.refusal = refusal;
      await fixture.pass(minute);
      await fixture.settle(heldLease.verify(0));
      await fixture.pass(2 * minute);
      await assert.rejects(fixture.settle(heldLease.verify(0)), refusal);
      leases.refusal = undefined;
      await fixture.settle(heldLease.verify(0));
      await fixture.settle(heldLease.release());
      assert.equal((await fixture.read())?.holder, "");
      assert.deepEqual(events, []);
    });
  }

  it("loses the Lease if the reloaded kubeconfig is for another cluster", async () => {
    const { heldLease, events } = await fixture.holder("1", { leases });
    const values = { difference: "kube-system has another UID" };
    leases.refusal = new UpgradeError("CLUSTER_MISMATCH", { values });
    const lost = { code: "LEASE_LOST", message: /another UID/ };
    await assert.rejects(fixture.settle(heldLease.verify(0)), lost);
    assert.equal(events.length, 1);
  });

  it("loses the Lease if another run took it over during an API outage", async () => {
    const { heldLease } = await fixture.holder("1", { leases });
    leases.isCut = true;
    await fixture.settle(fixture.upgrader("2").claim({ waitMs: 10 * minute }));
    leases.isCut = false;
    const lost = { code: "LEASE_LOST", message: /taken by alice@laptop/ };
    await assert.rejects(fixture.settle(heldLease.verify(0)), lost);
  });

  it("continues after a renewal whose response was lost", async () => {
    const { claimed, heldLease, events } = await fixture.holder("1");
    await fixture.write({ renewedAt: (claimed.renewedAt ?? 0) + 1_000 });
    await fixture.settle(heldLease.verify(0));
    assert.deepEqual(events, []);
  });

  it("reports a stop request once, and keeps the Lease", async () => {
    const { claimed, heldLease, events } = await fixture.holder("1");
    const request = { by: "bob@desk", at: 5 };
    await fixture.write(withStopRequest(claimed, request));
    await fixture.pass(5 * minute);
    assert.deepEqual(events, [request]);
    await fixture.settle(heldLease.verify(0));
    await fixture.settle(heldLease.release());
    assert.equal((await fixture.read())?.holder, "");
  });

  for (const [kind, times] of [
    ["conflict", 3],
    ["unreachable", 1],
  ] as const) {
    it(`tries each write ${times} times after ${kind}`, async () => {
      const { heldLease, events } = await fixture.holder("1", { leases });
      let writes = 0;
      leases.replace = () => {
        writes += 1;
        return Promise.reject(new PortError({ kind, message: "not now" }));
      };
      await fixture.settle(heldLease.verify(0));
      assert.equal(writes, times);
      const message = await fixture.settle(heldLease.leave("SIGTERM"));
      assert.match(message ?? "", /expires 2 min after its last renewal \(not now\)\.$/);
      assert.equal(writes, 2 * times);
      assert.deepEqual(events, []);
    });
  }
});

describe("the Lease of a terminating process", () => {
  useFixture();

  const open = async () => {
    const holder = await fixture.holder("1");
    holder.heldLease.operations.add("demo-worker-1");
    holder.heldLease.setRecord("{}");
    return holder;
  };

  it("is released if nothing is in progress, keeping other annotations", async () => {
    const { heldLease } = await open();
    const annotations = { "a.test/x": "y" };
    await fixture.write({ annotations });
    const message = await fixture.settle(heldLease.leave("SIGTERM"));
    assert.equal(message, `In flight: demo-worker-1. T${lease.slice(1)} is released.`);
    const left = await fixture.read();
    assert.equal(left?.holder, "");
    assert.deepEqual(left.annotations, { ...annotations, [recordAnnotation]: "{}" });
  });

  it("is annotated as exited if an operation is still in progress", async () => {
    const { heldLease } = await open();
    heldLease.unconfirmed.add("the boot of w");
    const message = await fixture.settle(heldLease.leave("SIGTERM"));
    assert.match(message ?? "", /^In flight: demo-worker-1, the boot of w\. The Lease \S+ is kept/);
    const found = await fixture.read();
    assert.ok(found !== undefined && hasHolderEnded(found));
    assert.equal(inFlightOn(found), "demo-worker-1, the boot of w");
    assert.equal(found.annotations[recordAnnotation], "{}");
  });

  it("allows no further mutations or writes", async () => {
    const { heldLease, events } = await open();
    await fixture.settle(heldLease.leave("SIGTERM"));
    const lost = { code: "LEASE_LOST", message: /SIGTERM/ };
    await assert.rejects(fixture.settle(heldLease.verify(5_000)), lost);
    const next = await fixture.settle(fixture.upgrader("2").claim());
    await fixture.pass(10 * minute);
    await fixture.settle(heldLease.release());
    assert.equal(await fixture.settle(heldLease.leave("SIGTERM")), undefined);
    assert.equal((await fixture.read())?.holder, next.holder);
    assert.deepEqual(events, []);
  });

  for (const unconfirmed of [[], ["the boot of w"]]) {
    it(`is left alone if another run holds it, with ${unconfirmed.length} operations in progress`, async () => {
      const { heldLease } = await open();
      for (const each of unconfirmed) heldLease.unconfirmed.add(each);
      const thief = await fixture.write({ holder: "thief" });
      await fixture.settle(heldLease.leave("SIGTERM"));
      assert.deepEqual(await fixture.read(), thief);
    });
  }
});

describe("createQueue", () => {
  useFixture();

  it("starts each task after the previous one has settled", async () => {
    const next = createQueue();
    const started: string[] = [];
    let endFirst = (): void => undefined;
    const first = next(() => new Promise<void>((resolve) => (endFirst = resolve)));
    const second = next(() => {
      started.push("second");
      return Promise.reject(new Error("it failed"));
    });
    const third = next(() => Promise.resolve("third"));
    await Promise.resolve();
    assert.deepEqual(started, []);
    endFirst();
    await first;
    await assert.rejects(second, /it failed/);
    assert.equal(await third, "third");
  });
});

describe("releaseLease", () => {
  useFixture();

  const claim = () => fixture.settle(fixture.upgrader("1").claim());

  it("removes the holder, even after a concurrent write", async () => {
    const claimed = await claim();
    const annotations = { "a.test/x": "y" };
    await fixture.write({ annotations });
    await fixture.settle(releaseLease(fixture.ports, claimed, { [recordAnnotation]: "{}" }));
    const left = await fixture.read();
    assert.deepEqual([left?.holder, left?.renewedAt], ["", undefined]);
    assert.deepEqual(left?.annotations, { ...annotations, [recordAnnotation]: "{}" });
  });

  it("leaves another holder's Lease alone, and returns immediately if it was deleted", async () => {
    const claimed = await claim();
    fixture.remove();
    const before = fixture.clock.now();
    await fixture.settle(releaseLease(fixture.ports, claimed));
    assert.ok(fixture.clock.now() - before < 1_000);
    assert.deepEqual(fixture.ports.reporter.lines, []);
    await fixture.settle(fixture.upgrader("2").claim());
    await fixture.settle(releaseLease(fixture.ports, claimed));
    assert.match((await fixture.read())?.holder ?? "", /run 2$/);
  });

  it("tries six times, starting immediately, and reports the last error", async () => {
    const claimed = await claim();
    leases.refusal = new PortError({ kind: "unreachable", message: "not now" });
    const [before, { calls }] = [fixture.clock.now(), leases];
    await fixture.settle(releaseLease({ ...fixture.ports, leases }, claimed));
    const tookMs = fixture.clock.now() - before;
    assert.ok(tookMs >= 10_000 && tookMs < 12_000, String(tookMs));
    assert.equal(leases.calls - calls, 6);
    const output = fixture.ports.reporter.lines.map(({ text }) => text).join("\n");
    assert.match(output, /could not be released \(not now\); it expires 2 min after/);
  });
});
