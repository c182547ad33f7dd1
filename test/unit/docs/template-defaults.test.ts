import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { fieldsOf } from "../../../provider/model/fields";
import { projectRoot } from "../../../scripts/project-root";
import { codeBlock } from "../../support/code-blocks";

const read = (path: string): string => readFileSync(join(projectRoot(), path), "utf8");
const configOf = (yaml: string) => fieldsOf(fieldsOf(parse(yaml))["config"]);

describe("the manual's commands and examples", () => {
  const pages = readdirSync(join(projectRoot(), "docs")).filter((file) => file.endsWith(".md"));
  const manual = [read("README.md"), ...pages.map((file) => read(`docs/${file}`))].join("\n");
  const examples = [...manual.matchAll(/```yaml\n([^]*?)```/g)].map(([, text = ""]) =>
    configOf(text),
  );

  it("give other programs the template's defaults", () => {
    const block = codeBlock(join(projectRoot(), "docs/languages.md"), "Run it in CI", "yaml");
    assert.deepEqual(
      configOf(block.replaceAll("upgrade:", "")),
      configOf(read("stacks/template/Pulumi.yaml")),
    );
  });

  for (const [group, setting] of Object.entries(configOf(read("stacks/template/Pulumi.yaml"))))
    for (const field of Object.keys(fieldsOf(fieldsOf(setting)["value"])))
      it(`keep the template's ${group}.${field}`, () => {
        const edits = new RegExp(`pulumi config set.*--(?:path|plaintext) '?${group}\\..*`, "g");
        for (const [line] of manual.matchAll(edits))
          assert.ok(line.includes(`${group}.${field}`), line);
        for (const example of examples.filter((each) => group in each))
          assert.ok(field in fieldsOf(example[group]), JSON.stringify(example));
      });
});
