// A restore turns etcd's revision back, and Talos does not bump it (v1.13.0 system/services/etcd.go). A client that has
// kept running resumes its watches at a later revision, and never sees the changes before it (kubernetes/kubernetes#107457).
import { isPortError } from "../../../provider/ports";
import { type AddressedNode, commandMs, failureOf, type Restore } from "./restore";

const kubeletMs = 120_000;
const retryMs = 5_000;

/**
 * Restarts the kubelets and the containers of `kube-system`, such as kube-proxy. A reboot would also activate staged
 * configurations, and detach volumes. A failure does not stop the restore, which could not be run again by then.
 */
export async function restartWorkers(
  restore: Restore,
  workers: readonly AddressedNode[],
): Promise<void> {
  const { progress, print, clock } = restore;
  if (workers.length === 0)
    print("Talos discovery lists no worker. If there are any, reboot them one at a time.");
  for (const { name, address } of workers) {
    progress.changes.set("workers", "restarted kubelets and system containers on workers");
    let problem = await restartClients(restore, address);
    if (problem !== undefined) {
      await clock.sleep(retryMs);
      problem = await restartClients(restore, address);
    }
    if (problem === undefined) progress.staleWorkers.delete(address);
    print(`${name}: ${problem ?? "restarted"}.`);
  }
}

/** Returns the problem, if there is one. */
async function restartClients(
  { talos, talosctl }: Restore,
  address: string,
): Promise<string | undefined> {
  try {
    for (const { id, state } of await talos.containers(address)) {
      if (state !== "running" || !id.startsWith("kube-system/")) continue;
      const result = await talosctl.restartContainer(address, id, { deadlineMs: commandMs });
      // The container may have ended meanwhile.
      if (result.exitCode !== 0 && !result.stderr.includes("not found")) return failureOf(result);
    }
  } catch (error) {
    if (isPortError(error)) return error.message;
    throw error;
  }
  const result = await talosctl.restartKubelet(address, { deadlineMs: kubeletMs });
  return result.exitCode === 0 ? undefined : failureOf(result);
}
