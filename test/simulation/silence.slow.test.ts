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
import { scenarioOf } from "./scenario/scenario";

const minute = 60_000;
/** The longest run: a Kubernetes upgrade whose talosctl hangs. */
const longestMs = 240 * minute;

/** These methods return no promise, so they cannot hang. */
const synchronous: readonly string[] = [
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
  "talosctl.upgrade": /it has not rebooted yet/,
  "talosctl.reboot": /it has not rebooted yet/,
  "talosctl.version": /TALOSCTL_UNREADABLE/,
};

/** Without these calls the Lease cannot be released. */
const neededToRelease: readonly string[] = ["leases.replace"];

/** Without these calls no cordon can be removed. A write needs a valid lease. */
const neededToUncordon: readonly string[] = [
  "kubernetes.nodes",
  "kubernetes.patchNode",
  "leases.replace",
];

const allow = ["control-plane-downtime"];

const scenario = scenarioOf({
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

/** Only nodes that run Talos 1.13 or later get these calls. */
const lifecycleCalls = ["talos.install", "talosctl.reboot"];
const lifecycleScenario = {
  ...scenario,
  sim: { ...scenario.sim, talosVersion: "1.13.0" },
  request: { ...scenario.request, talosVersion: "1.13.9" },
};

/** Only `drain.surge` makes these calls. */
const surgeCalls = [
  "kubernetes.setPodDetached",
  "kubernetes.mayPatchPods",
  "kubernetes.dryRunDetachment",
];
const surgeScenario = {
  ...scenario,
  sim: { ...scenario.sim, workers: 2 },
  request: { ...scenario.request, drain: { surge: true } },
};

const hooks = { afterRun: [{ webhook: "https://chat.example/hook" }] };

function chooseScenario(call: string) {
  if (call === "external.send") return { ...scenario, request: { ...scenario.request, hooks } };
  if (surgeCalls.includes(call)) return surgeScenario;
  if (call === "talosctl.forfeitLeadership")
    return { ...scenario, sim: { ...scenario.sim, controlPlanes: 3 } };
  return lifecycleCalls.includes(call) ? lifecycleScenario : scenario;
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
        .filter((call) => !synchronous.includes(call)),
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

function isHeld({ sim }: Fixture): boolean {
  return leaseHolders(sim).length > 0;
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

/** Returns whether the method was called at all. */
async function checkHangingCall(silent: string, isDue: Moment): Promise<boolean> {
  const fixture = await openFixture(chooseScenario(silent));
  const stack = newStack();
  const isSilent = (call: string): boolean => call === silent && isDue(fixture);
  const first = await runWith(fixture, { name: "1", stack, isSilent });
  assert.ok(first.tookMs < longestMs, `${silent} took ${String(first.tookMs / minute)} min`);
  if (!first.wasCalled) {
    assert.equal(first.outcome.kind, "done", silent);
    return false;
  }
  assertNamed(silent, first);
  if (!neededToRelease.includes(silent)) assert.equal(isHeld(fixture), false, silent);
  // A node that could not be verified after its reboot stays cordoned, and the error says so.
  const unexplained = cordonsOf(fixture).filter(
    (node) =>
      !JSON.stringify(first.outcome).includes(`(cordoned): ${node}`) ||
      fixture.sim.nodes.get(node)?.lastDownAt === undefined,
  );
  if (!neededToUncordon.includes(silent)) assert.deepEqual(unexplained, [], silent);
  // A node whose upgrade failed is left alone until the operator allows a retry.
  const retries = ["demo-worker-1", "demo-control-plane-1"].map((node) => `retry-fallback:${node}`);
  fixture.request = { ...fixture.request, allow: [...allow, ...retries] };
  const next = await runWith(fixture, { name: "2", stack, isSilent: () => false });
  assert.equal(next.outcome.kind, "done", `${silent}: ${JSON.stringify(next.outcome)}`);
  assert.deepEqual(cordonsOf(fixture), [], silent);
  return true;
}

describe("a port method that hangs", function () {
  const called = new Set<string>();

  for (const [when, isDue] of Object.entries(moments)) {
    it(`is named in the run's error, and the next run resumes: ${when}`, async () => {
      const failures: string[] = [];
      for (const silent of allCalls()) {
        try {
          if (await checkHangingCall(silent, isDue)) called.add(silent);
        } catch (error) {
          failures.push(String(error).slice(0, 600));
        }
      }
      assert.deepEqual(failures, []);
    });
  }

  it("was exercised for most methods", () => {
    const uncalled = allCalls().filter((call) => !called.has(call));
    assert.ok(
      uncalled.length < allCalls().length / 5,
      `of ${allCalls().length}: ${uncalled.join(", ")}`,
    );
  });
});
