import { createHash } from "node:crypto";
import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import { disableKubeProxy } from "../../../../simulator/cluster/add-ons/disabled-components";
import { pauseImage } from "../../../../simulator/cluster/add-ons/install-objects";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { changeFactory } from "../../../../simulator/cluster/factory/releases";
import { isActive, isPodReady } from "../../../../simulator/cluster/kubernetes/read-objects";
import { generatedKinds } from "../../../../simulator/cluster/machine-configuration/layout";
import { connectionOf } from "../../../../simulator/in-process/connection";
import { taintedNodes } from "../../../../simulator/invariants/conduct";
import { imposeCondition } from "../../connection/conditions";
import { addBystanders, largeShape } from "../../scores/large-cluster";
import { type Outage, trackOutage } from "../../scores/outages";
import type { JobResult } from "../../simulated-stack";
import {
  type ApplicationStack,
  everywhere,
  minuteMs,
  stackWithApplications,
} from "../applications";
import { cordonedNodes } from "../breakages";
import { type Blame, readBlame } from "./blame";
import { breakRunningVersion } from "./broken-versions";
import { culprits } from "./culprits";
import { withDelayAndExtent } from "./delay-and-extent";
import { type Exposure, trackExposure } from "./exposure";
import { changedImages, type Image, readImages } from "./images";
import { fixedVersions, initialVersions, settingsOf } from "./requests";
import type { Row } from "./row";
import type { IsShowing, Scene } from "./scene";
import { symptoms } from "./symptoms";
import { delayRescheduling } from "../../../../simulator/cluster/kubernetes/schedule";

/** A preview and its update, with what the simulator saw of them. */
export interface Job extends JobResult {
  readonly hasSucceeded: boolean;
  readonly preview: readonly string[];
  /** Every image that it installed, even if it has reverted it since. */
  readonly installed: readonly Image[];
  /** The images that differ between its start and its end. */
  readonly changed: readonly Image[];
  /** How often a node went down during it. */
  readonly boots: number;
  readonly tookMs: number;
  /** For how long the symptom had been showing when it ended. */
  readonly showingMs: number;
  /** The time between the end of the fault and the nearest revert. Undefined unless the job saw both. */
  readonly endToRevertMs: number | undefined;
  readonly exposure: Exposure;
  readonly blame: Blame;
  /** The commands of talosctl that the row's obstacle has failed. */
  readonly failedCommands: readonly string[];
}

export interface OpenRow extends Scene {
  readonly isShowing: IsShowing;
  /** An obstacle sets which commands fail. */
  readonly talosctl: { fails: (command: string) => boolean };
  /** The jobs so far. */
  readonly jobs: readonly Job[];
  /** Since the start of the first job. */
  readonly outage: () => Outage;
  readonly runJob: (request: Properties) => Promise<Job>;
}

export type Log = (line: string) => void;

/** A healthy cluster with its stack, whose next upgrade has the row's fault. */
export async function openRow(row: Row, log?: Log, { isCut = false } = {}): Promise<OpenRow> {
  let failsCheck = (): boolean => false;
  const talosctl: OpenRow["talosctl"] = { fails: () => false };
  const failedCommands: string[] = [];
  const running = initialVersions(row);
  const kinds = generatedKinds(running.talosVersion);
  const stack = await stackWithApplications(row.shape, settingsOf(row), 1, {
    running,
    documents: { controlplane: kinds, worker: kinds },
    isCut,
    onLine: ({ at, text }) => log?.(`${Math.round(at / 1_000)}s ${text}`),
    commandFails: () => failsCheck(),
    talosctlFails: (command) => {
      const fails = talosctl.fails(command);
      if (fails) failedCommands.push(command);
      return fails;
    },
  });
  changeFactory(stack.sim, { published: [fixedVersions(row).talosVersion] });
  if (!row.hasKubeProxy && row.culprit !== "kube-proxy") disableKubeProxy(stack.sim);
  addApplication(stack, row);
  if (row.shape === largeShape) addBystanders(stack.sim);
  const culprit = withDelayAndExtent(stack.sim, row, culprits[row.culprit](stack, row));
  const scene = { stack, row, culprit };
  await breakRunningVersion(stack, row);
  const isShowing = symptoms[row.symptom](scene);
  failsCheck = () => isShowing() && (row.symptom === "fails a health check" || stack.ready() === 0);
  await stack.wait(30 * minuteMs);
  imposeCondition(stack.sim, row.condition, conditionSeed(row));
  if (row.lag > 0) {
    injectDefect(stack.sim, { kind: "slow-controllers", delayMs: row.lag * 1_000 });
    delayRescheduling(stack.sim, 10_000);
  }
  const outage = trackOutage(stack.sim, isShowing);
  const jobs: Job[] = [];
  const runJob = async (request: Properties): Promise<Job> => {
    // A machine that sleeps starts no job.
    const asleepMs = connectionOf(stack.sim).asleepMs();
    if (asleepMs > 0) await stack.wait(asleepMs + 10 * minuteMs);
    log?.(`\n=== Job ${jobs.length + 1}: ${JSON.stringify(request)}`);
    const observed = await observeJob(scene, isShowing, request);
    const job = { ...observed, failedCommands: failedCommands.splice(0) };
    log?.(`=== ${job.code}, with the symptom showing for ${job.showingMs / 1_000} s\n${job.text}`);
    jobs.push(job);
    return job;
  };
  return { ...scene, isShowing, talosctl, jobs, outage, runJob };
}

/** Later dimensions are left out, so that a seed keeps its dropped calls and the times of its outages. */
function conditionSeed(row: Row): number {
  const later = ["lag", "faultyFrom", "delayMinutes", "extent", "offset", "talosMinor"];
  const keys = Object.keys(row).filter((key) => !later.includes(key));
  return createHash("sha256").update(JSON.stringify(row, keys)).digest().readUInt16BE();
}

function addApplication(stack: ApplicationStack, { workload }: Row): void {
  const readinessProbe = { httpGet: { path: "/", port: 8080 } };
  const pod = { containers: [{ name: "app", image: pauseImage, readinessProbe }] };
  if (workload === "DaemonSet") stack.add(workload, "app", 0, { ...pod, ...everywhere });
  else stack.add("Deployment", "app", workload === "one replica" ? 1 : 3, pod);
  if (workload === "three replicas with a PDB") stack.addPdb();
}

const sampleMs = 5_000;

async function observeJob(
  scene: Scene,
  isShowing: IsShowing,
  request: Properties,
): Promise<Omit<Job, "failedCommands">> {
  const { stack, culprit } = scene;
  const { sim, clock, lines } = stack;
  lines.length = 0;
  const plan = await stack.plan({ ...request, __run: { isPreview: true } });
  const preview = [...plan, ...lines];
  const before = readImages(sim);
  const startedAt = clock.now();
  const earlierBoots = stack.logged("down").length;
  const installed: Image[] = [];
  let latest = before;
  let showingMs = 0;
  const revertedAt: number[] = [];
  let wasAffected = false;
  const endedAt: number[] = [];
  const exposure = trackExposure(scene, isShowing());
  const sampling = clock.repeat(sampleMs, () => {
    const images = readImages(sim);
    const differing = changedImages(before, images);
    for (const image of changedImages(latest, images))
      if (differing.includes(image)) installed.push(image);
      else revertedAt.push(clock.now());
    latest = images;
    showingMs = isShowing() ? showingMs + sampleMs : 0;
    exposure.sample(showingMs);
    const isAffected = [...sim.nodes.values()].some(culprit.affects);
    if (wasAffected && !isAffected) endedAt.push(clock.now());
    wasAffected = isAffected;
    return sampleMs;
  });
  const result = await stack.up({ ...request, __run: { isPreview: false } });
  sampling.cancel();
  // Only a running Talos serves its manifests. The preview must say so, and the run must announce their changes.
  if (preview.some((line) => line.includes("(manifest-changes-unknown)")))
    preview.push(...lines.filter((line) => line.includes("upgrade-k8s changes")));
  const distances = endedAt.flatMap((end) => revertedAt.map((at) => Math.abs(end - at)));
  return {
    ...result,
    hasSucceeded: result.code === "done" || result.code === "same",
    preview,
    installed,
    changed: changedImages(before, readImages(sim)),
    boots: stack.logged("down").length - earlierBoots,
    tookMs: clock.now() - startedAt,
    showingMs: isShowing() ? showingMs : 0,
    exposure: exposure.result(),
    blame: readBlame(stack, scene.row, result),
    endToRevertMs: distances.length > 0 ? Math.min(...distances) : undefined,
  };
}

/** Why the cluster is not healthy, once backoffs have ended and a late symptom has had time to show. */
export async function remainingDamage({
  stack,
  row,
  isShowing,
}: OpenRow): Promise<string | undefined> {
  await stack.wait((10 + row.delayMinutes) * minuteMs);
  if (isShowing()) return "the symptom remains";
  if ([...stack.sim.nodes.values()].some(({ isUp, ready }) => !isUp || !ready))
    return "a node is not ready";
  if (cordonedNodes(stack).length > 0) return "a node is cordoned";
  if (taintedNodes(stack.sim).length > 0) return "a node is tainted";
  if (!stack.store.peekAll("Pod").filter(isActive).every(isPodReady)) return "a pod is not ready";
  return undefined;
}
