import assert from "node:assert/strict";
import { stateOf } from "../../../../../../provider/run/job/owners/judge";
import {
  chooseTest,
  decideVerdict,
  type FaultFacts,
  type TestFacts,
} from "../../../../../../provider/run/analysis/signals/pod-verdict";

describe("chooseTest", () => {
  const movable: FaultFacts = {
    isConfirmed: false,
    pointsAtCluster: false,
    canMove: true,
    hasWaited: false,
    isTestedByRevert: false,
  };
  for (const [facts, expected] of [
    [{}, "move"],
    [{ canMove: false }, "compare"],
    [{ hasWaited: true }, "compare"],
    [{ isTestedByRevert: true }, "compare"],
    [{ pointsAtCluster: true }, "cluster"],
    [{ pointsAtCluster: true, canMove: false }, "cluster"],
    [{ isConfirmed: true }, "none"],
    [{ isConfirmed: true, pointsAtCluster: true }, "none"],
  ] as const)
    it(`is ${expected} for ${JSON.stringify(facts)}`, () => {
      assert.equal(chooseTest({ ...movable, ...facts }), expected);
    });
});

describe("decideVerdict", () => {
  const usual = {
    wasRescued: false,
    mayNeedOnlyRestart: false,
    isQuicklyReverted: false,
    hasWaited: false,
  };
  type Row = [TestFacts["test"], TestFacts["outcome"], Partial<TestFacts>, string];
  // prettier-ignore
  const rows: readonly Row[] = [
    ["move", "works", {}, "confirmed, report"],
    ["move", "works", { mayNeedOnlyRestart: true }, "open, observe"],
    ["move", "works", { mayNeedOnlyRestart: true, wasRescued: true }, "confirmed, report"],
    ["move", "recovers-late", {}, "open, observe"],
    ["move", "recovers-late", { wasRescued: true }, "confirmed, report"],
    ["move", "keeps-failing", {}, "cleared, clear"],
    ["move", "keeps-failing", { wasRescued: true }, "cleared, clear"],
    ["move", "untested", {}, "open, report"],
    ["move", "needs-rollback", {}, "open, wait"],
    ["move", "needs-rollback", { isQuicklyReverted: true }, "open, report"],
    ["compare", "works", {}, "confirmed, wait"],
    ["compare", "works", { hasWaited: true, mayNeedOnlyRestart: true }, "confirmed, report"],
    ["compare", "keeps-failing", {}, "cleared, clear"],
    ["compare", "untested", {}, "open, wait"],
    ["compare", "needs-rollback", {}, "open, wait"],
    ["compare", "needs-rollback", { hasWaited: true }, "open, report"],
    ["compare", "needs-rollback", { isQuicklyReverted: true }, "open, report"],
  ];
  for (const [test, outcome, facts, expected] of rows)
    it(`${test} with the outcome ${outcome} and ${JSON.stringify(facts)}: ${expected}`, () => {
      const { evidence, next } = decideVerdict({ ...usual, test, outcome, ...facts });
      assert.equal(`${stateOf(evidence)}, ${next}`, expected);
    });
});
