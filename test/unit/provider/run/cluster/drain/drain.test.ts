import assert from "node:assert/strict";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { statusLagMs } from "../../../../../../provider/disruption/pdb-outlook";
import { lockAnnotation } from "../../../../../../provider/model/node";
import { PortError } from "../../../../../../provider/ports";
import { drain } from "../../../../../../provider/run/cluster/drain/drain";
import { requireDrainAllowed } from "../../../../../../provider/run/cluster/drain/drain-guards";
import { evictablePods } from "../../../../../../provider/run/cluster/drain/pods";
import { armFault } from "../../../../../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../../../../../simulator/cluster/types";
import { rowsOf } from "../../../../../support/rows-of";
import { cordonedNodes } from "../../../../../simulation/node-objects";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { buildPdbFacts, buildPodFacts } from "../../pods";
import {
  cordonOthers,
  newTask,
  node,
  settings,
  simulateWorkload,
  fixtureOf,
} from "./drain-fixture";
import { sampleError } from "../../../../../support/sample-error";
import { withCordon } from "../../../../../support/with-cordon";
import { allowing } from "../../../../../support/request-builder";

/** Drains the first worker of a simulated cluster, and returns the pods left on it. */
async function drainWorker({ start, settle }: Simulation, task = newTask()) {
  const { ports } = start();
  const drained = withCordon(ports, node, async () => {
    await drain(ports, task);
    return evictablePods(ports.kubernetes, node);
  });
  return { ports, left: await settle(drained) };
}

function lock(sim: SimulatedCluster, reason: string): void {
  const found = sim.kubernetes.get("Node", undefined, node);
  assert.ok(found !== undefined);
  found.metadata.annotations = { ...found.metadata.annotations, [lockAnnotation]: reason };
  sim.kubernetes.update(found);
}

describe("drain", () => {
  it("drains the node without violating the PDB", async () => {
    const simulation = simulateWorkload({ replicas: 6, minAvailable: 5 });
    const { sim } = simulation;
    let fewest = Infinity;
    sim.listeners.add(() => {
      const pdb = sim.kubernetes.get("PodDisruptionBudget", "default", "web");
      const { currentHealthy } = pdb?.status as { currentHealthy: number };
      fewest = Math.min(fewest, currentHealthy);
    });
    const task = newTask();
    assert.deepEqual((await drainWorker(simulation, task)).left, []);
    assert.ok(task.evicted.size >= 2, `${task.evicted.size} evicted`);
    assert.ok(fewest >= 5, `only ${fewest} were healthy`);
  });

  const operated = buildPodFacts({ controller: { kind: "InstanceManager", name: "a" } });
  const starting = [buildPdbFacts({ currentHealthy: 1, desiredHealthy: 1 })];
  const stopping = (deletionGraceSeconds: number) =>
    buildPodFacts({ terminating: true, deletionGraceSeconds });
  for (const [title, pod, pdbs, leavesAfterMinutes, code] of [
    ["an operator that takes 20 minutes", operated, undefined, 20, undefined],
    ["a replacement that takes 20 minutes", buildPodFacts(), starting, 20, undefined],
    ["a pod that uses 20 minutes of its grace period", stopping(1_800), [], 20, undefined],
    ["a pod that is stuck beyond its grace period", stopping(30), [], 6, "DRAIN_TIMED_OUT"],
    ["an operator that takes more than an hour", operated, undefined, 62, "DRAIN_BLOCKED"],
  ] as const) {
    it(`${code === undefined ? "waits for" : "gives up on"} ${title}`, async () => {
      const { ports, settle } = fixtureOf({
        pdbs,
        pods: ({ sim }) => (sim.clock.now() < leavesAfterMinutes * 60_000 ? [pod] : []),
      });
      const error = await settle(drain(ports, newTask())).catch((reason: unknown) => reason);
      assert.equal((error as UpgradeError | undefined)?.code, code);
      assert.doesNotMatch(String(error), /force-drain/);
    });
  }

  it("does not extend the timeout for a replica that brokenPods selects", async () => {
    const labels = { state: "broken" };
    const unreadyPods = [buildPodFacts({ name: "web-2", ready: false, labels })];
    const { ports, settle, clock } = fixtureOf({
      pdbs: [buildPdbFacts({ currentHealthy: 1, desiredHealthy: 1, unreadyPods })],
    });
    const task = newTask({ brokenPods: { matchLabels: labels } });
    await assert.rejects(settle(drain(ports, task)), { code: "DRAIN_BLOCKED" });
    assert.ok(clock.now() < 2 * settings.timeoutMs);
  });

  for (const opensAtMs of [290_000, 299_900])
    it(`waits for a pod whose PDB allows the eviction ${settings.timeoutMs - opensAtMs} ms before the timeout`, async () => {
      let evictedAt = Infinity;
      const { ports, settle } = fixtureOf({
        pdbs: [buildPdbFacts({ disruptionsAllowed: 1 })],
        pods: ({ sim: { clock } }) => {
          if (clock.now() > evictedAt + 25_000) return [];
          return [evictedAt === Infinity ? buildPodFacts() : stopping(30)];
        },
        evict: ({ sim: { clock } }) => {
          if (clock.now() < opensAtMs) return { kind: "refused", reason: "its PDB" };
          evictedAt = clock.now();
          return { kind: "accepted" };
        },
      });
      await settle(drain(ports, newTask()));
      assert.ok(evictedAt <= settings.timeoutMs + 1_000);
    });

  for (const [title, minAvailable, status, error] of [
    [
      "a PDB that never allows a disruption",
      4,
      /: PodDisruptionBudget default\/web blocks the eviction of default\/web-.*: it needs 4 ready pods and has 4$/,
      /5 min[^]*PodDisruptionBudget default\/web [^]*default\/web-[^]*it needs 4 ready pods and has 4[^]*force-drain[^]*Code: DRAIN_BLOCKED$/,
    ],
    [
      "a refused eviction",
      1,
      /: default\/web-\S+ \(eviction: Cannot evict pod as it would violate/,
      /kubectl get pdb/,
    ],
  ] as const) {
    it(`reports the blocker immediately, and gives advice at the timeout: ${title}`, async () => {
      const simulation = simulateWorkload({ replicas: 4, minAvailable });
      if (minAvailable === 1) armFault(simulation.sim, { kind: "eviction-refused", node });
      const { ports } = simulation.start();
      const drained = withCordon(ports, node, () => drain(ports, newTask()));
      await assert.rejects(simulation.settle(drained), error);
      assert.ok(simulation.clock.now() >= settings.timeoutMs);
      const { lines } = ports.reporter;
      const first = lines.find(({ text }) => text.includes("its pods to leave"));
      const lasting = lines.filter(({ text }) => text.includes("the drain is blocked"));
      assert.match(first?.text ?? "", status);
      assert.equal(lasting.length, 1);
      assert.match(lasting[0]?.text ?? "", status);
    });
  }

  it("retries a refused eviction with backoff", async () => {
    const { ports, settle, evictions } = fixtureOf();
    const task = newTask();
    await assert.rejects(settle(drain(ports, task)), { code: "DRAIN_BLOCKED" });
    const pauses = evictions.slice(1, -1).map(({ at }, index) => at - (evictions[index]?.at ?? 0));
    assert.ok(pauses.length >= 8, `${evictions.length} evictions`);
    assert.ok((pauses[0] ?? 0) < 2_000 && (pauses.at(-1) ?? 0) >= 15_000, pauses.join(" "));
    assert.equal(task.evicted.size, 0);
  });

  it("reads only its Node and its pods' PDBs, and only when it retries an eviction", async () => {
    const { ports, settle, evictions } = fixtureOf();
    const reads: string[] = [];
    const kubernetes: typeof ports.kubernetes = {
      ...ports.kubernetes,
      nodes: (name) => (reads.push(name ?? "all nodes"), ports.kubernetes.nodes(name)),
      pdbs: (scope) => (reads.push(scope?.join() ?? "all PDBs"), ports.kubernetes.pdbs(scope)),
    };
    await assert.rejects(settle(drain({ ...ports, kubernetes }, newTask())), {
      code: "DRAIN_BLOCKED",
    });
    assert.deepEqual(
      reads.filter((read) => read.startsWith("all")),
      ["all nodes"],
    );
    assert.ok(reads.length <= 2 * evictions.length + 5, `${reads.length} reads`);
  });

  it("honours Retry-After, except for a last attempt at the timeout", async () => {
    const { ports, settle, evictions } = fixtureOf({
      pdbs: [],
      evict: () => ({ kind: "refused", reason: "busy", retryAfterMs: 40_000 }),
    });
    const drained = settle(drain(ports, newTask()));
    await assert.rejects(drained, /\(eviction: busy\)[^]*DRAIN_TIMED_OUT/);
    for (const [index, { at }] of evictions.slice(1, -1).entries())
      assert.ok(at - (evictions[index]?.at ?? 0) >= 40_000);
    assert.ok(evictions.length >= 5, `${evictions.length} times`);
  });

  it("continues with the other evictions if one fails, and reports the failure", async () => {
    const { ports, settle, evictions } = fixtureOf({
      pods: () => [buildPodFacts(), buildPodFacts({ name: "web-2", uid: "uid-web-2" })],
      pdbs: [],
      evict: () => {
        throw new PortError({ kind: "other", message: "webhook denied it" });
      },
    });
    await assert.rejects(
      settle(drain(ports, newTask())),
      /web-1 \(eviction: webhook denied it\), default\/web-2[^]*DRAIN_TIMED_OUT/,
    );
    assert.equal(new Set(evictions.map(({ name }) => name)).size, 2);
  });

  it("does not hide a bug behind a refused eviction", async () => {
    const evict = () => {
      throw new TypeError("broken");
    };
    const { ports, settle } = fixtureOf({ evict });
    await assert.rejects(settle(drain(ports, newTask())), TypeError);
  });

  it("does not evict a terminating pod, and names a stuck one with its finalizers", async () => {
    const stuck = buildPodFacts({ terminating: true, finalizers: ["example.com/keep"] });
    const { ports, settle, evictions } = fixtureOf({ pods: () => [stuck] });
    await assert.rejects(
      settle(drain(ports, newTask())),
      /default\/web-1 \(terminating; finalizers: example\.com\/keep\)[^]*Code: DRAIN_TIMED_OUT$/,
    );
    assert.deepEqual(evictions, []);
  });

  for (const [title, isUncordoned] of [
    ["succeeds if the last pod leaves just after the deadline", false],
    ["fails if the node was uncordoned just before the deadline", true],
  ] as const) {
    it(title, async () => {
      let polls = 0;
      const { ports, settle } = fixtureOf({
        pods: ({ sim }) => {
          if (sim.clock.now() >= settings.timeoutMs) polls += 1;
          if (polls === 1 && isUncordoned) armFault(sim, { kind: "operator-uncordons", node });
          return polls > 1 ? [] : [buildPodFacts({ terminating: true })];
        },
      });
      const drained = settle(drain(ports, newTask()));
      if (isUncordoned) await assert.rejects(drained, { code: "DRAIN_OVERRULED" });
      else await drained;
    });
  }

  // The other workers in flight, other conditions, the resulting error, and after how many timeouts.
  const endings = rowsOf(`
    waits for one timeout                                   |     |                                  | DRAIN_BLOCKED | 1
    waits once more for a node in flight                    | 2   |                                  | DRAIN_BLOCKED | 2
    waits once more for each node in flight                 | 2 3 |                                  | DRAIN_BLOCKED | 3
    waits once more after they have come back               | 2 3 | back after a minute              | DRAIN_BLOCKED | 2
    fails immediately if no other node is schedulable       |     | all cordoned                     | DRAIN_HAS_NO_PLACE | 0
    waits for a node in flight to become schedulable        | 2   | all cordoned                     | DRAIN_BLOCKED | 2
    needs no other node for a pod that tolerates the cordon |     | all cordoned, tolerates cordon   | DRAIN_BLOCKED | 1
  `);
  for (const [title = "", down = "", facts = "", code = "", deadlines = ""] of endings) {
    it(title, async () => {
      const toleratesCordon = facts.includes("tolerates cordon");
      const fixture = fixtureOf({ pods: () => [buildPodFacts({ toleratesCordon })] });
      const others = down.split(" ").filter((number) => number !== "");
      const inFlight = new Set([node, ...others.map((number) => `demo-worker-${number}`)]);
      if (facts.includes("all cordoned")) cordonOthers(fixture.sim);
      if (facts.includes("back"))
        fixture.clock.after(60_000, () => {
          inFlight.clear();
        });
      const drained = drain(fixture.ports, newTask({ inFlight }));
      await assert.rejects(fixture.settle(drained), { code });
      const more = fixture.clock.now() - Number(deadlines) * settings.timeoutMs;
      assert.ok(more >= 0 && more < 10_000, `${fixture.clock.now()} ms`);
    });
  }
});

describe("drain with pods that tolerate the cordon", () => {
  it("evicts each pod of the only worker once, and leaves the replacements", async () => {
    const alone = node;
    const tolerations = [{ key: "node.kubernetes.io/unschedulable", operator: "Exists" }];
    const web = { namespace: "default", name: "web", replicas: 2, minAvailable: 0, tolerations };
    const simulation = simulate({ sim: { controlPlanes: 1, workers: 1, workloads: [web] } });
    const { ports } = simulation.start();
    // The second run evicts the replacements that a killed first run has left.
    for (let run = 1; run <= 2; run += 1) {
      const task = newTask({ node: alone });
      await simulation.settle(withCordon(ports, alone, () => drain(ports, task)));
      const left = await simulation.settle(evictablePods(ports.kubernetes, alone));
      const own = left.filter(({ labels }) => labels["app"] === "web");
      assert.equal(own.length, 2);
      assert.ok(own.every(({ uid }) => !task.evicted.has(uid)));
      const evictions = simulation.sim.log.filter(
        ({ action, detail }) => action === "evict" && detail.includes("/web-"),
      );
      assert.equal(evictions.length, 2 * run);
    }
    assert.ok(simulation.clock.now() < 60_000);
  });

  for (const [title, isReadyElsewhere] of [
    ["evicts replacements that a PDB needs, until enough are ready on other nodes", true],
    ["explains why a repeatedly evicted pod is still on the node", false],
  ] as const) {
    it(title, async () => {
      const { ports, settle, evictions } = fixtureOf({
        pods: ({ evictions: { length } }) =>
          (isReadyElsewhere && length >= 10 ? ["web-2"] : ["web-1", "web-2"]).map((name) =>
            buildPodFacts({ name, uid: `${name}-${length}`, toleratesCordon: true }),
          ),
        pdbs: [buildPdbFacts({ disruptionsAllowed: 1 })],
        evict: () => ({ kind: "accepted" }),
      });
      const drained = settle(drain(ports, newTask()));
      const error = /web-1 \(.*tolerates the cordon\)[^]*DRAIN_TIMED_OUT/;
      if (!isReadyElsewhere) return assert.rejects(drained, error);
      await drained;
      return assert.equal(evictions.length, 10);
    });
  }
});

describe("drain with concurrent changes to the cluster", () => {
  function withSecondBudget(): Simulation {
    const simulation = simulateWorkload({ replicas: 3, minAvailable: 1 });
    const { kubernetes } = simulation.sim;
    const web = kubernetes.get("PodDisruptionBudget", "default", "web");
    assert.ok(web !== undefined);
    kubernetes.create({ ...web, metadata: { name: "all", namespace: "default" } });
    return simulation;
  }

  it("stops a minute after a pod got a second PDB", async () => {
    const simulation = withSecondBudget();
    await assert.rejects(drainWorker(simulation), { code: "DRAIN_HAS_MANY_BUDGETS" });
    assert.ok(simulation.clock.now() < 90_000);
    assert.deepEqual(cordonedNodes(simulation.sim), []);
  });

  it("continues if one PDB replaces another and both exist briefly", async () => {
    const simulation = withSecondBudget();
    const { kubernetes } = simulation.sim;
    simulation.clock.after(20_000, () =>
      kubernetes.delete("PodDisruptionBudget", "default", "web"),
    );
    assert.deepEqual((await drainWorker(simulation)).left, []);
  });

  for (const [title, act, error] of [
    [
      "uncordoned",
      (sim: SimulatedCluster) => void armFault(sim, { kind: "operator-uncordons", node }),
      /someone uncordoned it[^]*Code: DRAIN_OVERRULED$/,
    ],
    [
      "locked",
      (sim: SimulatedCluster) => {
        lock(sim, "keep it");
      },
      /locked it: keep it[^]*Code: DRAIN_OVERRULED$/,
    ],
  ] as const) {
    it(`stops evicting once the node was ${title} by hand, and leaves it schedulable`, async () => {
      const simulation = simulateWorkload({ replicas: 6, minAvailable: 5 });
      const { sim, clock } = simulation;
      clock.after(2_500, () => {
        act(sim);
      });
      await assert.rejects(drainWorker(simulation), error);
      const evictions = sim.log.filter(({ action }) => action === "evict");
      assert.ok(evictions.every(({ at }) => at <= 3_500) && clock.now() < 10_000);
      assert.deepEqual(cordonedNodes(sim), []);
    });
  }
});

describe("drain with an eviction that is refused while an operator moves the pod", () => {
  const denied = 'admission webhook "example.org" denied the request: later';
  const controller = { kind: "VirtualMachineInstance", name: "vm", apiVersion: "kubevirt.io/v1" };
  const vm = buildPodFacts({ controller, runsToCompletion: true });
  const broker = buildPodFacts({
    controller: { kind: "StrimziPodSet", name: "brokers" },
    labels: { "strimzi.io/kind": "Kafka" },
  });
  const closed = [buildPdbFacts({ name: "events-kafka" })];
  const open = [buildPdbFacts({ name: "events-kafka", disruptionsAllowed: 1 })];
  const force = ["force-drain:default/web"] as const;

  // The pod, its PDBs, the refusal, `allow`, the minute at which it leaves, and the result with its minute.
  // prettier-ignore
  const cases = [
    ["a migration behind a PDB", vm, [buildPdbFacts({ controller })], "its budget", [], 8, "drained 8"],
    ["a migration without a PDB", vm, [], denied, [], 8, "drained 8"],
    ["a migration that never ends", vm, [], denied, [], Infinity, "DRAIN_TIMED_OUT 60"],
    ["a machine that cannot migrate", { ...vm, controller: { ...controller, name: "pinned" } }, [], denied, force, Infinity, "DRAIN_TIMED_OUT 5"],
    ["the Drain Cleaner", broker, open, denied, [], 8, "drained 8"],
    ["the Drain Cleaner, with force-drain", broker, open, denied, force, 20, "drained 20"],
    ["the Drain Cleaner while a broker is down, with force-drain", broker, closed, denied, force, 20, "drained 20"],
    ["the Drain Cleaner's legacy mode", broker, closed, "its budget", [], 8, "drained 8"],
    ["a webhook without a description, with force-drain", buildPodFacts(), closed, denied, force, Infinity, "DRAIN_TIMED_OUT 5"],
  ] as const;
  for (const [title, pod, pdbs, reason, allow, leavesAt, expected] of cases)
    it(`deletes nothing for ${title}: ${expected}`, async () => {
      const { ports, settle, clock, deleted } = fixtureOf({
        pdbs,
        pods: ({ sim }) => (sim.clock.now() < leavesAt * 60_000 ? [pod] : []),
        evict: () => ({ kind: "refused", reason }),
      });
      const pinned = {
        metadata: { name: "pinned" },
        spec: { evictionStrategy: "LiveMigrate" },
        status: { conditions: [{ type: "LiveMigratable", status: "False" }] },
      };
      const kubernetes = { ...ports.kubernetes, objects: () => Promise.resolve([pinned]) };
      const result = await settle(
        drain({ ...ports, kubernetes }, newTask({ allow: allowing(...allow) })),
      ).then(
        () => "drained",
        (error: unknown) => (error as UpgradeError).code,
      );
      assert.equal(`${result} ${Math.floor(clock.now() / 60_000)}`, expected);
      assert.deepEqual(deleted, []);
    });

  const target = { ...vm, name: "target", uid: "target", node: "another" };
  const guard = [buildPdbFacts({ controller })];
  for (const [title, others, pdbs, expected] of [
    ["a scheduled target", [target], [], "drained 18"],
    ["no target", [], [], "DRAIN_TIMED_OUT 5"],
    ["no target, behind a PDB", [], guard, "DRAIN_TIMED_OUT 5"],
    ["an unschedulable target", [{ ...target, node: "" }], [], "DRAIN_TIMED_OUT 5"],
    ["a failed target", [{ ...target, phase: "Failed" }], [], "DRAIN_TIMED_OUT 5"],
  ] as const)
    it(`ends a migration with ${title} as ${expected}`, async () => {
      const { ports, settle, clock } = fixtureOf({
        pdbs,
        pods: ({ sim }) => (sim.clock.now() < 18 * 60_000 ? [vm] : []),
        evict: () => ({ kind: "refused", reason: pdbs.length > 0 ? "its budget" : denied }),
      });
      const migratable = { metadata: { name: "vm" }, spec: { evictionStrategy: "LiveMigrate" } };
      const kubernetes = {
        ...ports.kubernetes,
        objects: () => Promise.resolve([migratable]),
        podsIn: () => Promise.resolve([vm, ...others]),
      };
      const result = await settle(drain({ ...ports, kubernetes }, newTask({}))).then(
        () => "drained",
        (error: unknown) => (error as UpgradeError).code,
      );
      assert.equal(`${result} ${Math.floor(clock.now() / 60_000)}`, expected);
    });
});

describe("drain with force-drain", () => {
  const allow = allowing("force-drain:default/web", "force-drain:default/all");

  it("deletes the pods of a PDB that can never allow them before the deadline, and warns", async () => {
    const simulation = simulateWorkload({ replicas: 4, minAvailable: 4 });
    const task = newTask({ allow });
    const { ports } = await drainWorker(simulation, task);
    const deletions = simulation.sim.log.filter(({ action }) => action === "kubernetes-delete");
    assert.ok(task.deleted.size > 0);
    assert.deepEqual(
      deletions.map(({ detail }) => detail).toSorted(),
      [...task.deleted].map((name) => `Pod ${name}`).toSorted(),
    );
    assert.ok(deletions.every(({ at }) => at >= statusLagMs));
    assert.ok(simulation.clock.now() < settings.timeoutMs / 4);
    const warnings = ports.reporter.lines.filter(({ kind }) => kind === "warn");
    for (const name of task.deleted) {
      const matching = warnings.filter(({ text }) =>
        text.startsWith(`${node}: deleting pod ${name} `),
      );
      assert.equal(matching.length, 1, name);
      assert.match(
        matching[0]?.text ?? "",
        /PodDisruptionBudget default\/web, because allow has "force-drain"$/,
      );
    }
  });

  it("deletes one member of a set at a time", async () => {
    const simulation = simulateWorkload({ replicas: 6, minAvailable: 6 });
    const { sim } = simulation;
    let fewest = Infinity;
    sim.listeners.add(() => {
      const pdb = sim.kubernetes.get("PodDisruptionBudget", "default", "web");
      fewest = Math.min(fewest, (pdb?.status as { currentHealthy: number }).currentHealthy);
    });
    const task = newTask({ allow });
    assert.deepEqual((await drainWorker(simulation, task)).left, []);
    assert.deepEqual([task.deleted.size, fewest], [3, 5]);
  });

  it("waits for a member that does not come back for only one timeout", async () => {
    const names = ["web-1", "web-2", "web-3"];
    const { ports, settle, clock, deleted } = fixtureOf({
      pods: ({ deleted }) =>
        names
          .filter((name) => !deleted.includes(name))
          .map((name) => buildPodFacts({ name, uid: name })),
    });
    const pdbs = () =>
      Promise.resolve([buildPdbFacts({ pods: names, currentHealthy: 3 - deleted.length })]);
    await settle(
      drain({ ...ports, kubernetes: { ...ports.kubernetes, pdbs } }, newTask({ allow })),
    );
    assert.deepEqual([deleted, Math.floor(clock.now() / settings.timeoutMs)], [names, 2]);
  });

  const open = buildPdbFacts({ disruptionsAllowed: 1 });
  for (const [title, pdbs] of Object.entries({
    "an operator that is not known to release its pods": [
      buildPdbFacts({ controller: { kind: "EMQX", name: "emqx" } }),
    ],
    "two PDBs on a pod": [open, { ...open, name: "all" }],
  }))
    it(`does not use up the timeout for ${title}`, async () => {
      const { ports, settle, clock } = fixtureOf({
        pdbs,
        pods: ({ deleted }) => (deleted.length === 0 ? [buildPodFacts()] : []),
      });
      await settle(drain(ports, newTask({ allow })));
      assert.ok(clock.now() < settings.timeoutMs / 2, `${clock.now()} ms`);
    });

  const leaving = buildPodFacts({ terminating: true });
  const tolerant = { toleratesCordon: true };
  for (const [title, stubs, isEmptied, deletions] of [
    [
      "does not delete evictable or terminating pods",
      {
        pods: ({ evictions }) => (evictions.length === 0 ? [buildPodFacts(), leaving] : []),
        evict: () => ({ kind: "accepted" }),
      },
      true,
      [],
    ],
    [
      "does not delete a pod without a PDB, even if its eviction is refused",
      {
        pods: ({ sim }) => (sim.clock.now() < 1.5 * settings.timeoutMs ? [buildPodFacts()] : []),
        pdbs: [buildPdbFacts({ pods: ["another"] })],
      },
      false,
      [],
    ],
    [
      "leaves replacements that tolerate the cordon",
      { pods: ({ deleted }) => [buildPodFacts({ uid: `uid-${deleted.length}`, ...tolerant })] },
      true,
      ["uid-0"],
    ],
    ["gives up on a pod that is stuck terminating", { pods: () => [leaving] }, false, []],
  ] as readonly (readonly [
    string,
    Parameters<typeof fixtureOf>[0],
    boolean,
    readonly string[],
  ])[]) {
    it(title, async () => {
      const { ports, settle, deleted } = fixtureOf(stubs);
      const drained = settle(drain(ports, newTask({ allow })));
      await (isEmptied ? drained : assert.rejects(drained, { code: "DRAIN_TIMED_OUT" }));
      assert.deepEqual(deleted, deletions);
    });
  }

  for (const [title, code] of [
    ["stops deleting after the node was locked", "DRAIN_OVERRULED"],
    ["stops deleting after a stop request", "RUN_STOPPED"],
  ] as const) {
    it(title, async () => {
      const { ports, settle, deleted, sim } = fixtureOf({
        // Its controller starts another one each time.
        pods: ({ deleted: { length } }) => [buildPodFacts({ uid: `uid-${length}` })],
      });
      const deletePod: typeof ports.kubernetes.deletePod = (pod) => {
        if (code === "DRAIN_OVERRULED") lock(sim, "mine");
        return ports.kubernetes.deletePod(pod);
      };
      const stop = sampleError("RUN_STOPPED", { values: { reason: "ctrl-c", where: "now" } });
      const interruption = () => (code === "RUN_STOPPED" && deleted.length > 0 ? stop : undefined);
      const kubernetes = { ...ports.kubernetes, deletePod };
      const forced = drain({ ...ports, kubernetes }, newTask({ allow, interruption }));
      await assert.rejects(settle(forced), { code });
      assert.deepEqual(deleted, ["uid-0"]);
    });
  }

  it("does not wait for a replacement that cannot be scheduled while the only worker is cordoned", async () => {
    const web = { namespace: "default", name: "web", replicas: 2, minAvailable: 1 };
    const simulation = simulate({ sim: { controlPlanes: 1, workers: 1, workloads: [web] } });
    const only = newTask({ allow });
    const { ports } = simulation.start();
    await simulation.settle(requireDrainAllowed(ports, only));
    await simulation.settle(withCordon(ports, only.node, () => drain(ports, only)));
    assert.equal(only.deleted.size, 1, [...only.deleted].join());
    assert.ok(simulation.clock.now() < settings.timeoutMs / 4);
  });

  it("deletes pods whose replacement is starting only at the deadline", async () => {
    const pdbs = [buildPdbFacts({ currentHealthy: 1, desiredHealthy: 1 })];
    const { ports, settle, clock } = fixtureOf({
      pdbs,
      pods: ({ deleted }) => (deleted.length === 0 ? [buildPodFacts()] : []),
    });
    await settle(drain(ports, newTask({ allow })));
    assert.ok(clock.now() >= settings.timeoutMs && clock.now() < 2 * settings.timeoutMs);
  });
});
