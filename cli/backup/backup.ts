import type { ValidationError } from "../../provider/inputs/validation-error";
import type { Request } from "../../provider/model/request";
import type { BackupState } from "../../provider/model/state";
import { indentContinuation } from "../../provider/model/text";
import { readEnvironment, readUserDirectories } from "../../provider/adapters/system/environment";
import { systemFiles } from "../../provider/adapters/system/files";
import type {
  CommandResult,
  Command,
  Failure,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { leaseFlags, withoutArguments } from "../lease";
import type { CommandRequest } from "../plan/plan-request";
import type { ClusterToBackUp, BackupAccess } from "./open-cluster";
import { backupSubjectOf } from "../../provider/backup/subject";
import { verificationLevels } from "../../provider/model/backup-settings";
import type { TakenBackup } from "./take-now";
import { resolvePath } from "../../provider/model/home-directory";

/** Takes an on-demand backup. */
export const backupCommand: Command = {
  name: "backup",
  summary: "take and verify an etcd backup without changing the cluster",
  flags: {
    ...leaseFlags,
    config: {
      kind: "text",
      value: "file",
      description:
        "settings file for scheduled backups; needs only the Talos role os:etcd:backup and applies the retention policy",
    },
    directory: {
      kind: "text",
      description:
        "backup directory; default: the stack's backup.directory, or the user's state directory",
    },
    level: {
      kind: "text",
      description: `verification level: ${verificationLevels.join(", ")}; default: the stack's backup.proof, or read`,
      choices: verificationLevels,
    },
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    ["backup", "with the settings of the selected stack"],
    ["backup --talosconfig talosconfig --directory /mnt/backups", "into a directory"],
    ["backup --stack prod --level restore", "verify it by restoring it"],
    ["backup --config backup.yaml", "in an unattended run"],
  ],
  exitCodes: "0 if the backup was taken and verified, 1 if not.",
  prepare,
  failureAsJson: backupFailureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const { texts } = given;
  const config = texts.get("config");
  const levelText = texts.get("level");
  const level = verificationLevels.find((each) => each === levelText);
  const levelErrors =
    levelText === undefined || level !== undefined
      ? []
      : [
          {
            property: "--level",
            reason: `${JSON.stringify(levelText)} is not a verification level: use one of ${verificationLevels.join(", ")}`,
          },
        ];
  const read =
    config === undefined ? await readFlags(given, terminal) : await readConfig(given, terminal);
  const backupDirectory = texts.get("directory");
  const directoryErrors =
    backupDirectory === undefined
      ? []
      : await validateDirectoryFlag(backupDirectory, given, terminal);
  const flagErrors = [...levelErrors, ...directoryErrors];
  if (read.kind === "invalid" || flagErrors.length > 0) {
    const validationErrors = read.kind === "invalid" ? read.validationErrors : [];
    return { kind: "invalid", validationErrors: [...flagErrors, ...validationErrors] };
  }
  const request: Request = {
    ...read.request,
    ...(backupDirectory === undefined
      ? {}
      : { backupDirectory: resolvePath(terminal.directory, backupDirectory) }),
    ...(level === undefined ? {} : { backupVerification: level }),
  };
  const { clusterName } = read;
  const take =
    config === undefined
      ? () => takeOnDemand({ request, stack: read.stack }, terminal)
      : () => takeOnSchedule({ ...request, clusterName }, terminal);
  return { kind: "ready", run: () => execute(given, take) };
}

/** `--directory` is validated like `backup.directory`, because it also gets a `.gitignore`. */
async function validateDirectoryFlag(
  path: string,
  { texts }: ParsedArguments,
  { directory }: Terminal,
): Promise<readonly ValidationError[]> {
  const { takingNoBackup, validateBackup } =
    await import("../../provider/inputs/backup-directory.js");
  const { findProject } = await import("../plan/stack-file.js");
  const stackFile = texts.get("stack-file");
  const program =
    stackFile === undefined
      ? { directory }
      : await findProject(resolvePath(directory, stackFile), systemFiles);
  const validationErrors = validateBackup(
    { directory: resolvePath(directory, path) },
    takingNoBackup({ programDirectory: program.directory, userDirectories: readUserDirectories() }),
  );
  return validationErrors.map(({ reason }) => ({ property: "--directory", reason }));
}

type Read =
  | {
      readonly kind: "request";
      readonly request: Request;
      readonly stack?: CommandRequest["stack"];
      readonly clusterName?: string | undefined;
    }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

async function readFlags(given: ParsedArguments, terminal: Terminal): Promise<Read> {
  // Imported lazily to keep startup fast.
  const { readRequest } = await import("../plan/plan-request.js");
  return readRequest(given, {
    ...terminal,
    files: systemFiles,
    ...withoutArguments("backup", "timeouts", "lease"),
  });
}

async function readConfig({ texts }: ParsedArguments, { directory }: Terminal): Promise<Read> {
  const { readBackupConfig } = await import("./backup-config.js");
  const { variables } = readEnvironment();
  const host = { directory, files: systemFiles, variables };
  const read = await readBackupConfig(texts.get("config") ?? "", host);
  const conflicting = Object.keys(leaseFlags).filter((name) => texts.has(name));
  if (conflicting.length === 0) return read;
  const validationErrors = read.kind === "invalid" ? read.validationErrors : [];
  const reason = "cannot be used with --config; set it in the file instead";
  return {
    kind: "invalid",
    validationErrors: [
      ...conflicting.map((name) => ({ property: `--${name}`, reason })),
      ...validationErrors,
    ],
  };
}

async function takeOnDemand(
  { request, stack: effective }: CommandRequest,
  { progress, target: { stack } }: Terminal,
): Promise<TakenBackup> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { openStackCluster } = await import("../plan/stored-cluster.js");
  const { takeOne } = await import("./take-now.js");
  const open = async (target: Request): Promise<ClusterToBackUp> => {
    const cluster = await openStackCluster(target, effective, dependencies);
    return { ...cluster, subject: async () => backupSubjectOf(await cluster.observe()) };
  };
  return takeOne(request, { ...dependencies, open, progress, stack });
}

async function takeOnSchedule(
  request: Request & Pick<BackupAccess, "clusterName">,
  { progress, target: { stack } }: Terminal,
): Promise<TakenBackup> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { openForBackup } = await import("./open-cluster.js");
  const { takeAndRetain } = await import("./take-now.js");
  const { clusterName } = request;
  const open = (target: Request) => openForBackup({ ...target, clusterName }, dependencies);
  return takeAndRetain(request, { ...dependencies, open, progress, stack });
}

async function execute(
  { switches }: ParsedArguments,
  take: () => Promise<TakenBackup>,
): Promise<CommandResult> {
  const { backup, messages } = await take();
  const stdout = switches.has("json")
    ? `${JSON.stringify(backupAsJson(backup))}\n`
    : messages.map((line) => `${indentContinuation(line)}\n`).join("");
  return { exitCode: 0, stdout, stderr: "" };
}

/** Output of `backup --json`. Unknown values are null. */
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
