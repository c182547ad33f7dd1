import { printable } from "../../provider/model/text";

/** Trusted markup. Everything else is escaped. */
export class Html {
  constructor(readonly markup: string) {}
}

type Content = string | number | Html | readonly Content[] | undefined;

/** Template tag that escapes every interpolated value except `Html`. */
export function html(parts: TemplateStringsArray, ...contents: readonly Content[]): Html {
  return new Html(String.raw({ raw: parts }, ...contents.map(markupOf)));
}

function markupOf(content: Content): string {
  if (content === undefined) return "";
  if (content instanceof Html) return content.markup;
  if (typeof content === "object") return content.map(markupOf).join("");
  // A bidirectional control would reorder the text around it, also in the title.
  return printable(String(content), { multiline: true }).replace(
    /[&<>"']/g,
    (character) => `&#${character.charCodeAt(0)};`,
  );
}
