import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { virtualClock } from "../../../../simulator/cluster/clocks";
import {
  createWorld,
  defaultDurations,
  defaultWorldOptions,
  firstObjects,
} from "../../../../simulator/cluster/create-cluster";
import { internalsOf } from "../../../../simulator/cluster/internals";
import { pullImage } from "../../../../simulator/cluster/node/install";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { upgradeLegacy, upgradeLifecycle } from "../../../../simulator/cluster/operations/upgrade";
import { imageOf, objectOf, smallWorld } from "./fixtures/small-world";

describe("createWorld", () => {
  it("begins with a cluster that has settled: nothing is under way, nothing is in the log", () => {
    const { world, clock } = smallWorld();
    assert.deepEqual(
      [...world.nodes.values()].filter(({ ready, isUp }) => !ready || !isUp),
      [],
    );
    const pods = world.kubernetes.list("Pod");
    assert.deepEqual(
      pods.filter(
        ({ status }) => !JSON.stringify(status).includes('"type":"Ready","status":"True"'),
      ),
      [],
    );
    assert.deepEqual(world.log, []);
    assert.equal(clock.advanceToNext(), false);
  });

  it("names nodes by role and gives them addresses in a row", () => {
    const { world } = smallWorld({ clusterName: "edge", controlPlanes: 1, workers: 2 });
    assert.deepEqual(
      [...world.nodes.values()].map(({ name, address, role }) => `${name} ${address} ${role}`),
      [
        "edge-control-plane-1 10.5.0.2 controlplane",
        "edge-worker-1 10.5.0.3 worker",
        "edge-worker-2 10.5.0.4 worker",
      ],
    );
  });

  it("tells clusters apart by the uid of kube-system", () => {
    const uid = (seed: number) =>
      objectOf(smallWorld({ seed }).world, "Namespace", "kube-system").metadata.uid;
    assert.equal(uid(1), uid(1));
    assert.notEqual(uid(1), uid(2));
  });

  it("gives its controllers work by what they look at: a lease that is renewed is none", () => {
    const { world } = smallWorld();
    const inside = internalsOf(world);
    const metadata = { name: "upgrade", namespace: "default" };
    const before = inside.writes;
    world.kubernetes.create({ apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata });
    world.kubernetes.create({ apiVersion: "v1", kind: "ConfigMap", metadata });
    assert.equal(inside.writes, before);
    world.kubernetes.create({ apiVersion: "v1", kind: "Namespace", metadata: { name: "mine" } });
    assert.equal(inside.writes, before + 1);
  });

  it("takes some durations and keeps the others", () => {
    const { world } = smallWorld({ durations: { boot: 5 } });
    assert.equal(world.options.durations.boot, 5);
    assert.equal(world.options.durations.install, 30_000);
  });

  it("is the same for the same seed, in everything that happens", async () => {
    const log = async (seed: number) => {
      const { world, play, rest, controlPlane, worker } = smallWorld({
        seed,
        talosVersion: "1.13.0",
      });
      const events: unknown[] = [];
      world.listeners.add((change) => events.push(structuredClone(change)));
      const image = imageOf(world, "1.13.2");
      const legacy = { image, preserve: false, stage: false, force: false, powercycle: false };
      await play(upgradeLegacy(world, controlPlane(1), legacy));
      rest();
      await play(pullImage(world, worker(1), { namespace: "system", image }, () => undefined));
      await play(
        upgradeLifecycle(world, worker(1), { namespace: "system", image }, () => undefined),
      );
      reboot(world, worker(1), "default");
      rest();
      return { log: world.log, events, pods: world.kubernetes.list("Pod") };
    };
    assert.deepEqual(await log(3), await log(3));
    assert.notDeepEqual((await log(3)).events, (await log(4)).events);
  });

  it("has no controllers that wake without a reason", () => {
    const clock = virtualClock();
    const world = createWorld({}, clock);
    const { revision } = world.etcd;
    clock.advance(3_600_000);
    assert.equal(world.etcd.revision, revision);
  });
});

describe("the default options", () => {
  it("name the schematic by the hash of its canonical text (talos.md §9.2)", () => {
    const names = defaultWorldOptions.schematic?.extensions.map(({ name }) => name) ?? [];
    const lines = [
      "customization:",
      "    systemExtensions:",
      "        officialExtensions:",
      ...names.map((name) => `            - siderolabs/${name}`),
    ];
    const hash = createHash("sha256")
      .update(`${lines.join("\n")}\n`)
      .digest("hex");
    assert.equal(defaultWorldOptions.schematic?.id, hash);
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
    const { world } = smallWorld({
      workloads: [
        { ...workload, name: "a", minAvailable: 1 },
        { ...workload, name: "b", minAvailable: undefined },
      ],
    });
    const objects = firstObjects(world).map(({ kind, metadata }) => `${kind} ${metadata.name}`);
    assert.equal(objects.filter((one) => one === "Namespace shop").length, 1);
    assert.deepEqual(
      objects.filter((one) => one.startsWith("PodDisruptionBudget")),
      ["PodDisruptionBudget a"],
    );
    assert.ok(objects.includes("Deployment b"));
    assert.ok(objects.includes("Namespace kube-system"));
  });
});
