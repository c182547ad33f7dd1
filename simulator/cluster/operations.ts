import { evictPod } from "./kubernetes/pdbs";
import { pullImage } from "./node/install";
import { applyConfiguration, changeService } from "./operations/apply-configuration";
import { bootstrapEtcd, forfeitLeadership, snapshotEtcd, uploadSnapshot } from "./operations/etcd";
import { reboot, resetNode, rollback } from "./operations/power";
import { upgradeLegacy, upgradeLifecycle } from "./operations/upgrade";

/** The operations that clients can request. On a node that is down, they fail with ClusterError `unavailable`. */
export const operations = {
  applyConfiguration,
  bootstrapEtcd,
  changeService,
  evictPod,
  forfeitLeadership,
  pullImage,
  reboot,
  resetNode,
  rollback,
  snapshotEtcd,
  uploadSnapshot,
  upgradeLegacy,
  upgradeLifecycle,
};

type SimulatedOperations = typeof operations;

type EtcdOperation = "snapshotEtcd" | "forfeitLeadership";

/** The etcd operations may be asynchronous, because a real etcd can serve them. */
export type Operations = Omit<SimulatedOperations, EtcdOperation> & {
  readonly [Name in EtcdOperation]: (
    ...given: Parameters<SimulatedOperations[Name]>
  ) => ReturnType<SimulatedOperations[Name]> | Promise<ReturnType<SimulatedOperations[Name]>>;
};

/** An incoming request to one of the simulated APIs. */
export interface IncomingCall {
  /** Such as `/machine.MachineService/Version` or `GET /api/v1/nodes`. */
  readonly method: string;
  /** The target Talos node as the client names it. Empty for the endpoint itself and for Kubernetes. */
  readonly node: string;
}

/** Called before every request is handled. If it returns a promise, the request waits for it. */
export type Admit = (call: IncomingCall) => Promise<void> | undefined;
