import { cliCommand, overrideName } from "../../provider/errors/commands";
import { type CurrentStack, render } from "../../provider/errors/render";
import { isUpgradeInProgress } from "../../provider/model/concurrent-run";
import { labelOf } from "../../provider/findings/effects";
import { mergeFindings } from "../../provider/findings/merge";
import { lastRunFailed } from "../../provider/model/diagnosis";
import { describePause, type Gate, gateClosed, paused } from "../../provider/model/gate";
import type { Finding, FindingObject, Hop } from "../../provider/model/plan";
import type { Advisory } from "../../provider/model/releases";
import type { Node } from "../../provider/model/node";
import { counted, groupBy } from "../../provider/model/text";
import { minorOf } from "../../provider/model/version";
import { describeHold } from "../../provider/plan/held-nodes";
import {
  addedDuration,
  approximately,
  hopDuration,
  type Pace,
} from "../../provider/plan/lines/estimate";
import {
  blocks,
  code,
  fitDocument,
  folded,
  heading,
  joined,
  link,
  list,
  type Markdown,
  gfm,
  plain,
  table,
  utcTime,
} from "../command-line/markdown";
import { kubernetesNotes, talosNotes } from "../rehearse/release-notes";
import { type PlanView, verdictOf } from "./view";
import { entryKinds } from "../../provider/errors/allow-entries";
import { openPage, type Screen } from "../../provider/errors/screen";

/** What a review shows besides the plan. */
export interface ReviewContext {
  /** Undefined if the settings come from flags alone. */
  readonly stack: string | undefined;
  /** The same stack, for the commands in remedies. */
  readonly target?: CurrentStack | undefined;
  readonly nodes: readonly Pick<Node, "talosVersion" | "kubeletVersion">[];
  readonly pace: Pace;
  /** Those of the release data. The findings say which apply. */
  readonly advisories: readonly Pick<Advisory, "code" | "source">[];
}

/** Items of a list that are visible without unfolding anything. */
const unfoldedItems = 5;

/** The plan as a pull request comment: the verdict, what to weigh before merging, and then the details, folded. */
export function planAsMarkdown(view: PlanView, context: ReviewContext): string {
  const sources = new Map(context.advisories.map(({ code, source }) => [code, source]));
  // A closed gate is the verdict, unless the plan is refused anyway. A pause is always shown above the fold.
  const isRefused = verdictOf(view) === "refused";
  const findings = mergeFindings(view.findings).filter(
    ({ code }) => code !== paused && (isRefused || code !== gateClosed),
  );
  const advisories = findings.filter(({ code }) => sources.has(code));
  const others = (severity: Finding["severity"]): readonly Finding[] =>
    findings.filter((each) => each.severity === severity && !sources.has(each.code));
  const describeFinding = (finding: Finding): Markdown =>
    findingAsMarkdown(finding, openPage(context.target));
  const affected = findings.flatMap(({ code: name, objects = [] }) =>
    objects.map((object) => ({ name, object })),
  );
  const page = openPage(context.target);
  const reasons = [
    ...view.refusals.map((each) => gfm`${code(page(each.message))} (${code(each.code)})`),
    ...findings
      .filter(({ severity }) => severity === "blocker")
      .map((each) => findingAsMarkdown(each, page)),
  ];
  const lastFailure = findings.find((each) => each.code === lastRunFailed);
  const warnings = others("warning").filter((each) => each !== lastFailure);
  const skipped = findings.filter(
    ({ code, severity }) => code === "not-rehearsed" && severity === "note",
  ).length;
  const pauses = [...new Set(view.findings.flatMap(({ pauses = [] }) => pauses))];
  const overrides = [
    ...new Set(
      view.plan.changes.flatMap((each) => ("overrides" in each ? (each.overrides ?? []) : [])),
    ),
  ].map(overrideName);
  const describeAdvisory = (finding: Finding): Markdown =>
    gfm`${plain(finding.severity)}: ${code(finding.message)} ${link(
      gfm`Source`,
      sources.get(finding.code) ?? "",
    )}`;
  const drift = view.plan.hops.length === 0 ? view.drift : [];
  const document = (limit: number): Markdown => {
    const few = Math.min(limit, unfoldedItems);
    const section = <Item>(
      title: Markdown,
      items: readonly Item[],
      describe: (item: Item) => Markdown,
    ): Markdown => folded(gfm`${title} (${items.length})`, list(items, limit, describe));
    return blocks(
      verdict(view, context, findings),
      lastFailure !== undefined && describeFinding(lastFailure),
      list(reasons.slice(0, unfoldedItems), limit, (reason) => reason),
      section(gfm`More reasons`, reasons.slice(unfoldedItems), (reason) => reason),
      describeGateState(view, few),
      list(view.held, few, (hold) => gfm`**Kept back:** ${code(describeHold(hold))}`),
      hopTable(view.plan.hops, context.pace),
      view.plan.hops.length > 0 &&
        joined(
          [
            gfm`- **Workloads with downtime:** ${describePauses(view, context, pauses, few)}`,
            ...(overrides.length > 0
              ? [gfm`- **Overrides:** ${firstOf(overrides, few, code)}`]
              : []),
            ...describeManifests(findings, limit),
            ...describeEtcdUpgrade(view.plan.hops),
            gfm`- **Hazards:** ${describeHazards(view)}`,
            gfm`- **Advisories:** ${
              advisories.length === 0 ? gfm`none` : gfm`${advisories.length}`
            }`,
            ...advisories.slice(0, few).map((each) => gfm`  - ${describeAdvisory(each)}`),
            gfm`- **Other warnings:** ${firstOf([...new Set(warnings.map((each) => each.code))], few, code)}`,
            ...(skipped > 0
              ? [gfm`- **Skipped checks:** ${skipped}, so this may be incomplete. See the notes.`]
              : []),
          ],
          "\n",
        ),
      section(gfm`Advisories and remedies`, advisories, describeFinding),
      section(gfm`Warnings`, warnings, describeFinding),
      pauses.length > few && section(gfm`Workloads with downtime`, pauses, code),
      section(gfm`Affected objects`, affected, describeObject),
      section(gfm`Steps`, view.plan.lines.slice(view.plan.hops.length > 0 ? 1 : 0), code),
      section(gfm`Drift`, drift, ({ name, text }) => code(`${name} ${text}`)),
      section(gfm`Notes`, others("note"), describeFinding),
    );
  };
  return fitDocument(
    document,
    gfm`For all findings, run ${code(render(cliCommand("plan", { words: ["--details"] }), context.target))}.`,
  );
}

function verdict(view: PlanView, context: ReviewContext, findings: readonly Finding[]): Markdown {
  const outcome = (title: Markdown, ...text: readonly Markdown[]): Markdown =>
    blocks(heading(title, context.stack), ...text);
  const { hops, hazards } = view.plan;
  const summary = hops.length === 0 ? gfm`` : summaryOf(view, context);
  if (verdictOf(view) === "refused")
    return outcome(
      gfm`⛔ Upgrade refused`,
      isWaiting(view)
        ? gfm`Once it no longer waits, ${code("pulumi up")} would fail before any change:`
        : gfm`${code("pulumi up")} would fail before any change:`,
    );
  if (view.gate?.pause !== undefined) return outcome(gfm`⏸️ Upgrades are paused`, summary);
  if (isUpgradeInProgress(findings))
    return outcome(
      gfm`⏳ Another upgrade is running`,
      gfm`**What is pending is not known** until it ends. Plan again then.`,
    );
  if (verdictOf(view) === "nothing" && view.held.length > 0)
    return outcome(
      gfm`📌 No upgrade planned, because nodes are kept back`,
      gfm`${code("pulumi up")} would **change nothing**, although not every node runs the requested versions.`,
    );
  if (verdictOf(view) === "nothing")
    return outcome(
      gfm`➖ No upgrade planned`,
      gfm`${code("pulumi up")} would **change nothing**. The nodes run ${running(context)}. If you expected an upgrade, check the stack's versions. No preflight checks ran.`,
    );
  const closed = view.findings.find(({ code }) => code === gateClosed);
  if (view.gate !== undefined && closed !== undefined)
    return outcome(
      gateTitle(view.gate),
      gfm`${code(closed.message)}<br>${code(render(closed.remedy, context.target))}`,
      summary,
    );
  if (hops.length === 0)
    return outcome(
      gfm`🔧 No version change`,
      gfm`${code("pulumi up")} would run only the steps below.`,
    );
  const warnings = findings.filter(({ severity }) => severity === "warning").length;
  const risks = [
    ...(hazards.length > 0 ? [counted(hazards.length, "hazard")] : []),
    ...(warnings > 0 ? [counted(warnings, "warning")] : []),
  ];
  return outcome(
    risks.length === 0
      ? gfm`✅ Ready to upgrade`
      : gfm`⚠️ Upgrade with ${plain(risks.join(" and "))}`,
    summary,
  );
}

/** Whether a closed gate or a pause delays the failure that the blockers will cause. */
function isWaiting({ gate, refusals, findings }: PlanView): boolean {
  const failsAtGate = findings.some(
    ({ code, severity }) => code === gateClosed && severity === "blocker",
  );
  return gate !== undefined && gate.state !== "open" && refusals.length === 0 && !failsAtGate;
}

/** A pause, or an open gate, which a reviewer could not otherwise distinguish from a stack without `after`. */
function describeGateState({ gate, plan }: PlanView, limit: number): Markdown {
  if (gate?.pause !== undefined)
    return gfm`**Paused:** ${code(describePause(gate.pause))}. ${code("pulumi up")} changes nothing until someone runs the command ${code("resume")}.`;
  if (gate?.state !== "open" || plan.hops.length === 0) return gfm``;
  const notes = (gate.notes ?? []).slice(0, limit).map(code);
  return joined(
    [gfm`**The gate is open:** ${code("after")} does not delay this upgrade.`, ...notes],
    " ",
  );
}

function gateTitle({ state, opensAt }: Gate): Markdown {
  if (state === "blocked") return gfm`🛑 Upgrade blocked, because an earlier ring failed`;
  const until = opensAt === null ? gfm`` : gfm` until ${utcTime(Date.parse(opensAt))}`;
  return gfm`⏳ Upgrade waits for an earlier ring${until}`;
}

function running({ nodes }: ReviewContext): Markdown {
  const versions = (name: "talosVersion" | "kubeletVersion"): Markdown =>
    plain([...new Set(nodes.map((node) => node[name]))].sort().join(", "));
  return gfm`Talos ${versions("talosVersion")} and Kubernetes ${versions("kubeletVersion")}`;
}

const components = {
  talos: gfm`Talos`,
  kubernetes: gfm`Kubernetes`,
};

/** From start to end. Nodes may end on different versions, and some may stay as they are. */
function netMoves(hops: readonly Hop[], nodeCount: number): readonly Markdown[] {
  const moves = new Map<string | undefined, Pick<Hop, "kind" | "from" | "to">>();
  for (const { kind, changes } of hops)
    for (const change of changes) {
      const node = "node" in change ? change.node : undefined;
      moves.set(node, { kind, from: moves.get(node)?.from ?? change.from, to: change.to });
    }
  const groups = groupBy([...moves.values()], (move) => JSON.stringify(move));
  return [...groups.values()].flatMap(([move, ...others]) => {
    if (move === undefined) return [];
    const count = others.length + 1;
    return move.kind === "kubernetes" || count === nodeCount
      ? describeMove(move)
      : gfm`${describeMove(move)} on ${plain(counted(count, "node"))}`;
  });
}

function summaryOf({ plan, findings }: PlanView, { pace, nodes: all }: ReviewContext): Markdown {
  const { hops } = plan;
  const moves = netMoves(hops, all.length);
  const reboots = hops.flatMap(rebootsOf);
  const nodes = new Set(reboots).size;
  const totals = [
    counted(hops.length, "hop"),
    `${counted(reboots.length, "reboot")}${nodes === reboots.length ? "" : ` of ${counted(nodes, "node")}`}`,
  ];
  const ms = hops.reduce((sum, hop) => sum + hopDuration(hop, pace), addedDuration(findings));
  return gfm`**${firstOf(moves, unfoldedItems, (move) => move)}**: ${joined(totals.map(plain))}, about ${duration(ms)}.`;
}

function rebootsOf({ changes }: Hop): readonly string[] {
  return changes.flatMap((change) => ("node" in change ? change.node : []));
}

/** Without the tilde, which starts a label reference in GitLab. */
function duration(ms: number): Markdown {
  return plain(approximately(ms).replace("~", ""));
}

function describeMove({ kind, from, to }: Pick<Hop, "kind" | "from" | "to">): Markdown {
  if (kind === "reboot") return gfm`Rolling reboot`;
  return from === to
    ? gfm`${components[kind]} ${plain(to)} with a new image`
    : gfm`${components[kind]} ${plain(from)} → ${plain(to)}`;
}

function hopTable(hops: readonly Hop[], pace: Pace): Markdown {
  return table(
    [gfm`Hop`, gfm`Upgrade`, gfm`Reboots`, gfm`Duration`, gfm`Release notes`],
    hops.map((hop, index) => [
      gfm`${index + 1}`,
      describeMove(hop),
      gfm`${rebootsOf(hop).length}`,
      duration(hopDuration(hop, pace)),
      notesOf(hop),
    ]),
  );
}

/** The notes of a Talos patch do not repeat the breaking changes of its minor. */
function notesOf({ kind, from, to }: Hop): Markdown {
  const minor = minorOf(to);
  if (kind === "reboot") return gfm`none`;
  if (kind === "kubernetes") return link(plain(minor), kubernetesNotes(minor));
  const versions = new Set([...(minorOf(from) === minor ? [] : [`${minor}.0`]), to]);
  return joined([...versions].map((version) => link(plain(version), talosNotes(version))));
}

function describePauses(
  { plan }: PlanView,
  { nodes }: ReviewContext,
  pauses: readonly string[],
  limit: number,
): Markdown {
  if (plan.hops.flatMap(rebootsOf).length === 0) return gfm`none, because no node reboots`;
  if (nodes.length === 1) return gfm`all, because the only node reboots`;
  return pauses.length === 0 ? gfm`none found` : firstOf(pauses, limit, code);
}

const manifestChanges = [
  "manifest-changes-workload",
  "manifest-changes-unknown",
  "manifest-downgrade",
  "manifests-held",
  "manifest-version-changed",
];

function describeManifests(findings: readonly Finding[], limit: number): readonly Markdown[] {
  const changes = findings.filter((each) => manifestChanges.includes(each.code));
  if (changes.length === 0) return [];
  return [
    gfm`- **Bootstrap manifests:** ${changes.length}`,
    ...changes.slice(0, limit).map(({ message }) => gfm`  - ${code(message)}`),
  ];
}

function describeEtcdUpgrade(hops: readonly Hop[]): readonly Markdown[] {
  const minors = hops
    .flatMap(({ changes }) => changes)
    .flatMap((change) =>
      "etcd" in change && change.etcd ? [change.etcd.from, change.etcd.to] : [],
    )
    .map(minorOf);
  if (minors.length === 0) return [];
  return [gfm`- **Cannot be undone:** etcd ${joined([...new Set(minors)].map(plain), " → ")}`];
}

function describeHazards({ plan }: PlanView): Markdown {
  if (plan.hazards.length === 0) return gfm`none`;
  return joined(
    [
      gfm`${plan.hazards.length}`,
      // The meanings are our own constants.
      ...plan.hazards.map((each) => gfm`  - ${code(each)}: ${entryKinds[each].risks as Markdown}`),
    ],
    "\n",
  );
}

function firstOf<Item>(
  items: readonly Item[],
  limit: number,
  describe: (item: Item) => Markdown,
): Markdown {
  if (items.length === 0) return gfm`none`;
  const shown = joined(items.slice(0, limit).map(describe));
  return items.length > limit ? gfm`${shown} and ${items.length - limit} more` : shown;
}

function describeObject({ name, object }: { name: string; object: FindingObject }): Markdown {
  const { kind, node, reason } = object;
  const title = kind === undefined ? labelOf(object) : `${kind} ${labelOf(object)}`;
  const where = node === undefined ? gfm`` : gfm` on ${code(node)}`;
  return gfm`${code(name)}: ${code(title)}${where}${reason === undefined ? gfm`` : gfm`: ${code(reason)}`}`;
}

function findingAsMarkdown({ code: name, node, message, remedy }: Finding, page: Screen): Markdown {
  const where = node === undefined ? gfm`` : gfm` on ${code(node)}`;
  return gfm`**${code(name)}**${where}: ${code(message)}<br>Remedy: ${code(page(remedy))}`;
}
