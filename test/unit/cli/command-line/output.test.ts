import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { forTerminal, withColour } from "../../../../cli/command-line/output";
import { printable, printableData } from "../../../../provider/model/text";

describe("printable", () => {
  const cases: readonly (readonly [string, string, string])[] = [
    ["a colour", "\u001b[31mx", String.raw`\u001b[31mx`],
    ["a window title", "\u001b]0;x\u0007", String.raw`\u001b]0;x\u0007`],
    ["a carriage return", "a\rb", String.raw`a\u000db`],
    ["a newline", "a\nb", String.raw`a\nb`],
    ["C1 and DEL", "\u009b2J\u007f", String.raw`\u009b2J\u007f`],
    ["bidirectional controls", "\u202e\u2066\u061c", String.raw`\u202e\u2066\u061c`],
    ["a line separator", "a\u2028b", String.raw`a\u2028b`],
    ["nothing in ordinary text", "nœud 节点 → ✓", "nœud 节点 → ✓"],
  ];
  for (const [title, text, expected] of cases) {
    it(`escapes ${title}`, () => {
      assert.equal(printable(text), expected);
    });
  }

  it("escapes every string and key of JSON data", () => {
    const data = { "a\nb": [{ name: "c\nd", size: 1, none: null }] };
    assert.deepEqual(printableData(data), { "a\\nb": [{ name: "c\\nd", size: 1, none: null }] });
  });
});

describe("forTerminal", () => {
  it("keeps our colours and escapes the same sequence inside the text", () => {
    const painted = withColour("a\u001b[31mb", [31, 39]);
    assert.equal(forTerminal(painted), "\u001b[31ma\\u001b[31mb\u001b[39m");
  });

  it("marks colours so that their width can still be ignored", () => {
    assert.equal(stripVTControlCharacters(withColour("a", [1, 22])), "a");
  });

  it("keeps the value of JSON", () => {
    const value = { name: "\u001b\u009b\u202e\r\n\u2028" };
    const output = forTerminal(`${JSON.stringify(value)}\n`);
    assert.match(output, /^[ -~]+\n$/);
    assert.deepEqual(JSON.parse(output), value);
  });
});
