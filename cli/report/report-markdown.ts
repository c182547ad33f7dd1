import { cliCommand } from "../../provider/errors/commands";
import { type CurrentStack, render } from "../../provider/errors/render";
import type { NodeSystem, ReportedNode, UpgradeReport } from "../../provider/model/state";
import { counted, describeDuration, groupBy } from "../../provider/model/text";
import { isDone } from "../../provider/report/report";
import { rolledBackFrom } from "../../provider/report/reported-nodes";
import {
  blocks,
  code,
  codeLines,
  fitDocument,
  folded,
  heading,
  joined,
  list,
  type Markdown,
  gfm,
  plain,
  table,
  utcTime,
  notShown,
} from "../command-line/markdown";
import {
  type Chart,
  chartOf,
  timeSpent,
  describeDowntime,
  describeTimeSpent,
  type Row,
} from "./chart";
import { countByVersion, factsOf, talosVersionsOf } from "./describe-report";
import { hasRunSince, type Result, resultOf } from "./report-result";

/**
 * The job summary, with a section for each cluster's report. With `since`, only upgrades that ran since then count.
 * Without it, nothing shows which job ran the upgrade, so the heading dates it.
 */
export function reportsAsMarkdown(
  reports: readonly UpgradeReport[],
  since: number | undefined,
  stack?: string,
  target?: CurrentStack,
): string {
  const whereAll = gfm`For the whole report, run ${code(render(cliCommand("report"), target))}.`;
  const shown = reports
    .filter((report) => since === undefined || hasRunSince(report, since))
    .toSorted((left, right) => Number(isDone(left)) - Number(isDone(right)));
  if (shown.length === 0)
    return fitDocument((limit) => noUpgrade(reports, { since, stack }, limit), whereAll);
  const sections = shown.map((report) => sectionOf(report, since !== undefined, stack));
  return fitDocument(
    (limit) =>
      blocks(
        ...sections.slice(0, limit).map((section) => section(limit)),
        shown.length > limit && gfm`${shown.length - limit} more clusters ${notShown}`,
      ),
    whereAll,
  );
}

const titles: Readonly<Record<Result, Markdown>> = {
  succeeded: gfm`succeeded`,
  failed: gfm`failed`,
  stopped: gfm`stopped before it finished`,
  incomplete: gfm`is still running or was killed`,
};

const icons: Readonly<Record<Result, Markdown>> = {
  succeeded: gfm`✅`,
  failed: gfm`❌`,
  stopped: gfm`⏸️`,
  incomplete: gfm`⚠️`,
};

/** A refused `pulumi up` writes no report either, so this must not claim that nothing was pending. */
function noUpgrade(
  earlier: readonly UpgradeReport[],
  { since, stack }: { readonly since: number | undefined; readonly stack: string | undefined },
  limit: number,
): Markdown {
  return blocks(
    heading(
      gfm`➖ No upgrade recorded${since === undefined ? gfm`` : gfm` since ${utcTime(since)}`}`,
      stack,
    ),
    gfm`Either nothing was due, or ${code("pulumi up")} failed or was refused before it started an upgrade. Its log says which.`,
    list(
      earlier,
      limit,
      (report) =>
        gfm`The earlier upgrade of ${code(report.cluster)} (${lastStart(report)}) ${titles[resultOf(report)]}.`,
    ),
  );
}

function lastStart({ runs }: UpgradeReport): Markdown {
  return utcTime(Date.parse(runs.at(-1)?.began ?? ""));
}

function sectionOf(
  report: UpgradeReport,
  isOfJob: boolean,
  stack: string | undefined,
): (limit: number) => Markdown {
  const result = resultOf(report);
  const chart = chartOf(report);
  const { by = "", problem } = report.runs.at(-1) ?? {};
  const rollbacks = countByVersion(report.nodes, rolledBackFrom);
  const [kind, lastKind] =
    rollbacks.length === 0
      ? [gfm`Upgrade`, gfm`Last upgrade`]
      : [gfm`Rollback`, gfm`Last rollback`];
  const upgrade = isOfJob ? kind : gfm`${lastKind} (${lastStart(report)})`;
  const cluster = code(report.cluster);
  const subject =
    stack === undefined || stack === report.cluster
      ? cluster
      : gfm`${code(stack)} (cluster ${cluster})`;
  const runs = report.runs.length === 1 ? gfm`` : gfm` in ${report.runs.length} runs`;
  const pauses = chart.rows
    .filter(({ of }) => of === "workload")
    .toSorted((left, right) => timeSpent(right) - timeSpent(left));
  const describePause = (row: Row): Markdown => {
    const time = plain(describeTimeSpent(row));
    return timeSpent(row) === 0
      ? gfm`${code(row.name)} ${time}`
      : gfm`${code(row.name)} for ${time}`;
  };
  const backups = report.backups ?? (report.backup === null ? [] : [report.backup]);
  // The error is shown above the fold.
  const facts = factsOf(report, chart).filter(([, text]) => text !== problem);
  const factGroups = [...groupBy(facts, ([name]) => name)];
  return (limit) =>
    blocks(
      gfm`### ${icons[result]} ${upgrade} ${titles[result]}: ${subject}`,
      problem !== undefined && gfm`> ${codeLines(problem, limit)}`,
      joined(
        [
          gfm`- **Requested:** ${requested(report, limit)}`,
          ...rollbacks
            .slice(0, limit)
            .map(
              ([version, count]) =>
                gfm`- **Rolled back:** Talos ${plain(version)} on ${plain(count)}`,
            ),
          gfm`- **Duration:** ${plain(describeDuration(chart.length))}${runs}`,
          gfm`- **Last run:** started ${lastStart(report)} by ${code(by)}`,
          gfm`- **Nodes:** ${
            result === "incomplete" ? gfm`versions not recorded yet` : changedNodes(report)
          }`,
          gfm`- **Workloads with downtime:** ${
            pauses[0] === undefined
              ? gfm`none recorded`
              : gfm`${pauses.length}, the longest ${describePause(pauses[0])}`
          }`,
          gfm`- **Evictions:** ${report.evictions?.total ?? gfm`none recorded`}`,
          gfm`- **First backup:** ${backups[0] === undefined ? gfm`none` : code(backups[0].path)}`,
          gfm`- **Warnings:** ${report.warnings.length}`,
        ],
        "\n",
      ),
      folded(gfm`Nodes (${report.nodes.length})`, nodeTable(report, chart, limit)),
      folded(gfm`Workloads with downtime (${pauses.length})`, list(pauses, limit, describePause)),
      folded(
        gfm`Waits, evictions, backups, checks and warnings`,
        blocks(
          ...factGroups
            .slice(0, limit)
            .flatMap(([name, group]) => [
              plain(name),
              list(group, limit, ([, text]) => codeLines(text, limit)),
            ]),
          factGroups.length > limit && gfm`${factGroups.length - limit} more ${notShown}`,
        ),
      ),
    );
}

function requested({ to, nodes }: UpgradeReport, limit: number): Markdown {
  return joined([
    ...(to.talosVersion === null ? [] : [gfm`Talos ${plain(to.talosVersion)}`]),
    ...countByVersion(nodes, (node) => node.requestedTalosVersion)
      .slice(0, limit)
      .map(([version, count]) => gfm`Talos ${plain(version)} on ${plain(count)} by override`),
    ...(to.kubernetesVersion === null ? [] : [gfm`Kubernetes ${plain(to.kubernetesVersion)}`]),
  ]);
}

const systemFields = ["talosVersion", "kubeletVersion", "schematic"] as const;

function changedNodes({ nodes }: UpgradeReport): Markdown {
  const changed = (field: keyof NodeSystem): number =>
    nodes.filter(({ before, after }) => after !== null && after[field] !== before[field]).length;
  const [talos = 0, kubelet = 0, schematic = 0] = systemFields.map(changed);
  const schematics = schematic === 0 ? gfm`` : gfm`, schematic on ${schematic}`;
  return gfm`Talos changed on ${talos} of ${plain(counted(nodes.length, "node"))}, kubelet on ${kubelet}${schematics}`;
}

function nodeTable(report: UpgradeReport, { rows }: Chart, limit: number): Markdown {
  const nodes = new Map(report.nodes.map((node) => [node.name, node]));
  // A resumed report keeps what the previous run saw last.
  const isKnown = resultOf(report) !== "incomplete";
  const move = (node: ReportedNode, field: keyof NodeSystem): Markdown => {
    const { before, after } = node;
    if (after === null || !isKnown) return gfm`${plain(before[field])} → unknown`;
    if (field === "talosVersion") return joined(talosVersionsOf(node).map(plain), " → ");
    return before[field] === after[field]
      ? plain(after[field])
      : gfm`${plain(before[field])} → ${plain(after[field])}`;
  };
  const inOrder = rows.filter(({ of }) => of === "node");
  const cells = inOrder.slice(0, limit).flatMap((row) => {
    const node = nodes.get(row.name);
    if (node === undefined) return [];
    const down = describeDowntime(row);
    const downtime = down === undefined ? gfm`` : plain(down);
    return [[code(node.name), move(node, "talosVersion"), move(node, "kubeletVersion"), downtime]];
  });
  return blocks(
    table([gfm`Node`, gfm`Talos`, gfm`Kubelet`, gfm`Down`], cells),
    inOrder.length > limit && gfm`${inOrder.length - limit} more ${notShown}`,
  );
}
