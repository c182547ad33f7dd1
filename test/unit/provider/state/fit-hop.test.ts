import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import type { BegunHop, ChangedNode } from "../../../../provider/model/unresolved";
import { dueCopies, withEntriesOfNodes } from "../../../../provider/state/recorded-nodes";
import { maxRecordLength, parseRecord, recordText } from "../../../../provider/state/run-record";
import { buildRecord } from "./build-record";

/** Text that does not compress. */
function noise(seed: string, length = 32): string {
  return createHash("sha256").update(seed).digest("hex").slice(0, length);
}

function entryOf(index: number): ChangedNode {
  const node = `pool-a-${noise(`name ${index}`, 10)}.eu-west-1.compute.internal`;
  const systemUuid = noise(`uuid ${index}`);
  return {
    node,
    isControlPlane: false,
    from: "1.13.4",
    image: `factory.example/installer/${noise("schematic", 64)}:v1.13.9`,
    systemUuid,
    nodeId: noise(`id ${index}`, 44),
    before: {
      at: index,
      bootId: noise(`before ${index}`),
      network: { servers: ["cp-1"], peers: [], templates: ["DaemonSet default/agent"] },
    },
    verified: { bootId: noise(`after ${index}`), systemUuid, unhealthy: [] },
  };
}

const small: BegunHop = {
  kind: "talos",
  to: "1.13.9",
  isUpgrade: true,
  goal: {},
  isRepair: false,
  tolerated: [],
  nodes: [],
};
const entries = (length: number) => Array.from({ length }, (_, index) => entryOf(index));
const templates = (length: number) =>
  Array.from(
    { length },
    (_, index) => `ReplicaSet previews/checkout-${index}-${noise(`${index}`, 10)}`,
  );

function roundTrip(hop: BegunHop): BegunHop {
  const text = recordText(buildRecord({ hop }));
  assert.ok(text.length <= maxRecordLength);
  return parseRecord(text)?.hop ?? assert.fail("The hop is gone.");
}

/** Writes the copies as a run does. Returns the hop that knows of them, and the Nodes that have them. */
function withCopies(hop: BegunHop) {
  const copies = new Map(dueCopies(hop).map((copy) => [copy.node, copy]));
  const nodes = hop.nodes.map((each) =>
    copies.has(each.node) ? { ...each, copy: copies.get(each.node)?.digest } : each,
  );
  const live = [...copies.values()].map(({ node, text }) => ({ name: node, storedChange: text }));
  return { hop: { ...hop, nodes }, live };
}

describe("a hop that is too long for plain JSON", () => {
  it("keeps 500 nodes in their order, and 500 broken workloads", () => {
    const broken = templates(500);
    const nodes = entries(500).map((each, index) =>
      index === 7 ? { ...each, hasFailed: true as const } : each,
    );
    const { hop, live } = withCopies({
      ...small,
      nodes,
      failingTemplates: broken,
      unsteadyTemplates: broken.map((template) => ({ template, wasBroken: true })),
    });
    const stored = roundTrip(hop);
    assert.deepEqual(
      stored.nodes.map(({ node }) => node),
      [nodes[7], ...nodes.slice(-4)].map((each) => each?.node),
    );
    const read = withEntriesOfNodes(stored, live);
    assert.deepEqual(read, { ...hop, onNodes: undefined });
    assert.deepEqual(dueCopies(read), []);
  });

  it("keeps all nodes of a regression", () => {
    const nodes = entries(500).map(({ node }) => node);
    const evidence = { withChange: "keeps-failing", withoutChange: "works" } as const;
    const regression = {
      signal: "pods",
      subject: "agent",
      nodes,
      symptom: "it crashes",
      impact: "node",
      evidence,
    } as const;
    assert.deepEqual(roundTrip({ ...small, regressions: [regression] }).regressions, [regression]);
  });

  it("keeps a rollback that was requested, however many others are open", () => {
    const { hop, live } = withCopies({ ...small, nodes: entries(500) });
    const nodes = hop.nodes.map((each, index) => {
      const rollback = {
        code: "CHANGE_BREAKS_PODS",
        bootId: noise(`boot ${index}`),
        version: "1.13.9",
        hasPassed: true,
        isRequested: index === 3,
      };
      return { ...each, rollback };
    });
    const read = withEntriesOfNodes(roundTrip({ ...hop, nodes }), live);
    assert.deepEqual(
      [read.nodes.length, read.nodes[3], read.isIncomplete],
      [500, nodes[3], undefined],
    );
  });

  for (const [what, spoil] of [
    ["is down", () => []],
    ["has altered its copy", (text: string) => [text.replace("1.13.4", "1.9.0")]],
  ] as const)
    it(`lacks the entry of a Node that ${what}, until that has it again`, () => {
      const { hop, live } = withCopies({ ...small, nodes: entries(40) });
      const [first = assert.fail(), ...others] = live;
      const spoiled = spoil(first.storedChange).map((storedChange) => ({ ...first, storedChange }));
      const read = withEntriesOfNodes(roundTrip(hop), [...spoiled, ...others]);
      assert.deepEqual(read.nodes, hop.nodes.slice(1));
      assert.deepEqual(withEntriesOfNodes(roundTrip(read), live).nodes, hop.nodes);
    });

  it("says that it is incomplete beyond that, and keeps no part of a list that must be whole", () => {
    const all = templates(20_000);
    const late = { template: "late", hasFailedLate: true } as const;
    const others = { nodes: ["worker-1"], regressions: [] };
    const nodes = entries(500);
    const stored = roundTrip({
      ...small,
      nodes,
      failingTemplates: all,
      earlierFailures: { ...others, workloads: all },
      unsteadyTemplates: [...all.map((template) => ({ template, wasBroken: true as const })), late],
    });
    assert.deepEqual(
      [
        stored.isIncomplete,
        stored.failingTemplates,
        stored.earlierFailures,
        stored.unsteadyTemplates?.[0],
        stored.nodes.at(-1),
      ],
      [true, undefined, others, late, nodes.at(-1)],
    );
  });

  it("is incomplete if its compressed part is damaged", () => {
    const text = recordText(buildRecord({ hop: { ...small, nodes: entries(60) } }));
    const { to, isIncomplete } =
      parseRecord(text.replace(/"packed":".{40}/, '"packed":"'))?.hop ?? {};
    assert.deepEqual([to, isIncomplete], ["1.13.9", true]);
  });
});

describe("dueCopies", () => {
  it("writes nothing to the Nodes of a small cluster", () => {
    assert.deepEqual(dueCopies({ nodes: entries(10) }), []);
  });
});
