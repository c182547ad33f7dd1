import assert from "node:assert/strict";
import { hasClusterChanges, type Plan } from "../../../../../provider/model/plan";
import { makePlan } from "../../../../../provider/plan/make-plan";
import {
  changeKey,
  pendingHop,
  pendingKubernetes,
  pendingNodes,
  requireAllowed,
  requireProgress,
} from "../../../../../provider/run/job/progress";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";

describe("pending", () => {
  const { plan } = makePlan(buildSnapshot(), buildRequest());
  const [kubernetes, talos] = plan.hops;
  const runOf = (hops: Plan["hops"], hop?: Plan["hops"][number]) => ({
    planned: { kind: "plan", plan: { ...plan, hops } } as const,
    plannedHop: hop,
  });

  it("considers only the first hop of the plan", () => {
    assert.ok(kubernetes !== undefined && talos !== undefined);
    assert.equal(pendingHop(plan), kubernetes);
    assert.equal(pendingKubernetes(runOf([kubernetes, talos]))?.to, "1.35.1");
    assert.deepEqual(pendingNodes(runOf([kubernetes, talos]), "upgrade-worker"), []);
    assert.equal(pendingKubernetes(runOf([talos])), undefined);
    assert.equal(pendingKubernetes(runOf([])), undefined);
  });

  it("finds the nodes of one kind, in the plan's order", () => {
    assert.ok(talos !== undefined);
    const run = runOf([talos]);
    assert.deepEqual(
      pendingNodes(run, "upgrade-worker").map(({ node }) => node),
      ["demo-worker-1", "demo-worker-2"],
    );
    assert.equal(pendingNodes(run, "upgrade-control-plane-node").length, 3);
  });

  it("finds nothing once the plan starts with a different hop", () => {
    assert.ok(kubernetes !== undefined && talos !== undefined);
    const next = { ...talos, to: "1.14.1" };
    assert.deepEqual(pendingNodes(runOf([next], talos), "upgrade-worker"), []);
    assert.deepEqual(pendingNodes(runOf([talos], kubernetes), "upgrade-worker"), []);
    // The rest of a hop starts at the version of its oldest node.
    const rest = { ...talos, from: "1.12.11", changes: talos.changes.slice(-1) };
    assert.equal(pendingNodes(runOf([rest], talos), "upgrade-worker").length, 1);
  });

  it("does not count the profile file as a cluster change", () => {
    const profile = { kind: "update-profile", path: "/srv/cluster.yaml", moves: [] } as const;
    assert.equal(hasClusterChanges(plan), true);
    assert.equal(hasClusterChanges({ ...plan, changes: [profile] }), false);
  });
});

describe("requireProgress", () => {
  const { plan } = makePlan(buildSnapshot(), buildRequest());
  const shorter = { ...plan, changes: plan.changes.slice(1) };

  it("passes if fewer changes are pending", () => {
    requireProgress("upgrade-workers", plan, shorter);
  });

  it("passes if one change was completed and another added", () => {
    const [first, ...others] = plan.changes;
    assert.ok(first !== undefined);
    const joined = { kind: "restore-cordon", node: "demo-worker-9", staysCordoned: false } as const;
    requireProgress("upgrade-workers", plan, { ...plan, changes: [...others, joined] });
  });

  it("stops a step that would repeat forever", () => {
    for (const after of [shorter, plan]) {
      assert.throws(() => {
        requireProgress("upgrade-workers", shorter, after);
      }, /Code: STEP_WITHOUT_EFFECT$/);
    }
  });
});

describe("requireAllowed", () => {
  it("accepts an allowed plan", () => {
    requireAllowed(makePlan(buildSnapshot(), buildRequest()));
  });

  it("throws every reason for a refused plan", () => {
    const planned = makePlan(buildSnapshot({ controlPlaneNodes: 1 }), buildRequest());
    assert.throws(() => {
      requireAllowed(planned);
    }, /control-plane-downtime[^]*Code: PLAN_REFUSED$/);
  });
});

function keysOf(snapshot: ReturnType<typeof buildSnapshot>): readonly string[] {
  const request = buildRequest({ profile: "cluster.yaml" });
  const profile = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
  return makePlan(snapshot, request, { profile }).plan.changes.map(changeKey);
}

describe("changeKey", () => {
  it("is unique for each change of a plan", () => {
    const left = { unschedulable: true, cordonState: "false" };
    const keys = keysOf(withNode(buildSnapshot(), "demo-worker-1", left));
    assert.equal(new Set(keys).size, keys.length);
  });

  it("does not depend on the source version", () => {
    const patched = withNode(buildSnapshot(), "demo-worker-1", { talosVersion: "1.12.3" });
    assert.deepEqual(keysOf(patched), keysOf(buildSnapshot()));
  });
});
