import assert from "node:assert/strict";
import { cordonAnnotation } from "../../provider/model/node";
import { inProcessPorts } from "../../simulator/in-process";
import { imageFactoryPort, imageRegistryPort } from "../../simulator/in-process/external-port";
import { createProcessLifetime } from "../../simulator/in-process/process-lifetime";
import { createCluster } from "../../simulator/cluster/create-cluster";
import { virtualClock } from "../../simulator/cluster/clocks";
import { leaseHolders } from "./interrupts/check-cell";
import type { IsSilent } from "./runner/failing-ports";
import { drive, startUp } from "./runner/runs";
import { newStack, type Outcome, type StackState } from "./runner/pulumi";
import { openFixture, type Fixture } from "./runner/fixture";
import { type Scenario, scenarioOf } from "./scenario/scenario";

const minute = 60_000;
/** The longest run finishes, although one read always hangs and is tried three times. */
const longestMs = 270 * minute;

/** These methods return no promise, or only load a module. */
const neverHanging: readonly string[] = [
  "backupStores.openCipher",
  "talos.close",
  "talosInspection.access",
  "kubernetes.watch",
];

/** For these calls the error reports the missing result, not a timeout. */
const reportedByEffect: Readonly<Record<string, RegExp>> = {
  "talos.bootId": /it is unreachable/,
  "talos.etcdStatus": /does not respond/,
  "talos.etcdMembers": /does not respond/,
  "talos.etcdAlarms": /does not respond/,
  "kubernetes.clusterUid": /the Kubernetes API does not respond/,
  "kubernetes.probePod": /API server of \S+ does not respond/,
  "talosctl.upgrade": /it has not rebooted yet/,
  "talosctl.reboot": /it has not rebooted yet/,
  "talosctl.pullImage": /no other node could pull its image/,
  "talosctl.validateConfiguration": /talosctl validate gave no result/,
  "talosctl.version": /TALOSCTL_UNREADABLE/,
};

/** Without these calls the Lease cannot be released. */
const neededToRelease: readonly string[] = ["leases.replace"];

/** Without these calls no cordon can be removed. A write needs a valid lease, and the first is the control request. */
const neededToUncordon: readonly string[] = [
  "kubernetes.clusterUid",
  "kubernetes.nodes",
  "kubernetes.patchNode",
  "leases.replace",
];

const allow = ["control-plane-downtime"];

const base = scenarioOf({
  seed: 1,
  sim: {
    talosVersion: "1.12.0",
    kubernetesVersion: "1.34.1",
    controlPlanes: 1,
    workers: 1,
    workloads: [{ namespace: "default", name: "web", replicas: 1, minAvailable: 0 }],
  },
  request: {
    talosVersion: "1.13.0",
    kubernetesVersion: "1.35.1",
    allow,
  },
});

interface Variant {
  readonly calls: readonly string[];
  readonly scenario: Scenario;
}

function variant(
  calls: readonly string[],
  { sim, request }: { sim?: Partial<Scenario["sim"]>; request?: Partial<Scenario["request"]> },
): Variant {
  return {
    calls,
    scenario: { ...base, sim: { ...base.sim, ...sim }, request: { ...base.request, ...request } },
  };
}

/** For the calls that the base scenario does not make. */
const variants = [
  variant(["talos.install", "talos.serviceLog", "talosctl.reboot"], {
    sim: { talosVersion: "1.13.0" },
    request: { talosVersion: "1.13.9" },
  }),
  variant(["kubernetes.setPodDetached", "kubernetes.mayPatchPods", "kubernetes.dryRunDetachment"], {
    sim: { workers: 2 },
    request: { drain: { surge: true } },
  }),
  variant(["external.send"], {
    request: { hooks: { afterRun: [{ webhook: "https://chat.example/hook" }] } },
  }),
  variant(["external.run"], {
    request: { hooks: { beforeNode: [{ command: ["notify"] }] } },
  }),
  variant(["talosctl.forfeitLeadership", "kubernetes.probeApiServer"], {
    sim: { controlPlanes: 3 },
  }),
];

function chooseScenario(call: string): Scenario {
  return variants.find(({ calls }) => calls.includes(call))?.scenario ?? base;
}

/** All methods of all ports, such as `talos.members`. */
function allCalls(): readonly string[] {
  const sim = createCluster({}, virtualClock());
  const ports = inProcessPorts(sim, { talosctlVersion: "1.13.0" });
  const lifetime = createProcessLifetime(sim);
  const images = {
    registry: imageRegistryPort(sim, lifetime),
    factory: imageFactoryPort(sim, lifetime),
  };
  return Object.entries({ ...ports, ...images })
    .filter(([port]) => !["clock", "reporter", "restorations"].includes(port))
    .flatMap(([port, methods]) =>
      Object.entries(methods as object)
        .filter(([, method]) => typeof method === "function")
        .map(([name]) => `${port}.${name}`)
        .filter((call) => !neverHanging.includes(call)),
    );
}

/** Whether the method hangs from now on, according to the cluster's log. */
type Moment = (fixture: Fixture) => boolean;
const moments: Readonly<Record<string, Moment>> = {
  "from the beginning": () => true,
  "since a node went down": ({ sim }) => sim.log.some(({ action }) => action === "down"),
};

interface SilentRun {
  readonly outcome: Outcome;
  readonly tookMs: number;
  readonly wasCalled: boolean;
}

async function runWith(
  fixture: Fixture,
  { name, stack, isSilent }: { name: string; stack: StackState; isSilent: IsSilent },
): Promise<SilentRun> {
  const { clock } = fixture;
  const begun = clock.now();
  let wasCalled = false;
  const run = startUp(fixture, {
    name,
    stack,
    isSilent: (call) => {
      const isMet = isSilent(call);
      wasCalled ||= isMet;
      return isMet;
    },
  });
  await drive(clock, run.isOver);
  assert.ok(run.outcome);
  return { outcome: run.outcome, tookMs: clock.now() - begun, wasCalled };
}

function cordonsOf({ sim }: Fixture): readonly string[] {
  return sim.kubernetes
    .list("Node")
    .filter(({ metadata }) => metadata.annotations?.[cordonAnnotation] !== undefined)
    .map(({ metadata }) => metadata.name);
}

function assertNamed(silent: string, { outcome }: SilentRun): void {
  if (outcome.kind === "done") return;
  const text = outcome.reasons.map((reason) => reason.text).join("\n");
  const isNamed = /no response after \d+ (?:min|s)|timed out after/.test(text);
  assert.ok(isNamed || reportedByEffect[silent]?.test(text) === true, `${silent}: ${text}`);
}

/** A node that could not be verified after its reboot or its new kubelet stays cordoned, and the error says so. */
function unexplainedCordons(fixture: Fixture, { outcome }: SilentRun): readonly string[] {
  return cordonsOf(fixture).filter((node) => {
    const isReported = JSON.stringify(outcome).includes(` healthy: ${node}`);
    const { lastDownAt, kubelet } = fixture.sim.nodes.get(node) ?? assert.fail(node);
    const hasChanged =
      lastDownAt !== undefined || !kubelet.image.endsWith(`v${base.sim.kubernetesVersion}`);
    return !isReported || !hasChanged;
  });
}

async function assertResumes(fixture: Fixture, stack: StackState): Promise<void> {
  // A node whose upgrade failed is left alone until the operator allows a retry.
  const retries = ["demo-worker-1", "demo-control-plane-1"].map((node) => `retry-fallback:${node}`);
  fixture.request = { ...fixture.request, allow: [...allow, ...retries] };
  const { outcome } = await runWith(fixture, { name: "2", stack, isSilent: () => false });
  assert.equal(outcome.kind, "done", JSON.stringify(outcome));
  assert.deepEqual(cordonsOf(fixture), []);
}

/** The methods that an undisturbed run of the scenario calls. */
async function callsIn(scenario: Scenario): Promise<ReadonlySet<string>> {
  const calls = new Set<string>();
  const isSilent = (call: string): boolean => {
    calls.add(call);
    return false;
  };
  await runWith(await openFixture(scenario), { name: "1", stack: newStack(), isSilent });
  return calls;
}

for (const [when, isDue] of Object.entries(moments))
  describe(`a port method that hangs ${when}`, () => {
    for (const silent of allCalls())
      it(`${silent}: the run ends and says why, and the next one resumes`, async () => {
        const fixture = await openFixture(chooseScenario(silent));
        const stack = newStack();
        const isSilent = (call: string): boolean => call === silent && isDue(fixture);

        const run = await runWith(fixture, { name: "1", stack, isSilent });

        assert.ok(run.tookMs < longestMs, `It took ${run.tookMs / minute} min.`);
        if (!run.wasCalled) assert.equal(run.outcome.kind, "done");
        assertNamed(silent, run);
        if (!neededToRelease.includes(silent)) assert.deepEqual(leaseHolders(fixture.sim), []);
        if (!neededToUncordon.includes(silent))
          assert.deepEqual(unexplainedCordons(fixture, run), []);
        await assertResumes(fixture, stack);
      });
  });

describe("the scenarios for port methods that hang", () => {
  it("call at least four in five methods", async () => {
    const calls = allCalls();
    const uncalled: string[] = [];
    for (const scenario of new Set(calls.map(chooseScenario))) {
      const made = await callsIn(scenario);
      uncalled.push(
        ...calls.filter((call) => chooseScenario(call) === scenario && !made.has(call)),
      );
    }
    assert.ok(uncalled.length < calls.length / 5, `Of ${calls.length}: ${uncalled.join(", ")}`);
  });
});
