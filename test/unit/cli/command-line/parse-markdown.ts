import assert from "node:assert/strict";
import { parsers } from "prettier/plugins/markdown";

interface MarkdownNode {
  readonly type: string;
  readonly value?: string;
  readonly url?: string;
  readonly children?: readonly MarkdownNode[];
}

/** Every node of a document, as the parser of Prettier reads it. */
export async function nodesOf(markdown: string): Promise<readonly MarkdownNode[]> {
  const flatten = (node: MarkdownNode): readonly MarkdownNode[] => [
    node,
    ...(node.children ?? []).flatMap(flatten),
  ];
  return flatten((await parsers.markdown.parse(markdown, {} as never)) as MarkdownNode);
}

/** Tries to leave a code span, a table cell, a fold and a line. Each payload contains `evil`. */
export const hostile = [
  "`@evil`` #1evil ``` <img src=evil> [evil](https://evil.example) ![evil](x) \\| evil | evil",
  "</details>evil https://a.example/?token=abcdefgh",
  "/close evil\r/merge evil\u2028/evil",
  "",
  "```",
  "# evil :evil: www.evil.example \\",
].join("\n");

/** Asserts that `hostile` is shown, and only inside code spans. */
export async function assertInert(markdown: string): Promise<void> {
  const nodes = await nodesOf(markdown);
  const showing = nodes.filter(({ value = "", url = "" }) => `${value}${url}`.includes("evil"));
  assert.deepEqual([...new Set(showing.map(({ type }) => type))], ["inlineCode"]);
  assert.doesNotMatch(markdown, /^\s*\/|abcdefgh/m);
  for (const { type, children = [] } of nodes)
    if (type === "table")
      assert.equal(new Set(children.map((row) => row.children?.length)).size, 1);
}
