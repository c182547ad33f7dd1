import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { minVersion } from "semver";
import { describeOldNode } from "../../../../provider/errors/old-node";
import { projectRoot } from "../../../../scripts/project-root";
import { program } from "../../cli/run-program";

describe("describeOldNode", () => {
  it("accepts exactly the majors that package.json names", () => {
    const { engines } = JSON.parse(readFileSync(join(projectRoot(), "package.json"), "utf8")) as {
      engines: { node: string };
    };
    const { major } = minVersion(engines.node) ?? assert.fail();
    const isAccepted = (each: number) => describeOldNode(`${each}.0.0`) === undefined;
    assert.deepEqual([major - 1, major, major + 100].map(isAccepted), [false, true, true]);
  });

  const pretend = 'Object.defineProperty(process.versions, "node", { value: "24.1.0" });';
  const index = JSON.stringify(join(projectRoot(), "dist/provider/index.js"));
  for (const [what, code] of [
    ["the command line", `require(${JSON.stringify(program)})`],
    ["a program", `new (require(${index}).TalosClusterVersion)("cluster", {})`],
  ])
    it(`stops ${what}`, async () => {
      const args = ["-e", `${pretend} ${code}`];
      const { exitCode, stderr } = await execa(process.execPath, args, { reject: false });
      assert.equal(exitCode, 1);
      assert.match(stderr, /needs Node\.js \d+ or newer; this is 24\.1\.0/);
    });
});
