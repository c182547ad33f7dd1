import assert from "node:assert/strict";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { PortError } from "../../../../provider/ports";
import { inTurn, releaseLease } from "../../../../provider/lease/hold-lease";
import {
  hasHolderEnded,
  inFlightOn,
  recordMark,
  withStopRequest,
} from "../../../../provider/lease/lease";
import { type CutLeases, cutLeases, leaseStage, type LeaseStage } from "./lease-stage";

const minute = 60_000;
const lease = "the lease kube-system/pulumi-talos-upgrade";

let stage: LeaseStage;
let leases: CutLeases;
beforeEach(() => {
  stage = leaseStage();
  leases = cutLeases(stage.ports.leases);
});

describe("holdLease", () => {
  const recordOn = async () => (await stage.read())?.annotations[recordMark];

  it("renews every third of the duration, with what is in flight", async () => {
    const { claimed, holding } = await stage.holder("1");
    holding.inFlight.add("demo-worker-1");
    await stage.pass(10 * minute);
    const found = await stage.read();
    assert.ok((found?.renewedAt ?? 0) - (claimed.renewedAt ?? 0) >= 9 * minute);
    assert.equal(found?.acquiredAt, claimed.acquiredAt);
    assert.deepEqual(Object.values(found?.annotations ?? {}), ["demo-worker-1"]);
    const renewals = stage.sim.log.filter(({ action }) => action === "kubernetes-update");
    assert.equal(renewals.length, 14);
  });

  it("gives the lease back, writes no more and waits for no further renewal", async () => {
    const pauses: number[] = [];
    const { holding, heard } = await stage.holder("1", { pauses });
    await stage.pass(5 * minute);
    await stage.settle(holding.release());
    const [left, before] = [await stage.read(), pauses.length];
    assert.equal(left?.holder, "");
    assert.ok(before >= 7);
    await stage.pass(10 * minute);
    assert.deepEqual(await stage.read(), left);
    assert.equal(pauses.length, before);
    assert.deepEqual(heard, []);
    await assert.rejects(stage.settle(holding.prove(0)), { code: "LEASE_LOST" });
  });

  it("has what later runs must know on the lease before the next change, however fresh that is", async () => {
    const { holding } = await stage.holder("1", { leases });
    holding.keep("one");
    assert.equal(await recordOn(), undefined);
    await stage.settle(holding.prove(5_000));
    assert.equal(await recordOn(), "one");
    holding.keep("two");
    leases.isCut = true;
    await assert.rejects(stage.settle(holding.prove(5_000)), { kind: "unreachable" });
    leases.isCut = false;
    await stage.pass(minute);
    assert.equal(await recordOn(), "two");
  });

  it("is patient with a server that is busy for a moment, as long as the lease is ours", async () => {
    const { holding } = await stage.holder("1", { leases });
    holding.keep("one");
    leases.isCut = true;
    const proof = holding.prove(5_000);
    await stage.pass(5_000);
    assert.equal(await recordOn(), undefined);
    leases.isCut = false;
    await stage.settle(proof);
    assert.equal(await recordOn(), "one");
  });

  it("leaves that to the next run, which has it until it keeps its own", async () => {
    const { holding } = await stage.holder("1");
    holding.keep("left");
    await stage.settle(holding.release());
    const next = await stage.holder("2");
    await stage.settle(next.holding.prove(0));
    assert.equal(await recordOn(), "left");
    next.holding.keep("");
    await stage.settle(next.holding.release());
    assert.equal(await recordOn(), undefined);
  });

  it("proves a fresh lease without a call, any other by a renewal", async () => {
    const { holding } = await stage.holder("1", { leases });
    const { calls } = leases;
    await stage.settle(holding.prove(5_000));
    assert.equal(leases.calls, calls);
    await stage.settle(holding.prove(0));
    assert.equal(leases.calls, calls + 1);
  });

  for (const [title, change, reason] of [
    ["deleted", undefined, "was deleted"],
    ["given up", { holder: "" }, "was released by someone else"],
    ["taken", { holder: "thief" }, 'was taken by "thief"'],
  ] as const) {
    it(`tells once that the lease was ${title}, and never holds it again`, async () => {
      const { claimed, holding, heard } = await stage.holder("1");
      if (change === undefined) stage.remove();
      else await stage.write(change);
      await stage.pass(minute);
      assert.deepEqual(heard, [`${lease} ${reason}`]);
      if (change !== undefined) await stage.write({ holder: claimed.holder });
      const left = await stage.read();
      await assert.rejects(stage.settle(holding.prove(0)), { code: "LEASE_LOST" });
      await stage.settle(holding.release());
      assert.deepEqual(await stage.read(), left);
      assert.equal(heard.length, 1);
    });
  }

  it("is not told of a thief who came while it was given back", async () => {
    const ending = { release: () => Promise.resolve() };
    const { replace } = stage.ports.leases;
    const thief: typeof replace = async (given) => {
      await replace({ ...given, holder: "thief" });
      void ending.release();
      throw new PortError({ kind: "conflict", message: "the lease was changed" });
    };
    const stolen = { ...stage.ports.leases, replace: thief };
    const { holding, heard } = await stage.holder("1", { leases: stolen });
    ending.release = () => holding.release();
    await assert.rejects(stage.settle(holding.prove(0)), { code: "LEASE_LOST" });
    await stage.pass(10 * minute);
    assert.deepEqual(heard, []);
    assert.equal((await stage.read())?.holder, "thief");
  });

  for (const refusal of [
    new PortError({ kind: "unreachable", message: "the API server is away" }),
    new UpgradeError("KUBECONFIG_UNREADABLE", { values: { reason: "there is no file" } }),
  ]) {
    it(`holds it for its duration, and afterwards only when it can prove it, where ${refusal.message.split("\n")[0]}`, async () => {
      const { holding, heard } = await stage.holder("1", { leases });
      leases.refusal = refusal;
      await stage.pass(minute);
      await stage.settle(holding.prove(0));
      await stage.pass(2 * minute);
      await assert.rejects(stage.settle(holding.prove(0)), refusal);
      leases.refusal = undefined;
      await stage.settle(holding.prove(0));
      await stage.settle(holding.release());
      assert.equal((await stage.read())?.holder, "");
      assert.deepEqual(heard, []);
    });
  }

  it("has lost it when the kubeconfig that was read again leads to another cluster", async () => {
    const { holding, heard } = await stage.holder("1", { leases });
    const values = { difference: "kube-system has another UID" };
    leases.refusal = new UpgradeError("CLUSTER_MISMATCH", { values });
    const lost = { code: "LEASE_LOST", message: /another UID/ };
    await assert.rejects(stage.settle(holding.prove(0)), lost);
    assert.equal(heard.length, 1);
  });

  it("has lost it when another run took it over while the API server was away", async () => {
    const { holding } = await stage.holder("1", { leases });
    leases.isCut = true;
    await stage.settle(stage.upgrader("2").claim({ waitMs: 10 * minute }));
    leases.isCut = false;
    const lost = { code: "LEASE_LOST", message: /taken by alice@laptop/ };
    await assert.rejects(stage.settle(holding.prove(0)), lost);
  });

  it("goes on after a renewal whose answer was lost", async () => {
    const { claimed, holding, heard } = await stage.holder("1");
    await stage.write({ renewedAt: (claimed.renewedAt ?? 0) + 1_000 });
    await stage.settle(holding.prove(0));
    assert.deepEqual(heard, []);
  });

  it("hears a stop request once, and stays the holder", async () => {
    const { claimed, holding, heard } = await stage.holder("1");
    const request = { by: "bob@desk", at: 5 };
    await stage.write(withStopRequest(claimed, request));
    await stage.pass(5 * minute);
    assert.deepEqual(heard, [request]);
    await stage.settle(holding.prove(0));
    await stage.settle(holding.release());
    assert.equal((await stage.read())?.holder, "");
  });

  for (const [kind, times] of [
    ["conflict", 3],
    ["unreachable", 1],
  ] as const) {
    it(`tries each write ${times} times after ${kind}`, async () => {
      const { holding, heard } = await stage.holder("1", { leases });
      let asked = 0;
      leases.replace = () => {
        asked += 1;
        return Promise.reject(new PortError({ kind, message: "not now" }));
      };
      await stage.settle(holding.prove(0));
      assert.equal(asked, times);
      const told = await stage.settle(holding.leave("SIGTERM"));
      assert.match(told ?? "", /expires 2 min after its last renewal \(not now\)\.$/);
      assert.equal(asked, 2 * times);
      assert.deepEqual(heard, []);
    });
  }
});

describe("a lease that is held by a process that is being ended", () => {
  const open = async () => {
    const holder = await stage.holder("1");
    holder.holding.inFlight.add("demo-worker-1");
    holder.holding.keep("{}");
    return holder;
  };

  it("is given back where nothing goes on, also where others noted on it meanwhile", async () => {
    const { holding } = await open();
    const annotations = { "a.test/x": "y" };
    await stage.write({ annotations });
    const told = await stage.settle(holding.leave("SIGTERM"));
    assert.equal(told, `In flight: demo-worker-1. T${lease.slice(1)} is released.`);
    const left = await stage.read();
    assert.equal(left?.holder, "");
    assert.deepEqual(left.annotations, { ...annotations, [recordMark]: "{}" });
  });

  it("stays with a note where something goes on", async () => {
    const { holding } = await open();
    holding.unsettled.add("the boot of w");
    const told = await stage.settle(holding.leave("SIGTERM"));
    assert.match(told ?? "", /^In flight: demo-worker-1, the boot of w\. The lease \S+ stays for/);
    const found = await stage.read();
    assert.ok(found !== undefined && hasHolderEnded(found));
    assert.equal(inFlightOn(found), "demo-worker-1, the boot of w");
    assert.equal(found.annotations[recordMark], "{}");
  });

  it("proves no change any more, and is written no more", async () => {
    const { holding, heard } = await open();
    await stage.settle(holding.leave("SIGTERM"));
    const lost = { code: "LEASE_LOST", message: /SIGTERM/ };
    await assert.rejects(stage.settle(holding.prove(5_000)), lost);
    const next = await stage.settle(stage.upgrader("2").claim());
    await stage.pass(10 * minute);
    await stage.settle(holding.release());
    assert.equal(await stage.settle(holding.leave("SIGTERM")), undefined);
    assert.equal((await stage.read())?.holder, next.holder);
    assert.deepEqual(heard, []);
  });

  for (const unsettled of [[], ["the boot of w"]]) {
    it(`stays as it is where another run has it, with ${unsettled.length} things going on`, async () => {
      const { holding } = await open();
      for (const each of unsettled) holding.unsettled.add(each);
      const thief = await stage.write({ holder: "thief" });
      await stage.settle(holding.leave("SIGTERM"));
      assert.deepEqual(await stage.read(), thief);
    });
  }
});

describe("inTurn", () => {
  it("begins nothing before what came first is over, failed or not", async () => {
    const next = inTurn();
    const told: string[] = [];
    let endFirst = (): void => undefined;
    const first = next(() => new Promise<void>((resolve) => (endFirst = resolve)));
    const second = next(() => {
      told.push("second");
      return Promise.reject(new Error("it failed"));
    });
    const third = next(() => Promise.resolve("third"));
    await Promise.resolve();
    assert.deepEqual(told, []);
    endFirst();
    await first;
    await assert.rejects(second, /it failed/);
    assert.equal(await third, "third");
  });
});

describe("releaseLease", () => {
  const claim = () => stage.settle(stage.upgrader("1").claim());

  it("takes us off the lease, also one that was renewed or noted on meanwhile", async () => {
    const claimed = await claim();
    const annotations = { "a.test/x": "y" };
    await stage.write({ annotations });
    await stage.settle(releaseLease(stage.ports, claimed, { [recordMark]: "{}" }));
    const left = await stage.read();
    assert.deepEqual([left?.holder, left?.renewedAt], ["", undefined]);
    assert.deepEqual(left?.annotations, { ...annotations, [recordMark]: "{}" });
  });

  it("leaves another holder's lease alone, and does not wait where there is none", async () => {
    const claimed = await claim();
    stage.remove();
    const before = stage.clock.now();
    await stage.settle(releaseLease(stage.ports, claimed));
    assert.ok(stage.clock.now() - before < 1_000);
    assert.deepEqual(stage.ports.reporter.lines, []);
    await stage.settle(stage.upgrader("2").claim());
    await stage.settle(releaseLease(stage.ports, claimed));
    assert.match((await stage.read())?.holder ?? "", /run 2$/);
  });

  it("asks six times, the first at once, and tells the last reason", async () => {
    const claimed = await claim();
    leases.refusal = new PortError({ kind: "unreachable", message: "not now" });
    const [before, { calls }] = [stage.clock.now(), leases];
    await stage.settle(releaseLease({ ...stage.ports, leases }, claimed));
    const tookMs = stage.clock.now() - before;
    assert.ok(tookMs >= 10_000 && tookMs < 12_000, String(tookMs));
    assert.equal(leases.calls - calls, 6);
    const told = stage.ports.reporter.lines.map(({ text }) => text).join("\n");
    assert.match(told, /could not be released \(not now\); it expires 2 min after/);
  });
});
