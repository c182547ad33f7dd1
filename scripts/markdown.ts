import { format } from "prettier";

export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`)
    .join("\n");
}

/** Escapes Markdown syntax outside code spans. */
export function escapeMarkdown(text: string): string {
  return text.replace(/`[^`]*`|[*<[]/g, (match) => (match.length > 1 ? match : `\\${match}`));
}

/** Replaces the text between a section's two marker comments. */
export function withSection(page: string, name: string, text: string): string {
  const [opening, closing] = [
    `<!-- ${name}: written by npm run docs -->`,
    `<!-- end of the ${name} -->`,
  ];
  const [before = "", rest = ""] = page.split(opening);
  const [, after = ""] = rest.split(closing);
  return [before + opening, text, closing + after].join("\n\n");
}

export function formatMarkdown(text: string): Promise<string> {
  return format(text, { parser: "markdown", printWidth: 100 });
}
