import assert from "node:assert/strict";
import { differsFromState } from "../../../../../provider/lifecycle/engine/state-differences";
import { readStoredState } from "../../../../../provider/lifecycle/engine/stored-state";
import { toLiveState } from "../../../../../provider/observe/summary";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { buildOverride, buildRequest } from "../../../../support/request-builder";

const outputs = { ...toLiveState(buildSnapshot()), schemaVersion: 1, plan: [] as string[] };
const reached = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };

describe("the stored state", () => {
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
});
