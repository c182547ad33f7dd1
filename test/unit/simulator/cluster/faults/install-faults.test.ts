import assert from "node:assert/strict";
import { defaultClusterOptions } from "../../../../../simulator/cluster/create-cluster";
import { emptySchematic } from "../../../../../simulator/cluster/factory/registry";
import type { Fault } from "../../../../../simulator/cluster/fault";
import {
  bootDelayOf,
  isFactoryUnreachable,
  isImageMissing,
  pullTimeout,
  maintenanceTlsError,
} from "../../../../../simulator/cluster/faults/install-faults";
import { pullImage } from "../../../../../simulator/cluster/node/install";
import type { SimulatedNode } from "../../../../../simulator/cluster/types";
import {
  imageOf,
  type SmallCluster,
  smallCluster,
  simulatedError,
} from "../fixtures/small-cluster";
import { controlPlane, faulty, install, nodeOf, rebootAndRest, upgrade, worker } from "./fixture";

/** The state of a node under a fault, and again after the fault is cleared. */
interface Case {
  readonly fault: Fault;
  readonly act?: (at: SmallCluster, name: string) => SimulatedNode | Promise<SimulatedNode>;
  readonly see: (node: SimulatedNode) => unknown;
  readonly during: unknown;
  readonly after: unknown;
}

const versionOf = ({ running, ready }: SimulatedNode) => [running.talosVersion, ready];
const { schematic } = defaultClusterOptions;

const cases: readonly Case[] = [
  {
    fault: { kind: "another-schematic", node: worker },
    see: ({ running }) => [running.talosVersion, running.schematicId],
    during: ["1.13.0", emptySchematic],
    after: ["1.13.0", schematic?.id],
  },
  {
    fault: { kind: "extensions-lost", node: worker },
    see: ({ running }) => [running.talosVersion, running.schematicId, running.extensions],
    during: ["1.13.0", schematic?.id, []],
    after: ["1.13.0", schematic?.id, schematic?.extensions],
  },
  {
    fault: { kind: "boot-fallback", node: worker },
    see: versionOf,
    during: ["1.12.0", true],
    after: ["1.13.0", true],
  },
  {
    fault: { kind: "installer-fails", node: worker },
    see: versionOf,
    during: ["1.12.0", true],
    after: ["1.13.0", true],
  },
  {
    // The legacy sequence reverts the boot target.
    fault: { kind: "installer-fails-late", node: worker },
    see: (node) => [...versionOf(node), node.bootCount],
    during: ["1.12.0", true, 2],
    after: ["1.13.0", true, 3],
  },
  {
    fault: { kind: "upgrade-exits-without-doing", node: worker },
    see: (node) => [...versionOf(node), node.bootCount],
    during: ["1.12.0", true, 2],
    after: ["1.13.0", true, 3],
  },
  {
    fault: { kind: "boot-slow", node: worker, ms: 600_000 },
    act: rebootAndRest,
    see: ({ ready, lastUpAt, lastDownAt = 0 }) => [ready, lastUpAt - lastDownAt >= 600_000],
    during: [true, true],
    after: [true, false],
  },
];

describe("faults of an upgrade and a boot", () => {
  for (const { fault, act = upgrade, see, during, after } of cases)
    it(fault.kind, async () => {
      const at = faulty(fault);
      assert.deepEqual(see(await act(at, worker)), during);
      assert.equal(at.fired(), 1);
      at.clear();
      assert.deepEqual(see(await act(at, worker)), after);
      assert.equal(at.fired(), 1);
    });

  it("boot-fallback does not fire on a reboot without a new system", () => {
    const at = faulty({ kind: "boot-fallback", node: worker });
    rebootAndRest(at, worker);
    assert.equal(at.fired(), 0);
  });

  it("boot-slow delays only its own node", () => {
    const { sim } = faulty({ kind: "boot-slow", node: worker, ms: 5 });
    assert.equal(bootDelayOf(sim, controlPlane), 0);
  });

  // v1.13.0 internal/app/lifecycle/lifecycle.go: nothing reverts what a failed installer left.
  it("installer-fails-late leaves the new slot as the boot target on the lifecycle path", async () => {
    const at = faulty(
      { kind: "installer-fails-late", node: worker },
      smallCluster({ talosVersion: "1.13.0" }),
    );
    assert.equal(await install(at, worker), 1);
    assert.equal(rebootAndRest(at, worker).running.talosVersion, "1.13.9");
  });
});

describe("faults that hold a machine down", () => {
  for (const [kind, stage, certificate] of [
    ["node-stays-down", "rebooting", undefined],
    ["maintenance-mode", "maintenance", /unknown authority$/],
  ] as const)
    it(`${kind} until it is cleared`, () => {
      const at = faulty({ kind, node: worker });
      assert.equal(at.fired(), 0);
      const node = rebootAndRest(at, worker);
      assert.deepEqual([node.isUp, node.stage], [false, stage]);
      assert.match(maintenanceTlsError(node) ?? "", certificate ?? /^$/);
      assert.equal(at.fired(), 1);
      at.clear();
      at.rest();
      assert.deepEqual([node.isUp, node.stage, node.ready], [true, "running", true]);
      assert.equal(maintenanceTlsError(node), undefined);
    });
});

describe("faults of images", () => {
  const pull = (at: SmallCluster, name: string) => {
    const request = { namespace: "system", image: imageOf(at.sim, "1.12.1") } as const;
    return pullImage(at.sim, nodeOf(at.sim, name), request, () => undefined);
  };

  it("factory-unreachable and image-missing count every affected request", () => {
    const away = faulty({ kind: "factory-unreachable" });
    const missing = faulty({ kind: "image-missing", reference: "a/b:v1.0.0" });
    assert.equal(isImageMissing(missing.sim, "a/b:v1.0.1"), false);
    assert.deepEqual([away.fired(), missing.fired()], [0, 0]);
    const probe = () => [isFactoryUnreachable(away.sim), isImageMissing(missing.sim, "a/b:v1.0.0")];
    assert.deepEqual(probe(), [true, true]);
    away.clear();
    missing.clear();
    assert.deepEqual(probe(), [false, false]);
    assert.deepEqual([away.fired(), missing.fired()], [1, 1]);
  });

  it("pull-fails affects its node until it is cleared", async () => {
    const at = faulty({ kind: "pull-fails", node: worker });
    await assert.rejects(at.play(pull(at, worker)), simulatedError("unknown", /503/));
    await at.play(pull(at, controlPlane));
    at.clear();
    await at.play(pull(at, worker));
    assert.equal(at.fired(), 1);
  });

  it("pull-stalls resumes when it is cleared", async () => {
    const at = faulty({ kind: "pull-stalls", node: worker });
    const pulled = pull(at, worker);
    at.clock.advance(pullTimeout / 2);
    assert.equal(at.fired(), 1);
    assert.equal(nodeOf(at.sim, worker).images.system.size, 0);
    at.clear();
    await at.play(pulled);
    assert.equal(nodeOf(at.sim, worker).images.system.size, 1);
  });

  it("pull-stalls ends with Talos' pull timeout", async () => {
    const at = faulty({ kind: "pull-stalls", node: worker });
    await assert.rejects(at.play(pull(at, worker)), simulatedError("unknown", /deadline/));
    assert.ok(at.sim.clock.now() >= pullTimeout);
  });
});
