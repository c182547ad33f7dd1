import assert from "node:assert/strict";
import { join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import { parseTestRun, selectSpecs } from "../../../scripts/run-tests";

const specs = [
  "test/integration/engine/up.test.ts",
  "test/integration/matrix/all.test.ts",
  "test/simulation/short.test.ts",
  "test/unit/tidy.test.ts",
  "test/unit/parsers/path.test.ts",
  "test/unit/every-pair.slow.test.ts",
];

function select(line: string): number[] {
  const args = line.split(" ").map((word) => word.replace("<root>", projectRoot()));
  return selectSpecs(specs, parseTestRun(args)).map((spec) => specs.indexOf(spec));
}

describe("run-tests", () => {
  for (const [line, expected] of Object.entries({
    "": [2, 3, 4],
    "--unit": [3],
    "--integration": [0],
    "--all --jobs 1": [2, 0, 3, 4, 5],
    "--all --shard 1/2": [2, 0],
    "--shard=2/2 --all": [3, 4, 5],
    "--shard 2/3 test/unit": [4],
    "--only test/integration/matrix --only=test/simulation": [1, 2],
    "--integration ./test/unit/": [3, 4, 5],
    "--bail dist/test/unit/tidy.test.js": [3],
    "<root>/test/unit/tidy.test.ts --grep test": [3],
    "test/unit/*.test.ts": [3, 5],
    "test/**/eng?ne": [0],
  })) {
    it(`selects specs for "${line}"`, () => assert.deepEqual(select(line), expected));
  }

  for (const line of ["test/uni", "test/unit test/unit/tidy", "--jobs 1 tset/unit"]) {
    it(`rejects "${line}"`, () => assert.throws(() => select(line), /No spec matches/));
  }

  for (const shard of ["", "2", "0/2", "3/2", "1/2/3", "1/4"]) {
    it(`rejects the shard "${shard}"`, () =>
      assert.throws(() => select(`--shard ${shard}`), /--shard/));
  }

  it("passes flags to Mocha, and fails if Mocha does", async () => {
    const program = join(projectRoot(), "dist/scripts/run-tests.js");
    const args = [program, "test/support/assert-like.test.ts", "--grep", "no such test"];
    const { exitCode, stdout } = await execa(process.execPath, args, { reject: false });
    assert.deepEqual([exitCode, stdout.trim()], [1, "0 passed, 0 failed, 0 skipped"]);
  });
});
