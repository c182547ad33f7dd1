import assert from "node:assert/strict";
import { viewAsJson } from "../../../cli/plan/view";
import { planAsMarkdown } from "../../../cli/plan/plan-markdown";
import { render } from "../../../provider/errors/render";
import { assumedPace } from "../../../provider/plan/lines/estimate";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { pastedSettings } from "../../support/paste";
import { withSettings } from "../runner/config-commands";
import { adoptedStack, rowsOf } from "./adopted-stack";
import { installGuardedApps, installHomeLab, homeLabConsent } from "./home-lab";
import { assertRecorded } from "./recorded";

const patch = { talosVersion: "1.13.14", allow: homeLabConsent };
const minors = { ...patch, talosVersion: "1.14.8", kubernetesVersion: "1.36.8" };

/** What Pulumi's own table, outputs and counts take. */
const pulumiRows = 16;

async function homeLab(workers: number) {
  const stack = await adoptedStack({ controlPlanes: 3, workers, workloads: [] });
  installHomeLab(stack.sim);
  return stack;
}

describe("the screens of a cluster with 190 workloads", () => {
  let stack: Awaited<ReturnType<typeof homeLab>>;
  let plan: Awaited<ReturnType<typeof stack.plan>>;

  before(async () => {
    stack = await homeLab(3);
    plan = await stack.plan(patch);
  });

  it("the preview of a patch", async () => {
    assertRecorded("large-preview", await stack.preview(patch));
  });

  // docs/preview.svg shows this screen.
  it("the preview of two minors", async () => {
    assertRecorded("large-minors", await stack.preview(minors));
  });

  it("the plan of a patch", () => {
    assertRecorded("large-plan", plan.text);
  });

  it("fit two minors on one screen, with every loss and required action", async () => {
    const [preview, { text }] = [await stack.preview(minors), await stack.plan(minors)];
    assert.ok(rowsOf(preview) + pulumiRows <= 55, preview);
    assert.ok(rowsOf(text, 0) <= 55, text);
    for (const code of [
      "application-needs-action",
      "etcd-minor-upgrade",
      "stored-configurations",
      "time-sync-uses-nts",
    ])
      for (const screen of [preview, text]) assert.ok(screen.includes(`(${code})`), screen);
    for (const screen of [preview, text]) assert.match(screen, /Lose local data +2 /);
    assert.match(preview, /starts neither etcd nor the kubelet/);
    for (const screen of [preview, text]) assert.doesNotMatch(screen, /\w ?…/);
  });

  it("fit a patch into 40 rows", async () => {
    assert.ok(rowsOf(await stack.preview(patch)) + pulumiRows <= 40);
    assert.ok(rowsOf(plan.text, 0) <= 40, plan.text);
  });

  it("omit no workload from the details, the JSON and the pull request", () => {
    const pace = assumedPace({ controlPlaneNodes: 3, workers: 3 });
    const outputs = [
      plan.details,
      JSON.stringify(viewAsJson(plan.view)),
      planAsMarkdown(plan.view, { stack: "prod", nodes: [], pace, advisories: [] }),
    ];
    const counts = (output: string): readonly number[] =>
      ["web", "bot", "library", "cache", "store"].map(
        (prefix) => new Set(output.match(RegExp(`/${prefix}-\\d\\d`, "g"))).size,
      );
    for (const output of outputs) assert.deepEqual(counts(output), [41, 45, 45, 14, 30]);
  });

  it("advise no second replica for a workload with a volume or the strategy Recreate", async () => {
    const { view } = await stack.plan({ ...patch, drain: { surge: false } });
    const advised = view.findings.flatMap(
      ({ remedy }) => /second replica[^.]*/.exec(render(remedy))?.[0] ?? [],
    );
    assert.match(advised.join(), /\/web-/);
    assert.doesNotMatch(advised.join(), /\/(?:bot|library)-/);
  });

  it("warn of a maintenance window that only the pulls would outlast", async () => {
    const [start, end] = [0, 25].map((minutes) =>
      new Date(stack.sim.clock.now() + minutes * 60_000).toISOString().slice(11, 16),
    );
    const maintenanceWindows = [{ start, end }];
    const { view } = await stack.plan({ ...patch, maintenanceWindows });
    assert.ok(view.findings.some(({ code }) => code === "window-too-short"));
  });

  it("keep the time for pulls out of the input plan", async () => {
    const withoutSurge = await stack.plan({ ...patch, drain: { timeoutSeconds: 100 } });
    assert.deepEqual(withoutSurge.view.plan.lines, plan.view.plan.lines);
    assert.notEqual(withoutSurge.text.split("\n", 1)[0], plan.text.split("\n", 1)[0]);
  });
});

describe("the screens of a cluster with 53 nodes and many blockers", () => {
  it("take five more rows for each kind, whose pasted commands resolve all", async () => {
    const stack = await homeLab(50);
    assert.ok(rowsOf(await stack.preview(minors)) + pulumiRows <= 55);
    installGuardedApps(stack.sim, 25);
    for (let worker = 1; worker <= 12; worker += 1)
      injectDefect(stack.sim, { kind: "bare-pod", node: `demo-worker-${worker}` });
    const [refusal, { text }] = [await stack.preview(patch), await stack.plan(minors)];
    assertRecorded("large-refusal", refusal);
    assert.ok(rowsOf(refusal) + pulumiRows <= 50, refusal);
    assert.ok(rowsOf(text, 0) <= 65, text);
    const pasted = withSettings(patch, pastedSettings(refusal));
    assert.doesNotMatch(await stack.preview(pasted), /^error/m);
  });
});
