import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { fieldsOf } from "../../../provider/model/fields";
import type { VirtualClock } from "../../../simulator/cluster/clocks";
import { injectPlugin } from "../../../simulator/cluster/defects/workload-defects";
import { taintedNodes } from "../../../simulator/invariants/conduct";
import { cordonedNodes } from "../node-objects";
import { type Network, openNetwork } from "../runner/failing-ports";
import { type Fixture, openFixture } from "../runner/fixture";
import { type Outcome, reasonIn, refresh, up } from "../runner/pulumi";
import { reasonsOf, type Running, startWork } from "../runner/runs";
import type { TraceEvent } from "../runner/timeline";
import { scenarioOf } from "../scenario/scenario";
import { openStack, readerOf, type StoredStack } from "./backend";
import { recordCluster } from "./oracle/record-cluster";
import { emptyTruth, type Job, pendingAt, type Period, type RingTruth } from "./oracle/truth";
import {
  type FleetScenario,
  hasBriefWindows,
  hour,
  minute,
  type RingName,
  type Versions,
} from "./scenario";
import { withVersions } from "../../support/with-versions";

/** A cluster, its stack, and the CI job that runs `pulumi up`. */
export interface Ring {
  readonly name: RingName;
  /** A rebuild replaces it. */
  fixture: Fixture;
  /** Opens another cluster with these versions. */
  readonly openCluster: (versions: Versions) => Promise<Fixture>;
  readonly hasPreview: boolean;
  readonly locksDeadWorkers: boolean;
  readonly refreshes: boolean;
  readonly stack: StoredStack;
  readonly truth: RingTruth;
  readonly network: Network;
  /** The stack's configuration, without credentials. */
  request: Properties;
  /** The job that is running. */
  job?: RunningJob | undefined;
  /** How many incidents keep jobs from starting. */
  unscheduled: number;
  /** When the request, a fault or the result of the jobs last changed. */
  lastEventAt: number;
}

interface RunningJob {
  readonly run: Running<void>;
  readonly start: number;
  readonly request: Properties;
}

/** Fast machines: every simulated second of waiting costs CPU time. */
const durations = {
  pullImage: 2_000,
  install: 5_000,
  stopServices: 3_000,
  boot: 10_000,
  etcdRejoin: 2_000,
  kubeletReady: 4_000,
  staticPodsReady: 4_000,
  kubeletRestart: 2_000,
  staticPodRestart: 3_000,
};

export async function openRing(
  name: RingName,
  scenario: FleetScenario,
  { clock, onTrace }: { clock: VirtualClock; onTrace: (event: TraceEvent) => void },
): Promise<Ring> {
  const { controlPlanes, workers, hasPreview, locksDeadWorkers = false } = scenario.rings[name];
  const { regression } = scenario;
  const truth = emptyTruth();
  const web = { namespace: "default", name: "web", replicas: 2, minAvailable: undefined };
  let clusters = 0;
  const openCluster = async ({ talos, kubernetes }: Versions): Promise<Fixture> => {
    const sim = {
      controlPlanes,
      workers,
      talosVersion: talos,
      kubernetesVersion: kubernetes,
      durations,
      workloads: [web],
    };
    // The seed also determines the cluster's UID.
    const seed = 4 * scenario.seed + 2 * clusters++ + (name === "canary" ? 0 : 1);
    const fixture = await openFixture(scenarioOf({ seed, sim, request: {} }), onTrace, clock);
    if (regression?.ring === name && regression.symptom === "pods") injectPlugin(fixture.sim);
    recordCluster(truth, fixture.sim);
    return fixture;
  };
  return {
    name,
    fixture: await openCluster(scenario.from),
    openCluster,
    hasPreview,
    locksDeadWorkers,
    refreshes: scenario.rings[name].refreshes ?? false,
    stack: openStack(name, clock),
    truth,
    network: openNetwork(),
    request: requestFor(scenario, name, scenario.from),
    unscheduled: 0,
    lastEventAt: 0,
  };
}

export function requestFor(
  { rings, soakHours, allowNewer }: FleetScenario,
  name: RingName,
  versions: Versions,
): Properties {
  const after = { stacks: ["canary"], soak: `${soakHours}h`, ...(allowNewer && { allowNewer }) };
  return {
    ...rings[name].settings,
    ...(name === "production" && { after }),
    talosVersion: versions.talos,
    kubernetesVersion: versions.kubernetes,
  };
}

/** A backup runs for this long at the start of each hour, when the canary's job starts too. */
const backupMs = 2.5 * minute;

/** `is-well` fails during a fault, and `no-backup` during each backup. */
function isCheckFailing(ring: Ring, command: string | undefined): boolean {
  if (command === "no-backup") return ring.fixture.clock.now() % hour < backupMs;
  return activePeriods(ring, "check").length > 0;
}

/** Starts `pulumi up`, unless one is running or the schedule is off. */
export function startJob(ring: Ring, canary: Ring): void {
  if (ring.job !== undefined || ring.unscheduled > 0) return;
  const { fixture, stack, request, network, truth } = ring;
  const name = `${ring.name}-${truth.jobs.length + 1}`;
  const news = withVersions({ ...fixture.request, ...request, __urn: stack.urn });
  const external = {
    run: ({ command: [command] }: { readonly command: readonly string[] }) =>
      isCheckFailing(ring, command) ? { exitCode: 1, outcome: "it exited with code 1" } : undefined,
  };
  fixture.trace("operator", `pulumi up, job ${name}`);
  const run = startWork(
    fixture,
    { name, network, external, stacks: readerOf(canary.stack) },
    async (lifecycle) => {
      if (ring.refreshes) await refresh(lifecycle, stack.state);
      const refusal = ring.hasPreview ? await previewFailure(lifecycle, stack, news) : undefined;
      const outcome = refusal ?? (await up(stack.begin(lifecycle), stack.state, news));
      if (ring.job !== job) return;
      // Pulumi keeps previews out of the history (pulumi v3.259.0 pkg/backend/apply.go).
      const isRecorded = refusal === undefined;
      if (isRecorded) stack.end(job.start, outcome.kind === "done");
      endJob(ring, job, { outcome, isRecorded });
    },
  );
  const job: RunningJob = { run, start: fixture.clock.now(), request };
  ring.job = job;
}

/** A `pulumi up` with a typo. Only Pulumi's history lists it, so the oracle demands what it would without a job. */
export function startRefusedJob({ job, fixture, stack, request, network, truth }: Ring): void {
  if (job !== undefined) return;
  const start = fixture.clock.now();
  const news = { ...fixture.request, ...request, talosVersion: "1.13,9", __urn: stack.urn };
  fixture.trace("operator", "pulumi up with a typo");
  startWork(fixture, { name: `typo-${start}`, network }, async (lifecycle) => {
    const { kind } = await up(lifecycle, stack.state, news);
    stack.end(start, kind === "done");
    if (kind === "refused") truth.typos.push(start);
  });
}

async function previewFailure(
  lifecycle: Lifecycle,
  { state }: StoredStack,
  news: Properties,
): Promise<Outcome | undefined> {
  const { failures } = await lifecycle.check(state.inputs, { ...news, __run: { isPreview: true } });
  if (failures.length === 0) return undefined;
  return { kind: "refused", reasons: failures.map(({ reason }) => reasonIn(reason)) };
}

/** Kills the running job, if any. An engine that survives records a failed update, without new state. */
export function killJob(ring: Ring, { doesEngineSurvive }: { doesEngineSurvive: boolean }): void {
  const { job, fixture, stack, truth } = ring;
  if (job === undefined) return;
  job.run.kill();
  if (doesEngineSurvive) stack.end(job.start, false);
  const from = fixture.clock.now();
  truth.periods.push({ kind: "abandoned", isRegression: false, from, until: from + 3 * minute });
  endJob(ring, job, { outcome: undefined, isRecorded: doesEngineSurvive });
}

function endJob(
  ring: Ring,
  { start, request }: RunningJob,
  { outcome, isRecorded }: { readonly outcome: Outcome | undefined; readonly isRecorded: boolean },
): void {
  const { clock, sim, trace } = ring.fixture;
  const reasons = reasonsOf({ outcome });
  const codes = reasons.map(({ code }) => code);
  const text = reasons.map((reason) => reason.text).join("\n");
  const isWaiting =
    outcome?.kind === "done" && "window" in fieldsOf(ring.stack.state.outputs["gate"]);
  const result = isWaiting && hasBriefWindows(request) ? "stopped" : resultOf(outcome, codes);
  // An upgrade that needs many short jobs is not stuck as long as each changes something.
  const isShort = hasBriefWindows(request) || result === "stopped";
  if (isShort && ring.truth.changes.some(({ at }) => at >= start)) ring.lastEventAt = clock.now();
  if (ring.truth.jobs.at(-1)?.result !== result) ring.lastEventAt = clock.now();
  ring.truth.jobs.push({
    start,
    end: clock.now(),
    request,
    result,
    isRecorded,
    isRefused: outcome?.kind === "refused" && !codes.includes("CLUSTER_UNREACHABLE"),
    codes,
    text,
    rollbackCommands: rollbackCommandsIn(text),
    leftovers: [...cordonedNodes(sim), ...taintedNodes(sim)],
  });
  ring.job = undefined;
  trace(result === "killed" ? "killed" : "end", `${result} ${text}`);
}

function resultOf(outcome: Outcome | undefined, codes: readonly string[]): Job["result"] {
  if (outcome === undefined) return "killed";
  if (outcome.kind === "done") return "succeeded";
  return codes.includes("RUN_STOPPED") ? "stopped" : "failed";
}

function rollbackCommandsIn(text: string): string | undefined {
  const command = String.raw`pulumi config set (?:--path )?\S+ (?:'[^']*'|[^\s']*\w)`;
  const chains = text
    .replace(/ &&\n */g, " && ")
    .replace(/ --stack \S*\w/g, "")
    .match(new RegExp(`${command}(?: && ${command})+`, "g"));
  return chains?.find((chain) => chain.includes("overrides"));
}

export function activePeriods({ truth }: Ring, kind: Period["kind"]): readonly Period[] {
  return truth.periods.filter((period) => period.kind === kind && period.until === Infinity);
}

/** Records that a period begins now. Returns the function that records its end. */
export function beginPeriod(ring: Ring, kind: Period["kind"], isRegression: boolean): () => void {
  const { clock, trace } = ring.fixture;
  const period = { kind, isRegression, from: clock.now(), until: Infinity };
  ring.truth.periods.push(period);
  ring.lastEventAt = clock.now();
  trace("fault armed", kind);
  return () => {
    period.until = ring.lastEventAt = clock.now();
    trace("fault cleared", kind);
  };
}

/** Whether the ring runs what it requests, and its last job succeeded. */
export function isSettled({ job, truth, request: current }: Ring): boolean {
  const last = truth.jobs.at(-1);
  if (job !== undefined || last?.result !== "succeeded" || last.request !== current) return false;
  return pendingAt(truth, current, Number.MAX_SAFE_INTEGER).length === 0;
}
