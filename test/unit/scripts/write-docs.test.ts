import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { catalogue } from "../../../provider/errors/catalogue";
import { projectRoot } from "../../../scripts/project-root";
import { generatedPages } from "../../../scripts/write-docs";

describe("the generated pages", () => {
  it("are up to date (run npm run docs to update them)", async () => {
    for (const [path, text] of await generatedPages()) {
      assert.equal(readFileSync(join(projectRoot(), path), "utf8"), text, path);
    }
  });

  it("describe each error with a sentence of its own", () => {
    const page = readFileSync(join(projectRoot(), "docs/reference.md"), "utf8");
    const descriptions = [...page.matchAll(/^\| `[A-Z_]+` +\| (.*?) +\|/gm)].map(
      ([, text = ""]) => text,
    );
    assert.equal(descriptions.length, Object.keys(catalogue).length);
    assert.deepEqual(
      descriptions.filter((text) => !/^\w\S* [^<]*\.$/.test(text)),
      [],
    );
    assert.deepEqual(
      descriptions.filter((text, index) => descriptions.indexOf(text) < index),
      [],
    );
  });

  it("have no placeholder where a sentence belongs", async () => {
    // Alone in a paragraph, a list item, a table cell or after a label, or between two sentences.
    const lone = /(?:^|^- |\| |:\*\* |[a-z]\. )\\?<\w+>\.?(?:$|\\$| +\|| [A-Z][a-z]| \\?<)/;
    for (const [path, text] of await generatedPages())
      if (path.endsWith(".md"))
        assert.deepEqual(
          text.split("\n").filter((line) => lone.test(line)),
          [],
          path,
        );
  });

  it("spell the types of arguments as a stack file has them", () => {
    assert.doesNotMatch(
      readFileSync(join(projectRoot(), "docs/arguments.md"), "utf8"),
      /Input<|\$\{/,
    );
  });
});
