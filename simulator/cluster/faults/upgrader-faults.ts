import type { FaultOf, TalosctlCommand, TalosctlFaultKind } from "../fault";
import type { Random } from "../seeded-random";
import type { SimulatedCluster } from "../types";
import { armedOf, type FaultEntry, countFired, oneOf, plainFault, triggerFault } from "./armed";

const hour = 3_600_000;

/** Faults of the machine that runs the upgrade, and of its talosctl. */
export const upgraderFaults: readonly FaultEntry[] = [
  // An NTP correction, or a machine that was suspended. A process measures time from the wall clock at its start
  // (provider/adapters/system/clock.ts), so this affects only processes that start while the fault is armed.
  {
    kind: "clock-jumps",
    title: "The upgrader's clock is wrong at startup",
    draw: (random) => ({ kind: "clock-jumps", ms: random.integer(4 * hour) - 2 * hour }),
  },
  plainFault("disk-full", "The disk of the upgrader is full"),
  // A signalled `talosctl upgrade` may exit with 0 (v1.9.6 cmd/talosctl/pkg/talos/action/tracker.go, Run).
  {
    kind: "talosctl-exits-without-doing",
    title: "talosctl exits with 0 without doing anything",
    draw: (random) => ({ kind: "talosctl-exits-without-doing", command: drawCommand(random) }),
  },
  // The steps after the node is back, such as the uncordon, can fail (v1.13.9 cmd/talosctl/cmd/talos/upgrade.go).
  {
    kind: "talosctl-fails-after-success",
    title: "talosctl exits with 1 after the operation succeeded",
    draw: (random) => ({ kind: "talosctl-fails-after-success", command: drawCommand(random) }),
  },
  // Its event stream can stay silent indefinitely.
  {
    kind: "talosctl-hangs-after-success",
    title: "talosctl hangs after the operation succeeded",
    draw: (random) => ({ kind: "talosctl-hangs-after-success", command: drawCommand(random) }),
  },
  // The requested operation continues in the cluster.
  {
    kind: "talosctl-killed",
    title: "A signal kills talosctl",
    draw: (random) => ({ kind: "talosctl-killed", ...drawMoment(random) }),
  },
  // The stream ends with Unavailable while the node continues.
  {
    kind: "talosctl-stream-dies",
    title: "talosctl's stream breaks",
    draw: (random) => ({ kind: "talosctl-stream-dies", ...drawMoment(random) }),
  },
  // talosctl does not verify the checksum that etcd appends to a snapshot (v1.9.6 cmd/talosctl/cmd/talos/etcd.go).
  plainFault("talosctl-damages-file", "An etcd snapshot is corrupted while it is written to disk"),
];

/** Favors commands that change the cluster, where a wrong result matters most. */
function drawCommand(random: Random): TalosctlCommand {
  return oneOf(random, ["upgrade", "upgrade", "upgrade-k8s", "image-pull"]) ?? "upgrade";
}

function drawMoment(random: Random): { afterMs: number; command: TalosctlCommand } {
  return { afterMs: 1_000 * (1 + random.integer(120)), command: drawCommand(random) };
}

/** How far the upgrader's clock is ahead of the cluster's, in milliseconds. */
export function clockOffset(sim: SimulatedCluster): number {
  let offset = 0;
  for (const fault of armedOf(sim, "clock-jumps")) {
    countFired(sim, fault);
    offset += fault.ms;
  }
  return offset;
}

/** Whether a write fails now. */
export function isDiskFull(sim: SimulatedCluster, { isRestore = false } = {}): boolean {
  const fault = triggerFault(sim, "disk-full");
  return fault !== undefined && (isRestore || fault.isForRestore !== true);
}

/** The armed fault of a kind that affects a command. */
export function talosctlFault<Kind extends TalosctlFaultKind>(
  sim: SimulatedCluster,
  kind: Kind,
  command: TalosctlCommand,
): FaultOf<Kind> | undefined {
  for (const fault of armedOf(sim, kind))
    // Every TalosctlFaultKind has this field, but TypeScript cannot narrow a type parameter.
    if ((fault as { readonly command: TalosctlCommand }).command === command) return fault;
  return undefined;
}
