import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { copyLimits, parseSavedCluster } from "../../../../../cli/rehearse/copy/schema";
import { projectRoot } from "../../../../../scripts/project-root";
import { rehearse } from "../../../../simulation/reference-clusters/compare-rehearsal";
import { buildCopy } from "../build-copy";

const copy = buildCopy();
const [node] = copy.nodes;
const [workload] = copy.workloads;
const many = (length: number, item: unknown): unknown[] => Array.from({ length }, () => item);

describe("parseSavedCluster", () => {
  it("reads and rehearses what release 0.2.0 saved during a rollout", async () => {
    const text = readFileSync(
      join(projectRoot(), "test/integration/compatibility/version-1/saved-cluster.json"),
      "utf8",
    );
    const saved = parseSavedCluster(text);
    assert.ok(saved.kind === "copy");
    assert.deepEqual(saved.copy, JSON.parse(text));
    const { outcome, order } = await rehearse(saved.copy);
    assert.deepEqual([outcome, order.length], ["done", 6]);
  });

  it("warns of a closed PDB in version 1, which may be a part of a shared one", () => {
    const workloads = [{ ...workload, minAvailable: 1 }];
    const saved = parseSavedCluster(JSON.stringify({ ...copy, workloads }));
    assert.ok(saved.kind === "copy");
    assert.match(saved.copy.notSimulated?.join() ?? "", /shop\/checkout/);
  });

  const invalid: readonly (readonly [path: string, fields: object])[] = [
    ["version", { version: 3 }],
    ["nodes", { nodes: [] }],
    ["nodes", { nodes: many(copyLimits.nodes + 1, node) }],
    ["nodes[1].name", { nodes: [node, node] }],
    ["nodes[0].talosVersion", { nodes: [{ ...node, talosVersion: "new" }] }],
    ["workloads", { workloads: many(copyLimits.workloads + 1, {}) }],
    ["workloads", { workloads: many(11, { ...workload, replicas: copyLimits.replicas }) }],
    ["workloads[0].replicas", { workloads: [{ ...workload, replicas: 100_000_000 }] }],
    ["workloads[0].pods[0].node", { workloads: [{ ...workload, pods: [{ node: 1 }] }] }],
    [
      "arguments.workers.parallel",
      { arguments: { ...copy.arguments, workers: { parallel: "x" } } },
    ],
    ["durations.boot", { durations: { boot: 1e300 } }],
  ];
  for (const [index, [path, fields]] of invalid.entries())
    it(`names the invalid field: ${path} (${index + 1})`, () => {
      const saved = parseSavedCluster(JSON.stringify({ ...copy, ...fields }));
      assert.equal(saved.kind === "invalid" && saved.problem.split(": ")[0], path);
    });

  it("refuses other files", () => {
    for (const text of ["", "null", "[]", "{}"])
      assert.equal(parseSavedCluster(text).kind, "invalid");
  });
});
