import { join } from "node:path";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { StopReason, ExternalRequest } from "../../../provider/ports/external";
import { memoryFiles, type MemoryFiles } from "../../../simulator/in-process/memory-files";
import { createCluster } from "../../../simulator/cluster/create-cluster";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { installLonghorn } from "../../../simulator/cluster/kubernetes/longhorn";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { virtualClock, type VirtualClock } from "../../../simulator/cluster/clocks";
import type { ExternalStubs } from "../../../simulator/in-process/external-port";
import { entryOf, ourMutationOf, type Invariant } from "../../../simulator/invariants/invariant";
import { createCertificateAuthority } from "../../../simulator/pki/certificate-authority";
import { renderTalosconfig } from "../../../simulator/pki/access";
import { type ClusterHistory, recordHistory } from "../oracle/history";
import { addOns } from "../scenario/add-ons";
import type { Scenario } from "../scenario/scenario";
import { programDirectory } from "./engine-process";
import { type FaultSchedule, scheduleFaults } from "./fault-schedule";
import { newStack, type Outcome, type StackState } from "./pulumi";
import { startUp, type Running } from "./runs";
import type { Trace, TraceEvent } from "./timeline";
import { withVersions } from "../../support/with-versions";

/** How one run of a scenario ended. */
export interface RunEnd {
  readonly kind: Outcome["kind"] | "killed";
  readonly codes: readonly string[];
  /** Whether a run that was not done or killed had got its backup. */
  readonly hasBackup?: boolean;
  /** The code of a run that was killed after it had failed and recorded that. */
  readonly failedWith?: string | undefined;
}

/** The same upgrade, started by somebody else from another directory. */
export interface Rival {
  readonly run: Running;
  readonly request: Properties;
  /** Virtual time, in milliseconds. */
  readonly startedAt: number;
  isChecked: boolean;
}

/** The state of a running scenario. */
export interface Fixture {
  readonly scenario: Scenario;
  readonly clock: VirtualClock;
  readonly sim: SimulatedCluster;
  readonly files: MemoryFiles;
  readonly stack: StackState;
  readonly faults: FaultSchedule;
  readonly history: ClusterHistory;
  /** The runs that have ended so far. */
  readonly ends: RunEnd[];
  readonly programs: OwnPrograms;
  /** The current request. The operator changes it when a refusal says so. */
  request: Properties;
  /** Whether all faults have ended. */
  isCalm: boolean;
  /** Removes the defects that the cluster had from the start. */
  readonly repair: () => void;
  readonly trace: Trace;
  /** Our current process, or the last one. */
  running?: Running<unknown>;
  readonly rivals: Rival[];
}

/** On the in-memory disk, like all files of a scenario. */
const profilePath = join(programDirectory, "Pulumi.yaml");

/** Creates the simulated cluster of a scenario, before its first run. */
export async function openFixture(
  scenario: Scenario,
  onTrace: (event: TraceEvent) => void = () => undefined,
  clock: VirtualClock = virtualClock(),
): Promise<Fixture> {
  const sim = createCluster(scenario.sim, clock);
  // An operator's cordon is intentional, so it is not repaired.
  const clears = scenario.defects.flatMap((defect) => {
    const clear = injectDefect(sim, defect);
    return defect.kind === "human-cordon" ? [] : [clear];
  });
  for (const name of scenario.addOns ?? []) addOns[name](sim);
  if (scenario.checksAndStorage !== undefined) installLonghorn(sim, scenario.checksAndStorage);
  const trace: Trace = (subject, text, node) => {
    onTrace({ at: clock.now(), subject, text, node });
  };
  traceCluster(sim, trace);
  const programs = ownPrograms(() => {
    const { from, to } = scenario.checksAndStorage?.closed ?? { from: 0, to: 0 };
    return !fixture.isCalm && clock.now() >= from && clock.now() < to;
  });
  const faults = scheduleFaults(sim, scenario, {
    trace,
    controls: {
      startAnother: (waitSeconds) => {
        fixture.rivals.push(startRival(fixture, waitSeconds));
      },
      interrupt: () => {
        if (fixture.running?.requestStop(ctrlC) === true) fixture.history.noteInterrupt();
      },
    },
  });
  const access = { talosconfig: await talosconfig(), __provider: "simulated", __urn: "urn:demo" };
  const fixture: Fixture = {
    scenario,
    clock,
    sim,
    files: withReadOnlyBackups(diskWith(scenario), () => faults.isActive("closed-folder")),
    stack: newStack(),
    history: recordHistory(sim),
    ends: [],
    programs,
    faults,
    request: { ...access, ...withProfile(withVersions(scenario.request)) },
    isCalm: false,
    repair: () => {
      for (const clear of clears.splice(0).toReversed()) clear();
    },
    trace,
    rivals: [],
  };
  return fixture;
}

const ctrlC: StopReason = { cause: "cancelled", reason: "the operator pressed Ctrl-C" };

/** It has its own disk and its own state. Only the cluster is shared. */
function startRival(fixture: Fixture, waitSeconds: number): Rival {
  const { scenario, programs, clock, rivals } = fixture;
  const request = { ...fixture.request, lease: { waitSeconds } };
  const run = startUp(fixture, {
    name: `rival-${rivals.length + 1}`,
    subject: "rival",
    request,
    files: diskWith(scenario),
    external: programs.external,
  });
  return { run, request, startedAt: clock.now(), isChecked: false };
}

/** A disk with the profile as it is before the first run. */
function diskWith(scenario: Scenario): MemoryFiles {
  const files = memoryFiles();
  files.writeBytes(profilePath, Buffer.from(firstProfile(scenario), "utf8"));
  return files;
}

/** Adds the simulated cluster's log, the faults that fired and the broken invariants to the timeline. */
function traceCluster(sim: SimulatedCluster, trace: Trace): void {
  const reported = new Map<string, number>();
  let violations = 0;
  sim.listeners.add((change) => {
    if (change.kind === "log" && change.entry.action !== "acts") {
      const { node, action, detail, by } = change.entry;
      trace("cluster", `${action} ${detail}${by === undefined ? "" : ` (${by})`}`, node);
    }
    for (const [kind, times] of sim.fired) {
      if ((reported.get(kind) ?? 0) === times) continue;
      if (!reported.has(kind)) trace("fault fired", kind);
      reported.set(kind, times);
    }
    for (const { invariant, detail } of sim.violations.slice(violations)) {
      trace("violation", `${invariant}: ${detail}`);
      violations += 1;
    }
  });
}

/** Replaces the name of a profile by the path of the profile on the memory disk. */
function withProfile(request: Properties): Properties {
  return request["profile"] === undefined ? request : { ...request, profile: profilePath };
}

function firstProfile({ sim }: Scenario): string {
  return `talos:\n  version: v${sim.talosVersion ?? ""}\n  kubernetes_version: v${sim.kubernetesVersion ?? ""}\n`;
}

/** The user's own programs in a scenario: the health check `is-well`, and the hooks `set` and `clear`. */
interface OwnPrograms {
  readonly external: ExternalStubs;
  /** What the webhook has received. */
  readonly messages: readonly ExternalRequest[];
  /** Whether `set` has run and `clear` has not run since. */
  readonly isSet: () => boolean;
  /** A node's upgrade may start only if `is-well` passed the last time it ran. */
  readonly checksHeeded: Invariant;
}

function ownPrograms(isClosed: () => boolean): OwnPrograms {
  let isSet = false;
  let hasPassed = true;
  const messages: ExternalRequest[] = [];
  return {
    messages,
    external: {
      send: (request) => {
        messages.push(request);
        return { status: 200, text: "{}" };
      },
      run: ({ command: [name] }) => {
        if (name !== "is-well") {
          isSet = name === "set";
          return undefined;
        }
        hasPassed = !isClosed();
        return hasPassed ? undefined : { exitCode: 1, outcome: "is-well exited with code 1" };
      },
    },
    isSet: () => isSet,
    checksHeeded: {
      name: "checks-heeded",
      watch: (_sim, report) => {
        // Only what follows shows whether the cordon is that of the rollback which tests the check.
        const cordoned = new Set<string>();
        const reportAll = (): void => {
          for (const node of cordoned) report(`${node} was cordoned although is-well had failed`);
          cordoned.clear();
        };
        return {
          onChange(change) {
            const { action, node = "" } = ourMutationOf(change) ?? {};
            if (action === "cordon" && !hasPassed) cordoned.add(node);
            if (action === "rollback") cordoned.delete(node);
            if (entryOf(change)?.action === "down") reportAll();
          },
          onFinish: reportAll,
        };
      },
    },
  };
}

/** Rejects writes to the backup directory while `isClosed` returns true. */
function withReadOnlyBackups(files: MemoryFiles, isClosed: () => boolean): MemoryFiles {
  return {
    ...files,
    writeText: async (path, text, mode) => {
      if (isClosed() && isBackup(path)) throw refused(path);
      await files.writeText(path, text, mode);
    },
  };
}

function isBackup(path: string): boolean {
  return path.includes("backup");
}

/** The error that Node.js would throw. */
function refused(path: string): Error {
  return Object.assign(new Error(`EACCES: permission denied, open '${path}'`), { code: "EACCES" });
}

const validity = {
  notBefore: new Date("2025-01-01T00:00:00Z"),
  notAfter: new Date("2036-01-01T00:00:00Z"),
};

let made: Promise<string> | undefined;

/** One talosconfig for all scenarios: creating keys is slow, and no scenario depends on them. */
export function talosconfig(): Promise<string> {
  return (made ??= makeTalosconfig());
}

/** Another talosconfig, whose client certificate is valid from this time. */
export function talosconfigValidFor(from: number, lifetimeMs: number): Promise<string> {
  return makeTalosconfig({ notBefore: new Date(from), notAfter: new Date(from + lifetimeMs) });
}

async function makeTalosconfig(ofClient = validity): Promise<string> {
  const authority = await createCertificateAuthority("talos", validity);
  const subject = { commonName: undefined, organizations: ["os:admin"] };
  return renderTalosconfig({
    context: "demo",
    endpoints: ["10.5.0.2:50000"],
    authority: authority.certificate,
    client: await authority.issueClient(subject, ofClient),
  });
}
