import type { CommandResult, Talosctl } from "../../../../provider/ports";
import { inProcessPorts, type InProcess, type InProcessOptions } from "../../../../simulator/in-process";
import { createWorld, type CreateWorldOptions } from "../../../../simulator/cluster/create-cluster";
import type { World } from "../../../../simulator/cluster/types";
import { virtualClock, type VirtualClock, settle } from "../../../../simulator/cluster/clocks";
import { imageOf } from "../cluster/fixtures/small-world";

export interface StartedWorld {
  readonly world: World;
  readonly clock: VirtualClock;
  readonly ports: InProcess;
  readonly settle: <T>(promise: Promise<T>) => Promise<T>;
}

/** A world in virtual time with its ports. */
export function startWorld(
  options: CreateWorldOptions = {},
  more: Partial<InProcessOptions> = {},
): StartedWorld {
  const clock = virtualClock();
  const world = createWorld(options, clock);
  const ports = inProcessPorts(world, { talosctlVersion: "1.13.0", ...more });
  return { world, clock, ports, settle: (promise) => settle(clock, promise) };
}

/** `talosctl upgrade` of the first worker. */
export function upgradeWorker(
  { world, ports, settle }: StartedWorld,
  version = "1.13.9",
  further: Partial<Parameters<Talosctl["upgrade"]>[0]> = {},
): Promise<CommandResult> {
  const image = imageOf(world, version);
  const command = { node: "10.5.0.5", image, legacy: false, endpoints: [], ...further };
  const options = { deadlineMs: 1_800_000 };
  return settle(ports.talosctl.upgrade({ rebootMode: "default", ...command }, options));
}
