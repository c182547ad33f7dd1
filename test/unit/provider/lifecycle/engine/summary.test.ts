import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import { describeSuccess } from "../../../../../provider/lifecycle/engine/summary";
import { buildSnapshot } from "../../../../support/snapshot-builder";

describe("describeSuccess", () => {
  it("counts the nodes of each version, and says which backup is from before a resumed upgrade", () => {
    const base = buildSnapshot();
    const nodes = base.nodes
      .slice(0, 3)
      .map((node, index) => ({ ...node, talosVersion: index < 2 ? "1.13.0" : "1.12.0" }));
    const run = { began: "2026-01-01T00:00:00Z", by: "ana" };
    const backups = [
      { path: "/b/1", beforeUpgrade: true },
      { path: "/b/2", beforeUpgrade: false },
    ];
    const text = describeSuccess({
      before: { ...base, nodes },
      ...{ snapshot: { ...base, nodes }, started: 0, finished: 173_000 },
      report: { runs: [run, run], backups },
    });
    assert.match(
      render(text),
      /2 min 53 s \(run 2 .*1\.13\.0 on 2 nodes, Talos 1\.12\.0 on 1 node,/,
    );
    assert.match(render(text), /before the upgrade: \/b\/1\n.*during the upgrade: \/b\/2\n/);
  });
});
