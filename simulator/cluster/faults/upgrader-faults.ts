import type { FaultOf, TalosctlCommand, TalosctlFaultKind } from "../fault";
import type { Random } from "../seeded-random";
import type { SimulatedCluster } from "../types";
import { armedOf, type FaultEntry, noteFired, oneOf, plainFault, strikesAnywhere } from "./armed";

const hour = 3_600_000;

/** What goes wrong where the upgrader runs, and what its talosctl says wrongly. */
export const upgraderFaults: readonly FaultEntry[] = [
  // NTP that sets a clock right, or a machine that slept. A process counts on from what its clock said when it began
  // (provider/adapters/system/clock.ts), so only those are wrong that begin meanwhile.
  {
    kind: "clock-jumps",
    title: "Our clock is wrong when we begin",
    draw: (random) => ({ kind: "clock-jumps", ms: random.integer(4 * hour) - 2 * hour }),
  },
  plainFault("disk-full", "The disk of the upgrader is full"),
  // talos.md §0.5: a signalled `talosctl upgrade` may exit with 0.
  {
    kind: "talosctl-exits-without-doing",
    title: "talosctl exits with 0 and has done nothing",
    draw: (random) => ({ kind: "talosctl-exits-without-doing", command: drawCommand(random) }),
  },
  // talos.md §2.2: what follows after the node is back may fail for itself.
  {
    kind: "talosctl-fails-after-success",
    title: "talosctl exits with 1 after a good end",
    draw: (random) => ({ kind: "talosctl-fails-after-success", command: drawCommand(random) }),
  },
  // talos.md §2.3: its stream of events may stay silent for ever.
  {
    kind: "talosctl-hangs-after-success",
    title: "talosctl hangs although all is done",
    draw: (random) => ({ kind: "talosctl-hangs-after-success", command: drawCommand(random) }),
  },
  // talos.md §0.5: what it has asked for goes on in the cluster.
  {
    kind: "talosctl-killed",
    title: "A signal kills talosctl",
    draw: (random) => ({ kind: "talosctl-killed", ...drawMoment(random) }),
  },
  // talos.md §1.6: Unavailable while the node works on.
  {
    kind: "talosctl-stream-dies",
    title: "The stream of talosctl dies",
    draw: (random) => ({ kind: "talosctl-stream-dies", ...drawMoment(random) }),
  },
  // talosctl does not compare the sum that etcd sends with a snapshot (talos.md §0.10).
  plainFault("talosctl-damages-file", "An etcd snapshot is damaged on its way to the disk"),
];

/** Mostly one that changes the cluster: its word counts most. */
function drawCommand(random: Random): TalosctlCommand {
  return oneOf(random, ["upgrade", "upgrade", "upgrade-k8s", "image-pull"]) ?? "upgrade";
}

function drawMoment(random: Random): { afterMs: number; command: TalosctlCommand } {
  return { afterMs: 1_000 * (1 + random.integer(120)), command: drawCommand(random) };
}

/** How far our clock is ahead of the world's, in milliseconds. */
export function clockOffset(sim: SimulatedCluster): number {
  let offset = 0;
  for (const fault of armedOf(sim, "clock-jumps")) {
    noteFired(sim, fault);
    offset += fault.ms;
  }
  return offset;
}

/** True when what is written now fails. */
export function isDiskFull(sim: SimulatedCluster): boolean {
  return strikesAnywhere(sim, "disk-full") !== undefined;
}

/** The armed fault of a kind that strikes a command. */
export function talosctlFault<Kind extends TalosctlFaultKind>(
  sim: SimulatedCluster,
  kind: Kind,
  command: TalosctlCommand,
): FaultOf<Kind> | undefined {
  for (const fault of armedOf(sim, kind))
    // Every kind of TalosctlFaultKind has this field, which TypeScript cannot see of a type parameter.
    if ((fault as { readonly command: TalosctlCommand }).command === command) return fault;
  return undefined;
}
