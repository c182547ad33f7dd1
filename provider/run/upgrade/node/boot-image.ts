import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { changesBootEntry } from "../../../model/changes/part-traits";
import { schematicIn } from "../../../model/images";
import type { UpgradeNode } from "../../../model/plan";
import type { RebootMode, Request } from "../../../model/request";
import type { ClusterSnapshot } from "../../../model/snapshot";
import {
  type CommandResult,
  pacedMs,
  timeOfDay,
  unlessPortError,
  type UpgradeCommand,
} from "../../../ports";
import { maxPassAgeMs } from "../../../verify/await-conditions";
import { awaitNodeConditions } from "../../cluster/conditions/node-conditions";
import { bootsAsPlanned } from "../../cluster/conditions/staged-configuration";
import { bootIdWithRetry, followNode } from "../../job/connection/follow-node";
import {
  startCommand,
  type StartedCommand,
  waitForExit,
} from "../../job/connection/talosctl-command";
import { requireNoCoveredPod } from "../../cluster/drain/drain-guards";
import { isSafeNow, obstacleReader, quorumAtRisk } from "../../cluster/etcd/quorum";
import { isReverting, jobCache } from "../../job/run-state";
import { recordStaticPods } from "../../cluster/workloads/static-pods";
import { installedImage, installsWithReboot, type NodeTurn } from "./node-turn";
import { describeReboot } from "./silent-reboot";
import { reportSlowShutdown } from "./slow-shutdown";
import { type Reboot, waitForReboot } from "./wait-for-reboot";

// Each attempt waits a minute, which is long enough for the Talos upgrade mutex of a dead upgrade to expire.
const maxAttempts = 5;

/** Whether a node on the legacy path downloaded its installer too slowly for a talosctl that waits. */
const downloads = jobCache(() => ({ areSlow: false }));

/**
 * Reboots a drained node into its image. If another upgrade is in progress, or a slow download cost talosctl its
 * connection, waits until the other nodes are healthy and retries.
 *
 * @returns `not-installed` if the node's first, unconfirmed installation has left it on its old system.
 * @throws UpgradeError from `waitForReboot` and `awaitSafe`; NODE_BUSY,
 * QUORUM_AT_RISK.
 */
export async function bootImage(turn: NodeTurn): Promise<"booted" | "not-installed"> {
  const { run, node } = turn;
  let bootId: string;
  try {
    bootId = await rebootWithRetries(turn);
  } catch (error) {
    const isInconclusive = turn.installation === "unconfirmed" && !turn.isSecondInstallation;
    if (!isInconclusive || !hasCode(error, "NODE_FELL_BACK")) throw error;
    turn.change = await followNode(run.ports, turn.change);
    run.progress.notes.add(`${node.name} was rebooted into Talos ${turn.change.from}`);
    run.ports.reporter.info(
      `${node.name}: the unfinished installation had no effect; installing again`,
    );
    return "not-installed";
  }
  const { change } = turn;
  turn.isAttemptOpen = false;
  turn.hasBooted = true;
  run.ports.reporter.emit({ kind: "phase-started", of: "node", name: node.name, does: "settles" });
  const boot = { to: change.to, previousBootId: turn.bootId, bootId };
  run.changes.noteBoot(node.name, { ...boot, image: installedImage(turn) });
  if (!changesBootEntry(turn.parts) && !isReverting(run))
    run.progress.notes.add(`${node.name} was rebooted`);
  run.progress.verification.schedule("talos");
  return "booted";
}

/** Returns the ID of the new boot. */
async function rebootWithRetries(turn: NodeTurn): Promise<string> {
  const { run, node } = turn;
  turn.outagesWhenSafe ??= run.ports.connection?.outages();
  for (let tries = 1; ; tries += 1) {
    // DHCP may change the address at any time. Finding the node can be slow, so the quorum check comes afterwards.
    turn.change = await followNode(run.ports, turn.change);
    if (node.role === "controlplane") await recordStaticPods(run, node.name);
    if (!(await isStillSafe(turn))) await awaitSafe(turn);
    const reboot = await run.inFlight.duringReboot(describeReboot(turn), () => rebootOnce(turn));
    if (reboot.kind === "booted") {
      turn.change = { ...turn.change, address: reboot.address };
      run.addresses.noteFound(node, reboot.address);
      return reboot.bootId;
    }
    if (tries === maxAttempts) throw notBootedError(turn, reboot);
    if (reboot.kind === "disconnected") downloads(run).areSlow = true;
    // Not a status line, which the next attempt would replace at once.
    run.ports.reporter.info(`${node.name}: ${reasons[reboot.kind]}; retrying`);
    await awaitSafe(turn);
  }
}

/** The last check. During the installation, a configuration can be staged, a member can fail, and leadership can move. */
async function isStillSafe(turn: NodeTurn): Promise<boolean> {
  const { run, node, change } = turn;
  const isPlanned = await unlessPortError(
    bootsAsPlanned(run.ports.talos, { ...node, address: change.address }),
  );
  if (isPlanned !== true || hasLostConnection(turn)) return false;
  return node.role !== "controlplane" || isSafeNow(run, node);
}

/** A changed control-plane node that reboots by itself can be the reason. */
function hasLostConnection({ run, outagesWhenSafe }: NodeTurn): boolean {
  return outagesWhenSafe !== undefined && run.ports.connection?.outages() !== outagesWhenSafe;
}

/** Waits until a drained node may go down. */
export async function awaitSafe(turn: NodeTurn): Promise<void> {
  const { run, node, replaced } = turn;
  const startedAt = timeOfDay(run.ports.clock);
  await awaitNodeConditions(turn, "drained");
  if (timeOfDay(run.ports.clock) - startedAt > maxPassAgeMs || hasLostConnection(turn)) {
    // The conditions may have waited for a changed node that has rebooted by itself.
    await run.analysis.requireChangedNodesHealthy(run);
    await awaitNodeConditions(turn, "drained");
  }
  turn.outagesWhenSafe = run.ports.connection?.outages();
  // The node may have been uncordoned or locked in the meantime.
  await requireNoCoveredPod(run.ports, { node: node.name, replaced });
}

type NotBooted = Exclude<Reboot, { readonly kind: "booted" }>;

const reasons: Readonly<Record<NotBooted["kind"], string>> = {
  busy: "refused the upgrade",
  disconnected: "closed talosctl's connection (too_many_pings) while it downloaded the installer",
  dropped: "did not receive the request to reboot",
  "held-back": "was kept from rebooting",
};

function notBootedError({ node: { name }, change }: NodeTurn, reboot: NotBooted): UpgradeError {
  if (reboot.kind === "held-back") return quorumAtRisk(name, reboot.obstacle);
  const { outcome } = reboot;
  if (reboot.kind === "dropped") {
    const values = { node: name, to: change.to, image: change.image, outcome };
    return new UpgradeError("NODE_NOT_UPGRADED", { values });
  }
  return new UpgradeError("NODE_BUSY", { values: { node: name, outcome, tries: maxAttempts } });
}

// talosctl follows the boot and exits about half a minute after the machine is reachable again.
const lingerMs = 120_000;

/**
 * Runs talosctl, and waits until the node has booted the image, has refused because of another upgrade, or was kept
 * from rebooting. The node's state decides the result, not talosctl's exit code.
 */
async function rebootOnce(turn: NodeTurn): Promise<Reboot> {
  const { run, node, change, expected } = turn;
  const bootId = await bootIdWithRetry(run.ports, change);
  const endpoints = await run.ports.talos.otherEndpoints(change.address);
  // The last check of quorum is stale.
  if (hasLostConnection(turn))
    return { kind: "dropped", outcome: "the connection to the cluster was interrupted" };
  const installs = installsWithReboot(turn);
  if (installs) turn.bootId = bootId;
  // Waiting is preferred, because only a talosctl that waits learns why an installation failed.
  const wait = installs && !downloads(run).areSlow;
  const controller = new AbortController();
  // A node that has rebooted for another reason needs no second reboot.
  const command =
    bootId === turn.bootId
      ? startCommand(requestReboot(turn, { wait, endpoints }, controller.signal))
      : noCommand;
  let shutdownMs = 0;
  try {
    const reboot = await waitForReboot(run.ports, {
      change,
      expected,
      bootId: turn.bootId,
      systemUuid: node.systemUuid,
      names: run.snapshot.nodes.map(({ name }) => name),
      command,
      wait,
      endCommand: () => controller.abort(),
      obstacles:
        node.role === "controlplane" ? obstacleReader(run, node.name) : () => Promise.resolve([]),
      deadlineMs: run.request.timeouts.nodeMs,
      onShutdown: (elapsedMs) => (shutdownMs = elapsedMs),
    });
    reportSlowShutdown(run, node, shutdownMs);
    await waitForExit(run.ports.clock, command, pacedMs(run.ports.clock, lingerMs));
    return reboot;
  } finally {
    controller.abort();
  }
}

const noCommand: StartedCommand = {
  result: () => undefined,
  failure: () => undefined,
  hasEnded: () => true,
  ended: Promise.resolve(),
};

async function requestReboot(
  turn: NodeTurn,
  { wait, endpoints }: Required<Pick<UpgradeCommand, "wait" | "endpoints">>,
  signal: AbortSignal,
): Promise<CommandResult> {
  const { run, change } = turn;
  const deadlineMs = run.request.timeouts.nodeMs;
  const { ports } = run;
  const { address, image, legacy } = change;
  const rebootMode = rebootModeFor(change, run);
  if (!installsWithReboot(turn)) {
    ports.reporter.emit({ kind: "phase-started", of: "node", name: change.node, does: "reboots" });
    const { direction } = run;
    const revertsBootEntry = direction.kind === "revert" && changesBootEntry(turn.parts);
    const withoutLease = direction.kind === "revert" && direction.isOffline;
    const options = { deadlineMs, signal, withoutLease };
    return ports.talosctl.reboot(
      { node: address, rebootMode, endpoints, revertsBootEntry },
      options,
    );
  }
  ports.reporter.emit({ kind: "phase-started", of: "node", name: change.node, does: "installs" });
  ports.reporter.emit({
    kind: "status",
    node: change.node,
    text: `upgrading to Talos ${change.to}`,
  });
  return ports.talosctl.upgrade(
    { node: address, image, legacy, rebootMode, wait, endpoints },
    { deadlineMs, signal, onLine: (line) => ports.reporter.detail?.(`${change.node}: ${line}`) },
  );
}

/** The first node of each role to boot a new system uses `canaryRebootMode`, and all others `rebootMode`. An override replaces both. */
export function rebootModeFor(
  change: UpgradeNode,
  {
    request,
    snapshot,
  }: {
    readonly request: Pick<Request, "rebootMode" | "canaryRebootMode">;
    readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  },
): RebootMode {
  if (change.rebootMode !== undefined) return change.rebootMode;
  const role = change.kind === "upgrade-worker" ? "worker" : "controlplane";
  const requested = schematicIn(change.image);
  const hasCanaryBooted = snapshot.nodes.some(
    (node) =>
      node.role === role &&
      node.name !== change.node &&
      node.talosVersion === change.to &&
      // Changing only the schematic also boots a new system.
      (change.from !== change.to || node.schematic?.id === requested),
  );
  return hasCanaryBooted ? request.rebootMode : request.canaryRebootMode;
}
