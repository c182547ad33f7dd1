import type { Chart, Row } from "../../cli/report/chart";
import { type Html, html } from "../../cli/report/html";
import { ticksFor } from "../../cli/report/report-page";
import { describeDuration } from "../../provider/model/text";
import { phaseName, phaseNames } from "../../provider/model/timeline";

const width = 1_000;
const margin = 20;
const rowHeight = 28;
const titleHeight = 56;
const notesLeft = 200;
const barsLeft = 440;

/** Those of the report's page in its light theme. */
const colours: Readonly<Record<string, string | undefined>> = {
  waits: "#c9d1da",
  drains: "#f0b74a",
  installs: "#5b9bd8",
  reboots: "#c4443c",
  settles: "#6bb38a",
  pauses: "#8256b8",
} satisfies Record<keyof typeof phaseNames, string>;
const lineColour = "#dfe4ea";
const faint = "#5c6876";

interface Labels {
  readonly title: string;
  readonly noteOf: (row: Row) => string;
}

/** Draws the chart with SVG's own shapes. The page's HTML would need a `foreignObject`, which many viewers leave blank. */
export function drawChartAsSvg(chart: Chart, { title, noteOf }: Labels): string {
  const xOf = (ms: number): number =>
    Math.round(barsLeft + ((width - margin - barsLeft) * ms) / chart.length);
  const drawRow = (row: Row, index: number): Html => {
    const top = titleHeight + index * rowHeight;
    const isCluster = row.of === "cluster";
    const bars = row.bars.map(({ does, from, until }) => {
      const length = Math.max(2, xOf(until) - xOf(from));
      return rectangle({ x: xOf(from), y: top + 6, width: length, height: 16 }, colours[does]);
    });
    const note = isCluster ? describeDuration(chart.length) : noteOf(row);
    return html`${text({ x: margin, y: top + 19 }, isCluster ? "cluster" : row.name)}
    ${text({ x: notesLeft, y: top + 19, fill: faint }, note)} ${bars}
    ${rectangle({ x: margin, y: top + rowHeight, width: width - 2 * margin, height: 1 })}`;
  };
  const bottom = titleHeight + chart.rows.length * rowHeight;
  const ticks = ticksFor(chart.length).map((at) =>
    text({ x: xOf(at) - 16, y: bottom + 20, fill: faint }, describeDuration(at)),
  );
  const legend = Object.keys(phaseNames).flatMap((does, index) => {
    const x = margin + index * 110;
    return [
      rectangle({ x, y: bottom + 36, width: 12, height: 12 }, colours[does]),
      text({ x: x + 18, y: bottom + 47, fill: faint }, phaseName(does)),
    ];
  });
  const height = bottom + 68;
  const { markup } = html`${rectangle({ x: 0, y: 0, width, height }, "#fff")}
  ${text({ x: margin, y: 38, size: 20 }, title)} ${chart.rows.map(drawRow)} ${ticks} ${legend}`;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="system-ui, DejaVu Sans, sans-serif" role="img">
${markup}
</svg>
`;
}

interface Point {
  readonly x: number;
  readonly y: number;
}

function text(
  style: Point & { readonly fill?: string; readonly size?: number },
  content: string,
): Html {
  const { x, y, fill = "#1d2530", size = 13 } = style;
  return html`<text x="${x}" y="${y}" fill="${fill}" font-size="${size}">${content}</text>`;
}

function rectangle(
  area: Point & { readonly width: number; readonly height: number },
  fill = lineColour,
): Html {
  return html`<rect
    x="${area.x}"
    y="${area.y}"
    width="${area.width}"
    height="${area.height}"
    fill="${fill}"
  />`;
}
