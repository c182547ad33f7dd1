import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import { maxDocumentBytes } from "../../../../cli/command-line/markdown";
import { planAsMarkdown, type ReviewContext } from "../../../../cli/plan/plan-markdown";
import type { PlanView } from "../../../../cli/plan/view";
import { type Gate, gateClosed, openGate } from "../../../../provider/model/gate";
import type { Finding, Hop } from "../../../../provider/model/plan";
import { defaultDurations } from "../../../../provider/plan/lines/estimate";
import { lastReplicas } from "../../../../provider/preflight/rules/pods";
import { buildFacts } from "../../../support/facts-builder";
import { buildPlacedPod } from "../../../support/preflight-cluster";
import { assertInert, hostile, nodesOf } from "../command-line/parse-markdown";
import { blocker, idle, note, view } from "./example-view";

const node = { talosVersion: "1.12.0", kubeletVersion: "1.34.1" };
const context: ReviewContext = {
  stack: "prod",
  nodes: [node, node],
  pace: { durations: defaultDurations, workerConcurrency: 1 },
  advisories: [{ code: "known-bug", source: "https://example.org/bug" }],
};
const safe: PlanView = { ...view, plan: { ...view.plan, hazards: [] } };
const warning: Finding = { ...blocker, code: "last-replica", severity: "warning" };
const refusal = { code: "NO_PATH", message: "There is no path.", hazard: undefined };

const gated = (
  state: Gate["state"],
  opensAt: string | null = null,
  message = "canary",
): PlanView => ({
  ...safe,
  gate: { state, opensAt, waitingFor: [] },
  findings: [{ ...warning, code: gateClosed, message }],
});

const pausedFor = (reason: string): Gate => ({
  ...openGate(),
  state: "waiting",
  pause: { by: "bob@desk", reason, time: null },
});

const heldBy = (setting: string, node = "worker-1"): PlanView["held"] => [
  { component: "Talos", version: "1.12.0", setting, nodes: [node] },
];

/** What a reviewer sees without unfolding anything. */
function visible(given: PlanView, changes: Partial<ReviewContext> = {}): string {
  return planAsMarkdown(given, { ...context, ...changes }).split("<details>")[0] ?? "";
}

describe("planAsMarkdown", () => {
  it("shows a new minor of etcd without unfolding", () => {
    const etcd = { from: "3.6.12", to: "3.7.4" };
    const change = {
      kind: "upgrade-control-plane-node",
      node: "a",
      address: "",
      image: "",
    } as const;
    const move = { from: "1.13.9", to: "1.14.7" };
    const changes = [{ ...change, ...move, legacy: false, etcd }];
    const hop: Hop = { kind: "talos", ...move, reason: "", hazards: [], changes };
    assert.match(visible({ ...safe, plan: { ...safe.plan, hops: [hop] } }), /etcd 3\.6 → 3\.7/);
    assert.doesNotMatch(visible(safe), /etcd/);
  });

  const verdicts: readonly [string, PlanView, icon: string, shown: string][] = [
    ["a plan with only notes", { ...safe, findings: [note] }, "✅", "1.34.1 → 1.35.1"],
    [
      "a skipped check",
      { ...safe, findings: [{ ...note, code: "not-rehearsed" }] },
      "✅",
      "Skipped",
    ],
    [
      "a new CoreDNS",
      {
        ...safe,
        findings: [{ ...note, code: "manifest-changes-workload", message: "1.13 → 1.14" }],
      },
      "✅",
      "1.13 → 1.14",
    ],
    ["a warning", { ...safe, findings: [warning] }, "⚠️", warning.code],
    ["a hazard", { ...view, plan: { ...view.plan, hazards: ["downgrade"] } }, "⚠️", "downgrade"],
    ["a blocker", { ...safe, findings: [blocker] }, "⛔", render(blocker.remedy)],
    ["a refusal", { ...idle, refusals: [refusal] }, "⛔", refusal.message],
    ["nothing pending", idle, "➖", "1.12.0"],
    ["another run", { ...idle, findings: [{ ...warning, code: "upgrade-under-way" }] }, "⏳", ""],
    ["a soak", gated("waiting", "2027-01-02T10:00:00Z"), "⏳", "2027-01-02 10:00 UTC"],
    ["a failed ring", gated("blocked"), "🛑", "canary"],
    ["a pause", { ...safe, gate: pausedFor("freeze") }, "⏸️", "freeze"],
    ["a pause with nothing pending", { ...idle, gate: pausedFor("freeze") }, "⏸️", "bob@desk"],
    [
      "a refusal during a pause",
      { ...idle, gate: pausedFor("freeze"), refusals: [refusal] },
      "⛔",
      "freeze",
    ],
    ["held nodes", { ...idle, held: heldBy("nodeSelector") }, "📌", "nodeSelector"],
    [
      "an upgrade of the other nodes",
      { ...safe, held: heldBy("overrides[1]") },
      "✅",
      "overrides[1]",
    ],
    ["a refusal behind a gate", { ...gated("waiting"), refusals: [refusal] }, "⛔", gateClosed],
    ["an open gate", { ...safe, gate: openGate() }, "✅", "`after`"],
    ["a note on the gate", { ...safe, gate: { ...openGate(), notes: ["1.13.9"] } }, "✅", "1.13.9"],
    ["no hops", { ...safe, plan: { ...safe.plan, hops: [] } }, "🔧", ""],
  ];
  for (const [name, given, icon, shown] of verdicts) {
    it(`begins with the verdict for ${name}`, () => {
      const text = visible(given);
      assert.ok(text.startsWith(`### ${icon} `) && text.includes(shown), text);
    });
  }

  it("links to the release notes and to the advisories that apply", async () => {
    const text = visible({ ...view, findings: [{ ...warning, code: "known-bug" }] });
    assert.deepEqual(
      (await nodesOf(text)).flatMap(({ url }) => url?.replace(/^.*\/|#.*/g, "") ?? []),
      ["CHANGELOG-1.35.md", "v1.13.0", "bug"],
    );
  });

  it("lists every workload that pauses, although the finding names only three", () => {
    const names = ["a", "b", "c", "d", "e", "f", "g"];
    const pods = names.map((name) =>
      buildPlacedPod(name, { controller: { kind: "StatefulSet", name } }),
    );
    const findings = lastReplicas(buildFacts({ pods, pdbs: [] }));
    const text = planAsMarkdown({ ...view, findings }, context);
    for (const name of names) assert.ok(text.includes(`\`StatefulSet default/${name}\``), name);
  });

  it("sums up each group of nodes that ends on its own version", () => {
    const hop = (from: string, to: string, nodes: readonly string[], more = {}): Hop => ({
      ...{ kind: "talos", from, to, reason: "", hazards: [] },
      changes: nodes.map((node) => ({
        ...{ kind: "upgrade-worker", node, address: "", image: "", legacy: false },
        ...{ from, to, ...more },
      })),
    });
    const hops = [
      hop("1.12.0", "1.13.0", ["a", "b"]),
      hop("1.13.0", "1.14.0", ["b"], { overrides: [1] }),
    ];
    const plan = { ...view.plan, hops, changes: hops.flatMap(({ changes }) => changes) };
    assert.match(
      visible({ ...view, plan }),
      /1\.12\.0 → 1\.13\.0 on 1 node, Talos 1\.12\.0 → 1\.14\.0 on 1 node.*3 reboots[^]*overrides\[1\]/,
    );
  });

  it("says that everything pauses on a single node", () => {
    assert.match(visible(view, { nodes: [node] }), /downtime:\*\* all/);
  });

  it("keeps cluster text inert", async () => {
    const text = { code: hostile, node: hostile, message: hostile, remedy: hostile };
    const findings = [blocker, warning, note].map((each) => ({
      ...each,
      ...text,
      pauses: [hostile],
    }));
    const given = {
      findings: [...findings, { ...warning, ...text, code: "known-bug" }],
      refusals: [{ ...refusal, message: hostile }],
      drift: [{ name: hostile, address: hostile, text: hostile }],
    };
    const nodes = [{ talosVersion: hostile, kubeletVersion: hostile }];
    for (const each of [
      { ...view, ...given, plan: { ...view.plan, lines: [hostile, hostile] } },
      { ...idle, drift: given.drift },
      gated("waiting", null, hostile),
      { ...idle, gate: pausedFor(hostile), held: heldBy("nodes", hostile) },
      { ...view, gate: { ...openGate(), notes: [hostile] } },
    ])
      await assertInert(planAsMarkdown(each, { ...context, stack: hostile, nodes }));
  });

  for (const [name, filler] of [
    ["ordinary", "x".repeat(200)],
    ["very long", "€".repeat(3_000)],
  ]) {
    it(`fits a comment at 500 nodes with ${name} messages, and counts what it omits`, () => {
      const findings = Array.from({ length: 500 }, (_, index) => ({
        ...(index % 2 === 0 ? warning : blocker),
        node: `worker-${index}`,
        message: `${index} ${filler}`,
        pauses: Array.from({ length: 10 }, (_, each) => `Deployment shop/${index}-${each}`),
      }));
      const text = planAsMarkdown({ ...view, findings }, context);
      assert.ok(Buffer.byteLength(text) <= maxDocumentBytes);
      const section = text.split("Workloads with downtime (5000)")[1]?.split("</details>")[0] ?? "";
      const omitted = Number(/(\d+) more/.exec(section)?.[1]);
      assert.equal(section.split("Deployment").length - 1 + omitted, 5_000);
      assert.match(text, /pulumi-talos-upgrade plan.*\n$/);
    });
  }
});
