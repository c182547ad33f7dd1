import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import { choose, happens, logarithmic, oneOf } from "../scenario/choose";
import {
  briefWindows,
  components,
  type FleetScenario,
  hour,
  type Incident,
  interventionActions,
  minute,
  type MoveOn,
  type Reaction,
  type Regression,
  type RingName,
  type RingScenario,
  type Versions,
} from "./scenario";

type Move = Pick<FleetScenario, "from" | "to" | "next" | "via">;

/** The same seed always gives the same scenario. */
export function generateFleet(seed: number): FleetScenario {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  if (seed >= firstInterventionSeed) return drawIntervention(random, seed);
  const scenario = drawScenario(random, seed);
  if (seed >= firstRecoverySeed) return withRecovery(random, scenario);
  return happens(random, 50) ? withoutRollbacks(scenario) : scenario;
}

/** Only then do jobs meet a failure that an earlier one has left on the nodes. */
function withoutRollbacks(scenario: FleetScenario): FleetScenario {
  const change = (ring: RingScenario): RingScenario => ({
    ...ring,
    settings: { ...ring.settings, rollbackOnFailure: false },
  });
  const { canary, production } = scenario.rings;
  return { ...scenario, rings: { canary: change(canary), production: change(production) } };
}

/** Seeds from here on add refreshes and automatic rollbacks. The lower ones keep the scenarios that have found bugs. */
export const firstRecoverySeed = 100_001;

function withRecovery(random: Random, scenario: FleetScenario): FleetScenario {
  const { from, to, via, rings } = scenario;
  const canary = { ...rings.canary, refreshes: happens(random, 60) };
  const canRollBack =
    from.talos !== to.talos && via === undefined && scenario.regression !== undefined;
  if (!canRollBack || !happens(random, 70)) return { ...scenario, rings: { ...rings, canary } };
  const regression: Regression = {
    ring: "canary",
    component: "talos",
    version: to.talos,
    symptom: "check",
    onset: "first-node",
    delayMs: 0,
    reaction: {
      ...justRepair,
      unattendedHours: oneOf(random, [2, 3, scenario.soakHours + 3]),
      rollback: happens(random, 70) ? "revert" : "none",
      raisesKubernetes: happens(random, 50),
      remedy: "next-patch",
    },
  };
  const healthChecks = [{ command: ["is-well"], timeout: "30s" }];
  const settings = { ...canary.settings, healthChecks, rollbackOnFailure: true };
  return { ...scenario, regression, rings: { ...rings, canary: { ...canary, settings } } };
}

/** From here on, Talos breaks the canary's first worker, and an operator or an autoscaler acts on that worker. */
export const firstInterventionSeed = 200_001;

function drawIntervention(random: Random, seed: number): FleetScenario {
  const patch = move("1.13.4 1.35.1", "1.13.7 1.35.1", "1.13.9 1.35.3");
  const regression: Regression = {
    ring: "canary",
    component: "talos",
    version: patch.to.talos,
    role: "worker",
    symptom: "check",
    onset: "first-worker",
    delayMs: 0,
    reaction: {
      ...justRepair,
      unattendedHours: 4,
      rollback: oneOf(random, ["none", "downgrade"] as const),
      remedy: "next-patch",
    },
  };
  const drawn = { regression, moveOn: undefined, incidents: [] };
  const ring = drawRing(random, "canary", drawn);
  // Without a deadline, so that the run that changes the worker also sees it fail.
  const settings = {
    ...ring.settings,
    timeouts: shortTimeouts,
    rollbackOnFailure: happens(random, 50),
  };
  const canary = { ...ring, settings, workers: 3, refreshes: happens(random, 50) };
  const delayMs = happens(random, 50)
    ? 15_000 + random.integer(minute)
    : 30 * minute + random.integer(hour);
  return {
    seed,
    ...patch,
    soakHours: 2,
    quietHours: 1,
    allowNewer: false,
    productionDelayMs: 0,
    rings: { canary, production: drawRing(random, "production", drawn) },
    regression,
    incidents: [],
    intervention: { action: oneOf(random, interventionActions), delayMs },
  };
}

function drawScenario(random: Random, seed: number): FleetScenario {
  const move = drawMove(random);
  // An outage of one hour is a blip only in a soak of 20 hours or more.
  const soakHours = choose(random, [
    [4, 2],
    [2, 6],
    [3, 24],
    [2, 48],
  ]);
  const regression = happens(random, 60) ? drawRegression(random, move, soakHours) : undefined;
  const moveOn =
    regression === undefined && happens(random, 45) ? drawMoveOn(random, soakHours) : undefined;
  const count = choose(random, [
    [regression === undefined ? 2 : 9, 0],
    [5, 1],
    [2, 2],
    [1, 3],
  ]);
  const incidents = [
    ...Array.from({ length: count }, () => drawIncidents(random, { soakHours, regression })).flat(),
    ...(move.via !== undefined && happens(random, 40) ? [drawKillInFirstHop(random, move)] : []),
  ];
  const drawRingNamed = (name: RingName): RingScenario =>
    drawRing(random, name, { regression, moveOn, incidents });
  const isLate = happens(random, moveOn === undefined ? 25 : 50);
  const policy = {
    allowNewer: happens(random, moveOn?.by === "skip" || moveOn?.by === "rebuild" ? 50 : 25),
    quietHours: happens(random, 20) ? soakHours + 1 : soakHours / 2,
    productionDelayMs: isLate ? random.integer((2 * soakHours + 4) * hour) : 0,
  };
  const [canary, production] = [drawRingNamed("canary"), drawRingNamed("production")];
  // The gate waits while the canary is being updated, so the schedules must not overlap every time.
  const startMinute = JSON.stringify(canary.settings).includes("no-backup")
    ? 30
    : production.startMinute;
  const locksDeadWorkers = happens(random, 50);
  const mayHaveWindows = regression === undefined && moveOn?.by !== "window";
  const windows = mayHaveWindows ? drawBriefWindows(random, canary, incidents) : {};
  const settings = { ...canary.settings, ...windows };
  if (happens(random, 20)) incidents.push(drawTypo(random, soakHours));
  if (regression === undefined && happens(random, 15))
    incidents.push(...drawCrashes(random, soakHours));
  return {
    seed,
    ...move,
    soakHours,
    ...policy,
    rings: {
      canary: { ...canary, settings, locksDeadWorkers },
      production: { ...production, startMinute },
    },
    ...(regression && { regression }),
    ...(moveOn && { moveOn }),
    incidents,
  };
}

/** What has been drawn so far. */
interface Drawn {
  readonly soakHours: number;
  readonly regression: Regression | undefined;
  readonly moveOn: MoveOn | undefined;
  readonly incidents: readonly Incident[];
}

/** Each text has a Talos and a Kubernetes version. */
function move(from: string, to: string, next: string, via?: Move["via"]): Move {
  const versions = (text: string): Versions => {
    const [talos = "", kubernetes = ""] = text.split(" ");
    return { talos, kubernetes };
  };
  return {
    from: versions(from),
    to: versions(to),
    next: versions(next),
    ...(via && { via }),
  };
}

function drawMove(random: Random): Move {
  return choose(random, [
    [46, move("1.13.4 1.35.1", "1.13.7 1.35.1", "1.13.9 1.35.3")],
    [16, move("1.13.4 1.34.1", "1.13.7 1.35.1", "1.13.9 1.35.3")],
    [8, move("1.12.4 1.34.1", "1.13.7 1.34.1", "1.13.9 1.34.3")],
    [20, move("1.13.4 1.35.1", "1.13.4 1.35.2", "1.13.9 1.35.3")],
    [6, move("1.13.4 1.33.1", "1.13.4 1.35.1", "1.13.9 1.35.3", { kubernetes: "1.34" })],
    [4, move("1.11.3 1.33.1", "1.13.7 1.33.1", "1.13.9 1.33.3", { talos: "1.12" })],
  ]);
}

function drawMoveOn(random: Random, soakHours: number): MoveOn {
  const by = choose<MoveOn["by"]>(random, [
    [4, "upgrade"],
    [3, "window"],
    [1, "rebuild"],
    [2, "skip"],
  ]);
  return { by, delayMs: random.integer(1.5 * soakHours * hour) };
}

function drawRegression(random: Random, move: Move, soakHours: number): Regression {
  const { from, to, via } = move;
  const moving = components.filter((each) => from[each] !== to[each]);
  const component =
    moving.includes("talos") && happens(random, 60) ? "talos" : oneOf(random, moving);
  const isTalos = component === "talos";
  const ring = via !== undefined || happens(random, 80) ? "canary" : "production";
  const symptom = choose<Regression["symptom"]>(random, [
    [6, "check"],
    [3, "none"],
    [3, "not-ready"],
    [ring === "canary" ? 3 : 0, "node-down"],
    [ring === "canary" ? 3 : 0, "cluster-down"],
    [isTalos ? 5 : 0, "pods"],
    [isTalos ? 3 : 0, "fallback"],
  ]);
  const intermediate = via?.[component];
  if (intermediate !== undefined && ["check", "pods", "fallback"].includes(symptom))
    return {
      ring,
      component,
      version: intermediate,
      symptom,
      onset: "first-node",
      delayMs: 0,
      reaction: justRepair,
    };
  const timing = drawTiming(random, { ring, symptom }, soakHours);
  const regression = { ring, component, version: to[component], symptom, ...timing } as const;
  return { ...regression, reaction: drawReaction(random, regression, { ...move, soakHours }) };
}

const justRepair: Reaction = {
  unattendedHours: 2,
  skipsJobs: false,
  powerCycles: false,
  waitHours: 0,
  pauses: false,
  rollback: "none",
  raisesKubernetes: false,
  remedy: "repair",
};

function drawReaction(
  random: Random,
  { ring, component, symptom, onset }: Omit<Regression, "reaction">,
  { from, to, via, soakHours }: Move & Pick<Drawn, "soakHours">,
): Reaction {
  const isTalos = component === "talos";
  const isCanary = ring === "canary";
  const canGoBack =
    via === undefined && (isTalos || minorOf(from.kubernetes) === minorOf(to.kubernetes));
  const rollback = choose<Reaction["rollback"]>(random, [
    [symptom === "none" || !isCanary ? 3 : 12, "none"],
    [canGoBack ? 2 : 0, "downgrade"],
    [canGoBack && isTalos ? 3 : 0, "printed-commands"],
    [canGoBack && isTalos ? 1 : 0, "override-one"],
    [canGoBack && isTalos ? 1 : 0, "override-all"],
  ]);
  const remedy = choose<Reaction["remedy"]>(random, [
    [5, "repair"],
    [10, "next-patch"],
    [isCanary && rollback === "none" ? 4 : 0, "by-hand"],
    [isCanary ? 2 : 0, "rebuild"],
    [isCanary ? 1 : 0, "new-stack"],
  ]);
  // Nothing else revives a machine that hangs, and only Talos can boot its previous version.
  const powerCycles =
    symptom.endsWith("-down") || (symptom === "not-ready" && (!isTalos || happens(random, 50)));
  const isUrgent = symptom === "none" && onset === "production-changes";
  return {
    unattendedHours: isUrgent ? 0 : oneOf(random, [1, 2, 2, 3, 3, soakHours + 3]),
    skipsJobs: isCanary && happens(random, 20),
    powerCycles,
    waitHours: powerCycles ? oneOf(random, [0, 0, 1, 2]) : 0,
    pauses: isCanary && happens(random, isUrgent ? 50 : 10),
    rollback,
    raisesKubernetes: isTalos && rollback !== "none" && happens(random, isCanary ? 10 : 60),
    remedy,
  };
}

function minorOf(version: string): string {
  return version.replace(/\.\d+$/, "");
}

type Timing = Pick<Regression, "onset" | "delayMs">;

function drawTiming(
  random: Random,
  { ring, symptom }: Pick<Regression, "ring" | "symptom">,
  soakHours: number,
): Timing {
  if (symptom === "fallback") return { onset: "first-node", delayMs: 0 };
  const duringUpgrade = symptom === "pods" || symptom === "check" ? 1 : 0;
  const afterUpgrade = symptom === "pods" ? 0 : 1;
  const duringProduction = ring === "canary" ? afterUpgrade : 0;
  const minutes = minute + random.integer(3 * minute);
  return choose<Timing>(random, [
    [2 * duringUpgrade, { onset: "first-node", delayMs: 0 }],
    [duringUpgrade, { onset: "first-worker", delayMs: 0 }],
    [symptom === "pods" ? 5 : duringUpgrade, { onset: "first-worker", delayMs: minutes }],
    [1, { onset: "all-nodes", delayMs: 0 }],
    // With both versions raised, the next hop has begun by then.
    [1, { onset: "all-nodes", delayMs: random.integer(2 * minute) }],
    [8 * afterUpgrade, { onset: "all-nodes", delayMs: random.integer(1.5 * soakHours * hour) }],
    [(symptom === "none" ? 10 : 1) * duringProduction, { onset: "production-changes", delayMs: 0 }],
  ]);
}

const logActions = ["etcd-snapshot", "cordon", "down", "up", "uncordon", "apply-configuration"];

function drawIncidents(
  random: Random,
  { soakHours, regression }: Pick<Drawn, "soakHours" | "regression">,
): readonly Incident[] {
  const kind = choose<Incident["kind"]>(random, [
    [5, "kill"],
    [1, "kill-provider"],
    [4, "pause"],
    [4, "unreachable"],
    [2, "not-ready"],
    [2, "node-down"],
    [1, "cluster-down"],
    [regression === undefined ? 3 : 0, "join"],
    [regression === undefined ? 3 : 0, "reinstall"],
    [1, "etcd"],
    [3, "check"],
    [2, "unscheduled"],
  ]);
  const isKill = kind === "kill" || kind === "kill-provider";
  const ring = happens(random, isKill || kind === "pause" ? 55 : 85) ? "canary" : "production";
  const lastsMs = choose(random, [
    [3, hour],
    [2, (2 + random.integer(3)) * hour],
    [kind === "unscheduled" ? 9 : 1, (soakHours + 3) * hour],
  ]);
  const isTimed = ["node-down", "cluster-down", "join", "reinstall"].includes(kind);
  const isInRun = isKill || (!isTimed && happens(random, kind === "pause" ? 50 : 20));
  if (!isInRun)
    return [{ ring, kind, lastsMs, delayMs: hour + random.integer((soakHours + 3) * hour) }];
  const action = oneOf(random, logActions);
  const after = { action, times: logarithmic(random, action === "etcd-snapshot" ? 3 : 8) };
  const delayMs = 1_000 * logarithmic(random, 200);
  const incident: Incident = { ring, kind, after, delayMs, lastsMs };
  // The update after a kill erases its trace in the state, even if it cannot reach the cluster.
  return isKill && happens(random, 30)
    ? [incident, { ...incident, kind: "unreachable" }]
    : [incident];
}

function drawTypo(random: Random, soakHours: number): Incident {
  const delayMs = hour + random.integer((soakHours + 3) * hour);
  return { ring: "canary", kind: "typo", delayMs, lastsMs: (2 + random.integer(3)) * hour };
}

/** A worker hangs for 20 minutes between hourly jobs, once or in several hours in a row. */
function drawCrashes(random: Random, soakHours: number): readonly Incident[] {
  const firstHour = 1 + random.integer(soakHours);
  return Array.from({ length: oneOf(random, [1, 4, 8]) }, (_, index) => ({
    ring: "canary",
    kind: "node-down",
    delayMs: (firstHour + index) * hour + 10 * minute,
    lastsMs: 20 * minute,
  }));
}

/** None if a run may have to wait for longer than they last: for a soak, a backup or an abandoned Lease. */
function drawBriefWindows(
  random: Random,
  { settings }: RingScenario,
  incidents: readonly Incident[],
): RingScenario["settings"] {
  const waits =
    /soakSeconds|no-backup/.test(JSON.stringify(settings)) ||
    incidents.some(({ ring, kind }) => ring === "canary" && /^(?:kill|unreachable)/.test(kind));
  if (waits || !happens(random, 35)) return {};
  return { maintenanceWindows: briefWindows, onClosedWindow: oneOf(random, ["wait", "fail"]) };
}

function drawKillInFirstHop(random: Random, { via }: Move): Incident {
  const action = via?.talos === undefined ? "apply-configuration" : "down";
  const after = { action, times: 1 + random.integer(2) };
  return { ring: "canary", kind: "kill", after, delayMs: random.integer(10_000), lastsMs: 0 };
}

/** Every timeout that runs out costs CPU time. */
const shortTimeouts = {
  healthSeconds: 30,
  verifySeconds: 120,
  recoverySeconds: 40,
  nodeSeconds: 300,
};

function drawRing(
  random: Random,
  name: RingName,
  { regression, moveOn, incidents }: Omit<Drawn, "soakHours">,
): RingScenario {
  const own = regression?.ring === name ? regression : undefined;
  // Only a production that is caught in the middle of its hop can stop between nodes.
  const isCaught = name === "production" && regression?.onset === "production-changes";
  const [controlPlanes, workers] = choose(random, [
    [own === undefined && !isCaught ? 40 : 4, [1, 1]],
    [6, [1, 2]],
    [own === undefined && !isCaught ? 0 : 1, [1, 3]],
    [1, [3, 1]],
  ] as const);
  const hasCheck =
    happens(random, 20) ||
    own?.symptom === "check" ||
    incidents.some(({ ring, kind }) => ring === name && kind === "check");
  const soaks = happens(random, own?.symptom === "pods" ? 80 : isCaught ? 40 : 10);
  const stops = happens(random, isCaught ? 60 : 12);
  const hasBackups = name === "canary" && !stops && happens(random, 10);
  const healthChecks = [
    ...(hasCheck ? [{ command: ["is-well"], timeout: "30s" }] : []),
    ...(hasBackups ? [{ command: ["no-backup"], timeout: "10m" }] : []),
  ];
  // A run must have time for a soak, and to take over the Lease of one that could not release it.
  const takesOver = incidents.some(
    ({ ring, kind }) => ring === name && /^(?:kill|unreachable)/.test(kind),
  );
  const waitSeconds = soaks ? 400 : takesOver ? 200 : 0;
  const hasPreview = name === "canary" && happens(random, 30);
  const settings = {
    allow: ["control-plane-downtime", "etcd-minor-crossing"],
    onUnreachable: happens(random, hasPreview ? 85 : 50) ? "fail" : "warn",
    timeouts: {
      ...shortTimeouts,
      ...(stops && { runSeconds: 45 + random.integer(60) + waitSeconds }),
    },
    ...(healthChecks.length > 0 && { healthChecks }),
    ...(name === "canary" &&
      moveOn?.by === "window" &&
      happens(random, 50) && { onClosedWindow: "wait" }),
    ...(soaks && { workers: { soakSeconds: 300 } }),
    ...(happens(random, 20) && { drain: { leave: "app=web" } }),
  };
  const startMinute = name === "canary" ? 0 : oneOf(random, [0, 2, 30, 30]);
  return { controlPlanes, workers, startMinute, hasPreview, settings };
}
