import { UpgradeError } from "../../errors/upgrade-error";
import type { Obstacle } from "../../model/etcd-health";
import { schematicIn } from "../../model/images";
import type { Node } from "../../model/node";
import { isRebootOnly, takesLegacyPath, type UpgradeNode } from "../../model/plan";
import type { RebootMode, Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { CommandResult, Ports } from "../../ports";
import { awaitNodeConditions } from "../conditions/node-conditions";
import type { ReplacedPods } from "../drain/pods";
import { requireNoCoveredPod } from "../drain/drain-guards";
import { guardQuorum, isSafeNow, obstacleReader, quorumAtRisk } from "../etcd/quorum";
import { perRun, type RunState } from "../run-state";
import { waitForExit, startCommand } from "../talosctl-command";
import { expectedSystem, type ExpectedSystem, followNode, bootIdWithRetry } from "./follow-node";
import { recordStaticPods } from "./static-pods";
import { type AwaitedReboot, type Reboot, waitForReboot } from "./wait-for-reboot";

// Each attempt waits a minute, which is long enough for the Talos upgrade mutex of a dead upgrade to expire.
const maxAttempts = 5;

/** Whether a node on the legacy path downloaded its installer too slowly for a talosctl that waits. */
const downloads = perRun(() => ({ areSlow: false }));

/**
 * Installs the image on a drained node and reboots it. Returns the change with the address at which the node came back.
 * If another upgrade is in progress, or a slow download cost talosctl its connection, waits until the other nodes are
 * healthy and retries.
 *
 * @throws UpgradeError from `installAndReboot`, `awaitNodeConditions` and `requireNoCoveredPod`; NODE_BUSY,
 * QUORUM_AT_RISK.
 */
export async function bootImage(
  run: RunState,
  {
    node,
    change,
    deadlineMs,
    replaced,
  }: { node: Node; change: UpgradeNode; deadlineMs: number; replaced: ReplacedPods },
): Promise<UpgradeNode> {
  const installation = installationOf(run, { node, change, deadlineMs });
  for (let tries = 1; ; tries += 1) {
    // DHCP may change the address at any time. Finding the node can be slow, so the quorum check comes afterwards.
    const followed = { ...installation, change: await followNode(run.ports, change) };
    if (node.role === "controlplane") await recordStaticPods(run, node.name);
    await requireStillSafe(run, node);
    // Waiting is preferred, because only a talosctl that waits learns why an installation failed.
    const wait = !(downloads(run).areSlow && takesLegacyPath(change));
    const { reboot, previousBootId } = await installAndReboot(run.ports, { ...followed, wait });
    if (reboot.kind === "booted") {
      run.ports.reporter.phaseStarted?.({ of: "node", name: node.name, does: "settles" });
      const image = change.image || (run.progress.upgraded.get(node.name)?.image ?? "");
      run.progress.upgraded.set(node.name, { to: change.to, image, previousBootId });
      if (isRebootOnly(change)) run.progress.notes.push(`${node.name} was rebooted`);
      run.progress.hasUnverifiedTalos = true;
      return { ...change, address: reboot.address };
    }
    if (tries === maxAttempts) throw notBootedError(node, reboot);
    if (reboot.kind === "disconnected") downloads(run).areSlow = true;
    // Not a status line, which the next attempt would replace at once.
    run.ports.reporter.info(`${node.name}: ${reasons[reboot.kind]}; retrying`);
    await awaitNodeConditions(run, node, "drained");
    // The node may have been uncordoned or locked in the meantime.
    await requireNoCoveredPod(run.ports, { node: node.name, replaced });
  }
}

function installationOf(
  run: RunState,
  { node, change, deadlineMs }: { node: Node; change: UpgradeNode; deadlineMs: number },
): Installation {
  return {
    change,
    systemUuid: node.systemUuid,
    plannedBootId: node.bootId,
    names: run.snapshot.nodes.map(({ name }) => name),
    expected: expectedSystem(node, change, run.request),
    rebootMode: rebootModeFor(change, run),
    obstacles:
      node.role === "controlplane" ? obstacleReader(run, node.name) : () => Promise.resolve([]),
    deadlineMs,
  };
}

/**
 * Leadership can move between the quorum guard and the reboot. The full guard is repeated only if one recheck fails.
 */
async function requireStillSafe(run: RunState, node: Node): Promise<void> {
  if (node.role !== "controlplane" || (await isSafeNow(run, node))) return;
  await guardQuorum(run, node);
}

type NotBooted = Exclude<Reboot, { readonly kind: "booted" }>;

const reasons: Readonly<Record<NotBooted["kind"], string>> = {
  busy: "refused the upgrade",
  disconnected: "closed talosctl's connection (too_many_pings) while it downloaded the installer",
  "held-back": "was held back from rebooting",
};

function notBootedError({ name }: Node, reboot: NotBooted): UpgradeError {
  if (reboot.kind === "held-back") return quorumAtRisk(name, reboot.obstacle);
  const { outcome } = reboot;
  return new UpgradeError("NODE_BUSY", { values: { node: name, outcome, tries: maxAttempts } });
}

// talosctl follows the boot and exits about half a minute after the machine is reachable again.
const lingerMs = 120_000;

/** A node that is about to boot its new image. */
interface Installation extends Pick<AwaitedReboot, "systemUuid" | "names"> {
  readonly change: UpgradeNode;
  /** The boot in which the change was planned. */
  readonly plannedBootId?: string;
  readonly expected: ExpectedSystem;
  readonly rebootMode: RebootMode;
  /** Whether talosctl follows the upgrade after the node has accepted it. Default: true. */
  readonly wait?: boolean;
  /** Why the node must not go down now. Polled until it reboots. */
  readonly obstacles: () => Promise<readonly Obstacle[]>;
  /** Applies to both talosctl and the concurrent wait for the reboot. */
  readonly deadlineMs: number;
}

interface Installed {
  readonly reboot: Reboot;
  /** The boot id before the upgrade. */
  readonly previousBootId: string;
}

/**
 * Runs `talosctl upgrade` or `reboot` on a drained node. Waits until the node has booted the image, has refused because of another
 * upgrade, or was kept from rebooting. The node's state decides the result, not talosctl's exit code.
 *
 * @throws UpgradeError from `waitForReboot`; PortError if another node responds at the address, before talosctl is run.
 */
export async function installAndReboot(
  ports: Ports,
  installation: Installation,
): Promise<Installed> {
  const { change, plannedBootId, wait = true } = installation;
  const bootId = await bootIdWithRetry(ports, change);
  // It has rebooted for another reason since, which is all that was needed.
  if (isRebootOnly(change) && plannedBootId !== undefined && plannedBootId !== bootId)
    return { reboot: { kind: "booted", address: change.address }, previousBootId: plannedBootId };
  const controller = new AbortController();
  const command = startCommand(upgrade(ports, { ...installation, wait }, controller.signal));
  try {
    const endCommand = (): void => {
      controller.abort();
    };
    const awaited = { ...installation, wait, bootId, command, endCommand };
    const reboot = await waitForReboot(ports, awaited);
    await waitForExit(ports.clock, command, lingerMs);
    return { reboot, previousBootId: bootId };
  } finally {
    controller.abort();
  }
}

async function upgrade(
  ports: Ports,
  { change, rebootMode, wait, deadlineMs }: Installation & { readonly wait: boolean },
  signal: AbortSignal,
): Promise<CommandResult> {
  const { address, image, legacy } = change;
  const endpoints = await ports.talos.otherEndpoints(address);
  if (isRebootOnly(change)) {
    ports.reporter.phaseStarted?.({ of: "node", name: change.node, does: "reboots" });
    return ports.talosctl.reboot({ node: address, rebootMode, endpoints }, { deadlineMs, signal });
  }
  ports.reporter.phaseStarted?.({ of: "node", name: change.node, does: "installs" });
  ports.reporter.status(`${change.node}: upgrading to Talos ${change.to}`);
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
