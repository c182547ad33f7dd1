import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";

const read = (path: string) => readFileSync(join(projectRoot(), path), "utf8");

describe("docs/findings.md", () => {
  it("documents every public finding code", () => {
    const surface = read("test/integration/compatibility/public-surface.txt");
    const codes = [...surface.matchAll(/^finding (\S+)$/gm)].map(([, code = ""]) => code);
    const page = read("docs/findings.md");
    assert.ok(codes.includes("bare-pod"));
    assert.deepEqual(
      codes.filter((code) => !page.includes(`\`${code}\``)),
      [],
    );
  });
});
