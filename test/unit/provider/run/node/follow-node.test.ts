import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../provider/model/plan";
import {
  expectedSystem,
  followNode,
  judgeBoot,
  ownBootId,
  strangerAt,
} from "../../../../../provider/run/node/follow-node";
import { pendingNodes } from "../../../../../provider/run/progress";
import { armFault } from "../../../../../simulator/cluster/faults";
import type { MachineStage } from "../../../../../provider/model/node";
import { PortError } from "../../../../../provider/ports";
import { simulate, type Simulation } from "../../../../simulation/simulate";
import { buildNode, vanillaSchematicId } from "../../../../support/snapshot-builder";

const elsewhere = "10.5.200.9";

async function begin(): Promise<{ simulation: Simulation; change: UpgradeNode }> {
  const simulation = simulate({ sim: { kubernetesVersion: "1.35.1" } });
  const [change] = pendingNodes(await simulation.start().begin(), "upgrade-worker");
  assert.ok(change !== undefined);
  return { simulation, change };
}

describe("followNode", () => {
  it("finds a node where Kubernetes tells that it is now", async () => {
    const { simulation, change } = await begin();
    armFault(simulation.sim, { kind: "endpoint-moves", node: change.node, address: elsewhere });
    const { ports } = simulation.start();
    const followed = await simulation.settle(followNode(ports, change));
    assert.deepEqual(followed, { ...change, address: elsewhere });
  });

  it("asks Kubernetes nothing about one that answers where it was", async () => {
    const { simulation, change } = await begin();
    const { ports } = simulation.start();
    const kubernetes = { ...ports.kubernetes, nodes: () => assert.fail("it was asked") };
    assert.equal(await simulation.settle(followNode({ ...ports, kubernetes }, change)), change);
  });

  it("leaves it where it was while nobody tells another address, or somebody else answers there", async () => {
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
  readonly extensionsMayGo?: boolean;
}

/** The code and kind of a node's return, `passed`, or the reason for which it is waited for. */
async function judge(scenario: Scenario): Promise<string> {
  const named = (name: string, version = "1.0.0") => ({ name, version, author: "" });
  const extensions = (scenario.extensions ?? ["gvisor"]).map((name) => named(name));
  const schematic = named("schematic", scenario.schematic ?? vanillaSchematicId);
  const facts = { talosVersion: scenario.runs ?? "1.13.0", platform: "metal", mode: "metal" };
  const status = { stage: scenario.stage ?? "running", ready: false, unmetConditions: [] };
  const look = await judgeBoot(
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
        extensionsMayGo: scenario.extensionsMayGo ?? false,
      },
      bootId: "b",
    },
  );
  if (look.kind === "waiting") return look.reason;
  if (look.kind === "passed") return "passed";
  return `${look.error.code} ${String(look.error.values["kind"])}`;
}

const sameVersion = { from: "1.13.0", image: `factory.talos.dev/metal-installer/${other}:v1.13.0` };

describe("judgeBoot", () => {
  it("passes a node that runs version, schematic and extensions", async () => {
    assert.equal(await judge({}), "passed");
  });

  it("tells the old slot by the version, or by the schematic where the version stays", async () => {
    assert.equal(await judge({ runs: "1.12.0" }), "NODE_FELL_BACK old-slot");
    assert.equal(await judge({ change: sameVersion }), "NODE_FELL_BACK old-slot");
    assert.equal(await judge({ change: sameVersion, schematic: other }), "passed");
  });

  it("tells another system from the old one", async () => {
    const different = "NODE_CAME_BACK_DIFFERENT other-schematic";
    assert.equal(await judge({ schematic: other }), different);
    assert.equal(await judge({ runs: "1.12.5" }), different);
    assert.equal(await judge({ change: sameVersion, schematic: "c".repeat(64) }), different);
  });

  it("tells lost extensions unless they may go", async () => {
    const lost = { extensions: [] };
    assert.equal(await judge(lost), "NODE_CAME_BACK_DIFFERENT lost-extensions");
    assert.equal(await judge({ ...lost, extensionsMayGo: true }), "passed");
  });

  it("knows an extension that was renamed", async () => {
    assert.equal(await judge({ ranBefore: ["i915-ucode"], extensions: ["i915"] }), "passed");
  });

  it("waits while a booting node does not tell all of its extensions yet", async () => {
    assert.match(
      await judge({ extensions: [], stage: "booting" }),
      /^it is booting, and it has lost/,
    );
    assert.equal(await judge({ runs: "1.12.0", stage: "booting" }), "NODE_FELL_BACK old-slot");
  });

  it("tells a machine that waits for a configuration", async () => {
    assert.equal(await judge({ stage: "maintenance" }), "NODE_IN_MAINTENANCE maintenance");
  });
});

const extensions = [{ name: "gvisor", version: "1" }];
const node = buildNode({ role: "worker", number: 1 }, { extensions });

describe("expectedSystem", () => {
  it("is what the node runs, and what an earlier upgrade lost", () => {
    assert.deepEqual(expectedSystem(node, { owedExtensions: ["iscsi-tools"] }, { allow: [] }), {
      extensions: ["gvisor", "iscsi-tools"],
      schematic: vanillaSchematicId,
      extensionsMayGo: false,
    });
  });

  it("names no extension twice", () => {
    const { extensions } = expectedSystem(node, { owedExtensions: ["gvisor"] }, { allow: [] });
    assert.deepEqual(extensions, ["gvisor"]);
  });

  it("lets extensions go where the request allows a generic image", () => {
    assert.ok(expectedSystem(node, {}, { allow: ["generic-image"] }).extensionsMayGo);
  });
});

const place = { node: "w-1", address: "10.0.0.1" };
const answering = (name: string) => ({
  nodename: () => Promise.resolve(name),
  bootId: () => Promise.resolve("b-1"),
});
const silent = {
  nodename: () => Promise.reject(new PortError({ kind: "not-found", message: "no nodename yet" })),
  bootId: () => Promise.resolve("b-1"),
};

describe("strangerAt", () => {
  it("is who answers under another name, and nobody where none is told", async () => {
    assert.equal(await strangerAt(answering("w-1"), place), undefined);
    assert.equal(await strangerAt(answering("w-2"), place), "w-2");
    assert.equal(await strangerAt(silent, place), undefined);
  });
});

describe("ownBootId", () => {
  it("is the node's own, never that of another", async () => {
    assert.equal(await ownBootId(answering("w-1"), place), "b-1");
    assert.equal(await ownBootId(silent, place), "b-1");
    await assert.rejects(
      ownBootId(answering("w-2"), place),
      /^PortError: w-2 answers at 10\.0\.0\.1, the address of w-1$/,
    );
  });
});
