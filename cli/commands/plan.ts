import { renderJson } from "../../provider/errors/message";
import type { CurrentStack } from "../../provider/errors/render";
import type { Preview } from "../../provider/lifecycle/engine/preview";
import type { VersionPair } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import { systemFiles } from "../../provider/adapters/system/files";
import type {
  CommandResult,
  Command,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import { describeRefusals } from "../command-line/describe-refusals";
import { failureDocument, gfm } from "../command-line/markdown";
import type { Terminal } from "../command-line/terminal";
import { argumentFlags } from "../plan/flag-arguments";
import { stackFlags } from "../plan/stack-flags";
import {
  describeBlockers,
  describeDetails,
  describeView,
  planFailureAsJson,
  type PlanView,
  type PlanVerdict,
  verdictOf,
  viewAsJson,
} from "../plan/view";
import type { StackSource } from "../plan/find-stack";
import { allowEntries, allowedSubjects } from "../../provider/model/allow";
import { openScreen } from "../../provider/errors/screen";
import { clusterDirectoryOf } from "../../provider/report/cluster-files";

/** Plans an upgrade of a live cluster, like `pulumi preview`. Read-only. */
export const planCommand: Command = {
  name: "plan",
  summary: "show pending changes, drift and blockers on a live cluster",
  flags: {
    ...stackFlags,
    ...argumentFlags,
    details: {
      kind: "switch",
      description: "print every finding in full, with a row for each object",
    },
    json: { kind: "switch", description: "print JSON on one line" },
    markdown: {
      kind: "switch",
      description: "print a comment for a pull request, also on failure",
    },
  },
  exclusive: [["details", "json", "markdown"]],
  examples: [
    ["plan", "with the settings of the selected stack"],
    [
      "plan --talosconfig talosconfig --talos 1.13.14 --kubernetes 1.35.12",
      "what an upgrade of this cluster would do",
    ],
    ["plan --details", "each affected workload, with its node and the reason"],
    ["plan --stack prod --json", "for scripts"],
    ["plan --stack prod --markdown > plan.md", "for reviewers"],
  ],
  exitCodes: "0 if nothing is pending, 2 if an upgrade is, 1 if it is refused or on failure.",
  prepare,
  failureAsJson: planFailureAsJson,
  failureAsMarkdown: (message, { texts }) =>
    failureDocument(
      gfm`No plan`,
      texts.get("stack") ?? texts.get("stack-file"),
      gfm`Planning failed, so **it is not known what this change would do** to the cluster.`,
      message,
    ),
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  // Loaded on demand, so that other commands start without the argument schema and the cluster clients.
  const { findStack } = await import("../plan/find-stack.js");
  const { readRequestFrom } = await import("../plan/plan-request.js");
  const search = { ...terminal, files: systemFiles };
  const source = await findStack(given, search);
  const read = await readRequestFrom(source, given, search);
  if (read.kind === "invalid") return read;
  return { kind: "ready", run: () => runPlan(read.request, source, given, terminal) };
}

async function runPlan(
  request: Request,
  source: StackSource | undefined,
  { switches, texts }: ParsedArguments,
  terminal: Terminal,
): Promise<CommandResult> {
  const stack = source?.name;
  const target = terminal.target.stack;
  const { dependenciesFor } = await import("../plan/stack-dependencies.js");
  const { readView } = await import("../plan/read-view.js");
  const { storedUidOf } = await import("../plan/stored-cluster.js");
  const dependencies = dependenciesFor(source);
  const storedUid = storedUidOf(source, { texts });
  // Only a stack has backup settings.
  const { preview, view } = await readView(
    request,
    { checksBackup: stack !== undefined, storedUid, history: source?.clusters?.[0]?.history },
    dependencies,
  );
  const exitCode = exitCodes[verdictOf(view)];
  if (switches.has("json")) {
    return { exitCode, stdout: `${renderJson(viewAsJson(view), target)}\n`, stderr: "" };
  }
  const { stdout, stderr } = terminal;
  const screen = openScreen(target);
  const hints = {
    allowed: allowEntries(request).filter((entry) => !entry.startsWith("retry-fallback:")),
    retried: allowedSubjects(request, "retry-fallback"),
    flagsFor,
    screen,
  };
  const describe = switches.has("details") ? describeDetails : describeView;
  return {
    exitCode,
    stdout: switches.has("markdown")
      ? await review(view, { preview, request, stack }, target)
      : describe(view, stdout, screen),
    stderr: `${describeRefusals(view.refusals, hints, stderr)}${describeBlockers(view, stderr, screen)}`,
  };
}

async function review(
  view: PlanView,
  { preview, request, stack }: { preview: Preview; request: Request; stack: string | undefined },
  target: CurrentStack | undefined,
): Promise<string> {
  const { readDurations } = await import("../../provider/lifecycle/connect/durations-file.js");
  const { paceOf } = await import("../../provider/plan/lines/estimate.js");
  const { planAsMarkdown } = await import("../plan/plan-markdown.js");
  const { snapshot, matrix } = preview;
  const location = clusterDirectoryOf(request, snapshot.clusterUid);
  const durations = await readDurations(location, systemFiles);
  const lastHop = preview.state.unresolved.hopAtStart;
  const pace = paceOf({ snapshot, request, durations, lastHop });
  const advisories = matrix?.advisories ?? [];
  return planAsMarkdown(view, { stack, target, nodes: snapshot.nodes, pace, advisories });
}

const exitCodes: Readonly<Record<PlanVerdict, CommandResult["exitCode"]>> = {
  nothing: 0,
  pending: 2,
  refused: 1,
};

function flagsFor({ talos, kubernetes }: VersionPair): string {
  return `--talos ${talos} --kubernetes ${kubernetes}`;
}
