import type { StepDurations, UpgradeReport } from "../../provider/model/state";
import { lengthOf, type Stretch, type Track } from "../../provider/model/timeline";
import { defaultDurations } from "../../simulator/cluster/create-cluster";
import type { Durations } from "../../simulator/cluster/types";
import type { ClusterCopy } from "./cluster-copy";
import { sampleWorkloads } from "./sample-workloads";
import { runScenario } from "./run-scenario";

/** The simulator's durations that make up each phase of a node's upgrade. */
const nodePhases: Readonly<Record<string, readonly (keyof Durations)[]>> = {
  drains: ["podTermination", "podStart"],
  installs: ["pullImage", "install", "stopServices"],
  reboots: ["boot", "kubeletReady", "etcdRejoin"],
  settles: ["staticPodsReady"],
};

const kubernetesSteps = ["Upgrade Kubernetes", "Upgrade the kubelets"];

/** Half of a Kubernetes upgrade is spent pulling images. Where there is one, it overrides the scale of `pullImage`. */
const kubernetesDurations: readonly (keyof Durations)[] = [
  "pullImage",
  "staticPodRestart",
  "kubeletRestart",
];

/** One drain that was stuck last time must not make every pod so slow that the simulated drains time out. */
const maxDrainRatio = 5;

/** What is known about the speed of this cluster. */
interface Measurements {
  /** What `plan` estimates with. It sets the total. */
  readonly durations: Required<StepDurations>;
  /** The cluster's last upgrade. It only divides a node's time among the phases. */
  readonly report: UpgradeReport | undefined;
}

/** Durations with which the simulator takes as long per node, and per Kubernetes upgrade, as `plan` assumes. */
export async function calibrate(
  copy: ClusterCopy,
  { durations, report }: Measurements,
): Promise<ClusterCopy["durations"]> {
  // On a single node, Talos 1.12 waits five minutes for any PDB. Scaling that away would shorten the reboot.
  const workloads = copy.nodes.length === 1 ? [] : sampleWorkloads(copy).workloads;
  // If this crashes or fails, so does the simulation proper, which reports it.
  const baseline = await simulate({ ...copy, workloads, durations: {} });
  if (baseline === undefined) return {};
  const { tracks } = baseline;

  const reboots = withoutKubernetes(tracks);
  const nodeMs = meanNodeMs({ ...baseline, tracks: reboots }, durations);
  const wanted = splitNodeTime(nodeMs, reboots, withoutKubernetes(report?.tracks ?? []));
  return Object.fromEntries([
    ...Object.entries(nodePhases).flatMap(([phase, names]) =>
      scaled(names, wanted(phase), meanOf(reboots, phase)),
    ),
    ...(await scaleKubernetes({ ...copy, workloads }, baseline, durations.kubernetesMs)),
  ]);
}

async function simulate(copy: ClusterCopy): Promise<UpgradeReport | undefined> {
  const result = await runScenario(copy, { seed: 0, faults: [] }).catch(() => undefined);
  return result?.problem === undefined ? result?.report : undefined;
}

/** Observation takes the same time at any speed. A second run at half the speed shows how much does scale. */
async function scaleKubernetes(
  copy: ClusterCopy,
  baseline: UpgradeReport,
  wantedMs: number,
): Promise<readonly (readonly [string, number])[]> {
  const baselineMs = kubernetesMsOf(baseline);
  if (baselineMs === 0) return [];
  const durations = Object.fromEntries(scaled(kubernetesDurations, 2, 1));
  const slower = await simulate({ ...copy, durations });
  if (slower === undefined) return [];
  const scalingMs = kubernetesMsOf(slower) - baselineMs;
  return scaled(kubernetesDurations, wantedMs - (baselineMs - scalingMs), scalingMs);
}

function kubernetesMsOf({ tracks }: UpgradeReport): number {
  return kubernetesSteps.reduce((sum, step) => sum + (meanOf(tracks, step) ?? 0), 0);
}

/** In a Kubernetes upgrade, nodes go through phases of the same names, which take much less time. */
function withoutKubernetes(tracks: readonly Track[]): Track[] {
  const steps = tracks
    .flatMap(({ stretches }) => stretches)
    .filter(({ does }) => kubernetesSteps.includes(does));
  const isOutside = ({ from }: Stretch): boolean =>
    steps.every((step) => from < step.from || (step.until !== undefined && from > step.until));
  return tracks
    .map((track) => ({ ...track, stretches: track.stretches.filter(isOutside) }))
    .filter(({ stretches }) => stretches.length > 0);
}

/** Returns the milliseconds of each phase, in the proportions of the last upgrade if it went through all of them. */
function splitNodeTime(
  nodeMs: number,
  baseline: readonly Track[],
  last: readonly Track[],
): (phase: string) => number {
  const phases = Object.keys(nodePhases);
  const model = phases.every((phase) => meanOf(last, phase) !== undefined) ? last : baseline;
  const weight = (phase: string): number => meanOf(model, phase) ?? 0;
  const total = phases.reduce((sum, phase) => sum + weight(phase), 0);
  const drainMs = Math.min(
    (nodeMs * weight("drains")) / total,
    maxDrainRatio * (meanOf(baseline, "drains") ?? 0),
  );
  return (phase) =>
    phase === "drains"
      ? drainMs
      : ((nodeMs - drainMs) * weight(phase)) / (total - weight("drains"));
}

function scaled(
  names: readonly (keyof Durations)[],
  wantedMs: number,
  baselineMs: number | undefined,
): readonly (readonly [string, number])[] {
  const ratio = wantedMs / (baselineMs ?? 0);
  if (!Number.isFinite(ratio)) return [];
  return names.map((name) => [name, Math.max(1, defaultDurations[name] * ratio)]);
}

/** The simulator has one speed for both roles: the mean over the nodes that are upgraded. */
function meanNodeMs({ nodes, tracks }: UpgradeReport, durations: Required<StepDurations>): number {
  const upgraded = new Set(tracks.filter(({ of }) => of === "node").map(({ name }) => name));
  return mean(
    nodes
      .filter(({ name }) => upgraded.has(name))
      .map(({ role }) => (role === "worker" ? durations.workerMs : durations.controlPlaneNodeMs)),
  );
}

/** Mean milliseconds of a phase or step; undefined if it never finished. */
function meanOf(tracks: readonly Track[], phase: string): number | undefined {
  const lengths = tracks
    .flatMap(({ stretches }) => stretches)
    .filter(({ does, until }) => does === phase && until !== undefined)
    .map((stretch) => lengthOf(stretch, 0));
  return lengths.length === 0 ? undefined : mean(lengths);
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
