import { messageOf } from "../../../provider/errors/message-of";
import { quoteError, UpgradeError } from "../../../provider/errors/upgrade-error";
import { render } from "../../../provider/errors/render";
import { describeDuration, lineOf } from "../../../provider/model/text";
import { isPortError } from "../../../provider/ports";
import type { SnapshotFile } from "../../../provider/ports/restore";
import { nameAt } from "../restore/location";
import { awaitNodes, namesOf } from "./await-nodes";
import { bootstrap } from "./bootstrap";
import { clearEtcd } from "./clear-etcd";
import { findControlPlane, findWorkers } from "./current-nodes";
import type { ObservedNode } from "./observe-node";
import type { RestorePlan } from "./plan";
import { restartWorkers } from "./restart-workers";
import {
  type AddressedNode,
  Pending,
  type Restore,
  restoreFailed,
  waitFor,
  waitMs,
} from "./restore";
import { withCommand } from "./script-commands";

/** A decrypted snapshot that has been checked. */
export interface CheckedSnapshot extends SnapshotFile {
  readonly bytes: number;
}

/** The script lists them, and a run prints each as it starts. */
export const stepTitles = {
  snapshot: "Get the snapshot, decrypt it, and check its checksum.",
  guard: "Check that etcd is lost on every control-plane node.",
  clear: "Remove etcd's old data from every control-plane node, and reboot them.",
  bootstrap: "Restore etcd on one node. The others then join it.",
  pause: "Pause upgrades, so that a scheduled run does not repeat what the restore has undone.",
  workers:
    "Restart the kubelet and the containers of kube-system on each worker, whose caches are newer than the snapshot.",
  health: `Wait up to ${describeDuration(waitMs)} for the cluster to become healthy.`,
} as const;

/**
 * Restores etcd from a snapshot (Talos documentation, "Disaster Recovery": docs.siderolabs.com/talos/v1.13). It can be
 * run again after a kill at any point. Throws UpgradeError; `restore.progress` has what it has changed.
 */
export async function restoreEtcd(
  restore: Restore,
  plan: Pick<RestorePlan, "nodes" | "workers" | "snapshot">,
  getSnapshot: () => Promise<CheckedSnapshot>,
): Promise<void> {
  const begin = (step: keyof typeof stepTitles): void => {
    restore.print(`\n${Object.keys(stepTitles).indexOf(step) + 1}. ${stepTitles[step]}`);
  };
  requireKnownNames(restore, plan.nodes);
  begin("snapshot");
  const snapshot = await getSnapshot();
  begin("guard");
  const nodes = await findControlPlane(restore, plan.nodes);
  const workers = await findWorkers(restore, plan.workers);
  for (const { address } of workers) restore.progress.staleWorkers.add(address);
  const observed = await confirmLoss(restore, nodes);
  begin("clear");
  await clearEtcd(restore, observed, snapshot.bytes);
  begin("bootstrap");
  const [first] = nodes;
  await bootstrap(restore, first, snapshot);
  // Before the health check, which may take long enough for a scheduled job to start.
  begin("pause");
  const notPaused = await pause(restore, first, pauseReason(plan));
  begin("workers");
  await restartWorkers(restore, workers);
  begin("health");
  await awaitHealth(restore, first);
  if (notPaused !== undefined) throw notPaused;
}

export function pauseReason({ snapshot }: Pick<RestorePlan, "snapshot">): string {
  return `etcd was restored from ${lineOf(nameAt(snapshot.location))}`;
}

/** A typo would otherwise show only once the node needs the wipe. */
function requireKnownNames(restore: Restore, nodes: RestorePlan["nodes"]): void {
  const { consent, commands } = restore;
  const unknown = consent.wipeable.filter((each) => !nodes.some(({ name }) => name === each));
  if (unknown.length === 0) return;
  const reason = `WIPE_EPHEMERAL lists ${unknown.join(", ")}, but the control-plane nodes are ${namesOf(nodes)}`;
  const advice = withCommand(
    "Run the script without it. If a node needs a wipe, the script stops and prints the value:",
    commands.again({ wipeable: [] }),
  );
  throw new UpgradeError("RESTORE_FAILED", { values: { reason, advice } });
}

/** Members that have just started need this long, at most, to elect a leader. */
const electionMs = 30_000;

async function confirmLoss(
  restore: Restore,
  nodes: readonly AddressedNode[],
): Promise<readonly ObservedNode[]> {
  const observed = await awaitNodes(restore, nodes);
  const mayRecover = observed.some(({ service }) => service?.running === true);
  if (restore.consent.isRollback || !mayRecover) return observed;
  restore.print(`etcd has no leader. Checking again in ${describeDuration(electionMs)}.`);
  await restore.clock.sleep(electionMs);
  return awaitNodes(restore, nodes);
}

/** Returns the error if it fails, because the workers need their restart in any case. */
async function pause(
  restore: Restore,
  { address }: AddressedNode,
  reason: string,
): Promise<UpgradeError | undefined> {
  const attempt = (): Promise<Pending | undefined> =>
    restore.pauseUpgrades(reason).then(
      () => undefined,
      (error: unknown) => {
        const cause = error instanceof UpgradeError ? render(quoteError(error)) : messageOf(error);
        if (!isPortError(error, "not-permitted")) return new Pending(lineOf(cause), address);
        throw restoreFailed(restore, `Upgrades could not be paused: ${cause}`);
      },
    );
  try {
    await waitFor(restore, "the Kubernetes API to accept the pause", attempt);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    restore.print("Upgrades could not be paused. Continuing with the workers.");
    return error;
  }
  restore.progress.isPaused = true;
  restore.progress.changes.set("pause", "paused upgrades");
  return undefined;
}

async function awaitHealth(restore: Restore, { address }: AddressedNode): Promise<void> {
  const { talosctl, commands, print } = restore;
  const { exitCode } = await talosctl.health(address, { deadlineMs: waitMs, onLine: print });
  if (exitCode === 0) return;
  const diagnosis = withCommand("To check again, run:", commands.talosctl(address, "health"));
  throw restoreFailed(restore, "The cluster is not healthy", diagnosis);
}
