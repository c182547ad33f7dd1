import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { watchInvariants } from "../../../simulator/invariants";
import { harmOf } from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { caseCluster, type CaseCluster } from "../cases/case-cluster";
import { cordonedNodes } from "../node-objects";
import type { Reason } from "../runner/pulumi";
import { choose } from "../scenario/choose";
import { invariantOptions } from "../oracle/check-success";
import { drawOperator, type Pick, type ReferenceCluster, referenceClusters } from "./clusters";
import { watchKilledWork } from "./killed-work";
import { applyRemedy } from "./remedies";
import { drawDocumentsCluster } from "../scenario/generate-documents";
import { withOverrides } from "../scenario/generate-overrides";
import { detachedPods } from "../../../simulator/invariants/replacements";

/** A cluster with the request for its upgrade. */
export interface Scenario {
  readonly title: string;
  readonly cluster: CaseCluster;
  readonly request: Properties;
}

/** Talos and Kubernetes, from and to. Up to 1.12 Talos drains the node a second time. */
export const upgrades = {
  legacy: ["1.12.0", "1.34.1", "1.13.0", "1.35.1"],
  lifecycle: ["1.13.0", "1.34.1", "1.13.9", "1.35.1"],
  patch: ["1.13.0", "1.35.1", "1.13.9", "1.35.1"],
  twoMinors: ["1.11.6", "1.33.1", "1.13.0", "1.35.1"],
  documents: ["1.14.1", "1.35.1", "1.14.8", "1.36.1"],
} as const;

type Upgrade = (typeof upgrades)[keyof typeof upgrades];

const usual: Pick = (...choices) => (choices[0] ?? assert.fail())[1];

/** All settings are defaults, except that a single node allows `control-plane-downtime`. */
export function scenarioOf(
  { name, options, install }: ReferenceCluster,
  [talos, kubernetes, talosVersion, kubernetesVersion]: Upgrade = upgrades.legacy,
  pick = usual,
): Scenario {
  const cluster = caseCluster({ ...options, talosVersion: talos, kubernetesVersion: kubernetes });
  install(cluster.sim, pick);
  const allow = options.controlPlanes === 1 ? ["control-plane-downtime"] : [];
  const title = `${name}, Talos ${talos} to ${talosVersion}`;
  return { title, cluster, request: { talosVersion, kubernetesVersion, allow } };
}

/** Seeds take the clusters in turn, and draw the versions, overrides and the options of the add-ons. */
export function drawScenario(seed: number): Scenario {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1) >>> 0);
  const pick: Pick = (...choices) => choose(random, choices);
  const { options, ...reference } =
    referenceClusters[seed % referenceClusters.length] ?? assert.fail();
  const { legacy, lifecycle, patch, twoMinors } = upgrades;
  const upgrade = pick<Upgrade>([4, legacy], [3, lifecycle], [3, patch], [1, twoMinors]);
  const layout = drawDocumentsCluster(seed)?.options;
  const scenario = scenarioOf(
    { ...reference, options: { ...options, ...layout, seed } },
    layout === undefined ? upgrade : upgrades.documents,
    pick,
  );
  if (pick([1, true], [1, false])) drawOperator(scenario.cluster.sim, pick);
  const request = withOverrides(scenario.request, scenario.cluster.sim, { seed, percent: 40 });
  return { ...scenario, request };
}

/** The run stopped after its first change. */
export class StoppedHalfWay extends Error {}

/**
 * Previews and upgrades the cluster, and applies the printed remedy of every blocker. Returns the codes of the
 * blockers. Throws unless the upgrade then completes without harm, killed work, leftovers or idle waits.
 */
export async function upgradeUnattended({
  cluster,
  request,
}: Omit<Scenario, "title">): Promise<readonly string[]> {
  const { sim, up, preview } = cluster;
  const blockers: Reason[] = [];
  const killed = watchKilledWork(sim);
  for (;;) {
    const invariants = watchInvariants(sim, invariantOptions(request));
    const longestIdleMs = watchIdleTime(sim);
    const outcome = await up(request);
    const violations = invariants.finish();
    if (outcome.kind === "done") {
      assert.deepEqual(violations, []);
      assert.deepEqual([...killed], [], "work was killed");
      assert.ok(longestIdleMs() <= idleLimitMs, `idle for ${longestIdleMs()} ms`);
      break;
    }
    const texts = outcome.reasons.map(({ text }) => text).join("\n");
    if (hasChanged(sim)) throw new StoppedHalfWay(texts);
    assert.ok(blockers.length < 10, `the remedies do not help: ${texts}`);
    blockers.push(...outcome.reasons);
    for (const reason of outcome.reasons) request = applyRemedy(sim, request, reason);
  }
  assert.equal(await preview(request), "", "nothing is pending");
  assert.deepEqual(cordonedNodes(sim), []);
  assert.deepEqual(detachedPods(sim), []);
  const annotations = sim.kubernetes
    .list("Node")
    .flatMap(({ metadata }) => Object.keys(metadata.annotations ?? {}));
  assert.deepEqual(
    annotations.filter((key) => key.startsWith("talos-upgrade.")),
    [],
  );
  // A single node takes everything down. A remedy or Longhorn's drain policy may accept downtime, too.
  const mayStopVolumes = sim.kubernetes
    .list("Setting")
    .some((setting) => JSON.stringify(setting).includes("allow-if-replica-is-stopped"));
  if (sim.nodes.size > 1 && blockers.length === 0 && !mayStopVolumes)
    assert.deepEqual(harmOf(sim), []);
  return [...new Set(blockers.map(({ code }) => code))];
}

function isOurChange({ isMutation, by, detail }: SimulatedCluster["log"][number]): boolean {
  return isMutation && by === undefined && !detail.startsWith("Lease ");
}

/** Whether a run has changed anything besides its Lease. */
export function hasChanged({ log }: SimulatedCluster): boolean {
  return log.some(isOurChange);
}

/** Polls and confirmations take less. Every timeout is longer. */
const idleLimitMs = 100_000;

/** At its end, a run watches the workloads of the last nodes. */
const lastWatchMs = 120_000;

/** The longest time in which nothing happened in the cluster before the run went on, so that it waited for nothing. */
function watchIdleTime(sim: SimulatedCluster): () => number {
  let [previous, latest, longest] = [sim.clock.now(), sim.clock.now(), 0];
  const note = (): void => {
    if (sim.clock.now() > latest) [previous, latest] = [latest, sim.clock.now()];
  };
  internalsOf(sim).store.onChange((kind) => {
    if (kind !== "Lease") note();
  });
  sim.listeners.add((change) => {
    if (
      change.kind === "etcd" ||
      (change.kind === "log" && change.entry.detail.startsWith("Lease "))
    )
      return;
    note();
    const isStep =
      change.kind === "log" && /^(?:cordon|evict|uncordon)$|upgrade$/.test(change.entry.action);
    if (isStep && isOurChange(change.entry)) longest = Math.max(longest, latest - previous);
  });
  return () => Math.max(longest, sim.clock.now() - latest - lastWatchMs);
}
