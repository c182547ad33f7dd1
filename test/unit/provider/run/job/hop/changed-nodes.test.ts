import assert from "node:assert/strict";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { witnessesFor } from "../../../../../../provider/run/job/hop/changed-nodes";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { patchEntry } from "../../../model/changes/recorded-hops";
import { jobStateAfter } from "../../job-state";

describe("witnessesFor", () => {
  const [talosVersion, kubeletVersion] = ["1.13.4", "1.35.1"];
  const nodes = [
    { name: "both", talosVersion, kubeletVersion },
    { name: "both-2", talosVersion, kubeletVersion },
    { name: "kubelet", talosVersion: "1.13.0", kubeletVersion },
    { name: "unchanged", talosVersion: "1.13.0", kubeletVersion: "1.34.1" },
  ];
  const hop = {
    kind: "talos",
    to: talosVersion,
    isUpgrade: true,
    nodes: [{ node: "both" }, { node: "both-2" }],
    kubernetes: { to: kubeletVersion, kubelets: [patchEntry("kubelet", "kubelet")] },
  } as unknown as BegunHop;

  for (const [witness, failing, expected] of [
    ["both-2", ["both"], true],
    ["kubelet", ["both"], false],
    ["both", ["kubelet"], true],
    ["kubelet", ["kubelet"], true],
    ["kubelet", ["kubelet", "both"], false],
  ] as const)
    it(`is ${expected} for a pod that works on ${witness}, and fails on ${failing.join(" and ")}`, () => {
      const run = { ...jobStateAfter(hop), snapshot: { nodes } } as unknown as RunState;
      assert.equal(witnessesFor(run, failing)(witness), expected);
    });
});
