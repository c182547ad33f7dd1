import assert from "node:assert/strict";
import { deflateRawSync } from "node:zlib";
import { type BegunHop, unidentifiedCheck } from "../../../../provider/model/unresolved";
import {
  type LeaseRecord,
  maxRecordLength,
  parseRecord,
  recordText,
} from "../../../../provider/state/run-record";
import { judge } from "../../../../provider/run/job/owners/judge";
import { buildRecord } from "./build-record";
import { unknownVersionOf } from "../../../../provider/state/record-version";

const node = { node: "worker-1", isControlPlane: false, from: "1.13.4", image: "installer" };
const hop: BegunHop = {
  kind: "talos",
  to: "1.13.9",
  upgrades: [{ kind: "talos", from: "1.13.4", to: "1.13.9" }],
  isUpgrade: true,
  goal: {},
  isRepair: false,
  tolerated: [],
  nodes: [node],
};
const activated = { ...node, staged: { fields: "machine.env" } };
const kubelet = {
  ...node,
  from: "1.34.1",
  patched: { kind: "kubelet", previousTags: {} },
} as const;
const controlPlane = { ...kubelet, patched: { kind: "control-plane", previousTags: {} } } as const;
const kubernetes = { from: "1.34.1", to: "1.35.1", controlPlane: [], rollouts: [] };
const patches = { kind: "kubernetes", to: "1.35.1" } as const;

function readVersion1(fields: object): LeaseRecord {
  const shared = JSON.parse(recordText(buildRecord())) as object;
  return parseRecord(JSON.stringify({ ...shared, ...fields, version: 1 })) ?? assert.fail();
}

type Row = readonly [name: string, stored: object, migrated: Partial<BegunHop>, failure?: string];

const rows: readonly Row[] = [
  ["no failure", {}, {}],
  ["a failure of the run alone", {}, { failure: {} }, "SOAK_FAILED"],
  ["a failure that did not count for the hop", { failure: null }, {}, "SOAK_FAILED"],
  [
    "a failure with its checks",
    { failure: { checks: ["a"] } },
    { failure: { checks: ["a"] } },
    "X",
  ],
  [
    "the indexes of health checks",
    { tolerated: [0, "a"], failure: { checks: [2] } },
    { tolerated: [unidentifiedCheck, "a"], failure: { checks: [unidentifiedCheck] } },
  ],
  [
    "an activation without its rollout",
    { nodes: [activated] },
    { nodes: [activated], areRolloutsUnknown: true },
  ],
  ["only the last hop", { upgrades: undefined }, {}],
  [
    "only the last hop, which is a downgrade",
    { upgrades: undefined, to: "1.13.2" },
    { upgrades: [], to: "1.13.2" },
  ],
  ["only a reboot", { upgrades: undefined, kind: "reboot" }, { upgrades: [], kind: "reboot" }],
  [
    "a rollback that names the failed hop",
    {
      to: "1.13.4",
      upgrades: undefined,
      failure: null,
      reverts: { kind: "talos", failed: "1.13.9", from: "1.13.4", nodes: [{ from: "1.13.2" }] },
    },
    {
      to: "1.13.4",
      failure: { checks: [] },
      upgrades: ["1.13.4", "1.13.2"].map((from) => ({ kind: "talos", from, to: "1.13.9" })),
    },
  ],
  [
    "patches under their own key",
    { ...patches, kubernetes, nodes: [], patchedNodes: [kubelet] },
    { ...patches, kubernetes, nodes: [kubelet] },
  ],
  [
    "compressed patches",
    {
      ...patches,
      nodes: [],
      packed: deflateRawSync(JSON.stringify({ kubernetes, patchedNodes: [kubelet] })).toString(
        "base64",
      ),
    },
    { ...patches, kubernetes, nodes: [kubelet] },
  ],
  [
    "the control plane among the patched nodes",
    { ...patches, wasCleared: true, nodes: [], patchedNodes: [controlPlane] },
    {
      ...patches,
      wasCleared: true,
      nodes: [],
      kubernetes: { ...kubernetes, controlPlane: [controlPlane], wasRetried: true },
    },
  ],
];

describe("a run record of version 1", () => {
  for (const [name, stored, migrated, failure] of rows)
    it(`is migrated with ${name}`, () => {
      const record = readVersion1({ hop: { ...hop, ...stored }, failure });
      assert.deepEqual(record.hop, { ...hop, ...migrated });
      const text = recordText(record);
      assert.equal((JSON.parse(text) as { version: number }).version, 2);
      assert.deepEqual(parseRecord(text), record);
    });

  const backupPoint = { at: "2026-11-23T10:05:00Z", versions: "digest" };
  for (const [name, others, expected] of [
    ["begin-hooks", {}, undefined],
    ["upgrade-kubernetes", {}, true],
    ["upgrade-control-plane-nodes", {}, true],
    ["upgrade-workers", {}, true],
    ["upgrade-workers", { backupPoint }, undefined],
    ["upgrade-workers", { target: { talos: "1.13.9" } }, undefined],
  ] as const)
    it(`has ${expected ? "an" : "no"} unknown target at ${name}, with ${JSON.stringify(others)}`, () => {
      const record = readVersion1({ step: { name, since: backupPoint.at }, ...others });
      assert.equal(record.isTargetUnknown, expected);
      assert.deepEqual(parseRecord(recordText(record)), record);
    });

  for (const [verdicts, state, contained] of [
    [{ fault: { template: "web", isNodeBound: false } }, "confirmed", []],
    [{ fault: { template: "agent", isNodeBound: true } }, "confirmed", ["worker-1"]],
    [{ loss: { signal: "link", isGuilty: true } }, "confirmed", ["worker-1"]],
    [{ loss: { signal: "link", isGuilty: false } }, "open", []],
  ] as const)
    it(`has a regression that is ${state} for ${JSON.stringify(verdicts)}`, () => {
      const read = readVersion1({ hop: { ...hop, nodes: [{ ...node, ...verdicts }] } }).hop;
      assert.deepEqual(read?.nodes, [node]);
      const judged = (read.regressions ?? []).map(judge);
      assert.deepEqual(
        judged.map((each) => [each.state, each.contained]),
        [[state, contained]],
      );
    });
});

describe("unknownVersionOf", () => {
  for (const [name, text, expected] of [
    ["no record", undefined, undefined],
    ["version 1", '{"version":1}', undefined],
    ["version 2", '{"version":2}', undefined],
    ["a corrupt record", '{"version":2,', undefined],
    ["a record without a version", "{}", undefined],
    ["version 3", '{"version":3}', "3"],
    ["a version that is text", '{"version":"v3"}', '"v3"'],
    ["a record above today's size limit", `{"version":3}${" ".repeat(maxRecordLength)}`, "3"],
  ] as const)
    it(`is ${expected} for ${name}`, () => {
      assert.equal(unknownVersionOf(text), expected);
    });
});
