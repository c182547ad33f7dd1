import assert from "node:assert/strict";
import { describeInitialVersion, initialVersion } from "../../../../cli/init/running-versions";
import type { Node } from "../../../../provider/model/node";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

describe("the versions that init writes", () => {
  const worker = "demo-worker-1";
  const uniform = buildSnapshot({ talosVersion: "1.13.9", kubernetesVersion: "1.35.4" });
  const others = uniform.nodes.map(({ name }) => name).filter((name) => name !== worker);
  const rows: readonly (readonly [
    string,
    Partial<Node>,
    versions: string,
    behind: readonly string[],
  ])[] = [
    ["equal nodes", {}, "1.13.9 1.35.4", []],
    ["an older kubelet", { kubeletVersion: "1.35.1" }, "1.13.9 1.35.4", [worker]],
    ["a kubelet of the previous minor", { kubeletVersion: "1.34.1" }, "1.13.9 1.35.4", [worker]],
    ["an older Talos", { talosVersion: "1.13.4" }, "1.13.9 1.35.4", [worker]],
    ["a newer Talos", { talosVersion: "1.13.14" }, "1.13.14 1.35.4", others],
  ];
  for (const [title, facts, versions, behind] of rows)
    it(`can be planned, and name the nodes that change, with ${title}`, () => {
      const snapshot = withNode(uniform, worker, facts);
      const talos = initialVersion(snapshot, "talosVersion");
      const kubernetes = initialVersion(snapshot, "kubernetesVersion");
      assert.equal(`${talos.version} ${kubernetes.version}`, versions);
      const request = buildRequest({
        talosVersion: talos.version,
        kubernetesVersion: kubernetes.version,
      });
      const planned = makePlan(snapshot, request);
      assert.deepEqual(
        [planned.kind, planned.plan.changes.length > 0],
        ["plan", behind.length > 0],
      );
      const text = [
        ...describeInitialVersion("talosVersion", talos),
        ...describeInitialVersion("kubernetesVersion", kubernetes),
      ].join();
      assert.deepEqual(
        uniform.nodes.flatMap(({ name }) => (text.includes(name) ? name : [])),
        behind,
      );
    });
});
