import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readStoredReboot } from "../../../../cli/plan/stored-reboot";
import { newRebootRequest } from "../../../../provider/model/reboot-request";
import { withTempDirectory } from "../../../support/temp-directory";

const stored = newRebootRequest("earlier", [{ bootId: "1" }]);
const cluster = { type: "pulumi-nodejs:dynamic/talos:Talos", urn: "a", inputs: {} };

describe("readStoredReboot", () => {
  for (const [title, stack, resources, expected, notices] of [
    ["a stack with a request", "dev", [{ ...cluster, inputs: { __reboot: stored } }], stored, 0],
    ["a stack without one", "dev", [cluster], undefined, 0],
    ["a stack that is not created yet", "dev", [], newRebootRequest("now", []), 0],
    ["a stack with two clusters", "dev", [cluster, { ...cluster, urn: "b" }], undefined, 1],
    ["a stack file", undefined, [], undefined, 1],
  ] as const) {
    it(`reads ${title}`, () =>
      withTempDirectory(async (directory) => {
        const script = `#!/bin/sh\necho '${JSON.stringify({ deployment: { resources } })}'\n`;
        writeFileSync(join(directory, "pulumi"), script, { mode: 0o700 });
        const lines: string[] = [];
        const found = await readStoredReboot(
          { stack, value: "now" },
          {
            directory,
            files: { readText: () => Promise.resolve("") },
            variables: { PATH: directory },
            progress: { line: (text) => void lines.push(text) },
          },
        );
        assert.deepEqual([found, lines.length], [expected, notices]);
      }));
  }
});
