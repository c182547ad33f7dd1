import { fieldsOf, listOf } from "../../../model/fields";
import { describeDuration } from "../../../model/text";
import { waitFor, withRetry } from "../../../verify/wait-for";
import { clusterNow } from "../../job/cluster-time";
import type { RunState } from "../../job/run-state";
import { stopError } from "../../job/stopping";

const intervalMs = 10_000;

export function startPause(run: RunState): void {
  run.waits.noteRecovery(clusterNow(run));
}

/**
 * Waits until `drain.pauseSeconds` have passed since the previous node recovered.
 *
 * @throws UpgradeError RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function pauseBefore(run: RunState, node: string): Promise<void> {
  const { ports, request } = run;
  if (request.nodePauseMs === undefined) return;
  const since = run.waits.lastRecoveryAt ?? (await lastReadyTransition(run, node));
  const leftMs = request.nodePauseMs - Math.max(0, clusterNow(run) - since);
  if (leftMs <= 0) return;
  const until = ports.clock.now() + leftMs;
  await waitFor(ports, {
    node,
    what: "drain.pauseSeconds to pass after the previous node",
    deadlineMs: leftMs,
    intervalMs,
    interruption: () => stopError(run, `before ${node} went down`),
    poll: () =>
      Promise.resolve(
        ports.clock.now() >= until
          ? { kind: "passed", value: undefined }
          : { kind: "waiting", reason: `it lasts ${describeDuration(leftMs)}` },
      ),
  });
}

/** When another node last became Ready, so that a retry neither skips the pause nor starts it again. */
async function lastReadyTransition({ ports }: RunState, node: string): Promise<number> {
  const nodes = await withRetry(ports, {
    node,
    what: "the nodes to be listed",
    request: () =>
      ports.kubernetes.objects({ apiVersion: "v1", kind: "Node", namespace: undefined }),
  });
  const times = (nodes ?? [])
    .filter(({ metadata }) => fieldsOf(metadata)["name"] !== node)
    .flatMap(({ status }) => listOf(fieldsOf(status)["conditions"]))
    .filter(({ type, status }) => type === "Ready" && status === "True")
    .map(({ lastTransitionTime }) => Date.parse(String(lastTransitionTime)));
  return Math.max(-Infinity, ...times.filter((time) => !Number.isNaN(time)));
}
