import { clusterCommand } from "../../../errors/shell-commands";
import { doubleTimeoutCommand } from "../../../errors/commands";
import { UpgradeError } from "../../../errors/upgrade-error";
import { groupBy } from "../../../model/text";
import { PortError, unlessPortError } from "../../../ports";
import { listingOnce } from "../../../ports/requests";
import {
  attachedVolumes,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "../../../storage/attached-volumes";
import {
  describeRisks,
  isKeptByBrokenNodes,
  isRebuilding,
  outcomeOf,
  remainingRisks,
  storageRisks,
} from "../../../storage/storage-risks";
import { readUncheckedStorage } from "../../../storage/unchecked-storage";
import type { Condition, Verdict } from "../../../verify/await-conditions";
import { firstLineOf, withRetry, waitUntilResolved } from "../../../verify/wait-for";
import { nodesRunningChange } from "../../job/hop/changed-nodes";
import { nodesAwaitingRepair } from "../../job/hop/damage";
import { clusterNow } from "../../job/cluster-time";
import { warnOncePerKind } from "../../job/repeated-warnings";
import { requireConditions } from "./require-conditions";
import type { RunState } from "../../job/run-state";
import type { CachedReads } from "./cached-reads";

const storageIntervalMs = 10_000;
// Rook refreshes the status of Ceph once a minute, and reopens its PDBs sooner.
const nextStatusMs = 90_000;
// Kubernetes force-detaches after 6 min (kube-controller-manager: maxWaitForUnmountDuration).
const detachMs = 120_000;

/**
 * The node holds neither a volume's last healthy replica nor a Ceph monitor needed for quorum. It waits for every
 * temporary risk, and with `storage: warn` only for a rebuild that would block its drain anyway. With `warns`, all other risks
 * are reported.
 */
export function storageIsSafe(
  run: RunState,
  node: string,
  { warns }: { readonly warns: boolean },
): Condition<CachedReads> | undefined {
  const { request, progress } = run;
  if (request.storage === "off") return undefined;
  const { waitMs } = request.drain;
  const { clock } = run.ports;
  const isAwaited = request.storage === "wait" ? isTemporary : isRebuilding;
  let risks: readonly StorageRisk[] = [];
  let mustWarn = warns;
  let isRecovering = false;
  // Set once everything else has passed. A risk that ends by then causes no warning.
  let doubtedUntil: number | undefined;
  const isDoubted = ({ mayLag }: StorageRisk): boolean =>
    mayLag === true && clock.now() < (doubtedUntil ?? 0);
  const passUnread = (reason: string): Verdict => {
    risks = [unreadableRisk(reason)];
    return { kind: "passed" };
  };
  const error = (reason: string): UpgradeError => {
    const command = risks.find(isTemporary)?.command ?? clusterCommand`kubectl get pods -A`;
    const longer = doubleTimeoutCommand("drain.waitSeconds", waitMs);
    return new UpgradeError("STORAGE_NOT_READY", { values: { node, reason, command, longer } });
  };
  return {
    what: "the storage to recover",
    intervalMs: storageIntervalMs,
    deadline: { ms: waitMs, error },
    probe: async ({ reads, blockedMs }) => {
      risks = await readRisks(run, reads.kubernetes, { node, down: [...progress.nodes.inFlight] });
      // A rebuild is not over just because its status has become unclear.
      const broken = nodesWithBrokenVersion(run);
      const awaited = risks.filter(
        (risk) =>
          (isAwaited(risk) && !isKeptByBrokenNodes(risk, broken)) ||
          (isRecovering && risk.kind === "unclear"),
      );
      isRecovering = awaited.length > 0;
      if (isRecovering) return { kind: "waiting", reason: describeRisks(awaited), upToMs: waitMs };
      if (!risks.some(isDoubted) || blockedMs >= waitMs) return { kind: "passed" };
      return { kind: "waiting", reason: "the status of Ceph may be out of date" };
    },
    ...(request.storage !== "wait" && { ifUnreadable: passUnread }),
    onPassed: async () => {
      if (mustWarn && doubtedUntil === undefined && risks.some(({ mayLag }) => mayLag)) {
        doubtedUntil = clock.now() + nextStatusMs;
        return true;
      }
      if (mustWarn) await warnOfRisks(run, node, risks);
      mustWarn = false;
      return false;
    },
  };
}

/** Empty unless the turn is a part of a rollback or a repair. */
function nodesWithBrokenVersion(run: RunState): ReadonlySet<string> {
  return run.direction.kind === "revert" ? nodesRunningChange(run) : nodesAwaitingRepair(run);
}

async function warnOfRisks(
  run: RunState,
  node: string,
  risks: readonly StorageRisk[],
): Promise<void> {
  const { ports, request } = run;
  const pods = risks.length === 0 ? [] : await unlessPortError(ports.kubernetes.podsOnNode(node));
  const staying = (pods ?? []).filter(({ uid }) => run.inFlight.strandedPods.has(uid));
  for (const [outcome, group] of groupBy(remainingRisks(risks, staying), outcomeOf)) {
    const message = `${describeRisks(group)}: ${outcome}`;
    const objects = group.map(({ volume = node }) => ({ name: volume }));
    warnOncePerKind(run, { kind: outcome, node, message, objects });
  }
  if (request.storage !== "wait" || request.nodePauseMs !== undefined) return;
  const unchecked = await readUncheckedStorage(ports.kubernetes, { ...request, storage: "warn" });
  for (const { reason } of unchecked)
    warnOncePerKind(run, { kind: reason, node, message: `storage is wait, but ${reason}` });
}

/**
 * Before the run's first change: waits for the rebuilds that would block the drain of any of the nodes.
 *
 * @throws UpgradeError STORAGE_NOT_READY, RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function awaitRebuilds(run: RunState, nodes: readonly string[]): Promise<void> {
  if (run.request.storage === "off") return;
  const once = listingOnce(run.ports.kubernetes);
  const now = clusterNow(run);
  for (const node of nodes) {
    // A read error is reported, or waited for, when it is the node's turn.
    const found = (await unlessPortError(storageRisks(once, { node, down: [], now }))) ?? [];
    if (!found.some(isRebuilding)) continue;
    const before = "before it changed anything";
    await requireConditions(run, [storageIsSafe(run, node, { warns: false })], { node, before });
  }
}

/** The temporary or unclear storage risks of taking the node down while `running` are down; undefined if none. */
export async function parallelStorageRisks(
  run: RunState,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  if (run.request.storage === "off") return undefined;
  const found = await withRetry(run.ports, {
    node,
    what: "its volumes to be listed",
    request: () => readRisks(run, run.ports.kubernetes, { node, down: running }),
  }).catch((error: unknown) => asRisk(run, error));
  const risks = found.filter(isTemporary);
  if (risks.length > 0) return describeRisks(risks);
  // Any two nodes may have all replicas of such a volume.
  const unchecked = await readUncheckedStorage(run.ports.kubernetes, run.request);
  return unchecked.find(({ addOn }) => addOn !== undefined)?.reason;
}

/** Turns a failed read into an `unclear` risk, except with `storage: wait`, where it is thrown. */
function asRisk({ request }: Pick<RunState, "request">, error: unknown): readonly StorageRisk[] {
  const isCall =
    (error instanceof PortError && error.kind === "not-permitted") ||
    (error instanceof UpgradeError && error.code === "CLUSTER_CALL_FAILED");
  if (!isCall || request.storage === "wait") throw error;
  return [unreadableRisk(firstLineOf(error))];
}

function unreadableRisk(cause: string): StorageRisk {
  const reason = `its volumes cannot be read (${cause})`;
  return { kind: "unclear", reason, command: clusterCommand`kubectl auth can-i --list` };
}

function readRisks(
  run: RunState,
  kubernetes: StorageReads,
  { node, down }: { readonly node: string; readonly down: readonly string[] },
): Promise<readonly StorageRisk[]> {
  const outage = { node, down, now: clusterNow(run) };
  return storageRisks(kubernetes, outage).catch((error: unknown) => asRisk(run, error));
}

/** Whether waiting may resolve the risk. */
function isTemporary({ kind }: StorageRisk): boolean {
  return kind !== "only-copy";
}

/**
 * Waits for the volumes of a drained node to be detached. No other node can use a volume that is still attached when
 * the node goes down.
 */
export async function awaitDetached({ ports, request }: RunState, node: string): Promise<void> {
  if (request.storage === "off") return;
  const volumes = await waitUntilResolved(ports, {
    node,
    what: "its volumes to be detached",
    deadlineMs: detachMs,
    intervalMs: storageIntervalMs,
    findProblem: async () => {
      const attached = (await attachedVolumes(ports.kubernetes, node).catch(unlessForbidden)) ?? [];
      return attached.length === 0 ? undefined : attached.join(", ");
    },
  });
  if (volumes === undefined) return;
  ports.reporter.warn(`${node}: going down with volumes still attached: ${volumes}`);
}
