import assert from "node:assert/strict";
import {
  isReleasedByOperator,
  type Outlook,
  type PdbCoverage,
  pdbOutlook,
  toleratedDisruptions,
} from "../../../../provider/disruption/pdb-outlook";
import type { AddOn, PrimaryRule } from "../../../../provider/model/add-on";
import type { PdbFacts } from "../../../../provider/ports";
import { buildPdbFacts, buildPodFacts } from "../run/pods";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { inCrashLoop } from "../../../support/pods";

/** A pod's label `app` selects one of these rules for primaries, and a PDB's name selects its release. */
const primaryRules: Readonly<Record<string, Omit<PrimaryRule, "labels">>> = {
  any: { switchover: "on-cordon" },
  all: { switchover: "on-cordon", needsAllReplicas: true },
  optional: { switchover: "if-configured" },
  fixed: { switchover: "never" },
};
const addOns: readonly AddOn[] = [
  ...Object.entries(primaryRules).map(([name, rule]) => ({
    name,
    pods: [{ labels: `app=${name}` }],
    primary: { labels: [`app=${name}`], ...rule },
  })),
  {
    name: "releases",
    pdbs: (["on-cordon", "on-drain", "after-recovery", "if-configured"] as const).map(
      (release) => ({ name: release, release }),
    ),
  },
];
const brokenPods = { matchLabels: { broken: "true" } };

const ready = buildPodFacts({ node: "other" });
const starting = { ...ready, ready: false };
const failing = { ...starting, ...inCrashLoop };
const knownBroken = { ...starting, labels: brokenPods.matchLabels };
const job = buildPodFacts({ runsToCompletion: true });
const onSameNode = (pod: PodFacts): PodFacts => ({ ...pod, node: "demo-worker-1" });

/** By default the PDB requires both of its two replicas. */
function covered(facts: Partial<PdbFacts>, pods = [buildPodFacts()]): PdbCoverage {
  return { pdb: buildPdbFacts(facts), pods };
}

function primary(rule: string, siblingPods?: PodFacts[], expectedPods = 1): PdbCoverage {
  const counts = { expectedPods, currentHealthy: expectedPods, desiredHealthy: expectedPods };
  return covered({ ...counts, ...(siblingPods && { siblingPods }) }, [
    buildPodFacts({ labels: { app: rule } }),
  ]);
}

describe("a PodDisruptionBudget that allows no disruption", () => {
  type Row = readonly [string, PdbCoverage, Outlook, isReleased: boolean];
  // prettier-ignore
  const rows: readonly Row[] = [
    ["all replicas are required", covered({}), "never", false],
    ["all replicas are required, and one is starting", covered({ currentHealthy: 1, unreadyPods: [starting] }), "never", false],
    ["all replicas are ready, and its status lags", covered({ desiredHealthy: 1 }), "never", false],
    ["its pods run to completion", covered({}, [job]), "finishing", false],
    ["only some of them do", covered({}, [job, buildPodFacts()]), "never", false],
    ["a spare replica is starting", covered({ expectedPods: 3, unreadyPods: [starting] }), "recovering", false],
    ["a spare replica is failing", covered({ expectedPods: 3, unreadyPods: [failing] }), "degraded", false],
    ["a spare replica is known to be broken", covered({ expectedPods: 3, unreadyPods: [knownBroken] }), "degraded", false],
    ["one of two spare replicas is failing", covered({ expectedPods: 4, unreadyPods: [failing, starting] }), "recovering", false],
    ["an unknown operator owns it", covered({ controller: { kind: "Store", name: "a" } }), "operator", false],
    ["it is released on a cordon", covered({ name: "on-cordon" }), "on-cordon", true],
    ["it is released during the drain", covered({ name: "on-drain" }), "recovering", true],
    ["it is released after a recovery", covered({ name: "after-recovery" }), "recovering", false],
    ["it is released with a setting", covered({ name: "if-configured" }), "if-configured", false],
    ["a primary has no replica", primary("any"), "never", false],
    ["a primary has a ready replica", primary("any", [ready]), "on-cordon", true],
    ["a primary's only replica is on its node", primary("any", [onSameNode(ready)]), "on-cordon", false],
    ["a primary has replicas on its node and on another", primary("all", [onSameNode(starting), ready]), "on-cordon", true],
    ["a primary's replicas are all failing", primary("any", [failing]), "degraded", true],
    ["one of a primary's replicas is starting", primary("any", [failing, starting]), "recovering", true],
    ["a switchover needs only the ready replica", primary("any", [ready, failing]), "on-cordon", true],
    ["a switchover needs a starting replica too", primary("all", [ready, starting]), "recovering", true],
    ["a switchover needs a failing replica too", primary("all", [ready, starting, failing]), "degraded", true],
    ["a switchover does not need a Pending replica", primary("all", [ready, { ...starting, phase: "Pending" }]), "on-cordon", true],
    ["a switchover depends on a setting", primary("optional", [ready]), "if-configured", true],
    ["the operator never switches over", primary("fixed", [ready]), "never", false],
    ["it covers more than the primary", primary("any", [ready], 2), "never", false],
  ];
  for (const [title, coverage, outlook, isReleased] of rows)
    it(`${title}: ${outlook}, ${isReleased ? "released" : "not released"} by an operator`, () => {
      assert.equal(pdbOutlook(coverage, addOns, brokenPods), outlook);
      assert.equal(isReleasedByOperator(coverage, addOns), isReleased);
    });
});

describe("the disruptions that a recovered PodDisruptionBudget tolerates", () => {
  for (const [facts, expected] of [
    [{}, 0],
    [{ disruptionsAllowed: 2 }, 2],
    [{ expectedPods: 5 }, 3],
    [{ name: "after-recovery" }, 1],
  ] as const)
    it(`${JSON.stringify(facts)}: ${expected}`, () => {
      assert.equal(toleratedDisruptions(covered(facts), addOns), expected);
    });
});
