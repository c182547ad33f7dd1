import type { Kubectl } from "./checked-upgrades";

/** The controller replaces a pod that a shutdown has failed more slowly after each reboot, until the DaemonSet's spec changes. */
export async function resetDaemonSetBackoff(kubectl: Kubectl): Promise<void> {
  const columns = "custom-columns=:.metadata.namespace,:.metadata.name,:.spec.revisionHistoryLimit";
  const rows = await kubectl(`get daemonsets --all-namespaces --no-headers --output ${columns}`);
  for (const row of rows.trim().split("\n")) {
    const [namespace = "", name = "", limit] = row.split(/ +/);
    const patch = JSON.stringify({ spec: { revisionHistoryLimit: Number(limit) + 1 } });
    await kubectl(`--namespace ${namespace} patch daemonset ${name} --patch ${patch}`);
  }
}
