import { resolvePath } from "../../provider/model/home-directory";
import { printable, printableData } from "../../provider/model/text";
import { FileError } from "../../provider/ports/file-error";
import { fileLimits } from "../../provider/ports/file-limits";
import { systemFiles } from "../../provider/adapters/system/files";
import type { CommandResult } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { anonymized } from "./copy/anonymize";
import { type ClusterCopy, parseSavedCluster, type SavedCluster } from "./copy/schema";
import { describeRehearsal } from "./describe-rehearsal";
import { storeRehearsal } from "./store-rehearsal";
import type { Settings } from "./read-cluster";
import { rehearsalAsJson, rehearsalFailureAsJson } from "./rehearsal-json";
import { rehearsalPage } from "./rehearsal-page";
import { releaseNotes } from "./release-notes";
import { planRuns } from "./scenarios";
import { simulate, type Simulation } from "./simulate";
import { assess, type Rehearsal, type RehearsalVerdict } from "./verdict";

/** The flags of `rehearse` that are not settings of the upgrade. Paths are as the user wrote them. */
export interface RehearsalOptions {
  /** Undefined for one run per scenario. */
  readonly runs: number | undefined;
  readonly page: string;
  readonly save: string | undefined;
  readonly anonymous: boolean;
  readonly json: boolean;
  readonly terminal: Terminal;
}

const exitCodes: Readonly<Record<RehearsalVerdict, CommandResult["exitCode"]>> = {
  ready: 0,
  "ready-with-warnings": 2,
  blocked: 1,
};

/** Rehearses a saved cluster. It belongs to no stack, so the result is not stored for `report`. */
export async function rehearseFile(
  from: string,
  options: RehearsalOptions,
): Promise<CommandResult> {
  const saved = await readSavedCluster(resolvePath(options.terminal.directory, from));
  if (saved.kind === "invalid") {
    const message = `${from}: ${saved.problem}.`;
    const json = rehearsalFailureAsJson({ code: "saved-cluster-unusable", message });
    const stdout = options.json ? `${JSON.stringify(json)}\n` : "";
    return { exitCode: 1, stdout, stderr: `${printable(message)}\n` };
  }
  const { copy } = saved;
  await saveCopy(copy, options);
  const simulation = await simulateUntilInterrupted(copy, options);
  return respond(assess({ preflight: undefined, simulated: { copy, simulation } }), copy, options);
}

async function readSavedCluster(path: string): Promise<SavedCluster> {
  try {
    const text = await systemFiles.readText(path, fileLimits.savedCluster);
    if (text === undefined) return { kind: "invalid", problem: "there is no such file" };
    return parseSavedCluster(text);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return { kind: "invalid", problem: `cannot ${error.action} it: ${error.reason}` };
  }
}

export async function rehearseCluster(
  settings: Settings,
  options: RehearsalOptions,
): Promise<CommandResult> {
  // Loaded on demand: a saved cluster needs no API clients.
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { readCluster } = await import("./read-cluster.js");
  const { progress, target } = options.terminal;
  progress.status("Running the preflight checks …");
  const { clusterUid, preflight, copy } = await readCluster(settings, dependencies);
  if (copy === undefined) {
    if (options.save !== undefined)
      progress.line("Nothing was saved: there is no upgrade to simulate.");
    return respond(assess({ preflight, simulated: undefined }, target.stack), copy, options);
  }
  await saveCopy(copy, options);
  const simulation = await simulateUntilInterrupted(copy, options);
  const rehearsal = assess({ preflight, simulated: { copy, simulation } }, target.stack);
  if (rehearsal.upgrade !== null) {
    const directory = settings.request.backupDirectory;
    await storeRehearsal({ directory, clusterUid }, rehearsal.upgrade.report, dependencies.files);
  }
  return respond(rehearsal, copy, options);
}

async function saveCopy(
  copy: ClusterCopy,
  { save, anonymous, terminal }: RehearsalOptions,
): Promise<void> {
  if (save === undefined) return;
  const text = `${JSON.stringify(anonymous ? anonymized(copy) : copy, null, 2)}\n`;
  await systemFiles.writeText(resolvePath(terminal.directory, save), text, 0o600);
}

/** Ctrl-C cancels the remaining runs and keeps the finished ones. */
async function simulateUntilInterrupted(
  copy: ClusterCopy,
  { runs: count, terminal }: RehearsalOptions,
): Promise<Simulation> {
  const runs = planRuns(copy, count);
  const onProgress = (finished: number): void => {
    terminal.progress.status(`Simulating: ${finished} of ${runs.length} runs. Ctrl-C stops early.`);
  };
  const controller = new AbortController();
  const cancel = (): void => {
    controller.abort();
  };
  process.once("SIGINT", cancel);
  try {
    onProgress(0);
    return await simulate(copy, runs, { onProgress, signal: controller.signal });
  } finally {
    process.off("SIGINT", cancel);
  }
}

/** The page is written for every verdict, so that the page of an earlier rehearsal cannot contradict it. */
async function respond(
  rehearsal: Rehearsal,
  copy: ClusterCopy | undefined,
  { page, json, terminal }: RehearsalOptions,
): Promise<CommandResult> {
  const path = resolvePath(terminal.directory, page);
  const shown = printableData(rehearsal);
  const context = { releaseNotes: copy === undefined ? [] : releaseNotes(copy), now: Date.now() };
  const stderr = await writePage(path, rehearsalPage(shown, context));
  const isWritten = stderr === "";
  const stdout = json
    ? `${JSON.stringify(rehearsalAsJson(rehearsal, isWritten ? path : null))}\n`
    : `${describeRehearsal(shown, terminal)}${isWritten ? `\nPage: ${page}\n` : ""}`;
  return { exitCode: exitCodes[rehearsal.verdict], stdout, stderr };
}

/** Returns a message if it fails. The verdict is still printed, as it must be from a read-only directory. */
async function writePage(path: string, content: string): Promise<string> {
  try {
    await systemFiles.writeText(path, content, 0o600);
    return "";
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return `The page was not written: ${error.message}. Choose another path with --page.\n`;
  }
}
