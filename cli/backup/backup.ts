import type { ValidationError } from "../../provider/inputs/validation-error";
import type { Request } from "../../provider/model/request";
import type { BackupState } from "../../provider/model/state";
import { indentContinuation } from "../../provider/model/text";
import { readEnvironment } from "../../provider/adapters/system/environment";
import { systemFiles } from "../../provider/adapters/system/files";
import type { Answer, Command, Failure, Given, Prepared } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { leaseFlags, withoutArguments } from "../lease";
import type { ClusterToBackUp, WayToBackUp } from "./open-cluster";
import { backupSubjectOf } from "../../provider/backup/subject";
import { proofLevels } from "../../provider/backup/settings";
import type { TakenBackup } from "./take-now";
import { resolvePath } from "../../provider/model/home-directory";

/** Takes a backup now, without an upgrade. */
export const backupCommand: Command = {
  name: "backup",
  summary: "take a proven etcd backup now, as an upgrade does first, and change nothing",
  flags: {
    ...leaseFlags,
    config: {
      kind: "text",
      means:
        "file with all settings, for scheduled backups; needs only the Talos role os:etcd:backup and removes old backups by its retention",
    },
    directory: {
      kind: "text",
      means: "folder of the backup; default: backup.directory of the stack, or talos-backups",
    },
    level: {
      kind: "text",
      means: `how thoroughly to prove it: ${proofLevels.join(", ")}; default: backup.proof of the stack, or read`,
      choices: proofLevels,
    },
    json: { kind: "switch", means: "print JSON on one line" },
  },
  examples: [
    ["backup", "with the settings of the selected stack"],
    ["backup --talosconfig talosconfig --directory talos-backups", "into a folder"],
    ["backup --stack prod --level restore", "verify it by restoring it"],
    ["backup --config backup.yaml", "in an unattended job"],
  ],
  exitCodes: "0 if the backup was taken and verified, 1 if not.",
  prepare,
  failureAsJson: backupFailureAsJson,
};

async function prepare(given: Given, terminal: Terminal): Promise<Prepared> {
  const { texts } = given;
  const config = texts.get("config");
  const written = texts.get("level");
  const level = proofLevels.find((each) => each === written);
  const wrongLevel =
    written === undefined || level !== undefined
      ? []
      : [
          {
            property: "--level",
            reason: `${JSON.stringify(written)} is not a level of proof: write ${proofLevels.join(", ")}`,
          },
        ];
  const read =
    config === undefined ? await readFlags(given, terminal) : await readConfig(given, terminal);
  const folder = texts.get("directory");
  const wrongFolder = folder === undefined ? [] : await folderErrors(folder, given, terminal);
  const wrong = [...wrongLevel, ...wrongFolder];
  if (read.kind === "invalid" || wrong.length > 0) {
    const validationErrors = read.kind === "invalid" ? read.validationErrors : [];
    return { kind: "invalid", validationErrors: [...wrong, ...validationErrors] };
  }
  const request: Request = {
    ...read.request,
    ...(folder === undefined ? {} : { backupDirectory: resolvePath(terminal.directory, folder) }),
    ...(level === undefined ? {} : { backupProof: level }),
  };
  const { clusterName } = read;
  const taking =
    config === undefined
      ? () => takeHere(request, terminal)
      : () => takeOnSchedule({ ...request, clusterName }, terminal);
  return { kind: "ready", answer: () => answer(given, taking) };
}

/** This folder has the same rules as `backup.directory`: git ignores its files, too. */
async function folderErrors(
  folder: string,
  { texts }: Given,
  { directory }: Terminal,
): Promise<readonly ValidationError[]> {
  const { validateBackup } = await import("../../provider/backup/directory/validate-directory.js");
  const { findProject } = await import("../plan/stack-file.js");
  const stackFile = texts.get("stack-file");
  const program =
    stackFile === undefined
      ? { directory }
      : await findProject(resolvePath(directory, stackFile), systemFiles);
  const validationErrors = validateBackup(
    { directory: resolvePath(directory, folder) },
    { environment: {}, programDirectory: program.directory, temporaryDirectories: [] },
  );
  return validationErrors.map(({ reason }) => ({ property: "--directory", reason }));
}

type Read =
  | {
      readonly kind: "request";
      readonly request: Request;
      readonly clusterName?: string | undefined;
    }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

async function readFlags(given: Given, terminal: Terminal): Promise<Read> {
  // Loaded only here, so that other commands start faster.
  const { readRequest } = await import("../plan/plan-request.js");
  return readRequest(given, {
    ...terminal,
    files: systemFiles,
    ...withoutArguments("backup", "timeouts", "lease"),
  });
}

async function readConfig({ texts }: Given, { directory }: Terminal): Promise<Read> {
  const { readBackupConfig } = await import("./backup-config.js");
  const { variables } = readEnvironment();
  const host = { directory, files: systemFiles, variables };
  const read = await readBackupConfig(texts.get("config") ?? "", host);
  const beside = Object.keys(leaseFlags).filter((name) => texts.has(name));
  if (beside.length === 0) return read;
  const validationErrors = read.kind === "invalid" ? read.validationErrors : [];
  const reason = "cannot be used with --config, whose file has all settings";
  return {
    kind: "invalid",
    validationErrors: [
      ...beside.map((name) => ({ property: `--${name}`, reason })),
      ...validationErrors,
    ],
  };
}

async function takeHere(request: Request, { progress }: Terminal): Promise<TakenBackup> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { takeOne } = await import("./take-now.js");
  const open = async (asked: Request): Promise<ClusterToBackUp> => {
    const cluster = await dependencies.openCluster(asked);
    return { ...cluster, subject: async () => backupSubjectOf(await cluster.observe()) };
  };
  return takeOne(request, { ...dependencies, open, progress });
}

async function takeOnSchedule(
  request: Request & Pick<WayToBackUp, "clusterName">,
  { progress }: Terminal,
): Promise<TakenBackup> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { openForBackup } = await import("./open-cluster.js");
  const { takeAndRetain } = await import("./take-now.js");
  const { clusterName } = request;
  const open = (asked: Request) => openForBackup({ ...asked, clusterName }, dependencies);
  return takeAndRetain(request, { ...dependencies, open, progress });
}

async function answer({ switches }: Given, taking: () => Promise<TakenBackup>): Promise<Answer> {
  const { backup, told } = await taking();
  const stdout = switches.has("json")
    ? `${JSON.stringify(backupAsJson(backup))}\n`
    : told.map((line) => `${indentContinuation(line)}\n`).join("");
  return { exitCode: 0, stdout, stderr: "" };
}

/** Output of `backup --json`; null if not known. */
interface BackupAsJson {
  readonly places: readonly string[];
  readonly size: number | null;
  readonly sha256: string | null;
  readonly revision: number | null;
  readonly keys: number | null;
  readonly proof: string | null;
  readonly problem: string | null;
}

function backupAsJson(backup: BackupState): BackupAsJson {
  const { path, places, size, sha256, etcdRevision, keys, proof } = backup;
  return {
    places: places ?? [path],
    size,
    sha256,
    revision: etcdRevision,
    keys: keys ?? null,
    proof: proof ?? null,
    problem: null,
  };
}

function backupFailureAsJson({ message }: Failure): BackupAsJson {
  const nothing = { size: null, sha256: null, revision: null, keys: null, proof: null };
  return { places: [], ...nothing, problem: message };
}
