import assert from "node:assert/strict";
import fc from "fast-check";
import {
  type DatabaseContent,
  keyRecord,
  liveKeys,
  mainRevision,
  openEtcdDatabase,
  readContent,
} from "../../../../../provider/backup/verify/read-content";
import { BboltError } from "../../../../../provider/backup/verify/bbolt";
import { keyValue } from "../../../../../simulator/cluster/etcd/snapshot";
import {
  buildBbolt,
  buildEtcdDatabase,
  buildEtcdHistory,
  revisionKey,
  type Write,
} from "../../../../support/bbolt-builder";

const prefixes = ["/registry/pods/", "/registry/secrets/"];

function contentOf(database: Buffer): Promise<DatabaseContent> {
  return readContent(
    (offset, length) => Promise.resolve(database.subarray(offset, offset + length)),
    prefixes,
  );
}

const name = fc.constantFrom(
  ...["pods/a", "pods/b", "pods/c", "secrets/a", "secrets/b", "leases/a"].map(
    (each) => `/registry/${each}`,
  ),
);
const write: fc.Arbitrary<Write> = fc.oneof(
  name.map((put) => ({ put })),
  name.map((remove) => ({ remove })),
);

describe("readContent", () => {
  it("counts the live keys after any history, compacted or not", async () => {
    const writes = fc.array(write, { minLength: 1, maxLength: 80 });
    await fc.assert(
      fc.asyncProperty(
        writes,
        fc.nat(90),
        fc.integer({ min: 2, max: 9 }),
        async (list, at, keysPerPage) => {
          const compactedAt = Math.min(at, list.length + 1);
          const database = buildEtcdHistory({ writes: list, compactedAt }, { keysPerPage });
          const live = new Set<string>();
          for (const each of list) {
            if ("put" in each) live.add(each.put);
            else live.delete(each.remove);
          }
          const counted = (prefix: string) =>
            [...live].filter((key) => key.startsWith(prefix)).length;
          assert.deepEqual(await contentOf(database), {
            revision: list.length + 1,
            etcdVersion: undefined,
            memberIds: [],
            keys: live.size,
            counts: Object.fromEntries(prefixes.map((prefix) => [prefix, counted(prefix)])),
          });
        },
      ),
    );
  });

  it("returns the member IDs, sorted", async () => {
    const memberIds = ["f00d", "8e9e05c52164694d"];
    const { memberIds: read } = await contentOf(buildEtcdHistory({ writes: [], memberIds }));
    assert.deepEqual(read, ["8e9e05c52164694d", "f00d"]);
  });

  it("rejects a database without etcd's buckets, and writes out of order", async () => {
    await assert.rejects(
      contentOf(buildBbolt({ meta: [] })),
      new BboltError('it has no bucket "key"'),
    );
    await assert.rejects(contentOf(buildBbolt({ key: [] })), /has no bucket "meta"/);
    const database = buildEtcdHistory({ writes: [{ put: "/a" }, { put: "/b" }] });
    const second = database.indexOf(revisionKey(3));
    revisionKey(1).copy(database, second);
    await assert.rejects(contentOf(database), /are out of order/);
  });

  it("returns a value or throws BboltError, for any corrupt byte", async () => {
    const writes = Array.from({ length: 60 }, (_, index) => ({
      put: `/registry/pods/${String(index)}`,
    }));
    const good = buildEtcdHistory({ writes }, { keysPerPage: 5, pageSize: 1024 });
    const position = fc.integer({ min: 2048, max: good.length - 1 });
    await fc.assert(
      fc.asyncProperty(position, fc.integer({ min: 1, max: 255 }), async (at, difference) => {
        const bytes = Buffer.from(good);
        bytes.writeUInt8(bytes.readUInt8(at) ^ difference, at);
        await contentOf(bytes).catch((error: unknown) => {
          assert.ok(error instanceof BboltError, String(error));
        });
      }),
      { numRuns: 500 },
    );
  });
});

describe("liveKeys", () => {
  it("counts each live key once, by prefix", () => {
    const keys = liveKeys(["/registry/pods/", "/registry/secrets/"]);
    for (const name of ["pods/a", "pods/b", "pods/a", "secrets/a", "podsets/a"]) {
      keys.put(Buffer.from(`/registry/${name}`));
    }
    keys.remove(Buffer.from("/registry/pods/b"));
    keys.remove(Buffer.from("/registry/pods/never"));
    assert.deepEqual(keys.counts(), { "/registry/pods/": 1, "/registry/secrets/": 1 });
    assert.equal(keys.total(), 3);
  });

  it("has no collisions among 250,000 Kubernetes-like keys", () => {
    const keys = liveKeys([]);
    for (let index = 0; index < 250_000; index += 1) {
      keys.put(Buffer.from(`/registry/pods/namespace-${String(index % 97)}/web-${String(index)}`));
    }
    assert.equal(keys.total(), 250_000);
  });
});

function open(bytes: Buffer) {
  return openEtcdDatabase((offset, length) =>
    Promise.resolve(bytes.subarray(offset, offset + length)),
  );
}

describe("openEtcdDatabase", () => {
  it("opens a database that has etcd's buckets", async () => {
    assert.equal((await open(buildEtcdDatabase(5))).pageSize, 4096);
  });

  it("rejects other databases", async () => {
    await assert.rejects(open(buildBbolt({ key: [] })), new BboltError('it has no bucket "meta"'));
    await assert.rejects(open(buildBbolt({ meta: [] })), new BboltError('it has no bucket "key"'));
    await assert.rejects(open(Buffer.alloc(8192)), BboltError);
  });
});

function entry(key: Buffer, value: Buffer) {
  return { isBucket: false, key, value };
}

function put(modRevision: number, key = "/registry/pods/default/web"): Buffer {
  return keyValue({ key, createRevision: 3, modRevision, version: 2, value: "{}" });
}

describe("keyRecord", () => {
  it("reads a key that was put", () => {
    const { revision, key, isDeletion } = keyRecord(entry(revisionKey(2 ** 40, 3), put(2 ** 40)));
    assert.deepEqual([revision, isDeletion], [2 ** 40, false]);
    assert.equal(Buffer.from(key).toString(), "/registry/pods/default/web");
  });

  it("reads a tombstone, whose value contains only the key", () => {
    const tombstone = Buffer.concat([revisionKey(9), Buffer.from("t")]);
    assert.equal(keyRecord(entry(tombstone, put(0))).isDeletion, true);
  });

  it("rejects inconsistent and malformed records", () => {
    assert.throws(
      () => keyRecord(entry(revisionKey(9), put(8))),
      /revision 9 has the mismatched mod_revision 8/,
    );
    assert.throws(() => keyRecord(entry(revisionKey(9), put(9, ""))), /revision 9 has no key/);
    const broken = put(9).subarray(0, 7);
    assert.throws(
      () => keyRecord(entry(revisionKey(9), broken)),
      /9 is not a valid key-value record/,
    );
    assert.throws(() => keyRecord(entry(Buffer.from("short"), put(9))), /is not a revision/);
  });
});

describe("mainRevision", () => {
  it("is the first number of a revision, of a tombstone's too", () => {
    assert.equal(mainRevision(revisionKey(77, 1)), 77);
    assert.equal(mainRevision(Buffer.concat([revisionKey(77), Buffer.from("t")])), 77);
    assert.throws(() => mainRevision(Buffer.concat([revisionKey(77), Buffer.from("x")])));
  });
});
