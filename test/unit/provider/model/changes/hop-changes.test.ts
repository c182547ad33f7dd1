import assert from "node:assert/strict";
import {
  allChanges,
  hasSuspectKubelets,
  ownChanges,
  withChanges,
  withDeferredKubelet,
  withFailedNodes,
} from "../../../../../provider/model/changes/hop-changes";
import type { BegunHop } from "../../../../../provider/model/unresolved";
import { bootEntry, kubernetesHop, patchEntry, talosHop } from "./recorded-hops";

/** Such as `kubelet a 1.34.1→1.34.3 failed`. */
function describeChanges(hop: BegunHop | undefined): readonly string[] {
  return allChanges(hop).map(
    ({ kind, node, from, to, hasFailed }) =>
      `${kind} ${node} ${from}→${to}${hasFailed ? " failed" : ""}`,
  );
}

const controlPlane = "control-plane a 1.34.1→1.34.3";
const [kubeletA, kubeletB] = ["kubelet a 1.34.1→1.34.3", "kubelet b 1.34.1→1.34.3"];
const bootA = "boot a 1.13.0→1.13.4";

describe("the changes of a hop", () => {
  for (const [title, hop, all, own] of [
    ["no hop", undefined, [], []],
    ["a Kubernetes hop", kubernetesHop, [controlPlane, kubeletA, kubeletB], ["kubelet", "kubelet"]],
    ["a Talos hop", talosHop, [controlPlane, kubeletB, kubeletA, bootA], ["boot"]],
    ["a rolling reboot", { ...talosHop, kind: "reboot" }, [controlPlane, bootA], ["boot"]],
  ] as const)
    it(`are one list in ${title}`, () => {
      assert.deepEqual(describeChanges(hop), all);
      assert.deepEqual(
        ownChanges(hop).map(({ kind }) => kind),
        own,
      );
    });

  it("have the parts that undo them", () => {
    const kubelet = {
      kind: "kubelet",
      from: "1.34.1",
      to: "1.34.3",
      previousTags: { kubelet: "v1.34.1" },
    };
    const system = { kind: "system", from: "1.13.0", to: "1.13.4", image: bootEntry("a").image };
    assert.deepEqual(
      allChanges(talosHop)
        .slice(1)
        .map(({ parts }) => parts),
      [[kubelet], [kubelet], [system]],
    );
  });
});

describe("withChanges", () => {
  // prettier-ignore
  for (const [title, hop, kind, node, selected] of [
    ["a kubelet of a Kubernetes hop", kubernetesHop, "kubelet", "a", kubeletA],
    ["a kubelet before its node's boot", talosHop, "kubelet", "b", kubeletB],
    ["a kubelet after its node's boot", talosHop, "kubelet", "a", kubeletA],
    ["a control plane", talosHop, "control-plane", "a", controlPlane],
  ] as const) {
    it(`updates only ${title}`, () => {
      const expected = describeChanges(hop).map((each) => (each === selected ? `${each} failed` : each));
      assert.deepEqual(describeChanges(withChanges(hop, { kind, nodes: [node] }, { hasFailed: true })), expected);
    });

    it(`removes only ${title}`, () => {
      const expected = describeChanges(hop).filter((each) => each !== selected);
      assert.deepEqual(describeChanges(withChanges(hop, { kind, nodes: [node] }, undefined)), expected);
    });
  }

  it("does not blame a kubelet for its node's boot", () => {
    const hop = withChanges(talosHop, { kind: "boot", nodes: ["a", "b"] }, { hasFailed: true });
    assert.deepEqual(describeChanges(hop), [controlPlane, kubeletB, kubeletA, `${bootA} failed`]);
    assert.deepEqual(hop, withFailedNodes(talosHop, ["a", "b"]));
    assert.equal(hasSuspectKubelets(hop), false);
  });
});

describe("hasSuspectKubelets", () => {
  it("is true only in a Talos hop", () => {
    const failed = [talosHop, kubernetesHop].map((hop) =>
      withChanges(hop, { kind: "kubelet", nodes: ["a"] }, { hasFailed: true }),
    );
    assert.deepEqual(failed.map(hasSuspectKubelets), [true, false]);
  });
});

describe("withDeferredKubelet", () => {
  it("replaces the node's earlier kubelet, and begins no boot", () => {
    const kubelet = { ...patchEntry("a", "kubelet"), from: "1.34.2" };
    const expected = [controlPlane, kubeletB, "kubelet a 1.34.2→1.34.3", bootA];
    assert.deepEqual(describeChanges(withDeferredKubelet(talosHop, kubelet)), expected);
  });
});
