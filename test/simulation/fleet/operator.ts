import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { simulationEpoch } from "../../../simulator/cluster/clocks";
import { rollback } from "../../../simulator/cluster/operations/power";
import { actAs } from "../../../simulator/cluster/record";
import { withConfigCommands, withPrintedEntry } from "../runner/config-commands";
import { newStack } from "../runner/pulumi";
import { beginIncident } from "./incidents";
import { powerCycle, upgradeByHand } from "./machines";
import { type ActiveRegression, startRegression } from "./regression";
import { activePeriods, isSettled, requestFor, type Ring, startJob } from "./ring";
import {
  type FleetScenario,
  hour,
  minute,
  type MoveOn,
  type Regression,
  type RingName,
  type Versions,
} from "./scenario";

export interface Fleet extends Readonly<Record<RingName, Ring>> {
  readonly scenario: FleetScenario;
}

/** Lets virtual time pass until the condition is true. */
type Until = (isDue: () => boolean) => Promise<void>;

interface Operator extends Fleet {
  readonly until: Until;
}

/** Requests the release in both rings, deals with what follows, and waits until both rings are done. */
export async function operate(fleet: Fleet, until: Until): Promise<void> {
  const operator: Operator = { ...fleet, until };
  const { scenario, canary, production } = fleet;
  const { regression, moveOn, to, next, productionDelayMs } = scenario;
  const { clock } = canary.fixture;
  const active = regression && startRegression({ canary, production }, regression);
  await until(() => canary.truth.jobs.length > 0 && production.truth.jobs.length > 0);
  request(fleet, canary, moveOn?.by === "skip" ? next : to);
  // Until then, production's pull request is not merged.
  const initial = production.request;
  clock.after(productionDelayMs, () => {
    if (production.request === initial) request(fleet, production, to);
  });
  if (regression !== undefined && active !== undefined) {
    await until(() => active.hasShown() || isStuck(fleet));
    if (active.hasShown()) await handleRegression(operator, regression, active);
    else active.repair();
  }
  if (moveOn !== undefined) await moveCanaryOn(operator, moveOn);
  await until(() => production.request !== initial);
  await until(() => (isSettled(canary) && isSettled(production)) || isStuck(fleet));
}

async function moveCanaryOn(operator: Operator, { by, delayMs }: MoveOn): Promise<void> {
  const { scenario, canary, production, until } = operator;
  const { clock } = canary.fixture;
  await until(() => isSettled(canary) || isStuck(operator));
  if (by !== "skip") await wait(operator, delayMs);
  const moved = requestFor(scenario, "canary", scenario.next);
  if (by === "upgrade") configure(operator, canary, moved);
  if (by === "rebuild") await rebuild(operator, scenario.next, { keepsStack: true });
  if (by === "window")
    configure(operator, canary, { ...moved, maintenanceWindows: [yesterday(clock.now())] });
  const latest = clock.now() + 5 * 24 * hour;
  const isFollowed = (): boolean =>
    clock.now() > scenario.productionDelayMs + hour && isSettled(production);
  await until(() => isFollowed() || isStuck(operator) || clock.now() >= latest);
  if (isFollowed()) {
    // The operator takes the request back, which spares the simulation an upgrade.
    if (by === "window") request(operator, canary, scenario.to);
    return;
  }
  if (by === "window") configure(operator, canary, moved);
  request(operator, production, scenario.next);
}

/** A weekly maintenance window that stays closed for more than five days. */
function yesterday(now: number): Properties {
  const day = new Date(simulationEpoch + now - 24 * hour).toUTCString().slice(0, 3).toLowerCase();
  return { days: `${day}-${day}`, start: "22:00", end: "23:59" };
}

async function handleRegression(
  operator: Operator,
  regression: Regression,
  active: ActiveRegression,
): Promise<void> {
  const { scenario, canary, production, until } = operator;
  const { to, next, soakHours, quietHours } = scenario;
  const { component, reaction } = regression;
  const ring = operator[regression.ring];
  await respond(operator, regression, active);
  const raised = reaction.raisesKubernetes ? { ...to, kubernetes: next.kubernetes } : to;
  if (reaction.rollback !== "none") {
    bootPreviousSystem(ring, regression);
    const changed = rollbackRequest(operator, regression, active.nodes());
    configure(
      operator,
      ring,
      reaction.raisesKubernetes ? { ...changed, kubernetesVersion: raised.kubernetes } : changed,
    );
    await wait(operator, 2 * hour);
    await until(() => ring.job === undefined);
  }
  const wanted =
    reaction.remedy === "repair" ? raised : { ...raised, [component]: next[component] };
  await applyRemedy(operator, regression, { active, wanted });
  if (ring !== canary) {
    request(operator, canary, wanted);
    return;
  }
  if (wanted === to) return;
  // Production keeps requesting the first release for longer than the canary soaks the next one.
  const isTempted = (): boolean =>
    isSettled(canary) &&
    canary.fixture.clock.now() - canary.lastEventAt > (soakHours + quietHours + 1) * hour;
  await until(() => isTempted() || isStuck(operator));
  startJob(production, canary);
  await until(() => production.job === undefined);
  request(operator, production, wanted);
}

/** What happens before any version is changed. */
async function respond(
  operator: Operator,
  { ring: name, symptom, reaction }: Regression,
  active: ActiveRegression,
): Promise<void> {
  const { canary, until } = operator;
  const ring = operator[name];
  const jobs = ring.truth.jobs.length;
  if (reaction.skipsJobs) ring.unscheduled += 1;
  await wait(operator, reaction.unattendedHours * hour);
  // Without a schedule, or without a symptom in the cluster, the operator learns of it from users.
  const isNoticed = (): boolean =>
    reaction.skipsJobs ||
    symptom === "none" ||
    ring.truth.jobs.length > jobs + (reaction.unattendedHours > 1 ? 1 : 0);
  await until(() => ring.job === undefined && isNoticed());
  if (reaction.powerCycles) {
    ring.unscheduled += 1;
    powerCycle(ring);
    active.repair();
    await wait(operator, 5 * minute);
    ring.unscheduled -= 1;
  }
  if (reaction.skipsJobs) ring.unscheduled -= 1;
  await wait(operator, reaction.waitHours * hour);
  if (reaction.pauses) {
    beginIncident(ring, { kind: "pause", lastsMs: 2 * hour });
    await wait(operator, 5_000);
    startJob(ring, canary);
    await wait(operator, 2 * hour + minute);
  }
  await until(() => ring.job === undefined);
}

async function applyRemedy(
  operator: Operator,
  regression: Regression,
  { active, wanted }: { readonly active: ActiveRegression; readonly wanted: Versions },
): Promise<void> {
  const {
    component,
    symptom,
    reaction: { remedy },
  } = regression;
  const ring = operator[regression.ring];
  if (remedy === "rebuild" || remedy === "new-stack") {
    await rebuild(operator, wanted, {
      keepsStack: remedy === "rebuild",
      beforehand: active.repair,
    });
    return;
  }
  if (remedy === "by-hand")
    await withoutJobs(operator, ring, () => {
      if (symptom === "fallback") active.repair();
      return upgradeByHand(ring, { component, version: wanted[component] }, operator.until);
    });
  else if (remedy === "repair" || isHeldBack(ring)) active.repair();
  else bootPreviousSystem(ring, regression);
  const retried = [...ring.fixture.sim.nodes.keys()]
    .slice(-1)
    .map((node) => `retry-fallback:${node}`);
  // A node that talosctl has rolled back, or that did not come back, also counts as fallen back.
  const isRetry = remedy === "repair" && ["fallback", "not-ready"].includes(symptom);
  configure(
    operator,
    ring,
    withAllowed(requestFor(operator.scenario, ring.name, wanted), isRetry ? retried : []),
  );
  if (remedy === "repair") await retryHeldVersion(operator, ring);
}

/** A run's own rollback holds the version. The operator learns that from the next job, and pastes its command. */
async function retryHeldVersion(operator: Operator, ring: Ring): Promise<void> {
  const { request: repaired, truth } = ring;
  if (!truth.jobs.some(({ codes }) => codes.includes("ROLLED_BACK"))) return;
  const refusal = () =>
    truth.jobs.find(
      ({ request, codes }) => request === repaired && codes.includes("NODE_FELL_BACK_BEFORE"),
    );
  await operator.until(() => refusal() !== undefined || isSettled(ring) || isStuck(operator));
  const text = refusal()?.text;
  if (text !== undefined)
    configure(operator, ring, withPrintedEntry(repaired, text, "retry-fallback:"));
}

/** Without a failed run, a failing health check holds back every newer version. The operator has to silence it. */
function isHeldBack(ring: Ring): boolean {
  const [failing] = activePeriods(ring, "check").filter(({ isRegression }) => isRegression);
  return (
    failing !== undefined &&
    !ring.truth.jobs.some(
      (job) => job.end >= failing.from && job.codes.includes("HEALTH_CHECK_CLOSED"),
    )
  );
}

/** Replaces the canary's cluster with a new one. */
async function rebuild(
  operator: Operator,
  versions: Versions,
  { keepsStack, beforehand }: { readonly keepsStack: boolean; readonly beforehand?: () => void },
): Promise<void> {
  const { scenario, canary } = operator;
  await withoutJobs(operator, canary, async () => {
    const { clock, trace } = canary.fixture;
    beforehand?.();
    trace("operator", `rebuilds the cluster${keepsStack ? "" : " in a new stack"}`);
    canary.truth.manualWork.push({ at: clock.now(), kind: keepsStack ? "rebuild" : "new-stack" });
    canary.fixture = await canary.openCluster(versions);
    if (!keepsStack) Object.assign(canary.stack.state, newStack());
  });
  const changed = requestFor(scenario, "canary", versions);
  configure(operator, canary, withAllowed(changed, keepsStack ? ["cluster-changed"] : []));
}

/** Does manual work once no job is running and no incident is going on. */
async function withoutJobs(
  { until }: Operator,
  ring: Ring,
  work: () => Promise<void>,
): Promise<void> {
  const { clock } = ring.fixture;
  await until(
    () =>
      ring.job === undefined &&
      ring.truth.periods.every((each) => each.isRegression || each.until + minute < clock.now()),
  );
  ring.unscheduled += 1;
  await work();
  ring.unscheduled -= 1;
}

/** `talosctl rollback` of a node that the regression keeps from being Ready. */
function bootPreviousSystem(ring: Ring, { symptom }: Regression): void {
  const { sim, trace } = ring.fixture;
  const node = [...sim.nodes.values()].at(-1);
  if (node === undefined || symptom !== "not-ready" || !node.isUp) return;
  if (!activePeriods(ring, symptom).some(({ isRegression }) => isRegression)) return;
  trace("operator", "talosctl rollback", node.name);
  actAs(sim, "operator", () => {
    rollback(sim, node);
  });
}

function rollbackRequest(
  fleet: Fleet,
  regression: Regression,
  affected: readonly string[],
): Properties {
  const { request: current, truth, fixture } = fleet[regression.ring];
  const { component, symptom } = regression;
  const kind = regression.reaction.rollback;
  const previous = fleet.scenario.from[component];
  if (kind === "revert" && affected.length === 0)
    return { ...current, [`${component}Version`]: previous };
  const printed = truth.jobs.findLast(
    ({ rollbackCommands }) => rollbackCommands !== undefined,
  )?.rollbackCommands;
  if (kind === "printed-commands" && printed !== undefined)
    return withConfigCommands(current, printed);
  const allowed = withAllowed(current, ["downgrade", "downgrade-manifests"]);
  if (kind === "downgrade" || kind === "revert" || affected.length === 0)
    return { ...allowed, [`${component}Version`]: previous };
  const all = [...fixture.sim.nodes.keys()];
  const last = symptom === "fallback" || symptom === "not-ready" ? all.slice(-1) : [];
  const nodes = [
    ...new Set([...(kind === "override-all" ? affected : affected.slice(-1)), ...last]),
  ];
  // Otherwise the other nodes would go on to the version.
  const held = affected.length < all.length ? { nodes } : {};
  return { ...allowed, ...held, overrides: [{ nodes, talosVersion: previous }] };
}

function withAllowed(request: Properties, hazards: readonly string[]): Properties {
  return { ...request, allow: [...(request["allow"] as readonly string[]), ...hazards] };
}

/** Nothing has happened for much longer than the soak time, and no incident is going on. */
function isStuck(fleet: Fleet): boolean {
  const { scenario, canary, production } = fleet;
  const now = canary.fixture.clock.now();
  if (now < scenario.productionDelayMs + 2 * hour) return false;
  const patienceMs = (scenario.soakHours + 2 * scenario.quietHours + 6) * hour;
  return [canary, production].every(
    ({ lastEventAt, unscheduled }) => unscheduled === 0 && now - lastEventAt > patienceMs,
  );
}

function wait({ canary, until }: Operator, ms: number): Promise<void> {
  const { clock } = canary.fixture;
  const end = clock.now() + ms;
  clock.after(ms, () => undefined);
  return until(() => clock.now() >= end);
}

function request(fleet: Fleet, ring: Ring, versions: Versions): void {
  configure(fleet, ring, requestFor(fleet.scenario, ring.name, versions));
}

/** A merge starts a job at once. */
function configure(fleet: Fleet, ring: Ring, changed: Properties): void {
  const { clock, trace } = ring.fixture;
  trace("operator", `merges ${JSON.stringify(changed)}`);
  ring.request = changed;
  ring.lastEventAt = clock.now();
  startJob(ring, fleet.canary);
}
