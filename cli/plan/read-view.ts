import { checkJobBackup } from "../../provider/backup/directory/persistent-directory";
import type { Dependencies } from "../../provider/lifecycle/connect/dependencies";
import {
  type Preview,
  previewUpgrade,
  scopedRequest,
} from "../../provider/lifecycle/engine/preview";
import { configurationFindings } from "../../provider/lifecycle/engine/configuration-findings";
import { backupFindings } from "../../provider/lifecycle/engine/precautions";
import { gateError } from "../../provider/lifecycle/engine/read-gate";
import { gateClosed, type VersionHistory } from "../../provider/model/gate";
import type { Finding } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import { findFailedVersions } from "../../provider/state/failed-versions";
import { type PlanView, viewOf } from "./view";
import { allowFindings } from "../../provider/plan/unused-allow";
import { refuseOtherCluster } from "./stored-cluster";
import {
  failedVersionFindings,
  withoutFailedRecommendations,
} from "../../provider/plan/failed-versions";

interface StackFacts {
  readonly checksBackup: boolean;
  readonly storedUid?: string | undefined;
  /** That of the cluster with `storedUid`. */
  readonly history?: VersionHistory | undefined;
}

/**
 * A preview in which everything that is certain to fail `pulumi up` is a blocker. `pulumi preview` only warns of some
 * of these, because it must still show the plan. Throws UpgradeError.
 */
export async function readView(
  request: Request,
  { checksBackup, storedUid, history }: StackFacts,
  dependencies: Dependencies,
): Promise<{ readonly preview: Preview; readonly view: PlanView }> {
  const preview = await previewUpgrade(request, dependencies);
  const backup = checksBackup
    ? await checkJobBackup(request, preview.planned.plan, dependencies)
    : [];
  const liveUid = preview.snapshot.clusterUid;
  const scoped = scopedRequest(request, preview);
  const planned = refuseOtherCluster(preview.planned, { storedUid, liveUid, request: scoped });
  const unused = allowFindings({ ...preview, planned, request: scoped, storedUid });
  const ownHistory = storedUid === liveUid ? history : undefined;
  const failed = failedVersionFindings(planned, preview.state.unresolved, ownHistory);
  const ofPreview = withoutFailedRecommendations(
    withGateBlocker(preview, request),
    findFailedVersions({ ...preview, history: ownHistory }),
  );
  const precautions = [
    ...configurationFindings(planned),
    ...(checksBackup ? await backupFindings(request, planned, dependencies) : []),
  ];
  const findings = [...backup, ...ofPreview, ...failed, ...unused, ...precautions];
  return { preview, view: viewOf({ ...preview, planned, findings }, request) };
}

function withGateBlocker(preview: Preview, request: Request): readonly Finding[] {
  const { gate, snapshot, planned, findings } = preview;
  const { unresolved } = preview.state;
  if (gate === undefined) return findings;
  if (gateError(gate, { request, snapshot, plan: planned.plan, unresolved }) === undefined)
    return findings;
  return findings.map((each) =>
    each.code === gateClosed ? { ...each, severity: "blocker" } : each,
  );
}
