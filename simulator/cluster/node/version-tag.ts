import type { SimulatedNode } from "../types";

/** The version as the node reports it, such as `v1.13.0` or `v1.13.0-1-g0123abcde-dirty`. */
export function versionTagOf({ running }: Pick<SimulatedNode, "running">): string {
  return `v${running.talosVersion}${running.versionSuffix ?? ""}`;
}
