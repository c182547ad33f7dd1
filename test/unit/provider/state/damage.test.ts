import assert from "node:assert/strict";
import type { Node } from "../../../../provider/model/node";
import type { Request } from "../../../../provider/model/request";
import { makePlan } from "../../../../provider/plan/make-plan";
import { findDamage } from "../../../../provider/state/damage";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

const running = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };
const [changed, other] = ["demo-worker-1", "demo-worker-2"];
const [talos, kubelet] = [{ talosVersion: "1.13.6" }, { kubeletVersion: "1.35.4" }];

interface Row {
  readonly node: Partial<Node>;
  readonly isOtherReady?: boolean;
  readonly request?: Partial<Request>;
  readonly replaces?: string;
}

function damageOf({ node, isOtherReady = true, request, replaces }: Row) {
  const snapshot = withNode(withNode(buildSnapshot(running), changed, node), other, {
    kubernetesReady: isOtherReady,
  });
  const { hops } = makePlan(
    snapshot,
    buildRequest({ ...running, allow: allowing("downgrade"), ...request }),
  ).plan;
  const kind = replaces === undefined ? "rollback" : "replacement";
  return findDamage(
    { kind, replaces, precedes: undefined, checks: [] },
    { hops, nodes: snapshot.nodes },
  );
}

describe("findDamage", () => {
  const fixedTalos = { node: talos, request: { talosVersion: "1.13.9" }, replaces: "1.13.6" };
  const fixedKubernetes = {
    node: kubelet,
    request: { kubernetesVersion: "1.35.6" },
    replaces: "1.35.4",
  };

  for (const [title, row, nodes] of [
    ["a Talos that goes back", { node: talos }, [changed]],
    ["a Talos that is replaced", fixedTalos, [changed]],
    ["no node that Talos has not reached", { ...fixedTalos, isOtherReady: false }, [changed]],
    ["a kubelet that goes back", { node: kubelet }, [changed]],
    ["a kubelet that is replaced", fixedKubernetes, [changed]],
    [
      "any broken node under a failed Kubernetes",
      { node: kubelet, isOtherReady: false },
      [changed, other],
    ],
  ] as const)
    it(`has ${title}`, () => {
      assert.deepEqual([...damageOf(row).nodes].toSorted(), nodes);
    });

  it("has the pods of an unchanged node only if Kubernetes has failed", () => {
    const results = [fixedTalos, fixedKubernetes].map((row) => damageOf(row).includesPodsOn(other));
    assert.deepEqual(results, [false, true]);
  });

  for (const [title, row, node, version, expected] of [
    ["of the failed version", fixedKubernetes, other, "1.35.4", true],
    ["of the previous version", fixedKubernetes, changed, "1.35.1", false],
    ["of the fixed version", fixedKubernetes, changed, "1.35.6", false],
    ["on the failed Talos", fixedTalos, changed, "1.35.1", true],
    ["on the previous Talos", fixedTalos, other, "1.35.1", false],
  ] as const)
    it(`${expected ? "excuses" : "requires"} a component ${title}`, () => {
      assert.equal(damageOf(row).includesComponent(node, version), expected);
    });
});
