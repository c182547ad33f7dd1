import assert from "node:assert/strict";
import { NodeStatuses } from "../../../../../../provider/run/job/owners/node-status";

type Transition =
  "startUpgrade" | "startVerification" | "returnToService" | "contain" | "endTurn" | "excuse";

const views = ["skipped", "inFlight", "outOfService"] as const;

interface Case {
  readonly node: string;
  readonly after: readonly Transition[];
  readonly is: readonly (typeof views)[number][];
}

const rebooted = ["startUpgrade", "startVerification"] as const;

const cases: readonly Case[] = [
  { node: "an untouched node", after: [], is: [] },
  { node: "a node that is down", after: ["startUpgrade"], is: ["skipped", "inFlight"] },
  { node: "a node that is being verified", after: rebooted, is: ["inFlight", "outOfService"] },
  { node: "a verified node", after: [...rebooted, "returnToService"], is: [] },
  {
    node: "a node that did not come back",
    after: ["startUpgrade", "contain"],
    is: ["outOfService"],
  },
  { node: "a node whose turn ended before its reboot", after: ["startUpgrade", "endTurn"], is: [] },
  {
    node: "a node whose turn ended unverified",
    after: [...rebooted, "endTurn"],
    is: ["outOfService"],
  },
  {
    node: "a contained node that is repaired",
    after: ["contain", "startUpgrade"],
    is: ["skipped", "inFlight"],
  },
  { node: "a verified node that awaits its rollback", after: ["excuse"], is: ["skipped"] },
  {
    node: "an unverified node that awaits its rollback",
    after: [...rebooted, "excuse"],
    is: views,
  },
  {
    node: "a node that cannot be rolled back",
    after: ["contain", "excuse"],
    is: ["skipped", "outOfService"],
  },
  {
    node: "a node that was rolled back and is being verified",
    after: ["excuse", ...rebooted],
    is: ["inFlight", "outOfService"],
  },
  {
    node: "a node whose rollback did not help",
    after: ["excuse", ...rebooted, "excuse", "endTurn"],
    is: ["skipped", "outOfService"],
  },
];

describe("NodeStatuses", () => {
  for (const { node, after, is } of cases) {
    it(`${is.includes("skipped") ? "lets the safety checks skip" : "has the safety checks read"} ${node}`, () => {
      const nodes = new NodeStatuses();
      for (const transition of after) nodes[transition]("worker-1");

      assert.deepEqual(
        views.filter((view) => nodes[view].has("worker-1")),
        is,
      );
    });
  }

  it("shows a drain that has already begun when another node returns", () => {
    const nodes = new NodeStatuses();
    nodes.startUpgrade("worker-1");
    nodes.startUpgrade("worker-2");
    const { inFlight } = nodes;

    nodes.returnToService("worker-1");

    assert.deepEqual([...inFlight], ["worker-2"]);
  });
});
