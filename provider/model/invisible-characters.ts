/** Copying from a web page or a chat adds these. They look like a space, but YAML reads them as letters. */
const spaces = String.raw`\u00a0\u2000-\u200a\u202f\u205f\u3000`;
const zeroWidth = String.raw`\u00ad\u200b-\u200f\u202a-\u202e\u2060\ufeff`;
const invisible = `[${spaces}${zeroWidth}]`;

const anywhere = new RegExp(invisible);
const space = new RegExp(`[${spaces}]`);
const blank = new RegExp(`[ \\t${spaces}${zeroWidth}]`);
const outsideWord = new RegExp(
  `(?<![\\p{L}\\p{N}])${invisible}|${invisible}(?![\\p{L}\\p{N}])`,
  "gu",
);
/** In the indentation, after the dash of a list item, or after the colon of a key. */
const inYamlSyntax = new RegExp(`^[ \\t-]*(?:\\w[\\w.:/-]*:)?(${invisible})`);
const beforeComment = new RegExp(`^[^#]*?(${invisible})`);

/** The first invisible character of a value, such as `a no-break space (U+00A0)`; undefined if there is none. */
export function describeInvisible(text: string): string | undefined {
  const character = anywhere.exec(text)?.[0];
  if (character === undefined) return undefined;
  const code = character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
  if (character === "\u00a0" || character === "\u202f") return `a no-break space (U+${code})`;
  return `${space.test(character) ? "a non-ASCII space" : "an invisible character"} (U+${code})`;
}

/** Reports an invisible character where YAML needs a space. Such a file may still parse, with another structure. */
export function invisibleInYamlSyntax(text: string): string | undefined {
  return findInLines(text, inYamlSyntax);
}

/** Reports the invisible character that most likely explains why a YAML file was rejected. Ignores comments. */
export function invisibleInYaml(text: string): string | undefined {
  return invisibleInYamlSyntax(text) ?? findInLines(text, beforeComment);
}

function findInLines(text: string, pattern: RegExp): string | undefined {
  if (!anywhere.test(text)) return undefined;
  // A byte order mark is valid at the start.
  const lines = text.replace(/^\ufeff/, "").split("\n");
  for (const [index, line] of lines.entries()) {
    const character = pattern.exec(line)?.[1] ?? "";
    const name = describeInvisible(character);
    if (name === undefined) continue;
    const position = `line ${index + 1}, column ${line.indexOf(character) + 1}`;
    return `${position} has ${name}: ${space.test(character) ? "replace it with a space" : "delete it"}`;
  }
  return undefined;
}

/** Replaces invisible characters with spaces or removes them. Within a word they stay: it may be a file name. */
export function replaceInvisible(text: string): string {
  return text.replace(outsideWord, (character) => (space.test(character) ? " " : ""));
}

/** Trims a value that starts or ends with an invisible character. Any other value stays as it is. */
export function trimInvisible(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && blank.test(text.charAt(start))) start += 1;
  while (end > start && blank.test(text.charAt(end - 1))) end -= 1;
  return anywhere.test(text.slice(0, start) + text.slice(end)) ? text.slice(start, end) : text;
}
