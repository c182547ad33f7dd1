import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { findingOverruling } from "../../../provider/model/overrulable";
import { productText } from "./product-text";

const read = (path: string) => readFileSync(join(projectRoot(), path), "utf8");

describe("docs/findings.md", () => {
  it("documents every finding code", () => {
    const found = productText().matchAll(/\bcode: "([a-z][a-z\d]*(?:-[a-z\d]+)+)"/g);
    const codes = [...found].map(([, code = ""]) => code);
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
