import assert from "node:assert/strict";
import { installRook } from "../../../../simulator/cluster/add-ons/rook";
import { internalsOf, reconcileAfter } from "../../../../simulator/cluster/internals";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import { crash, isNew, stackWithApplications } from "../../bad-changes/applications";
import { countReverts, runUntidy, templateSettings } from "./run-untidy";
import {
  type Disturbance,
  drawUntidyScenario,
  hourMs,
  minuteMs,
  secondMs,
  type UntidyScenario,
} from "./scenario";

const noReverts = { talos: 0, kubelet: 0, apiServer: 0 };
const brokenConfigMap = {
  what: "unable to start",
  when: "for days",
  lengthMs: 50 * minuteMs,
} as const;

interface Row extends Partial<UntidyScenario> {
  readonly disturbance: Disturbance;
  readonly jobs: number;
  readonly reverts?: Partial<typeof noReverts>;
}

const rows: Record<string, Row> = {
  "a shared dependency is down for longer than a surge waits, without a Kubernetes hop": {
    request: "Talos",
    disturbance: {
      who: "workloads with a shared dependency",
      what: "unable to start",
      when: "once",
      atMs: 30 * secondMs,
      lengthMs: 850 * secondMs,
    },
    jobs: 2,
  },
  "a drain restarts an application whose ConfigMap is broken": {
    disturbance: { who: "single replica with Recreate", ...brokenConfigMap },
    jobs: 2,
  },
  "a surge cannot start the replacement of such an application": {
    disturbance: { who: "single replica", ...brokenConfigMap },
    jobs: 2,
  },
  "the same in a drained minor": {
    request: "both, with a minor",
    disturbance: { who: "single replica", ...brokenConfigMap },
    jobs: 2,
  },
  "an application is unready for 20 minutes, from the last node on": {
    request: "Talos",
    disturbance: {
      who: "single replica with Recreate",
      what: "unready",
      when: "once",
      atMs: 450 * secondMs,
      lengthMs: 20 * minuteMs,
    },
    jobs: 2,
    reverts: { talos: 1 },
  },
  "an application breaks long after a cancelled job": {
    disturbance: {
      who: "single replica",
      what: "crashing",
      when: "long after a cancelled job",
      atMs: 2 * minuteMs,
      lengthMs: 99 * hourMs,
    },
    jobs: 1,
  },
  "GitOps restores kube-proxy's old image during the Talos hop": {
    disturbance: {
      who: "another writer",
      what: "unready",
      when: "once",
      atMs: 5 * minuteMs,
      lengthMs: 40 * minuteMs,
    },
    jobs: 2,
  },
  "a backup outlasts the timeout of its health check": {
    request: "Talos",
    healthChecks: "tuppr's",
    disturbance: {
      who: "backup",
      what: "slow",
      when: "once",
      atMs: minuteMs,
      lengthMs: 40 * minuteMs,
    },
    jobs: 2,
  },
  "a pod loses its readiness for three minutes in every ten": {
    disturbance: {
      who: "single replica",
      what: "unready",
      when: "periodically",
      lengthMs: 3 * minuteMs,
      pauseMs: 7 * minuteMs,
    },
    jobs: 1,
  },
};

describe("healthy releases in an untidy cluster", () => {
  for (const [title, { disturbance, jobs, reverts, ...scenario }] of Object.entries(rows))
    it(`finishes in ${jobs} jobs if ${title}`, async () => {
      const result = await runUntidy({
        cluster: "3+0",
        request: "both",
        ...scenario,
        disturbances: [disturbance],
      });
      assert.deepEqual(result.errors, []);
      assert.deepEqual(result.reverts, { ...noReverts, ...reverts });
      assert.equal(result.codes.length, jobs);
    });

  const both = { ...templateSettings, kubernetesVersion: "1.35.4" };

  /** Runs a job in which a pod is unready once, under its new kubelet. */
  async function failUnderKubelet() {
    const stack = await stackWithApplications("1+2", { ...both, upgradeType: "k8s" });
    const { sim, clock } = stack;
    let endsAt: number | undefined;
    stack.addOn(stack.host(0));
    stack.program("app", { failsProbe: () => clock.now() < (endsAt ?? 0) });
    addOperator(sim, () => {
      if (endsAt !== undefined || !stack.node(stack.host(0)).kubelet.image.includes("1.35.4"))
        return;
      endsAt = clock.now() + 115 * secondMs;
      reconcileAfter(sim, 115 * secondMs);
    });
    const reverts = countReverts(sim);
    assert.equal((await stack.nextJob()).code, "ROLLED_BACK");
    assert.equal(reverts.apiServer, 0);
    return stack;
  }

  it("tries a patch again if a pod was unready once under its kubelet", async () => {
    const stack = await failUnderKubelet();
    assert.equal((await stack.nextJob()).code, "done");
  });

  it("does so even if another writer has reverted kube-proxy since", async () => {
    const stack = await failUnderKubelet();
    const { store } = internalsOf(stack.sim);
    const live = store.peek("DaemonSet", "kube-system", "kube-proxy") ?? assert.fail();
    const spec = JSON.stringify(live.spec).replace("1.35.4", stack.sim.options.kubernetesVersion);
    store.update({ ...live, spec: JSON.parse(spec) as unknown });
    assert.equal((await stack.nextJob()).code, "done");
  });

  it("does not blame a cancelled job for one replica that fails long afterwards", async () => {
    const { errors, reverts } = await runUntidy(drawUntidyScenario(1011));
    assert.deepEqual([errors, reverts], [[], noReverts]);
  });

  it("holds nothing if an autoscaler removes the node whose rollback has not helped", async () => {
    const drawn = drawUntidyScenario(439);
    // As drawn, the first fault ends within seconds of the rollback's deadline.
    const disturbances = drawn.disturbances.map((each) => ({
      ...each,
      lengthMs: each.lengthMs + (each.who === "DaemonSet" ? 5 * minuteMs : 0),
    }));
    const { codes, errors } = await runUntidy({ ...drawn, disturbances });
    assert.deepEqual([codes[0], errors], ["ROLLBACK_DID_NOT_HELP", []]);
  });

  it("holds nothing for a bad power supply that outlasts a rollback, and waits until it has ended", async () => {
    const { codes, errors } = await runUntidy(drawUntidyScenario(9_500_169, ["faulty-node"]));
    assert.deepEqual(
      [codes.slice(-3), errors],
      [["ROLLBACK_DID_NOT_HELP", "CHANGED_NODE_REBOOTED", "done"], []],
    );
  });

  it("holds nothing if an autoscaler removes a node with a bad power supply during its test", async () => {
    const { codes, errors } = await runUntidy(drawUntidyScenario(9_500_002, ["faulty-node"]));
    assert.deepEqual([codes[0], errors], ["ROLLBACK_UNFINISHED", []]);
  });

  it("holds nothing for a full disk in the second try, if a workload has ended the first", async () => {
    const { codes, errors } = await runUntidy(drawUntidyScenario(9_500_294, ["faulty-node"]));
    assert.deepEqual(codes.slice(0, 2), ["ROLLED_BACK", "ROLLED_BACK"]);
    assert.ok(!errors.includes("the release is held"), errors.join());
  });

  it("holds nothing if a power cut ends a long wait for a node's pods", async () => {
    const { codes, errors } = await runUntidy(drawUntidyScenario(9_500_392, ["faulty-node"]));
    assert.deepEqual([codes[0], errors], ["ROLLBACK_DID_NOT_HELP", []]);
  });

  it("drains a node on which a reboot has terminated a pod with a Longhorn volume", async () => {
    assert.deepEqual((await runUntidy(drawUntidyScenario(887))).errors, []);
  });

  it("holds nothing if a shared dependency recovers between the tests of two workloads", async () => {
    assert.deepEqual((await runUntidy(drawUntidyScenario(668))).errors, []);
  });

  async function upgradeWithLeak(exitsAfter: number, onNewTalos = { exitsAfter }) {
    const stack = await stackWithApplications("3+0", both);
    stack.add("Deployment");
    stack.program("app", { behave: (start) => (isNew(start) ? onNewTalos : { exitsAfter }) });
    await stack.wait(6 * minuteMs);
    const started = stack.clock.now();
    const { code } = await stack.up(stack.request);
    return { code, tookMs: stack.clock.now() - started };
  }

  it("is not delayed by a pod that exits every five minutes, as it did before", async () => {
    const [steady, leaking] = [await upgradeWithLeak(Infinity), await upgradeWithLeak(300)];
    assert.equal(leaking.code, "done");
    assert.ok(leaking.tookMs <= steady.tookMs + 30 * secondMs);
  });

  it("rolls back if that pod does worse with the release", async () => {
    assert.equal((await upgradeWithLeak(300, crash)).code, "ROLLED_BACK");
  });

  it("waits for Ceph after the last node, before a check's timeout begins", async () => {
    const expr = 'status.ceph.health == "HEALTH_OK"';
    const healthChecks = [
      { apiVersion: "ceph.rook.io/v1", kind: "CephCluster", expr, guardOnly: false },
    ];
    const stack = await stackWithApplications("3+0", { ...templateSettings, healthChecks });
    installRook(stack.sim, { recoveryMs: 15 * minuteMs });
    assert.equal((await stack.nextJob()).code, "done");
    assert.deepEqual(stack.boots(), [1, 1, 1]);
  });

  async function failAfterEveryReboot(versions: object) {
    const settings = { ...versions, healthChecks: [{ command: ["check"] }] };
    let failsUntil = 0;
    let commandFails = () => false;
    const stack = await stackWithApplications("3+0", settings, 1, {
      commandFails: () => commandFails(),
    });
    commandFails = () => stack.clock.now() < failsUntil;
    for (const boots of [1, 2, 3, 4, 5])
      stack.at("up", boots, () => (failsUntil = stack.clock.now() + 15 * minuteMs));
    return stack;
  }

  it("holds neither version for a health check that fails after every reboot", async () => {
    const stack = await failAfterEveryReboot(both);
    const reverts = countReverts(stack.sim);
    const codes: unknown[] = [];
    while (codes.length < 7 && !codes.includes("done")) codes.push((await stack.nextJob()).code);
    assert.equal(codes.at(-1), "done", codes.join());
    assert.ok(reverts.talos <= 1 && reverts.apiServer === 0, JSON.stringify(reverts));
  });

  it("reboots one node to test a health check that fails after every reboot", async () => {
    const stack = await failAfterEveryReboot(templateSettings);
    const reverts = countReverts(stack.sim);
    assert.equal((await stack.nextJob()).code, "ROLLBACK_DID_NOT_HELP");
    for (const name of stack.names)
      assert.equal((await stack.nextJob()).code, "HEALTH_CHECK_CLOSED", name);
    assert.equal((await stack.nextJob()).code, "done");
    assert.deepEqual(reverts, { ...noReverts, talos: 1 });
  });
});
