import assert from "node:assert/strict";
import fc from "fast-check";
import {
  type LeaseRecord,
  maxRecordLength,
  parseRecord,
  recordText,
} from "../../../../provider/state/run-record";
import { buildAnnotatedNode, buildRecord } from "./build-record";
import type { AnnotatedNode } from "../../../../provider/state/fallbacks";

const moment = fc.integer({ min: 0, max: 4_102_444_800_000 });
const word = fc.string({ minLength: 1, maxLength: 60, unit: "grapheme" });
const annotation = fc.option(fc.string({ minLength: 1, maxLength: 300 }), { nil: undefined });
const plain = { noNullPrototype: true };
const node: fc.Arbitrary<AnnotatedNode> = fc.record(
  { node: word, since: moment, cordon: annotation, attempt: annotation, fallback: annotation },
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
    hasSucceeded: fc.boolean(),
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

const byName = (left: AnnotatedNode, right: AnnotatedNode): number =>
  left.node < right.node ? -1 : 1;
const sorted = (given: LeaseRecord | undefined) =>
  given === undefined ? undefined : { ...given, nodes: given.nodes.toSorted(byName) };

describe("recordText", () => {
  it("round-trips through parseRecord", () => {
    fc.assert(
      fc.property(record, (given) => {
        assert.deepEqual(sorted(parseRecord(recordText(given))), sorted(given));
      }),
    );
  });

  it("stays within the size limit, dropping nodes that fell back last", () => {
    const long = "x".repeat(8_000);
    const many = Array.from({ length: 500 }, (_, index) =>
      buildAnnotatedNode({
        node: `n-${index}`,
        attempt: long,
        fallback: index === 499 ? long : undefined,
      }),
    );
    const text = recordText(buildRecord({ nodes: many, backup: "p".repeat(100_000) }));
    assert.ok(text.length <= maxRecordLength, String(text.length));
    const parsed = parseRecord(text);
    assert.equal(parsed?.nodes[0]?.node, "n-499");
    assert.equal(parsed.backup, undefined);
    assert.ok(parsed.nodes.length > 1);
  });

  it("keeps the newest 16 needed backups", () => {
    const neededBackups = Array.from({ length: 40 }, (_, index) => `demo-${index}`);
    const parsed = parseRecord(recordText(buildRecord({ neededBackups })));
    assert.deepEqual(parsed?.neededBackups, neededBackups.slice(0, 16));
  });

  it("keeps the first four reasons for unreadable records", () => {
    const unread = Array.from({ length: 6 }, (_, index) => `record ${index} could not be read`);
    const parsed = parseRecord(recordText(buildRecord({ unread })));
    assert.deepEqual(parsed?.unread, unread.slice(0, 4));
  });

  it("drops an oversized annotation, but keeps its node", () => {
    const nodes = [buildAnnotatedNode({ attempt: "x".repeat(9_000), cordon: "false" })];
    const [parsed] = parseRecord(recordText(buildRecord({ nodes })))?.nodes ?? [];
    assert.deepEqual([parsed?.attempt, parsed?.cordon], [undefined, "false"]);
  });
});

describe("parseRecord", () => {
  const text = recordText(buildRecord({ nodes: [buildAnnotatedNode({ fallback: "{}" })] }));

  it("rejects a record that is oversized, truncated, of another version or without a cluster", () => {
    assert.ok(parseRecord(text) !== undefined);
    const other = (change: object) =>
      JSON.stringify({ ...(JSON.parse(text) as object), ...change });
    for (const bad of [
      undefined,
      "",
      text.slice(0, -3),
      " ".repeat(maxRecordLength) + text,
      other({ version: 3 }),
      other({ clusterUid: 5 }),
      other({ startedAt: "yesterday" }),
      "[]",
      "null",
      '"text"',
    ]) {
      assert.equal(parseRecord(bad), undefined, bad);
    }
  });

  it("skips malformed parts and duplicate nodes", () => {
    const parsed = parseRecord(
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
    assert.equal(parsed?.run.who, "unknown");
    assert.equal(parsed.step, undefined);
    const at = Date.parse("2026-11-23T10:00:00.000Z");
    const unset = { cordon: undefined, attempt: undefined };
    assert.deepEqual(parsed.nodes, [{ node: "w-2", since: at, fallback: "first", ...unset }]);
  });

  it("returns a bounded record or undefined for any input", () => {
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
    let accepted = 0;
    fc.assert(
      fc.property(anything, (given) => {
        const parsed = parseRecord(given);
        if (parsed === undefined) return;
        accepted++;
        assert.equal(typeof parsed.clusterUid, "string");
        assert.ok(recordText(parsed).length <= maxRecordLength);
        assert.equal(Object.getPrototypeOf({}), Object.prototype);
      }),
      { numRuns: 2_000 },
    );
    assert.ok(accepted > 10, `only ${accepted} texts were records`);
    assert.deepEqual(Object.keys(Object.prototype), []);
  });
});
