import assert from "node:assert/strict";
import { breakLease, type LeaseAccess, requestStop } from "../../../cli/lease";
import { pauseUpgrades, resumeUpgrades } from "../../../cli/pause";
import { stopRequestedOn, withPause, withStopRequest } from "../../../provider/lease/lease";
import { readPause } from "../../../provider/state/pause";
import { heldLease, holder } from "./lease/held-lease";
import { recordAnnotation } from "../../../provider/ports/leases";

const bob = { by: "bob@desk", reason: "incident" };

/** The holder, who paused and why, and who requested a stop. */
async function stateOf({ leases, request }: LeaseAccess) {
  const lease = (await leases.read(request)) ?? assert.fail();
  const pause = readPause(lease);
  return [lease.holder, pause && `${pause.by}: ${pause.reason}`, stopRequestedOn(lease)?.by];
}

describe("pause and resume", () => {
  for (const [title, lease, held] of [
    ["without a Lease", undefined, ""],
    ["with a free Lease", { holder: "" }, ""],
    ["during a run", {}, holder],
  ] as const)
    it(`set and remove the pause ${title}`, async () => {
      const access = await heldLease(lease);
      assert.equal((await pauseUpgrades(access, bob)).exitCode, 0);
      assert.deepEqual(await stateOf(access), [held, "bob@desk: incident", undefined]);
      assert.equal((await resumeUpgrades(access)).exitCode, 0);
      assert.deepEqual(await stateOf(access), [held, undefined, undefined]);
    });

  it("keep the run record, and the request of the command stop", async () => {
    const access = await heldLease({ annotations: { [recordAnnotation]: "kept" } });
    await requestStop({ ...access, clock: { now: () => 590_000 } }, bob.by);
    const before = (await access.leases.read(access.request))?.annotations;
    await pauseUpgrades(access, bob);
    await resumeUpgrades(access);
    assert.deepEqual((await access.leases.read(access.request))?.annotations, before);
  });

  it("withdraw the stop request that 0.10.0 stored with a pause", async () => {
    const access = await heldLease({});
    const lease = (await access.leases.read(access.request)) ?? assert.fail();
    const paused = withPause(lease, { ...bob, time: new Date(590_000).toISOString() });
    await access.leases.replace(withStopRequest(paused, { by: bob.by, at: 590_000 }));
    await resumeUpgrades(access);
    assert.deepEqual(await stateOf(access), [holder, undefined, undefined]);
  });

  it("replace a pause only for a new reason", async () => {
    const access = await heldLease({});
    await pauseUpgrades(access, bob);
    await pauseUpgrades(access, { by: "eve@home", reason: "" });
    assert.deepEqual(await stateOf(access), [holder, "bob@desk: incident", undefined]);
    await pauseUpgrades(access, { by: "eve@home", reason: "change\nfreeze" });
    assert.deepEqual(await stateOf(access), [holder, "eve@home: change freeze", undefined]);
  });

  for (const [renewedAt, isNamed] of [
    [570_000, true],
    [0, false],
  ] as const)
    it(`${isNamed ? "name a running" : "do not name an expired"} holder on resume`, async () => {
      const access = await heldLease({ renewedAt });
      await pauseUpgrades(access, bob);
      assert.equal(JSON.stringify(await resumeUpgrades(access)).includes("alice@laptop"), isNamed);
    });

  it("write nothing to resume a cluster that is not paused", async () => {
    for (const lease of [undefined, {}]) {
      const access = await heldLease(lease);
      assert.equal((await resumeUpgrades(access)).exitCode, 0);
      assert.deepEqual(access.leases.writes, []);
    }
  });

  it("stop a run that creates the Lease at the same moment", async () => {
    const access = await heldLease({});
    const { leases } = access;
    let reads = 0;
    const read: typeof leases.read = (key) =>
      (reads += 1) === 1 ? Promise.resolve(undefined) : leases.read(key);
    await pauseUpgrades({ ...access, leases: { ...leases, read } }, bob);
    assert.deepEqual(await stateOf(access), [holder, "bob@desk: incident", undefined]);
  });

  it("leave the pause in place after unlock", async () => {
    const access = await heldLease({});
    await pauseUpgrades(access, bob);
    await breakLease(access, () => Promise.resolve(true));
    assert.deepEqual(await stateOf(access), ["", "bob@desk: incident", undefined]);
  });
});
