import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../scripts/project-root";

/** The README and the pages in docs/, relative to the project. */
export const manualPages: readonly string[] = [
  "README.md",
  ...readdirSync(join(projectRoot(), "docs"))
    .filter((file) => file.endsWith(".md"))
    .map((file) => `docs/${file}`),
];

export function readPage(page: string): string {
  return readFileSync(join(projectRoot(), page), "utf8");
}

const fenced = /^ *```(\w*)\n([^]*?)^ *```$/gm;

export function shellBlocksOf(markdown: string): readonly string[] {
  return [...markdown.matchAll(fenced)].flatMap(([, language, text = ""]) =>
    language === "sh" ? text : [],
  );
}

/** The commands in the shell blocks and code spans of a page, without comments, redirections and duplicates. */
export function commandsOf(markdown: string): readonly string[] {
  const lines = shellBlocksOf(markdown).flatMap((block) =>
    block.replace(/ \\\n +/g, " ").split(/\n|&&|\$\(/),
  );
  const spans = [...markdown.replace(fenced, "").matchAll(/`([^`]+)`/g)].map(([, span = ""]) =>
    span.replace(/\s+/g, " "),
  );
  const commands = [...lines, ...spans]
    .map((text) => text.replace(/ +(?:#|>).*$|\) *$/, "").trim())
    .filter((text) => /^(?:pulumi|kubectl|talosctl|npx|npm|node|etcdctl|etcdutl) /.test(text));
  return [...new Set(commands)];
}

/** The words of a command. A quoted string or a placeholder such as `<control-plane node>` is one word. */
export function wordsOf(command: string): readonly string[] {
  return (command.match(/(?:"[^"]*"|'[^']*'|<[^>]*>|\S)+/g) ?? []).map((word) =>
    word.replace(/^["']|["']$/g, ""),
  );
}
