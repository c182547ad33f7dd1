import assert from "node:assert/strict";
import fc from "fast-check";
import {
  BboltError,
  type BboltFile,
  fnv64a,
  lastKey,
  openBbolt,
  parsePage,
  readPage,
  type ReadRange,
  topLevelBuckets,
  withBlockCache,
} from "../../../../../provider/backup/verify/bbolt";
import { buildBbolt, buildEtcdDatabase } from "../../../../support/bbolt-builder";

function readerOf(bytes: Buffer): ReadRange {
  return (offset, length) => Promise.resolve(bytes.subarray(offset, offset + length));
}

const open = (bytes: Buffer): Promise<BboltFile> => openBbolt(readerOf(bytes));

describe("openBbolt", () => {
  const cases: readonly (readonly [string, number, bigint, (bytes: Buffer) => unknown])[] = [
    ["uses the newer of the two meta pages", 4096, 8n, () => undefined],
    [
      "uses the older meta page if the newer is corrupt",
      4096,
      7n,
      (bytes) => bytes.writeUInt8(0xff, 4096 + 16 + 20),
    ],
    ...[1024, 4096, 16_384].map(
      (pageSize) =>
        [
          `finds the second meta page at ${String(pageSize)} bytes if the first is corrupt`,
          pageSize,
          8n,
          (bytes: Buffer) => bytes.fill(0, 16, 80),
        ] as const,
    ),
  ];
  for (const [title, pageSize, transaction, corrupt] of cases) {
    it(title, async () => {
      const bytes = buildEtcdDatabase(5, { pageSize });
      corrupt(bytes);
      const file = await open(bytes);
      assert.deepEqual([file.transaction, file.pageSize], [transaction, pageSize]);
    });
  }

  it("rejects files that are not databases", async () => {
    for (const bytes of [Buffer.alloc(0), Buffer.alloc(65_536), Buffer.from("kind: Secret\n")])
      await assert.rejects(open(bytes), BboltError);
  });
});

describe("fnv64a", () => {
  // Vectors of the FNV-1a reference by Fowler, Noll and Vo.
  it("matches the reference vectors", () => {
    assert.equal(fnv64a(Buffer.from("")), 0xcbf29ce484222325n);
    assert.equal(fnv64a(Buffer.from("a")), 0xaf63dc4c8601ec8cn);
    assert.equal(fnv64a(Buffer.from("foobar")), 0x85944171f73967e8n);
  });
});

describe("bbolt page", () => {
  const large = Buffer.alloc(20_000, 7);
  const database = buildBbolt({ key: [[Buffer.from("a"), large]] });

  describe("readPage", () => {
    it("reads a page once, and again only if it overflows", async () => {
      const reads: number[] = [];
      const file = await openBbolt((offset, length) => {
        reads.push(length);
        return readerOf(database)(offset, length);
      });
      reads.length = 0;
      const root = await readPage(file, file.root);
      assert.equal(root.kind, "leaf");
      assert.deepEqual(reads, [4096]);
      const leaf = await readPage(file, 3n);
      assert.deepEqual(reads, [4096, 4096, 5 * 4096]);
      assert.ok(leaf.kind === "leaf" && large.equals(leaf.entries[0]?.value ?? Buffer.alloc(0)));
    });

    it("rejects pages that are out of range, have the wrong ID or an invalid length", async () => {
      const file = await open(database);
      for (const id of [0n, 1n, file.highWaterMark])
        await assert.rejects(readPage(file, id), /is outside the database/);
      const renamed = Buffer.from(database);
      renamed.writeBigUInt64LE(9n, 3 * 4096);
      const long = Buffer.from(database);
      long.writeUInt32LE(0xffffff, 3 * 4096 + 12);
      for (const [bytes, problem] of [
        [renamed, /page 3 .*page ID/],
        [long, /has an invalid length/],
        [database.subarray(0, 5 * 4096), /page 3 is truncated/],
      ] as const)
        await assert.rejects(readPage(await open(bytes), 3n), problem);
    });
  });

  describe("parsePage", () => {
    it("rejects unknown page types and out-of-bounds entries", () => {
      assert.throws(() => parsePage(Buffer.alloc(10), "it"), new BboltError("it is truncated"));
      assert.throws(() => parsePage(Buffer.alloc(32), "it"), /neither branch nor leaf/);
      const page = Buffer.alloc(64);
      page.writeUInt16LE(2, 8);
      page.writeUInt16LE(1, 10);
      page.writeUInt32LE(60, 16 + 4);
      page.writeUInt32LE(60, 16 + 8);
      assert.throws(() => parsePage(page, "it"), /an entry of it points outside of it/);
    });
  });
});

describe("bbolt tree", () => {
  describe("topLevelBuckets", () => {
    it("lists them in order, inline ones too", async () => {
      const file = await open(buildEtcdDatabase(3));
      assert.deepEqual(await topLevelBuckets(file), ["key", "members", "meta"]);
    });

    it("lists them across branch pages", async () => {
      const names = Array.from({ length: 30 }, (_, index) => `bucket-${String(index + 10)}`);
      const buckets = Object.fromEntries(names.map((name) => [name, []]));
      const file = await open(buildBbolt(buckets, { keysPerPage: 3 }));
      assert.deepEqual(await topLevelBuckets(file), names);
    });
  });

  describe("lastKey", () => {
    const bytes = fc.uint8Array({ minLength: 1, maxLength: 12 });
    const keys = fc.uniqueArray(bytes, {
      minLength: 1,
      maxLength: 60,
      selector: (key) => Buffer.from(key).toString("hex"),
    });

    it("is the highest key, however many pages there are", async () => {
      await fc.assert(
        fc.asyncProperty(keys, fc.integer({ min: 2, max: 9 }), async (list, keysPerPage) => {
          const content = list.map((key) => [key, Buffer.from("value")] as const);
          const file = await open(buildBbolt({ key: content }, { keysPerPage, pageSize: 1024 }));
          const highest = list.toSorted((left, right) => Buffer.compare(left, right)).at(-1);
          assert.deepEqual(
            Buffer.from((await lastKey(file, "key")) ?? []),
            Buffer.from(highest ?? []),
          );
        }),
      );
    });

    it("reads pages that overflow into the next", async () => {
      const large = Buffer.alloc(20_000, 1);
      const file = await open(buildBbolt({ key: [[Buffer.from("a"), large]] }));
      assert.equal(Buffer.from((await lastKey(file, "key")) ?? []).toString(), "a");
    });

    it("is undefined for an empty and for an absent bucket", async () => {
      const file = await open(buildBbolt({ key: [] }));
      assert.equal(await lastKey(file, "key"), undefined);
      assert.equal(await lastKey(file, "other"), undefined);
    });
  });

  describe("a corrupt tree", () => {
    it("throws only BboltError, for any corrupt byte", async () => {
      const good = buildEtcdDatabase(40, { pageSize: 1024, keysPerPage: 5 });
      await fc.assert(
        fc.asyncProperty(
          fc.integer({ min: 2048, max: good.length - 1 }),
          fc.integer({ min: 1, max: 255 }),
          async (position, difference) => {
            const bytes = Buffer.from(good);
            bytes.writeUInt8(bytes.readUInt8(position) ^ difference, position);
            try {
              const file = await open(bytes);
              await topLevelBuckets(file);
              await lastKey(file, "key");
            } catch (error) {
              assert.ok(error instanceof BboltError, String(error));
            }
          },
        ),
        { numRuns: 300 },
      );
    });

    // What the first child of the root branch becomes: the root itself, or the second child as well.
    const cycles: readonly [string, (bytes: Buffer, root: number) => bigint, string][] = [
      ["with a cycle", (bytes, root) => bytes.readBigUInt64LE(root), "abcd"],
      // Without a limit, 64 levels with four paths each would never finish.
      [
        "with two paths to one page",
        (bytes, root) => bytes.readBigUInt64LE(root + 16 + 16 + 8),
        "abcdefgh",
      ],
    ];
    for (const [title, childOf, names] of cycles) {
      it(`${title} is detected`, async () => {
        const buckets = Object.fromEntries([...names].map((name) => [name, []]));
        const bytes = buildBbolt(buckets, { keysPerPage: 2 });
        const file = await open(bytes);
        const root = Number(file.root) * file.pageSize;
        bytes.writeBigUInt64LE(childOf(bytes, root), root + 16 + 8);
        await assert.rejects(topLevelBuckets(file), /contains a cycle/);
      });
    }
  });
});

const bytes = Buffer.from(Array.from({ length: 300_000 }, (_, index) => (index * 7) % 251));

describe("withBlockCache", () => {
  it("returns the same bytes as uncached reads, also at the end of the file and across blocks", async () => {
    const plain = readerOf(bytes);
    const cached = withBlockCache(plain);
    const range = fc.tuple(fc.nat(310_000), fc.integer({ min: 1, max: 200_000 }));
    await fc.assert(
      fc.asyncProperty(range, async ([offset, length]) => {
        const expected = Buffer.from(await plain(offset, length));
        assert.ok(expected.equals(await cached(offset, length)));
      }),
    );
  });

  it("reads adjacent pages once, and evicts the least recently used block", async () => {
    const reads: number[] = [];
    const cached = withBlockCache((offset, length) => {
      reads.push(offset / length);
      return Promise.resolve(new Uint8Array(length));
    });
    for (let page = 0; page < 32; page += 1) await cached(page * 4096, 4096);
    assert.deepEqual(reads, [0, 1]);
    for (let block = 2; block < 257; block += 1) await cached(block * 65_536, 16);
    await cached(65_536, 16);
    assert.equal(reads.length, 257);
    await cached(0, 16);
    assert.deepEqual(reads.slice(257), [0]);
  });
});
