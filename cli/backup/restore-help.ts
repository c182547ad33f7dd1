import { resolve } from "node:path";
import { systemFiles } from "../../provider/adapters/system/files";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { printable } from "../../provider/model/text";
import type { Request } from "../../provider/model/request";
import type { RestoreReads } from "../../provider/ports/restore";
import type {
  CommandResult,
  Command,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import { noProgress } from "../command-line/progress";
import type { Terminal } from "../command-line/terminal";
import { talosFlags, withoutArguments } from "../lease";
import {
  type BackupLocation,
  bucketAccess,
  bucketFlags,
  readLocation,
  snapshotPositional,
  textOf,
} from "./restore/location";
import { identityFlag } from "./identities";
import type { CliInvocation, Recovery } from "./restore/recovery";
import { resolvePath } from "../../provider/model/home-directory";

/** A stack whose name pulumi did not report has a description instead. */
const stackName = /^[\w./-]+$/;

/** Prints the recovery script without running it. */
export const restoreHelpCommand: Command = {
  name: "restore-help",
  printsScript: true,
  summary: "print a script that restores etcd from a snapshot",
  positional: snapshotPositional,
  flags: {
    ...talosFlags,
    identity: identityFlag,
    ...bucketFlags,
    "other-cluster": {
      kind: "switch",
      description: "print the script even if the snapshot belongs to another cluster",
    },
  },
  examples: [
    [
      "restore-help /mnt/backups/demo.snapshot.age --talosconfig talosconfig",
      "from a local snapshot",
    ],
    ["restore-help s3://backups/demo.snapshot.age --stack prod", "from a bucket"],
  ],
  exitCodes: "0 if the script was printed, 1 if not.",
  prepare,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const located = readLocation(given.positional, terminal.directory);
  // Imported lazily to keep startup fast.
  const { findStack } = await import("../plan/find-stack.js");
  const { readRequestFrom } = await import("../plan/plan-request.js");
  const options = { ...terminal, files: systemFiles, ...withoutArguments("backup") };
  const stack = await findStack(given, options);
  const read = await readRequestFrom(stack, given, options);
  const flagErrors = await validationErrorsIn(given);
  if (located.kind === "invalid" || read.kind === "invalid" || flagErrors.length > 0) {
    const validationErrors = [located, read].flatMap((each) =>
      each.kind === "invalid" ? each.validationErrors : [],
    );
    return { kind: "invalid", validationErrors: [...validationErrors, ...flagErrors] };
  }
  const { location } = located;
  const { request } = read;
  const selection = new Map([...given.texts].filter(([flag]) => flag in talosFlags));
  // The script may run with another stack selected, or another TALOSCONFIG.
  if (stack?.isSelected && stackName.test(stack.name)) selection.set("stack", stack.name);
  if (request.talosconfig.kind === "path") {
    // A stack that a flag names never falls back to talosctl's default talosconfig.
    const quietly = { ...options, progress: noProgress };
    const named = stack && (await readRequestFrom({ ...stack, isSelected: false }, given, quietly));
    if (named?.kind !== "request") selection.set("talosconfig", request.talosconfig.path);
  }
  const { directory } = terminal;
  return { kind: "ready", run: () => execute(given, { location, request, selection, directory }) };
}

/** Runs this installation, since the script may be run from a directory where npx does not find it. */
function cliInvocation(
  { request, selection, directory }: ScriptRequest,
  context: string,
): CliInvocation {
  const flags = new Map(selection);
  // `talosctl config context` changes the current context of a file.
  if (request.talosconfig.kind === "path") flags.set("context", context);
  return {
    directory,
    executable: [process.execPath, resolve(__dirname, "../recover.js")],
    flags: Object.fromEntries(flags),
  };
}

/** A secret passed to the wrong flag must not end up in the script. */
async function validationErrorsIn({ texts }: ParsedArguments): Promise<readonly ValidationError[]> {
  const { path } = await import("../../provider/inputs/fields.js");
  const { endpoint } = await import("../../provider/inputs/backup-arguments.js");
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
  /** The flags that select the cluster, with their values. */
  readonly selection: ReadonlyMap<string, string>;
  readonly directory: string;
}

async function execute(given: ParsedArguments, wanted: ScriptRequest): Promise<CommandResult> {
  const { location, request, directory } = wanted;
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { openTalos } = await import("./open-cluster.js");
  const { requireFile } = await import("./restore/open-location.js");
  const { bucketOfStack, findRecoveryNodes, findRecoveryWorkers, inspectSnapshot, originOf } =
    await import("./restore/recovery.js");
  const { describeOrigin, recoveryScript } = await import("./restore/recovery-script.js");
  const { chooseRecoveryKey } = await import("./restore/recovery-key.js");
  const { readKeyFile, readKeyFromNodes } = await import("./key-sources.js");
  await requireFile(dependencies.files, location);
  const { stores } = request.backupStorage;
  const bucket = bucketOfStack(location, bucketAccess(given), stores);
  const identity = resolvePath(directory, given.texts.get("identity") ?? "identity.txt");
  const snapshot = await inspectSnapshot(dependencies, { location, bucket, identity });
  const { talos, talosAuthority, endpoints, name } = await openTalos(request, dependencies);
  try {
    const { manifest } = snapshot;
    const [nodes, workers] = await Promise.all([
      findRecoveryNodes({ talos, endpoints, manifest }),
      findRecoveryWorkers({ talos, endpoints }),
    ]);
    const origin = originOf(manifest, { talosAuthority, nodes });
    if (origin.kind === "foreign" && !given.switches.has("other-cluster")) {
      const values = { place: textOf(location), reason: origin.reason };
      throw new UpgradeError("BACKUP_FOREIGN", { values });
    }
    const { encryption, warning } = await chooseRecoveryKey(dependencies, {
      ...snapshot,
      location,
      bucket,
      isIdentityGiven: given.texts.has("identity"),
      keys: {
        readKeyFile: () => readKeyFile(dependencies.files),
        readClusterKey: () => readKeyFromNodes({ talos, endpoints }, dependencies.clock),
      },
    });
    const notes = [
      ...(await readNotes(request, { manifest, talosAuthority, nodes })),
      ...(warning === undefined ? [] : [warning]),
    ];
    const stdout = recoveryScript({
      ...snapshot,
      encryption,
      notes,
      origin,
      cluster: name,
      location,
      bucket,
      talosAuthority,
      nodes,
      workers,
      kubeletImage: await readKubeletImage(talos, nodes),
      cli: cliInvocation(wanted, name),
    });
    // On stderr, so that it is visible when stdout is redirected to a file.
    const printed = origin.kind === "same" ? notes : [describeOrigin(origin), ...notes];
    const stderr = printed.map((note) => `${printable(note)}\n`).join("");
    return { exitCode: 0, stdout, stderr };
  } finally {
    talos.close();
  }
}

async function readKubeletImage(
  talos: Pick<RestoreReads, "kubeletImage">,
  nodes: Recovery["nodes"],
): Promise<string | undefined> {
  const address = nodes.find(({ isReachable }) => isReachable)?.address;
  return address === undefined ? undefined : talos.kubeletImage(address).catch(() => undefined);
}

const readMs = 15_000;

/** Neither an unreachable node nor an unreadable store may prevent a restore. */
async function readNotes(
  request: Request,
  { manifest, talosAuthority, nodes }: Pick<Recovery, "manifest" | "talosAuthority" | "nodes">,
): Promise<readonly string[]> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { findBackups } = await import("../../provider/backup/archive/find-backups.js");
  const { readRunningVersions } =
    await import("../../provider/lifecycle/connect/read-running-versions.js");
  const { withinDeadline } = await import("../../provider/ports/waiting.js");
  const { describeLimits, describeNewer } = await import("./restore/recovery-notes.js");
  const isOwn = manifest?.cluster.talosAuthority === talosAuthority;
  const uid = request.storedClusterUid ?? (isOwn ? manifest.cluster.uid : undefined);
  const addresses = nodes.flatMap(({ address, isReachable }) =>
    isReachable ? (address ?? []) : [],
  );
  const reading = readRunningVersions({ ...request, addresses, stored: new Map(), waitMs: 0 });
  const [found, running] = await Promise.all([
    findBackups(dependencies, { request, cluster: { uid, talosAuthority }, deadlineMs: readMs }),
    withinDeadline(dependencies.clock, readMs, reading).catch(() => ({
      talosVersion: undefined,
      kubernetesVersion: undefined,
    })),
  ]);
  return [...describeNewer(manifest, found), ...describeLimits(manifest, running)];
}
