import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import {
  expectedSystem,
  followNode,
  checkBoot,
} from "../../../../../../provider/run/job/connection/follow-node";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import { armFault } from "../../../../../../simulator/cluster/faults";
import type { MachineStage } from "../../../../../../provider/model/node";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { buildNode, vanillaSchematicId } from "../../../../../support/snapshot-builder";

const elsewhere = "10.5.200.9";

async function begin(): Promise<{ simulation: Simulation; change: UpgradeNode }> {
  const simulation = simulate({ sim: { kubernetesVersion: "1.35.1" } });
  const [change] = pendingNodes(await simulation.start().begin(), "upgrade-worker");
  assert.ok(change !== undefined);
  return { simulation, change };
}

describe("followNode", () => {
  it("finds a node at the address that Kubernetes lists", async () => {
    const { simulation, change } = await begin();
    armFault(simulation.sim, { kind: "endpoint-moves", node: change.node, address: elsewhere });
    const { ports } = simulation.start();
    const followed = await simulation.settle(followNode(ports, change));
    assert.deepEqual(followed, { ...change, address: elsewhere });
  });

  it("does not query Kubernetes if the node responds at its address", async () => {
    const { simulation, change } = await begin();
    const { ports } = simulation.start();
    const kubernetes = { ...ports.kubernetes, nodes: () => assert.fail("unexpected request") };
    assert.equal(await simulation.settle(followNode({ ...ports, kubernetes }, change)), change);
  });

  it("keeps the address if no other is listed, or another node responds there", async () => {
    const { simulation, change } = await begin();
    const { ports, sim } = { ...simulation.start(), sim: simulation.sim };
    const node = sim.nodes.get(change.node);
    assert.ok(node !== undefined);
    node.isUp = false;
    assert.equal(await simulation.settle(followNode(ports, change)), change);
    const other = sim.nodes.get("demo-worker-2")?.address ?? "";
    const nodes = async () =>
      (await ports.kubernetes.nodes()).map((facts) => ({ ...facts, addresses: [other] }));
    const kubernetes = { ...ports.kubernetes, nodes };
    assert.equal(await simulation.settle(followNode({ ...ports, kubernetes }, change)), change);
    armFault(sim, { kind: "kubernetes-api-away" });
    assert.equal(await simulation.settle(followNode(ports, change)), change);
  });
});

const other = "b".repeat(64);

interface Scenario {
  readonly runs?: string;
  readonly stage?: MachineStage;
  readonly schematic?: string;
  readonly extensions?: readonly string[];
  readonly ranBefore?: readonly string[];
  readonly change?: Partial<UpgradeNode>;
}

/** The result as text: the error code and fallback kind, `passed`, or the wait reason. */
async function check(scenario: Scenario): Promise<string> {
  const named = (name: string, version = "1.0.0") => ({ name, version, author: "" });
  const extensions = (scenario.extensions ?? ["gvisor"]).map((name) => named(name));
  const schematic = named("schematic", scenario.schematic ?? vanillaSchematicId);
  const facts = { talosVersion: scenario.runs ?? "1.13.0", platform: "metal", mode: "metal" };
  const status = { stage: scenario.stage ?? "running", ready: false, unmetConditions: [] };
  const result = await checkBoot(
    {
      machineStatus: () => Promise.resolve(status),
      version: () => Promise.resolve(facts),
      extensions: () => Promise.resolve([...extensions, schematic]),
    },
    {
      change: {
        kind: "upgrade-worker",
        node: "w-1",
        address: "10.5.1.2",
        from: "1.12.0",
        to: "1.13.0",
        image: `factory.talos.dev/metal-installer/${vanillaSchematicId}:v1.13.0`,
        legacy: false,
        ...scenario.change,
      },
      expected: {
        extensions: scenario.ranBefore ?? ["gvisor"],
        schematic: vanillaSchematicId,
      },
      bootId: "b",
    },
  );
  if (result.kind === "waiting") return result.reason;
  if (result.kind === "passed") return "passed";
  return `${result.error.code} ${String(result.error.values["kind"])}`;
}

const sameVersion = { from: "1.13.0", image: `factory.talos.dev/metal-installer/${other}:v1.13.0` };

describe("checkBoot", () => {
  it("passes a node with the right version, schematic and extensions", async () => {
    assert.equal(await check({}), "passed");
  });

  it("detects the old slot by its version, or by its schematic if the version is unchanged", async () => {
    assert.equal(await check({ runs: "1.12.0" }), "NODE_FELL_BACK old-slot");
    assert.equal(await check({ change: sameVersion }), "NODE_FELL_BACK old-slot");
    assert.equal(await check({ change: sameVersion, schematic: other }), "passed");
  });

  it("distinguishes an unexpected system from the old one", async () => {
    const different = "NODE_CAME_BACK_DIFFERENT other-schematic";
    assert.equal(await check({ schematic: other }), different);
    assert.equal(await check({ runs: "1.12.5" }), different);
    assert.equal(await check({ change: sameVersion, schematic: "c".repeat(64) }), different);
  });

  it("detects lost extensions", async () => {
    const lost = { extensions: [] };
    assert.equal(await check(lost), "NODE_CAME_BACK_DIFFERENT lost-extensions");
  });

  it("recognizes a renamed extension", async () => {
    assert.equal(await check({ ranBefore: ["i915-ucode"], extensions: ["i915"] }), "passed");
  });

  it("waits while a booting node has not reported all extensions", async () => {
    assert.match(
      await check({ extensions: [], stage: "booting" }),
      /^it is booting, and it has lost/,
    );
    assert.equal(await check({ runs: "1.12.0", stage: "booting" }), "NODE_FELL_BACK old-slot");
  });

  it("detects maintenance mode", async () => {
    assert.equal(await check({ stage: "maintenance" }), "NODE_IN_MAINTENANCE maintenance");
  });
});

const extensions = [{ name: "gvisor", version: "1" }];
const node = buildNode({ role: "worker", number: 1 }, { extensions });

describe("expectedSystem", () => {
  it("includes the current extensions and those that an earlier upgrade lost", () => {
    assert.deepEqual(expectedSystem(node, { lostExtensions: ["iscsi-tools"] }), {
      extensions: ["gvisor", "iscsi-tools"],
      schematic: vanillaSchematicId,
    });
  });

  it("lists no extension twice", () => {
    const { extensions } = expectedSystem(node, { lostExtensions: ["gvisor"] });
    assert.deepEqual(extensions, ["gvisor"]);
  });
});
