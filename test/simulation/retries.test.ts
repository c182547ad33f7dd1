import assert from "node:assert/strict";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { type Gate, openOutage, type Pause, type VersionHistory } from "../../provider/model/gate";
import { injectDefect } from "../../simulator/cluster/defects/inject-defect";
import { injectPlugin } from "../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../simulator/cluster/faults";
import { requestReconcile } from "../../simulator/cluster/internals";
import { inProcessPorts } from "../../simulator/in-process";
import { buildResource, buildState } from "../support/stack-builder";
import { rollbackCommandsIn, withConfigCommands } from "./runner/config-commands";
import { openNetwork } from "./runner/failing-ports";
import { refresh, preview as previewOf } from "./runner/pulumi";
import { simulatedStack } from "./simulated-stack";
import { talosconfig } from "./runner/fixture";
import { describeStatus, readStatus } from "../../cli/status";
import { parseRequest } from "../../provider/inputs/parse-request";
import { isLeaseFromBackup } from "../../provider/lease/restored";
import { fieldsOf } from "../../provider/model/fields";
import type { LeaseFacts } from "../../provider/ports/leases";
import { installInventedOperator } from "../../simulator/cluster/add-ons/invented-operator";
import { harmOf } from "../../simulator/cluster/add-ons/stateful-operators";
import { startProcess } from "./runner/engine-process";
import type { ReadUpdates } from "../../provider/ports/stacks";
import { simulationEpoch } from "../../simulator/cluster/clocks";
import { withPause } from "../../provider/lease/lease";

const [old, bad, fixed] = ["1.13.0", "1.13.4", "1.13.9"];
const worker = "demo-worker-1";
const hourMs = 3_600_000;
const healthChecks = [{ command: ["is-well"], timeout: "30s" }];
const base = {
  talosVersion: old,
  kubernetesVersion: "1.34.1",
  allow: ["control-plane-downtime"],
  timeouts: { recoverySeconds: 60, verifySeconds: 120 },
  // Otherwise a retry would find no failure.
  rollbackOnFailure: false,
};

/** One control-plane node and three workers, adopted by a stack whose job runs every hour. */
async function openStack() {
  const { talosVersion, kubernetesVersion } = base;
  const options = { controlPlanes: 1, workers: 3, workloads: [], talosVersion, kubernetesVersion };
  const network = openNetwork();
  const exportStack = () =>
    Promise.resolve({ kind: "state", text: buildState([buildResource(stack.canary)]) } as const);
  const readUpdates: ReadUpdates = () => {
    const now = simulationEpoch + sim.clock.now();
    return Promise.resolve({
      kind: "updates",
      updates: [{ startedAt: now, endedAt: now, hasSucceeded: true }],
    });
  };
  const { sim, files, state, settle, wait, start, kill, job } = simulatedStack(options, {
    network,
    stacks: { exportStack, readUpdates },
    onLine: ({ text }): void => {
      stack.onLine(text);
    },
    external: {
      run: ({ command: [name = ""] }) =>
        stack.isWell(name) ? undefined : { exitCode: 1, outcome: "it failed" },
    },
  });
  injectPlugin(sim);
  const nodes = () => [...sim.nodes.values()];
  const count = (action: string) => sim.log.filter((entry) => entry.action === action).length;
  const stack = {
    sim,
    network,
    /** The outputs of the stack in `after`. */
    canary: {},
    isWell: (_command: string) => true,
    onLine: (_text: string): void => undefined,
    kill,
    job: async (request: Properties) => {
      await wait(hourMs);
      return job({ ...base, ...request });
    },
    jobs: async (times: number, request: Properties) => {
      const codes: unknown[] = [];
      while (codes.length < times) codes.push((await stack.job(request)).code);
      return codes.join(" ");
    },
    preview: async (request: Properties) => {
      const news = {
        talosconfig: await talosconfig(),
        __provider: "simulated",
        ...base,
        ...request,
      };
      return settle(previewOf(start(), state, { ...news, __run: { isPreview: true } }));
    },
    refresh: () => settle(refresh(start(), state)),
    talos: () => nodes().map(({ running }) => running.talosVersion),
    runs: (version: string) => stack.talos().filter((each) => each === version).length,
    hasKubernetes: (version: string) =>
      sim.kubernetes.list("Node").every((node) => JSON.stringify(node).includes(`v${version}`)),
    backups: () => count("etcd-snapshot"),
    history: () => state.outputs["versionHistory"] as VersionHistory,
    gate: () => state.outputs["gate"] as Gate | undefined,
    crashPods: (talosVersion: string) => {
      const defect = { kind: "plugin-crashes", talosVersion } as const;
      sim.defects.add(defect);
      requestReconcile(sim);
      return () => {
        sim.defects.delete(defect);
        requestReconcile(sim);
      };
    },
    pause: async (pause: Pause | undefined) => {
      const { leases } = inProcessPorts(sim, { talosctlVersion: old, files });
      const lease = await leases.read({ namespace: "kube-system", name: "pulumi-talos-upgrade" });
      await leases.replace(withPause(lease ?? assert.fail("there is no Lease"), pause));
    },
    settle,
    status: async (request: Properties) => {
      const { dependencies } = startProcess({
        sim,
        files,
        name: "status",
        onLine: () => undefined,
      });
      const parsed = parseRequest(
        { talosconfig: await talosconfig(), ...base, ...request },
        dependencies.inputContext(),
      );
      assert.ok(parsed.kind === "request");
      return describeStatus(await settle(readStatus(parsed.request, true, dependencies)), 0);
    },
    reboots: () => sim.log.flatMap(({ action, node }) => (action === "down" ? [node] : [])),
    /** Calls `action` at the first line that matches. */
    when: (pattern: RegExp, action: () => unknown) => {
      stack.onLine = (text) => {
        if (!pattern.test(text)) return;
        stack.onLine = () => undefined;
        action();
      };
    },
  };
  await stack.job({});
  return stack;
}

let stack: Awaited<ReturnType<typeof openStack>>;

describe("hourly retries", () => {
  beforeEach(async () => {
    stack = await openStack();
  });

  describe("after pods broke during a soak period", () => {
    const request = { talosVersion: bad, workers: { soakSeconds: 600 } };
    let repair: () => void;
    let first: string;

    beforeEach(async () => {
      stack.when(/soak period to end/, () => (repair = stack.crashPods(bad)));
      const { code, text } = await stack.job(request);
      assert.deepEqual([code, stack.runs(bad)], ["SOAK_FAILED", 2]);
      first = text;
    });

    it("fail with the same commands, and take down no node and at most one backup", async () => {
      for (let retry = 0; retry < 3; retry += 1) {
        const { code, text } = await stack.job(request);
        assert.deepEqual(
          [code, rollbackCommandsIn(text)],
          ["SOAK_FAILED", rollbackCommandsIn(first)],
        );
      }
      assert.ok(rollbackCommandsIn(first));
      assert.deepEqual([stack.runs(bad), stack.backups()], [2, 2]);
    });

    it("repeat the commands if they fail earlier, for another reason", async () => {
      // With a contained node, the health checks would run only after its release.
      const { kubernetes } = stack.sim;
      for (const node of kubernetes.list("Node"))
        kubernetes.update({ ...node, spec: { ...(node.spec as object), unschedulable: false } });
      stack.isWell = () => false;
      const { code, text } = await stack.job({ ...request, healthChecks });
      assert.deepEqual(
        [code, rollbackCommandsIn(text)],
        ["HEALTH_CHECK_CLOSED", rollbackCommandsIn(first)],
      );
    });

    it("soak again and take a new backup once the cause is fixed", async () => {
      await stack.jobs(2, request);
      repair();
      let upgradedAtSoak = 0;
      stack.when(/soak period to end: 10 min/, () => (upgradedAtSoak = stack.runs(bad)));
      assert.equal(await stack.jobs(2, request), "done same");
      assert.deepEqual([upgradedAtSoak, stack.runs(bad), stack.backups()], [2, 4, 3]);
      assert.doesNotMatch(JSON.stringify(stack.sim.kubernetes.list("Node")), /belongings/);
    });

    it("let the printed rollback through", async () => {
      assert.equal(await stack.jobs(1, withConfigCommands({ ...base, ...request }, first)), "done");
      assert.equal(stack.runs(old), 4);
    });

    it("let another version through, and remember the one that failed", async () => {
      assert.equal(await stack.jobs(2, { ...request, talosVersion: fixed }), "done same");
      assert.equal(stack.runs(fixed), 4);
      assert.deepEqual(
        stack.history().rejected?.map(({ version }) => version),
        [bad],
      );
    });

    it("let another version through behind an upgrade of Kubernetes, after a partial rollback", async () => {
      const overrides = [{ nodes: [worker], talosVersion: old }];
      const allow = [...base.allow, `downgrade@${old}`];
      assert.equal(await stack.jobs(1, { ...request, overrides, allow }), "SOAK_FAILED");
      const both = { ...request, talosVersion: fixed, kubernetesVersion: "1.35.1" };
      assert.equal(await stack.jobs(2, both), "done same");
    });

    it("stop again if the other version fails too", async () => {
      stack.crashPods(fixed);
      const codes = await stack.jobs(3, { ...request, talosVersion: fixed });
      assert.deepEqual([codes.includes("done"), stack.runs(fixed)], [false, 1]);
    });
  });

  it("notice pods that broke during the soak period of a killed run", async () => {
    const request = { talosVersion: bad, workers: { soakSeconds: 600 } };
    stack.when(/soak period to end: 5 min/, () => {
      stack.crashPods(bad);
      stack.kill();
    });
    const lease = { waitSeconds: 600 };
    assert.equal(await stack.jobs(2, { ...request, lease }), "killed CHANGED_NODE_UNHEALTHY");
    assert.equal(stack.runs(bad), 2);
  });

  it("continue a soak period that is longer than a run may take", async () => {
    const request = {
      talosVersion: bad,
      workers: { soakSeconds: 9_000 },
      timeouts: { runSeconds: 1_500 },
    };
    assert.equal(await stack.jobs(2, request), "RUN_STOPPED RUN_STOPPED");
    assert.equal(stack.runs(bad), 2);
    assert.equal(await stack.jobs(1, request), "done");
  });

  it("notice pods that broke during an upgrade of Kubernetes", async () => {
    stack.when(/^Upgrade Kubernetes/, () => stack.crashPods(old));
    const request = { talosVersion: bad, kubernetesVersion: "1.35.1" };
    assert.equal(await stack.jobs(2, request), "NODE_HAS_LESS NODE_HAS_LESS");
    assert.equal(stack.runs(bad), 0);
  });

  for (const [what, request, next, isBroken] of [
    [
      "Kubernetes",
      { kubernetesVersion: "1.35.0" },
      { kubernetesVersion: "1.35.1" },
      () => stack.hasKubernetes("1.35.0"),
    ],
    ["the last node", { talosVersion: bad }, { talosVersion: fixed }, () => stack.runs(bad) === 4],
  ] as const)
    it(`fail while a health check fails after ${what}, also after a refresh, until another version is requested`, async () => {
      stack.isWell = () => !isBroken();
      assert.equal(await stack.jobs(1, { ...request, healthChecks }), "HEALTH_CHECK_CLOSED");
      await stack.refresh();
      let isWarned = false;
      stack.when(/\(last-run-failed\)$/, () => (isWarned = true));
      assert.equal(await stack.jobs(1, { ...request, healthChecks }), "HEALTH_CHECK_CLOSED");
      assert.deepEqual([stack.backups(), stack.history().rejected?.length, isWarned], [1, 1, true]);
      assert.equal(await stack.jobs(1, { ...next, healthChecks }), "done");
    });

  it("let a rollback past a failing health check, but no upgrade of a cluster whose last one succeeded", async () => {
    await stack.job({ talosVersion: bad, healthChecks });
    stack.isWell = () => stack.runs(bad) === 0;
    assert.equal(
      await stack.jobs(2, { talosVersion: fixed, healthChecks }),
      "HEALTH_CHECK_CLOSED HEALTH_CHECK_CLOSED",
    );
    const allow = [...base.allow, `downgrade@${old}`];
    assert.equal(await stack.jobs(1, { healthChecks, allow }), "done");
    assert.deepEqual(
      stack.history().rejected?.map(({ version }) => version),
      [bad],
    );
  });

  it("print the commands again after a fallback", async () => {
    armFault(stack.sim, { kind: "boot-fallback", node: worker });
    const first = await stack.job({ talosVersion: bad });
    const second = await stack.job({ talosVersion: bad });
    assert.deepEqual([first.code, second.code], ["NODE_FELL_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.equal(rollbackCommandsIn(second.text), rollbackCommandsIn(first.text) ?? assert.fail());
    assert.doesNotMatch(first.text, /downgrade/);
  });

  it("take no further backup while a hook fails, and a new one before the first node", async () => {
    const request = { talosVersion: bad, hooks: { beforeNode: [{ command: ["prepare"] }] } };
    stack.isWell = () => false;
    assert.equal(await stack.jobs(3, request), "HOOK_FAILED HOOK_FAILED HOOK_FAILED");
    assert.equal(stack.backups(), 1);
    stack.isWell = () => true;
    await stack.job(request);
    const actions = stack.sim.log.map(({ action }) => action);
    assert.equal(stack.backups(), 2);
    assert.ok(actions.lastIndexOf("etcd-snapshot") < actions.indexOf("down"));
  });

  describe("with nothing pending", () => {
    const faults: readonly [string, Properties, () => () => void][] = [
      [
        "a node is not Ready",
        {},
        () => armFault(stack.sim, { kind: "kubelet-not-ready", node: worker }),
      ],
      [
        "etcd has an alarm",
        {},
        () => injectDefect(stack.sim, { kind: "etcd-alarm", node: "demo-control-plane-1" }),
      ],
      [
        "a health check fails",
        { healthChecks },
        () => {
          stack.isWell = () => false;
          return () => (stack.isWell = () => true);
        },
      ],
      [
        "the cluster is unreachable",
        { onUnreachable: "warn" },
        () => {
          stack.network.cut();
          return () => {
            stack.network.restore();
          };
        },
      ],
    ];
    for (const [what, request, begin] of faults)
      it(`record when ${what}, and when that ends`, async () => {
        assert.equal(await stack.jobs(1, request), "same");
        const end = begin();
        assert.equal(await stack.jobs(2, request), "done same");
        assert.ok(openOutage(stack.history()));
        end();
        assert.equal(await stack.jobs(2, request), "done same");
        assert.deepEqual(
          stack.history().outages?.map(({ until }) => until !== null),
          [true],
        );
      });
  });

  describe("behind a canary", () => {
    const after = { stacks: ["canary"], soak: "0s" };
    const both = { talosVersion: bad, kubernetesVersion: "1.35.1", after };
    const canaryOn = (talosVersion: string) => {
      const since = new Date(0).toISOString();
      const [talos, kubernetes] = [talosVersion, "1.35.1"].map((version) => [{ version, since }]);
      stack.canary = { talosVersion, versionHistory: { talos, kubernetes } };
    };

    it("wait between two hops if it rolls back during the first", async () => {
      canaryOn(bad);
      stack.when(/^Upgrade Kubernetes/, () => {
        canaryOn(old);
      });
      assert.equal(await stack.jobs(2, both), "done done");
      assert.deepEqual([stack.hasKubernetes("1.35.1"), stack.runs(bad)], [true, 0]);
      assert.equal(stack.gate()?.state, "waiting");
    });

    it("wait if it rolls back after a run stopped between two hops", async () => {
      canaryOn(bad);
      assert.equal(await stack.jobs(1, { ...both, timeouts: { runSeconds: 180 } }), "RUN_STOPPED");
      canaryOn(old);
      assert.equal(await stack.jobs(1, both), "done");
      assert.deepEqual([stack.hasKubernetes("1.35.1"), stack.runs(bad)], [true, 0]);
    });

    it("finish a hop that has begun, although it has no record of the version any more", async () => {
      canaryOn(bad);
      const request = { talosVersion: bad, after };
      assert.equal(
        await stack.jobs(1, { ...request, timeouts: { runSeconds: 120 } }),
        "RUN_STOPPED",
      );
      canaryOn(old);
      assert.deepEqual([await stack.jobs(1, request), stack.runs(bad)], ["done", 4]);
    });

    it("roll a node back while an upgrade waits", async () => {
      await stack.job({ talosVersion: bad });
      stack.canary = { kubernetesVersion: "1.34.1", versionHistory: { talos: [], kubernetes: [] } };
      const overrides = [{ nodes: [worker], talosVersion: old }];
      const allow = [...base.allow, `downgrade@${old}`];
      assert.equal(await stack.jobs(1, { ...both, overrides, allow }), "done");
      assert.deepEqual([stack.runs(old), stack.hasKubernetes("1.34.1")], [1, true]);
      assert.equal(stack.gate()?.state, "waiting");
    });

    it("fail for a blocker only once the gate is open", async () => {
      injectDefect(stack.sim, { kind: "two-budgets", node: worker });
      assert.equal(await stack.jobs(1, both), "done");
      canaryOn(bad);
      assert.equal((await stack.job(both)).code, "drain-has-many-budgets");
    });
  });

  it("stop between nodes at a pause, and change nothing until it is resumed", async () => {
    const pause = { by: "alice@laptop", reason: "incident 7", time: null };
    const request = { talosVersion: bad };
    // The first write conflicts with a renewal.
    stack.when(/^demo-worker-1: upgrading/, () =>
      stack.pause(pause).catch(() => stack.pause(pause)),
    );
    const { code, text } = await stack.job(request);
    assert.deepEqual([code, text.includes(pause.reason)], ["RUN_STOPPED", true]);
    assert.equal(await stack.jobs(2, request), "done done");
    assert.deepEqual([stack.runs(bad), stack.backups(), stack.gate()?.pause], [2, 1, pause]);
    await stack.settle(stack.pause(undefined));
    assert.equal(await stack.jobs(2, request), "done same");
    assert.deepEqual([stack.runs(bad), stack.gate()], [4, undefined]);
  });
});

describe("repairs", () => {
  const alerts = { description: "no critical alert", command: ["alerts"], timeout: "10m" };
  const ceph = { description: "Ceph is healthy", command: ["ceph"], timeout: "10m" };
  const request = { talosVersion: bad, healthChecks: [ceph, alerts] };
  const closed = "HEALTH_CHECK_CLOSED";

  beforeEach(async () => {
    stack = await openStack();
  });

  /** The lines that the next jobs print. */
  function collectLines(): string[] {
    const lines: string[] = [];
    stack.onLine = (text) => void lines.push(text);
    return lines;
  }

  it("do not include a routine update after a stop, however often it is retried", async () => {
    assert.equal(await stack.jobs(1, { ...request, timeouts: { runSeconds: 120 } }), "RUN_STOPPED");
    const before = stack.reboots();
    assert.ok(before.length > 0);
    stack.isWell = (command) => command !== "alerts";
    assert.equal(
      await stack.jobs(3, { ...request, talosVersion: fixed }),
      `${closed} ${closed} ${closed}`,
    );
    assert.deepEqual(stack.reboots(), before);
  });

  it("do not let a routine update past an application that is still recovering", async () => {
    installInventedOperator(stack.sim, { recoveryMs: 3 * hourMs, hasPdb: true });
    const patient = { talosVersion: bad, drain: { waitSeconds: 14_400 } };
    const stopped = { ...patient, timeouts: { ...base.timeouts, runSeconds: 3_600 } };
    assert.equal(await stack.jobs(1, stopped), "RUN_STOPPED");
    assert.equal(await stack.jobs(1, { ...patient, talosVersion: fixed }), "done");
    assert.deepEqual(harmOf(stack.sim), []);
  });

  describe("after the second worker broke a health check", () => {
    const broken = "demo-worker-2";
    const isBroken = () => stack.sim.nodes.get(broken)?.running.talosVersion === bad;
    const rollback = { ...request, talosVersion: old, allow: [...base.allow, `downgrade@${old}`] };
    let error: string;

    beforeEach(async () => {
      stack.isWell = (command) => command !== "alerts" || !isBroken();
      const { code, text } = await stack.job(request);
      assert.deepEqual([code, stack.runs(bad)], [closed, 3]);
      error = text;
    });

    it("are named with the same commands by the error and the preview, and the commands work", async () => {
      const lines = collectLines();
      await stack.preview(request);
      const preview = lines.find((line) => line.includes("last-run-failed")) ?? "";
      assert.ok(preview.includes(rollbackCommandsIn(error) ?? assert.fail(error)), preview);
      assert.equal(await stack.jobs(1, withConfigCommands({ ...base, ...request }, error)), "done");
      assert.equal(stack.runs(old), 4);
    });

    it("can be chosen from status, which names the code and the check", async () => {
      const status = await stack.status(request);
      assert.match(status, /no critical alert.*HEALTH_CHECK_CLOSED/);
      assert.doesNotMatch(status, /Ceph/);
    });

    it("roll that worker back first, and wait for no check that keeps failing", async () => {
      stack.isWell = (command) => command !== "alerts" || stack.runs(bad) === 0;
      const lines = collectLines();
      assert.equal(await stack.jobs(1, rollback), "done");
      assert.deepEqual(stack.reboots().slice(3), [broken, worker, "demo-control-plane-1"]);
      assert.doesNotMatch(
        lines.join("\n"),
        /waiting for.*no critical alert|talos-patch-newer|Hop 2/,
      );
    });

    it("require a check again once it has passed", async () => {
      stack.isWell = (command) => command !== "alerts" || stack.runs(bad) === 2;
      assert.deepEqual(
        [await stack.jobs(2, rollback), stack.runs(bad)],
        [`${closed} ${closed}`, 1],
      );
    });

    it("do not tolerate a check that began to fail later, however often they are retried", async () => {
      stack.isWell = () => false;
      assert.equal(await stack.jobs(2, { ...request, talosVersion: fixed }), `${closed} ${closed}`);
      assert.equal(stack.runs(fixed), 0);
    });

    it("tolerate the same check after another one is removed in the middle", async () => {
      stack.isWell = (command) => command !== "alerts" || stack.runs(bad) === 0;
      const next = { ...request, talosVersion: fixed };
      assert.equal(await stack.jobs(1, { ...next, timeouts: { runSeconds: 120 } }), "RUN_STOPPED");
      assert.equal(stack.runs(fixed), 1);
      assert.equal(await stack.jobs(1, { ...next, healthChecks: [alerts] }), "done");
    });
  });

  it("tolerate a health check that failed together with the pods", async () => {
    stack.crashPods(bad);
    stack.isWell = (command) => command !== "alerts" || stack.runs(bad) === 0;
    assert.equal(await stack.jobs(1, request), "NODE_HAS_LESS");
    assert.equal(await stack.jobs(1, { ...request, talosVersion: fixed }), "done");
  });
});

describe("the backup that a retry renews", () => {
  it("is recognised after a restore, and has no cordoned node", async () => {
    stack = await openStack();
    const { kubernetes, listeners } = stack.sim;
    const backups: unknown[] = [];
    listeners.add((change) => {
      if (change.kind !== "log" || change.entry.action !== "etcd-snapshot") return;
      const { metadata, spec } = fieldsOf(
        kubernetes.get("Lease", "kube-system", "pulumi-talos-upgrade"),
      );
      const lease = {
        holder: fieldsOf(spec)["holderIdentity"],
        annotations: fieldsOf(fieldsOf(metadata)["annotations"]),
        resourceVersion: "1000",
      };
      const isCordoned = kubernetes
        .list("Node")
        .some((node) => fieldsOf(fieldsOf(node)["spec"])["unschedulable"]);
      backups.push([isLeaseFromBackup(lease as LeaseFacts, [{ raftIndex: 10 }]), isCordoned]);
    });
    const request = { talosVersion: bad, hooks: { beforeNode: [{ command: ["prepare"] }] } };
    stack.isWell = () => false;
    assert.equal(await stack.jobs(1, request), "HOOK_FAILED");
    stack.isWell = () => true;
    assert.equal(await stack.jobs(1, request), "done");
    assert.deepEqual(backups, [
      [true, false],
      [true, false],
    ]);
  });
});
