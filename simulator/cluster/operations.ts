import { evictPod } from "./kubernetes/budgets";
import { pullImage } from "./node/install";
import { applyConfiguration, changeService } from "./operations/apply-configuration";
import { bootstrapEtcd, forfeitLeadership, snapshotEtcd, uploadSnapshot } from "./operations/etcd";
import { reboot, resetNode, rollback } from "./operations/power";
import { upgradeLegacy, upgradeLifecycle } from "./operations/upgrade";

/** Everything that callers can ask of the world. A node that is down rejects with WorldError `unavailable`. */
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

type OfEtcd = "snapshotEtcd" | "forfeitLeadership";

/** A real etcd, which may answer in place of the world's, takes its time. */
export type Operations = Omit<SimulatedOperations, OfEtcd> & {
  readonly [Name in OfEtcd]: (
    ...given: Parameters<SimulatedOperations[Name]>
  ) => ReturnType<SimulatedOperations[Name]> | Promise<ReturnType<SimulatedOperations[Name]>>;
};

/** A call to one of the world's APIs, as it arrives. */
export interface IncomingCall {
  /** Such as `/machine.MachineService/Version` or `GET /api/v1/nodes`. */
  readonly method: string;
  /** The Talos node that is asked, as the caller names it; empty for the endpoint itself and for Kubernetes. */
  readonly node: string;
}

/** Is told of every call before its answer begins; the answer waits for the promise where there is one. */
export type Admit = (call: IncomingCall) => Promise<void> | undefined;
