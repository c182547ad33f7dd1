import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { virtualClock } from "../../../../simulator/cluster/clocks";
import {
  createCluster,
  defaultDurations,
  defaultSimulatedOptions,
  firstObjects,
} from "../../../../simulator/cluster/create-cluster";
import { internalsOf } from "../../../../simulator/cluster/internals";
import { pullImage } from "../../../../simulator/cluster/node/install";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { upgradeLegacy, upgradeLifecycle } from "../../../../simulator/cluster/operations/upgrade";
import { imageOf, objectOf, smallSimulated } from "./fixtures/small-world";

describe("createCluster", () => {
  it("begins with a cluster that has settled: nothing is under way, nothing is in the log", () => {
    const { sim, clock } = smallSimulated();
    assert.deepEqual(
      [...sim.nodes.values()].filter(({ ready, isUp }) => !ready || !isUp),
      [],
    );
    const pods = sim.kubernetes.list("Pod");
    assert.deepEqual(
      pods.filter(
        ({ status }) => !JSON.stringify(status).includes('"type":"Ready","status":"True"'),
      ),
      [],
    );
    assert.deepEqual(sim.log, []);
    assert.equal(clock.advanceToNext(), false);
  });

  it("names nodes by role and gives them addresses in a row", () => {
    const { sim } = smallSimulated({ clusterName: "edge", controlPlanes: 1, workers: 2 });
    assert.deepEqual(
      [...sim.nodes.values()].map(({ name, address, role }) => `${name} ${address} ${role}`),
      [
        "edge-control-plane-1 10.5.0.2 controlplane",
        "edge-worker-1 10.5.0.3 worker",
        "edge-worker-2 10.5.0.4 worker",
      ],
    );
  });

  it("tells clusters apart by the uid of kube-system", () => {
    const uid = (seed: number) =>
      objectOf(smallSimulated({ seed }).sim, "Namespace", "kube-system").metadata.uid;
    assert.equal(uid(1), uid(1));
    assert.notEqual(uid(1), uid(2));
  });

  it("gives its controllers work by what they look at: a lease that is renewed is none", () => {
    const { sim } = smallSimulated();
    const inside = internalsOf(sim);
    const metadata = { name: "upgrade", namespace: "default" };
    const before = inside.writes;
    sim.kubernetes.create({ apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata });
    sim.kubernetes.create({ apiVersion: "v1", kind: "ConfigMap", metadata });
    assert.equal(inside.writes, before);
    sim.kubernetes.create({ apiVersion: "v1", kind: "Namespace", metadata: { name: "mine" } });
    assert.equal(inside.writes, before + 1);
  });

  it("takes some durations and keeps the others", () => {
    const { sim } = smallSimulated({ durations: { boot: 5 } });
    assert.equal(sim.options.durations.boot, 5);
    assert.equal(sim.options.durations.install, 30_000);
  });

  it("is the same for the same seed, in everything that happens", async () => {
    const log = async (seed: number) => {
      const { sim, play, rest, controlPlane, worker } = smallSimulated({
        seed,
        talosVersion: "1.13.0",
      });
      const events: unknown[] = [];
      sim.listeners.add((change) => events.push(structuredClone(change)));
      const image = imageOf(sim, "1.13.2");
      const legacy = { image, preserve: false, stage: false, force: false, powercycle: false };
      await play(upgradeLegacy(sim, controlPlane(1), legacy));
      rest();
      await play(pullImage(sim, worker(1), { namespace: "system", image }, () => undefined));
      await play(upgradeLifecycle(sim, worker(1), { namespace: "system", image }, () => undefined));
      reboot(sim, worker(1), "default");
      rest();
      return { log: sim.log, events, pods: sim.kubernetes.list("Pod") };
    };
    assert.deepEqual(await log(3), await log(3));
    assert.notDeepEqual((await log(3)).events, (await log(4)).events);
  });

  it("has no controllers that wake without a reason", () => {
    const clock = virtualClock();
    const sim = createCluster({}, clock);
    const { revision } = sim.etcd;
    clock.advance(3_600_000);
    assert.equal(sim.etcd.revision, revision);
  });
});

describe("the default options", () => {
  it("name the schematic by the hash of its canonical text (talos.md §9.2)", () => {
    const names = defaultSimulatedOptions.schematic?.extensions.map(({ name }) => name) ?? [];
    const lines = [
      "customization:",
      "    systemExtensions:",
      "        officialExtensions:",
      ...names.map((name) => `            - siderolabs/${name}`),
    ];
    const hash = createHash("sha256")
      .update(`${lines.join("\n")}\n`)
      .digest("hex");
    assert.equal(defaultSimulatedOptions.schematic?.id, hash);
  });

  it("let nothing happen in no time", () => {
    assert.deepEqual(
      Object.entries(defaultDurations).filter(([, duration]) => duration <= 0),
      [],
    );
  });
});

describe("firstObjects", () => {
  it("give each workload its namespace once, and a budget where it has one", () => {
    const workload = { namespace: "shop", replicas: 1 };
    const { sim } = smallSimulated({
      workloads: [
        { ...workload, name: "a", minAvailable: 1 },
        { ...workload, name: "b", minAvailable: undefined },
      ],
    });
    const objects = firstObjects(sim).map(({ kind, metadata }) => `${kind} ${metadata.name}`);
    assert.equal(objects.filter((one) => one === "Namespace shop").length, 1);
    assert.deepEqual(
      objects.filter((one) => one.startsWith("PodDisruptionBudget")),
      ["PodDisruptionBudget a"],
    );
    assert.ok(objects.includes("Deployment b"));
    assert.ok(objects.includes("Namespace kube-system"));
  });
});
