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

/** Only the service's last event. @throws ClusterError if the node has no such service. */
export function serviceLogOf({ services }: SimulatedNode, id: string): string {
  const service = [...services.values()].find((each) => each.id === id);
  if (service === undefined) throw new ClusterError("unknown", `log "${id}" was not registered`);
  return `${id}: ${service.lastMessage}\n`;
}
