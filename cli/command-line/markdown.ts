import { redact } from "../../provider/errors/redact";
import { printable } from "../../provider/model/text";

// GitHub and GitLab look for mentions, references and emoji in the rendered HTML, where a backslash has no effect any
// more. Only code is exempt, so all text that we did not write goes into a code span.

declare const brand: unique symbol;

/** Markdown in which all untrusted text is escaped. Only this module creates it. */
export type Markdown = string & { readonly [brand]: true };

/**
 * Tag for our own Markdown. Its values are numbers or other Markdown, so the compiler rejects unescaped text. Prettier
 * would reformat templates with the tag `md`.
 */
export function gfm(
  parts: TemplateStringsArray,
  ...values: readonly (Markdown | number)[]
): Markdown {
  return String.raw({ raw: parts }, ...values) as Markdown;
}

const maxTextLength = 2_000;

/** Untrusted text as a code span on one line, with secrets redacted. */
export function code(text: string): Markdown {
  // Two backticks delimit a span with single ones. Runs are escaped, because parsers give up on long delimiters.
  const escaped = printable(redact(text))
    .replace(/`{2,}/g, (run) => "\\u0060".repeat(run.length))
    .trim();
  const omitted = escaped.length - maxTextLength;
  if (omitted <= 0) return span(escaped || " ") as Markdown;
  const kept = escaped.slice(0, maxTextLength).replace(/\p{Cs}$/u, "");
  return `${span(`${kept}…`)} (${omitted} ${charactersOmitted})` as Markdown;
}

function span(text: string): string {
  return text.includes("`") ? `\`\` ${text} \`\`` : `\`${text}\``;
}

/** Text that is normally a version, a duration, a time or a few of our words. Anything else becomes a code span. */
export function plain(text: string): Markdown {
  const isInert = /^(?:[A-Za-z ,]|\d+(?:[.:-]\d+){0,2}(?![\dA-Za-z.:-])){1,80}$/.test(text);
  // Seven hexadecimal digits would link to a commit.
  return isInert && !/[\da-f]{7}/i.test(text) && redact(text) === text
    ? (text as Markdown)
    : code(text);
}

/** A link, or a code span if the address is not a plain https URL. */
export function link(label: Markdown, address: string): Markdown {
  if (!/^https:\/\/[\w.-]+(?:\/[\w./#%-]*)?$/.test(address) || address.length > 300)
    return code(address);
  // A direct link would add "mentioned this" to the upstream thread for each pull request.
  const target = address.replace(
    /^https:\/\/(?=github\.com\/[^/]+\/[^/]+\/(?:issues|pull|discussions)\/)/,
    "https://redirect.",
  );
  return `[${label}](${target})` as Markdown;
}

export function joined(
  parts: readonly Markdown[],
  separator: ", " | " " | " → " | "\n" = ", ",
): Markdown {
  return parts.join(separator) as Markdown;
}

/** Joins blocks, such as paragraphs and lists. Empty and false ones are left out. */
export function blocks(...parts: readonly (Markdown | false)[]): Markdown {
  return parts.filter((part) => part !== false && part !== "").join("\n\n") as Markdown;
}

/** The first `limit` items as a list, and how many more there are. */
export function list<Item>(
  items: readonly Item[],
  limit: number,
  describe: (item: Item) => Markdown,
): Markdown {
  const lines = items.slice(0, limit).map((item) => gfm`- ${describe(item)}`);
  const rest = items.length - limit;
  return joined(rest > 0 ? [...lines, gfm`- ${rest} more ${notShown}`] : lines, "\n");
}

export function table(
  header: readonly Markdown[],
  rows: readonly (readonly Markdown[])[],
): Markdown {
  if (rows.length === 0) return gfm``;
  // Parsers disagree on an escaped pipe that follows a backslash.
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\u007c")).join(" | ")} |`;
  return [header, header.map(() => "---"), ...rows].map(line).join("\n") as Markdown;
}

/** A collapsed section; empty if its body is. Markdown has no effect in `summary`, so it takes only our own words. */
export function folded(summary: Markdown, body: Markdown): Markdown {
  return body === "" ? body : gfm`<details><summary>${summary}</summary>\n\n${body}\n\n</details>`;
}

/** Untrusted text of several lines, as code spans with line breaks between them. */
export function codeLines(text: string, limit: number): Markdown {
  // Redacted before it is split, because a key spans several lines.
  const lines = redact(text)
    .split("\n")
    .filter((line) => line.trim() !== "");
  const rest = lines.length - limit;
  const shown = lines.slice(0, limit).map(code);
  return [...shown, ...(rest > 0 ? [`${rest} more lines ${notShown}`] : [])].join(
    "<br>",
  ) as Markdown;
}

/** GitHub accepts 65,536 characters in a comment. The rest is left for what a workflow adds. */
export const maxDocumentBytes = 60_000;

/** Every shortened list or text ends with one of these, by which `fitDocument` recognises it. */
export const notShown = "not shown" as Markdown;
const charactersOmitted = "characters omitted";

/**
 * Renders a document that fits in a comment. `render` must show at most `limit` items of each list. If that shortens
 * one, `whereAll` says where to find everything.
 */
export function fitDocument(render: (limit: number) => Markdown, whereAll: Markdown): string {
  const note = gfm`_Shortened to fit in a comment. ${whereAll}_`;
  for (let limit = 1_000; ; limit = Math.floor(limit * 0.7)) {
    const body = render(limit);
    const ownText = body.replace(/``.*?``|`[^`]*`/g, "");
    const isShortened = ownText.includes(notShown) || ownText.includes(charactersOmitted);
    const text = `${blocks(body, isShortened && note)}\n`;
    if (limit === 0 || Buffer.byteLength(text) <= maxDocumentBytes) return text;
  }
}

/** `2026-01-03 22:10 UTC`. */
export function utcTime(ms: number): Markdown {
  return plain(`${new Date(ms).toISOString().slice(0, -8).replace("T", " ")} UTC`);
}

export function heading(title: Markdown, subject: string | undefined): Markdown {
  return subject === undefined ? gfm`### ${title}` : gfm`### ${title}: ${code(subject)}`;
}

/** What a failed command prints. It replaces an earlier comment, so it must not look like an empty result. */
export function failureDocument(
  title: Markdown,
  stack: string | undefined,
  meaning: Markdown,
  error: string,
): string {
  return fitDocument(
    (limit) => blocks(heading(gfm`❌ ${title}`, stack), meaning, gfm`> ${codeLines(error, limit)}`),
    gfm`The CI job's log has the whole error.`,
  );
}
