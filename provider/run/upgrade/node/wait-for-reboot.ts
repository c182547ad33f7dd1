import type { ErrorCode } from "../../../errors/catalogue";
import { UpgradeError } from "../../../errors/upgrade-error";
import { mergeObstacles, type Obstacle } from "../../../model/etcd-health";
import type { MachineStage } from "../../../model/node";
import { takesLegacyPath, type UpgradeNode } from "../../../model/plan";
import { describeDuration } from "../../../model/text";
import { isAtLeastMinor } from "../../../model/version";
import { PortError, type Ports } from "../../../ports";
import { firstLineOf, type PollResult, waitFor } from "../../../verify/wait-for";
import { throwIfDeleted } from "../../cluster/cordon/cordon";
import {
  checkBoot,
  followMachine,
  followNode,
  newNameAt,
  otherNodeAt,
} from "../../job/connection/follow-node";
import type { ExpectedSystem } from "../../job/owners/turns";
import {
  describeOutcome,
  hasLostConnection,
  isBusy,
  isDisconnected,
  type StartedCommand,
} from "../../job/connection/talosctl-command";

const intervalMs = 5_000;
const notStartedCodes: readonly ErrorCode[] = ["LEASE_LOST", "LEASE_UNPROVEN", "FILE_UNUSABLE"];
// A reboot starts within seconds of talosctl's exit, so a node that is unchanged after this time will not reboot. The
// Talos upgrade mutex expires after the same time
// (v1.12.0 internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go: its lease lasts 60 s).
const graceMs = 60_000;
// Most nodes are back at their address by then. After that, other addresses are tried too.
const searchAfterMs = 120_000;
// Long enough for an etcd election.
const electionMs = 3_000;
// A machine in maintenance mode presents a certificate from a different CA (v1.13.0
// internal/app/machined/pkg/controllers/secrets/api.go, reconcileMaintenance).
const certificateError = /certificate|handshake|x509|\btls\b/i;

/** A node whose upgrade has been requested. */
export interface AwaitedReboot {
  readonly change: UpgradeNode;
  readonly expected: ExpectedSystem;
  /** Boot id before the upgrade. */
  readonly bootId: string;
  /** Identifies the machine if it comes back under another name. Empty if the platform provides none. */
  readonly systemUuid: string;
  /** Names of all nodes before the upgrade, because some machines share a UUID. */
  readonly names: readonly string[];
  readonly command: StartedCommand;
  /** Whether talosctl follows the upgrade after the node has accepted it. */
  readonly wait: boolean;
  /** Terminates talosctl, so that it sends no further requests. */
  readonly endCommand: () => void;
  /** Why the node must not go down now. Polled as long as the reboot can still be prevented. */
  readonly obstacles: () => Promise<readonly Obstacle[]>;
  readonly deadlineMs: number;
  /** Called with the time for which the node has been shutting down. */
  readonly onShutdown?: (elapsedMs: number) => void;
}

export type Reboot =
  /** It runs the requested image and responds at this address. */
  | { readonly kind: "booted"; readonly address: string; readonly bootId: string }
  /** It refused because another upgrade is in progress, and has not rebooted. */
  | { readonly kind: "busy"; readonly outcome: string }
  /** It closed the connection of a waiting talosctl before it accepted the upgrade. */
  | { readonly kind: "disconnected"; readonly outcome: string }
  /** talosctl lost its connection, and the node has not rebooted. */
  | { readonly kind: "dropped"; readonly outcome: string }
  /** The run prevented the reboot. */
  | { readonly kind: "held-back"; readonly obstacle: Obstacle };

/**
 * Waits until the node has rebooted and runs the requested image. Only the node's own state counts. It is polled
 * immediately when talosctl exits.
 *
 * On the legacy path, Talos downloads the installer before it accepts the request. If the reboot becomes unsafe
 * meanwhile, talosctl is terminated, which cancels the upgrade.
 *
 * @throws UpgradeError LEASE_LOST, LEASE_UNPROVEN or FILE_UNUSABLE if talosctl was never started;
 * NODE_LEFT_KUBERNETES; NODE_NOT_UPGRADED; NODE_SHUTDOWN_HANGS; NODE_RENAMED; NODE_FELL_BACK, NODE_CAME_BACK_DIFFERENT, NODE_IN_MAINTENANCE
 * and NODE_NOT_BACK, which `fallbackOf` reads.
 */
export async function waitForReboot(ports: Ports, awaited: AwaitedReboot): Promise<Reboot> {
  const { change, command } = awaited;
  const wait = {
    node: change.node,
    what: `it to boot Talos ${change.to}`,
    awaitsResponse: true as const,
    intervalMs,
    wakeUp: command.ended,
    poll: createPoll(ports, awaited),
  };
  const result = await waitFor(ports, { ...wait, deadlineMs: awaited.deadlineMs });
  if (result.kind === "passed") return result.value;
  if (!(await hasSameBootId(ports, awaited))) throw notBack(awaited, result.lastReason);
  // A hanging talosctl may never have sent the request. Terminate it and watch the node; after a minute it counts as
  // exited.
  awaited.endCommand();
  const last = await waitFor(ports, { ...wait, deadlineMs: 2 * graceMs + 2 * intervalMs });
  if (last.kind === "passed") return last.value;
  throw notBack(awaited, last.lastReason);
}

async function hasSameBootId(ports: Ports, { change, bootId }: AwaitedReboot): Promise<boolean> {
  const current = await readBootId(ports, await followNode(ports, change));
  return current.kind === "read" && current.bootId === bootId;
}

/** The error that kept talosctl from starting: an unverified Lease or an unusable file. The node is then untouched. */
function notStartedError(command: StartedCommand): UpgradeError | undefined {
  const failure = command.failure();
  return failure instanceof UpgradeError && notStartedCodes.includes(failure.code)
    ? failure
    : undefined;
}

function createPoll(ports: Ports, awaited: AwaitedReboot): () => Promise<PollResult<Reboot>> {
  const { bootId, expected, command } = awaited;
  let { change } = awaited;
  let downSince: number | undefined;
  const reportPhase = (does: string): void =>
    ports.reporter.emit({ kind: "phase-started", of: "node", name: change.node, does });
  const pollPreReboot = createPreRebootPoll(ports, awaited, reportPhase);
  return async () => {
    const error = notStartedError(command);
    if (error !== undefined) return { kind: "failed", error };
    const now = ports.clock.now();
    if (downSince !== undefined && now - downSince >= searchAfterMs)
      change = await followMachine(ports, await followNode(ports, change), awaited);
    const current = await readBootId(ports, change);
    if (current.kind === "waiting") {
      downSince ??= now;
      reportPhase("reboots");
      await throwIfDeleted(ports.kubernetes, change);
      return current;
    }
    if (current.bootId === bootId) {
      downSince = undefined;
      return unlessOtherNode(ports, change, await pollPreReboot(change, now));
    }
    const boot = { change, expected, bootId: current.bootId, installError: installError(command) };
    const result = await checkBoot(ports.talos, boot);
    const name = await newNameAt(ports.talos, change, awaited);
    if (name !== undefined && result.kind === "passed")
      return { kind: "failed", error: renamed(change, name) };
    if (result.kind !== "passed")
      return name === undefined ? unlessOtherNode(ports, change, result) : result;
    const value: Reboot = { kind: "booted", address: change.address, bootId: current.bootId };
    return unlessOtherNode(ports, change, { kind: "passed", value });
  };
}

/**
 * Up to Talos 1.12, a node whose upgrade sequence fails reboots into its old system (v1.12.6
 * internal/app/machined/main.go). That clears its logs, so only talosctl has the reason.
 */
function installError(command: StartedCommand): string | undefined {
  const result = command.result();
  if (result === undefined || result.exitCode === 0) return undefined;
  return /sequence error|upgrade failed/.test(result.stderr) ? describeOutcome(result) : undefined;
}

/** Discards a result, passed or failed, that came from a different node. */
async function unlessOtherNode<T>(
  { talos }: Ports,
  change: UpgradeNode,
  result: PollResult<T>,
): Promise<PollResult<T>> {
  if (result.kind === "waiting") return result;
  const otherNode = await otherNodeAt(talos, change);
  if (otherNode === undefined) return result;
  return { kind: "waiting", reason: `${otherNode} responds at its address` };
}

type BootRead =
  | { readonly kind: "read"; readonly bootId: string }
  | { readonly kind: "waiting"; readonly reason: string };

async function readBootId({ talos }: Ports, { address }: UpgradeNode): Promise<BootRead> {
  try {
    return { kind: "read", bootId: await talos.bootId(address) };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const isCertificateError = certificateError.test(error.message);
    return {
      kind: "waiting",
      reason: isCertificateError
        ? `another machine responds at its address: ${error.message}`
        : "it is unreachable",
    };
  }
}

/** Returns the poll for a node that has not rebooted yet. */
function createPreRebootPoll(
  { talos, reporter }: Ports,
  awaited: AwaitedReboot,
  reportPhase: (does: string) => void,
): (change: UpgradeNode, now: number) => Promise<PollResult<Reboot>> {
  const { command } = awaited;
  let idleSince: number | undefined;
  let current: { readonly stage: MachineStage; readonly since: number } | undefined;
  const holdBack = createHoldBack(awaited);
  let heldBackBy: Obstacle | undefined;
  return async (change, now) => {
    const { stage } = await talos.machineStatus(change.address);
    // The shutdown can take much longer than the installation: kube-apiserver gets 30 s to end its watches.
    reportPhase(stage === "rebooting" || !takesLegacyPath(change) ? "reboots" : "installs");
    if (stage === "upgrading") reporter.emit({ kind: "node-stopping", node: change.node });
    if (current?.stage !== stage) current = { stage, since: now };
    if (stage === "rebooting") awaited.onShutdown?.(now - current.since);
    if (isTransitioning(stage)) {
      idleSince = undefined;
      if (now - current.since >= shutdownLimitMs(stage, awaited.deadlineMs))
        return { kind: "failed", error: shutdownHangs(change, stage, now - current.since) };
      return { kind: "waiting", reason: `it is ${stage}` };
    }
    if (!command.hasEnded()) {
      heldBackBy ??= await holdBack(now);
      return { kind: "waiting", reason: "it has not rebooted yet" };
    }
    idleSince ??= now;
    if (now - idleSince < graceMs) {
      const cause =
        heldBackBy === undefined ? "" : `, because it must not go down now: ${heldBackBy.what}`;
      return { kind: "waiting", reason: `talosctl has exited and it has not rebooted${cause}` };
    }
    if (heldBackBy !== undefined) {
      return { kind: "passed", value: { kind: "held-back", obstacle: heldBackBy } };
    }
    const outcome = outcomeOf(command);
    if (isBusy(command.result())) return { kind: "passed", value: { kind: "busy", outcome } };
    if (awaited.wait && isDisconnected(command.result()))
      return { kind: "passed", value: { kind: "disconnected", outcome } };
    if (hasLostConnection(command.result()))
      return { kind: "passed", value: { kind: "dropped", outcome } };
    return { kind: "failed", error: notUpgraded(awaited, outcome) };
  };
}

/** Terminates talosctl if the node must no longer go down, and returns the reason. */
function createHoldBack(awaited: AwaitedReboot): (now: number) => Promise<Obstacle | undefined> {
  let unsafeSince: number | undefined;
  return async (now) => {
    const obstacles = await awaited.obstacles();
    if (obstacles.length === 0) {
      unsafeSince = undefined;
      return undefined;
    }
    unsafeSince ??= now;
    if (now - unsafeSince < electionMs) return undefined;
    awaited.endCommand();
    return mergeObstacles(obstacles);
  };
}

function isTransitioning(stage: MachineStage): boolean {
  return !["running", "booting", "maintenance", "unknown"].includes(stage);
}

/** By default 5 minutes. The stage `upgrading` gets 15, because it includes Talos' own drain and the installer. */
function shutdownLimitMs(stage: MachineStage, deadlineMs: number): number {
  const limitMs = Math.max(5 * 60_000, deadlineMs / 6);
  return Math.min(stage === "upgrading" ? 3 * limitMs : limitMs, deadlineMs + graceMs / 2);
}

function shutdownHangs({ node, from }: UpgradeNode, stage: string, ms: number): UpgradeError {
  // Talos 1.12 added the forced reboot. It cannot take over an upgrade (v1.12.11 …/runtime/sequencer.go).
  const force = isAtLeastMinor(from, 12) && stage === "rebooting" ? "yes" : "";
  return new UpgradeError("NODE_SHUTDOWN_HANGS", {
    values: { node, stage, after: describeDuration(ms), force },
  });
}

function outcomeOf(command: StartedCommand): string {
  const result = command.result();
  if (result !== undefined) return describeOutcome(result);
  const failure = command.failure();
  return failure === undefined ? "talosctl did not run" : firstLineOf(failure).replace(/\.$/, "");
}

function notUpgraded({ change, command }: AwaitedReboot, outcome: string): UpgradeError {
  const values = { node: change.node, to: change.to, image: change.image, outcome };
  return new UpgradeError("NODE_NOT_UPGRADED", { values, cause: command.failure() });
}

function renamed({ node, to }: UpgradeNode, name: string): UpgradeError {
  return new UpgradeError("NODE_RENAMED", { values: { node, name, to } });
}

export function notBack(
  { change, bootId }: Pick<AwaitedReboot, "change" | "bootId">,
  lastAnswer: string,
): UpgradeError {
  const { node, image, to } = change;
  const values = { node, image, to };
  if (certificateError.test(lastAnswer)) {
    const maintenance = { ...values, bootId: "", kind: "maintenance", reason: lastAnswer };
    return new UpgradeError("NODE_IN_MAINTENANCE", { values: maintenance });
  }
  const timedOut = { ...values, bootId, kind: "not-back", lastAnswer };
  return new UpgradeError("NODE_NOT_BACK", { values: timedOut });
}
