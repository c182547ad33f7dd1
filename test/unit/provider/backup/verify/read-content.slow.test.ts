import assert from "node:assert/strict";
import { comparedPrefixes } from "../../../../../provider/backup/verify/compare-content";
import { readContent } from "../../../../../provider/backup/verify/read-content";
import { proveSnapshot } from "../../../../../provider/backup/verify/verify-snapshot";
import { type ProofLevel, proofLevels } from "../../../../../provider/backup/settings";
import type { Files } from "../../../../../provider/ports";
import { type RestoreResult } from "../../../../../provider/backup/ports";
import { buildEtcdHistory, withChecksum } from "../../../../support/bbolt-builder";

const writes = Array.from({ length: 120 }, (_, index) => ({
  put: `/registry/pods/${String(index)}`,
}));
const snapshot = withChecksum(buildEtcdHistory({ writes }));

/** One file in memory, which reads as it would from a disk. */
function fileOf(bytes: Uint8Array): Pick<Files, "size" | "stream" | "readBytes"> {
  return {
    size: () => Promise.resolve(bytes.length),
    stream: async function* () {
      yield await Promise.resolve(bytes);
    },
    readBytes: (_path, offset, length) => Promise.resolve(bytes.slice(offset, offset + length)),
  };
}

async function isProven(bytes: Uint8Array, level: ProofLevel): Promise<boolean> {
  return (await proveSnapshot(fileOf(bytes), "it", { level, restore })).kind === "proven";
}

/** As etcd does what is whole; a damaged snapshot is not to come so far. */
async function restore(): Promise<RestoreResult> {
  const { keys, counts } = await readContent(
    (offset, length) => Promise.resolve(snapshot.subarray(offset, offset + length)),
    comparedPrefixes,
  );
  return { kind: "restored", content: { keys, counts, durationMs: 1 } };
}

describe("a damaged snapshot", function () {
  for (const level of proofLevels) {
    it(`is noticed by ${level} wherever it is cut off, at 100 places`, async () => {
      assert.equal(await isProven(snapshot, level), true);
      for (let place = 0; place < 100; place += 1) {
        const length = Math.floor((snapshot.length * place) / 100);
        const cut = snapshot.subarray(0, length);
        assert.equal(await isProven(cut, level), false, `cut off at ${length}`);
      }
    });

    it(`is noticed by ${level} whichever of 10,000 single bytes is changed`, async () => {
      for (let place = 0; place < 10_000; place += 1) {
        const at = Math.floor((snapshot.length * place) / 10_000);
        const changed = Buffer.from(snapshot);
        changed.writeUInt8(changed.readUInt8(at) ^ (1 + (place % 255)), at);
        assert.equal(await isProven(changed, level), false, `changed at ${at}`);
      }
    });
  }
});
