import assert from "node:assert/strict";
import { parseAlertMatcher } from "../../../../provider/inputs/alert-matcher";

describe("parseAlertMatcher", () => {
  for (const [text, value] of [
    [String.raw`instance=~"10\\.0\\..*"`, String.raw`10\.0\..*`],
    [String.raw`instance=~10\\.0`, String.raw`10\.0`],
    [String.raw`instance=~"\d+\.0"`, String.raw`\d+\.0`],
    [String.raw`instance =~ "say \"a,b\"\n"`, 'say "a,b"\n'],
    ["instance=~", ""],
  ] as const) {
    it(`reads ${text}`, () => {
      assert.deepEqual(parseAlertMatcher(text), {
        name: "instance",
        value,
        isRegex: true,
        isEqual: true,
      });
    });
  }

  for (const text of ["a=b,c=d", 'a="b",c="d"', 'a="b', String.raw`a="b\"`, 'a=b"c', "a"]) {
    it(`rejects ${text}`, () => {
      assert.equal(typeof parseAlertMatcher(text), "string");
    });
  }
});
