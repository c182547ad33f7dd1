import type { WorldNode } from "../types";

/** The version as the node reports it, such as `v1.13.0` or `v1.13.0-1-g0123abcde-dirty`. */
export function versionTagOf({ running }: Pick<WorldNode, "running">): string {
  return `v${running.talosVersion}${running.versionSuffix ?? ""}`;
}
