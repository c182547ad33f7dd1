import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execFileSync } from "node:child_process";
import { tmpdir } from "node:os";
import { stringify } from "yaml";
import { armFault } from "../../../simulator/cluster/faults";
import type { Fault } from "../../../simulator/cluster/fault";
import type { ErrorCode } from "../../../provider/errors/catalogue";
import { kubernetesLeases } from "../../../provider/adapters/kubernetes/kubernetes-leases";
import { withoutHolder } from "../../../provider/lease/lease";
import { systemClock } from "../../../provider/adapters/system/clock";
import {
  type CommandOutcome,
  type Engine,
  openEngine,
  type StartedCommand,
  succeed,
} from "../engine/support/engine";
import { describeEvaluation, type Evaluation } from "../engine/support/evaluate";
import { interruptAtStep, type Interruption } from "../engine/support/interrupt";
import {
  describeScenario,
  type Scenario,
  type PendingUpgrade,
} from "../engine/support/pending-upgrade";
import { requireProcesses } from "../engine/support/traces";
import { skipBecause } from "../../support/skip-because";
import { atMost } from "../wire/wait-until";

const scenario: Scenario = { api: "lifecycle", controlPlanes: 1, workers: 2, upgradeType: "os" };
const key = { namespace: "kube-system", name: "pulumi-talos-upgrade" };
const atDrain = "cordon demo-worker-1";
const atBoot = "down demo-worker-1";

/** How long the network is cut, in milliseconds: longer than the immediate retries of a call. */
const cutMs = 10_000;

const interruptions: readonly (readonly [string, string | undefined, Interruption])[] = [
  ["Ctrl-C", atBoot, { act: signalled("SIGINT"), after: failed }],
  ["Ctrl-C, twice", atBoot, { act: interruptTwice, after: failed }],
  ["SIGTERM", atDrain, { act: signalled("SIGTERM"), after: failed }],
  [
    "the Pulumi CLI is killed",
    atBoot,
    { act: signalled("SIGKILL"), after: ({ fixture }) => fixture.engine.cancel("dev") },
  ],
  ["the network to the cluster is cut while a node is drained", atDrain, { act: cutTheNetwork }],
  ["the network to the cluster is cut while a node boots", atBoot, { act: cutTheNetwork }],
  ["the Lease is stolen", atDrain, { act: stealLease, after: endTheft }],
  ["a second up starts from another directory", "etcd-snapshot", upFromElsewhere()],
  [
    "the disk has no space for a snapshot",
    undefined,
    diskFull("backups", failedBy("DISK_FULL", "backups")),
  ],
  // No talosctl runs at this step. Its temporary talosconfig would free space when it ends.
  [
    "the disk has no space for a talosconfig",
    atDrain,
    diskFull("tmp", failedBy("FILE_UNUSABLE", "tmp")),
  ],
  ["the disk has no space when the backup is taken", atDrain, diskFull("backups", succeeded)],
  [
    "the disk has no space for the profile",
    atBoot,
    diskFull("profiles", failedBy("FILE_UNUSABLE", "profiles"), nameProfile),
  ],
];

describe("interrupt: one of each kind", function () {
  this.timeout(3_600_000);
  let evaluations: readonly Promise<Evaluation>[];
  const failures: string[] = [];

  before(function () {
    requireProcesses(this);
    // Scenarios run in parallel, because they mostly wait.
    const limit = atMost(4);
    const canMount = mayMount();
    evaluations = interruptions
      .filter(([what]) => !needsDisk(what) || canMount)
      .map(([, step, interruption]) => limit(() => interruptAtStep(scenario, step, interruption)));
    // Each test awaits its own result.
    void Promise.allSettled(evaluations);
  });

  after(() => {
    process.stdout.write(
      `${describeScenario(scenario)}: ${interruptions.length} interruptions, ${failures.length} failed\n`,
    );
  });

  for (const [index, [what, step]] of interruptions.entries()) {
    const where = `${what}, at ${step ?? "its beginning"}`;

    it(`${where}, and the next up resumes`, async function () {
      const evaluation = evaluations[index];
      if (evaluation === undefined) skipBecause(this, "this process may not mount a small disk");
      failures.push(where);
      const evaluated = await evaluation;
      process.stdout.write(`${describeEvaluation(where, evaluated)}\n`);
      assert.deepEqual(evaluated.problems, []);
      failures.pop();
    });
  }
});

function failed(_upgrade: PendingUpgrade, { exitCode, output }: CommandOutcome): void {
  assert.notEqual(exitCode, 0, output);
}

/** The run must fail with this code, and name the command that shows the free space of this directory. */
function failedBy(code: ErrorCode, dir: string): NonNullable<Interruption["after"]> {
  return (upgrade, outcome) => {
    failed(upgrade, outcome);
    assert.match(outcome.output, new RegExp(`Code: ${code}\\b`));
    const command = `df -h ${join(upgrade.fixture.engine.directory, dir)}`;
    assert.ok(outcome.output.includes(command), outcome.output);
  };
}

function succeeded(_upgrade: PendingUpgrade, outcome: CommandOutcome): void {
  succeed(outcome);
}

function signalled(name: NodeJS.Signals): Interruption["act"] {
  return (_upgrade, run) => {
    run.signal(name);
  };
}

async function interruptTwice(_upgrade: PendingUpgrade, run: StartedCommand): Promise<void> {
  const stopping = run.waitForOutput(/Stopping: Pulumi was interrupted/);
  run.signal("SIGINT");
  await stopping;
  run.signal("SIGINT");
}

function cutTheNetwork({ fixture }: PendingUpgrade): void {
  const { sim } = fixture.simulator;
  const endpoints = [...sim.nodes.values()].filter(({ role }) => role === "controlplane");
  const faults: readonly Fault[] = [
    { kind: "kubernetes-api-away" },
    ...endpoints.map(({ name }): Fault => ({ kind: "endpoint-dead", node: name })),
  ];
  const clears = faults.map((fault) => armFault(sim, fault));
  setTimeout(() => {
    for (const clear of clears) clear();
  }, cutMs);
}

async function stealLease({ fixture }: PendingUpgrade): Promise<void> {
  const leases = kubernetesLeases(fixture.simulator.kubeconfig, { clock: systemClock });
  const thief = "mallory@elsewhere, stack dev, process 1, run 1";
  for (;;) {
    const found = await leases.read(key);
    if (found === undefined) throw new Error("there is no Lease to steal");
    try {
      await leases.replace({ ...found, holder: thief, renewedAt: systemClock.now() });
      return;
    } catch {
      // Its holder has already renewed it.
    }
  }
}

async function endTheft(upgrade: PendingUpgrade, outcome: CommandOutcome): Promise<void> {
  failed(upgrade, outcome);
  assert.match(outcome.output, /Code: LEASE_LOST/);
  const { fixture } = upgrade;
  const leases = kubernetesLeases(fixture.simulator.kubeconfig, { clock: systemClock });
  const stolen = await leases.read(key);
  assert.match(stolen?.holder ?? "", /^mallory/);
  if (stolen !== undefined) await leases.replace(withoutHolder(stolen));
}

function upFromElsewhere(): Interruption {
  let engine: Engine | undefined;
  return {
    prepare: async ({ fixture, request }) => {
      engine = await openEngine({ environment: fixture.environment });
      await engine.init("other");
      await engine.setSecret("other", "talosconfig", fixture.simulator.talosconfig);
      engine.configure("other", { ...fixture.settings, ...request, upgradeType: "os" });
    },
    act: async ({ fixture }) => {
      assert.ok(engine !== undefined);
      // The first run takes no other node down until this one is back, however long the second run needs.
      const clear = armFault(fixture.simulator.sim, {
        kind: "kubelet-not-ready",
        node: "demo-worker-2",
      });
      try {
        const { exitCode, output } = await engine.run("other", "up", "--yes", "--skip-preview");
        assert.notEqual(exitCode, 0);
        assert.match(output, /Code: LEASE_HELD/, output);
      } finally {
        clear();
      }
    },
    after: succeeded,
    cleanUp: () => engine?.remove(),
  };
}

function needsDisk(what: string): boolean {
  return what.startsWith("the disk ");
}

/** Puts the profile on the small disk, with the current versions. */
function nameProfile({ fixture, settings }: PendingUpgrade, dir: string): void {
  const { talosVersion, kubernetesVersion } = fixture.settings;
  const profile = join(dir, "cluster.yaml");
  const versions = { version: talosVersion, kubernetes_version: kubernetesVersion };
  writeFileSync(profile, stringify({ talos: versions }));
  fixture.engine.configure("dev", { ...settings, profile });
}

/** Fills the disk from this step until the run has ended. */
function diskFull(
  name: "backups" | "tmp" | "profiles",
  check: NonNullable<Interruption["after"]>,
  populate: (upgrade: PendingUpgrade, dir: string) => void = () => undefined,
): Interruption {
  const directoryOf = ({ fixture }: PendingUpgrade): string => join(fixture.engine.directory, name);
  let disk: SmallDisk | undefined;
  return {
    prepare: (upgrade) => {
      disk = mountSmallDisk(directoryOf(upgrade));
      populate(upgrade, directoryOf(upgrade));
    },
    act: () => disk?.fill(),
    after: async (upgrade, outcome) => {
      disk?.free();
      await check(upgrade, outcome);
    },
    cleanUp: (upgrade) => {
      if (disk !== undefined) unmountSmallDisk(directoryOf(upgrade));
    },
  };
}

/** An engine directory on a small real file system that can fill up. Needs permission to mount. */
interface SmallDisk {
  fill(): void;
  free(): void;
}

const bytes = 64 * 1024 * 1024;
const fillerName = "filler";

function mountSmallDisk(dir: string): SmallDisk {
  mkdirSync(dir, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${bytes},mode=0700`, "tmpfs", dir], {
    stdio: "pipe",
  });
  const filler = join(dir, fillerName);
  return {
    fill: () => {
      for (const chunk of [1024 * 1024, 4096]) appendUntilFull(filler, chunk);
    },
    free: () => {
      rmSync(filler, { force: true });
    },
  };
}

/** Works even while it is in use. */
function unmountSmallDisk(dir: string): void {
  execFileSync("umount", ["--lazy", dir], { stdio: "pipe" });
}

/** Whether this process may mount. */
function mayMount(): boolean {
  const dir = mkdtempSync(join(tmpdir(), "small-disk-"));
  try {
    mountSmallDisk(dir);
    unmountSmallDisk(dir);
    return true;
  } catch {
    return false;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

function appendUntilFull(file: string, chunkBytes: number): void {
  const chunk = Buffer.alloc(chunkBytes);
  try {
    for (;;) appendFileSync(file, chunk);
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
  }
}
