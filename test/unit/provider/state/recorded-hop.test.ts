import assert from "node:assert/strict";
import type { BegunHop } from "../../../../provider/model/unresolved";
import { parseRecord, recordText } from "../../../../provider/state/run-record";
import { buildRecord } from "./build-record";

const node = {
  node: "worker-1",
  isControlPlane: false,
  from: "1.13.4",
  image: "installer:v1.13.9",
};
const hop: BegunHop = {
  kind: "talos",
  to: "1.13.9",
  isUpgrade: true,
  goal: { talos: "1.13.9", kubernetes: "1.35.1" },
  isRepair: true,
  replaces: "1.13.4",
  precedes: "1.35.0",
  tolerated: ["0123456789ab"],
  earlierFailures: { nodes: ["worker-1"], regressions: ["DaemonSet default/agent"], workloads: [] },
  upgradeBeganAt: 500,
  unsteadyTemplates: [{ template: "DaemonSet default/sensors", wasBroken: true }],
  failure: { checks: ["0123456789ab"] },
  nodes: [node, { ...node, node: "worker-2", schematic: "ab12", extensions: ["iscsi-tools"] }],
  soak: { node: "worker-2", since: 1_000 },
};

/** Parses a record with this hop, as any client may have written it. */
function read(stored: object): BegunHop | undefined {
  const record = JSON.parse(recordText(buildRecord())) as object;
  return parseRecord(JSON.stringify({ ...record, hop: stored }))?.hop;
}

describe("the hop in a run record", () => {
  it("is read back with the failure and the backup point", () => {
    const backupPoint = { at: 5_000, versions: "ab" };
    const record = buildRecord({
      hop,
      backupPoint,
      failure: "SOAK_FAILED",
      failedChecks: ["alerts"],
      isBackingUp: true,
    });
    assert.deepEqual(parseRecord(recordText(record)), record);
  });

  it("is read back with both parts of a turn, and the first kubelet", () => {
    const patched = {
      kind: "kubelet",
      previousTags: { kubelet: "v1.34.1" },
      isApplied: true,
    } as const;
    const kubelet = { from: "1.34.1", patched, hasFailed: true } as const;
    const kubelets = [{ ...node, node: "worker-3", image: "", ...kubelet }];
    const change = { from: "1.34.1", to: "1.35.1", controlPlane: [], rollouts: [] };
    const both: BegunHop = {
      ...hop,
      nodes: [{ ...node, kubelet }],
      kubernetes: { ...change, isVerified: true, kubelets },
    };
    assert.deepEqual(read(both), both);
  });

  const { failure: _, ...withoutFailure } = hop;

  it("does not get a failure that did not count for it", () => {
    const record = buildRecord({ hop: withoutFailure, failure: "HEALTH_CHECK_CLOSED" });
    assert.deepEqual(parseRecord(recordText(record)), record);
  });

  for (const [what, change, expected] of [
    ["no version", { to: "latest" }, undefined],
    ["a name that is no shell word", { nodes: [{ ...node, node: "a; b" }] }, { ...hop, nodes: [] }],
    ["no list of checks", { tolerated: "all" }, { ...hop, tolerated: [] }],
  ] as const)
    it(`drops what is malformed: ${what}`, () => {
      assert.deepEqual(read({ ...hop, ...change }), expected);
    });
});
