import assert from "node:assert/strict";
import fc from "fast-check";
import {
  describeLeftRun,
  type LeaseRecord,
  longestRecord,
  noteMarks,
  type MarkedNode,
  parseRecord,
  recordText,
} from "../../../../provider/lease/lease-record";
import { buildMarkedNode, buildRecord } from "./build-record";

const moment = fc.integer({ min: 0, max: 4_102_444_800_000 });
const word = fc.string({ minLength: 1, maxLength: 60, unit: "grapheme" });
const mark = fc.option(fc.string({ minLength: 1, maxLength: 300 }), { nil: undefined });
const plain = { noNullPrototype: true };
const node: fc.Arbitrary<MarkedNode> = fc.record(
  { node: word, since: moment, cordon: mark, attempt: mark, fallback: mark },
  plain,
);
const run = fc.record(
  { who: word, host: word, stack: word, processId: fc.nat(), runId: word },
  plain,
);
const record: fc.Arbitrary<LeaseRecord> = fc.record(
  {
    clusterUid: word,
    run,
    startedAt: moment,
    hasEndedWell: fc.boolean(),
    areHooksOpen: fc.boolean(),
    step: fc.option(fc.record({ name: word, since: moment }, plain), { nil: undefined }),
    backup: fc.option(word, { nil: undefined }),
    neededBackups: fc.array(word, { maxLength: 16 }),
    unread: fc.array(word, { maxLength: 4 }),
    nodes: fc.uniqueArray(node, { maxLength: 20, selector: (each) => each.node }),
    patches: fc.subarray(["1.12.12", "1.13.14"], { minLength: 1 }),
  },
  plain,
);

const byName = (left: MarkedNode, right: MarkedNode): number => (left.node < right.node ? -1 : 1);
const sorted = (given: LeaseRecord | undefined) =>
  given === undefined ? undefined : { ...given, nodes: given.nodes.toSorted(byName) };

describe("recordText", () => {
  it("is read as it was written", () => {
    fc.assert(
      fc.property(record, (given) => {
        assert.deepEqual(sorted(parseRecord(recordText(given))), sorted(given));
      }),
    );
  });

  it("keeps its bound, and the nodes that fell back longest", () => {
    const long = "x".repeat(8_000);
    const many = Array.from({ length: 500 }, (_, index) =>
      buildMarkedNode({
        node: `n-${index}`,
        attempt: long,
        fallback: index === 499 ? long : undefined,
      }),
    );
    const text = recordText(buildRecord({ nodes: many, backup: "p".repeat(100_000) }));
    assert.ok(text.length <= longestRecord, String(text.length));
    const told = parseRecord(text);
    assert.equal(told?.nodes[0]?.node, "n-499");
    assert.equal(told.backup, undefined);
    assert.ok(told.nodes.length > 1);
  });

  it("keeps the newest sixteen of the backups that earlier runs may need", () => {
    const neededBackups = Array.from({ length: 40 }, (_, index) => `demo-${index}`);
    const told = parseRecord(recordText(buildRecord({ neededBackups })));
    assert.deepEqual(told?.neededBackups, neededBackups.slice(0, 16));
  });

  it("keeps the first four clauses about records that were not read", () => {
    const unread = Array.from({ length: 6 }, (_, index) => `record ${index} could not be read`);
    const told = parseRecord(recordText(buildRecord({ unread })));
    assert.deepEqual(told?.unread, unread.slice(0, 4));
  });

  it("leaves out a mark that is too long, and keeps its node", () => {
    const nodes = [buildMarkedNode({ attempt: "x".repeat(9_000), cordon: "false" })];
    const [told] = parseRecord(recordText(buildRecord({ nodes })))?.nodes ?? [];
    assert.deepEqual([told?.attempt, told?.cordon], [undefined, "false"]);
  });
});

describe("parseRecord", () => {
  const text = recordText(buildRecord({ nodes: [buildMarkedNode({ fallback: "{}" })] }));

  it("takes what is too long, cut off, of another version or of no cluster for none", () => {
    assert.ok(parseRecord(text) !== undefined);
    const other = (change: object) =>
      JSON.stringify({ ...(JSON.parse(text) as object), ...change });
    for (const bad of [
      undefined,
      "",
      text.slice(0, -3),
      " ".repeat(longestRecord) + text,
      other({ version: 2 }),
      other({ clusterUid: 5 }),
      other({ startedAt: "yesterday" }),
      "[]",
      "null",
      '"text"',
    ]) {
      assert.equal(parseRecord(bad), undefined, bad);
    }
  });

  it("leaves out the parts that it cannot read, and reads a node once", () => {
    const told = parseRecord(
      JSON.stringify({
        version: 1,
        clusterUid: "uid",
        startedAt: "2026-11-23T10:00:00.000Z",
        run: { who: 5, processId: "x" },
        step: { name: "x" },
        nodes: [
          null,
          { node: "w-1" },
          { node: "w-2", since: "2026-11-23T10:00:00.000Z", fallback: "first", cordon: 7 },
          { node: "w-2", since: "2026-11-23T10:00:00.000Z", fallback: "second" },
        ],
      }),
    );
    assert.equal(told?.run.who, "unknown");
    assert.equal(told.step, undefined);
    const at = Date.parse("2026-11-23T10:00:00.000Z");
    const unmarked = { cordon: undefined, attempt: undefined };
    assert.deepEqual(told.nodes, [{ node: "w-2", since: at, fallback: "first", ...unmarked }]);
  });

  it("gives a bounded record or none for whatever stands there", () => {
    const anything = fc.oneof(
      fc.string(),
      fc.json(),
      fc
        .record({
          version: fc.constant(1),
          clusterUid: fc.anything(),
          startedAt: fc.oneof(fc.constant("2026-11-23T10:00:00Z"), fc.anything()),
          run: fc.anything(),
          step: fc.anything(),
          backup: fc.anything(),
          nodes: fc.oneof(fc.array(fc.anything()), fc.anything()),
        })
        .map((value) =>
          JSON.stringify(value, (_, each: unknown) => (typeof each === "bigint" ? 0 : each)),
        ),
      fc
        .tuple(fc.nat(text.length), fc.nat(40), fc.string({ maxLength: 40 }))
        .map(([at, cut, put]) => text.slice(0, at) + put + text.slice(at + cut)),
    );
    fc.assert(
      fc.property(anything, (given) => {
        const told = parseRecord(given);
        if (told === undefined) return;
        assert.equal(typeof told.clusterUid, "string");
        assert.ok(recordText(told).length <= longestRecord);
        assert.equal(Object.getPrototypeOf({}), Object.prototype);
      }),
      { numRuns: 2_000 },
    );
    assert.deepEqual(Object.keys(Object.prototype), []);
  });
});

describe("describeLeftRun", () => {
  it("tells who it was, where it was, and where its backup lies", () => {
    const nodes = [buildMarkedNode({ cordon: "false" })];
    assert.equal(
      describeLeftRun(buildRecord({ nodes })),
      "The previous run did not finish: alice@laptop, stack dev, process 7, started 2026-11-23T10:00:00.000Z. It was at step upgrade-workers since 2026-11-23T10:20:00.000Z. It had marked demo-worker-1. Its etcd backup is /srv/backups/demo.snapshot on laptop. This run plans from the live cluster alone.",
    );
  });

  it("leaves out what is not told", () => {
    const kept = describeLeftRun(buildRecord({ backup: "s3://backups/demo.snapshot" }));
    assert.match(kept, / Its etcd backup is s3:\/\/backups\/demo\.snapshot\. This run plans /);
    const line = describeLeftRun(buildRecord({ step: undefined, backup: undefined }));
    assert.doesNotMatch(line, /step|marks|backup|undefined/);
  });

  it("is one short line, whoever wrote the record", () => {
    const text = fc.string({
      unit: fc.nat(0xffff).map((code) => String.fromCharCode(code)),
      maxLength: 400,
    });
    fc.assert(
      fc.property(fc.array(text, { maxLength: 14 }), text, (names, backup) => {
        const nodes = names.map((node) => buildMarkedNode({ node }));
        const line = describeLeftRun(buildRecord({ nodes, backup }));
        assert.doesNotMatch(line, /[\p{Cc}]/u);
        assert.ok(line.length < 4_000);
      }),
    );
  });
});

describe("noteMarks", () => {
  const empty = buildRecord();
  const marksOf = ({ nodes }: LeaseRecord) =>
    nodes.map(({ node, since, cordon, attempt, fallback }) => [
      node,
      since,
      cordon,
      attempt,
      fallback,
    ]);

  it("knows each node from its first mark to its last, and since when", () => {
    const steps = [
      { cordon: "false" },
      { attempt: "attempt" },
      { cordon: undefined },
      { fallback: "fallback" },
      { attempt: undefined },
    ];
    const marked = steps.reduce(
      (record, marks, at) => noteMarks(record, "w-1", { marks, since: at }),
      empty,
    );
    assert.deepEqual(marksOf(marked), [["w-1", 0, undefined, undefined, "fallback"]]);
    const off = noteMarks(marked, "w-1", { marks: { fallback: undefined }, since: 9 });
    assert.deepEqual(off.nodes, []);
  });

  it("leaves the record as it is where nothing is marked", () => {
    assert.equal(noteMarks(empty, "w-1", { marks: {}, since: 0 }), empty);
  });
});
