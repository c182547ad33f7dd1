import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { generatedPages } from "../../../scripts/write-docs";

describe("the generated pages", () => {
  it("are up to date (run npm run docs to update them)", async () => {
    for (const [path, text] of await generatedPages()) {
      assert.equal(readFileSync(join(projectRoot(), path), "utf8"), text, path);
    }
  });
});
