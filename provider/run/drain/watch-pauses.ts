import type { Ports } from "../../ports";
import { nameOf } from "../../model/text";
import type { Workload } from "./last-replicas";

const intervalMs = 2_000;
/** A read is retried during an outage, so it may only be slow rather than fail. */
const unreachableMs = 5_000;

/**
 * Reports when each of the workloads has no ready replica, until the returned function is called. Without a listener
 * nothing is read. While `isOnlyNodeUpgrading`, an unreachable API server means that all workloads are down with it.
 */
export function watchPauses(
  ports: Pick<Ports, "kubernetes" | "clock" | "reporter">,
  workloads: readonly Workload[],
  isOnlyNodeUpgrading: () => boolean = () => false,
): () => void {
  if (ports.reporter.begins === undefined) return () => undefined;
  const watch = { isOver: false, isOnlyNodeUpgrading };
  for (const workload of workloads) void watchPause(ports, workload, watch);
  return () => {
    watch.isOver = true;
    for (const workload of workloads) report(ports, workload, undefined);
  };
}

/** Never throws: it is not awaited, and the upgrade does not depend on it. */
async function watchPause(
  ports: Pick<Ports, "kubernetes" | "clock" | "reporter">,
  workload: Workload,
  watch: { readonly isOver: boolean; readonly isOnlyNodeUpgrading: () => boolean },
): Promise<void> {
  const { kind, namespace, name } = workload;
  for (;;) {
    const read = ports.kubernetes.workload(kind, namespace, name).then(
      (found) => found?.ready,
      () => "unreachable" as const,
    );
    if (watch.isOnlyNodeUpgrading()) {
      const timeout = ports.clock.sleep(unreachableMs).then(() => "unreachable" as const);
      const isDown = (await Promise.race([read, timeout])) === "unreachable";
      if (isDown && !watch.isOver) report(ports, workload, "pauses");
    }
    const ready = await read;
    if (watch.isOver) return;
    if (typeof ready === "number") report(ports, workload, ready === 0 ? "pauses" : undefined);
    await ports.clock.sleep(intervalMs);
  }
}

function report(
  { reporter }: Pick<Ports, "reporter">,
  workload: Workload,
  does: string | undefined,
): void {
  reporter.begins?.({ of: "workload", name: nameOf(displayName(workload)), does });
}

/** Deployments name their ReplicaSets after themselves and the template's hash. */
function displayName({ kind, namespace, name }: Workload) {
  return { namespace, name: kind === "ReplicaSet" ? name.replace(/-[a-z0-9]{5,10}$/, "") : name };
}
