import { createCluster } from "../../../simulator/cluster/create-cluster";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import { virtualClock } from "../../../simulator/cluster/clocks";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { drawAddOns } from "./add-ons";
import { choose, happens, logarithmic, oneOf } from "./choose";
import type { ExternalAction, Trigger, PlannedFault, Scenario } from "./scenario";
import { drawFaults } from "./generate-faults";
import type { Move } from "./generate-cluster";

const rarePercent = 5;
const interferencePercent = 3;
const deadlinePercent = 1;
const moreFaultsPercent = 15;
const windowPercent = 2;
const checksAndStoragePercent = 5;
const addOnPercent = 12;
// Keeps these random numbers apart from those of every other scenario.
const streamOffset = 7_000_003;

/**
 * Adds to some scenarios a rare case, interference with our process, a deadline, more faults, a maintenance window,
 * hooks or add-ons. These use a separate random stream, so that all other scenarios are unaffected.
 */
export function withRareCases(scenario: Scenario, move: Move): Scenario {
  const random = seededRandom(scenario.seed + streamOffset);
  for (let turn = 0; turn < 4; turn += 1) random.integer(2);
  const rare = happens(random, rarePercent)
    ? { ...scenario, ...drawRareCase(random, scenario, move) }
    : scenario;
  const interfered = happens(random, interferencePercent) ? withInterference(random, rare) : rare;
  const limited = happens(random, deadlinePercent) ? withDeadline(random, interfered) : interfered;
  const tried = happens(random, moreFaultsPercent)
    ? withMoreFaults(random, limited, move)
    : limited;
  const opened = happens(random, windowPercent) ? withWindow(random, tried) : tried;
  if (happens(random, checksAndStoragePercent)) return withChecksAndHooks(random, opened);
  return happens(random, addOnPercent)
    ? { ...opened, addOns: drawAddOns(random, scenario.sim.workers) }
    : opened;
}

/**
 * The user's own checks and hooks, and replicated volumes. Whatever happens to our process, `clear` must undo
 * what `set` did.
 */
function withChecksAndHooks(random: Random, scenario: Scenario): Scenario {
  const webhook = {
    webhook: "https://chat.example/hook",
    headers: { "X-Team": "platform" },
    body: { content: "{{message:300}}" },
  };
  const hooks = { beforeRun: [{ command: ["set"] }], afterRun: [{ command: ["clear"] }, webhook] };
  const healthChecks = [{ command: ["is-well"] }];
  const from = 60_000 * random.integer(60);
  const closed = { from, to: from + 60_000 * (1 + random.integer(20)) };
  return {
    ...scenario,
    request: { ...scenario.request, hooks, healthChecks },
    checksAndStorage: { closed, rebuildMs: 60_000 * random.integer(15) },
  };
}

function drawRareCase(random: Random, scenario: Scenario, move: Move): Partial<Scenario> {
  const draw: RareCase =
    rareCases[oneOf(random, Object.keys(rareCases) as (keyof typeof rareCases)[])];
  const sim = createCluster(scenario.sim, virtualClock());
  return draw({ random, sim, move, scenario }) ?? {};
}

/** Ctrl-C, a second engine or a broken lease, at any event. */
function withInterference(random: Random, scenario: Scenario): Scenario {
  const waitSeconds = happens(random, 50) ? 0 : 600 * logarithmic(random, 20);
  const action = choose<ExternalAction>(random, [
    [4, { kind: "second-engine", waitSeconds }],
    [3, { kind: "interrupt" }],
    [3, { kind: "broken-lease", by: happens(random, 50) ? "unlock" : "theft" }],
  ]);
  const number = happens(random, 30) ? logarithmic(random, 400) : 150 + random.integer(2_000);
  const planned = { action, begins: { kind: "event", number } as const };
  return { ...scenario, actions: [...(scenario.actions ?? []), planned] };
}

/** A deadline that most upgrades exceed. */
function withDeadline(random: Random, scenario: Scenario): Scenario {
  const runSeconds = 300 + random.integer(1_500);
  const timeouts = { ...(scenario.request["timeouts"] as object | undefined), runSeconds };
  return { ...scenario, request: { ...scenario.request, timeouts } };
}

/** Few faults endanger quorum, so clusters with three or more members get more of them. */
function withMoreFaults(random: Random, scenario: Scenario, move: Move): Scenario {
  const { controlPlanes = 3 } = scenario.sim;
  if (controlPlanes < 3) return scenario;
  const sim = createCluster(scenario.sim, virtualClock());
  return { ...scenario, faults: [...scenario.faults, ...drawFaults(random, sim, move.to.talos)] };
}

/** A window that is open when the scenario begins, at midnight, and closes before most upgrades end. */
function withWindow(random: Random, scenario: Scenario): Scenario {
  // After a jump our clock and the invariant checker's would disagree about when the window closes.
  if (scenario.faults.some(({ fault }) => fault.kind === "clock-jumps")) return scenario;
  const end = `00:${String(2 + random.integer(20)).padStart(2, "0")}`;
  return {
    ...scenario,
    request: { ...scenario.request, maintenanceWindows: [{ start: "00:00", end }] },
  };
}

/** The inputs of a rare case. */
interface RareCaseInput {
  readonly random: Random;
  /** The simulated cluster at the beginning of the scenario. */
  readonly sim: SimulatedCluster;
  readonly move: Move;
  readonly scenario: Scenario;
}

/** The changes to the scenario. Undefined if its cluster does not suit them. */
export type RareCase = (input: RareCaseInput) => Partial<Scenario> | undefined;

const atOnce: Trigger = { kind: "time", ms: 0 };
const minute = 60_000;

/**
 * Combinations that random scenarios hardly ever contain. Each is named after the error code, hazard or fault that
 * it can lead to, and sets up what that needs; the result itself is not certain.
 */
export const rareCases = {
  CLUSTER_KEEPS_CHANGING: growingPool,
  DRAIN_HAS_NO_PLACE: otherNodesCordoned,
  GUARDED_POD_LEFT: recreatedPod,
  LEADER_NOT_HANDED_OFF: reelectedLeader,
  LEASE_TAKEOVER_UNSAFE: nodeDownAfterKill,
  CONNECTION_LOST: apiLostDuringHandOff,
  NODES_LEFT_OUT: lockedBehind,
  STILL_PENDING: stuckAnnotation,
  "generic-image": imageWithoutExtensions,
  "operator-removes-worker": workerGoesFirst,
} as const satisfies Readonly<Record<string, RareCase>>;

/** The log output that rare cases wait for. A case never begins if the product stops printing its text. */
export const logTexts = {
  resolveImages: "Resolve the installer images",
  upgradeWorkers: "Upgrade the workers",
  leaseAbandoned: "which seems abandoned",
  leaderHandOff: "transferring leadership",
  uncordoned: "schedulable again",
  drained: ": drained",
  nodeUpgraded: ": runs Talos",
};

function afterText(text: string): Trigger {
  return { kind: "text", text, times: 1 };
}

/** Whether the upgrade reboots nodes, if nothing prevents it. */
function movesTalos({ from, to }: Move, { request }: Scenario): boolean {
  return request["upgradeType"] !== "k8s" && from.talos !== to.talos;
}

/** The node of the first etcd leader. Undefined if no other member could take over. */
function leaderOf({ etcd }: SimulatedCluster): string | undefined {
  const { members, leader } = etcd;
  return members.length < 3 ? undefined : members.find(({ id }) => id === leader)?.node;
}

function namesOf(sim: SimulatedCluster, role: "controlplane" | "worker"): readonly string[] {
  return [...sim.nodes.values()].filter((node) => node.role === role).map(({ name }) => name);
}

/** New machines keep joining while the workers are upgraded. */
function growingPool({
  random,
  sim,
  move,
  scenario,
}: RareCaseInput): Partial<Scenario> | undefined {
  const workers = namesOf(sim, "worker");
  if (workers.length === 0 || !movesTalos(move, scenario)) return undefined;
  const everyMs = 1.5 * minute + random.integer(2 * minute);
  const action: ExternalAction = { kind: "growing-pool", worker: oneOf(random, workers), everyMs };
  return {
    request: { ...scenario.request, workers: { parallel: 1 } },
    faults: [],
    actions: [{ action, begins: afterText(logTexts.resolveImages) }],
    kills: [],
  };
}

/** After the preflight checks all nodes but one are cordoned, and a PDB covers the pods on that one. */
function otherNodesCordoned(input: RareCaseInput): Partial<Scenario> | undefined {
  const { random, sim, move, scenario } = input;
  const workers = namesOf(sim, "worker");
  if (workers.length === 0 || sim.nodes.size > 8 || !movesTalos(move, scenario)) return undefined;
  const last = oneOf(random, workers);
  const begins = afterText(logTexts.upgradeWorkers);
  const others = [...sim.nodes.keys()].filter((node) => node !== last);
  const web = { namespace: "default", name: "web", replicas: 2, minAvailable: 1 };
  return {
    sim: { ...scenario.sim, workloads: [web] },
    defects: [],
    actions: [],
    faults: others.map((node): PlannedFault => ({
      fault: { kind: "operator-cordons", node },
      begins,
    })),
  };
}

/** A program keeps starting a pod on the drained node, without the scheduler. */
function recreatedPod({
  random,
  sim,
  move,
  scenario,
}: RareCaseInput): Partial<Scenario> | undefined {
  if (!movesTalos(move, scenario)) return undefined;
  const node = oneOf(random, [...sim.nodes.keys()]);
  const everyMs = 4_000 + random.integer(12_000);
  return {
    request: {
      ...scenario.request,
      drain: { timeoutSeconds: 600, barePods: "evict", localData: "evict" },
    },
    faults: [],
    actions: [
      { action: { kind: "sticky-pod", node, everyMs }, begins: afterText(node + logTexts.drained) },
    ],
  };
}

/** The same member is elected again right after every hand-off. */
function reelectedLeader({
  random,
  sim,
  move,
  scenario,
}: RareCaseInput): Partial<Scenario> | undefined {
  const leader = leaderOf(sim);
  if (leader === undefined || !movesTalos(move, scenario)) return undefined;
  const afterMs = choose(random, [
    [1, random.integer(1_000)],
    [1, 2_000 + random.integer(4_000)],
  ]);
  const action: ExternalAction = { kind: "leader-again", node: leader, afterMs };
  return { faults: [], actions: [{ action, begins: atOnce }] };
}

/** A node goes down and stays down while we check whether the Lease of a killed run is abandoned. */
function nodeDownAfterKill({ random, sim }: RareCaseInput): Partial<Scenario> {
  const node = oneOf(random, [...sim.nodes.keys()]);
  const begins = afterText(logTexts.leaseAbandoned);
  // Longer than a takeover waits.
  const lastsMs = 120 * minute;
  return {
    kills: [{ run: 1, event: 200 + random.integer(2_000), pauseMs: 1_000 }],
    faults: [
      { fault: { kind: "node-stays-down", node }, begins, lastsMs },
      { fault: { kind: "second-upgrader", node, act: "reboot" }, begins },
    ],
  };
}

/**
 * The Kubernetes API goes down while the leader is re-elected after every hand-off. Each hand-off needs a valid
 * lease, and the run gives up while it waits for one.
 */
function apiLostDuringHandOff({
  random,
  sim,
  move,
  scenario,
}: RareCaseInput): Partial<Scenario> | undefined {
  const node = leaderOf(sim);
  if (node === undefined || !movesTalos(move, scenario)) return undefined;
  const begins = afterText(logTexts.leaderHandOff);
  const lastsMs = minute * (35 + random.integer(30));
  return {
    request: { ...scenario.request, lease: { durationSeconds: 15 } },
    faults: [{ fault: { kind: "kubernetes-api-away" }, begins, lastsMs }],
    actions: [{ action: { kind: "leader-again", node, afterMs: 0 }, begins: atOnce }],
  };
}

/** The cluster is outside the support matrix, and a locked node would keep it there. */
function lockedBehind({
  random,
  sim,
  move,
  scenario,
}: RareCaseInput): Partial<Scenario> | undefined {
  if (!move.from.talos.startsWith("1.12") || !move.to.talos.startsWith("1.13")) return undefined;
  const node = oneOf(random, [...sim.nodes.keys()]);
  const kubernetesVersion = "1.36.1";
  return {
    sim: { ...scenario.sim, kubernetesVersion },
    request: { ...scenario.request, kubernetesVersion, upgradeType: "os" },
    faults: [],
    actions: [{ action: { kind: "lock", node, reason: "a long job" }, begins: atOnce }],
  };
}

/** An autoscaler removes the worker that is about to be upgraded. */
function workerGoesFirst({ random, sim }: RareCaseInput): Partial<Scenario> | undefined {
  const workers = namesOf(sim, "worker");
  if (workers.length === 0) return undefined;
  const node = oneOf(random, workers);
  const begins = choose<Trigger>(random, [
    [1, afterText(logTexts.upgradeWorkers)],
    [1, { kind: "text", text: logTexts.uncordoned, times: 1 + random.integer(5) }],
  ]);
  return { faults: [{ fault: { kind: "operator-removes-worker", node }, begins }] };
}

/** Another client keeps writing a Node after its upgrade, so that our annotation cannot be removed. */
function stuckAnnotation({
  random,
  sim,
  move,
  scenario,
}: RareCaseInput): Partial<Scenario> | undefined {
  if (!movesTalos(move, scenario)) return undefined;
  const node = oneOf(random, [...sim.nodes.keys()]);
  const begins = afterText(node + logTexts.nodeUpgraded);
  const lastsMs = minute * (3 + random.integer(5));
  return { faults: [{ fault: { kind: "patch-conflicts", node }, begins, lastsMs }] };
}

/** The operator requests the public installer although the nodes have extensions. */
function imageWithoutExtensions({ move, scenario }: RareCaseInput): Partial<Scenario> | undefined {
  if (!movesTalos(move, scenario) || move.to.talos.startsWith("1.14")) return undefined;
  const { schematic: _schematic, ...request } = scenario.request;
  return { request: { ...request, installerImage: "ghcr.io/siderolabs/installer" } };
}
