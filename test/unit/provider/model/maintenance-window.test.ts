import assert from "node:assert/strict";
import fc from "fast-check";
import { closedUntil, firstWindow } from "../../../../provider/model/maintenance-window";
import { type MaintenanceWindow, weekdays } from "../../../../provider/model/request";

const [night, day] = [22 * 60, 24 * 60];
const weekend: MaintenanceWindow = {
  days: ["fri", "sat"],
  start: night,
  end: 5 * 60,
  timeZone: "UTC",
};

/** When the next one opens, at a time written as ISO 8601. */
function next(time: string, ...windows: readonly MaintenanceWindow[]): string | undefined {
  return closedUntil(windows, Date.parse(time));
}

describe("closedUntil", () => {
  it("allows changes at any time if there is no window", () => {
    assert.equal(next("2026-12-20T12:00:00Z"), undefined);
  });

  // 2026-12-18 is a Friday.
  const moments: readonly (readonly [string, string | undefined])[] = [
    ["2026-12-18T21:59:59Z", "fri 22:00 (UTC)"],
    ["2026-12-18T22:00:00Z", undefined],
    ["2026-12-19T04:59:59Z", undefined],
    ["2026-12-19T05:00:00Z", "sat 22:00 (UTC)"],
    ["2026-12-20T04:00:00Z", undefined],
    ["2026-12-20T23:00:00Z", "fri 22:00 (UTC)"],
    ["2026-12-18T01:00:00Z", "fri 22:00 (UTC)"],
  ];
  for (const [time, expected] of moments) {
    it(`handles a window that spans midnight at ${time}`, () => {
      assert.equal(next(time, weekend), expected);
    });
  }

  it("wraps around the end of the week", () => {
    const sunday: MaintenanceWindow = { ...weekend, days: ["sun"] };
    assert.equal(next("2026-12-21T04:59:00Z", sunday), undefined);
    assert.equal(next("2026-12-21T05:00:00Z", sunday), "sun 22:00 (UTC)");
  });

  it("uses the time zone, including daylight saving time", () => {
    const berlin: MaintenanceWindow = {
      days: weekdays,
      start: night,
      end: day,
      timeZone: "Europe/Berlin",
    };
    assert.equal(next("2026-07-01T19:59:00Z", berlin), "wed 22:00 (Europe/Berlin)");
    assert.equal(next("2026-07-01T20:00:00Z", berlin), undefined);
    assert.equal(next("2026-07-01T22:00:00Z", berlin), "thu 22:00 (Europe/Berlin)");
    assert.equal(next("2026-12-01T20:30:00Z", berlin), "tue 22:00 (Europe/Berlin)");
    assert.equal(next("2026-12-01T21:00:00Z", berlin), undefined);
  });

  it("returns the nearest of several windows", () => {
    const noon: MaintenanceWindow = { days: ["mon"], start: 720, end: 780, timeZone: "UTC" };
    assert.equal(next("2026-12-20T12:00:00Z", weekend, noon), "mon 12:00 (UTC)");
    assert.equal(next("2026-12-21T12:30:00Z", weekend, noon), undefined);
  });

  it("treats equal start and end as a whole day", () => {
    const always: MaintenanceWindow = { ...weekend, days: weekdays, end: night };
    const time = fc.integer({ min: 0, max: 4_000_000_000_000 });
    fc.assert(fc.property(time, (now) => closedUntil([always], now) === undefined));
  });

  it("is open for its length, once a week and day", () => {
    const monday = Date.parse("2026-12-21T00:00:00Z");
    const hours = Array.from({ length: 7 * 24 }, (_, index) => index);
    const hour = fc.integer({ min: 0, max: 24 });
    fc.assert(
      fc.property(hour, hour, fc.constantFrom(...weekdays), (start, end, name) => {
        const window = { days: [name], start: start * 60, end: end * 60, timeZone: "UTC" };
        const isOpen = (at: number) => closedUntil([window], monday + at * 3_600_000) === undefined;
        assert.equal(hours.filter(isOpen).length, end > start ? end - start : end - start + 24);
      }),
      { numRuns: 20 },
    );
  });
});

describe("firstWindow", () => {
  for (const [time, minutes] of [
    ["2026-12-18T12:00:00Z", 7 * 60],
    ["2026-12-19T04:00:00Z", 60],
  ] as const)
    it(`returns the minutes available to a run requested at ${time}`, () => {
      assert.equal(firstWindow([weekend], Date.parse(time)), minutes);
      assert.equal(firstWindow([], Date.parse(time)), undefined);
    });
});
