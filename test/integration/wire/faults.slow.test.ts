import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { announce } from "../../../simulator/cluster/record";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { skipBecause } from "../../support/skip-because";
import { watchOneRun } from "../../simulation/assertions";
import { talosctlBinary } from "./wire-cluster";
import { ahead, atMost, waitUntil } from "./wait-until";
import { openWireRoll, type RollEnd, type WireRoll, type WireRollOptions } from "./wire-roll";
import { type FaultCase, faultCases, wrongWords } from "./fault-cases";

/** Clusters in parallel, because they mostly wait. */
const atOnce = 8;
const from = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
const request = {
  talosVersion: "1.13.9",
  upgradeType: "os",
  allow: ["control-plane-downtime"],
};

/** The results of a story, which its test then checks. */
interface Played {
  readonly first: RollEnd;
  /** What was not as requested after the first run. */
  readonly missing: readonly string[];
  readonly fired: number;
  readonly second: RollEnd;
  /** What was not as requested after the second run. */
  readonly left: readonly string[];
  readonly sim: SimulatedCluster;
  readonly told: readonly string[];
}

/** Each fault has its own cluster, with the real talosctl. */
describe("faults with talosctl 1.13.0 against Talos 1.13.0", function () {
  // World time is fifty times faster: if the machine is busy for a second, a minute is lost, and the story changes.
  this.retries(2);
  const scenarios = [...faultCases, ...wrongWords];
  const plays = new Map<(typeof scenarios)[number], () => Promise<Played>>();

  before(async function () {
    const binary = await talosctlBinary("1.13.0");
    if ("reason" in binary) skipBecause(this, binary.reason);
    const oneOfFew = atMost(atOnce);
    for (const each of scenarios) {
      const play = () =>
        "fault" in each ? playFault(each, binary.path) : playWord(each, binary.path);
      plays.set(
        each,
        ahead(() => oneOfFew(play)),
      );
    }
  });

  for (const each of scenarios) {
    const title = each.title ?? ("fault" in each ? each.fault.kind : "");
    it(`${title}: ${each.end}`, async () => {
      const played = await plays.get(each)?.();
      assert.ok(played);
      assertScenario(played, each);
      assert.ok(played.fired > 0, "the fault has struck");
    });
  }
});

function assertScenario(played: Played, { end }: Pick<FaultCase, "end">): void {
  const { first, second, sim, told } = played;
  const report = told.slice(-15).join("\n");
  assert.equal(first.kind === "done" ? "done" : first.code, end, `${textOf(first)}\n${report}`);
  // A successful run has reached the request, and a failed one has not.
  assert.equal(played.missing.length === 0, end === "done", played.missing.join("; "));
  assert.equal(second.kind, "done", textOf(second));
  assert.deepEqual(played.left, []);
  assert.deepEqual(sim.violations, []);
}

function textOf(end: RollEnd): string {
  return end.kind === "done" ? "done" : end.message;
}

async function playFault(each: FaultCase, talosctl: string): Promise<Played> {
  const { sim = {}, request = {}, wishAfter = {} } = each;
  const options = { sim, request, wishAfter, talosctl };
  return play(options, async (roll) => {
    const { sim } = roll.simulator;
    const clear = armWhenDue(sim, each);
    const first = await roll.up();
    const missing = missingIn(sim);
    clear();
    return { first, missing, fired: sim.fired.get(each.fault.kind) ?? 0 };
  });
}

function playWord({ wrapper }: (typeof wrongWords)[number], talosctl: string): Promise<Played> {
  const sim = { controlPlanes: 1, workers: 0, workloads: [] };
  return play({ sim, wrapper, talosctl }, async (roll) => {
    const first = await roll.up();
    const missing = missingIn(roll.simulator.sim);
    roll.straighten();
    return { first, missing, fired: 1 };
  });
}

/** Runs the story with the fault, and once more after the fault. */
async function play(
  options: Omit<WireRollOptions, "request"> & Pick<FaultCase, "request" | "wishAfter">,
  firstRun: (roll: WireRoll) => Promise<Pick<Played, "first" | "missing" | "fired">>,
): Promise<Played> {
  const roll = await openWireRoll({
    ...options,
    sim: { ...from, ...options.sim },
    request: { ...request, ...options.request },
  });
  try {
    const { sim } = roll.simulator;
    const watched = watchOneRun(sim, {});
    const first = await firstRun(roll);
    watched.finish();
    await waitUntil("every node is ready", () => isSettled(sim), 60_000);
    const hasFallen = first.first.kind === "failed" && /BACK|MAINTENANCE/.test(first.first.code);
    const retryFallback = hasFallen ? [...sim.nodes.keys()] : [];
    const watchedAgain = watchOneRun(sim, { retryFallback });
    const retries = retryFallback.map((node) => `retry-fallback:${node}`);
    const allow = [...request.allow, ...retries];
    const second = await roll.up({ allow, timeouts: {}, ...options.wishAfter });
    watchedAgain.finish();
    return { ...first, second, left: missingIn(sim), sim, told: roll.told() };
  } finally {
    await roll.close();
  }
}

function isSettled({ nodes }: SimulatedCluster): boolean {
  return [...nodes.values()].every(({ isUp, ready, sequence }) => isUp && ready && !sequence);
}

/** Differences between the world and the request. */
function missingIn({ nodes, options }: SimulatedCluster): readonly string[] {
  return [...nodes.values()].flatMap(({ name, running, ready }) => [
    ...(running.talosVersion === request.talosVersion
      ? []
      : [`${name} runs ${running.talosVersion}`]),
    ...(running.schematicId === options.schematic?.id ? [] : [`${name} has another schematic`]),
    ...(running.extensions.length > 0 ? [] : [`${name} has lost its extensions`]),
    ...(ready ? [] : [`${name} is not ready`]),
  ]);
}

/** Starts the fault now or at its moment. Returns the function that ends it. */
function armWhenDue(sim: SimulatedCluster, { fault, since, lastsMs }: FaultCase): () => void {
  let clear: (() => void) | undefined;
  const arm = (): void => {
    const disarm = armFault(sim, fault);
    clear = () => {
      disarm();
      tellListeners(sim, fault);
    };
    tellListeners(sim, fault);
    if (lastsMs !== undefined) sim.clock.after(lastsMs, clear);
  };
  if (since === undefined) arm();
  else atAction(sim, since, arm);
  return () => clear?.();
}

/** Tells the sandbox's servers that the node has changed. */
function tellListeners(sim: SimulatedCluster, fault: FaultCase["fault"]): void {
  if ("node" in fault) announce(sim, { kind: "node", node: fault.node });
}

function atAction(sim: SimulatedCluster, action: string, happen: () => void): void {
  const listener: Parameters<SimulatedCluster["listeners"]["add"]>[0] = (change) => {
    if (change.kind !== "log" || change.entry.action !== action) return;
    sim.listeners.delete(listener);
    happen();
  };
  sim.listeners.add(listener);
}
