import assert from "node:assert/strict";
import { html } from "../../../../cli/report/html";
import { page, reportPage } from "../../../../cli/report/report-page";
import type { UpgradeReport } from "../../../../provider/model/state";
import { buildReport } from "./build-report";

describe("reportPage", () => {
  it("escapes text from the cluster", () => {
    const evil = `<script>alert("1")</script>'&`;
    const before = { talosVersion: evil, kubeletVersion: evil, schematic: evil };
    const report = buildReport({
      cluster: evil,
      runs: [{ began: "2026-01-03T22:00:00Z", by: evil, problem: evil }],
      nodes: [{ name: evil, role: "worker", before, after: before }],
      tracks: [
        {
          of: "node",
          name: evil,
          stretches: [{ does: evil, from: "2026-01-03T22:00:00Z", why: evil }],
        },
      ],
      warnings: [evil],
    });
    const markup = reportPage({ report, rehearsal: undefined });
    assert.doesNotMatch(markup, /<script|"1"/);
    assert.ok(markup.includes("&#60;script&#62;"));
  });

  it("shows bidirectional controls instead of obeying them", () => {
    const cluster = "prod\u202e\u2066\u200f";
    for (const markup of [
      reportPage({ report: buildReport({ cluster }), rehearsal: undefined }),
      page(cluster, html`${cluster}`),
    ]) {
      assert.doesNotMatch(markup, /\p{Bidi_Control}/u);
      assert.ok(markup.includes("<title>prod\\u202e"));
    }
  });

  it("explains the dashed line only where there is one", () => {
    const legendOf = (report: UpgradeReport) =>
      /class="legend">.*?<\/p>/s.exec(reportPage({ report, rehearsal: undefined }))?.[0] ?? "";
    assert.match(legendOf(buildReport()), /<u>/);
    assert.doesNotMatch(legendOf(buildReport({ runs: buildReport().runs.slice(1) })), /<u>/);
  });

  it("draws a few axis labels however long the upgrade took", () => {
    const runs = [{ began: "2026-01-03T22:00:00Z", ended: "9999-01-01T00:00:00Z", by: "ana" }];
    const markup = reportPage({ report: buildReport({ runs }), rehearsal: undefined });
    assert.equal(markup.match(/<small/g)?.length, 7);
  });

  it("draws the rehearsal to the same scale", () => {
    const short = buildReport({
      runs: [{ began: "2026-01-03T22:00:00Z", ended: "2026-01-03T22:10:00Z", by: "ana" }],
    });
    const markup = reportPage({ report: buildReport(), rehearsal: short });
    assert.match(markup, /<h2>Rehearsal<\/h2>\s*<p>10 min;/);
    // Two minutes of reboot are a tenth of the 20 that the longer one took.
    assert.equal(markup.match(/class="reboots"\s+style="left:20\.00%;width:10\.00%"/g)?.length, 2);
  });
});
