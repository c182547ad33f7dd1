import assert from "node:assert/strict";
import { defaultDrain } from "../../../../provider/inputs/defaults";
import { withUnevictedPods } from "../../../../provider/run/cluster/drain/pods";
import { findLastReplicas } from "../../../../provider/run/cluster/drain/last-replicas";
import { parallelPdbObstacle } from "../../../../provider/run/upgrade/workers/parallel-pdbs";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import type { Fields } from "../../../../provider/model/fields";
import type { Planned } from "../../../../provider/model/plan";
import type { Request } from "../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { PortError } from "../../../../provider/ports";
import type { ExternalCommand, ExternalRequest } from "../../../../provider/ports/external";
import { nothingUnresolved } from "../../../../provider/model/unresolved";
import { runUpgrade } from "../../../../provider/run/run";
import type { RunResult } from "../../../../provider/run/job/run-result";
import type { UpgradeRun } from "../../../../provider/run/job/run-state";
import { armFault } from "../../../../simulator/cluster/faults";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { assertLike } from "../../../support/assert-like";
import { buildCommandResult } from "../../../support/command-result-builder";
import { assertDone, mutations } from "../../../simulation/assertions";
import { simulate, type Simulation, type SimulationOptions } from "../../../simulation/simulate";
import { type ProgressEvent } from "../../../../provider/model/progress-event";
import { readsFrom } from "../../../support/pods";
import { allowing } from "../../../support/request-builder";

type Change = (upgrade: UpgradeRun) => Partial<UpgradeRun>;

/** Runs with overridden inputs, and returns the steps that were started. */
async function runWith(simulation: Simulation, change: Change) {
  const { upgrade, ports } = simulation.start();
  const changed = { ...upgrade, ...change(upgrade) };
  const began: string[] = [];
  const note: UpgradeRun["record"]["note"] = (event) => {
    if (event.kind === "step-started") began.push(event.step);
    changed.record.note(event);
  };
  const result = await simulation.settle(
    runUpgrade({ ...changed, record: { ...changed.record, note } }),
  );
  return { result, began, message: messageOf(result), lines: ports.reporter.lines };
}

function messageOf(result: RunResult): string {
  return result.kind === "failed" ? result.error.message : "done";
}

/** Refuses the plan as soon as the predicate holds for the cluster. */
const refusedWhen =
  (isRefused: (snapshot: ClusterSnapshot) => boolean): Change =>
  ({ plan }) => ({
    plan: async (snapshot) => {
      const planned = await plan(snapshot);
      if (!isRefused(snapshot)) return planned;
      const hazard = "skip-talos-minor" as const;
      const refusals = [{ code: "X", message: "Now it is a risk.", hazard }];
      return { ...planned, kind: "refused", refusals };
    },
  });

/** Always returns the first plan. */
const neverShrinks: Change = ({ plan }) => {
  let first: Promise<Planned> | undefined;
  return { plan: (snapshot) => (first ??= plan(snapshot)) };
};

const stop = { cause: "cancelled", reason: "the user cancelled it" } as const;
const stopAt =
  (name: string): Change =>
  ({ stopping, record }) => ({
    record: {
      ...record,
      note: (event) => {
        if (event.kind === "step-started" && event.step === name) stopping.requestStop(stop);
      },
    },
  });

/** Overrides the cluster's objects by kind. */
const withObjects =
  (objectsAt: (kind: string) => readonly Fields[] | undefined): Change =>
  ({ ports }) => {
    const { kubernetes } = ports;
    const objects: typeof kubernetes.objects = async (selection) =>
      objectsAt(selection.kind) ?? kubernetes.objects(selection);
    const { listPods } = readsFrom(objects);
    return { ports: { ...ports, kubernetes: { ...kubernetes, objects, listPods } } };
  };

describe("runUpgrade", () => {
  it("returns the changes and the backup location", async () => {
    const { sim, start } = simulate();
    const { ports, run } = start();
    const result = await run();
    assertDone(result);
    assert.ok(result.changed.includes("Talos 1.12.0 → 1.13.0 on all 5 nodes"));
    const names = [...sim.nodes.keys()];
    assert.ok(ports.files.contents.has(result.backup?.path ?? ""));
    assert.ok(Math.abs(result.finished - result.started - sim.clock.now()) < 1);
    assert.deepEqual(result.pending, []);
    // Each line about nodes begins with their names.
    for (const { text } of ports.reporter.lines) {
      const [subjects = ""] = text.split(": ");
      const isNamed = subjects.split(", ").every((subject) => names.includes(subject));
      const mentioned = names.filter((name) => text.includes(name));
      assert.ok(
        isNamed || mentioned.length === 0 || /^(waiting|taking|no etcd|Not checked)/.test(text),
        text,
      );
    }
  });

  for (const [from, to, kubernetes] of [
    ["1.12.0", "1.13.0", "1.35.1"],
    // This version does not report whether it booted a unified kernel image.
    ["1.9.5", "1.10.9", "1.32.13"],
  ] as const) {
    it(`keeps Secure Boot images if the firmware does not enforce them, from Talos ${from}`, async () => {
      const { sim, start } = simulate({
        sim: {
          ...{ secureBoot: true, secureBootEnforced: false, platform: "aws" },
          ...{ talosVersion: from, kubernetesVersion: kubernetes, workers: 1, workloads: [] },
        },
        request: { talosVersion: to, kubernetesVersion: kubernetes },
      });
      assertDone(await start().run());
      for (const { running } of sim.nodes.values())
        assert.match(running.image, new RegExp(`/aws-installer-secureboot/.*:v${to}$`));
    });
  }

  it("returns the partial progress of a failed run", async () => {
    const { sim, start } = simulate();
    // It has the first kubelet, so it is the first worker to get Talos.
    armFault(sim, { kind: "boot-fallback", node: "demo-worker-2" });
    const result = await start().run();
    assert.ok(result.kind === "failed" && result.error.code === "NODE_FELL_BACK");
    const moved = result.changed.find((line) => line.startsWith("Talos")) ?? "";
    assert.match(moved, /^Talos 1\.12\.0 → 1\.13\.0 on 3 nodes$/);
    assert.ok(result.error.message.includes(moved));
    const nodes = result.pending.filter((line) => line.includes(", reboot"));
    assert.deepEqual(
      nodes.map((line) => /^\[(\S+) /.exec(line)?.[1]),
      ["demo-worker-1", "demo-worker-2"],
    );
    assert.notEqual(result.backup, undefined);
    const worker = result.snapshot.nodes.find(({ name }) => name === "demo-worker-1");
    assert.equal(worker?.talosVersion, "1.12.0");
  });

  for (const kind of ["boot-fallback", "installer-fails"] as const) {
    it(`reports an upgrade that was started but left the node on its old image: ${kind}`, async () => {
      const { sim, clock, start } = simulate({
        sim: { talosVersion: "1.11.6", kubernetesVersion: "1.34.1", workers: 1, workloads: [] },
        request: { kubernetesVersion: "1.34.1" },
      });
      const armInSecondHop = () => {
        if (sim.nodes.get("demo-control-plane-1")?.running.image.endsWith(":v1.13.0"))
          armFault(sim, { kind, node: "demo-worker-1" });
        else clock.after(10_000, armInSecondHop);
      };
      armInSecondHop();
      const { changed } = await start().run();
      assert.deepEqual(
        changed.filter((line) => line.includes("was started")),
        ["the upgrade of demo-worker-1 to Talos 1.13.0 was started"],
      );
    });
  }

  /** Makes the Kubernetes API unreachable for a while, once a node runs the new version. */
  function runWithApiDown(downMs: number, request: Partial<Request>) {
    const simulation = simulate({ request });
    const { sim, clock } = simulation;
    const isNew = ({ running, kubelet }: SimulatedNode) =>
      running.image.endsWith(":v1.13.0") || kubelet.image.endsWith(":v1.35.1");
    let until: number | undefined;
    const unlessDown = <T>(request: () => Promise<T>): Promise<T> => {
      if ([...sim.nodes.values()].some(isNew)) until ??= clock.now() + downMs;
      if (until === undefined || clock.now() >= until) return request();
      return Promise.reject(new PortError({ kind: "unreachable", message: "no response" }));
    };
    return runWith(simulation, ({ ports, observe }) => {
      const nodes = () => unlessDown(() => ports.kubernetes.nodes());
      const kubernetes = { ...ports.kubernetes, nodes };
      return { ports: { ...ports, kubernetes }, observe: () => unlessDown(observe) };
    });
  }

  it("waits for Kubernetes after a reboot up to the verify timeout", async () => {
    const { message } = await runWithApiDown(540_000, { kubernetesVersion: "1.34.1" });
    assert.equal(message, "done");
  });

  for (const [kubernetesVersion, begun] of [
    ["1.34.1", "demo-control-plane-\\d to Talos 1.13.0"],
    ["1.35.1", "Kubernetes to 1.35.1"],
  ] as const) {
    it(`reports a started upgrade whose outcome cannot be observed: ${begun}`, async () => {
      const { message, lines } = await runWithApiDown(Infinity, { kubernetesVersion });
      assert.match(
        message,
        new RegExp(`^Changed so far: .*the upgrade of ${begun} was started`, "m"),
      );
      assert.ok(!lines.some(({ text }) => text.includes("Changed so far: nothing")));
    });
  }

  const full = buildCommandResult({ exitCode: 1, stderr: "write: no space left on device" });
  const withoutBackup: Change = ({ ports }) => {
    const talosctl = { ...ports.talosctl, etcdSnapshot: () => Promise.resolve(full) };
    return { ports: { ...ports, talosctl } };
  };
  const stopBefore: Change = ({ stopping }) => {
    stopping.requestStop(stop);
    return {};
  };
  for (const [title, change, error, steps] of [
    ["the plan is refused", refusedWhen(() => true), /PLAN_REFUSED$/, 0],
    ["the backup fails", withoutBackup, /DISK_FULL$/, undefined],
    ["a stop was requested", stopBefore, /before it changed anything[^]*RUN_STOPPED$/, 0],
    [
      "a stop is requested before the first hop",
      stopAt("record-versions"),
      /before it changed anything[^]*RUN_STOPPED$/,
      3,
    ],
  ] as const) {
    it(`changes nothing if ${title}`, async () => {
      const simulation = simulate();
      const { result, began, message } = await runWith(simulation, change);
      assert.match(message, error);
      assert.equal(result.backup, undefined);
      assert.deepEqual(mutations(simulation.sim), []);
      if (steps !== undefined) assert.equal(began.length, steps, began.join());
    });
  }

  const onlyTalos = { upgradeType: "os", kubernetesVersion: "1.34.1" } as const;
  const onlyKubernetes = { upgradeType: "k8s", talosVersion: undefined } as const;
  const hasKubernetes = ({ nodes }: ClusterSnapshot) =>
    nodes.some(({ kubeletVersion }) => kubeletVersion === "1.35.1");
  const hasTalos = ({ nodes }: ClusterSnapshot) =>
    nodes.some(({ talosVersion }) => talosVersion === "1.13.0");

  // The request, the override, the error, the last step and how many nodes were touched.
  type Case = readonly [string, Partial<Request>, Change, RegExp, string, number];
  const cases: readonly Case[] = [
    [
      "before a hop if the new plan is refused",
      {},
      refusedWhen(hasKubernetes),
      /control plane 1\.34\.1 → 1\.35\.1[^]*PLAN_REFUSED$/,
      "upgrade-kubelets",
      0,
    ],
    [
      "before a node if the new plan is refused",
      onlyTalos,
      refusedWhen(hasTalos),
      /PLAN_REFUSED$/,
      "upgrade-control-plane-nodes",
      1,
    ],
    [
      "in the last watch of the hop during which a stop was requested",
      {},
      stopAt("verify-kubernetes"),
      /on the last nodes[^]*RUN_STOPPED$/,
      "verify-kubernetes",
      0,
    ],
    [
      "after a hop that completed no pending change",
      onlyKubernetes,
      neverShrinks,
      /STEP_WITHOUT_EFFECT$/,
      "verify-kubernetes",
      0,
    ],
    [
      "after a node that is still pending",
      onlyTalos,
      neverShrinks,
      /upgrade-control-plane-nodes[^]*STEP_WITHOUT_EFFECT$/,
      "upgrade-control-plane-nodes",
      1,
    ],
  ];
  for (const [title, request, change, error, last, touched] of cases) {
    it(`stops ${title}`, async () => {
      const simulation = simulate({ request: { kubeletDrains: "never", ...request } });
      const { began, message } = await runWith(simulation, change);
      assert.match(message, error);
      assert.equal(began.at(-1), last);
      assert.equal(new Set(began).size, began.length);
      const { log } = simulation.sim;
      const nodes = log.filter(({ action }) => /^(cordon|down)$/.test(action));
      assert.equal(new Set(nodes.map(({ node }) => node)).size, touched);
    });
  }

  it("runs the Talos hops in order, each on the control plane and then the workers", async () => {
    const { sim, start } = simulate({
      sim: { talosVersion: "1.10.9", kubernetesVersion: "1.33.13" },
      request: { talosVersion: "1.12.11", kubernetesVersion: "1.33.13" },
    });
    const result = await start().run();
    assertDone(result);
    const order = sim.log
      .filter(({ action }) => action === "down")
      .map(({ node }) => (/worker/.test(node ?? "") ? "worker" : "control-plane"));
    const hop = ["control-plane", "control-plane", "control-plane", "worker", "worker"];
    assert.deepEqual(order, [...hop, ...hop]);
    assert.deepEqual(Object.keys(result.durations).toSorted(), ["controlPlaneNodeMs", "workerMs"]);
  });

  it("announces each hop only if there are several", async () => {
    const hopLines = async (kubernetesVersion: string) => {
      const sim = { workers: 0, workloads: [] };
      const { ports, run } = simulate({ sim, request: { kubernetesVersion } }).start();
      await run();
      const hops = ports.reporter.lines.filter(({ text }) => text.startsWith("Hop"));
      return hops.map(({ text }) => text.replace(/\(.+\)/, "()"));
    };
    assert.deepEqual(await hopLines("1.34.1"), []);
    assert.deepEqual(await hopLines("1.35.1"), [
      "Hop 1 of 2: Kubernetes 1.34.1 → 1.35.1 ().",
      "Hop 2 of 2: Talos 1.12.0 → 1.13.0 ().",
    ]);
  });

  it("throws when there is no cluster to observe", async () => {
    const { sim, settle, start } = simulate();
    for (const node of sim.nodes.values()) node.isUp = false;
    await assert.rejects(settle(runUpgrade(start().upgrade)), UpgradeError);
  });
});

const minute = 60_000;
const small = { controlPlanes: 1, workers: 3, workloads: [], kubernetesVersion: "1.35.1" };
const allow = allowing("control-plane-downtime");

/** A cluster of one control-plane node and three workers, on which only Talos is upgraded. */
function simulateSmall(request: Partial<Request>, sim: SimulationOptions["sim"] = {}): Simulation {
  return simulate({ sim: { ...small, ...sim }, request: { allow, ...request } });
}

/** The time between the first and second node going down, and between the second and third. */
function pausesOf({ sim }: Simulation, kind: string): readonly [number, number] {
  const downs = sim.log.filter(
    ({ action, node }) => action === "down" && node?.startsWith(`demo-${kind}`),
  );
  const [first = NaN, second = NaN, third = NaN] = downs.map(({ at }) => at);
  return [second - first, third - second];
}

describe("a run with a volume that has one healthy replica", () => {
  const replica = (nodeID: string, healthyAt: string): Fields => ({
    spec: { volumeName: "pvc-1", nodeID, healthyAt, failedAt: "" },
  });
  const forbidden = new PortError({
    kind: "not-permitted",
    message: "volumes.longhorn.io is forbidden",
  });

  // When the second replica is healthy, the storage setting, the outcome, and its earliest and latest minute.
  for (const [title, rebuiltAfterMs, storage, expected, from, to] of [
    ["waits for a second replica", 40 * minute, "wait", /^done$/, 40, 120],
    [
      "stops before that node if there is none within an hour",
      Infinity,
      "wait",
      /demo-worker-1[^]*last healthy replica[^]*STORAGE_NOT_READY$/,
      60,
      120,
    ],
    [
      "stops within minutes if reading volumes is forbidden",
      undefined,
      "wait",
      /is forbidden[^]*CLUSTER_CALL_FAILED$/,
      0,
      30,
    ],
    [
      "waits by default, since Longhorn would block the drain",
      40 * minute,
      "warn",
      /^done$/,
      40,
      120,
    ],
    [
      "stops before any change by default if there is none within an hour",
      Infinity,
      "warn",
      /so far: nothing[^]*STORAGE_NOT_READY$/,
      60,
      62,
    ],
    ["does not wait with storage: off", Infinity, "off", /^done$/, 0, 30],
  ] as const) {
    it(title, async () => {
      const simulation = simulateSmall({ storage });
      const change = withObjects((kind) => {
        if (kind === "Volume" && rebuiltAfterMs === undefined) throw forbidden;
        if (kind === "Volume")
          return [{ metadata: { name: "pvc-1" }, spec: { numberOfReplicas: 2 } }];
        if (kind !== "Replica") return undefined;
        const isRebuilt = simulation.clock.now() >= (rebuiltAfterMs ?? 0);
        return [replica("demo-worker-1", "then"), replica("demo-worker-2", isRebuilt ? "now" : "")];
      });
      assert.match((await runWith(simulation, change)).message, expected);
      const worker = simulation.sim.log.find(
        ({ action, node }) => action === "down" && node === "demo-worker-1",
      );
      const minutes = (worker?.at ?? simulation.clock.now()) / minute;
      assert.ok(minutes >= from && minutes <= to, `${minutes} min`);
    });
  }
});

describe("a run with a soak period", () => {
  const soakMs = 20 * minute;

  for (const [kind, controlPlanes, workers] of [
    ["worker", 1, 3],
    ["control-plane", 3, 0],
  ] as const) {
    it(`soaks after the first ${kind} node only`, async () => {
      const workersParallel = { kind: "count", count: 2 } as const;
      const simulation = simulateSmall({ soakMs, workersParallel }, { controlPlanes, workers });
      assertDone(await simulation.start().run());
      const [afterFirst, afterSecond] = pausesOf(simulation, kind);
      assert.ok(afterFirst >= soakMs && afterSecond < soakMs, `${afterFirst}, ${afterSecond}`);
    });
  }

  /** A run with one more pod, which has this status from the soak on. */
  async function soakWith(then: { readonly ready?: string; readonly restartCount?: number }) {
    const simulation = simulateSmall({ soakMs, rollbackOnFailure: false });
    const { log } = simulation.sim;
    const outcome = await runWith(simulation, (upgrade) => {
      let isSoaking = false;
      const { reporter } = upgrade.ports;
      const emit = (event: ProgressEvent) => {
        reporter.emit(event);
        isSoaking ||= event.kind === "waiting" && event.wait.what.includes("soak");
      };
      const pods = withObjects((kind) => {
        if (kind !== "Pod") return undefined;
        const { ready = "True", restartCount = 1 } = isSoaking ? then : {};
        // A reboot counts as a restart.
        const restarts = log.some(({ action }) => action === "down") ? restartCount : 0;
        const conditions = [{ type: "Ready", status: ready }];
        const containerStatuses = [{ restartCount: restarts }];
        return [
          {
            metadata: { namespace: "a", name: "x" },
            spec: { nodeName: "demo-worker-1" },
            status: { phase: "Running", conditions, containerStatuses },
          },
        ];
      });
      return pods({ ...upgrade, ports: { ...upgrade.ports, reporter: { ...reporter, emit } } });
    });
    const warned = outcome.lines.filter(
      ({ kind, text }) => kind === "warn" && /restarted/.test(text),
    );
    return { ...outcome, warned: warned.map(({ text }) => text) };
  }

  it("fails if a pod dies during the soak", async () => {
    const { message, lines } = await soakWith({ ready: "False" });
    assert.match(
      message,
      /Still missing: demo-worker-1: Pod a\/x: pod x is not ready[^]*SOAK_FAILED$/,
    );
    assert.ok(lines.some(({ text }) => /^demo-worker-1: .*soak.*: \d+ min left$/.test(text)));
  });

  it("warns about restarts during the soak, but not before it", async () => {
    assert.deepEqual((await soakWith({})).warned, []);
    const { message, warned } = await soakWith({ restartCount: 2 });
    assert.equal(message, "done");
    const expected = "demo-worker-1: … restarted … in a/x";
    assertLike(warned, [expected]);
  });
});

describe("a run with optional settings", () => {
  it("does not evict pods that drain.leave selects, even with a PDB", async () => {
    const cache = { namespace: "default", name: "cache", replicas: 1, minAvailable: 1 };
    const drain = { ...defaultDrain, surge: undefined, timeoutMs: minute, waitMs: minute } as const;
    const runOf = (request: Partial<Request>) =>
      simulateSmall({ drain, ...request }, { workloads: [cache] })
        .start()
        .run();
    assert.equal((await runOf({})).kind, "failed");
    assertDone(await runOf({ unevictedPods: { matchLabels: { app: "cache" } } }));
  });

  it("counts pods that drain.leave selects as last replicas, and for their PDB", async () => {
    const cache = { namespace: "default", name: "cache", replicas: 2, minAvailable: 1 };
    const unevictedPods = { matchLabels: { app: "cache" } };
    const { start, settle } = simulateSmall({}, { workers: 2, workloads: [cache] });
    const { ports, upgrade } = start();
    const kubernetes = withUnevictedPods(ports.kubernetes, { unevictedPods });
    const run = { ...upgrade, ports: { ...ports, kubernetes } };
    const [first, second] = ["demo-worker-1", "demo-worker-2"];
    assert.equal((await settle(findLastReplicas(run, first, [second]))).length, 1);
    assert.ok(await settle(parallelPdbObstacle(kubernetes, first, [second])));
  });

  const clear = { kind: "command", command: ["clear"], timeoutMs: minute } as const;
  const hooks = { beforeRun: [], beforeNode: [], afterNode: [], afterRun: [clear] };
  for (const [title, cause, failures, times] of [
    ["runs a killed run's afterRun hooks even if it must stop immediately", "window-closed", 0, 1],
    ["retries failed afterRun hooks", "window-closed", 2, 3],
    ["gives up on afterRun hooks that keep failing", "window-closed", Infinity, 4],
    ["leaves the afterRun hooks to the run that took the Lease", "lease-lost", 0, 0],
  ] as const) {
    it(title, async () => {
      const simulation = simulateSmall({ hooks });
      const outcomes: unknown[] = [];
      const run = ({ environment }: ExternalCommand) => {
        outcomes.push(environment["UPGRADE_OUTCOME"]);
        return { exitCode: outcomes.length > failures ? 0 : 1, outcome: "it ended" };
      };
      const { upgrade } = simulation.start({ external: { run } });
      upgrade.stopping.requestStop({ cause, reason: "it is over" });
      const result = await simulation.settle(
        runUpgrade({ ...upgrade, unresolved: { ...nothingUnresolved, areHooksPending: true } }),
      );
      assert.equal(result.kind, "failed");
      assert.deepEqual(
        outcomes,
        Array.from({ length: times }, () => "RUN_STOPPED"),
      );
      assert.ok(simulation.sim.log.every(({ action }) => action !== "down"));
    });
  }

  const matchers = [{ name: "node", value: "w.*", isRegex: true, isEqual: true }];
  const silences = [{ alertmanager: "http://alerts/", matchers }];

  it("extends its silence during the run, and ends it", async () => {
    const sent: ExternalRequest[] = [];
    const send = (request: ExternalRequest) => {
      sent.push(request);
      return { status: 200, text: '{"silenceID":"s-1"}' };
    };
    assertDone(await simulateSmall({ silences }).start({ external: { send } }).run());
    const [first, second] = sent
      .filter(({ method }) => method === "POST")
      .map(({ body }) => body as { id?: string; matchers: unknown });
    assert.deepEqual([first?.id, first?.matchers, second?.id], [undefined, matchers, "s-1"]);
    const { method, url } = sent.at(-1) ?? {};
    assert.deepEqual([method, url], ["DELETE", "http://alerts/api/v2/silence/s-1"]);
  });

  it("keeps several silences, each with its own headers, although one Alertmanager is down", async () => {
    const sent = new Set<string>();
    const send = ({ method, url, headers }: ExternalRequest) => {
      if (url.includes("down")) throw new Error("no response");
      sent.add(`${method} ${new URL(url).host} ${headers?.["x-scope-orgid"] ?? "-"}`);
      return { status: 200, text: '{"silenceID":"s-1"}' };
    };
    const several = [
      { alertmanager: "http://down/", matchers },
      { alertmanager: "http://mimir/", headers: { "x-scope-orgid": "eu" }, matchers },
      ...silences,
    ];
    assertDone(await simulateSmall({ silences: several }).start({ external: { send } }).run());
    assert.deepEqual(
      [...sent].toSorted(),
      ["DELETE", "GET", "POST"].flatMap((method) => [`${method} alerts -`, `${method} mimir eu`]),
    );
  });

  it("continues if Alertmanager is unreachable", async () => {
    const send = () => {
      throw new Error("no response");
    };
    assertDone(await simulateSmall({ silences }).start({ external: { send } }).run());
  });
});
