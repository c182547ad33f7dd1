import assert from "node:assert/strict";
import {
  warnOfOtherNodes,
  warnOncePerKind,
} from "../../../../../provider/run/job/repeated-warnings";
import { newProgress, type RunState } from "../../../../../provider/run/job/run-state";

describe("warnOncePerKind", () => {
  it("warns of the first node at once, and of all others together at the end", () => {
    const warnings: string[] = [];
    const reporter = { warn: (line: string) => warnings.push(line), info: () => undefined };
    const run = { progress: newProgress(), ports: { reporter } } as unknown as RunState;
    for (const index of [1, 2, 3, 4]) {
      const [node, name] = [`w-${index}`, `data-${index}`];
      warnOncePerKind(run, { kind: "volume", node, message: name, objects: [{ name }] });
    }
    warnOncePerKind(run, { kind: "other", node: "w-4", message: "web" });
    warnOfOtherNodes(run);
    assert.deepEqual(
      warnings.map((line) => line.match(/data-\d|web/g)?.join()),
      ["data-1", "web", "data-2,data-3,data-4"],
    );
  });
});
