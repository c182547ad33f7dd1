import { renderJson } from "../../provider/errors/message";
import type { Request } from "../../provider/model/request";
import { systemClock } from "../../provider/adapters/system/clock";
import { systemFiles } from "../../provider/adapters/system/files";
import type {
  CommandResult,
  Command,
  Failure,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { withoutArguments } from "../lease";
import { argumentFlags } from "../plan/flag-arguments";
import { stackFlags } from "../plan/stack-flags";
import type { StackSource } from "../plan/find-stack";

const { talosconfig, context, kubeconfig, talos, kubernetes } = argumentFlags;

/** Works from any machine, including for a run that was started elsewhere. */
export const statusCommand: Command = {
  name: "status",
  summary: "show the running upgrade, pending changes and last backup of a cluster",
  flags: {
    ...stackFlags,
    ...(talosconfig && { talosconfig }),
    ...(context && { context }),
    ...(kubeconfig && { kubeconfig }),
    ...(talos && { talos }),
    ...(kubernetes && { kubernetes }),
    "all-stacks": {
      kind: "switch",
      description: "one table for all stacks of the project, from their state; contacts no cluster",
    },
    watch: { kind: "switch", description: "show the progress of each node until the upgrade ends" },
    json: {
      kind: "switch",
      description: "print JSON on one line; with --watch, a line for each poll",
    },
  },
  examples: [
    ["status", "for the selected stack"],
    ["status --stack prod --watch", "during an upgrade, in another terminal"],
    ["status --all-stacks", "versions, rings and last results of all clusters"],
    ["status --talosconfig talosconfig", "without a stack: everything except pending changes"],
  ],
  exitCodes:
    "0 if nothing is known to be pending, 2 if an upgrade is, 1 if it is refused or on failure. With --watch: 1 if the run died, failed or was stopped, otherwise 0. With --all-stacks: 1 if a stack is unreadable, its last run failed or its cluster is unhealthy.",
  prepare,
  failureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  if (given.switches.has("all-stacks")) return prepareAllStacks(given, terminal);
  // Loaded on demand, so that other commands start without the argument schema and the cluster clients.
  const { findStack } = await import("../plan/find-stack.js");
  const { readRequestFrom } = await import("../plan/plan-request.js");
  const search = { ...terminal, files: systemFiles, isStackWanted: true };
  const hasVersions = ["stack", "stack-file", "talos", "kubernetes"].some((name) =>
    given.texts.has(name),
  );
  const stack = await findStack(given, search);
  const found = await readRequestFrom(stack, given, search);
  const isComplete = hasVersions || found.kind === "request";
  // Without valid versions, cluster credentials are enough for everything except pending changes.
  const read = isComplete
    ? found
    : await readRequestFrom(stack, given, { ...search, ...withoutArguments("lease", "backup") });
  if (read.kind === "invalid") return read;
  const { request } = read;
  const asJson = given.switches.has("json");
  if (given.switches.has("watch"))
    return { kind: "ready", run: () => watch(request, asJson, terminal) };
  return {
    kind: "ready",
    run: () => runStatus(request, { stack, hasVersions: isComplete, asJson, given }, terminal),
  };
}

async function prepareAllStacks(
  { texts, switches }: ParsedArguments,
  terminal: Terminal,
): Promise<PreparedCommand> {
  const others = [...texts.keys(), ...(switches.has("watch") ? ["watch"] : [])];
  const reason = "cannot be combined with --all-stacks: pass only one of them";
  const validationErrors = others.map((flag) => ({ property: `--${flag}`, reason }));
  if (validationErrors.length > 0) return { kind: "invalid", validationErrors };
  const { runAllStacks } = await import("../all-stacks/run-all-stacks.js");
  return { kind: "ready", run: () => runAllStacks(switches.has("json"), terminal) };
}

async function watch(
  request: Request,
  asJson: boolean,
  terminal: Terminal,
): Promise<CommandResult> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { watchUpgrade } = await import("../watch.js");
  const { describeFrame, describeOutcome, frameAsJson } = await import("../watch-view.js");
  const { progress, printJson } = terminal;
  const last = await watchUpgrade(request, dependencies, (frame) => {
    if (asJson) printJson(frameAsJson(frame));
    else progress.table(describeFrame(frame, progress.size?.(), terminal.target.stack));
  });
  return { ...describeOutcome(last, terminal.target.stack), ...(asJson && { stdout: "" }) };
}

interface StatusOptions {
  readonly stack: StackSource | undefined;
  readonly hasVersions: boolean;
  readonly asJson: boolean;
  readonly given: ParsedArguments;
}

async function runStatus(
  request: Request,
  { stack, hasVersions, asJson, given }: StatusOptions,
  { target }: Terminal,
): Promise<CommandResult> {
  const dependencies = (await import("../plan/stack-dependencies.js")).dependenciesFor(stack);
  const { readStatus, withPreflight, describeStatus, statusAsJson, verdictOf } =
    await import("../status.js");
  const { readView } = await import("../plan/read-view.js");
  const { storedUidOf, refuseOtherCluster } = await import("../plan/stored-cluster.js");
  const { withAllowScope } = await import("../../provider/plan/allow-scope.js");
  const live = await readStatus(request, hasVersions, dependencies);
  const storedUid = storedUidOf(stack, given);
  const scoped = withAllowScope(request, live.snapshot, live.lastHop);
  const identity = { storedUid, liveUid: live.snapshot.clusterUid, request: scoped };
  // This machine need not be the one that takes the backup.
  const status = await withPreflight(
    { ...live, planned: live.planned && refuseOtherCluster(live.planned, identity) },
    async () => (await readView(request, { checksBackup: false }, dependencies)).view.findings,
  );
  const now = dependencies.clock.now();
  const stdout = asJson
    ? `${renderJson(statusAsJson(status, now), target.stack)}\n`
    : describeStatus(status, now, target.stack);
  return { exitCode: exitCodes[verdictOf(status, now)], stdout, stderr: "" };
}

const exitCodes = { nothing: 0, unknown: 0, pending: 2, refused: 1 } as const;

function failureAsJson({ code, message }: Failure): object {
  return {
    time: new Date(systemClock.now()).toISOString(),
    state: "unknown",
    run: null,
    nodes: [],
    clusterUid: null,
    verdict: "refused",
    pending: null,
    lastFailure: null,
    held: [],
    heldReleases: [],
    gate: null,
    pause: null,
    refusals: [{ code, message }],
    warnings: [],
    backup: null,
    problem: message,
  };
}
