import { realpathSync, rmSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { join } from "node:path";
import type { Message } from "../../../../../provider/errors/message";
import { render } from "../../../../../provider/errors/render";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { assertCanHoldBackups } from "../../../../../provider/backup/directory/backup-directory";
import type { Dependencies } from "../../../../../provider/lifecycle/connect/dependencies";
import { resolveFile } from "../../../../../provider/lifecycle/connect/profile-file";
import { openStopping } from "../../../../../provider/lifecycle/connect/provider-process";
import type { Finding } from "../../../../../provider/model/plan";
import type { ClusterSnapshot } from "../../../../../provider/model/snapshot";
import { type Clock, PortError } from "../../../../../provider/ports";
import type { LeaseContent, LeaseFacts } from "../../../../../provider/ports/leases";
import type { RunResult } from "../../../../../provider/run/job/run-result";
import type { UpgradeRun } from "../../../../../provider/run/job/run-state";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { tempDirectory } from "../../../../support/temp-directory";
import { memoryJournals, type MemoryJournals } from "./memory-journals";
import { memoryLeases, type MemoryLeases } from "./memory-leases";
import { talosconfigText } from "./talosconfig-text";
import { eventLines } from "../../../../../provider/model/progress-event";
import { userDirectoriesIn } from "../../../../support/user-directories";
import { backupStoresPort } from "../../../../../simulator/in-process/memory-files";

/** Fake dependencies for the lifecycle. The fields control what it sees and record what it does. */
export interface FakeEnvironment {
  readonly dependencies: Dependencies;
  readonly directory: string;
  /** Valid inputs that request the snapshot's own versions. */
  readonly inputs: Record<string, unknown>;
  snapshot: ClusterSnapshot;
  /** Thrown by every attempt to open the cluster. */
  openingError: Error | undefined;
  /** Schematics that were published, in order; "none" where the request describes none. */
  readonly published: string[];
  readonly leases: MemoryLeases;
  readonly journals: MemoryJournals;
  /** What the preflight checks return. */
  findings: readonly Finding[];
  /** How the next runs end; by default they reach the request. */
  run: (run: UpgradeRun) => Promise<RunResult>;
  now: number;
  readonly logs: string[];
  readonly calls: { opened: number; closed: number; ran: number; talosctl: number };
  remove(): void;
}

const authorityKey = "-----BEGIN EC PRIVATE KEY-----\nbm9uZQ==\n-----END EC PRIVATE KEY-----";
const configuration = JSON.stringify({ kind: "EtcdCAConfig", issuingCA: { key: authorityKey } });

/** A port that throws if a test uses it. */
const unusedPort = (): never =>
  new Proxy(
    {},
    {
      get: (_target, name) => {
        throw new Error(`unexpected use of ${String(name)}`);
      },
    },
  ) as never;

export async function fakeEnvironment(): Promise<FakeEnvironment> {
  const directory = realpathSync(tempDirectory());
  const logs: string[] = [];
  const calls = { opened: 0, closed: 0, ran: 0, talosctl: 0 };
  const record = (kind: string) => (line: Message) => void logs.push(`${kind}: ${render(line)}`);
  const clock = { now: () => sim.now, sleep: () => setImmediate() };
  const dependencies: Dependencies = {
    clock,
    files: systemFiles,
    inputContext: () => ({
      environment: {},
      programDirectory: join(directory, "program"),
      userDirectories: userDirectoriesIn(directory),
      temporaryDirectories: [],
    }),
    openProgress: () => ({
      emit: eventLines(record("status")),
      info: record("info"),
      warn: record("warning"),
      overview: () => undefined,
      end: () => Promise.resolve(),
    }),
    openStopping: (request, reporter) => openStopping(request, { clock, reporter }),
    openCluster: () => {
      calls.opened += 1;
      if (sim.openingError !== undefined) return Promise.reject(sim.openingError);
      return Promise.resolve({
        name: "demo",
        talos: Object.create(unusedPort(), {
          nodeId: { value: () => Promise.resolve("") },
          machineConfiguration: { value: () => Promise.resolve(configuration) },
          serviceLog: { value: () => Promise.resolve("") },
          kernelLog: { value: () => Promise.resolve("") },
        }) as never,
        kubernetes: Object.create(unusedPort(), {
          clusterUid: { value: () => Promise.resolve(sim.snapshot.clusterUid) },
          nodes: { value: () => Promise.resolve([]) },
          objects: { value: () => Promise.resolve([]) },
        }) as never,
        leases: sim.leases,
        journals: sim.journals,
        inspection: { talos: unusedPort(), kubernetes: unusedPort() },
        observe: () => Promise.resolve(sim.snapshot),
        close: () => {
          calls.closed += 1;
        },
      });
    },
    withTalosctl: (_selection, work) => {
      calls.talosctl += 1;
      return work(unusedPort());
    },
    newHolder: () => ({ who: "alice", host: "laptop", processId: 1, runId: "1" }),
    assertCanHoldBackups,
    restorations: unusedPort(),
    backupStores: backupStoresPort(systemFiles),
    external: unusedPort(),
    toolVersion: "0.0.0",
    leaseClock: undefined,
    isPulumiUp: undefined,
    beforeEnd: undefined,
    readMounts: undefined,
    commitFile: undefined,
    images: undefined,
    patchCache: undefined,
    previewedVersions: undefined,
    exportStack: undefined,
    readUpdates: undefined,

    resolveFile,
    missingMount: () => Promise.resolve(undefined),
    publishSchematic: ({ request }) => {
      sim.published.push(request.schematic?.id ?? "none");
      return Promise.resolve();
    },
    preflight: () => Promise.resolve(sim.findings),
    run: (run) => {
      calls.ran += 1;
      return sim.run(run);
    },
  };
  const sim: FakeEnvironment = {
    dependencies,
    directory,
    inputs: {
      __provider: "the shell",
      __urn: "urn:pulumi:dev::project::type::cluster",
      talosVersion: "1.12.0",
      kubernetesVersion: "1.34.1",
      talosconfig: await talosconfigText(),
      backup: { directory: join(directory, "backups") },
    },
    snapshot: buildSnapshot(),
    openingError: undefined,
    findings: [],
    published: [],
    leases: memoryLeases(),
    journals: memoryJournals(),
    run: async (run) => resultOf(sim, run, buildSnapshot(requestedVersions(run))),
    now: Date.parse("2026-11-23T10:00:00Z"),
    logs,
    calls,
    remove: () => {
      rmSync(directory, { recursive: true, force: true });
    },
  };
  return sim;
}

/** Another run acquires the Lease. */
export function seizeLease(
  { leases, now }: FakeEnvironment,
  facts: Partial<LeaseContent> = {},
): Promise<LeaseFacts> {
  return leases.create({
    ...{ namespace: "kube-system", name: "pulumi-talos-upgrade", transitions: 0, annotations: {} },
    ...{ holder: "bob@desk, stack dev, process 7, run 9", durationMs: 120_000 },
    ...{ acquiredAt: now, renewedAt: now },
    ...facts,
  });
}

/** A clock that advances on each sleep and then calls `meanwhile` with the elapsed time. */
export function passingClock(
  sim: FakeEnvironment,
  meanwhile: (passedMs: number) => Promise<unknown> = () => Promise.resolve(),
): Clock {
  const begun = sim.now;
  return {
    now: () => sim.now,
    sleep: async (ms) => {
      sim.now += ms;
      await meanwhile(sim.now - begun);
    },
  };
}

export function unreachable(): UpgradeError {
  const cause = new PortError({ kind: "unreachable", message: "nothing answers" });
  const values = { api: "Talos API", reason: "nothing answers" };
  return new UpgradeError("CLUSTER_UNREACHABLE", { values, cause });
}

/** The result of a successful run that ends with the given cluster. */
export async function resultOf(
  sim: FakeEnvironment,
  run: UpgradeRun,
  after: ClusterSnapshot,
): Promise<RunResult & { kind: "done" }> {
  const before = sim.snapshot;
  sim.snapshot = after;
  return {
    kind: "done",
    before,
    snapshot: after,
    pending: (await run.plan(after)).plan.lines,
    changed: ["demo-control-plane-1 runs Talos 1.13.0"],
    backup: { path: "/backups/demo.snapshot", size: 10, sha256: "ab", etcdRevision: 7 },
    talosctl: { path: "/bin/talosctl", version: "1.13.0", advice: "" },
    started: sim.now,
    finished: sim.now + 60_000,
    fallbacks: [],
    cleared: [],
    durations: {},
    checks: [],
  };
}

function requestedVersions({ request }: UpgradeRun) {
  return {
    ...(request.talosVersion === undefined ? {} : { talosVersion: request.talosVersion }),
    ...(request.kubernetesVersion === undefined
      ? {}
      : { kubernetesVersion: request.kubernetesVersion }),
  };
}
