import assert from "node:assert/strict";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { attachChecker, type InvariantChecker } from "../../simulator/invariants";
import { leaseHolders } from "./interrupts/check-cell";
import { drive, codesOf, pass, type Running, startUp } from "./runner/runs";
import { openFixture, type Fixture } from "./runner/fixture";
import type { Scenario } from "./scenario/scenario";
import { assertReached, invariantsOfOneRun, invariantOptions } from "./oracle/check-success";

const minute = 60_000;

function scenarioOf(sim: Scenario["sim"], request: Properties = {}): Scenario {
  return {
    seed: 1,
    sim: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1", workloads: [], ...sim },
    defects: [],
    request: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", ...request },
    faults: [],
    kills: [],
    refreshes: [],
    destroys: false,
  };
}

interface Upgraders {
  readonly fixture: Fixture;
  readonly checker: InvariantChecker;
  readonly start: (name: string, request?: Properties, onLine?: (line: string) => void) => Running;
  readonly until: (isOver: () => boolean) => Promise<void>;
}

async function openUpgraders(scenario: Scenario): Promise<Upgraders> {
  const fixture = await openFixture(scenario);
  const { sim, clock } = fixture;
  return {
    fixture,
    checker: attachChecker(
      sim,
      invariantsOfOneRun(fixture.request),
      invariantOptions(fixture.request),
    ),
    start: (name, request = {}, onLine = () => undefined) =>
      startUp(fixture, { name, request, onLine }),
    until: (isOver) => drive(clock, isOver),
  };
}

function assertUpgraded({ fixture, checker }: Upgraders): void {
  assert.deepEqual(checker.finish(), []);
  assertReached(fixture.sim, fixture.request, [...fixture.sim.nodes.keys()]);
  assert.deepEqual(leaseHolders(fixture.sim), [], "nobody holds the Lease");
}

function disruptionsIn({ fixture }: Upgraders): number {
  return fixture.sim.log.filter(({ action }) => action === "down").length;
}

describe("two upgraders of one cluster", () => {
  const five = { controlPlanes: 3, workers: 2 };

  it("the second waits if configured to, and finds everything done", async () => {
    const upgraders = await openUpgraders(scenarioOf(five));
    const first = upgraders.start("first");
    await pass(upgraders.fixture, minute);
    const second = upgraders.start("second", { lease: { waitSeconds: 86_400 } });
    await upgraders.until(() => first.isOver() && second.isOver());
    assert.equal(first.outcome?.kind, "done");
    assert.equal(second.outcome?.kind, "done");
    assert.ok(
      second.lines.some((line) => line.startsWith("waiting for the Lease of simulated@demo")),
    );
    assert.equal(disruptionsIn(upgraders), 5);
    assertUpgraded(upgraders);
  });

  /** Waits until the first run has taken down a node of this kind. */
  const untilDown = async ({ fixture, until }: Upgraders, kind: RegExp): Promise<void> => {
    const isDown = () =>
      [...fixture.sim.nodes.values()].some(({ name, isUp }) => !isUp && kind.test(name));
    await until(isDown);
  };

  for (const kind of [/control-plane/, /worker/]) {
    it(`a run that starts while a node is down reports the first run, not a broken node (${kind.source})`, async () => {
      const upgraders = await openUpgraders(scenarioOf(five));
      const first = upgraders.start("first");
      await untilDown(upgraders, kind);
      const refused = upgraders.start("refused");
      const waiting = upgraders.start("waiting", { lease: { waitSeconds: 86_400 } });
      await upgraders.until(() => refused.isOver());
      assert.deepEqual(codesOf(refused), ["LEASE_HELD"]);
      const preview = refused.lines.filter((line) => line.includes("(upgrade-under-way)"));
      assert.equal(preview.length, 1);
      assert.match(preview[0] ?? "", /process 1 has owned its Lease .* in progress: .*demo-/);
      assert.ok(!refused.lines.some((line) => line.includes("remove it from the cluster")));
      await upgraders.until(() => first.isOver() && waiting.isOver());
      assert.deepEqual([first.outcome?.kind, waiting.outcome?.kind], ["done", "done"]);
      assert.equal(disruptionsIn(upgraders), 5);
      assertUpgraded(upgraders);
    });
  }

  it("an up right after a run was terminated during a boot waits for the node and resumes", async () => {
    const upgraders = await openUpgraders(scenarioOf(five));
    const first = upgraders.start("first");
    await untilDown(upgraders, /control-plane/);
    let isDead = false;
    void first.end("SIGINT").then(() => (isDead = true));
    await upgraders.until(() => isDead);
    const next = upgraders.start("next");
    await upgraders.until(() => next.isOver());
    assert.equal(next.outcome?.kind, "done");
    assert.ok(next.lines.some((line) => /^The Lease .* This run releases it/.test(line)));
    assertUpgraded(upgraders);
  });

  it("the reboot of a single control-plane node outlasts the Lease, but no other run acquires it", async () => {
    const allow = ["control-plane-downtime", "etcd-minor-crossing"];
    const upgraders = await openUpgraders(
      scenarioOf(
        { controlPlanes: 1, workers: 1, durations: { boot: 240_000 } },
        { allow, lease: { durationSeconds: 15 } },
      ),
    );
    const first = upgraders.start("first");
    const others: Running[] = [];
    while (!first.isOver()) {
      others.push(upgraders.start(`other-${others.length}`, { lease: { waitSeconds: 30 } }));
      await pass(upgraders.fixture, 20_000);
    }
    await upgraders.until(() => others.every((other) => other.isOver()));
    assert.equal(first.outcome?.kind, "done");
    assert.equal(disruptionsIn(upgraders), 2);
    assertUpgraded(upgraders);
  });
});
