import { virtualClock } from "../../../simulator/cluster/clocks";
import { createCluster } from "../../../simulator/cluster/create-cluster";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import { happens, logarithmic } from "./choose";
import { drawCluster, drawDefects, drawMove, drawRequest } from "./generate-cluster";
import { drawDocumentsCluster } from "./generate-documents";
import { drawActions, drawFaults, drawFurtherFaults, drawSlowDrains } from "./generate-faults";
import { withOverrides } from "./generate-overrides";
import { withOwner } from "./generate-owner";
import { withReboots } from "./generate-reboots";
import {
  withDescribedOperator,
  withEverythingOverruled,
  withInterruptedWork,
  withKubeletDrains,
  withSoakAndLeftPods,
  withSurge,
  withLocalData,
} from "./generate-settings";
import { withDefaultWaves, withWaveCluster } from "./generate-waves";
import { withRareCases } from "./rare-cases";
import type { Kill, Scenario } from "./scenario";

/** The same seed always gives the same scenario. */
export function generateScenario(seed: number): Scenario {
  const random = seededRandom(seed);
  // Neighbouring seeds give similar first numbers, so these are thrown away.
  for (let turn = 0; turn < 4; turn += 1) random.integer(2);
  const drawn = drawMove(random);
  const onDocuments = drawDocumentsCluster(seed);
  const move = onDocuments?.move ?? drawn;
  const options = withWaveCluster(
    { ...drawCluster(random, seed, move), ...onDocuments?.options },
    seed,
  );
  const request = drawRequest(random, options, move);
  // Used only for the names of nodes and objects. Running the scenario creates its own cluster.
  const sim = createCluster(options, virtualClock());
  const slowDrains = drawSlowDrains(random, sim);
  const initial = drawDefects(random, sim).filter(
    ({ kind }) => kind !== "long-grace-period" || slowDrains.defects.length === 0,
  );
  const defects = [...initial, ...slowDrains.defects];
  for (const defect of defects) injectDefect(sim, defect);
  const scenario: Scenario = {
    seed,
    sim: options,
    defects,
    request: withOverrides(request, sim, { seed, percent: 20 }),
    faults: [
      ...drawFaults(random, sim, move.to.talos),
      ...slowDrains.faults,
      ...drawFurtherFaults(seed, sim, move.to.talos),
    ],
    actions: drawActions(random, sim, options),
    kills: [1, 2, 3].flatMap((run) =>
      happens(random, run === 1 ? 38 : 8) ? [drawKill(random, run)] : [],
    ),
    refreshes: happens(random, 15) ? [1 + random.integer(3)] : [],
    destroys: happens(random, 5),
  };
  const workers = [...sim.nodes.values()]
    .filter(({ role }) => role === "worker")
    .map(({ name }) => name);
  const complete = withInterruptedWork(
    withDescribedOperator(
      withSoakAndLeftPods(withRareCases(withDefaultWaves(scenario, workers), move)),
    ),
  );
  const nodes = [...sim.nodes.keys()];
  const configured = withReboots(
    withOwner(withKubeletDrains(withSurge(withLocalData(complete, nodes))), nodes),
    nodes,
  );
  // It draws nothing, so that every seed keeps its other settings.
  return seed % 40 === 28 ? withEverythingOverruled(configured) : configured;
}

function drawKill(random: Random, run: number): Kill {
  const isEarly = happens(random, 30);
  return {
    run,
    event: isEarly ? logarithmic(random, 5_000) : 1 + random.integer(5_000),
    pauseMs: 1_000 * logarithmic(random, 3_600),
  };
}
