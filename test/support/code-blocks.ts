import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

/** The first code block of a language below a heading of a Markdown page. */
export function codeBlock(page: string, heading: string, language: string): string {
  const sections = readFileSync(page, "utf8").split(/^##+ /m);
  const section = sections.find((each) => each.startsWith(`${heading}\n`)) ?? "";
  const block = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, "ms").exec(section)?.[1];
  return block ?? assert.fail(`${page} has no ${language} block in the section "${heading}"`);
}
