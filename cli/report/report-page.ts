import { describeDuration } from "../../provider/model/text";
import type { UpgradeReport } from "../../provider/model/state";
import { phaseName, phaseNames } from "../../provider/model/timeline";
import { isDone } from "../../provider/report/report";
import {
  describeRehearsed,
  describeRuns,
  factsOf,
  forDisplay,
  outcomeOf,
  rowNotes,
  titleOf,
  type ReportWithRehearsal,
} from "./describe-report";
import { Html, html } from "./html";
import { type Bar, type Chart, chartOf, describeLongestWait, describeTimeSpent } from "./chart";

/** A self-contained, printable HTML page. */
export function page(title: string, content: Html): string {
  return html`<!doctype html>
    <html lang="en">
      <meta charset="utf-8" />
      <meta name="viewport" content="width=device-width" />
      <meta
        http-equiv="Content-Security-Policy"
        content="default-src 'none'; style-src 'unsafe-inline'"
      />
      <title>${title}</title>
      <style>
        ${style}
      </style>
      <main>${content}</main>
    </html> `.markup;
}

/** The report of an upgrade, followed by its rehearsal if there was one. */
export function reportPage(upgrade: ReportWithRehearsal): string {
  const report = forDisplay(upgrade.report);
  const rehearsal = upgrade.rehearsal && forDisplay(upgrade.rehearsal);
  const title = titleOf(report);
  const both = [report, rehearsal].flatMap((each) => (each === undefined ? [] : chartOf(each)));
  const length = Math.max(...both.map((picture) => picture.length));
  const [picture = chartOf(report), rehearsed] = both;
  return page(
    title,
    html`<h1>${title}</h1>
      <p class="${isDone(report) ? "good" : "bad"}">${outcomeOf(report)}</p>
      ${describeRuns(report).map((run) => html`<p>${run}</p> `)}
      ${drawChart(picture, length, report)}
      <dl>
        ${factsOf(report, picture).map(
          ([name, text]) =>
            html`<dt>${name}</dt>
              <dd>${text}</dd> `,
        )}
      </dl>
      ${
        rehearsed &&
        rehearsal &&
        html`<h2>Rehearsal</h2>
          <p>${describeRehearsed(picture, rehearsed)}</p>
          ${drawChart(rehearsed, length, rehearsal)}`
      }`,
  );
}

/** Draws a row of bars for the cluster, each node and each unavailable workload. `width` is in milliseconds. */
export function drawChart(
  { rows, resumedAt, length }: Chart,
  width: number,
  report: Pick<UpgradeReport, "nodes">,
): Html {
  const percent = (ms: number): string => `${((100 * ms) / Math.max(width, 1)).toFixed(2)}%`;
  const noteOf = rowNotes(report);
  const drawBar = (bar: Bar): Html => {
    const { does, from, until, why } = bar;
    let tooltip = `${phaseName(does)}, ${describeTimeSpent({ bars: [bar] })}`;
    if (why !== undefined) tooltip += `, waited ${describeLongestWait(bar)}`;
    const kind = kinds.includes(does) ? does : "step";
    return html`<i
      class="${kind}"
      style="left:${percent(from)};width:${percent(until - from)}"
      title="${tooltip}"
      >${kind === "step" && until - from > width / 10 ? does : ""}</i
    >`;
  };
  const ticks = ticksFor(width);
  // Every row draws each seam, so those within one percent of the width are drawn once.
  const drawnSeams = [
    ...new Map(resumedAt.map((at) => [Math.round((100 * at) / width), at])).values(),
  ];
  return html`<div class="picture">
      ${rows.map(
        (row) =>
          html`<b>${row.of === "cluster" ? "cluster" : row.name}</b
            ><span>${row.of === "cluster" ? describeDuration(length) : noteOf(row)}</span>
            <div>
              ${row.bars.map(drawBar)}${drawnSeams.map((at) => html`<u style="left:${percent(at)}" title="Resumed by the next run"></u>`)}
            </div> `,
      )}<b></b><span></span>
      <div class="time">
        ${ticks.map((at) => html`<small style="left:${percent(at)}">${describeDuration(at)}</small>`)}
      </div>
    </div>
    <p class="legend">
      ${kinds.map((kind) => html`<span><i class="${kind}"></i>${phaseName(kind)}</span> `)}
      ${resumedAt.length === 0 ? "" : html`<span><u></u>Resumed by the next run</span>`}
    </p>`;
}

const kinds = Object.keys(phaseNames);

/** Up to seven round times, in milliseconds. A narrow axis shows every second one. */
export function ticksFor(width: number): readonly number[] {
  const minute = 60_000;
  const steps = [1 / 6, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 240, 720].map(
    (minutes) => minutes * minute,
  );
  const day = 1_440 * minute;
  const step = steps.find((each) => width / each <= 8) ?? Math.ceil(width / 8 / day) * day;
  return Array.from({ length: Math.floor(width / step) }, (_, index) => (index + 1) * step).filter(
    (at) => at < 0.93 * width,
  );
}

const style = new Html(`
:root { color-scheme: light dark; --ink: light-dark(#1d2530, #dbe2ea); --faint: light-dark(#5c6876, #98a5b3); --line: light-dark(#dfe4ea, #333d49);
  --waits: light-dark(#c9d1da, #55616f); --drains: light-dark(#f0b74a, #d9a13a); --installs: light-dark(#5b9bd8, #4f8fcc);
  --reboots: light-dark(#c4443c, #e0655c); --settles: light-dark(#6bb38a, #5aa379); --pauses: light-dark(#8256b8, #a983da); }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: light-dark(#fff, #171c23); margin: 0; }
main { max-width: 75rem; margin: 0 auto; padding: 2rem 1.25rem; }
h1 { font-size: 1.5rem; line-height: 1.25; margin: 0 0 .5rem; } h2 { font-size: 1.1rem; margin: 2rem 0 .5rem; }
main { overflow-wrap: anywhere; } p { margin: .25rem 0; } ul { padding-left: 1.25rem; } li { margin: .3rem 0; } small { color: var(--faint); font-size: .85rem; }
.good { color: light-dark(#1f7a45, #6cc490); } .warn { color: light-dark(#8a5a00, #e3b341); } .bad { color: light-dark(#b3261e, #f08a82); } .good, .warn, .bad { font-weight: 600; }
.items { list-style: none; padding: 0; } .todo b { color: light-dark(#b3261e, #f08a82); } .items li.good { color: inherit; font-weight: 400; }
.picture { display: grid; grid-template-columns: fit-content(16rem) fit-content(18rem) minmax(18rem, 1fr); margin: 1.25rem 0 .5rem; }
.picture > * { padding: .2rem 1rem .2rem 0; border-bottom: 1px solid var(--line); }
.picture > b { font-weight: 600; } .picture > span { color: var(--faint); font-size: .85rem; line-height: 1.4rem; }
.picture > div { padding: 0; position: relative; min-height: 1.6rem; }
.picture i { font: .75rem/1rem system-ui; padding-top: .1rem; color: var(--ink); text-indent: .25rem; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; position: absolute; top: .35rem; bottom: .35rem; min-width: 2px; border-radius: 2px; }
.picture u { position: absolute; top: 0; bottom: 0; } .picture u, .legend u { border-left: 2px dashed var(--faint); }
.picture > b:empty, .picture > b:empty + span, .picture .time { border: 0; } .picture .time { container-type: inline-size; }
.picture small { position: absolute; transform: translateX(-50%); font-size: .8rem; white-space: nowrap; }
@container (max-width: 36rem) { .picture small:nth-child(odd):not(:only-child) { display: none; } }
i.step { background: var(--line); box-shadow: inset 1px 0 var(--faint); } ${kinds.map((kind) => `i.${kind} { background: var(--${kind}); }`).join(" ")}
.legend { color: var(--faint); font-size: .85rem; display: flex; flex-wrap: wrap; gap: .1rem 1rem; } .legend span { white-space: nowrap; }
.legend i, .legend u { display: inline-block; height: .8rem; margin-right: .35rem; vertical-align: -.1rem; } .legend i { width: .8rem; border-radius: 2px; }
dl { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: .35rem 1rem; margin: 1.5rem 0; } dt { font-weight: 600; } dd { margin: 0; white-space: pre-line; }
@media screen and (max-width: 56rem) { .picture { display: flex; flex-wrap: wrap; align-items: baseline; column-gap: .75rem; } .picture > div { width: 100%; min-height: 1.8rem; }
  .picture > b, .picture > span { border: 0; padding: 0; } .picture > b { padding-top: .3rem; } .picture > b:empty, .picture > b:empty + span { display: none; }
  dl { grid-template-columns: minmax(0, 1fr); gap: 0; } dd { margin-bottom: .6rem; } }
@media print { :root { color-scheme: light; } i { print-color-adjust: exact; -webkit-print-color-adjust: exact; } main { padding: 0; } .picture > * { break-inside: avoid; } }
`);
