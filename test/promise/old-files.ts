import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { UpgradeReport } from "../../provider/model/state";
import { projectRoot } from "../../tools/project-root";

/**
 * A file that the released 0.2.0 wrote into its backup directory while it rehearsed and upgraded a simulated cluster as
 * stack `prod`. The first run was interrupted. Only the user, host, directory and indentation were changed.
 */
export function oldFile(
  name: "durations" | "manifest" | "rehearsal" | "report-resumed" | "report-stopped",
): string {
  return readFileSync(join(projectRoot(), "test/promise/version-0.2.0", `${name}.json`), "utf8");
}

export const oldReportName = "upgrade-20261226T101455Z.json";

export const oldClusterUid = (JSON.parse(oldFile("report-stopped")) as UpgradeReport).clusterUid;
