import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { SimulatedClock } from "../cluster/clocks";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { type EtcdGateway, etcdGateway } from "./etcd-gateway";
import { freePorts, type RealProcess, realProcess } from "./real-process";

export const electionMs = 1_000;

/** One real member, on loopback. */
export interface RealMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly process: RealProcess;
  readonly gateway: EtcdGateway;
}

export interface RealEtcd {
  readonly members: ReadonlyMap<string, RealMember>;
  /** Creates a member to replace a removed one of the same name. The caller must add its peer URL to the cluster. */
  join(name: string): Promise<RealMember>;
  /** Kills every member. */
  stop(): Promise<void>;
}

interface RealEtcdOptions {
  /** Path of the etcd binary. */
  readonly program: string;
  /** An empty directory for data and logs, which the caller removes. */
  readonly directory: string;
  /** Names of the members. */
  readonly names: readonly string[];
  /** Further flags for every member. */
  readonly flags?: readonly string[];
  /** Real time. */
  readonly clock: SimulatedClock;
}

/** Starts a cluster of real etcd servers and waits until each has a leader. */
export async function startRealEtcd(options: RealEtcdOptions): Promise<RealEtcd> {
  const ports = await freePorts(2 * options.names.length);
  const configs = options.names.map((name, index) => ({
    name,
    dataDirectory: name,
    clientUrl: `http://127.0.0.1:${String(ports[2 * index])}`,
    peerUrl: `http://127.0.0.1:${String(ports[2 * index + 1])}`,
  }));
  const members = new Map<string, RealMember>();
  for (const config of configs)
    members.set(config.name, await createMember(options, config, configs));
  for (const { process } of members.values()) process.start();
  for (const { gateway } of members.values()) await waitForLeader(options.clock, gateway);
  return {
    members,
    join: async (name) => {
      const [client = 0, peer = 0] = await freePorts(2);
      const config = {
        name,
        dataDirectory: `${name}-${String(peer)}`,
        clientUrl: `http://127.0.0.1:${String(client)}`,
        peerUrl: `http://127.0.0.1:${String(peer)}`,
      };
      const known = [...members.values()].filter((member) => member.name !== name);
      const member = await createMember(options, config, [...known, config], "existing");
      members.set(name, member);
      return member;
    },
    stop: async () => {
      await Promise.all([...members.values()].map(({ process }) => process.kill()));
    },
  };
}

interface MemberConfig {
  readonly name: string;
  /** Relative to the directory of the cluster. */
  readonly dataDirectory: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

/** etcd's default heartbeat interval, which Talos does not change, in milliseconds. */
const heartbeatMs = 100;

async function createMember(
  { program, directory, flags = [] }: RealEtcdOptions,
  config: MemberConfig,
  all: readonly Pick<MemberConfig, "name" | "peerUrl">[],
  state: "new" | "existing" = "new",
): Promise<RealMember> {
  const dataDirectory = join(directory, config.dataDirectory);
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 });
  const process = realProcess({
    program,
    arguments: [
      ...["--name", config.name, "--data-dir", join(dataDirectory, "data")],
      ...["--listen-client-urls", config.clientUrl, "--advertise-client-urls", config.clientUrl],
      ...["--listen-peer-urls", config.peerUrl, "--initial-advertise-peer-urls", config.peerUrl],
      "--initial-cluster",
      all.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
      ...["--initial-cluster-state", state],
      ...["--heartbeat-interval", String(heartbeatMs), "--election-timeout", String(electionMs)],
      // Written data survives a killed process without fsync, and a slow disk then cannot affect the timing.
      "--unsafe-no-fsync",
      ...["--log-level", "warn"],
      ...flags,
    ],
    logPath: join(dataDirectory, "log"),
  });
  const { name, clientUrl, peerUrl } = config;
  return { name, clientUrl, peerUrl, process, gateway: etcdGateway(clientUrl) };
}

const startupTimeoutMs = 120_000;

/** Resolves when the member responds and has a leader. */
export async function waitForLeader(clock: SimulatedClock, gateway: EtcdGateway): Promise<void> {
  const latest = clock.now() + startupTimeoutMs;
  let last: unknown;
  while (clock.now() < latest) {
    try {
      if ((await gateway.status()).leaderId !== 0n) return;
    } catch (error) {
      last = error;
    }
    await new Promise<void>((resolve) => clock.after(50, resolve));
  }
  throw new Error("The etcd member did not become ready.", { cause: last });
}

/**
 * Runs each member's process while the etcd service runs on its node. When the service stops, the process is killed
 * and keeps its data. Returns a stop function.
 */
export function etcdAsService(sim: SimulatedCluster, real: RealEtcd): () => void {
  const follow = (): void => {
    for (const node of sim.nodes.values()) {
      const process = real.members.get(node.name)?.process;
      if (process === undefined || process.isRunning() === isWanted(node)) continue;
      if (isWanted(node)) process.start();
      else void process.kill().then(follow);
    }
  };
  sim.listeners.add(follow);
  return () => {
    sim.listeners.delete(follow);
  };
}

function isWanted(node: SimulatedNode): boolean {
  const state = node.services.get("etcd")?.state;
  return node.isUp && (state === "Preparing" || state === "Running");
}
