import { existsSync, readFileSync, writeSync } from "node:fs";
import { readEnvironment } from "../../../provider/adapters/system/environment";
import { runOnTerminal } from "../../../provider/adapters/system/run-child";
import { onShutdownSignal } from "../../../provider/adapters/system/shutdown-handler";
import { withTemporaryDirectory } from "../../../provider/adapters/system/temporary-directory";
import { redact } from "../../../provider/errors/redact";
import { render } from "../../../provider/errors/render";
import { unlessThrown } from "../../../provider/errors/unless-thrown";
import { hasCode, UpgradeError } from "../../../provider/errors/upgrade-error";
import { dependencies } from "../../../provider/lifecycle";
import { forTerminal } from "../../command-line/output";
import { toUpgradeError } from "../../command-line/run-command-line";
import { plainTerminal } from "../../command-line/terminal";
import { wrapText } from "../../../provider/errors/wrap";
import { readKeyFile, readKeyFromNodes } from "../key-sources";
import { connect, type RestoreConnection } from "./connect";
import { getSnapshot } from "./get-snapshot";
import { parsePlan, planDescriptor, type RestorePlan } from "./plan";
import { newProgress, remainingSteps } from "./progress";
import { type Restore, restoreFailed } from "./restore";
import { pauseReason, restoreEtcd } from "./restore-etcd";
import { readConsent, scriptCommands } from "./script-commands";

/** The parts of a restore that exist before it has connected. */
type Session = Pick<Restore, "consent" | "commands" | "progress" | "print">;

/** Does what the recovery script is called for, and returns its exit code. `script` is the shell's `$0`. */
export async function runScript(script: string, args: readonly string[]): Promise<number> {
  // Deadline timers are unref'd. Without this one, a call that hangs would end the process before its deadline.
  setInterval(() => undefined, 60_000);
  let report = printError;
  const fail = (error: unknown): never => {
    report(toUpgradeError(error));
    return process.exit(1);
  };
  // Node would print the unredacted error with its chain of causes.
  process.on("uncaughtException", fail);
  try {
    const plan = parsePlan(readFileSync(planDescriptor, "utf8"));
    const session = openSession(plan, script);
    if (args[0] === "talosctl") return await runTalosctl(plan, args.slice(1));
    if (args.length > 0) throw usageError(session);
    const remaining = (): readonly string[] =>
      remainingSteps(session.progress, session.commands, pauseReason(plan));
    report = (error) => {
      printError(error.withChanged([...session.progress.changes.values()]));
      for (const step of remaining()) write(process.stderr, step);
    };
    onShutdownSignal((signal) => fail(restoreFailed(session, `It received ${signal}`)));
    await runRestore(plan, session);
    for (const line of ["\netcd is restored.", ...remaining()]) session.print(line);
    return 0;
  } catch (error) {
    return fail(error);
  }
}

function openSession(plan: RestorePlan, script: string): Session {
  const consent = readConsent(process.env);
  // A script on standard input has the shell's name.
  const path = existsSync(script) && !/(?:^|\/)\w*sh$/.test(script) ? script : undefined;
  return {
    consent,
    commands: scriptCommands(plan, path, consent),
    progress: newProgress([]),
    print,
  };
}

function usageError({ commands }: Session): UpgradeError {
  const reason = "The script takes no arguments, except talosctl and the arguments for it";
  const advice = `To restore etcd, run:\n  ${commands.again()}`;
  return new UpgradeError("RESTORE_FAILED", { values: { reason, advice } });
}

function withConnection<Result>(
  plan: RestorePlan,
  work: (connection: RestoreConnection, directory: string) => Promise<Result>,
): Promise<Result> {
  return withTemporaryDirectory(async (directory) => {
    const terminal = { ...plainTerminal(plan.directory), variables: process.env };
    // On stderr, because the output of a single talosctl command may be piped.
    const host = { terminal, directory, print: printNote };
    const connection = await connect(plan, host).catch((error: unknown) => {
      if (!hasCode(error, "STACK_FILE_UNUSABLE", "INPUTS_WRONG")) throw error;
      throw error.withAdvice(
        "If the stack's backend or secrets provider is down, generate the script again with --talosconfig.",
      );
    });
    return work(connection, directory.path);
  });
}

function runTalosctl(plan: RestorePlan, args: readonly string[]): Promise<number> {
  return withConnection(plan, async ({ talosctlPath: path, talosconfigPath }) => {
    const environment = { ...readEnvironment().variables, TALOSCONFIG: talosconfigPath };
    return (await runOnTerminal({ path, arguments: args, environment })).exitCode ?? 1;
  });
}

function runRestore(plan: RestorePlan, session: Session): Promise<void> {
  const { files, backupStores, clock } = dependencies;
  return withConnection(plan, (connection, directory) => {
    const { roles } = connection;
    // Another role could reboot the nodes, but not restore them.
    if (roles.length > 0 && !roles.includes("os:admin"))
      throw restoreFailed(session, `It needs the role os:admin, but has ${roles.join(", ")}`);
    const defaultKeys = {
      readKeyFile: () => readKeyFile(files),
      readClusterKey: () => readKeyFromNodes(connection, clock),
    };
    const { variables } = readEnvironment();
    const ports = { files, backupStores, defaultKeys, directory, variables };
    return restoreEtcd({ ...connection, ...session }, plan, () =>
      getSnapshot(ports, plan.snapshot),
    );
  });
}

function print(text: string): void {
  write(process.stdout, text);
}

function printNote(text: string): void {
  write(process.stderr, text);
}

function printError(error: UpgradeError): void {
  printNote(`\n${render(error.text)}`);
}

/**
 * Synchronous, because the process may exit right afterwards. A closed pipe or terminal must not end a restore.
 * Indented lines are commands, which must stay on one line to be pasted.
 */
function write(stream: typeof process.stdout | typeof process.stderr, text: string): void {
  const lines = redact(text)
    .split("\n")
    .map((line) => (line.startsWith("  ") ? line : wrapText(line, stream.columns || undefined)));
  unlessThrown(() => writeSync(stream.fd, `${forTerminal(lines.join("\n"))}\n`));
}
