import { counted } from "../../provider/model/text";
import { titleOf } from "../report/describe-report";
import { type Html, html } from "../report/html";
import { chartOf } from "../report/chart";
import { drawChart, page } from "../report/report-page";
import {
  describeFailure,
  describeFinding,
  describePause,
  headlineOf,
  signs,
  upgradeFacts,
} from "./describe-rehearsal";
import type { Rehearsal } from "./verdict";

const assumptions = [
  "The simulator models Talos, etcd and Kubernetes, but not your applications: it does not know their start-up times or dependencies.",
  "Every pod fits on some node. Only the preflight checks look at free capacity.",
  "Your hooks, health checks and webhooks succeed immediately.",
];

/** The timeline has a row for each, so hundreds would bury the rest of the page. All are in the list of pauses. */
const maxWorkloadRows = 10;

const verdictClasses = { ready: "good", "ready-with-warnings": "warn", blocked: "bad" } as const;
const signClasses = { blocker: "bad", warning: "warn", note: "", passed: "good" } as const;

interface PageContext {
  readonly releaseNotes: readonly string[];
  /** Milliseconds since 1970. */
  readonly now: number;
}

/** The same result as in the terminal, without omissions and with the timeline. */
export function rehearsalPage(rehearsal: Rehearsal, { releaseNotes, now }: PageContext): string {
  const { verdict, findings, upgrade, failures } = rehearsal;
  const title = `Rehearsal of ${upgrade === null ? "an upgrade" : titleOf(upgrade.report)}`;
  const time = `${new Date(now).toISOString().slice(0, 16).replace("T", " ")} UTC`;
  return page(
    title,
    html`<h1>${title}</h1>
      <p class="${verdictClasses[verdict]}">${headlineOf(rehearsal)}</p>
      <ul class="items">
        ${findings.map(
          (finding) =>
            html`<li>
              <span class="${signClasses[finding.severity]}">${signs[finding.severity]}</span>
              ${withRemedy(describeFinding(finding), finding.remedy)}
            </li> `,
        )}
      </ul>
      ${upgradeSection(rehearsal)}
      ${listSection(
        "If a node fails",
        failures.map((outcome) => withRemedy(describeFailure(outcome), outcome.remedy)),
      )}
      ${listSection("Workloads with downtime", upgrade?.pauses.map(describePause) ?? [])}
      ${listSection("What the simulation assumes", upgrade === null ? [] : assumptions)}
      ${listSection(
        "Release notes to read first",
        releaseNotes.map((address) => html`<a href="${address}">${address}</a>`),
      )}
      <p><small>Rehearsed at ${time}.</small></p>`,
  );
}

function withRemedy(text: string, remedy: string): Html {
  return html`${text}${remedy === "" ? "" : html`<br /><small>${remedy}</small>`}`;
}

function listSection(heading: string, items: readonly (string | Html)[]): Html | undefined {
  if (items.length === 0) return undefined;
  return html`<h2>${heading}</h2>
    <ul>
      ${items.map((item) => html`<li>${item}</li> `)}
    </ul>`;
}

function upgradeSection({ upgrade, findings, runs }: Rehearsal): Html | undefined {
  if (upgrade === null) return undefined;
  const picture = chartOf(upgrade.report);
  const longest = upgrade.pauses.slice(0, maxWorkloadRows).map(({ workload }) => workload);
  const rows = picture.rows.filter(({ of, name }) => of !== "workload" || longest.includes(name));
  return html`<h2>Simulated upgrade (${counted(runs, "run")})</h2>
    <dl>
      ${upgradeFacts(upgrade, findings).map(
        ([name, text]) =>
          html`<dt>${name}</dt>
            <dd>${text}</dd> `,
      )}
    </dl>
    <p>
      The timeline shows the order of one simulation run. Its pace may differ from the estimate.
    </p>
    ${drawChart({ ...picture, rows }, picture.length, upgrade.report)}
    ${
      rows.length === picture.rows.length
        ? ""
        : html`<p>
            The timeline shows the ${maxWorkloadRows} longest outages. All are listed below.
          </p>`
    }`;
}
