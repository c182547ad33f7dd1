import assert from "node:assert/strict";
import { NodeComparisons } from "../../../../../../provider/run/job/owners/node-comparisons";

const [first, second] = [{ bootId: "first hop" }, { bootId: "second hop" }];

describe("NodeComparisons", () => {
  it("knows the first comparison of each boot, and the last of the node", () => {
    const comparisons = new NodeComparisons();
    comparisons.noteComparison("w-1", first, 10);
    comparisons.noteComparison("w-1", first, 20);
    assert.deepEqual(
      [comparisons.firstComparedAt(first), comparisons.lastComparedAt("w-1")],
      [10, 20],
    );
    assert.equal(comparisons.firstComparedAt(second), undefined);
  });

  it("applies nothing of one hop to the next", () => {
    const comparisons = new NodeComparisons();
    comparisons.noteIntact("network", first);
    comparisons.addPressure(first, 10);
    comparisons.addPressure(first, 5);
    const known = [first, second].map((boot) => [
      comparisons.wasIntact("network", boot),
      comparisons.wasIntact("inventory", boot),
      comparisons.pressureMs(boot),
    ]);
    assert.deepEqual(known, [
      [true, false, 15],
      [false, false, 0],
    ]);
  });
});
