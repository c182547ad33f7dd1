import { takingNoBackup } from "../../inputs/backup-directory";
import { parseRequest } from "../../inputs/parse-request";
import { textIn } from "../../model/fields";
import type { Finding } from "../../model/plan";
import { readLeftovers } from "../../run/recovery/advice/leftovers";
import type { Dependencies } from "../connect/dependencies";
import { requireRequest } from "./failures";
import { logFindings } from "./log-findings";
import { type Properties, inputsOf } from "./properties";
import { readStoredState } from "./stored-state";

/** Says what stays in the cluster. Changes nothing, and also works without a cluster. */
export async function logDeletion(outputs: Properties, dependencies: Dependencies): Promise<void> {
  const progress = dependencies.openProgress(textIn(outputs["__urn"]));
  progress.info(
    "Pulumi removes this resource from its state. The cluster is not changed, and its nodes keep running.",
  );
  try {
    logFindings(progress, await readStackLeftovers(outputs, dependencies));
  } catch {
    // The cluster or its credentials may be gone, which must not fail a destroy.
    progress.info(
      'Cannot check whether runs have left anything in the cluster. If it still exists, the command "status" lists that.',
    );
  }
  await progress.end();
}

async function readStackLeftovers(
  outputs: Properties,
  dependencies: Dependencies,
): Promise<readonly Finding[]> {
  const context = takingNoBackup(dependencies.inputContext());
  const cluster = await dependencies.openCluster(
    requireRequest(parseRequest(inputsOf(outputs), context)),
  );
  try {
    const isSameCluster =
      (await cluster.kubernetes.clusterUid()) === readStoredState(outputs).clusterUid;
    return isSameCluster ? await readLeftovers(cluster.kubernetes) : [];
  } finally {
    cluster.close();
  }
}
