import type * as backupCommand from "../../../cli/backup/backup";
import type { listingsAsJson } from "../../../cli/backup/list-backups";
import type { verificationAsJson } from "../../../cli/backup/verify-backup";
import type { manifestText } from "../../../provider/backup/manifest";
import type { pathSummaryJson } from "../../../cli/path/path-summary";
import type { viewAsJson } from "../../../cli/plan/view";
import type { ClusterCopy } from "../../../cli/rehearse/copy/schema";
import type * as savedRehearsal from "../../../cli/rehearse/store-rehearsal";
import type { RehearsalAsJson } from "../../../cli/rehearse/rehearsal-json";
import type { statusAsJson } from "../../../cli/status";
import type { surveyAsJson } from "../../../cli/versions/survey-json";
import type { frameAsJson } from "../../../cli/watch-view";
import type { Scenario } from "../../../scripts/demo/scenario";
import type * as durationsFile from "../../../provider/lifecycle/connect/durations-file";
import type * as patchCache from "../../../provider/lifecycle/connect/patch-cache";
import type { StoredBaseline } from "../../../provider/model/fallback";
import type { Hazard } from "../../../provider/model/request";
import type { UpgradeReport } from "../../../provider/model/state";
import type { progressText, withStopRequest } from "../../../provider/lease/lease";
import type * as leaseRecord from "../../../provider/state/run-record";
import type { parseReleaseData } from "../../../provider/releases/schema";
import type * as hooks from "../../../provider/run/notify/webhooks";
import type * as nodeAnnotations from "../../../provider/run/node/fallback";
import type { Check } from "../../../provider/verify/check";
import type { LegacyVerdicts } from "../../../provider/state/recorded-regressions";
import type { RevertedHop } from "../../../provider/state/recorded-hop";

// The compiler API reads these tuples by position. Labels are string literals, so no rename changes them.

/**
 * Public data that no entry point exports. A function or module stands for the values that it passes to
 * `JSON.stringify`; a function without such a call stands for the values that it returns.
 */
export type PublicData = [
  ["json backup", typeof backupCommand],
  ["json list-backups", typeof listingsAsJson],
  ["json path", typeof pathSummaryJson],
  ["json plan", typeof viewAsJson],
  ["json rehearse", RehearsalAsJson],
  ["json report", UpgradeReport],
  ["json status", typeof statusAsJson],
  ["json status --watch", typeof frameAsJson],
  ["json verify-backup", typeof verificationAsJson],
  ["json versions", typeof surveyAsJson],
  ["stored durations", typeof durationsFile],
  ["stored lease-progress", typeof progressText],
  ["stored lease-record", typeof leaseRecord],
  ["stored lease-record", { hop: { nodes: LegacyVerdicts[]; reverts: RevertedHop } }],
  ["stored lease-stop-request", typeof withStopRequest],
  ["stored manifest", typeof manifestText],
  ["stored node-annotations", typeof nodeAnnotations],
  ["stored node-annotations", StoredBaseline],
  ["stored patch-cache", typeof patchCache],
  ["stored patch-cache", patchCache.StoredPatches],
  ["stored rehearsal", typeof savedRehearsal],
  ["stored saved-cluster", ClusterCopy],
  ["stored support-matrix", Exclude<ReturnType<typeof parseReleaseData>, readonly unknown[]>],
  ["hazard", Hazard],
  ["npm run demo --story", Scenario["name"]],
];

/** Where check names, hook variables and the webhook payload come from. */
export type Sources = [Check, hooks.HookFacts, typeof hooks];
