import { resolve } from "node:path";
import { systemFiles } from "../../provider/adapters/system/files";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { ValidationError } from "../../provider/inputs/validation-error";
import type { Request } from "../../provider/model/request";
import type {
  CommandResult,
  Command,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { leaseFlags, withoutArguments } from "../lease";
import {
  type BackupLocation,
  bucketAccess,
  bucketFlags,
  readLocation,
  snapshotPositional,
  textOf,
} from "./restore/location";
import type { PauseCommand } from "./restore/recovery-script";
import { expandHome } from "../../provider/model/home-directory";

const { kubeconfig: _kubeconfig, ...accessFlags } = leaseFlags;

/** Prints the recovery script without running it. */
export const restoreHelpCommand: Command = {
  name: "restore-help",
  printsScript: true,
  summary: "print the commands that restore etcd from a snapshot",
  positional: snapshotPositional,
  flags: {
    ...accessFlags,
    identity: {
      kind: "text",
      value: "file",
      description: "age identity file, for an encrypted snapshot; default identity.txt",
    },
    ...bucketFlags,
    "other-cluster": {
      kind: "switch",
      description: "print the commands even if the snapshot belongs to another cluster",
    },
  },
  examples: [
    ["restore-help talos-backups/demo.snapshot --talosconfig talosconfig", "from a local snapshot"],
    [
      "restore-help s3://backups/demo.snapshot.age --stack prod",
      "from an encrypted snapshot in a bucket",
    ],
  ],
  exitCodes: "0 if the script was printed, 1 if not.",
  prepare,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const located = readLocation(given.positional, terminal.directory);
  // Imported lazily to keep startup fast.
  const { readRequest } = await import("../plan/plan-request.js");
  const read = await readRequest(given, {
    ...terminal,
    files: systemFiles,
    ...withoutArguments("backup"),
  });
  const flagErrors = await validationErrorsIn(given);
  if (located.kind === "invalid" || read.kind === "invalid" || flagErrors.length > 0) {
    const validationErrors = [located, read].flatMap((each) =>
      each.kind === "invalid" ? each.validationErrors : [],
    );
    return { kind: "invalid", validationErrors: [...validationErrors, ...flagErrors] };
  }
  const { location } = located;
  const pause = pauseCommand(given, terminal.directory);
  return { kind: "ready", run: () => execute(given, { location, request: read.request, pause }) };
}

/** Runs this installation, since the script may be run from a directory where npx does not find it. */
function pauseCommand({ texts }: ParsedArguments, directory: string): PauseCommand {
  return {
    directory,
    executable: [process.execPath, resolve(__dirname, "../pulumi-talos-upgrade.js")],
    flags: [...texts].flatMap(([flag, text]) => (flag in accessFlags ? `--${flag}=${text}` : [])),
  };
}

/** A secret passed to the wrong flag must not end up in the script. */
async function validationErrorsIn({ texts }: ParsedArguments): Promise<readonly ValidationError[]> {
  const { path } = await import("../../provider/inputs/fields.js");
  const { endpoint } = await import("../../provider/backup/arguments.js");
  return Object.entries({ identity: path, endpoint }).flatMap(([flag, schema]) =>
    (schema.optional().safeParse(texts.get(flag)).error?.issues ?? []).map(({ message }) => ({
      property: `--${flag}`,
      reason: message,
    })),
  );
}

interface ScriptRequest {
  readonly location: BackupLocation;
  readonly request: Request;
  readonly pause: PauseCommand;
}

async function execute(
  given: ParsedArguments,
  { location, request, pause }: ScriptRequest,
): Promise<CommandResult> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { openTalos } = await import("./open-cluster.js");
  const { requireFile } = await import("./restore/open-location.js");
  const { bucketOfStack, findRecoveryNodes, inspectSnapshot, originOf } =
    await import("./restore/recovery.js");
  const { describeOrigin, recoveryScript } = await import("./restore/recovery-script.js");
  await requireFile(dependencies.files, location);
  const { stores } = request.backupStorage;
  const bucket = bucketOfStack(location, bucketAccess(given), stores);
  const identity = expandHome(given.texts.get("identity") ?? "identity.txt");
  const snapshot = await inspectSnapshot(dependencies, { location, bucket, identity });
  const { talos, talosAuthority, endpoints, name, talosconfigPath } = await openTalos(
    request,
    dependencies,
  );
  try {
    const { manifest } = snapshot;
    const nodes = await findRecoveryNodes({ talos, endpoints, manifest });
    const origin = originOf(manifest, { talosAuthority, nodes });
    if (origin.kind === "foreign" && !given.switches.has("other-cluster")) {
      const values = { place: textOf(location), reason: origin.reason };
      throw new UpgradeError("BACKUP_FOREIGN", { values });
    }
    const stdout = recoveryScript({
      ...snapshot,
      origin,
      cluster: name,
      location,
      endpoint: bucket.endpoint,
      region: bucket.region,
      talosconfigPath,
      context: request.context,
      nodes,
      pause,
    });
    // On stderr, so that it is visible when stdout is redirected to a file.
    const stderr = origin.kind === "same" ? "" : `${describeOrigin(origin)}\n`;
    return { exitCode: 0, stdout, stderr };
  } finally {
    talos.close();
  }
}
