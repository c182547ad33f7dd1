import { UpgradeError } from "../../errors/upgrade-error";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { type PollResult, firstLineOf, waitFor } from "../../verify/wait-for";
import type { Dependencies, Progress } from "../connect/dependencies";
import { isUnreachable } from "./failures";

/** A program that has the cluster's `clientConfiguration` usually creates the cluster too. */
export function mayBootstrapCluster({ talosconfig }: Pick<Request, "talosconfig">): boolean {
  return talosconfig.kind === "content" && talosconfig.source?.kind === "client-configuration";
}

/**
 * The program may have bootstrapped the cluster a moment ago, and Kubernetes then
 * needs minutes to start. Waits for that, at most for `timeouts.healthSeconds`. The checks that follow report
 * whatever is still wrong, so a cluster that is broken can be adopted as before.
 */
export async function awaitNewCluster(
  request: Request,
  progress: Progress,
  dependencies: Dependencies,
): Promise<void> {
  if (!mayBootstrapCluster(request)) return;
  const stopping = dependencies.openStopping(request, progress);
  try {
    await waitFor(
      { clock: dependencies.clock, reporter: progress },
      {
        what: "the new cluster to start",
        awaitsResponse: true,
        deadlineMs: request.timeouts.healthMs,
        intervalMs: 5_000,
        poll: async (): Promise<PollResult<undefined>> => {
          const reason = stopping.signal.aborted ? undefined : await probe(request, dependencies);
          return reason === undefined
            ? { kind: "passed", value: undefined }
            : { kind: "waiting", reason };
        },
      },
    );
  } finally {
    stopping.end();
  }
}

/** What is still starting; undefined if nothing is, or if waiting would not help. */
async function probe(request: Request, dependencies: Dependencies): Promise<string | undefined> {
  try {
    const cluster = await dependencies.openCluster(request);
    const snapshot = await cluster.observe().finally(() => {
      cluster.close();
    });
    return findStarting(snapshot);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    const isStarting =
      isUnreachable(error) || ["NODE_UNREGISTERED", "NODE_UNREADABLE"].includes(error.code);
    return isStarting ? firstLineOf(error) : undefined;
  }
}

/** Not Ready is no reason to wait: the program may install the network plugin later. */
function findStarting({ nodes, unreadable }: ClusterSnapshot): string | undefined {
  const [unread] = unreadable;
  if (unread !== undefined) return `${unread.name}: ${unread.reason}`;
  const starting = nodes.find(
    ({ role, stage, components }) =>
      stage !== "running" || (role === "controlplane" && components.length < staticPods),
  );
  return starting && `${starting.name} is starting`;
}

/** The API server, the controller manager and the scheduler. */
const staticPods = 3;
