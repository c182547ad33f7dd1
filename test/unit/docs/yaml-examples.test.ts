import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { missingPart } from "../../../provider/errors/allow-entries";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { parseMatrixAdditions } from "../../../provider/inputs/support-matrix-file";
import { isFields } from "../../../provider/model/fields";
import { projectRoot } from "../../../scripts/project-root";
import { inputContext, minimalInputs } from "../provider/inputs/minimal-inputs";

/** Top-level keys of the examples that are not settings: machine configurations, Kubernetes objects, parts of a Pulumi.yaml. */
const otherFormats = ["machine", "apiVersion", "spec", "plugins", "resources"];

/** A valid key for the placeholder `age1…`. */
const recipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

const pages = readdirSync(join(projectRoot(), "docs")).flatMap((file) =>
  file.endsWith(".md") ? `docs/${file}` : [],
);

function readExamples(page: string): readonly { readonly line: number; readonly text: string }[] {
  const markdown = readFileSync(join(projectRoot(), page), "utf8");
  return [...markdown.matchAll(/^ *```ya?ml\n([^]*?)^ *```/gm)].map(({ 1: text = "", index }) => ({
    line: markdown.slice(0, index).split("\n").length,
    text: text.replaceAll("age1…", recipient),
  }));
}

/** The arguments in a stack file or in a Pulumi.yaml. A project's name as prefix would be wrong in any other project. */
function readArguments(example: Record<string, unknown>): Record<string, unknown> {
  const { config, ...ignored } = example;
  assert.deepEqual(Object.keys(ignored), [], "Pulumi ignores settings that are not under config:");
  assert.ok(isFields(config));
  return Object.fromEntries(
    Object.entries(config).map(([key, value]) => [
      key.replace(/^upgrade:/, ""),
      isFields(value) && "value" in value ? value["value"] : value,
    ]),
  );
}

describe("the YAML examples in the manual", () => {
  const examples = ["README.md", ...pages].flatMap((page) =>
    readExamples(page).map((example) => ({ page, ...example })),
  );

  it("are found", () => {
    assert.ok(examples.length > 15);
  });

  for (const { page, line, text } of examples)
    it(`${page}:${line} is valid`, () => {
      const example: unknown = parse(text);
      // A list is a set of Prometheus rules.
      if (!isFields(example) || otherFormats.some((key) => key in example)) return;
      if ("talos" in example) {
        const releases = parseMatrixAdditions(text, page);
        assert.ok(!Array.isArray(releases), JSON.stringify(releases));
        return;
      }
      const parsed = parseRequest({ ...minimalInputs, ...readArguments(example) }, inputContext);
      assert.deepEqual(
        parsed.kind === "invalid" ? parsed.validationErrors : parsed.kind,
        "request",
      );
      const entries = parsed.kind === "request" ? parsed.request.allow : [];
      assert.deepEqual(
        entries.filter(({ text: entry }) => missingPart(entry) !== undefined),
        [],
      );
    });
});
