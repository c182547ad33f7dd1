import { observe } from "../../../../provider/observe/observe";
import { PortError } from "../../../../provider/ports";
import type { LeaseFacts, Leases } from "../../../../provider/ports/leases";
import type { LeasePorts } from "../../../../provider/lease/await-turn";
import { type Claim, claimLease } from "../../../../provider/lease/claim-lease";
import { type Holding, holdLease } from "../../../../provider/lease/hold-lease";
import type { Holder, StopRequest } from "../../../../provider/lease/lease";
import { type InProcess, inProcessPorts } from "../../../../simulator/in-process";
import { buildRequest } from "../../../support/request-builder";
import { type StartedSimulated, startCluster } from "../../simulator/in-process/start-world";

export const request = buildRequest();
export const key = { namespace: "kube-system", name: "pulumi-talos-upgrade" };

/** One who wants the lease of a world, in a process of its own. */
export interface Upgrader {
  readonly holder: Holder;
  readonly ports: InProcess;
  claim(
    change?: Partial<Claim["request"]>,
    interruption?: Claim["interruption"],
  ): Promise<LeaseFacts>;
  hold(claimed: LeaseFacts): Holding;
  /** What it was told of its lease. */
  readonly heard: (string | StopRequest)[];
}

export interface UpgraderOptions {
  /** Far from the world's time as this machine's clock is, in milliseconds. */
  readonly skewMs?: number;
  readonly leases?: Leases;
  /** Filled with each pause that it makes, in milliseconds. */
  readonly pauses?: number[];
}

/** An upgrader that has the lease. */
export interface HoldingUpgrader extends Upgrader {
  readonly claimed: LeaseFacts;
  readonly holding: Holding;
}

export interface LeaseStage extends StartedSimulated {
  upgrader(runId: string, how?: UpgraderOptions): Upgrader;
  /** One that has claimed the lease and holds it. */
  holder(runId: string, how?: UpgraderOptions): Promise<HoldingUpgrader>;
  pass(ms: number): Promise<void>;
  read(): Promise<LeaseFacts | undefined>;
  /** Changes the lease as others do. */
  write(facts: Partial<LeaseFacts>): Promise<LeaseFacts>;
  /** As it is done by hand. */
  remove(): void;
}

/** A small world, and those who upgrade it. */
export function leaseStage(): LeaseStage {
  const started = startCluster({ controlPlanes: 1, workers: 1, workloads: [] });
  const { sim, ports, settle } = started;
  const stage: LeaseStage = {
    ...started,
    pass: (ms) => settle(ports.clock.sleep(ms)),
    read: () => settle(ports.leases.read(key)),
    write: async (facts) => {
      const found = await stage.read();
      if (found === undefined) throw new Error("There is no lease.");
      return settle(ports.leases.replace({ ...found, ...facts }));
    },
    holder: async (runId, how) => {
      const upgrader = stage.upgrader(runId, how);
      const claimed = await settle(upgrader.claim());
      return { ...upgrader, claimed, holding: upgrader.hold(claimed) };
    },
    remove: () => {
      sim.kubernetes.delete("Lease", key.namespace, key.name);
    },
    upgrader: (runId, { skewMs = 0, leases, pauses = [] } = {}) => {
      const own = inProcessPorts(sim, { talosctlVersion: "1.13.0" });
      const { clock } = own;
      const sleep = (ms: number): Promise<void> => {
        pauses.push(ms);
        return clock.sleep(ms);
      };
      const skewed = { now: () => clock.now() + skewMs, sleep };
      const leasePorts: LeasePorts = {
        leases: leases ?? own.leases,
        clock: skewed,
        reporter: own.reporter,
      };
      const holder = { who: "alice", host: "laptop", stack: "dev", processId: 1, runId };
      const heard: (string | StopRequest)[] = [];
      return {
        holder,
        ports: own,
        heard,
        claim: (change = {}, interruption = () => undefined) =>
          claimLease(leasePorts, {
            holder,
            request: { ...request.lease, ...change },
            observe: () => observe(own, request),
            restMs: 600_000,
            interruption,
          }),
        hold: (claimed) =>
          holdLease(leasePorts, claimed, {
            onLost: (reason) => void heard.push(reason),
            onStopRequested: (request) => void heard.push(request),
          }),
      };
    },
  };
  return stage;
}

export interface CutLeases extends Leases {
  isCut: boolean;
  /** What every attempt to change the lease meets. */
  refusal: Error | undefined;
  /** How often it was written or read. */
  calls: number;
}

/** Leases whose API server can be away. */
export function cutLeases(leases: Leases): CutLeases {
  const away = (): never => {
    throw new PortError({ kind: "unreachable", message: "the API server is away" });
  };
  const cut: CutLeases = {
    isCut: false,
    refusal: undefined,
    calls: 0,
    read: async (lease) => (ask(), leases.read(lease)),
    create: async (lease) => (ask(), leases.create(lease)),
    replace: async (lease) => {
      ask();
      if (cut.refusal !== undefined) throw cut.refusal;
      return leases.replace(lease);
    },
  };
  const ask = (): void => {
    cut.calls += 1;
    if (cut.isCut) away();
  };
  return cut;
}
