import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";
import { findExecutables } from "../../../scripts/look-up";
import { projectRoot } from "../../../scripts/project-root";
import { skipBecause } from "../../support/skip-because";

const directory = join(projectRoot(process.cwd()), "scripts/tools/compatibility-oracle");

async function go(...argumentList: readonly string[]) {
  const env = { GOWORK: "off", GOFLAGS: "-mod=readonly", CGO_ENABLED: "0" };
  return execa("go", argumentList, { cwd: directory, env, reject: false });
}

describe("the compatibility oracle", () => {
  // A cold build takes half a minute of CPU time.

  it("prints the committed tables", async function () {
    if (findExecutables("go", process.env).length === 0) skipBecause(this, "go is not on PATH");
    const sources = await go("list", "-deps", ".");
    const reason = sources.stderr.trim().split("\n").at(-1) ?? "";
    if (sources.failed) skipBecause(this, `the Go module is unavailable: ${reason}`);
    const printed = await go("run", ".");
    assert.equal(printed.failed, false, printed.stderr);
    const committed = await readFile(join(directory, "tables.json"), "utf8");
    assert.deepEqual(JSON.parse(printed.stdout), JSON.parse(committed));
  });
});
