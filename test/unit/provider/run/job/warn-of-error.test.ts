import assert from "node:assert/strict";
import type { Message } from "../../../../../provider/errors/message";
import { render } from "../../../../../provider/errors/render";
import type { UpgradeRun } from "../../../../../provider/run/job/run-state";
import { createStopping } from "../../../../../provider/run/job/stopping";
import { warnOfError } from "../../../../../provider/run/job/warn-of-error";
import { sampleError } from "../../../../support/sample-error";

describe("warnOfError", () => {
  const cases = [
    [undefined, false],
    ["lease-lost", false],
    ["versions-changed", false],
    ["deadline", true],
    ["cancelled", true],
  ] as const;
  for (const [cause, hasCode] of cases)
    it(`${hasCode ? "keeps" : "omits"} the code after ${cause ?? "a failure"}`, () => {
      const stopping = createStopping({ clock: { now: () => 0 } });
      if (cause !== undefined) stopping.requestStop({ cause, reason: cause });
      const lines: string[] = [];
      const reporter = { warn: (line: Message) => void lines.push(render(line)) };
      const ports = { reporter } as unknown as UpgradeRun["ports"];
      warnOfError({ ports, stopping }, "Cannot clean up:", sampleError("CLUSTER_UNREACHABLE"));
      assert.deepEqual(
        lines.map((line) => /^Code: /m.test(line)),
        [hasCode],
      );
    });
});
