import assert from "node:assert/strict";
import fc from "fast-check";
import { readDatabase, writeDatabase } from "../../../../../simulator/cluster/etcd/bbolt";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { simulatedError } from "../fixtures/small-cluster";

describe("readDatabase", () => {
  const entries = Array.from({ length: 200 }, (_, index) => ({
    key: Buffer.from(String(index).padStart(4, "0")),
    value: Buffer.alloc(index * 5, index),
  }));
  const file = writeDatabase([{ name: "key", entries }]);

  it("finds the entries of every bucket", () => {
    assert.deepEqual([...readDatabase(file).keys()], ["key"]);
    assert.equal(readDatabase(file).get("key")?.length, 200);
  });

  it("rejects a truncated file and one that is not a database", () => {
    assert.throws(
      () => readDatabase(file.subarray(0, -4096)),
      simulatedError("internal", /missing/),
    );
    assert.throws(() => readDatabase(Buffer.alloc(0)), simulatedError("internal"));
    assert.throws(() => readDatabase(Buffer.alloc(16_384)), simulatedError("internal", /magic/));
  });

  it("throws a ClusterError or returns entries for any corrupted byte", () => {
    fc.assert(
      fc.property(fc.nat(file.length - 1), fc.integer({ min: 1, max: 255 }), (offset, change) => {
        const broken = Buffer.from(file);
        broken[offset] = (broken[offset] ?? 0) ^ change;
        try {
          assert.ok(readDatabase(broken).size <= 1);
        } catch (error) {
          assert.ok(error instanceof ClusterError, String(error));
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe("writeDatabase", () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 40 }).map((array) => Buffer.from(array));
  const entries = fc.array(
    fc.tuple(bytes, bytes).map(([key, value]) => ({ key, value })),
    { maxLength: 20 },
  );
  const names = fc.uniqueArray(fc.stringMatching(/^[a-z]{1,12}$/), { maxLength: 5 });

  it("round-trips its entries", () => {
    fc.assert(
      fc.property(names, entries, (bucketNames, content) => {
        const file = writeDatabase(bucketNames.map((name) => ({ name, entries: content })));
        const found = readDatabase(file);
        assert.deepEqual([...found.keys()], [...bucketNames].sort());
        for (const bucket of found.values())
          assert.deepEqual(
            bucket.map(({ key, value }) => ({ key, value })),
            content,
          );
      }),
    );
  });

  it("writes several levels of branch pages for many entries", () => {
    const many = Array.from({ length: 30_000 }, (_, index) => ({
      key: Buffer.from(`${"k".repeat(60)}${String(index).padStart(8, "0")}`),
      value: Buffer.from(String(index)),
    }));
    assert.deepEqual(
      readDatabase(writeDatabase([{ name: "key", entries: many }])).get("key"),
      many.map((entry) => ({ flags: 0, ...entry })),
    );
  });

  it("writes a multiple of the page size", () => {
    assert.equal(writeDatabase([{ name: "key", entries: [] }]).length % 4096, 0);
  });

  it("uses overflow pages for values larger than a page", () => {
    const entries = [3_000, 4_060, 4_061, 20_000, 10].map((length, index) => ({
      key: Buffer.from(String(index)),
      value: Buffer.alloc(length, index + 1),
    }));
    const file = writeDatabase([{ name: "key", entries }]);
    assert.deepEqual(
      readDatabase(file).get("key"),
      entries.map((entry) => ({ flags: 0, ...entry })),
    );
  });
});
