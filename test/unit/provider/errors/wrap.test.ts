import assert from "node:assert/strict";
import { withColour } from "../../../../cli/command-line/output";
import { wrapText } from "../../../../provider/errors/wrap";

describe("wrapText", () => {
  const red = withColour("one two", [31, 39]);
  const cases: readonly (readonly [string, string, string])[] = [
    [
      "breaks between words and indents the rest",
      "  one two three four",
      "  one two three\n    four",
    ],
    ["keeps a long path whole", "at /a/very/long/path/name", "at\n  /a/very/long/path/name"],
    ["keeps a flag with its value", "then add --stack prod", "then add\n  --stack prod"],
    [
      "keeps a command whole",
      `Run pulumi config set allow '["a"]'. Then retry.`,
      `Run\n  pulumi config set allow '["a"]'.\n  Then retry.`,
    ],
    ["does not count colours", `${red} three`, `${red} three`],
  ];
  for (const [title, text, expected] of cases) {
    it(title, () => {
      assert.equal(wrapText(text, 16), expected);
    });
  }

  it("leaves lines whole without a width", () => {
    const line = "word ".repeat(100);
    assert.equal(wrapText(line, undefined), line);
  });
});
