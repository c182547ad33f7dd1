import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { tempDirectory } from "../../support/temp-directory";

describe("preloadFfi", () => {
  it("hides the warning that the serialization of a provider causes, and no other", () => {
    // With --eval, all built-in modules would be globals, which the SDK loads too.
    const file = join(tempDirectory(), "program.cjs");
    const sdk = join(projectRoot(), "node_modules/@pulumi/pulumi/runtime/closure/serializeClosure");
    const script = `
      require(${JSON.stringify(join(projectRoot(), "provider/ffi-warning.ts"))}).preloadFfi();
      const provider = {};
      require(${JSON.stringify(sdk)}).serializeFunction(() => provider);
      process.emitWarning("The program's own", "ExperimentalWarning");
    `;
    writeFileSync(file, script);
    const { stderr, status } = spawnSync(process.execPath, ["--require", "tsx/cjs", file], {
      cwd: projectRoot(),
      env: {},
      encoding: "utf8",
    });
    assert.equal(status, 0, stderr);
    assert.deepEqual(stderr.match(/ExperimentalWarning: .*/g), [
      "ExperimentalWarning: The program's own",
    ]);
  });
});
