import { hasClusterChanges } from "../../../model/plan";
import {
  requireBackup,
  requireReadableCluster,
  type RunState,
  type Step,
} from "../../job/run-state";
import { backUpUnlessRetry } from "../../cluster/etcd/backup";

/** Required before the first change: an etcd snapshot, read back and verified by `ensureBackup`. */
export const backUpEtcd: Step = {
  name: "back-up-etcd",
  title: "Back up etcd",
  repeats: "once",
  changesCluster: false,
  // The changed nodes of an unfinished hop are observed again, which may evict a pod or roll a node back.
  isDue: ({ planned, changes }) => hasClusterChanges(planned.plan) || changes.own.length > 0,
  precondition: requireReadableCluster,
  deadlineMs: ({ timeouts }) => timeouts.backupMs,
  action: backUpUnlessRetry,
  verify: requireTaken,
};

function requireTaken(run: RunState): Promise<void> {
  requireBackup(run);
  return Promise.resolve();
}
