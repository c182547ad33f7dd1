import type { Request } from "../../provider/model/request";
import type { UpgradeReport } from "../../provider/model/state";
import { systemFiles } from "../../provider/system/files";
import type { Answer, Command, Given, Prepared } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { argumentFlags } from "../plan/flag-arguments";
import type { Arguments } from "../plan/stack-file";
import { stackFlags } from "../plan/stack-flags";
import type { ClusterCopy } from "../rehearse/cluster-copy";
import type { RehearsedUpgrade } from "../rehearse/rehearsal-page";
import { resolvePath } from "../../provider/model/home-directory";

const usualStories = 200;

/** Tries by day what would fail at night. */
export const rehearseCommand: Command = {
  name: "rehearse",
  summary: "tell how an upgrade will go: what to do first, how long it takes, what pauses",
  flags: {
    ...stackFlags,
    ...argumentFlags,
    page: { kind: "text", means: "file of the page; default: upgrade-rehearsal.html" },
    stories: { kind: "text", means: `simulated upgrades; default: ${String(usualStories)}` },
    save: { kind: "text", means: "write the cluster to this file, without secrets" },
    anonymous: { kind: "switch", means: "with --save: without its names" },
    from: { kind: "text", means: "simulate a saved cluster, and ask no other" },
  },
  examples: [
    ["rehearse --stack production", "the upgrade that pulumi up would do"],
    ["rehearse --save cluster.json --anonymous", "to send your cluster with a report"],
    ["rehearse --from cluster.json", "anywhere"],
  ],
  prepare,
};

async function prepare(given: Given, terminal: Terminal): Promise<Prepared> {
  const stories = Number(given.texts.get("stories") ?? usualStories);
  if (!Number.isInteger(stories) || stories < 1 || stories > 10_000) {
    const reason = "must be a whole number from 1 to 10000";
    return { kind: "mistakes", mistakes: [{ property: "--stories", reason }] };
  }
  const from = given.texts.get("from");
  if (from !== undefined)
    return { kind: "ready", answer: () => rehearseCopy(from, { given, terminal, stories }) };
  // Loaded only here: the other commands do without the schema of all arguments, and without a cluster.
  const { readRequest } = await import("../plan/plan-request.js");
  const read = await readRequest(given, { ...terminal, files: systemFiles, isStackWanted: true });
  if (read.kind === "mistakes") return read;
  return { kind: "ready", answer: () => rehearseLive(read, { given, terminal, stories }) };
}

interface Asked {
  readonly given: Given;
  readonly terminal: Terminal;
  readonly stories: number;
}

async function rehearseCopy(from: string, asked: Asked): Promise<Answer> {
  const { parseCopy } = await import("../rehearse/cluster-copy.js");
  const text = await systemFiles.readText(resolvePath(asked.terminal.directory, from));
  const copy = text === undefined ? undefined : parseCopy(text);
  if (copy === undefined) {
    const problem = text === undefined ? "there is no such file" : "it holds no saved cluster";
    return { exitCode: 1, stdout: "", stderr: `${from}: ${problem}.\n` };
  }
  return tell({ copy, items: [], windows: [] }, asked);
}

async function rehearseLive(
  { request, given: raw }: { readonly request: Request; readonly given: Arguments },
  asked: Asked,
): Promise<Answer> {
  const { texts, switches } = asked.given;
  const { telling, directory } = asked.terminal;
  const { joints } = await import("../../provider/lifecycle.js");
  const { readCluster } = await import("../rehearse/read-cluster.js");
  const { anonymized } = await import("../rehearse/cluster-copy.js");
  telling.status("Looking at the cluster …");
  const read = await readCluster({ request, given: raw }, joints);
  if (read.kind === "refused")
    return { exitCode: 1, stdout: "", stderr: `Refused: ${read.reasons.join("\n")}\n` };
  if (read.kind === "nothing") return { exitCode: 0, stdout: "Nothing is pending.\n", stderr: "" };
  const { copy, items } = read;
  const save = texts.get("save");
  if (save !== undefined) {
    const saved = switches.has("anonymous") ? anonymized(copy) : copy;
    const text = `${JSON.stringify(saved, null, 2)}\n`;
    await systemFiles.writeText(resolvePath(directory, save), text, 0o600);
  }
  const { keepRehearsal } = await import("../rehearse/keep-rehearsal.js");
  const onUsual = (report: UpgradeReport) =>
    keepRehearsal(request.backupDirectory, report, joints.files);
  return tell({ copy, items, windows: request.maintenanceWindows, onUsual }, asked);
}

interface Scene extends Pick<RehearsedUpgrade, "items"> {
  readonly copy: ClusterCopy;
  readonly windows: Request["maintenanceWindows"];
  readonly onUsual?: (report: UpgradeReport) => Promise<void>;
}

async function tell(
  { copy, items, windows, onUsual }: Scene,
  { given, terminal, stories }: Asked,
): Promise<Answer> {
  const { telling, stdout: paint, directory } = terminal;
  const { describeDay, describeStories } = await import("../rehearse/describe-rehearsal.js");
  const { releaseNotes } = await import("../rehearse/rehearsal.js");
  const { rehearsalPage } = await import("../rehearse/rehearsal-page.js");
  const { simulate } = await import("../rehearse/simulate.js");
  const simulated = await simulate(copy, stories, telling);
  const isPlayed = simulated.kind === "played";
  const lines = isPlayed
    ? describeStories(simulated.rehearsal, { windows, now: Date.now() })
    : [`The simulator cannot play this cluster: ${simulated.reason}.`];
  const rehearsal = isPlayed ? simulated.rehearsal : undefined;
  if (rehearsal?.usual !== undefined) await onUsual?.(rehearsal.usual.report);
  const notes = releaseNotes(copy);
  const path = resolvePath(directory, given.texts.get("page") ?? "upgrade-rehearsal.html");
  await systemFiles.writeText(path, rehearsalPage({ items, rehearsal, lines, notes }), 0o600);
  const title = isPlayed
    ? `${String(simulated.rehearsal.stories)} upgrades of this cluster in the simulator:\n`
    : "";
  const day = items.length === 0 ? "" : `${describeDay(items, paint)}\n`;
  const stdout = `${day}${paint.strong(title)}${lines.map((line) => `  ${line}\n`).join("")}Page: ${path}\n`;
  return { exitCode: items.some(({ kind }) => kind === "todo") ? 2 : 0, stdout, stderr: "" };
}
