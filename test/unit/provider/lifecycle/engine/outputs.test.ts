import assert from "node:assert/strict";
import {
  differsFromState,
  failureAfter,
  inputsOf,
  outputsAfterRun,
  outputsFor,
  PartialFailure,
  readStoredState,
  requestedOf,
  withoutComputed,
} from "../../../../../provider/lifecycle/engine/outputs";
import type { LastUpgrade } from "../../../../../provider/model/state";
import { toLiveState } from "../../../../../provider/observe/summary";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { buildOverride, buildRequest } from "../../../../support/request-builder";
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

const outputs = { ...toLiveState(buildSnapshot()), schemaVersion: 1, plan: [] as string[] };
const reached = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };

describe("stored state", () => {
  it("is read from current and empty outputs, but not from a later version's", () => {
    assert.equal(readStoredState(outputs).nodes?.length, 5);
    assert.equal(readStoredState({}).clusterUid, undefined);
    assert.equal(readStoredState({ lastUpgrade: undefined }).lastUpgrade, null);
    assert.throws(() => readStoredState({ ...outputs, schemaVersion: 2 }), /STATE_TOO_NEW/);
  });

  const differs = (request: object, changed: object = {}) =>
    differsFromState(
      buildRequest({ ...reached, ...request }),
      readStoredState({ ...outputs, ...changed }),
    );

  it("differs from a request for anything that was not reached", () => {
    assert.equal(differs({}), false);
    assert.equal(differs({ talosVersion: "1.13.0" }), true);
    assert.equal(differs({ kubernetesVersion: "1.35.1" }), true);
    assert.equal(differs({ schematicId: "a".repeat(64) }), true);
    assert.equal(differs({}, { plan: ["something is pending"] }), true);
    assert.equal(differs({}, { nodes: undefined }), true);
  });

  it("ignores what is not requested", () => {
    assert.equal(differs({ talosVersion: undefined }), false);
    const nodes = outputs.nodes.map((node) =>
      node.name === "demo-worker-1" ? { ...node, talosVersion: "1.13.0" } : node,
    );
    const request = { talosVersion: "1.13.0", nodes: ["demo-worker-1"] };
    assert.equal(differs(request, { nodes }), false);
    assert.equal(differs({ ...request, nodes: ["demo-worker-2"] }, { nodes }), true);
  });

  it("accounts for overrides, although it has no labels", () => {
    const nodes = outputs.nodes.map((node) =>
      node.name === "demo-worker-1" ? { ...node, talosVersion: "1.13.0" } : node,
    );
    const nodeSelector = { matchLabels: { canary: "true" } };
    const override = (selection: object) => ({
      overrides: [buildOverride({ ...selection, talosVersion: "1.13.0" })],
    });
    assert.equal(differs(override({ nodes: ["demo-worker-1"] }), { nodes }), false);
    assert.equal(differs(override({ nodes: ["demo-worker-2"] }), { nodes }), true);
    assert.equal(differs(override({ nodeSelector }), { nodes }), false);
    assert.equal(differs(override({ nodeSelector })), true);
    assert.equal(
      differs({ ...override({ nodeSelector }), talosVersion: "1.13.0" }, { nodes }),
      true,
    );
    assert.equal(differs({ nodeSelector, talosVersion: "1.13.0" }, { nodes }), false);
    assert.equal(differs({ nodeSelector, talosVersion: "1.13.0" }), true);
  });

  it("treats malformed values as absent", () => {
    for (const nodes of [[null], [{ name: 1 }], {}, "a"]) {
      assert.equal(readStoredState({ ...outputs, nodes }).nodes, undefined);
    }
    assert.equal(readStoredState({ ...outputs, plan: [1] }).plan, undefined);
    assert.equal(readStoredState({ ...outputs, talosctl: [] }).talosctl, null);
    assert.equal(readStoredState({ ...outputs, lastUpgrade: { from: 1 } }).lastUpgrade, null);
  });

  it("keeps a fallback even if its record is malformed", () => {
    const fallbacks = [{ node: "w-1", kind: 7 }, null, { kind: "old-slot" }];
    assert.deepEqual(readStoredState({ ...outputs, fallbacks }).fallbacks, [
      { node: "w-1", kind: "old-slot", image: "", bootId: "" },
    ]);
  });
});

describe("properties", () => {
  const inputs = {
    __urn: "urn",
    talosVersion: "1.13.0",
    nodes: ["demo-worker-1"],
    context: "demo",
    backup: { directory: "/backups" },
  };

  it("drop the inputs that check computed", () => {
    assert.deepEqual(withoutComputed({ ...inputs, plan: ["a"], clusterUid: "uid" }), inputs);
  });

  it("are reconstructed from outputs that shadow them", () => {
    const outputs = {
      ...inputs,
      requested: requestedOf(inputs),
      talosVersion: "1.12.0",
      kubernetesVersion: "1.34.1",
      nodes: [{ name: "demo-worker-1" }],
      schemaVersion: 1,
      lastUpgrade: null,
    };
    assert.deepEqual(inputsOf(outputs), inputs);
  });
});

describe("PartialFailure", () => {
  it("carries the partial state as plain JSON", () => {
    const cause = new Error("The disk is full.");
    const outputs = { nodes: [], talosconfig: undefined };
    const failure = new PartialFailure({ id: "uid", outputs, provider: "text", cause });
    assert.equal(failure.id, "uid");
    assert.equal(failure.message, "The disk is full.");
    assert.deepEqual(failure.reasons, ["The disk is full."]);
    assert.deepEqual(failure.properties, { nodes: [], __provider: "text" });
  });
});

describe("failureAfter", () => {
  const cause = new Error("The disk is full.");
  const node = (index: number) => ({
    name: `worker-${String(index)}`,
    address: "10.0.0.1",
    role: "worker",
    talosVersion: "1.12.0",
    kubeletVersion: "1.34.1",
    schematic: "a".repeat(64),
    extensions: ["iscsi-tools"],
  });
  const outputsOf = (count: number) => ({
    nodes: Array.from({ length: count }, (_, index) => node(index)),
    systemUuids: Array.from({ length: count }, () => "00000000-0000-4000-8000-000000000001"),
    plan: ["back up etcd"],
  });
  const after = (outputs: Readonly<Record<string, unknown>>) =>
    failureAfter({ id: "uid", outputs, provider: "text", cause });

  it("carries every node of a cluster of 50", () => {
    const failure = after(outputsOf(50));
    assert.ok(failure instanceof PartialFailure);
    assert.deepEqual(failure.properties, { ...outputsOf(50), __provider: "text" });
  });

  it("carries all but some nodes of a cluster of 500", () => {
    const failure = after(outputsOf(500));
    assert.ok(failure instanceof PartialFailure);
    const { nodes, plan } = failure.properties;
    const count = (nodes as readonly unknown[]).length;
    assert.ok(count > 100 && count < 500, String(count));
    assert.deepEqual(plan, ["back up etcd"]);
  });

  it("returns the cause if the arguments alone are too large", () => {
    assert.equal(after({ ...outputsOf(1), kubeconfig: "k".repeat(50_000) }), cause);
  });
});
