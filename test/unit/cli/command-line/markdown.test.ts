import assert from "node:assert/strict";
import { code, link, gfm, plain, codeLines, table } from "../../../../cli/command-line/markdown";
import { assertInert, hostile, nodesOf } from "./parse-markdown";

describe("Markdown", () => {
  it("keeps untrusted text in code spans", async () => {
    for (const markdown of [
      gfm`${code(hostile)} and ${code(hostile)}`,
      plain(hostile),
      codeLines(hostile, 10),
      link(gfm`Source`, `https://a.example/)${hostile}`),
      table([gfm`A`, gfm`B`], [[code(hostile), code(hostile)]]),
    ])
      await assertInert(markdown);
  });

  it("shows single backticks as they are", async () => {
    for (const text of [
      "Node w-1: `status.ready` is false",
      "`up` is 0",
      "run `a`",
      "`",
      "a ` b",
    ]) {
      const nodes = await nodesOf(gfm`Failed: ${code(text)}, ${code(text)}`);
      const spans = nodes.flatMap(({ type, value }) => (type === "inlineCode" ? value : []));
      assert.deepEqual(spans, [text, text]);
    }
  });

  it("leaves only versions, times and words unquoted", () => {
    for (const text of ["1.13.0, 1.14.2", "2026-01-03 22:10 UTC", "3 min 20 s"])
      assert.equal(plain(text), text);
    for (const text of ["@a", "#1", "~1", "!1", "GH-1", "deadbeef", ":x:", "www.a.io", "/a", "1."])
      assert.equal(plain(text), `\`${text}\``);
  });

  it("redacts a key that spans lines or would be truncated", () => {
    const key = `-----BEGIN KEY-----\n${"c2VjcmV0\n".repeat(400)}-----END KEY-----`;
    for (const markdown of [codeLines(key, 5), code(key)])
      assert.doesNotMatch(markdown, /c2VjcmV0/);
  });

  it("links to an upstream thread without leaving a mention in it", () => {
    assert.equal(
      link(gfm`A`, "https://github.com/siderolabs/talos/issues/1"),
      "[A](https://redirect.github.com/siderolabs/talos/issues/1)",
    );
  });
});
