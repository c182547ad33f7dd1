import assert from "node:assert/strict";
import { configurationReader } from "../../../../provider/observe/configuration-reader";
import { readIdentity, readTalosNodeFacts } from "../../../../provider/observe/read-node";
import {
  type KubernetesNodeFacts,
  type MachineStatusFacts,
  PortError,
  type TalosApi,
} from "../../../../provider/ports";
import { clusterPorts, unreachable } from "../../../support/cluster-ports";
import { buildSnapshot, vanillaSchematicId } from "../../../support/snapshot-builder";

describe("readIdentity", () => {
  const byKubelet = "11223344-5566-7788-99aa-bbccddeeff00";
  const byTalos = "44332211-6655-8877-99AA-BBCCDDEEFF00";
  const replaced = "ffffffff-0000-4000-8000-000000000000";
  const node: KubernetesNodeFacts = {
    name: "w-1",
    addresses: ["10.5.0.5"],
    role: "worker",
    ready: true,
    unschedulable: false,
    kubeletVersion: "1.34.1",
    systemUuid: byKubelet,
    bootId: "boot-of-node",
    osImage: "Talos (v1.12.0)",
    labels: {},
    annotations: {},
  };
  const fromNode = { nodename: "w-1", bootId: "boot-of-node", systemUuid: byKubelet };
  const fromMachine = { nodename: "w-7", bootId: "boot-of-10.5.0.5", systemUuid: byKubelet };
  const unknown = { ...fromMachine, systemUuid: byTalos };

  interface Told extends Partial<MachineStatusFacts> {
    readonly systemUuid?: string;
    readonly talosVersion?: string;
  }
  type Row = readonly [string, Partial<KubernetesNodeFacts> | undefined, Told, typeof fromNode];
  const preRelease = "1.13.0-alpha.3";
  const rows: readonly Row[] = [
    ["takes a Node's word that is beyond doubt", {}, {}, fromNode],
    [
      "knows pre-releases",
      { osImage: `Talos (v${preRelease})` },
      { talosVersion: preRelease },
      fromNode,
    ],
    ["asks the machine if it has no Node", undefined, {}, unknown],
    [
      "asks it if the Node is not Ready, and keeps kubelet's spelling",
      { ready: false },
      {},
      fromMachine,
    ],
    ["if the Node tells another Talos", { osImage: "Talos (v1.11.0)" }, {}, fromMachine],
    ["if the Node tells another system", { osImage: "Ubuntu 24.04" }, {}, fromMachine],
    [
      "if the Node tells a long text that is no version",
      { osImage: "(v".repeat(300_000) },
      {},
      fromMachine,
    ],
    ["if the Node tells no boot", { bootId: "" }, {}, fromMachine],
    ["if the Node tells no UUID", { systemUuid: "" }, {}, unknown],
    [
      "if the machine is not ready: the Node may tell the boot before",
      {},
      { ready: false },
      fromMachine,
    ],
    ["if the machine is booting", {}, { stage: "booting" }, fromMachine],
    [
      "tells a replaced machine",
      { ready: false },
      { systemUuid: replaced },
      { ...fromMachine, systemUuid: replaced },
    ],
  ];
  for (const [title, known, told, expected] of rows) {
    it(title, async () => {
      const { systemUuid = byTalos, talosVersion = "1.12.0", ...status } = told;
      const machine = {
        nodename: () => Promise.resolve("w-7"),
        bootId: (address: string) => Promise.resolve(`boot-of-${address}`),
        systemUuid: () => Promise.resolve(systemUuid),
      };
      const candidate = { kubernetes: known && { ...node, ...known }, address: "10.5.0.5" };
      const facts = {
        version: { talosVersion, platform: "metal", mode: "metal" },
        status: { stage: "running", ready: true, unmetConditions: [], ...status } as const,
      };
      assert.deepEqual(await readIdentity(machine, candidate, facts), expected);
    });
  }
});

describe("readTalosNodeFacts", () => {
  const { talos } = clusterPorts(buildSnapshot());

  it("asks one node for what only it can tell, in five calls", async () => {
    const asked: (keyof TalosApi)[] = [];
    const noting = new Proxy(talos, {
      get: (target, name: keyof TalosApi) => {
        asked.push(name);
        return Reflect.get(target, name) as unknown;
      },
    });
    const facts = await readTalosNodeFacts(noting, "10.5.0.3", configurationReader(talos));
    assert.equal(facts.version.talosVersion, "1.12.0");
    assert.equal(facts.extensions[0]?.version, vanillaSchematicId);
    assert.match(facts.install.image ?? "", /^factory\.talos\.dev\/metal-installer\//);
    assert.match(facts.configuration.shape, /^[0-9a-f]{64}$/);
    assert.deepEqual(asked.sort(), [
      "extensions",
      "machineConfiguration",
      "machineStatus",
      "securityState",
      "version",
    ]);
  });

  it("fails when one question is not answered", async () => {
    const deaf = { ...talos, securityState: () => Promise.reject(unreachable()) };
    const facts = readTalosNodeFacts(deaf, "10.5.0.3", configurationReader(talos));
    await assert.rejects(facts, PortError);
  });
});
