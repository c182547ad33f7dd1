import assert from "node:assert/strict";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { armFault } from "../../../simulator/cluster/faults";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Fault, NodeFaultKind } from "../../../simulator/cluster/fault";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { skipBecause } from "../../support/skip-because";
import { simulate } from "../../simulation/simulate";
import { talosctlBinary } from "./wire-cluster";
import { ahead, atMost } from "./wait-until";
import { openWireRoll } from "./wire-roll";
import { allowing } from "../../support/request-builder";

/** Faults that exist from the start and do not depend on how the cluster is queried. */
const kinds: readonly NodeFaultKind[] = [
  "installer-fails",
  "installer-fails-late",
  "boot-fallback",
  "upgrade-exits-without-doing",
  "extensions-lost",
  "another-schematic",
  "etcd-alarm",
  "etcd-leader-moves",
  "pull-fails",
  "apid-stream-dies",
];
const talosVersion = "1.13.9";
const concurrency = 5;

/** A cluster and its fault. */
interface GeneratedScenario {
  readonly sim: CreateClusterOptions;
  readonly faults: readonly Fault[];
}

/** What both runs must have in common. */
interface States {
  readonly end: string;
  /** By node: what it ran, installed, booted and lost, in order. */
  readonly nodes: Readonly<Record<string, readonly string[]>>;
  /** Nodes in the order in which they went down. */
  readonly downs: readonly string[];
  /** Kinds of the faults that fired. */
  readonly fired: readonly string[];
}

/** Both must go through the same states. */
describe("the same seeds in memory and over the wire with talosctl 1.13.0", function () {
  // As in `faults.slow.test.ts`.
  this.retries(2);
  const seeds = Array.from({ length: 12 }, (_, index) => index + 1);
  const overTheWire = new Map<number, () => Promise<States>>();

  before(async function () {
    const binary = await talosctlBinary("1.13.0");
    if ("reason" in binary) skipBecause(this, binary.reason);
    const limit = atMost(concurrency);
    for (const seed of seeds) {
      const run = () => runOverTheWire(draw(seed), binary.path);
      overTheWire.set(
        seed,
        ahead(() => limit(run)),
      );
    }
  });

  for (const seed of seeds) {
    const { sim, faults } = draw(seed);
    const cluster = `${sim.controlPlanes}+${sim.workers}`;
    const names = faults.map((fault) => ("node" in fault ? `${fault.kind} on ${fault.node}` : ""));
    it(`seed ${seed}, ${cluster}, ${names.join(", ") || "no fault"}`, async () => {
      assert.deepEqual(await overTheWire.get(seed)?.(), await runInMemory(draw(seed)));
    });
  }
});

function draw(seed: number): GeneratedScenario {
  const random = seededRandom(seed);
  for (let turn = 0; turn < 4; turn += 1) random.integer(2);
  const controlPlanes = random.integer(2) === 0 ? 1 : 3;
  const workers = random.integer(3);
  const names = [
    ...Array.from({ length: controlPlanes }, (_, at) => `demo-control-plane-${at + 1}`),
    ...Array.from({ length: workers }, (_, at) => `demo-worker-${at + 1}`),
  ];
  const kind = kinds[random.integer(kinds.length + 2)];
  const isOfEtcd = kind?.startsWith("etcd") === true;
  const node = names[random.integer(isOfEtcd ? controlPlanes : names.length)] ?? "";
  return {
    sim: {
      seed,
      controlPlanes,
      workers,
      talosVersion: "1.13.0",
      kubernetesVersion: "1.34.1",
      workloads: [],
    },
    faults: kind === undefined ? [] : [{ kind, node }],
  };
}

async function runInMemory({ sim: options, faults }: GeneratedScenario): Promise<States> {
  const { sim, clock, start } = simulate({
    sim: options,
    request: {
      talosVersion,
      kubernetesVersion: undefined,
      upgradeType: "os",
      allow: allowing("control-plane-downtime"),
    },
  });
  for (const fault of faults) armFault(sim, fault);
  const states = follow(sim);
  const result = await start().run();
  clock.advance(300_000);
  return states(result.kind === "done" ? "done" : result.error.code);
}

async function runOverTheWire(scenario: GeneratedScenario, talosctl: string): Promise<States> {
  const request = { talosVersion, upgradeType: "os", allow: ["control-plane-downtime"] };
  const roll = await openWireRoll({ sim: scenario.sim, talosctl, request });
  try {
    const { sim } = roll.simulator;
    for (const fault of scenario.faults) armFault(sim, fault);
    const states = follow(sim);
    const end = await roll.up();
    return states(end.kind === "done" ? "done" : end.code);
  } finally {
    await roll.close();
  }
}

const progress: ReadonlySet<string> = new Set(["installed", "down", "up"]);

/** Records what each node runs and will boot next, at every change. */
function follow(sim: SimulatedCluster): (end: string) => States {
  const nodes = Object.fromEntries(
    [...sim.nodes].map(([name, { running }]) => [name, [`runs ${running.talosVersion}`]]),
  );
  const downs: string[] = [];
  sim.listeners.add((change) => {
    if (change.kind !== "log" || !progress.has(change.entry.action)) return;
    const { node: name = "", action } = change.entry;
    const node = sim.nodes.get(name);
    if (node === undefined) return;
    if (action === "down") downs.push(name);
    const { running, bootTarget } = node;
    const slots = `${running.talosVersion} ${running.schematicId ?? ""}, boots ${bootTarget.talosVersion}`;
    nodes[name]?.push(`${action}: ${slots}, ${running.extensions.length} extensions`);
  });
  return (end) => ({ end, nodes, downs, fired: [...sim.fired.keys()] });
}
