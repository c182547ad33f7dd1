import assert from "node:assert/strict";
import type { MaintenanceWindow } from "../../../../provider/model/request";
import {
  createStopping,
  isStop,
  throwIfStopped,
  stopError,
  withinWindows,
} from "../../../../provider/run/stopping";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";

describe("createStopping", () => {
  it("lets a run go on until it is asked, and keeps the first request", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    assert.equal(stopping.reason(), undefined);
    assert.equal(stopping.signal.aborted, false);
    stopping.ask({ cause: "cancelled", reason: "Pulumi was interrupted" });
    stopping.ask({ cause: "engine-gone", reason: "Pulumi is gone" });
    assert.deepEqual(stopping.reason(), { cause: "cancelled", reason: "Pulumi was interrupted" });
    assert.equal(stopping.signal.aborted, true);
  });

  it("tells of a lease that is lost also after another request", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    stopping.ask({ cause: "cancelled", reason: "Pulumi was interrupted" });
    const lost = { cause: "lease-lost", reason: "bob has it" } as const;
    stopping.ask(lost);
    stopping.ask({ cause: "stop-requested", reason: "carol asked" });
    assert.deepEqual(stopping.reason(), lost);
  });

  it("requests by itself when its time is over, and leaves what is under way its own time", () => {
    let now = 1_000;
    const stopping = createStopping({ clock: { now: () => now }, deadlineMs: 7_200_000 });
    now += 7_199_999;
    assert.equal(stopping.reason(), undefined);
    now += 1;
    const request = { cause: "deadline", reason: "the 2 h of timeouts.runSeconds have passed" };
    assert.deepEqual(stopping.reason(), request);
    assert.equal(stopping.signal.aborted, false);
  });

  it("interrupts what is under way when somebody asks after its time", () => {
    const stopping = createStopping({ clock: { now: () => 10 }, deadlineMs: 0 });
    assert.equal(stopping.reason()?.cause, "deadline");
    stopping.ask({ cause: "cancelled", reason: "Pulumi was interrupted" });
    assert.equal(stopping.reason()?.cause, "deadline");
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

  it("asks for the end once the window closes, and leaves what is under way its time", () => {
    const stopping = withinWindows(createStopping({ clock }), [night], { clock });
    now = 60 * minute - 1;
    assert.equal(stopping.reason(), undefined);
    now = 60 * minute;
    const reason = "no maintenance window is open until thu 00:00 (UTC)";
    assert.deepEqual(stopping.reason(), { cause: "window-closed", reason });
    assert.equal(stopping.signal.aborted, false);
  });

  it("goes by the time of day, which goes on while this machine is suspended", () => {
    const awake = { now: () => now, timeOfDay: () => now + 60 * minute };
    const stopping = withinWindows(createStopping({ clock }), [night], { clock: awake });
    assert.equal(stopping.reason()?.cause, "window-closed");
  });

  it("asks for the end before that, where a change would not be done in time", () => {
    const setting = { clock, changeMs: 5 * minute };
    const stopping = withinWindows(createStopping({ clock }), [night], setting);
    now = 55 * minute - 1;
    assert.equal(stopping.reason(), undefined);
    now = 55 * minute;
    assert.match(
      stopping.reason()?.reason ?? "",
      /would not be done before .* closes; the next opens thu/,
    );
  });

  it("takes no request back when the next one opens", () => {
    const stopping = withinWindows(createStopping({ clock }), [night], { clock });
    now = 60 * minute;
    const request = stopping.reason();
    now = 7 * 24 * 60 * minute;
    assert.deepEqual(stopping.reason(), request);
  });

  it("tells of a lease that is lost also after its end", () => {
    const stopping = withinWindows(createStopping({ clock }), [night], { clock });
    now = 60 * minute;
    assert.equal(stopping.reason()?.cause, "window-closed");
    stopping.ask({ cause: "lease-lost", reason: "bob has it" });
    assert.equal(stopping.reason()?.cause, "lease-lost");
    assert.equal(stopping.signal.aborted, true);
  });

  it("asks for nothing without windows", () => {
    assert.equal(withinWindows(createStopping({ clock }), [], { clock }).reason(), undefined);
  });
});

describe("requireGoingOn", () => {
  it("throws from the moment on in which the run is asked to stop, and says why and where", () => {
    const stopping = createStopping({ clock: { now: () => 0 } });
    throwIfStopped({ stopping }, "before worker-2 went down");
    assert.equal(stopError({ stopping }, "before worker-2 went down"), undefined);
    stopping.ask({ cause: "cancelled", reason: "Pulumi was interrupted" });
    assert.throws(() => {
      throwIfStopped({ stopping }, "before worker-2 went down");
    }, /Why: Pulumi was interrupted\. The run stopped before worker-2 went down\.[^]*Do next: Run pulumi up again[^]*Code: RUN_STOPPED$/);
  });

  it("tells how to get more time where time was over", () => {
    const stopping = createStopping({ clock: { now: () => 0 }, deadlineMs: 0 });
    const error = stopError({ stopping }, "before worker-2 went down");
    assert.match(error?.message ?? "", /Do next: .*raise timeouts\.runSeconds/);
  });
});

describe("isStop", () => {
  it("knows the stop from every failure", () => {
    assert.ok(isStop(new UpgradeError("RUN_STOPPED")));
    assert.ok(!isStop(new UpgradeError("NODE_BUSY")));
    assert.ok(!isStop(new Error("RUN_STOPPED")));
    assert.ok(!isStop(undefined));
  });
});
