import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fc from "fast-check";
import {
  type ClusterAround,
  comparedPrefixes,
} from "../../../../../provider/backup/verify/compare-content";
import {
  proveSnapshot,
  type SnapshotProof,
  snapshotSums,
} from "../../../../../provider/backup/verify/verify-snapshot";
import type { RestoreResult } from "../../../../../provider/backup/ports";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import {
  buildBbolt,
  buildEtcdDatabase,
  buildEtcdHistory,
  revisionKey,
  withChecksum,
} from "../../../../support/bbolt-builder";
import { withFile, withFolder } from "../support";

/** The proof of a file with these bytes. */
async function proofOf(
  bytes: Uint8Array,
  wanted: Parameters<typeof proveSnapshot>[2],
  files: Partial<typeof systemFiles> = {},
): Promise<SnapshotProof> {
  let proof: SnapshotProof | undefined;
  await withFile(bytes, async (path) => {
    proof = await proveSnapshot({ ...systemFiles, ...files }, path, wanted);
  });
  return proof ?? assert.fail();
}

describe("proveSnapshot", () => {
  const good = withChecksum(buildEtcdDatabase(500));
  const changed = Buffer.from(good);
  changed.writeUInt8(changed.readUInt8(9000) ^ 1, 9000);
  const noRevision = buildBbolt({ key: [[Buffer.from("short"), Buffer.from("value")]], meta: [] });
  const noRecord = buildBbolt({ key: [[revisionKey(2), Buffer.from("value")]], meta: [] });

  for (const revision of [0, 4321]) {
    it(`proves a good snapshot and reads its revision ${String(revision)}`, async () => {
      const bytes = withChecksum(buildEtcdDatabase(revision));
      assert.deepEqual(await proofOf(bytes, { level: "checksum" }), {
        kind: "proven",
        size: bytes.length,
        sha256: sumOf(bytes),
        etcdRevision: revision,
        keys: undefined,
        restoreMs: undefined,
      });
    });
  }

  const broken: readonly [string, Buffer, RegExp, ("checksum" | "read")?][] = [
    ["without a checksum", good.subarray(0, good.length - 32), /does not fit a database/],
    ["cut off anywhere", good.subarray(0, 1000), /does not fit a database/],
    ["that is empty", Buffer.alloc(0), /does not fit a database/],
    [
      "cut off at a size that talosctl accepts",
      good.subarray(0, 4096 + 32),
      /does not match the checksum/,
    ],
    ["with one changed byte", changed, /does not match the checksum/],
    ["that is no database", withChecksum(Buffer.alloc(8192)), /it is not a bbolt database/],
    ["without meta", withChecksum(buildBbolt({ key: [] })), /has no bucket "meta"/],
    ["without keys", withChecksum(buildBbolt({ meta: [] })), /has no bucket "key"/],
    ["of something else than revisions", withChecksum(noRevision), /is no revision/],
    [
      "with a record that is none",
      withChecksum(noRecord),
      /revision 2 holds no key with a value/,
      "read",
    ],
  ];
  for (const [title, bytes, problem, level = "checksum"] of broken) {
    it(`refuses a file ${title}`, async () => {
      const proof = await proofOf(bytes, { level });
      assert.match(proof.kind === "unproven" ? proof.problem : "", problem);
    });
  }

  it("refuses a file that is not there, and one that grows while it is read", async () => {
    await withFolder(async (folder) => {
      const proof = await proveSnapshot(systemFiles, `${folder}/absent`, { level: "read" });
      assert.deepEqual(proof, { kind: "unproven", problem: "the file is not there" });
    });
    const stream = () => piecesOf([good, good]);
    const proof = await proofOf(good, { level: "checksum" }, { stream });
    assert.deepEqual(proof, { kind: "unproven", problem: "it changed while it was read" });
  });

  const writes = ["default", "kube-system", "web"].map((name) => ({
    put: `/registry/namespaces/${name}`,
  }));
  const bytes = withChecksum(buildEtcdHistory({ writes, memberIds: ["f00d"] }));

  const around = (count: number, memberId: string): ClusterAround => {
    const counted = [{ resource: "namespaces", count, revision: 4 } as const];
    return { before: counted, after: counted, memberIds: [memberId] };
  };
  const compared: readonly [string, ClusterAround | undefined, string][] = [
    ["takes what the cluster has", around(3, "000000000000f00d"), ""],
    ["compares nothing where no cluster is known", undefined, ""],
    [
      "refuses what is not of this cluster, whole as it is",
      around(41, "bad"),
      "it lists no member of this cluster's etcd, so it belongs to another cluster; it holds 3 namespaces, and the cluster has 41",
    ],
  ];
  for (const [title, cluster, problem] of compared) {
    it(`${title}, to the level read`, async () => {
      const proof = await proofOf(bytes, { level: "read", around: cluster });
      if (proof.kind === "proven") assert.deepEqual([proof.etcdRevision, proof.keys], [4, 3]);
      assert.equal(proof.kind === "proven" ? "" : proof.problem, problem);
    });
  }

  const serving = (keys: number): RestoreResult => {
    const nothing = Object.fromEntries(comparedPrefixes.map((prefix) => [prefix, 0]));
    const counts = { ...nothing, "/registry/namespaces/": 3 };
    return { kind: "restored", content: { keys, counts, durationMs: 1_200 } };
  };
  const restored: readonly [string, RestoreResult, SnapshotProof["kind"], string | number][] = [
    ["proves what is served as it was read", serving(3), "proven", 1_200],
    [
      "judges none that could not be tried",
      { kind: "untried", reason: "the disk is full" },
      "untried",
      "the disk is full",
    ],
    [
      "refuses what is not restored",
      { kind: "failed", reason: "etcdutl does not restore it" },
      "unproven",
      "etcdutl does not restore it",
    ],
    ["refuses what is served otherwise", serving(1), "unproven", "restored, it serves 1 keys of 3"],
  ];
  for (const [title, result, kind, told] of restored) {
    it(`${title}, to the level restore`, async () => {
      const asked: unknown[] = [];
      const restore = (task: { readonly revision: number; readonly etcdVersion?: unknown }) => {
        asked.push([task.revision, task.etcdVersion]);
        return Promise.resolve(result);
      };
      const proof = await proofOf(bytes, { level: "restore", restore });
      assert.deepEqual(asked, [[4, undefined]]);
      assert.equal(proof.kind, kind);
      assert.equal(proof.kind === "proven" ? proof.restoreMs : proof.problem, told);
    });
  }
});

const sumOf = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

async function* piecesOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) yield await Promise.resolve(piece);
}

describe("snapshotSums", () => {
  it("tells the sums of both parts and of the whole, in whichever pieces it comes", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.uint8Array({ maxLength: 40 })),
        fc.nat({ max: 100 }),
        async (pieces, databaseBytes) => {
          const whole = Buffer.concat(pieces);
          const database = whole.subarray(0, databaseBytes);
          assert.deepEqual(await snapshotSums(piecesOf(pieces), databaseBytes), {
            database: sumOf(database),
            whole: sumOf(whole),
            size: whole.length,
          });
        },
      ),
    );
  });

  it("reads it once", async () => {
    let times = 0;
    const content = {
      [Symbol.asyncIterator]: () => {
        times += 1;
        return piecesOf([Buffer.alloc(3)]);
      },
    };
    await snapshotSums(content, 1);
    assert.equal(times, 1);
  });
});
