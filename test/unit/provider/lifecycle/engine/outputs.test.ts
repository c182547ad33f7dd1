import assert from "node:assert/strict";
import { outputsAfterRun, outputsFor } from "../../../../../provider/lifecycle/engine/outputs";
import { readStoredState } from "../../../../../provider/lifecycle/engine/stored-state";
import type { LastUpgrade } from "../../../../../provider/model/state";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { fallbackOf } from "../../plan/fallbacks/fallbacks-builder";

const inputs = { talosVersion: "1.13.0", nodes: ["demo-worker-1"], plan: ["old"], context: "demo" };
const facts = {
  kind: "done" as const,
  before: buildSnapshot(),
  snapshot: buildSnapshot(),
  pending: ["upgrade …"],
  changed: [],
  backup: undefined,
  talosctl: undefined,
  started: 0,
  finished: 1,
  fallbacks: [],
  cleared: [],
  durations: {},
  checks: [],
};

describe("outputs", () => {
  it("replace requested values with live ones, and keep the request under requested", () => {
    const seen = {
      snapshot: buildSnapshot(),
      plan: [],
      lastUpgrade: null,
      talosctl: null,
      fallbacks: [],
    };
    const outputs = outputsFor(inputs, seen);
    assert.equal(outputs["talosVersion"], "1.12.0");
    assert.equal(outputs["kubernetesVersion"], "1.34.1");
    assert.equal((outputs["nodes"] as unknown[]).length, 5);
    assert.deepEqual(outputs["requested"], { talosVersion: "1.13.0", nodes: ["demo-worker-1"] });
    assert.equal(outputs["context"], "demo");
    assert.deepEqual(outputs["plan"], []);
  });

  it("keep fallbacks until they are cleared, resolved or their node is gone", () => {
    const stored = readStoredState({
      fallbacks: ["demo-worker-1", "demo-worker-2", "gone"].map((name) => fallbackOf(name)),
    });
    const found = fallbackOf("demo-control-plane-1", { kind: "not-back" });
    const run = { ...facts, fallbacks: [found], cleared: ["demo-worker-2"] };
    const outputs = outputsAfterRun(inputs, run, stored);
    assert.deepEqual(outputs["fallbacks"], [found, fallbackOf("demo-worker-1")]);
    const snapshot = buildSnapshot({ talosVersion: "1.13.0" });
    assert.deepEqual(outputsAfterRun(inputs, { ...run, snapshot }, stored)["fallbacks"], []);
  });

  it("record no run that neither changed anything nor took a backup", () => {
    const outputs = outputsAfterRun(inputs, facts, undefined);
    assert.equal(outputs["lastUpgrade"], null);
    assert.deepEqual(outputs["plan"], ["upgrade …"]);
  });

  it("merge a resumed run with the interrupted one, but not with another upgrade", () => {
    const begun = { talosVersion: "1.11.0", kubernetesVersion: "1.33.0" };
    const [started, finished] = [1_000, 2_000].map((time) => new Date(time).toISOString());
    const stored = readStoredState({
      lastUpgrade: { from: begun, to: begun, started, finished, backup: null },
    });
    const run = { ...facts, changed: ["a node"], started: 5_000 };
    const record = (startedAt: number) =>
      outputsAfterRun(inputs, run, stored, [{ startedAt }])["lastUpgrade"] as LastUpgrade;
    assert.deepEqual([record(1_001).from, record(1_001).started], [begun, started]);
    assert.deepEqual(record(3_000).from.talosVersion, "1.12.0");
  });

  it("record a run that only took its backup", () => {
    const backup = { path: "/b", size: 1, sha256: "ab", etcdRevision: 2 };
    const outputs = outputsAfterRun(inputs, { ...facts, backup }, undefined);
    assert.deepEqual((outputs["lastUpgrade"] as { backup: object }).backup, backup);
  });
});
