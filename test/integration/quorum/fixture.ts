import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Request } from "../../../provider/model/request";
import { runUpgrade } from "../../../provider/run/run";
import type { RunResult } from "../../../provider/run/job/run-result";
import { type InvariantChecker, watchInvariants } from "../../../simulator/invariants";
import { type InProcess, inProcessPorts } from "../../../simulator/in-process";
import {
  etcdAsService,
  type RealEtcd,
  type RealMember,
  startRealEtcd,
} from "../../../simulator/processes/real-etcd";
import { followMembers } from "../../../simulator/processes/follow-members";
import {
  createCluster,
  type CreateClusterOptions,
} from "../../../simulator/cluster/create-cluster";
import { scaledClock, type SimulatedClock } from "../../../simulator/cluster/clocks";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { findEtcd } from "../../../scripts/find-tools";
import type { EtcdStatus } from "../../../simulator/processes/etcd-gateway";
import { buildRequest } from "../../support/request-builder";
import { type Load, startLoad } from "./load";
import { queryMember, withRealEtcd } from "./real-etcd-ports";
import { inMemoryRun } from "../../../cli/rehearse/in-memory-run";

/** A simulated minute takes three seconds. */
const factor = 0.05;

/** Short, except for the reboot: a node is down for a minute, or 3 s of real time, long enough for two elections. */
const durations = {
  pullImage: 1_000,
  install: 2_000,
  stopServices: 1_500,
  boot: 60_000,
  etcdRejoin: 4_000,
  kubeletReady: 6_000,
  kubeletRestart: 2_000,
  staticPodRestart: 2_000,
};

export interface FixtureOptions {
  readonly sim?: CreateClusterOptions;
  readonly request?: Partial<Request>;
  /** Wraps the engine's ports. */
  readonly ports?: (ports: InProcess, fixture: Omit<Fixture, "run" | "close">) => InProcess;
}

/** A simulated cluster with real etcd processes under load. */
export interface Fixture {
  readonly sim: SimulatedCluster;
  readonly etcd: RealEtcd;
  readonly leaders: FollowedLeaders;
  readonly load: Load;
  readonly checker: InvariantChecker;
  readonly urls: () => readonly string[];
  /** Runs the real engine from the first step to the last. */
  run(): Promise<RunResult>;
  /** Ends all processes and deletes all files. */
  close(): Promise<void>;
}

export async function openFixture(options: FixtureOptions): Promise<Fixture> {
  const directory = await mkdtemp(join(tmpdir(), "quorum-"));
  const realTime = scaledClock(1);
  const simulatedTime = scaledClock(factor);
  const ending: (() => Promise<void> | void)[] = [
    () => rm(directory, { recursive: true, force: true, maxRetries: 5 }),
    () => {
      realTime.close();
      simulatedTime.close();
    },
  ];
  const close = async (): Promise<void> => {
    for (let end = ending.pop(); end !== undefined; end = ending.pop()) await end();
  };
  try {
    const sim = createCluster({ ...options.sim, durations }, simulatedTime);
    const etcd = await startRealEtcd({
      program: await findEtcd(),
      directory: join(directory, "etcd"),
      names: controlPlanesOf(sim),
      clock: realTime,
    });
    ending.push(() => etcd.stop());
    await lead(etcd, controlPlanesOf(sim)[0] ?? "");
    const members = await followMembers(sim, etcd, realTime);
    ending.push(
      () => {
        members.stop();
      },
      etcdAsService(sim, etcd),
    );
    const leaders = followLeaders(etcd, realTime);
    const urls = (): readonly string[] =>
      [...etcd.members.values()].map(({ clientUrl }) => clientUrl);
    const load = startLoad(urls, 1);
    ending.push(
      () => {
        leaders.stop();
      },
      () => load.stop(),
    );
    const checker = watchInvariants(sim);
    const fixture = { sim, etcd, leaders, load, checker, urls };
    return { ...fixture, run: () => run(fixture, options), close };
  } catch (error) {
    await close();
    throw error;
  }
}

function run(fixture: Omit<Fixture, "run" | "close">, options: FixtureOptions): Promise<RunResult> {
  const { sim, etcd } = fixture;
  const simulated = inProcessPorts(sim, { talosctlVersion: "1.13.0" });
  const real = withRealEtcd(simulated, sim, etcd);
  const ports = options.ports?.(real, fixture) ?? real;
  const request = buildRequest(options.request);
  return runUpgrade({ ...inMemoryRun(ports, request), clusterName: sim.options.clusterName });
}

/** Names in the order of the upgrade. */
function controlPlanesOf({ nodes }: SimulatedCluster): readonly string[] {
  return [...nodes.values()].filter(({ role }) => role === "controlplane").map(({ name }) => name);
}

/** Makes this member the leader. */
export async function lead(etcd: RealEtcd, name: string): Promise<void> {
  const target = (await requireMember(etcd, name).gateway.status()).memberId;
  for (const { gateway } of etcd.members.values()) {
    const { memberId, leaderId } = await gateway.status();
    if (memberId === leaderId && memberId !== target) await gateway.moveLeader(target);
  }
}

export function requireMember(etcd: RealEtcd, name: string): RealMember {
  const member = etcd.members.get(name);
  if (member === undefined) throw new Error(`There is no member on ${name}.`);
  return member;
}

const intervalMs = 40;
const silenceMs = 300;

/** Continuously updated status of the members. */
export interface FollowedLeaders {
  /** The last status of each member, by name. Members that do not respond are missing. */
  readonly statuses: ReadonlyMap<string, EtcdStatus>;
  /** How often the leader changed, with or without a hand-off. */
  readonly changes: () => number;
  stop(): void;
}

/** Polls the status of every process. `clock` is real time. */
function followLeaders(etcd: RealEtcd, clock: SimulatedClock): FollowedLeaders {
  const statuses = new Map<string, EtcdStatus>();
  const terms = new Set<number>();
  const inFlight = new Set<string>();
  let isOver = false;
  const query = async (member: RealMember): Promise<void> => {
    const { name } = member;
    inFlight.add(name);
    try {
      const status = await queryMember(member, silenceMs, (gateway) => gateway.status());
      statuses.set(name, status);
      if (status.leaderId !== 0n) terms.add(status.raftTerm);
    } catch {
      statuses.delete(name);
    }
    inFlight.delete(name);
  };
  const poll = (): void => {
    if (isOver) return;
    for (const member of etcd.members.values()) {
      if (!inFlight.has(member.name)) void query(member);
    }
    clock.after(intervalMs, poll);
  };
  poll();
  return {
    statuses,
    changes: () => Math.max(0, terms.size - 1),
    stop: () => {
      isOver = true;
    },
  };
}
