import assert from "node:assert/strict";
import semver from "semver";
import { hourMs, minuteMs, requests, running, type UntidyScenario } from "./scenario";
import { imageVersion } from "../../../../simulator/cluster/compatibility";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import type { SimulatedCluster, SimulatedNode } from "../../../../simulator/cluster/types";
import { existingStack } from "../../cases/existing-stack";
import { imposeCondition } from "../../connection/conditions";
import { addBystanders, largeShape } from "../../scores/large-cluster";
import { type Outage, trackOutage } from "../../scores/outages";
import { referenceClusters } from "../clusters";
import { disturbCluster, healthChecksFor, isDisturbed } from "./disturb-cluster";
import { breakNode } from "./faulty-node";
import { leadMs, longAgoMs } from "./schedule";

export const templateSettings = {
  timeouts: { runSeconds: 14_400 },
  allow: ["control-plane-downtime"],
};

export interface UntidyResult {
  /** How each hourly job has ended. */
  readonly codes: readonly (string | undefined)[];
  readonly reverts: Reverts;
  readonly errors: readonly string[];
  /** From the start of the first hourly job. */
  readonly outage: Outage;
}

/** Runs hourly jobs until one succeeds, and evaluates them by what has happened in the simulated cluster. */
export async function runUntidy(
  scenario: UntidyScenario,
  log?: (line: string) => void,
  { isCut = false } = {},
): Promise<UntidyResult> {
  const stack = await openCluster(scenario, log, isCut);
  const { sim, clock } = stack;
  const { disturbances, connection, lagSeconds } = scenario;
  if (connection) imposeCondition(sim, connection.condition, connection.seed);
  if (lagSeconds) injectDefect(sim, { kind: "slow-controllers", delayMs: lagSeconds * 1_000 });
  const cancelled = disturbances.find(({ when }) => when === "long after a cancelled job");
  const beforeMs = Math.max(minuteMs, ...disturbances.map(leadMs));
  const firstJobAt = clock.now() + beforeMs + (cancelled ? longAgoMs : 0);
  const schedules = disturbCluster(sim, scenario, firstJobAt);
  const fault = scenario.faultyNode && breakNode(sim, scenario.faultyNode);
  const wanted = requests[scenario.request];
  const request = { ...templateSettings, ...wanted, healthChecks: healthChecksFor(sim, scenario) };
  const reverts = countReverts(sim);
  if (cancelled) {
    await stack.wait(beforeMs);
    const timer = clock.after((cancelled.atMs ?? 0) / 2, stack.interrupt);
    await stack.up(request);
    timer.cancel();
  }

  if (clock.now() < firstJobAt) await stack.wait(firstJobAt - clock.now());
  const outage = trackOutage(sim, (workload) =>
    isDisturbed(sim, workload, disturbances, schedules),
  );
  const codes: (string | undefined)[] = [];
  // What follows every restart can stop a job at each node, in each hop.
  const maxJobs = 6 + 2 * sim.nodes.size;
  let undisturbedJobs = 0;
  let isHeld = false;
  let isDone = false;
  for (let at = firstJobAt; codes.length < maxJobs && undisturbedJobs < 2; at += hourMs) {
    if (at < clock.now()) continue;
    await stack.wait(at - clock.now());
    const { code, text } = await stack.up(request);
    log?.(`=== ${code}\n${text}`);
    codes.push(code);
    isHeld = code === "NODE_FELL_BACK_BEFORE";
    isDone = code === "done" || code === "same";
    if (isHeld || isDone) break;
    if (![...schedules, fault].some((each) => each?.wasOnSince(at))) undisturbedJobs += 1;
  }

  const isUpgraded = [...sim.nodes.values()]
    .map(versionsOf)
    .every(
      ({ talos, kubelet }) => talos === wanted.talosVersion && kubelet === wanted.kubernetesVersion,
    );
  // No test can distinguish that from a guilty release.
  const hasFailedTwice = fault?.hasReturned() === true;
  const errors = Object.entries({
    "the release is held": isHeld && !hasFailedTwice,
    "the control plane went back": reverts.apiServer > 0,
    "more than one reboot for a rollback": reverts.talos > 1 && !hasFailedTwice,
    "the upgrade did not finish": !isHeld && !(isDone && isUpgraded),
  }).flatMap(([error, hasOccurred]) => (hasOccurred ? error : []));
  return { codes, reverts, errors, outage: outage() };
}

async function openCluster(
  { cluster }: UntidyScenario,
  log: ((line: string) => void) | undefined,
  isCut: boolean,
) {
  const reference = referenceClusters.find(({ name }) => name === cluster);
  const [controlPlanes, workers] = cluster.split("+").map(Number);
  const options = reference?.options ?? { controlPlanes, workers };
  const stack = await existingStack({ ...options, ...running }, running, {
    isCut,
    onLine: ({ at, text }) => log?.(`${Math.round(at / 1_000)}s ${text}`),
  });
  reference?.install(stack.sim, (...choices) => (choices[0] ?? assert.fail())[1]);
  if (cluster === largeShape) addBystanders(stack.sim);
  return stack;
}

function versionsOf({ running: system, kubelet, staticPods }: SimulatedNode) {
  return {
    talos: semver.coerce(system.talosVersion)?.version,
    kubelet: imageVersion(kubelet.image),
    apiServer: imageVersion(staticPods.get("kube-apiserver")?.image ?? ""),
  };
}

/** How often a part of a node has returned to an older version. */
type Reverts = Record<keyof ReturnType<typeof versionsOf>, number>;

/** The result keeps counting. */
export function countReverts(sim: SimulatedCluster): Reverts {
  const reverts = { talos: 0, kubelet: 0, apiServer: 0 };
  const seen = new Map<string, string>();
  const note = (node: string, part: keyof Reverts, current: string | undefined): void => {
    const previous = seen.get(node + part);
    if (current === undefined || current === previous) return;
    seen.set(node + part, current);
    const [from, to] = [previous, current].map((text) => /\d+\.\d+\.\d+/.exec(text ?? "")?.[0]);
    if (from && to && semver.lt(to, from)) reverts[part] += 1;
  };
  addOperator(sim, () => {
    for (const { name, running: system, kubelet, staticPods } of sim.nodes.values()) {
      note(name, "talos", system.talosVersion);
      note(name, "kubelet", kubelet.image);
      note(name, "apiServer", staticPods.get("kube-apiserver")?.image);
    }
  });
  return reverts;
}
