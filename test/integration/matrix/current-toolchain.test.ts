import assert from "node:assert/strict";
import { execa } from "execa";
import { findCurrentPulumi } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";

/** The other specs use an older CLI. */
describe("matrix: the current Pulumi CLI", () => {
  it("passes the engine's upgrade spec", async () => {
    const env = { PULUMI_TALOS_UPGRADE_PULUMI: (await findCurrentPulumi()).binary };
    const words = ["dist/scripts/run-tests.js", "test/integration/engine/upgrade.test.ts"];
    const { stdout } = await execa(process.execPath, words, { cwd: projectRoot(), env });
    assert.match(stdout, /[1-9]\d* passed, 0 failed, 0 skipped/);
  });
});
