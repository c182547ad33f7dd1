import assert from "node:assert/strict";
import { firstInterventionSeed, firstRecoverySeed } from "./generate-fleet";
import { interventionActions } from "./scenario";
import { failingSeeds, tallyFleets, tallyLines } from "./tally";

/** For `npm run test:all`. To run more, see `npm run simulate -- --help`. */
const scenarios = 300;

/** An invariant says nothing unless its situation occurs. */
const required = [
  ...["canary", "production"].flatMap((ring) =>
    ["rollback-gets-through", "fix-gets-through"].map((goal) => `${goal} in ${ring}`),
  ),
  "healthy-ring-proceeds in canary",
  "soaked-version-installs in production",
  ...["SOAK_FAILED", "NODE_HAS_LESS", "HEALTH_CHECK_CLOSED", "NODE_FELL_BACK"].map(
    (code) => `retry after ${code}`,
  ),
  ...["pause", "unreachable", "not-ready", "node-down", "cluster-down", "etcd", "check"].map(
    (kind) => `job during ${kind}`,
  ),
  ...["no-broken-version", "no-rolled-back-version", "gate-needs-soak", "canary-pause-holds"].map(
    (invariant) => `${invariant} applies`,
  ),
  ...[
    "a new worker",
    "a reinstalled worker",
    "a closed window",
    "a window that closed during a run",
    "refused requests",
    "a locked worker",
    "a slow check",
    "a kill in a path of several hops",
    "a failed preview",
    "an outage",
    "raising both versions",
    "sparse jobs",
    "a skipped version",
  ].map((event) => `open after ${event}`),
  "killed",
  "stopped",
];

describe("simulated fleets from seeds", () => {
  it(`${scenarios} scenarios reach every situation, and violate no invariant`, async () => {
    const tally = await tallyFleets(1, scenarios);
    assert.deepEqual(failingSeeds(tally), [], tallyLines(tally).join("\n"));
    assert.deepEqual(
      required.filter((name) => !tally.situations.has(name)),
      [],
    );
  });

  it("40 scenarios with an operator or an autoscaler at the failed worker violate no invariant", async () => {
    const tally = await tallyFleets(firstInterventionSeed, 40);
    assert.deepEqual(failingSeeds(tally), [], tallyLines(tally).join("\n"));
    for (const action of interventionActions)
      for (const when of ["during a job", "between jobs"])
        assert.ok(tally.situations.has(`${action} ${when}`), `${action} ${when}`);
  });

  it("30 scenarios with refreshes and automatic rollbacks violate no invariant", async () => {
    const tally = await tallyFleets(firstRecoverySeed, 30);
    assert.deepEqual(failingSeeds(tally), [], tallyLines(tally).join("\n"));
    for (const name of [
      "rolled back by a run",
      "open after a reverted request",
      "open after refreshes",
    ])
      assert.ok(tally.situations.has(name), name);
  });
});
