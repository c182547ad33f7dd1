import assert from "node:assert/strict";
import { execa } from "execa";
import fc from "fast-check";
import { shellQuote } from "../../../../provider/errors/shell-quote";

describe("shellQuote", () => {
  it("quotes any string as a single word", async () => {
    const texts = fc.array(fc.string({ unit: "binary-ascii" }), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.asyncProperty(texts, async (words) => {
        const given = words.map((word) => word.replaceAll("\0", ""));
        const { stdout } = await execa("sh", ["-s"], {
          input: ["printf", "[%s]", ...given].map(shellQuote).join(" "),
          stripFinalNewline: false,
        });
        assert.equal(stdout, given.map((word) => `[${word}]`).join(""));
      }),
      { numRuns: 20 },
    );
  });

  it("leaves safe strings unquoted", () => {
    assert.equal(shellQuote("s3://bucket/a-b_c.snapshot"), "s3://bucket/a-b_c.snapshot");
  });
});
