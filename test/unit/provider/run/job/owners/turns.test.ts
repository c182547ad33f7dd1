import assert from "node:assert/strict";
import { Turns, type TurnState } from "../../../../../../provider/run/job/owners/turns";

const talos = { kind: "talos" } as const;
const turnOf = (name: string) =>
  ({ node: { name }, change: { kind: "upgrade-worker" } }) as TurnState;

describe("Turns", () => {
  it("finds a node's reboot in no Kubernetes hop", () => {
    const turns = new Turns();
    turns.end(turnOf("w-1"), "failed");
    assert.equal(turns.find("w-1", talos)?.outcome, "failed");
    assert.equal(turns.find("w-1", { kind: "kubernetes" }), undefined);
  });

  it("clears only the turns that had passed before the conditions were read", () => {
    const turns = new Turns();
    turns.end(turnOf("earlier"), "passed");
    turns.end(turnOf("failed"), "failed");
    const clear = turns.prepareClearance();
    turns.end(turnOf("meanwhile"), "passed");
    clear();
    const outcomes = ["earlier", "failed", "meanwhile"].map(
      (node) => turns.find(node, talos)?.outcome,
    );
    assert.deepEqual(outcomes, ["followed", "failed", "passed"]);
  });
});
