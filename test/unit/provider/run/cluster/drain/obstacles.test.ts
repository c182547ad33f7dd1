import assert from "node:assert/strict";
import type { KubernetesNodeFacts } from "../../../../../../provider/ports";
import { overruledError } from "../../../../../../provider/run/cluster/drain/obstacles";
import { cordonAnnotation, lockAnnotation } from "../../../../../../provider/model/node";

function reasonOf(facts: Partial<KubernetesNodeFacts>): string | undefined {
  const node: KubernetesNodeFacts = {
    name: "w-1",
    addresses: [],
    role: "worker",
    ready: true,
    unschedulable: true,
    kubeletVersion: "1.34.1",
    systemUuid: "",
    bootId: "",
    osImage: "",
    labels: {},
    annotations: { [cordonAnnotation]: "false" },
    ...facts,
  };
  const error = overruledError([node], "w-1");
  assert.ok(error === undefined || error.code === "DRAIN_OVERRULED");
  return error === undefined ? undefined : String(error.values["reason"]);
}

describe("overruledError", () => {
  it("is undefined while the cordon is in place, whatever the annotation's value", () => {
    assert.equal(reasonOf({}), undefined);
    assert.equal(reasonOf({ annotations: { [cordonAnnotation]: "true" } }), undefined);
  });

  it("ends the drain of a Node that was deleted", () => {
    assert.equal(overruledError([], "w-1")?.code, "NODE_LEFT_KUBERNETES");
  });

  it("ends the drain of a node that was uncordoned, replaced or locked", () => {
    assert.match(reasonOf({ unschedulable: false }) ?? "", /uncordoned/);
    assert.match(
      reasonOf({ unschedulable: false, annotations: {} }) ?? "",
      /annotation were removed/,
    );
    const annotations = { [cordonAnnotation]: "false", [lockAnnotation]: "keep it" };
    assert.match(reasonOf({ annotations }) ?? "", /locked it: keep it/);
    assert.match(reasonOf({ annotations: { [lockAnnotation]: "" } }) ?? "", /no reason given/);
  });
});
