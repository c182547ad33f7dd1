import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { actAs } from "../../../simulator/cluster/record";
import { takeDown } from "../fleet/machines";
import { hourMs, openRings, type Ring, type Rings } from "./rings";

const [old, wanted, newer] = ["1.13.0", "1.13.4", "1.13.9"];
const [controlPlane, worker] = ["demo-control-plane-1", "demo-worker-2"];
const minuteMs = 60_000;

const nodeOf = ({ sim }: Ring, name: string) => sim.nodes.get(name) ?? assert.fail();

const canaryJobs = ({ schedule, canary }: Rings, jobs: number, everyHours = 1) =>
  schedule(jobs, { rings: [canary], everyHours });

/** The canary has just installed the wanted version. Its soak takes six hours. */
async function upgraded(): Promise<Rings> {
  const rings = await openRings({ request: { onClosedWindow: "wait" } });
  assert.equal(await rings.canary.up({ talosVersion: wanted }), "ok");
  return rings;
}

async function soaked(): Promise<Rings> {
  const rings = await upgraded();
  await canaryJobs(rings, 1, 7);
  return rings;
}

async function assertGate({ production }: Rings, expected: "open" | "closed"): Promise<void> {
  assert.equal(await production.up({ talosVersion: wanted }), "ok");
  const actual = production.talos().includes(wanted) ? "open" : "closed";
  assert.equal(actual, expected, JSON.stringify(production.gate()));
}

/** Ways in which the upgrade to the newer version fails, and leaves every node on the wanted one. */
const failures = {
  "the installer fails": async (canary: Ring) => {
    const end = armFault(canary.sim, { kind: "installer-fails", node: controlPlane });
    assert.equal(await canary.up({ talosVersion: newer }), "NODE_NOT_UPGRADED");
    end();
  },
  "a node falls back": async (canary: Ring) => {
    const end = armFault(canary.sim, { kind: "boot-fallback", node: controlPlane });
    assert.equal(await canary.up({ talosVersion: newer }), "NODE_FELL_BACK");
    end();
  },
  "a node is rolled back": async (canary: Ring) => {
    canary.isWell = () => !canary.talos().includes(newer);
    assert.equal(await canary.up({ talosVersion: newer, rollbackOnFailure: true }), "ROLLED_BACK");
  },
};

for (const [failure, fail] of Object.entries(failures))
  describe(`the gate, if ${failure} in the canary's next upgrade`, () => {
    it("stays open for the version that has soaked, and closed for the one that failed", async () => {
      const rings = await soaked();
      await fail(rings.canary);
      await assertGate(rings, "open");
      await rings.production.up({ talosVersion: newer });
      assert.equal(rings.production.gate()?.state, "blocked");
    });

    it("closes when the canary dies", async () => {
      const rings = await soaked();
      await fail(rings.canary);
      takeDown(rings.canary.sim, [controlPlane]);
      assert.deepEqual(await canaryJobs(rings, 1), ["CLUSTER_UNREACHABLE"]);
      await assertGate(rings, "closed");
    });

    it("closes when no job has seen the canary for over 30 hours", async () => {
      const rings = await soaked();
      await fail(rings.canary);
      await rings.pass(31 * hourMs);
      await assertGate(rings, "closed");
    });

    it("closes for a dead worker after the request is reverted, and opens after a new soak", async () => {
      const rings = await soaked();
      await fail(rings.canary);
      assert.equal(await rings.canary.up({ talosVersion: wanted }), "ok");
      const repair = takeDown(rings.canary.sim, [worker]);
      assert.deepEqual(await canaryJobs(rings, 3), ["ok"]);
      await assertGate(rings, "closed");
      repair();
      await canaryJobs(rings, 2, 7);
      await assertGate(rings, "open");
    });

    it("opens for a Kubernetes version that soaks after the request is reverted", async () => {
      const rings = await soaked();
      const { canary, production } = rings;
      await fail(canary);
      const kubernetesVersion = "1.35.1";
      assert.equal(await canary.up({ talosVersion: wanted, kubernetesVersion }), "ok");
      await canaryJobs(rings, 1, 7);
      assert.equal(await production.up({ kubernetesVersion }), "ok");
      assert.equal(production.stack.state.outputs["kubernetesVersion"], kubernetesVersion);
    });
  });

describe("the gate, if 0.4.0 has ended the record of the version that the canary still runs", () => {
  it("closes when the canary dies", async () => {
    const rings = await soaked();
    const { canary } = rings;
    await failures["the installer fails"](canary);
    const record = canary.history().talos.at(-1) ?? assert.fail();
    record.until = record.upgradeStarted ?? assert.fail();
    takeDown(canary.sim, [controlPlane]);
    await canaryJobs(rings, 1);
    await assertGate(rings, "closed");
  });
});

describe("the gate, if the canary's jobs fail on an unhealthy cluster for longer than the soak", () => {
  /** Each starts a problem, and returns what ends it. */
  const problems: Record<string, (rings: Rings) => () => void> = {
    "a health check fails after a rolling reboot": ({ canary }) => {
      const { bootId } = nodeOf(canary, worker);
      canary.isWell = () => nodeOf(canary, worker).bootId === bootId;
      canary.request["rebootRequest"] = "firmware";
      return () => (canary.isWell = () => true);
    },
    "a health check fails after the first node of the next patch": ({ canary }) => {
      canary.isWell = () => !canary.talos().includes(newer);
      canary.request["talosVersion"] = newer;
      canary.request["rollbackOnFailure"] = false;
      return () => (canary.isWell = () => true);
    },
    "a contained worker becomes Ready while a job waits for it": ({ canary, clock }) => {
      const { bootId } = nodeOf(canary, worker);
      let repair = (): void => assert.fail("the worker has not rebooted");
      canary.sim.listeners.add(function breakWorker() {
        if (nodeOf(canary, worker).bootId === bootId) return;
        canary.sim.listeners.delete(breakWorker);
        repair = armFault(canary.sim, { kind: "kubelet-not-ready", node: worker });
      });
      canary.request["rebootRequest"] = "firmware";
      return () => clock.after(20_000, repair);
    },
  };

  for (const [problem, begin] of Object.entries(problems))
    it(`is closed right after the repair: ${problem}`, async () => {
      const rings = await upgraded();
      const repair = begin(rings);
      const results = [...(await canaryJobs(rings, 1)), ...(await canaryJobs(rings, 2, 3))];
      assert.ok(!results.includes("ok"), results.join());
      repair();
      assert.equal(await rings.canary.up(), "ok");
      await canaryJobs(rings, 1);
      await assertGate(rings, "closed");
    });

  it("opens a whole soak after the repair", async () => {
    const rings = await upgraded();
    const repair = problems["a health check fails after a rolling reboot"]?.(rings);
    await canaryJobs(rings, 2, 3);
    repair?.();
    await canaryJobs(rings, 2, 7);
    await assertGate(rings, "open");
  });
});

describe("a run that fails on a healthy canary", () => {
  it("records no outage, even if several workers fail", async () => {
    const { canary } = await openRings({ cluster: { workers: 3 }, request: { healthChecks: [] } });
    // The first worker goes alone.
    for (const node of [worker, "demo-worker-3"])
      armFault(canary.sim, { kind: "installer-fails", node });
    canary.request["workers"] = { parallel: 2 };
    assert.equal(await canary.up({ talosVersion: wanted }), "NODE_NOT_UPGRADED");
    assert.equal(canary.history().outages, undefined);
  });
});

describe("the gate, if a worker has been down since the canary's last job", () => {
  it("is closed although the worker recovers while the next run waits for it", async () => {
    const rings = await upgraded();
    const repair = armFault(rings.canary.sim, { kind: "kubelet-not-ready", node: worker });
    await rings.pass(7 * hourMs);
    rings.clock.after(20_000, repair);
    assert.equal(await rings.canary.up({ rebootRequest: "firmware" }), "ok");
    await assertGate(rings, "closed");
  });
});

describe("the gate, if a canary worker is rolled back by hand and then pinned", () => {
  const between: Record<string, (rings: Rings) => Promise<unknown>> = {
    "a refresh": ({ canary }) => canary.refresh(),
    "a job outside the maintenance window": ({ canary }) =>
      canary.up({ maintenanceWindows: [{ start: "23:00", end: "23:30" }] }),
  };

  for (const [what, observe] of Object.entries(between))
    it(`is closed although ${what} comes between the two`, async () => {
      const rings = await soaked();
      const { canary } = rings;
      actAs(canary.sim, "operator", () => operations.rollback(canary.sim, nodeOf(canary, worker)));
      await rings.pass(10 * minuteMs);
      await observe(rings);
      assert.equal(await canary.up({ overrides: [{ nodes: [worker], talosVersion: old }] }), "ok");
      const { outputs } = canary.stack.state;
      await canaryJobs(rings, 1);
      assert.equal(canary.stack.state.outputs, outputs, "the next job has updated the resource");
      await assertGate(rings, "closed");
    });
});

describe("the preview of an unreachable canary with onUnreachable: fail", () => {
  it("fails by itself, but lets pulumi up record the failure for the gate", async () => {
    const rings = await soaked();
    const { canary } = rings;
    takeDown(canary.sim, [controlPlane]);
    await rings.pass(hourMs);
    assert.match((await canary.preview("preview")).join(), /CLUSTER_UNREACHABLE/);
    assert.deepEqual(await canary.preview("up"), []);
    assert.match(canary.lines.join("\n"), /^warn.*CLUSTER_UNREACHABLE/m);
    assert.equal(await canary.up(), "CLUSTER_UNREACHABLE");
    await assertGate(rings, "closed");
  });
});
