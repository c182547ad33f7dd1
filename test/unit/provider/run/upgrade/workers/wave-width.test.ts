import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import type { ChangedNode } from "../../../../../../provider/model/unresolved";
import {
  hasRunWorkloads,
  passedWorkers,
  type PassView,
  type PodEvidence,
} from "../../../../../../provider/run/upgrade/workers/wave-width";
import { buildHop } from "../../job/owners/hops";

const image = "installer:v2";
const next = {
  kind: "upgrade-worker",
  node: "b",
  address: "10.0.0.2",
  image,
  from: "1",
  to: "2",
} as UpgradeNode;
const verified = { bootId: "boot", systemUuid: "uuid", unhealthy: [] };
const kubelet = { kind: "kubelet", previousTags: {} } as const;
const rollback = { code: "X", bootId: "boot", version: "2", hasPassed: true, isRequested: false };

describe("a changed worker counts towards a wider wave", () => {
  const rows: readonly (readonly [string, Partial<ChangedNode>, Partial<PassView>, boolean])[] = [
    ["verified", {}, {}, true],
    ["not verified", { verified: undefined }, {}, false],
    ["a control-plane node", { isControlPlane: true }, {}, false],
    ["failed", { hasFailed: true }, {}, false],
    ["suspected", { isSuspect: true }, {}, false],
    ["rolled back", { rollback }, {}, false],
    ["with another image", { image: "other:v2" }, {}, false],
    ["with a kubelet that is still watched", { patched: kubelet }, {}, false],
    ["with a kubelet that was watched", { patched: { ...kubelet, isWatched: true } }, {}, true],
    ["in flight or pending again", {}, { unfinished: new Set(["a"]) }, false],
    ["passed before a failure", {}, { sinceFailure: new Set() }, false],
    ["passed since a failure", {}, { sinceFailure: new Set(["a"]) }, true],
  ];
  for (const [title, facts, view, counts] of rows)
    it(`${title}: ${counts}`, () => {
      const entry = { node: "a", isControlPlane: false, from: "1", image, verified, ...facts };
      const complete = { unfinished: new Set<string>(), sinceFailure: undefined, ...view };
      const passed = passedWorkers(buildHop({ nodes: [entry] }), next, complete);
      assert.deepEqual(passed, counts ? ["a"] : []);
    });
});

describe("hasRunWorkloads", () => {
  const rows: readonly (readonly [readonly PodEvidence[], boolean])[] = [
    [[], false],
    [["nothing"], false],
    [["works"], true],
    [["works", "nothing"], true],
    [["works", "open"], false],
  ];
  for (const [evidence, expected] of rows)
    it(`is ${expected} for [${evidence.join(", ")}]`, () => {
      assert.equal(hasRunWorkloads(evidence), expected);
    });
});
