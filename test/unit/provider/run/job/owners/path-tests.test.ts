import assert from "node:assert/strict";
import { PathTests } from "../../../../../../provider/run/job/owners/path-tests";

const nodes = ["a", "b", "c", "d", "e"];
const works = { dns: { kind: "works" } } as const;
const minuteMs = 60_000;

/** Each node was tested a millisecond after the one before. */
function tested(): PathTests {
  const tests = new PathTests();
  nodes.forEach((node, index) => tests.note(node, works, index));
  return tests;
}

describe("PathTests", () => {
  it("has every node due in a new job, and again once its tests have expired", () => {
    assert.deepEqual(new PathTests().takeDue(nodes, 0), nodes);
    const tests = tested();
    assert.deepEqual(tests.takeDue(nodes, 10), []);
    tests.expire("c");
    assert.deepEqual(tests.takeDue(nodes, 10), ["c"]);
    tests.expire();
    assert.deepEqual(tests.takeDue(nodes, 10), nodes);
  });

  it("takes three nodes in turn, the oldest tests first, and then pauses", () => {
    const tests = tested();
    const due = tests.takeDue(nodes, minuteMs);
    assert.deepEqual(due, ["a", "b", "c"]);
    for (const node of due) tests.note(node, works, minuteMs);
    assert.deepEqual(tests.takeDue(nodes, minuteMs + 1), []);
    assert.deepEqual(tests.takeDue(nodes, 2 * minuteMs), ["d", "e", "a"]);
  });

  it("gives the suspects a rotation of their own", () => {
    assert.deepEqual(tested().takeDue(nodes, minuteMs, ["e"]), ["a", "b", "c", "e"]);
  });

  it("keeps a node due for as long as one of its paths fails", () => {
    const tests = tested();
    tests.note("e", { pod: { kind: "fails", symptom: "", hosts: [] } }, 5);
    tests.note("e", works, 6);
    assert.deepEqual(tests.takeDue(nodes, 7), ["e"]);
  });

  it("prefers a node whose DNS had no target", () => {
    const tests = tested();
    tests.note("e", { dns: { kind: "no-target", reason: "" } }, minuteMs);
    assert.deepEqual(tests.takeDue(nodes, minuteMs), ["e", "a", "b"]);
  });
});
