import assert from "node:assert/strict";
import {
  type ChangeState,
  classifyNode,
  hasOwnChange,
  isControl,
  type NodeChangeFacts,
} from "../../../../../../provider/run/job/hop/change-state";

const nothing: NodeChangeFacts = {
  isRecorded: false,
  runsRecordedChange: false,
  hasChange: false,
  isInTurn: false,
  isRolledBack: false,
  runsPrevious: false,
};
const waiting = { runsPrevious: true };
const begun = { ...waiting, isRecorded: true };
const installed = { isRecorded: true, runsRecordedChange: true, hasChange: true };

type Use = "control" | "own change" | "neither";

describe("classifyNode", () => {
  // prettier-ignore
  const rows: readonly [string, Partial<NodeChangeFacts>, ChangeState["kind"], Use][] = [
    ["waits for its turn", waiting, "unchanged", "control"],
    ["runs the broken version that a repair replaces", {}, "unchanged", "neither"],
    ["is drained, and not recorded yet", { ...waiting, isInTurn: true }, "unchanged", "control"],
    ["installs", { ...begun, isInTurn: true }, "changing", "neither"],
    ["has booted, and is not verified yet", { ...installed, isInTurn: true }, "changing", "own change"],
    ["has passed", installed, "changed", "own change"],
    ["has only the first kubelet in a Talos hop", { ...waiting, runsRecordedChange: true }, "changed", "own change"],
    ["this job has rolled back, whatever the snapshot says", { ...begun, hasChange: true, isRolledBack: true }, "reverted", "control"],
    ["is in the turn of its rollback", { ...begun, isInTurn: true, isRolledBack: true }, "reverted", "control"],
    ["has fallen back", begun, "reverted", "neither"],
    ["someone else has upgraded", { hasChange: true }, "foreign", "neither"],
    ["has the version, but is still pending", { ...waiting, hasChange: true }, "foreign", "neither"],
    ["has replaced a changed machine", { isRecorded: true, hasChange: true }, "foreign", "neither"],
  ];
  for (const [title, facts, kind, use] of rows)
    it(`is ${kind} for a node that ${title}`, () => {
      const state = classifyNode({ ...nothing, ...facts });
      assert.deepEqual(
        [state.kind, isControl(state), hasOwnChange(state)],
        [kind, use === "control", use === "own change"],
      );
    });
});
