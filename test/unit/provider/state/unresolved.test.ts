import assert from "node:assert/strict";
import { nothingUnresolved, type Unresolved } from "../../../../provider/model/unresolved";
import type { LeaseRecord } from "../../../../provider/state/run-record";
import { readUnresolved, pendingLines } from "../../../../provider/state/unresolved";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { buildHop, buildRecord } from "./build-record";

const uniform = buildSnapshot();
const mixed = withNode(uniform, "demo-worker-1", { talosVersion: "1.13.0" });
const backupPoint = { at: 1, versions: "digest" };
const at = (name: string) => ({ step: { name, since: 0 } });
const hop = buildHop({ isUpgrade: false });
const notBegun = { isUnverified: true, hasBegun: false, begun: {} };

describe("readUnresolved", () => {
  const rows: readonly [string, readonly Partial<LeaseRecord>[], Partial<Unresolved>][] = [
    ["no record", [], nothingUnresolved],
    ["an upgrade step that changed nothing", [{ backupPoint }], notBegun],
    [
      "a rollback, which has no target",
      [{ backupPoint, hop }],
      { hasBegun: true, begun: {}, hopAtStart: hop },
    ],
    [
      "a target without a hop",
      [{ backupPoint, target: { talos: "1.12.9" } }],
      { hasBegun: true, begun: { talos: "1.12.9" } },
    ],
    [
      "an unknown target, by the mixed versions",
      [{ isTargetUnknown: true }],
      { hasBegun: true, begun: { talos: "1.13.0" } },
    ],
    [
      "several records",
      [
        { startedAt: 1, failure: "A", backupPoint, ...at("first") },
        { startedAt: 2, hop, areHooksOpen: true },
      ],
      {
        startedAt: 2,
        step: "first",
        failure: "A",
        backupPoint,
        hopAtStart: hop,
        areHooksPending: true,
      },
    ],
  ];
  for (const [name, records, expected] of rows)
    it(`reads ${name}`, () => {
      const found = readUnresolved(
        { unfinished: records.map(buildRecord), pause: undefined },
        mixed,
        undefined,
      );
      assert.deepEqual({ ...found, ...expected }, found);
    });

  it("takes an unrecorded hop for begun although no version differs", () => {
    const unfinished = [buildRecord(at("begin-hooks")), buildRecord({ isTargetUnknown: true })];
    const { hasBegun, begun } = readUnresolved(
      { unfinished, pause: undefined },
      uniform,
      undefined,
    );
    assert.deepEqual([hasBegun, begun], [true, {}]);
  });

  for (const [result, isUnverified] of [
    ["failed", true],
    ["succeeded", false],
    [undefined, false],
  ] as const)
    it(`without a record, a history whose last run is ${result} is ${isUnverified ? "unverified" : "verified"}`, () => {
      const history = {
        talos: [],
        kubernetes: [],
        lastRun: result ? { result, time: "" } : null,
      };
      assert.equal(
        readUnresolved({ unfinished: [], pause: undefined }, uniform, history).isUnverified,
        isUnverified,
      );
    });
});

describe("pendingLines", () => {
  for (const [lines, isUnverified, count] of [
    [[], false, 0],
    [[], true, 1],
    [["a", "b"], true, 2],
  ] as const)
    it(`has ${count} for ${lines.length} lines of ${isUnverified ? "an unverified" : "a verified"} cluster`, () => {
      assert.equal(
        pendingLines({ lines, changes: [], hops: [], hazards: [] }, isUnverified).length,
        count,
      );
    });
});
