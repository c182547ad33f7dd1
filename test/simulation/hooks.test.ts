import assert from "node:assert/strict";
import { newStack, type StackState } from "./runner/pulumi";
import { drive, startUp } from "./runner/runs";
import { openFixture, type Fixture } from "./runner/fixture";
import { scenarioOf } from "./scenario/scenario";
import { readView } from "../../cli/plan/read-view";
import { verdictOf as planVerdict } from "../../cli/plan/view";
import { readStatus, verdictOf as statusVerdict } from "../../cli/status";
import { parseRequest } from "../../provider/inputs/parse-request";
import { requestedOf } from "../../provider/lifecycle/engine/properties";
import { runInVirtualTime } from "../../simulator/in-process";
import { startProcess } from "./runner/engine-process";

const command = (name: string) => [{ command: [name] }];
const scenario = scenarioOf({
  seed: 1,
  sim: {
    controlPlanes: 1,
    workers: 1,
    talosVersion: "1.12.0",
    kubernetesVersion: "1.34.1",
    workloads: [],
  },
  request: {
    talosVersion: "1.13.0",
    kubernetesVersion: "1.35.1",
    allow: ["control-plane-downtime"],
    lease: { waitSeconds: 1_200 },
    hooks: { beforeRun: command("set"), afterRun: command("clear") },
  },
});

interface Up {
  readonly name: string;
  readonly stack: StackState;
  /** Collects the names of the hooks that are called. */
  readonly calls: string[];
  /** The process is killed after a line that contains this text. */
  readonly until?: string;
}

/** One `pulumi up`. Returns whether it succeeded. */
async function runUp(fixture: Fixture, { name, stack, calls, until }: Up): Promise<boolean> {
  let isKilled = false;
  const run = startUp(fixture, {
    name,
    stack,
    external: { run: ({ command: [program = ""] }) => void calls.push(program) },
    onLine: (text) => {
      if (until !== undefined && text.includes(until)) isKilled = true;
    },
  });
  await drive(fixture.clock, () => isKilled || run.isOver());
  run.kill();
  return run.outcome?.kind === "done";
}

/** What a new process reports as pending, once the killed run's operations have finished. */
async function readPending({ sim, files, clock, request: inputs }: Fixture) {
  const settle = <T>(work: Promise<T>) => runInVirtualTime({ clock }, work);
  await settle(new Promise<void>((resolve) => clock.after(3_600_000, resolve)));
  const { lifecycle, dependencies } = startProcess({
    sim,
    files,
    name: "reader",
    onLine: () => undefined,
  });
  const parsed = parseRequest(inputs, dependencies.inputContext());
  assert.ok(parsed.kind === "request");
  const checked = await settle(lifecycle.check({}, inputs));
  const { view } = await settle(readView(parsed.request, { checksBackup: false }, dependencies));
  const status = await settle(readStatus(parsed.request, true, dependencies));
  // These outputs already have the live versions, so that only what is pending makes a difference.
  const { props } = await settle(
    lifecycle.read("id", { ...inputs, requested: requestedOf(inputs) }),
  );
  const { changes } = await settle(lifecycle.diff("id", props, checked.inputs));
  return {
    verdicts: [
      changes ? "pending" : "nothing",
      planVerdict(view),
      statusVerdict(status, dependencies.clock.now()),
    ],
    preview: checked.inputs["plan"] as readonly string[],
    plan: view.plan.lines,
    status: status.pending,
  };
}

const killPoints = [
  "beforeRun hook",
  "runs control plane",
  "demo-worker-1: drained",
  "demo-worker-1: runs Talos",
  "Compare the talosctl client",
  "afterRun hook",
];

describe("status, plan and the preview after a run is killed", () => {
  const withoutHooks = { ...scenario, request: { ...scenario.request, hooks: {} } };
  for (const [name, given, points] of [
    ["with hooks", scenario, killPoints],
    ["without hooks", withoutHooks, ["Verify the cluster."]],
  ] as const)
    for (const until of points)
      it(`agree ${name}: killed at "${until}"`, async () => {
        const fixture = await openFixture(given);
        assert.equal(
          await runUp(fixture, { name: "killed", stack: newStack(), calls: [], until }),
          false,
        );
        const { verdicts, preview, plan, status } = await readPending(fixture);
        assert.deepEqual(verdicts, ["pending", "pending", "pending"]);
        assert.deepEqual(status, plan);
        // A verification alone is an update without steps.
        assert.deepEqual(preview, given === scenario ? plan : []);
      });
});

describe("hooks of a run that is killed", () => {
  for (const until of killPoints) {
    it(`are completed by the next run: killed at "${until}"`, async () => {
      const fixture = await openFixture(scenario);
      const stack = newStack();
      const calls: string[] = [];
      assert.equal(await runUp(fixture, { name: "killed", stack, calls, until }), false);
      let isDone = false;
      for (let run = 1; run <= 5 && !isDone; run += 1)
        isDone = await runUp(fixture, { name: `run-${run}`, stack, calls });
      assert.ok(isDone);
      assert.equal(calls.at(-1), "clear", calls.join());
      // The next run must first clear what the killed run set.
      assert.doesNotMatch(calls.join(), /set,set/);
    });
  }
});
