import { UpgradeError } from "../../../errors/upgrade-error";
import { finishes, installationValues } from "../../../plan/pending-installations";
import {
  isEarlyInstallerFailure,
  readLoggedInstallation,
} from "../../../state/logged-installations";
import { lastErrorLines } from "../../../ports/file-error";
import type { InstallResult } from "../../../ports/installer";
import { redactValues } from "../../../preflight/read-rejected";
import { withRetry, waitUntilResolved } from "../../../verify/wait-for";
import { recordChange } from "../../job/hop/begun-hop";
import { throwIfDeleted } from "../../cluster/cordon/cordon";
import { recordAttempt, recordFallback } from "./fallback";
import { bootIdWithRetry, followNode } from "../../job/connection/follow-node";
import { installsWithReboot, needsInstaller, type NodeTurn } from "./node-turn";
import { pullIntoMemory, requireImage } from "../../cluster/images/pull-image";
import { awaitSafe } from "./boot-image";
import { isSafeNow } from "../../cluster/etcd/quorum";
import { storedName } from "../../../model/images";

/**
 * Records the attempt, and installs the image on a drained node. No installer runs if one may have run in this boot,
 * nor on the legacy path, where it is part of the reboot.
 *
 * @throws UpgradeError NODE_NOT_UPGRADED, NODE_BUSY, INSTALLATION_PENDING, CLUSTER_CALL_FAILED, and those of `requireImage` and `awaitSafe`.
 */
export async function install(turn: NodeTurn): Promise<void> {
  const { run } = turn;
  turn.change = await followNode(run.ports, turn.change);
  if (needsInstaller(turn)) await adoptLoggedInstallation(turn);
  const runsInstaller = needsInstaller(turn) && !installsWithReboot(turn);
  // The lifecycle API pulls nothing, and Talos may have removed the image during a long drain.
  if (runsInstaller) await requireImage(run, turn.change);
  if (runsInstaller && turn.node.isSelinuxEnforcing) await pullIntoMemory(run, turn.change);
  // After the pull, during which the node may have restarted.
  if (needsInstaller(turn)) turn.bootId = await bootIdWithRetry(run.ports, turn.change);

  if (runsInstaller) {
    await runInstaller(turn);
  } else {
    await recordAttempt(turn, installsWithReboot(turn) ? "legacy" : turn.installation);
    recordChange(run, turn.change);
  }
  if (turn.installation === "unconfirmed") await awaitInstallerExit(turn);
}

/** The plan knows only what the log said when the run began. */
async function adoptLoggedInstallation(turn: NodeTurn): Promise<void> {
  const { run, node, change } = turn;
  const logged = await readLoggedInstallation(run.ports.talos, {
    ...node,
    address: change.address,
  });
  if (logged === undefined) return;
  if (!finishes(change, logged))
    throw new UpgradeError("INSTALLATION_PENDING", {
      values: installationValues({ ...logged, isForeign: true }),
    });
  turn.installation = logged.isComplete ? "complete" : "unconfirmed";
}

async function runInstaller(turn: NodeTurn): Promise<void> {
  const { run, change } = turn;
  const { node } = change;
  const { talos, reporter } = run.ports;
  await recordAttempt(turn, "unconfirmed");
  await recheckQuorum(turn);
  recordChange(run, change);
  reporter.emit({ kind: "phase-started", of: "node", name: node, does: "installs" });
  reporter.emit({ kind: "status", node, text: `upgrading to Talos ${change.to}` });
  const deadlineMs = run.request.timeouts.nodeMs;
  const options = { deadlineMs, isInMemory: turn.node.isSelinuxEnforcing === true };
  // `install` throws only before it has sent the request, so a retry is safe.
  const result = await withRetry(run.ports, {
    node,
    what: "its installer to finish",
    request: () => talos.install(turn.change.address, storedName(change.image), options),
  });
  turn.installation = installationAfter(result);
  switch (result.kind) {
    case "exited":
      return handleExit(turn, result);
    case "refused":
      throw notUpgraded(turn, result.reason);
    case "busy":
      throw new UpgradeError("NODE_BUSY", {
        values: { node, outcome: "another installer is running", tries: 1 },
      });
    case "disconnected":
      reporter.info(
        `${node}: lost the connection to its installer (${result.reason}). The reboot will show the result.`,
      );
  }
}

/** The pull and the annotation take time. An installation that cannot be followed by a reboot would stay pending. */
async function recheckQuorum(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  if (node.role !== "controlplane" || (await isSafeNow(run, node))) return;
  await awaitSafe(turn);
  // The attempt must name the boot in which the installer runs.
  turn.change = await followNode(run.ports, turn.change);
  turn.bootId = await bootIdWithRetry(run.ports, turn.change);
  await recordAttempt(turn, "unconfirmed");
}

/** What the result says about the node's boot entry. Undefined only if that is known to be untouched. */
export function installationAfter(result: InstallResult): NodeTurn["installation"] {
  if (result.kind === "refused") return undefined;
  // Another client's installer also uses up this boot.
  if (result.kind !== "exited") return "unconfirmed";
  if (result.exitCode === 0) return "complete";
  return isEarlyInstallerFailure(result.output) ? undefined : "unconfirmed";
}

const maxErrorLines = 4;
const maxErrorLength = 1_200;

async function handleExit(
  turn: NodeTurn,
  { exitCode, output }: Extract<InstallResult, { kind: "exited" }>,
): Promise<void> {
  const { node, image } = turn.change;
  // An installer that rejects the machine configuration quotes it.
  const text = output.includes("machine configuration") ? redactValues(output) : output;
  for (const line of text.trimEnd().split("\n"))
    turn.run.ports.reporter.detail?.(`${node}: ${line}`);
  if (exitCode === 0) {
    await recordAttempt(turn, "complete");
    return;
  }
  // Otherwise every retry would reboot the node, and fail in the same way.
  if (turn.isSecondInstallation)
    await recordFallback(turn, { node, image, kind: "old-slot", bootId: turn.bootId });
  const reason = lastErrorLines(text, maxErrorLines).join(" | ").slice(-maxErrorLength);
  throw notUpgraded(turn, `the installer exited with code ${exitCode}: ${reason}`);
}

/** An installer outlives its client, and a reboot could interrupt it while it writes the boot loader. */
async function awaitInstallerExit(turn: NodeTurn): Promise<void> {
  const { ports } = turn.run;
  const problem = await waitUntilResolved(ports, {
    node: turn.change.node,
    what: "its installer to finish",
    deadlineMs: turn.run.request.timeouts.nodeMs,
    awaitsResponse: true,
    intervalMs: 5_000,
    findProblem: async () => {
      await throwIfDeleted(ports.kubernetes, turn.change);
      turn.change = await followNode(ports, turn.change);
      const isRunning = await ports.talos.isInstalling(turn.change.address);
      return isRunning ? "it is still running" : undefined;
    },
  });
  if (problem !== undefined)
    throw notUpgraded(turn, `waited for its installer to finish: ${problem}`);
}

function notUpgraded({ change: { node, to, image } }: NodeTurn, outcome: string): UpgradeError {
  return new UpgradeError("NODE_NOT_UPGRADED", { values: { node, to, image, outcome } });
}
