import assert from "node:assert/strict";
import { newStack, type StackState } from "./runner/pulumi";
import { drive, startUp } from "./runner/runs";
import { openFixture, type Fixture } from "./runner/fixture";
import { scenarioOf } from "./scenario/scenario";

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

describe("hooks of a run that is killed", () => {
  for (const until of [
    "beforeRun hook",
    "upgrading kube-scheduler",
    "demo-worker-1: drained",
    "demo-worker-1: runs Talos",
    "Compare the talosctl client",
    "afterRun hook",
  ]) {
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
