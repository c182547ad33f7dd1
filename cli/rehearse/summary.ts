import { type CurrentStack, render } from "../../provider/errors/render";
import type { UpgradeReport } from "../../provider/model/state";
import { groupBy, nameOf } from "../../provider/model/text";
import { type Chart, chartOf, type Row, timeSpent } from "../report/chart";
import type { ClusterCopy } from "./cluster-copy";
import type { CopiedNode, CopiedWorkload } from "./copy/schema";
import type { FailureKind } from "./scenarios";
import type { ScenarioResult } from "./run-scenario";
import { surgeObstacles } from "../../provider/model/surge";
import { fieldsOf } from "../../provider/model/fields";

/** What the simulation runs showed. */
export interface Summary {
  /** The error of a fault-free run. If there is one, nothing else is reported. */
  readonly problem: ScenarioResult["problem"];
  /** Undefined unless a fault-free run finished and none failed. */
  readonly upgrade: SimulatedUpgrade | undefined;
  readonly failures: readonly FailureOutcome[];
}

/** The fault-free run of median duration. */
export interface SimulatedUpgrade {
  readonly report: UpgradeReport;
  readonly durationMs: number;
  readonly shortestMs: number;
  readonly longestMs: number;
  readonly apiDowntimeMs: number;
  /** Names of the nodes, in the order of their first upgrade. */
  readonly order: readonly string[];
  /** Longest first. */
  readonly pauses: readonly Pause[];
}

export interface Pause {
  /** `namespace/name`. */
  readonly workload: string;
  readonly ms: number;
  readonly reason: string;
}

/** One kind of failure on nodes of one role, where it had the same outcome on each. */
export interface FailureOutcome {
  readonly kind: FailureKind;
  readonly role: CopiedNode["role"];
  readonly nodes: readonly string[];
  /** The error that stops the upgrade; null if it completes. */
  readonly code: string | null;
  /** For the first of the nodes. */
  readonly remedy: string;
  readonly losesQuorum: boolean;
}

/** With fewer than three voting members, etcd has no quorum while one is down. */
export function toleratesNodeLoss(etcdVoters: number): boolean {
  return etcdVoters >= 3;
}

export function controlPlaneOf({ nodes }: ClusterCopy): readonly string[] {
  return nodes.filter(({ role }) => role === "controlplane").map(({ name }) => name);
}

export function summarize(
  copy: ClusterCopy,
  results: readonly ScenarioResult[],
  etcdVoters = controlPlaneOf(copy).length,
  stack?: CurrentStack,
): Summary {
  const faultFree = results.filter(({ faults }) => faults.length === 0);
  const problem = faultFree.find((run) => run.problem !== undefined)?.problem;
  // A failure scenario says nothing unless the same upgrade succeeds without the failure.
  if (problem !== undefined || faultFree.length === 0)
    return { problem, upgrade: undefined, failures: [] };
  const isRedundant = toleratesNodeLoss(etcdVoters);
  return {
    problem,
    upgrade: medianUpgrade(copy, faultFree, isRedundant),
    failures: outcomesOf(copy, results, isRedundant, stack),
  };
}

function medianUpgrade(
  copy: ClusterCopy,
  runs: readonly ScenarioResult[],
  isRedundant: boolean,
): SimulatedUpgrade | undefined {
  const byLength = runs
    .map((run) => ({ ...run, picture: chartOf(run.report) }))
    .toSorted((left, right) => left.picture.length - right.picture.length);
  const median = byLength[Math.floor(byLength.length / 2)];
  if (median === undefined) return undefined;
  const { report, picture } = median;
  const nodes = picture.rows.filter(({ of, bars }) => of === "node" && bars.length > 0);
  const controlPlane = controlPlaneOf(copy);
  const servers = nodes.filter(({ name }) => controlPlane.includes(name));
  const outageMs = servers.reduce((sum, row) => sum + timeRebooting(row), 0);
  // Of two API servers, one keeps running during a reboot, but etcd has no quorum.
  const apiOutageMs = controlPlane.length === 1 ? median.apiDowntimeMs : outageMs;
  return {
    report,
    durationMs: picture.length,
    shortestMs: byLength[0]?.picture.length ?? 0,
    longestMs: byLength.at(-1)?.picture.length ?? 0,
    apiDowntimeMs: isRedundant ? 0 : apiOutageMs,
    order: nodes.map(({ name }) => name),
    pauses: pausesOf(copy, picture, copy.nodes.length === 1 ? outageMs : 0),
  };
}

/** A node is back only at some point of the verification that follows its reboot. That of a kubelet stops no pod. */
function timeRebooting({ bars }: Row): number {
  const changes = bars.filter(({ does }) => does === "installs" || does === "reboots");
  const afterReboots = bars.filter(
    (bar) => changes.findLast(({ from }) => from <= bar.from)?.does === "reboots",
  );
  return timeSpent({ bars }, "reboots") + timeSpent({ bars: afterReboots }, "settles");
}

/** `outageMs` is how long the only node is down: that stops every workload, also those that the run does not watch. */
function pausesOf(copy: ClusterCopy, { rows }: Chart, outageMs: number): readonly Pause[] {
  const workloads = new Map(
    copy.workloads
      .filter(({ isFailing }) => isFailing !== true)
      .map((workload) => [nameOf(workload), workload]),
  );
  const observed = new Map(
    rows.filter(({ of }) => of === "workload").map((row) => [row.name, timeSpent(row)]),
  );
  const hasSurge = fieldsOf(copy.arguments["drain"])["surge"] === true;
  const names = new Set([...observed.keys(), ...(outageMs > 0 ? workloads.keys() : [])]);
  return [...names]
    .map((workload) => ({
      workload,
      ms: Math.max(observed.get(workload) ?? 0, outageMs),
      reason: outageMs > 0 ? "only node" : reasonToPause(workloads.get(workload), hasSurge),
    }))
    .toSorted((left, right) => right.ms - left.ms);
}

function reasonToPause(workload: CopiedWorkload | undefined, hasSurge: boolean): string {
  if (workload?.node !== undefined) return `volume on ${workload.node}`;
  if (workload?.allowedNodes?.length === 1)
    return `can run only on ${workload.allowedNodes.join()}`;
  const reason = workload?.replicas === 1 ? "one replica" : "all ready replicas on one node";
  const obstacle = workload?.kind === "Deployment" ? workload.surgeObstacle : "kind";
  return hasSurge && obstacle ? `${reason}; ${surgeObstacles[obstacle]}` : reason;
}

function outcomesOf(
  copy: ClusterCopy,
  results: readonly ScenarioResult[],
  isRedundant: boolean,
  stack: CurrentStack | undefined,
): readonly FailureOutcome[] {
  const controlPlane = controlPlaneOf(copy);
  const outcomes = results.flatMap(({ faults, problem, lostQuorum }) =>
    faults.map(({ kind, node }): FailureOutcome => {
      const isVoter = controlPlane.includes(node);
      return {
        kind: kind as FailureKind,
        role: isVoter ? "controlplane" : "worker",
        nodes: [node],
        code: problem?.code ?? null,
        remedy: render(problem?.next ?? "", stack),
        // The invariant checker reports only avoidable losses, and counts the planned reboots of two members among them.
        losesQuorum: isRedundant ? lostQuorum : isVoter && kind === "node-stays-down",
      };
    }),
  );
  const groups = groupBy(outcomes, ({ kind, role, code, losesQuorum }) =>
    JSON.stringify([kind, role, code, losesQuorum]),
  );
  return [...groups.values()].flatMap(([first, ...others]) =>
    first === undefined
      ? []
      : { ...first, nodes: [first, ...others].flatMap(({ nodes }) => nodes) },
  );
}
