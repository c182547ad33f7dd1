import assert from "node:assert/strict";
import fc from "fast-check";
import { attachChecker, invariants, watchInvariants } from "../../../../../simulator/invariants";
import type { CreateClusterOptions } from "../../../../../simulator/cluster/create-cluster";
import type { NodeFaultKind } from "../../../../../simulator/cluster/fault";
import { stopMember } from "../../../../../simulator/cluster/etcd/membership";
import { emptySchematic } from "../../../../../simulator/cluster/factory/registry";
import { armFault } from "../../../../../simulator/cluster/faults";
import { pullImage, type PullRequest } from "../../../../../simulator/cluster/node/install";
import { snapshotEtcd } from "../../../../../simulator/cluster/operations/etcd";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import {
  type LegacyUpgradeRequest,
  upgradeLegacy,
  upgradeLifecycle,
  upgradeOutOfBand,
} from "../../../../../simulator/cluster/operations/upgrade";
import { goDown } from "../../../../../simulator/cluster/sequences/shutdown";
import type { SimulatedNode } from "../../../../../simulator/cluster/types";
import {
  collectEvents,
  imageOf,
  objectOf,
  type SmallCluster,
  smallCluster,
  simulatedError,
} from "../fixtures/small-cluster";

function upgrade(
  at: SmallCluster,
  node: SimulatedNode,
  options: Partial<LegacyUpgradeRequest> = {},
): Promise<{ actorId: string }> {
  return upgradeLegacy(at.sim, node, {
    image: imageOf(at.sim, "1.13.0"),
    preserve: false,
    stage: false,
    force: false,
    powercycle: false,
    ...options,
  });
}

describe("upgradeLegacy", () => {
  it("upgrades the node to the image, keeps its extensions, and commits", async () => {
    const at = smallCluster();
    const node = at.controlPlane(1);
    const { bootId } = node;
    await at.play(upgrade(at, node));
    at.rest();
    assert.equal(node.running.talosVersion, "1.13.0");
    assert.deepEqual(node.running.extensions, at.sim.options.schematic?.extensions);
    assert.equal(node.fallback?.talosVersion, "1.12.0");
    assert.notEqual(node.bootId, bootId);
    assert.equal(node.upgradeTag, false);
    assert.equal(node.ready, true);
  });

  it("emits the events that talosctl tracks, with no ready RUNNING before the reboot", async () => {
    const at = smallCluster();
    const node = at.controlPlane(1);
    const events = collectEvents(at.sim, node);
    const { actorId } = await at.play(upgrade(at, node));
    at.rest();
    const boot = events.findIndex(
      (event) => event.kind === "sequence" && event.sequence === "boot",
    );
    const before = events.slice(0, boot);
    assert.equal(
      before.some((event) => event.kind === "machine-status" && event.stage === "running"),
      false,
    );
    assert.ok(before.some((event) => event.kind === "task" && event.task === "stopAllServices"));
    const phases = before.flatMap((event) =>
      event.kind === "phase" && event.action === "START" ? [event] : [],
    );
    assert.ok(phases.every((event) => event.actorId === actorId));
    const last = events.findLast((event) => event.kind === "machine-status");
    assert.deepEqual(last?.kind === "machine-status" && [last.stage, last.ready], [
      "running",
      true,
    ]);
    // Events do not survive a reboot.
    assert.equal(node.events.includes(events[0] as never), false);
  });

  it("validates the image before anything else", async () => {
    const at = smallCluster();
    for (const image of [imageOf(at.sim, "1.13.99"), "registry.k8s.io/pause:3.10"])
      await assert.rejects(
        at.play(upgrade(at, at.worker(1), { image })),
        simulatedError("unknown", /error validating installer image/),
      );
    assert.equal(
      at.sim.log.some(({ isMutation }) => isMutation),
      false,
    );
  });

  it("rejects a control-plane node, but not a worker, while another member is down", async () => {
    const at = smallCluster();
    stopMember(at.sim, at.controlPlane(2));
    await assert.rejects(
      at.play(upgrade(at, at.controlPlane(1))),
      simulatedError("unknown", /error validating etcd for upgrade/),
    );
    assert.equal(at.sim.etcd.upgradeMutex, undefined);
    await at.play(upgrade(at, at.worker(1)));
    await at.play(upgrade(at, at.controlPlane(1), { force: true }));
  });

  it("counts the etcd fault that causes a rejection as observed", async () => {
    const at = smallCluster();
    armFault(at.sim, { kind: "etcd-learner", node: at.controlPlane(2).name });
    await assert.rejects(
      at.play(upgrade(at, at.controlPlane(1))),
      simulatedError("unknown", /rpc not supported for learner/),
    );
    assert.equal(at.sim.fired.get("etcd-learner"), 1);
  });

  it("rejects a second control-plane node only while the mutex is held", async () => {
    const at = smallCluster();
    const outcomes = Promise.allSettled([
      upgrade(at, at.controlPlane(1)),
      upgrade(at, at.controlPlane(2)),
    ]);
    const states = (await at.play(outcomes)).map(({ status }) => status);
    assert.deepEqual(states, ["fulfilled", "rejected"]);
    assert.match(
      at.sim.log.map(({ detail }) => detail).join("\n"),
      /failed to acquire upgrade mutex/,
    );
  });

  const preserve: [string, boolean][] = [
    ["1.12.8", false],
    ["1.12.9", true],
    ["1.13.3", false],
    ["1.13.4", true],
  ];
  for (const [talosVersion, skips] of preserve)
    it(`preserve ${skips ? "skips" : "does not skip"} the etcd check on ${talosVersion}`, async () => {
      const at = smallCluster({ talosVersion });
      stopMember(at.sim, at.controlPlane(2));
      const accepted = at.play(upgrade(at, at.controlPlane(1), { preserve: true }));
      if (skips) await accepted;
      if (!skips) await assert.rejects(accepted, simulatedError("unknown", /etcd/));
    });

  it("still drains and reboots if the installer's preflight check fails", async () => {
    const at = smallCluster({ talosVersion: "1.10.0", kubernetesVersion: "1.33.0" });
    const node = at.worker(1);
    const events = collectEvents(at.sim, node);
    const { bootId } = node;
    await at.play(upgrade(at, node));
    at.rest();
    assert.equal(node.running.talosVersion, "1.10.0");
    assert.notEqual(node.bootId, bootId);
    assert.equal(node.ready, true);
    const failure = events.find((event) => event.kind === "sequence" && event.error !== undefined);
    assert.match(
      failure?.kind === "sequence" ? (failure.error ?? "") : "",
      /^sequence failed: error running phase \d+ in upgrade sequence: .*exit code 1$/,
    );
    assert.ok(at.sim.log.some(({ action }) => action === "evict"));
  });

  const outcomes: readonly (readonly [
    string,
    { sim?: CreateClusterOptions; fault?: NodeFaultKind; request?: Partial<LegacyUpgradeRequest> },
    string,
  ])[] = [
    ["installs a staged image with the next boot", { request: { stage: true } }, "1.13.0"],
    [
      "comes back on the old slot when the new system does not boot",
      { fault: "boot-fallback" },
      "1.12.0",
    ],
    ["does not boot an unsigned system with Secure Boot", { sim: { secureBoot: true } }, "1.12.0"],
  ];
  for (const [name, { sim, fault, request }, version] of outcomes)
    it(`${name}, and reports ready`, async () => {
      const at = smallCluster(sim);
      const node = at.worker(1);
      const { bootId } = node;
      if (fault !== undefined) armFault(at.sim, { kind: fault, node: node.name });
      await at.play(upgrade(at, node, request));
      at.rest();
      assert.equal(node.running.talosVersion, version);
      assert.notEqual(node.bootId, bootId);
      const { ready, upgradeTag, stage, stagedImage } = node;
      assert.deepEqual(
        [ready, upgradeTag, stage, stagedImage],
        [true, false, "running", undefined],
      );
    });

  it("loses the extensions with another schematic, which the checker reports", async () => {
    const at = smallCluster();
    const checker = watchInvariants(at.sim);
    const image = `factory.talos.dev/metal-installer/${emptySchematic}:v1.13.0`;
    await at.play(upgrade(at, at.worker(1), { image }));
    at.rest();
    assert.deepEqual(at.worker(1).running.extensions, []);
    assert.ok(checker.finish().some(({ invariant }) => invariant === "no-extension-lost"));
  });

  it("satisfies every invariant when nodes are upgraded one at a time, in any order", async () => {
    const names = [...smallCluster().sim.nodes.keys()];
    await fc.assert(
      fc.asyncProperty(
        fc.shuffledSubarray(names, { minLength: names.length }),
        fc.nat(),
        async (order, seed) => {
          const at = smallCluster({ seed });
          // No image is pulled beforehand here.
          const watched = invariants.filter(({ name }) => name !== "images-before-first-node");
          const checker = attachChecker(at.sim, watched, {});
          snapshotEtcd(at.sim, at.controlPlane(1));
          for (const name of order) {
            await at.play(upgrade(at, at.sim.nodes.get(name) as SimulatedNode));
            at.rest();
          }
          assert.deepEqual(checker.finish(), []);
          for (const { running } of at.sim.nodes.values())
            assert.equal(running.talosVersion, "1.13.0");
        },
      ),
      { numRuns: 15 },
    );
  });

  it("violates an invariant for any two concurrent control-plane upgrades", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.shuffledSubarray([1, 2, 3], { minLength: 2, maxLength: 2 }),
        fc.nat(70_000),
        async ([first = 1, second = 2], between) => {
          const at = smallCluster();
          const checker = watchInvariants(at.sim);
          snapshotEtcd(at.sim, at.controlPlane(1));
          await at.play(upgrade(at, at.controlPlane(first)));
          at.clock.advance(between);
          await at.play(upgrade(at, at.controlPlane(second), { force: true }));
          at.rest();
          const found = new Set(checker.finish().map(({ invariant }) => invariant));
          assert.ok(found.has("at-most-one-control-plane-node-down"), [...found].join());
        },
      ),
      { numRuns: 15 },
    );
  });
});

const young = { talosVersion: "1.13.0" };

async function pulled({ sim, play }: SmallCluster, version: string, node: SimulatedNode) {
  const request = { namespace: "system", image: imageOf(sim, version) } as const;
  await play(pullImage(sim, node, request, () => undefined));
  return request;
}

// v1.13.0 internal/app/lifecycle/lifecycle.go.
describe("upgradeLifecycle", () => {
  /** A worker that has pulled an image, and its installation. */
  async function setUp({ sim = young as CreateClusterOptions, version = "1.13.2" } = {}) {
    const at = smallCluster(sim);
    const node = at.worker(1);
    const request = await pulled(at, version, node);
    const lines: string[] = [];
    const install = (changed: Partial<PullRequest> = {}) =>
      upgradeLifecycle(at.sim, node, { ...request, ...changed }, (line) => lines.push(line));
    return { ...at, node, install, lines };
  }

  it("installs on the running node and leaves the reboot to the client", async () => {
    const { sim, node, play, rest, install } = await setUp();
    const { bootId } = node;
    assert.deepEqual(await play(install()), { exitCode: 0 });
    const { ready, running } = node;
    assert.deepEqual([ready, node.bootId, running.talosVersion], [true, bootId, "1.13.0"]);
    reboot(sim, node, "default");
    rest();
    assert.deepEqual([node.running.talosVersion, node.upgradeTag], ["1.13.2", false]);
  });

  it("does not check etcd", async () => {
    const at = smallCluster(young);
    for (const number of [1, 2]) stopMember(at.sim, at.controlPlane(number));
    const node = at.controlPlane(3);
    const request = await pulled(at, "1.13.2", node);
    const installing = upgradeLifecycle(at.sim, node, request, () => undefined);
    assert.deepEqual(await at.play(installing), { exitCode: 0 });
  });

  const refusals = [
    ["before 1.13", { sim: { talosVersion: "1.12.11" } }, {}, "unimplemented"],
    ["without an image", {}, { image: "" }, "invalid-argument"],
    ["of an image that was pulled into another namespace", {}, { namespace: "cri" }, "internal"],
  ] as const;
  for (const [name, options, changed, code] of refusals)
    it(`rejects an installation ${name}`, async () => {
      const { play, install } = await setUp(options);
      await assert.rejects(play(install(changed)), simulatedError(code));
    });

  it("is rejected only while another installation runs", async () => {
    const { play, install } = await setUp();
    const first = install();
    const busy = simulatedError("failed-precondition", /already in progress/);
    await assert.rejects(play(install()), busy);
    await play(first);
    assert.deepEqual(await play(install()), { exitCode: 0 });
  });

  it("reports the exit code of a failed preflight check and changes nothing", async () => {
    const { play, install, lines, node } = await setUp({ version: "1.11.0" });
    assert.deepEqual(await play(install()), { exitCode: 1 });
    assert.match(lines.join("\n"), /too new to downgrade/);
    assert.equal(node.bootTarget, node.running);
  });

  it("fails when the node goes down, and can run again after the boot", async () => {
    const { sim, node, play, rest, install } = await setUp();
    const broken = install();
    goDown(sim, node, "test");
    await assert.rejects(play(broken), simulatedError("unavailable"));
    rest();
    assert.deepEqual(await play(install()), { exitCode: 0 });
  });
});

describe("upgradeOutOfBand", () => {
  it("immediately changes one node's version and boot ID", () => {
    const { sim, worker } = smallCluster();
    const { bootId } = worker(1);
    upgradeOutOfBand(sim, worker(1), "1.12.5");
    assert.equal(worker(1).running.talosVersion, "1.12.5");
    assert.match(worker(1).running.image, /:v1\.12\.5$/);
    assert.equal(worker(1).fallback?.talosVersion, "1.12.0");
    assert.notEqual(worker(1).bootId, bootId);
    assert.equal(worker(1).ready, true);
    assert.match(
      JSON.stringify(objectOf(sim, "Node", worker(1).name).status),
      /Talos \(v1\.12\.5\)/,
    );
  });
});
