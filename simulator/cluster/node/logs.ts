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

/** Only the first line of a boot, the trace of the boot menu and installations, in the format of v1.13.0 v1alpha1_server.go, Dmesg. */
export function kernelLogOf(node: SimulatedNode): string {
  const first = `kern:  notice: [2026-01-01T00:00:00Z]: Linux version for Talos ${node.running.talosVersion}\n`;
  const lines = [
    ...(hasCommittedOtherEntry(node) ? ["[talos] removing fallback entry"] : []),
    // Only Go's standard logger writes to the kernel log.
    ...installerLines(node).filter((line) => line.startsWith("[talos]")),
  ];
  return first + lines.map((line) => `user: warning: [2026-01-01T00:01:00Z]: ${line}\n`).join("");
}

function installerLines({ bootId, installerLog = [] }: SimulatedNode): readonly string[] {
  return installerLog.filter((each) => each.bootId === bootId).map(({ line }) => line);
}

type InstallationEvent = { readonly image: string } | { readonly exitCode: number };

const fields = '"component": "machined", "service": "lifecycle"';

/**
 * Logs the start or the end of a LifecycleService upgrade. Talos 1.13 uses Go's standard logger for them, and 1.14 zap
 * (v1.13.9 and v1.14.0-rc.1 internal/app/lifecycle/lifecycle.go).
 */
export function logInstallation(node: SimulatedNode, event: InstallationEvent): void {
  const isStructured = !node.running.talosVersion.startsWith("1.13.");
  appendLine(node, isStructured ? structuredLine(event) : plainLine(event));
}

/** Logs a line of the installer's output, which only machined's log gets. */
export function logInstallerOutput(node: SimulatedNode, text: string): void {
  appendLine(node, `INFO upgrade progress {${fields}, "message": ${JSON.stringify(text)}}`);
}

function appendLine(node: SimulatedNode, line: string): void {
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
  if ("image" in event)
    return `INFO starting upgrade {${fields}, "installer_image": "${event.image}", "disk": "/dev/sda"}`;
  const result = event.exitCode === 0 ? "INFO upgrade completed" : "WARN upgrade failed";
  return `${result} {${fields}, "exit_code": ${event.exitCode}}`;
}

/**
 * Only the service's last event, and for machined the installations of this boot.
 * @throws ClusterError if the node has no such service.
 */
export function serviceLogOf(node: SimulatedNode, id: string): string {
  const service = [...node.services.values()].find((each) => each.id === id);
  if (service === undefined) throw new ClusterError("unknown", `log "${id}" was not registered`);
  const own = id === "machined" && node.hasWrappedLog !== true ? installerLines(node) : [];
  return [`${id}: ${service.lastMessage}`, ...own, ""].join("\n");
}
