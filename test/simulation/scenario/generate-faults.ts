import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import type { Fault } from "../../../simulator/cluster/fault";
import { faultCatalogue } from "../../../simulator/cluster/faults";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { choose, happens, logarithmic, oneOf } from "./choose";
import type { ExternalAction, PlannedAction, PlannedFault, Scenario, Trigger } from "./scenario";
import { etcdImage } from "../../../simulator/cluster/compatibility";

/** Enough faults for two or three to fire: each waits for its trigger and for its node. */
export function drawFaults(
  random: Random,
  sim: SimulatedCluster,
  requested: string,
): readonly PlannedFault[] {
  const count = choose(random, [
    [4, 0],
    [4, 2],
    [12, 4],
    [25, 6],
    [30, 9],
    [25, 12],
  ]);
  return Array.from({ length: count }, () => drawFault(random, sim, requested)).flat();
}

/** Gives the further faults a random sequence of their own, so that a seed keeps everything else. */
const streamOffset = 19_000_013;

/**
 * With one set of faults, only half of the scenarios have two that fire. So one seed in ten gets a second set, but none of
 * the regression seeds in seeds.test.ts.
 */
export function drawFurtherFaults(
  seed: number,
  sim: SimulatedCluster,
  requested: string,
): readonly PlannedFault[] {
  if (seed % 10 !== 5) return [];
  return drawFaults(seededRandom(Math.imul(seed + streamOffset, 0x9e3779b1)), sim, requested);
}

/** Every other cluster lacks the image of the new etcd instead of the installer. It takes no draw. */
function neededImage(sim: SimulatedCluster, requested: string): string {
  // The release data knows the etcd of these releases.
  const isOfEtcd = sim.nodes.size % 2 === 0 && /^1\.1[0-3]\.\d$/.test(requested);
  return isOfEtcd ? etcdImage(requested, sim.options) : installerOf(sim, requested);
}

function drawFault(
  random: Random,
  sim: SimulatedCluster,
  requested: string,
): readonly PlannedFault[] {
  const entry = oneOf(random, faultCatalogue);
  const fault: Fault | undefined =
    entry.kind === "image-missing"
      ? { kind: "image-missing", reference: neededImage(sim, requested) }
      : entry.draw(random, sim);
  if (fault === undefined) return [];
  const lastsMs = happens(random, 50) ? 60_000 * logarithmic(random, 120) : undefined;
  return [{ fault, begins: drawTrigger(random), ...(lastsMs === undefined ? {} : { lastsMs }) }];
}

/** The installer image that the nodes get unless the request names another. */
function installerOf({ options }: SimulatedCluster, talosVersion: string): string {
  const { schematic } = options;
  return schematic === undefined
    ? `ghcr.io/siderolabs/installer:v${talosVersion}`
    : `${schematic.factory}/metal-installer/${schematic.id}:v${talosVersion}`;
}

const loggedActions = [
  "etcd-snapshot",
  "pull-image",
  "cordon",
  "evict",
  "uncordon",
  "upgrade",
  "lifecycle-upgrade",
  "reboot",
  "down",
  "up",
  "ready",
  "apply-configuration",
] as const;

function drawTrigger(random: Random): Trigger {
  return choose<() => Trigger>(random, [
    [30, () => ({ kind: "time", ms: 0 })],
    [15, () => ({ kind: "time", ms: random.integer(1_800_000) })],
    [
      30,
      () => ({ kind: "log", action: oneOf(random, loggedActions), times: 1 + random.integer(5) }),
    ],
    [15, () => ({ kind: "line", number: 1 + random.integer(16) })],
    [15, () => ({ kind: "event", number: 1 + random.integer(4_000) })],
  ])();
}

/**
 * Drains that take minutes, and a fault that begins during one of them. Only the checks right before the reboot
 * can see it.
 */
export function drawSlowDrains(
  random: Random,
  sim: SimulatedCluster,
): Pick<Scenario, "defects" | "faults"> {
  const members = sim.etcd.members.map(({ node }) => node);
  if (members.length < 3 || !happens(random, 24)) return { defects: [], faults: [] };
  const seconds = 75 + random.integer(100);
  const workers = [...sim.nodes.keys()].filter((name) => !members.includes(name));
  const slow = happens(random, 65) ? members : [...members, ...workers];
  return {
    defects: slow.map((node): Defect => ({ kind: "long-grace-period", node, seconds })),
    faults: [
      {
        fault: drawDegradation(random, members),
        begins: { kind: "log", action: "cordon", times: 1 + random.integer(slow.length) },
        lastsMs: 60_000 * (10 + random.integer(60)),
      },
    ],
  };
}

function drawDegradation(random: Random, members: readonly string[]): PlannedFault["fault"] {
  const node = oneOf(random, members);
  return choose<PlannedFault["fault"]>(random, [
    [2, { kind: "etcd-alarm", node }],
    [1, { kind: "etcd-corrupt", node }],
    [2, { kind: "etcd-learner", node }],
    [2, { kind: "etcd-lists-differ", node }],
    [3, { kind: "kubelet-not-ready", node }],
    [2, { kind: "second-upgrader", node, act: "reboot" }],
  ]);
}

/** The external actions of a scenario; usually none. */
export function drawActions(
  random: Random,
  sim: SimulatedCluster,
  options: CreateClusterOptions,
): readonly PlannedAction[] {
  const labels = happens(random, 15) ? drawLabels(random, sim) : [];
  if (!happens(random, 34)) return labels;
  const actions = drawKind(random, sim, options);
  const begins = drawActionTrigger(random);
  const lastsMs = happens(random, 40) ? 60_000 * logarithmic(random, 60) : undefined;
  return [
    ...labels,
    ...actions.map((action) => ({ action, begins, ...(lastsMs === undefined ? {} : { lastsMs }) })),
  ];
}

/** Labels that divide the workers into groups. One group stays without a label. */
function drawLabels(random: Random, sim: SimulatedCluster): readonly PlannedAction[] {
  const workers = [...sim.nodes.values()].filter(({ role }) => role === "worker");
  return workers.flatMap(({ name }) => {
    const pool = oneOf(random, ["a", "b", ""]);
    if (pool === "") return [];
    return [{ action: { kind: "label", node: name, pool }, begins: { kind: "time", ms: 0 } }];
  });
}

function drawKind(
  random: Random,
  sim: SimulatedCluster,
  options: CreateClusterOptions,
): readonly ExternalAction[] {
  const nodes = [...sim.nodes.values()];
  const workers = nodes.filter(({ role }) => role === "worker");
  const node = oneOf(random, nodes).name;
  const member = oneOf(
    random,
    nodes.filter(({ role }) => role === "controlplane"),
  ).name;
  const target = workers.length === 0 ? node : oneOf(random, workers).name;
  const workload = oneOf(random, options.workloads ?? []).name;
  const afterMs = random.integer(20_000);
  return choose<readonly ExternalAction[]>(random, [
    [12, [{ kind: "lock", node, reason: happens(random, 70) ? "a long job" : "" }]],
    [14, [{ kind: "keep-node", node: target, by: "uncordon", afterMs }]],
    [7, [{ kind: "keep-node", node, by: "lock", afterMs }]],
    [14, [{ kind: "budget", workload, minAvailable: 1 + random.integer(4) }]],
    [10, [{ kind: "bare-pod", node: target }]],
    [12, [{ kind: "sticky-pod", node: target, everyMs: 1_000 + random.integer(60_000) }]],
    [10, [{ kind: "diagnostic", node }]],
    [12, [{ kind: "leader-again", node: member, afterMs: random.integer(25_000) }]],
    [
      workers.length === 0 ? 0 : 3,
      [{ kind: "growing-pool", worker: target, everyMs: 30_000 + random.integer(240_000) }],
    ],
    [8, [{ kind: "closed-folder" }]],
  ]);
}

/** Half of the actions happen before the first run observes the cluster. */
function drawActionTrigger(random: Random): Trigger {
  return choose<Trigger>(random, [
    [40, { kind: "time", ms: 0 }],
    [25, { kind: "event", number: 1 + random.integer(4_000) }],
    [15, { kind: "line", number: 1 + random.integer(16) }],
    [20, { kind: "log", action: "cordon", times: 1 + random.integer(4) }],
  ]);
}
