import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { findingOverruling } from "../../../provider/model/overrulable";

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

  it("lists exactly the blockers that state whether they can be overruled", () => {
    const page = read("docs/findings.md").replace(/## Rehearsal[^]*?\n## /, "");
    const rows = page.matchAll(/^\| \[?`([\w-]+)`[^|]*\|[^|]*blocker/gm);
    const codes = [...rows].map(([, code]) => code);
    assert.deepEqual(codes.toSorted(), Object.keys(findingOverruling).toSorted());
  });
});
