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
import type { Terminal } from "../command-line/terminal";
import { argumentFlags } from "../plan/flag-arguments";
import { stackFlags } from "../plan/stack-flags";
import {
  describeBlockers,
  describeView,
  planFailureAsJson,
  type Verdict,
  verdictOf,
  viewAsJson,
  viewOf,
} from "../plan/view";

/** Plans an upgrade of a live cluster, like `pulumi preview`. Read-only. */
export const planCommand: Command = {
  name: "plan",
  summary: "show pending changes, drift and blockers on a live cluster",
  flags: {
    ...stackFlags,
    ...argumentFlags,
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    ["plan", "with the settings of the selected stack"],
    [
      "plan --talosconfig talosconfig --talos 1.13.14 --kubernetes 1.35.12",
      "what an upgrade of this cluster would do",
    ],
    ["plan --stack prod --json", "for scripts"],
  ],
  exitCodes: "0 if nothing is pending, 2 if an upgrade is, 1 if it is refused or on failure.",
  prepare,
  failureAsJson: planFailureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  // Loaded on demand, so that other commands start without the argument schema and the cluster clients.
  const { readRequest } = await import("../plan/plan-request.js");
  const read = await readRequest(given, { ...terminal, files: systemFiles });
  if (read.kind === "invalid") return read;
  const asJson = given.switches.has("json");
  return { kind: "ready", run: () => runPlan(read.request, { asJson, terminal }) };
}

async function runPlan(
  request: Request,
  { asJson, terminal }: { readonly asJson: boolean; readonly terminal: Terminal },
): Promise<CommandResult> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { previewUpgrade } = await import("../../provider/lifecycle/engine/preview.js");
  const view = viewOf(await previewUpgrade(request, dependencies), request);
  const exitCode = exitCodes[verdictOf(view)];
  if (asJson) {
    return { exitCode, stdout: `${JSON.stringify(viewAsJson(view))}\n`, stderr: "" };
  }
  const { stdout, stderr } = terminal;
  const hints = { allowed: request.allow, retried: request.retryFallback, flagsFor };
  const refusals = describeRefusals(view.refusals, hints, stderr);
  return {
    exitCode,
    stdout: describeView(view, stdout),
    stderr: `${refusals}${describeBlockers(view, stderr)}`,
  };
}

const exitCodes: Readonly<Record<Verdict, CommandResult["exitCode"]>> = {
  nothing: 0,
  pending: 2,
  refused: 1,
};

function flagsFor({ talos, kubernetes }: VersionPair): string {
  return `--talos ${talos} --kubernetes ${kubernetes}`;
}
