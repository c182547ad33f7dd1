import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { UpgradeReport } from "../../../provider/model/state";
import { projectRoot } from "../../../scripts/project-root";

/**
 * A file that the released 0.2.0 wrote into its backup directory while it rehearsed and upgraded a simulated cluster as
 * stack `prod`. The first run was interrupted. Only the user, host, directory and indentation were changed.
 * `lease` and `state` come from another upgrade by that release, in memory: the Lease while a worker reboots, and the
 * outputs at the end.
 */
export function oldFile(
  name:
    | "durations"
    | "lease"
    | "manifest"
    | "rehearsal"
    | "report-resumed"
    | "report-stopped"
    | "state",
): string {
  return readFileSync(
    join(projectRoot(), "test/integration/compatibility/version-0.2.0", `${name}.json`),
    "utf8",
  );
}

export const oldReportName = "upgrade-20261226T101455Z.json";

export const oldClusterUid = (JSON.parse(oldFile("report-stopped")) as UpgradeReport).clusterUid;
