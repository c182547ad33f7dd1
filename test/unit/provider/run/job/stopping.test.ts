import assert from "node:assert/strict";
import type { MaintenanceWindow } from "../../../../../provider/model/request";
import {
  createStopping,
  isStop,
  throwIfStopped,
  stopError,
  withinWindows,
} from "../../../../../provider/run/job/stopping";
import { assertLike } from "../../../../support/assert-like";
import { sampleError } from "../../../../support/sample-error";

describe("createStopping", () => {
  it("has no reason until a stop is requested, and keeps the first request", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    assert.equal(stopping.reason(), undefined);
    assert.equal(stopping.signal.aborted, false);
    stopping.requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" });
    stopping.requestStop({ cause: "engine-gone", reason: "Pulumi is gone" });
    assert.deepEqual(stopping.reason(), { cause: "cancelled", reason: "Pulumi was interrupted" });
    assert.equal(stopping.signal.aborted, true);
  });

  it("prefers a lost Lease to an earlier request", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    stopping.requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" });
    const lost = { cause: "lease-lost", reason: "bob has it" } as const;
    stopping.requestStop(lost);
    stopping.requestStop({ cause: "stop-requested", reason: "carol asked" });
    assert.deepEqual(stopping.reason(), lost);
  });

  it("stops at the deadline without aborting the current change", () => {
    let now = 1_000;
    const stopping = createStopping({ clock: { now: () => now }, deadlineMs: 7_200_000 });
    now += 7_199_999;
    assert.equal(stopping.reason(), undefined);
    now += 1;
    const request = { cause: "deadline", reason: "the 2 h of timeouts.runSeconds have passed" };
    assert.deepEqual(stopping.reason(), request);
    assert.equal(stopping.signal.aborted, false);
  });

  it("aborts the current change on a request after the deadline", () => {
    const stopping = createStopping({ clock: { now: () => 10 }, deadlineMs: 0 });
    assert.equal(stopping.reason()?.cause, "deadline");
    stopping.requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" });
    assert.equal(stopping.reason()?.cause, "cancelled");
    assert.equal(stopping.signal.aborted, true);
  });
});

const minute = 60_000;
/** The clock begins on a Thursday, at midnight. */
const night: MaintenanceWindow = { days: ["thu"], start: 0, end: 60, timeZone: "UTC" };

describe("withinWindows", () => {
  let now: number;
  const clock = { now: () => now };
  beforeEach(() => {
    now = 0;
  });

  it("stops when the window closes, without aborting the current change", () => {
    const stopping = withinWindows(createStopping({ clock }), [night], { clock });
    now = 60 * minute - 1;
    assert.equal(stopping.reason(), undefined);
    now = 60 * minute;
    const reason = "… window … thu 00:00 (UTC)";
    assertLike(stopping.reason(), { cause: "window-closed", reason });
    assert.equal(stopping.signal.aborted, false);
  });

  it("uses wall-clock time, which advances while this machine is suspended", () => {
    const awake = { now: () => now, timeOfDay: () => now + 60 * minute };
    const stopping = withinWindows(createStopping({ clock }), [night], { clock: awake });
    assert.equal(stopping.reason()?.cause, "window-closed");
  });

  it("stops early if a change would not finish in time", () => {
    const setting = { clock, changeMs: 5 * minute };
    const stopping = withinWindows(createStopping({ clock }), [night], setting);
    now = 55 * minute - 1;
    assert.equal(stopping.reason(), undefined);
    now = 55 * minute;
    assert.match(stopping.reason()?.reason ?? "", /not finish before .*opens thu/);
  });

  it("stays stopped when the next window opens", () => {
    const stopping = withinWindows(createStopping({ clock }), [night], { clock });
    now = 60 * minute;
    const request = stopping.reason();
    now = 7 * 24 * 60 * minute;
    assert.deepEqual(stopping.reason(), request);
  });

  it("prefers a lost Lease to a closed window", () => {
    const stopping = withinWindows(createStopping({ clock }), [night], { clock });
    now = 60 * minute;
    assert.equal(stopping.reason()?.cause, "window-closed");
    stopping.requestStop({ cause: "lease-lost", reason: "bob has it" });
    assert.equal(stopping.reason()?.cause, "lease-lost");
    assert.equal(stopping.signal.aborted, true);
  });

  it("never stops without windows", () => {
    assert.equal(withinWindows(createStopping({ clock }), [], { clock }).reason(), undefined);
  });
});

describe("throwIfStopped", () => {
  it("throws after a stop request, with the reason and the position", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    throwIfStopped({ stopping }, "before worker-2 went down");
    assert.equal(stopError({ stopping }, "before worker-2 went down"), undefined);
    stopping.requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" });
    assert.throws(() => {
      throwIfStopped({ stopping }, "before worker-2 went down");
    }, /Pulumi was interrupted[^]*before worker-2 went down[^]*pulumi up[^]*Code: RUN_STOPPED$/);
  });

  it("names the setting to raise after the deadline", () => {
    const stopping = createStopping({ clock: { now: () => 0 }, deadlineMs: 0 });
    const error = stopError({ stopping }, "before worker-2 went down");
    assert.match(error?.message ?? "", /Do next: .*timeouts\.runSeconds/);
  });
});

describe("isStop", () => {
  it("distinguishes a stop from other errors", () => {
    assert.ok(isStop(sampleError("RUN_STOPPED")));
    assert.ok(!isStop(sampleError("NODE_BUSY")));
    assert.ok(!isStop(new Error("RUN_STOPPED")));
    assert.ok(!isStop(undefined));
  });
});
