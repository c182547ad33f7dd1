import type { CommandResult, Talosctl } from "../../../../provider/ports";
import {
  inProcessPorts,
  type InProcess,
  type InProcessOptions,
} from "../../../../simulator/in-process";
import {
  createCluster,
  type CreateClusterOptions,
} from "../../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { virtualClock, type VirtualClock, settle } from "../../../../simulator/cluster/clocks";
import { imageOf } from "../cluster/fixtures/small-cluster";

export interface StartedCluster {
  readonly sim: SimulatedCluster;
  readonly clock: VirtualClock;
  readonly ports: InProcess;
  readonly settle: <T>(promise: Promise<T>) => Promise<T>;
}

/** A cluster on a virtual clock, with its ports. */
export function startCluster(
  options: CreateClusterOptions = {},
  more: Partial<InProcessOptions> = {},
): StartedCluster {
  const clock = virtualClock();
  const sim = createCluster(options, clock);
  const ports = inProcessPorts(sim, { talosctlVersion: "1.13.0", ...more });
  return { sim, clock, ports, settle: (promise) => settle(clock, promise) };
}

/** `talosctl upgrade` of the first worker. */
export function upgradeWorker(
  { sim, ports, settle }: StartedCluster,
  version = "1.13.9",
  further: Partial<Parameters<Talosctl["upgrade"]>[0]> = {},
): Promise<CommandResult> {
  const image = imageOf(sim, version);
  const command = { node: "10.5.0.5", image, legacy: false, endpoints: [], ...further };
  const options = { deadlineMs: 1_800_000 };
  return settle(ports.talosctl.upgrade({ rebootMode: "default", ...command }, options));
}
