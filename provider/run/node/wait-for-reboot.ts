import type { ErrorCode } from "../../errors/catalogue";
import { UpgradeError } from "../../errors/upgrade-error";
import { type Obstacle, summed } from "../../model/etcd-health";
import type { MachineStage } from "../../model/node";
import type { UpgradeNode } from "../../model/plan";
import { PortError, type Ports } from "../../ports";
import { type Look, reasonOf, waitFor } from "../../verify/wait-for";
import { throwIfDeleted } from "../drain/cordon";
import { describeOutcome, isBusy, type StartedCommand } from "../talosctl-command";
import {
  type ExpectedSystem,
  followMachine,
  followNode,
  judgeBoot,
  newNameAt,
  strangerAt,
} from "./follow-node";

const intervalMs = 5_000;
const unasked: readonly ErrorCode[] = ["LEASE_LOST", "LEASE_UNPROVEN", "FILE_UNUSABLE"];
// Between the end of a talosctl and the reboot that it asked for lie seconds; only then is a node that has not
// moved a node that will not move. The upgrade mutex of Talos is free again after the same time
// (v1.12.0 internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go: its lease lasts 60 s).
const graceMs = 60_000;
// Most nodes are back by then, where they were: one that is not is looked for elsewhere.
const silenceMs = 120_000;
// An election of etcd is over by then.
const electionMs = 3_000;
// A machine in maintenance mode shows a certificate of another authority (v1.13.0
// internal/app/machined/pkg/controllers/secrets/api.go, reconcileMaintenance).
const strangeCertificate = /certificate|handshake|x509|\btls\b/i;

/** A node that was told to upgrade. */
export interface AwaitedReboot {
  readonly change: UpgradeNode;
  readonly expected: ExpectedSystem;
  /** Boot id before the upgrade was asked for. */
  readonly bootId: string;
  /** Tells the machine also where it comes back under another name; empty where the platform tells none. */
  readonly systemUuid: string;
  /** Names of all nodes that the cluster had before: some machines share a UUID. */
  readonly names: readonly string[];
  readonly command: StartedCommand;
  /** Ends the command, so that it asks for nothing more. */
  readonly endCommand: () => void;
  /** Why the node may not go down now; asked for as long as it can still be kept from it. */
  readonly obstacles: () => Promise<readonly Obstacle[]>;
  readonly deadlineMs: number;
}

export type Reboot =
  /** It runs what it was given, and answers at this address. */
  | { readonly kind: "booted"; readonly address: string }
  /** It has refused because of another upgrade, and has not moved. */
  | { readonly kind: "busy"; readonly outcome: string }
  /** We have kept it from rebooting, and it has not moved. */
  | { readonly kind: "held-back"; readonly obstacle: Obstacle };

/**
 * Waits until the node has booted again and runs what it was given. Only the node itself is believed; when
 * talosctl ends, the node is asked at once.
 *
 * From Talos 1.13 on talosctl has the node reboot when the installer is done, without a look at the other
 * nodes (v1.13.0 cmd/talosctl/cmd/talos/upgrade.go): where there are obstacles by then, talosctl is ended
 * first.
 *
 * @throws UpgradeError LEASE_LOST, LEASE_UNPROVEN and FILE_UNUSABLE where the node was not asked for that;
 * NODE_LEFT_KUBERNETES; NODE_NOT_UPGRADED; NODE_RENAMED; NODE_FELL_BACK, NODE_CAME_BACK_DIFFERENT, NODE_IN_MAINTENANCE and
 * NODE_NOT_BACK, which `fallbackOf` reads.
 */
export async function waitForReboot(ports: Ports, awaited: AwaitedReboot): Promise<Reboot> {
  const { change, command } = awaited;
  const wait = {
    node: change.node,
    what: `it to boot Talos ${change.to}`,
    intervalMs,
    wakeUp: command.ended,
    look: createLook(ports, awaited),
  };
  const result = await waitFor(ports, { ...wait, deadlineMs: awaited.deadlineMs });
  if (result.kind === "passed") return result.value;
  if (!(await hasStayed(ports, awaited))) throw notBack(awaited, result.lastAnswer);
  // A talosctl that hangs may never have told the node: end it, and see what the node does. After a minute it
  // counts as ended.
  awaited.endCommand();
  const last = await waitFor(ports, { ...wait, deadlineMs: 2 * graceMs + 2 * intervalMs });
  if (last.kind === "passed") return last.value;
  throw notBack(awaited, last.lastAnswer);
}

async function hasStayed(ports: Ports, { change, bootId }: AwaitedReboot): Promise<boolean> {
  const current = await readBootId(ports, await followNode(ports, change));
  return current.kind === "read" && current.bootId === bootId;
}

/** Without a proven lease or its files talosctl was never started, so the node does not know of anything. */
function notAsked(command: StartedCommand): UpgradeError | undefined {
  const failure = command.failure();
  return failure instanceof UpgradeError && unasked.includes(failure.code) ? failure : undefined;
}

function createLook(ports: Ports, awaited: AwaitedReboot): () => Promise<Look<Reboot>> {
  const { bootId, expected, command } = awaited;
  const judgeUnmoved = createUnmovedLook(ports, awaited);
  let { change } = awaited;
  let awaySince: number | undefined;
  const tell = (does: string): void =>
    ports.reporter.begins?.({ of: "node", name: change.node, does });
  return async () => {
    const error = notAsked(command);
    if (error !== undefined) return { kind: "hopeless", error };
    const now = ports.clock.now();
    if (awaySince !== undefined && now - awaySince >= silenceMs)
      change = await followMachine(ports, await followNode(ports, change), awaited);
    const current = await readBootId(ports, change);
    if (current.kind === "waiting") {
      awaySince ??= now;
      tell("reboots");
      await throwIfDeleted(ports.kubernetes, change);
      return current;
    }
    if (current.bootId === bootId) {
      awaySince = undefined;
      tell("installs");
      return unlessStranger(ports, change, await judgeUnmoved(change, now));
    }
    const judged = await judgeBoot(ports.talos, { change, expected, bootId: current.bootId });
    const name = await newNameAt(ports.talos, change, awaited);
    if (name !== undefined && judged.kind === "passed")
      return { kind: "hopeless", error: renamed(change, name) };
    if (judged.kind !== "passed")
      return name === undefined ? unlessStranger(ports, change, judged) : judged;
    const value: Reboot = { kind: "booted", address: change.address };
    return unlessStranger(ports, change, { kind: "passed", value });
  };
}

/** What another node tells is no verdict on this one, whether good or bad. */
async function unlessStranger<T>(
  { talos }: Ports,
  change: UpgradeNode,
  answer: Look<T>,
): Promise<Look<T>> {
  if (answer.kind === "waiting") return answer;
  const stranger = await strangerAt(talos, change);
  if (stranger === undefined) return answer;
  return { kind: "waiting", reason: `${stranger} answers at its address` };
}

type BootRead =
  | { readonly kind: "read"; readonly bootId: string }
  | { readonly kind: "waiting"; readonly reason: string };

async function readBootId({ talos }: Ports, { address }: UpgradeNode): Promise<BootRead> {
  try {
    return { kind: "read", bootId: await talos.bootId(address) };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const isStrange = strangeCertificate.test(error.message);
    return {
      kind: "waiting",
      reason: isStrange
        ? `another machine answers at its address: ${error.message}`
        : "it does not answer",
    };
  }
}

/** Judges a node that is still in its old boot. */
function createUnmovedLook(
  { talos }: Ports,
  awaited: AwaitedReboot,
): (change: UpgradeNode, now: number) => Promise<Look<Reboot>> {
  const { command } = awaited;
  let unmovedSince: number | undefined;
  const holdBack = createHoldBack(awaited);
  let heldBackBy: Obstacle | undefined;
  return async (change, now) => {
    const { stage } = await talos.machineStatus(change.address);
    if (isMoving(stage)) {
      unmovedSince = undefined;
      return { kind: "waiting", reason: `it is ${stage}` };
    }
    if (!command.hasEnded()) {
      heldBackBy ??= await holdBack(now);
      return { kind: "waiting", reason: "it has not rebooted yet" };
    }
    unmovedSince ??= now;
    if (now - unmovedSince < graceMs) {
      const cause =
        heldBackBy === undefined ? "" : `, because it must not go down now: ${heldBackBy.what}`;
      return { kind: "waiting", reason: `talosctl has ended and it has not rebooted${cause}` };
    }
    if (heldBackBy !== undefined) {
      return { kind: "passed", value: { kind: "held-back", obstacle: heldBackBy } };
    }
    const outcome = outcomeOf(command);
    if (isBusy(command.result())) return { kind: "passed", value: { kind: "busy", outcome } };
    return { kind: "hopeless", error: notUpgraded(awaited, outcome) };
  };
}

/** Ends talosctl where the node may no longer go down, and gives why. */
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
    return summed(obstacles);
  };
}

function isMoving(stage: MachineStage): boolean {
  return stage !== "running" && stage !== "maintenance" && stage !== "unknown";
}

function outcomeOf(command: StartedCommand): string {
  const result = command.result();
  if (result !== undefined) return describeOutcome(result);
  const failure = command.failure();
  return failure === undefined ? "talosctl did not run" : reasonOf(failure).replace(/\.$/, "");
}

function notUpgraded({ change, command }: AwaitedReboot, outcome: string): UpgradeError {
  const values = { node: change.node, to: change.to, image: change.image, outcome };
  return new UpgradeError("NODE_NOT_UPGRADED", { values, cause: command.failure() });
}

function renamed({ node, to }: UpgradeNode, name: string): UpgradeError {
  return new UpgradeError("NODE_RENAMED", { values: { node, name, to } });
}

function notBack({ change, bootId }: AwaitedReboot, lastAnswer: string): UpgradeError {
  const { node, image, to } = change;
  const values = { node, image, to };
  if (strangeCertificate.test(lastAnswer)) {
    const maintenance = { ...values, bootId: "", kind: "maintenance", reason: lastAnswer };
    return new UpgradeError("NODE_IN_MAINTENANCE", { values: maintenance });
  }
  return new UpgradeError("NODE_NOT_BACK", {
    values: { ...values, bootId, kind: "not-back", lastAnswer },
  });
}
