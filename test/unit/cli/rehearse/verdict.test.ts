import assert from "node:assert/strict";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import type { ClusterCopy } from "../../../../cli/rehearse/cluster-copy";
import { describeRehearsal } from "../../../../cli/rehearse/describe-rehearsal";
import { rehearsalPage } from "../../../../cli/rehearse/rehearsal-page";
import { planRuns } from "../../../../cli/rehearse/scenarios";
import type { Simulation } from "../../../../cli/rehearse/simulate";
import { runScenario, type ScenarioResult } from "../../../../cli/rehearse/run-scenario";
import { assess, type Preflight, type Rehearsal } from "../../../../cli/rehearse/verdict";
import type { Finding } from "../../../../provider/model/plan";
import { assertLike } from "../../../support/assert-like";
import { buildCopy } from "./build-copy";

const copy: ClusterCopy = { ...buildCopy(), workloads: [] };
const problem = { code: "DRAIN_BLOCKED", why: "A PDB blocks the drain.", next: "Relax it." };
const clean: Preflight = {
  refusals: [],
  findings: [],
  tried: [],
  etcdVoters: 3,
  planEstimateMs: null,
  windowMs: null,
};

function found(severity: Finding["severity"], code: string, message = "Found."): Finding {
  return { severity, code, node: undefined, message, remedy: "Fix it." };
}

interface Case extends Partial<Simulation> {
  /** Null for a saved cluster. */
  readonly preflight?: Partial<Preflight> | null;
  readonly copy?: Partial<ClusterCopy>;
}

describe("the verdict of a rehearsal", () => {
  let faultFree: ScenarioResult;
  let allRuns: readonly ScenarioResult[];

  before(async () => {
    faultFree = await runScenario(copy, { seed: 0, faults: [] });
    allRuns = planRuns(copy).map((run) =>
      run.faults.length === 0 ? faultFree : { ...faultFree, ...run, problem },
    );
  });

  function rehearse({ preflight, results = allRuns, interruption, ...rest }: Case): Rehearsal {
    return assess({
      preflight: preflight === null ? undefined : { ...clean, ...preflight },
      simulated: { copy: { ...copy, ...rest.copy }, simulation: { results, interruption } },
    });
  }

  const textOf = (rehearsal: Rehearsal): string => describeRehearsal(rehearsal, plainTerminal("/"));
  const proseOf = (rehearsal: Rehearsal): string => textOf(rehearsal).replace(/\s+/g, " ");
  const crashed = { kind: "crashed", reason: "out of memory" } as const;
  const cancelled = { kind: "cancelled" } as const;
  const warned = "ready-with-warnings";
  const headlines = {
    ready: /^Ready(?! with)/,
    [warned]: /^Ready with warnings/,
    blocked: /^Blocked/,
  };

  const cases: readonly (readonly [string, () => Case, Rehearsal["verdict"], string])[] = [
    ["no finding", () => ({}), "ready", ""],
    ["a note", () => ({ preflight: { findings: [found("note", "a")] } }), "ready", "a"],
    ["a warning", () => ({ preflight: { findings: [found("warning", "a")] } }), warned, "a"],
    [
      "a blocker",
      () => ({ preflight: { findings: [found("warning", "a"), found("blocker", "b")] } }),
      "blocked",
      "b a",
    ],
    [
      "a webhook that fails",
      () => ({ preflight: { tried: [{ isGood: false, text: "404", remedy: "" }] } }),
      warned,
      "notification-test",
    ],
    ["a short window", () => ({ preflight: { windowMs: 60_000 } }), warned, "window-too-short"],
    ["two etcd members", () => ({ preflight: { etcdVoters: 2 } }), warned, "quorum-at-risk"],
    [
      "an avoidable loss of quorum",
      () => ({ results: allRuns.map((run) => ({ ...run, lostQuorum: true })) }),
      "blocked",
      "quorum-at-risk",
    ],
    ["a gap in the copy", () => ({ copy: { notSimulated: ["Ceph."] } }), warned, "not-simulated"],
    ["a saved cluster", () => ({ preflight: null }), "ready", "preflight-not-checked"],
    [
      "one failed run among successful ones",
      () => ({ results: [...allRuns, { ...faultFree, problem }] }),
      "blocked",
      "DRAIN_BLOCKED",
    ],
    ["a crash", () => ({ results: [], interruption: crashed }), warned, "simulation-crashed"],
    [
      "a crash without preflight checks",
      () => ({ preflight: null, results: [], interruption: crashed }),
      "blocked",
      "simulation-crashed preflight-not-checked",
    ],
    [
      "Ctrl-C after the fault-free run",
      () => ({ results: [faultFree], interruption: cancelled }),
      warned,
      "simulation-cancelled scenarios-skipped",
    ],
  ];
  for (const [title, input, verdict, codes] of cases) {
    it(`is ${verdict} with ${title}, in the text and on the page`, () => {
      const rehearsal = rehearse(input());
      assert.equal(rehearsal.verdict, verdict);
      assert.equal(rehearsal.findings.map(({ code }) => code).join(" "), codes);
      const [headline = ""] = textOf(rehearsal).split("\n");
      assert.match(headline, headlines[verdict]);
      assert.ok(rehearsalPage(rehearsal, { releaseNotes: [], now: 0 }).includes(`>${headline}<`));
    });
  }

  it("matches the golden output", () => {
    const findings = [found("warning", "bare-pod")];
    assertLike(textOf(rehearse({ preflight: { findings } })).split("\n"), [
      "Ready with warnings.",
      "  ! Found. (bare-pod)",
      "    → Fix it.",
      "",
      "Simulated upgrade (6 runs)",
      "  Duration:  ~… min.",
      "  API:       The Kubernetes API stays available.",
      "  Workloads: No workload has downtime.",
      "",
      "If a node fails",
      "  - cp-a does not come back: the upgrade stops, etcd keeps quorum",
      "    (DRAIN_BLOCKED).",
      "  - w-a does not come back: the upgrade stops (DRAIN_BLOCKED).",
      "  - cp-a falls back to its old version: the upgrade stops (DRAIN_BLOCKED).",
      "  - cp-a cannot pull images: the upgrade stops (DRAIN_BLOCKED).",
      "  - w-a cannot be drained: the upgrade stops (DRAIN_BLOCKED).",
      "",
    ]);
  });

  it("reports no duration, pause or failure scenario without a successful fault-free run", () => {
    const scenarios = allRuns.slice(1);
    for (const input of [
      { results: [{ ...faultFree, problem }, ...scenarios] },
      { results: scenarios, interruption: cancelled },
    ]) {
      const rehearsal = rehearse({ ...input, preflight: { windowMs: 36_000_000 } });
      assert.deepEqual([rehearsal.upgrade, rehearsal.failures], [null, []]);
      assert.doesNotMatch(textOf(rehearsal), /\d min|Workloads|window/);
    }
  });

  it("does not deny a pause that the preflight checks predict", () => {
    assert.match(proseOf(rehearse({})), /No workload has downtime/);
    const findings = [found("warning", "last-replica")];
    assert.doesNotMatch(proseOf(rehearse({ preflight: { findings } })), /No workload has downtime/);
  });

  it("gives the plan's estimate as the only duration, and compares the window with it", () => {
    const rehearsal = rehearse({ preflight: { planEstimateMs: 6_000_000 } });
    assert.equal(rehearsal.upgrade?.durationMs, 6_000_000);
    assert.equal(proseOf(rehearsal).match(/~\d/g)?.length, 1);
    const { findings } = rehearse({
      preflight: { planEstimateMs: 6_000_000, windowMs: 5_400_000 },
    });
    assert.ok(findings.some(({ code }) => code === "window-too-short"));
  });

  it("keeps the text short and within 80 columns, and the page complete", () => {
    const findings = Array.from({ length: 30 }, (_, index) =>
      found("warning", "a", `Finding-${index} ${"word ".repeat(500)}`),
    );
    const rehearsal = rehearse({ preflight: { findings } });
    const lines = textOf(rehearsal).split("\n");
    assert.ok(lines.length < 40, String(lines.length));
    assert.deepEqual(
      lines.filter((line) => line.length > 80),
      [],
    );
    assert.match(proseOf(rehearsal), /and 27 more/);
    assert.match(rehearsalPage(rehearsal, { releaseNotes: [], now: 0 }), /Finding-29 /);
  });
});
