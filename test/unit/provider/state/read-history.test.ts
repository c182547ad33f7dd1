import assert from "node:assert/strict";
import type { VersionHistory } from "../../../../provider/model/gate";
import {
  isHistoryBehind,
  readHistory,
  withRestarts,
} from "../../../../provider/state/read-history";

const time = (second: number): string => new Date(second * 1000).toISOString();
const empty: VersionHistory = { talos: [], kubernetes: [], lastRun: null };
const talos = { component: "talos", version: "1.13.4" } as const;

describe("readHistory", () => {
  const full: VersionHistory = {
    talos: [{ version: "1.13.0", since: time(1), upgradeStarted: time(2), until: time(3) }],
    kubernetes: [{ version: "1.35.1", since: time(1) }],
    lastRun: { result: "failed", time: time(4), code: "DISK_FULL" },
    outages: [{ since: time(5), until: null, reason: "it is down" }],
    stops: [{ since: time(6), until: time(7), intervalSeconds: 1 }],
    rejected: [{ ...talos, reason: "it fell back", time: time(8), soakedSeconds: 9 }],
    intermediate: [talos],
    restarts: [time(9)],
    restartsAfter: time(4),
    rebuilt: time(0),
    observations: [time(7)],
    erasures: [time(0)],
    lastUnreachable: time(9),
  };

  it("keeps every field", () => {
    assert.deepEqual(readHistory({ versionHistory: full }), full);
  });

  for (const [intervalSeconds, expected] of [
    [3_600, [0, 46_800, 90_000]],
    [7_200, [0, 90_000]],
  ] as const)
    it(`reads an earlier release's stops, ${intervalSeconds} seconds apart, as observations`, () => {
      const stops = [{ since: time(0), until: time(90_000), intervalSeconds }];
      const history = readHistory({ versionHistory: { stops, restarts: [time(50_000)] } });
      assert.deepEqual(history?.observations, expected.map(time));
    });

  it("reads an earlier release's killed run and rebuild as erasures", () => {
    const versionHistory = { ...full, erasures: undefined, restarts: [3, 9].map(time) };
    const { restarts, erasures } = readHistory({ versionHistory }) ?? assert.fail();
    assert.deepEqual([restarts, erasures], [[time(9)], [0, 3].map(time)]);
  });

  it("skips entries that lack a field or have an invalid one", () => {
    const versionHistory = {
      talos: [{ version: "1.13.0" }, { version: "new", since: time(1) }],
      lastRun: { result: "lost", time: time(1) },
      outages: [{ since: "1" }, { since: "2026-13" }],
      stops: [{ since: time(1) }, { until: time(1) }],
      rejected: [talos, { ...talos, component: "etcd", time: time(1) }],
      intermediate: [{ component: "talos" }],
      restarts: [1, "soon"],
    };
    assert.deepEqual(readHistory({ versionHistory }), empty);
  });

  it("ends a record of an earlier release where the next one begins", () => {
    const stored = ["1.13.0", "1.13.4"].map((version, index) => ({ version, since: time(index) }));
    const records = readHistory({ versionHistory: { talos: stored } })?.talos;
    assert.deepEqual(records, [{ ...stored[0], until: time(1) }, stored[1]]);
  });
});

describe("isHistoryBehind", () => {
  const record = { version: "1.13.4", since: time(1) };
  for (const [what, records, more, expected] of [
    ["a current record", [record], {}, false],
    ["no record", [], {}, true],
    ["a record that has ended", [{ ...record, until: time(2) }], {}, true],
    ["a newer version", [record], { talosVersion: "1.13.9" }, true],
    ["an older node", [record], { nodes: [{ talosVersion: "1.13.0" }] }, false],
    ["state without a history", [], { versionHistory: undefined }, false],
  ] as const)
    it(`is ${expected} for ${what}`, () => {
      const outputs = { talosVersion: "1.13.4", versionHistory: { talos: records }, ...more };
      assert.equal(isHistoryBehind(outputs, []), expected);
    });

  for (const [what, image, expected] of [
    ["the running version", "ghcr.io/siderolabs/installer:v1.13.4", false],
    ["an unknown version", "", false],
    ["another version", "ghcr.io/siderolabs/installer:v1.13.9", true],
  ] as const)
    it(`is ${expected} without a record, after a fallback from ${what}`, () => {
      const outputs = { talosVersion: "1.13.4", versionHistory: { talos: [] } };
      assert.equal(isHistoryBehind(outputs, [{ image }]), expected);
    });
});

describe("withRestarts", () => {
  it("adds those after the last run, in order, and keeps the newest 50", () => {
    const history = { ...empty, restarts: [time(1), time(7)], restartsAfter: time(5) };
    const added = [8, 7, 5, 6].map(time);
    assert.deepEqual(withRestarts(history, added).restarts, [1, 6, 7, 8].map(time));
    const many = Array.from({ length: 50 }, (_, index) => time(10 + index));
    assert.deepEqual(withRestarts(history, many).restarts, many);
    assert.deepEqual(withRestarts(empty, undefined), empty);
  });
});
