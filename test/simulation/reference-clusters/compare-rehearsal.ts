import assert from "node:assert/strict";
import { type ClusterCopy, readCopy } from "../../../cli/rehearse/cluster-copy";
import { anonymized } from "../../../cli/rehearse/copy/anonymize";
import { parseSavedCluster } from "../../../cli/rehearse/copy/schema";
import { summarize } from "../../../cli/rehearse/summary";
import { differenceInPlan, runScenario } from "../../../cli/rehearse/run-scenario";
import { parseRequest } from "../../../provider/inputs/parse-request";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { UpgradeReport } from "../../../provider/model/state";
import { observe } from "../../../provider/observe/observe";
import { makePlan } from "../../../provider/plan/make-plan";
import { inProcessPorts, runInVirtualTime } from "../../../simulator/in-process";
import { memoryFiles } from "../../../simulator/in-process/memory-files";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import {
  workloadNodes,
  workloadObject,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { placeReplicas } from "../../../simulator/cluster/kubernetes/deployments";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import type { CaseCluster } from "../cases/case-cluster";
import { startProcess } from "../runner/engine-process";
import { newStack, type Reason, up } from "../runner/pulumi";
import { talosconfig } from "../runner/fixture";
import { applyRemedy } from "./remedies";
import { drawScenario } from "./upgrade-cluster";
import { inMemoryContext } from "../../../provider/inputs/backup-directory";

/** What a rehearsal predicts, and what an upgrade's report records. */
export interface Result {
  /** `done`, or the code of the error or of the first blocker. */
  readonly outcome: string;
  readonly order: readonly string[];
  /** Sorted. */
  readonly paused: readonly string[];
}

function resultOf(outcome: string, report: UpgradeReport | undefined): Result {
  const tracks = (report?.tracks ?? []).filter(({ stretches }) => stretches.length > 0);
  const start = ({ stretches }: (typeof tracks)[number]): number =>
    Date.parse(stretches[0]?.from ?? "");
  const nodes = tracks.filter(({ of }) => of === "node").toSorted((a, b) => start(a) - start(b));
  const paused = tracks.filter(({ of }) => of === "workload").map(({ name }) => name);
  return { outcome, order: nodes.map(({ name }) => name), paused: paused.sort() };
}

/** Copies the cluster as `rehearse --save` does, and reads that file again. */
export async function copyOf(
  { sim, clock }: CaseCluster,
  given: Properties,
  endpoint: readonly string[] = [],
): Promise<ClusterCopy> {
  const parsed = parseRequest(
    { ...given, talosconfig: "none", backup: { directory: "/backups" } },
    inMemoryContext,
  );
  assert.ok(parsed.kind === "request", JSON.stringify(parsed));
  const { request } = parsed;
  const ports = inProcessPorts(sim, { talosctlVersion: "1.13.0" });
  const snapshot = await runInVirtualTime({ clock }, observe(ports, request));
  const inspection = { talos: ports.talosInspection, kubernetes: ports.kubernetesInspection };
  const cluster = {
    name: sim.options.clusterName,
    kubernetes: ports.kubernetes,
    inspection,
    endpointAddresses: () => Promise.resolve(endpoint),
  };
  const { plan } = makePlan(snapshot, request);
  const copy = await runInVirtualTime(
    { clock },
    readCopy(cluster, { snapshot, plan, request, given }),
  );
  const saved = parseSavedCluster(JSON.stringify(copy));
  assert.ok(saved.kind === "copy", JSON.stringify(saved));
  return saved.copy;
}

export async function rehearse(copy: ClusterCopy): Promise<Result> {
  assert.equal(await differenceInPlan(copy), undefined);
  const { problem, upgrade } = summarize(copy, [await runScenario(copy, { seed: 0, faults: [] })]);
  const paused = upgrade?.pauses.map(({ workload }) => workload) ?? [];
  return { outcome: problem?.code ?? "done", order: upgrade?.order ?? [], paused: paused.sort() };
}

/** Rehearses the anonymous copy, and translates the result back to the names of the copy. */
export async function rehearseAnonymously(copy: ClusterCopy): Promise<Result> {
  const anonymous = anonymized(copy);
  const namesIn = ({ nodes, workloads }: ClusterCopy): readonly string[] => [
    ...nodes.map(({ name }) => name),
    ...workloads.map(({ namespace, name }) => `${namespace}/${name}`),
  ];
  const [names, placeholders] = [namesIn(copy), namesIn(anonymous)];
  const original = (placeholder: string): string =>
    names[placeholders.indexOf(placeholder)] ?? placeholder;
  const { outcome, order, paused } = await rehearse(anonymous);
  return { outcome, order: order.map(original), paused: paused.map(original).sort() };
}

/** Runs `pulumi up` on the cluster itself. */
export async function upgrade(
  { sim, clock }: CaseCluster,
  request: Properties,
): Promise<{ readonly result: Result; readonly blockers: readonly Reason[] }> {
  const { lifecycle } = startProcess({
    sim,
    files: memoryFiles(),
    name: "upgrade",
    onLine: () => undefined,
  });
  const stack = newStack();
  const news = { talosconfig: await talosconfig(), ...request };
  const outcome = await runInVirtualTime({ clock }, up(lifecycle, stack, news));
  const code = outcome.kind === "done" ? "done" : (outcome.reasons[0]?.code ?? "");
  const report = stack.outputs["report"] as UpgradeReport | undefined;
  return {
    result: resultOf(code, report),
    blockers: outcome.kind === "refused" ? outcome.reasons : [],
  };
}

/** Adds a Deployment in `default` with a pod on each of the nodes. */
export function placeWorkload(sim: SimulatedCluster, name: string, nodes: readonly string[]): void {
  const options = { namespace: "default", name, image: pauseImage, replicas: nodes.length };
  changeAndConverge(sim, () => {
    const deployment = internalsOf(sim).store.create(workloadObject("Deployment", options));
    placeReplicas(
      sim,
      deployment,
      nodes.map((node) => sim.nodes.get(node)),
    );
  });
}

/** After months in service, replicas are not spread as a fresh scheduler would spread them. */
function scatterWorkloads(sim: SimulatedCluster, seed: number): void {
  const random = seededRandom(seed);
  const nodes = workloadNodes(sim).map(({ name }) => name);
  for (const [index, replicas] of [1, 2, 2, 2, 3].entries()) {
    const drawn = Array.from({ length: replicas }, () => nodes[random.integer(nodes.length)] ?? "");
    placeWorkload(sim, `scattered-${index}`, drawn);
  }
}

export interface Comparison {
  readonly title: string;
  readonly copy: ClusterCopy;
  readonly rehearsed: Result;
  readonly upgraded: Result;
}

/** Rehearses the reference cluster of a seed, then upgrades it. The remedies of blockers are applied first. */
export async function compareRehearsal(seed: number): Promise<Comparison> {
  const { title, cluster, ...scenario } = drawScenario(seed);
  scatterWorkloads(cluster.sim, seed);
  let { request } = scenario;
  for (let attempt = 0; attempt < 10; attempt += 1) {
    const copy = await copyOf(cluster, request);
    const { result: upgraded, blockers } = await upgrade(cluster, request);
    if (blockers.length === 0) {
      const rehearsed = await rehearse(copy);
      // For a single node, a rehearsal also lists bare pods and those that serve only their node, which a run does not watch.
      const paused = rehearsed.paused.filter(
        (name) => copy.nodes.length > 1 || isWatched(copy, name),
      );
      return { title, copy, upgraded, rehearsed: { ...rehearsed, paused } };
    }
    for (const blocker of blockers) request = applyRemedy(cluster.sim, request, blocker);
  }
  assert.fail(`${title}: the remedies do not help`);
}

function isWatched({ workloads }: ClusterCopy, workload: string): boolean {
  return workloads.some(
    ({ kind, namespace, name, hasDowntime }) =>
      `${namespace}/${name}` === workload &&
      (kind === "Deployment" || kind === "StatefulSet" || hasDowntime === true),
  );
}

/** Fails unless the rehearsal of a seed's cluster predicts its upgrade. Returns how many workloads paused. */
export async function assertFaithful(seed: number): Promise<number> {
  const comparison = await compareRehearsal(seed);
  const { title, rehearsed, upgraded } = comparison;
  const unpredictable = unpredictableCanaries(comparison);
  const compared = ({ order, ...rest }: Result) => ({
    ...rest,
    seed,
    title,
    nodes: order.toSorted(),
    order: order.filter((node) => !unpredictable.includes(node)),
  });
  assert.deepEqual(compared(rehearsed), compared(upgraded));
  return upgraded.paused.length;
}

/** The first kubelet is chosen by its node's pods, which a rollout still moves after the copy was made. */
function unpredictableCanaries({ copy, rehearsed, upgraded }: Comparison): readonly string[] {
  const hasRollout = copy.workloads.some(({ name }) => name === "checkout");
  const changesKubelets = copy.plan.some((change) => /kubernetes/i.test(change));
  if (!hasRollout || !changesKubelets) return [];
  return [rehearsed, upgraded].flatMap(
    ({ order }) => order.find((node) => node.includes("worker")) ?? [],
  );
}
