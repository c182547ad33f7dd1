import { hasClusterChanges } from "../../../model/plan";
import { requireReadableCluster, type Step } from "../../job/run-state";
import { backUpUnlessRetry } from "../../cluster/etcd/backup";

/** Required before the first change: an etcd snapshot, read back and verified by `ensureBackup`. */
export const backUpEtcd: Step = {
  name: "back-up-etcd",
  title: "Back up etcd",
  // The changed nodes of an unfinished hop are observed again, which may evict a pod or roll a node back.
  isDue: ({ planned, changes }) => hasClusterChanges(planned.plan) || changes.own.length > 0,
  precondition: requireReadableCluster,
  action: backUpUnlessRetry,
};
