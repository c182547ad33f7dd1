import assert from "node:assert/strict";
import fc from "fast-check";
import {
  fitClauses,
  fitLine,
  fitReason,
  namesOrCount,
  nodeLabel,
  noteLines,
} from "../../../../../provider/plan/lines/fit-line";

const longest = 150;

describe("fitLine", () => {
  it("keeps a short line and truncates a long one to Pulumi's limit", () => {
    fc.assert(
      fc.property(fc.string({ unit: "binary", maxLength: 300 }), (text) => {
        const line = fitLine(text);
        assert.ok(Buffer.byteLength(line) <= longest);
        if (Buffer.byteLength(text) <= longest) assert.equal(line, text);
        if (line !== text) assert.ok(line.endsWith("…") && text.startsWith(line.slice(0, -1)));
      }),
    );
  });
});

describe("fitClauses", () => {
  const long = "x".repeat(130);
  const full = "b".repeat(140);
  const cases: readonly (readonly [
    string,
    string,
    readonly string[],
    RegExp,
    readonly string[],
  ])[] = [
    [
      "includes all clauses that fit",
      "Talos",
      ["why", "note"],
      /^Talos \(why; note\), ~2 min$/,
      [],
    ],
    [
      "returns the remaining clauses",
      "Talos 1.13.0",
      ["why", long],
      /^Talos 1.13.0 \(why\), ~2 min$/,
      [long],
    ],
    ["works without clauses", "Talos", [], /^Talos, ~2 min$/, []],
    [
      "returns a first clause that is too long, instead of cutting it",
      "Talos",
      ["why ".repeat(60), "note"],
      /^Talos, ~2 min$/,
      ["why ".repeat(60), "note"],
    ],
    [
      "returns a clause for which the rest of the line leaves no room",
      full,
      ["a long reason"],
      /^b+, ~2 min$/,
      ["a long reason"],
    ],
  ];
  for (const [title, before, clauses, expected, rest] of cases) {
    it(title, () => {
      const fitted = fitClauses(before, clauses, ", ~2 min");
      assert.match(fitted.line, expected);
      assert.ok(Buffer.byteLength(fitted.line) <= longest);
      assert.deepEqual(fitted.rest, rest);
    });
  }
});

describe("noteLines", () => {
  it("loses no word, and keeps each line within Pulumi's limit", () => {
    const words = fc.array(fc.constantFrom("etcd", "→", "members;"), {
      minLength: 1,
      maxLength: 90,
      size: "max",
    });
    fc.assert(
      fc.property(words, (all) => {
        const lines = noteLines(all.join(" "));
        assert.deepEqual(
          lines.flatMap((line) => line.replace(/^.*?: /, "").split(" ")),
          all,
        );
        assert.ok(lines.every((line) => Buffer.byteLength(line) <= longest));
      }),
    );
  });
});

describe("fitReason", () => {
  it("collapses user text to one line and keeps the suffix", () => {
    assert.equal(
      fitReason("locked: ", "first\n\u001b[31m second ", ", stays"),
      "locked: first [31m second, stays",
    );
    assert.equal(fitReason("locked: ", " ", ", stays"), "locked: no reason given, stays");
    assert.match(fitReason("locked: ", "long ".repeat(60), ", stays"), /^locked: long .*…, stays$/);
  });
});

describe("names of nodes in lines", () => {
  it("include the address and are truncated if too long", () => {
    assert.equal(nodeLabel("cp-2", "10.0.0.3"), "[cp-2 10.0.0.3]");
    assert.equal(nodeLabel("n".repeat(253), "10.0.0.3"), `[${"n".repeat(59)}… 10.0.0.3]`);
  });

  it("are counted above three", () => {
    assert.equal(namesOrCount(["a", "b", "c"]), "a, b, c");
    assert.equal(namesOrCount(["a", "b", "c", "d"]), "4 nodes");
  });
});
