import { ClusterError } from "../cluster-error";
import type { SimulatedNode } from "../types";

/** Whether the node has become ready on another entry than its default, and so has dropped that entry's upgrade tag. */
export function hasCommittedOtherEntry({
  running,
  bootTarget,
  upgradeTag,
}: SimulatedNode): boolean {
  return running !== bootTarget && !upgradeTag;
}

/** Only the first line of a boot and the trace of the boot menu, in the format of v1.13.0 v1alpha1_server.go, Dmesg. */
export function kernelLogOf(node: SimulatedNode): string {
  const first = `kern:  notice: [2026-01-01T00:00:00Z]: Linux version for Talos ${node.running.talosVersion}\n`;
  if (!hasCommittedOtherEntry(node)) return first;
  return `${first}user: warning: [2026-01-01T00:01:00Z]: [talos] removing fallback entry\n`;
}

type InstallationEvent = { readonly image: string } | { readonly exitCode: number };

/**
 * Logs the start or the end of a LifecycleService upgrade. Talos 1.13 uses Go's standard logger for them, and 1.14 zap
 * (v1.13.9 and v1.14.0-rc.1 internal/app/lifecycle/lifecycle.go).
 */
export function logInstallation(node: SimulatedNode, event: InstallationEvent): void {
  const isStructured = !node.running.talosVersion.startsWith("1.13.");
  const line = isStructured ? structuredLine(event) : plainLine(event);
  node.installerLog = [
    ...(node.installerLog ?? []).filter(({ bootId }) => bootId === node.bootId),
    { bootId: node.bootId, line },
  ];
}

function plainLine(event: InstallationEvent): string {
  if ("image" in event)
    return `[talos] starting upgrade: installer_image=${event.image}, disk=/dev/sda`;
  const result = event.exitCode === 0 ? "completed successfully" : "failed";
  return `[talos] upgrade ${result}: exit_code=${event.exitCode}`;
}

function structuredLine(event: InstallationEvent): string {
  const fields = '"component": "machined", "service": "lifecycle"';
  if ("image" in event)
    return `INFO starting upgrade {${fields}, "installer_image": "${event.image}", "disk": "/dev/sda"}`;
  const result = event.exitCode === 0 ? "INFO upgrade completed" : "WARN upgrade failed";
  return `${result} {${fields}, "exit_code": ${event.exitCode}}`;
}

/**
 * Only the service's last event, and for machined the installations of this boot.
 * @throws ClusterError if the node has no such service.
 */
export function serviceLogOf(
  { services, bootId, installerLog = [] }: SimulatedNode,
  id: string,
): string {
  const service = [...services.values()].find((each) => each.id === id);
  if (service === undefined) throw new ClusterError("unknown", `log "${id}" was not registered`);
  const own = installerLog.filter((each) => id === "machined" && each.bootId === bootId);
  return [`${id}: ${service.lastMessage}`, ...own.map(({ line }) => line), ""].join("\n");
}
