/** The terminal's colours by number, as Pulumi's engine uses them. */
const colours: readonly string[] = [
  ...["#768390", "#f47067", "#6bc46d", "#daaa3f", "#6cb6ff", "#dcbdfb", "#76e3ea", "#d0d7de"],
];
const plain = "#d0d7de";
const letterWidth = 8.4;
const lineHeight = 20;
const margin = 16;

/** Draws the lines as SVG, as a terminal of this width shows them, with colours. */
export function drawTerminal(lines: readonly string[], columns: number): string {
  const width = Math.round(columns * letterWidth) + 2 * margin;
  const height = lines.length * lineHeight + 2 * margin;
  const rows = lines.map((line, at) => {
    const y = margin + (at + 0.7) * lineHeight;
    return `<text x="${margin}" y="${y}" xml:space="preserve">${drawLine(line, columns)}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">
<rect width="100%" height="100%" rx="8" fill="#1c2128"/>
<g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, monospace" font-size="14" fill="${plain}">
${rows.join("\n")}
</g>
</svg>
`;
}

// eslint-disable-next-line no-control-regex -- ANSI color sequences start with ESC
const sequence = /\u001b\[([\d;]*)m/;

/** Breaks a line without colours between its words. */
export function wrapLine(line: string, columns: number): readonly string[] {
  if (line.length <= columns) return [line];
  const end = line.lastIndexOf(" ", columns);
  return end <= 0 ? [line] : [line.slice(0, end), ...wrapLine(line.slice(end + 1), columns)];
}

/** Text between two SGR sequences has one colour. Text that does not fit is cut off. */
function drawLine(line: string, columns: number): string {
  let colour = plain;
  let left = columns;
  const parts = line.split(sequence).map((part, at) => {
    if (at % 2 === 1) {
      colour = colourAfter(part, colour);
      return "";
    }
    const text = part.length <= left ? part : `${part.slice(0, Math.max(left - 1, 0))}…`;
    if (left <= 0 || text === "") return "";
    left -= text.length;
    const drawn = escaped(text);
    return colour === plain ? drawn : `<tspan fill="${colour}">${drawn}</tspan>`;
  });
  return parts.join("");
}

function colourAfter(codes: string, before: string): string {
  const number = /^38;5;(\d+)$/.exec(codes)?.[1];
  if (number !== undefined) return colours[Number(number) % colours.length] ?? plain;
  return /^0?$/.test(codes) ? plain : before;
}

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}
