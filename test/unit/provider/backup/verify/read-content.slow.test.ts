import assert from "node:assert/strict";
import { comparedPrefixes } from "../../../../../provider/backup/verify/compare-content";
import { readContent } from "../../../../../provider/backup/verify/read-content";
import { verifySnapshotFile } from "../../../../../provider/backup/verify/verify-snapshot";
import {
  type VerificationLevel,
  verificationLevels,
} from "../../../../../provider/model/backup-settings";
import type { Files } from "../../../../../provider/ports";
import { type RestoreResult } from "../../../../../provider/backup/ports";
import { buildEtcdHistory, withChecksum } from "../../../../support/bbolt-builder";

const writes = Array.from({ length: 120 }, (_, index) => ({
  put: `/registry/pods/${String(index)}`,
}));
const snapshot = withChecksum(buildEtcdHistory({ writes }));

/** An in-memory file. */
function fileOf(bytes: Uint8Array): Pick<Files, "size" | "stream" | "readBytes"> {
  return {
    size: () => Promise.resolve(bytes.length),
    stream: async function* () {
      yield await Promise.resolve(bytes);
    },
    readBytes: (_path, offset, length) => Promise.resolve(bytes.slice(offset, offset + length)),
  };
}

async function isVerified(bytes: Uint8Array, level: VerificationLevel): Promise<boolean> {
  return (await verifySnapshotFile(fileOf(bytes), "it", { level, restore })).kind === "proven";
}

/** Simulates a successful restore. A corrupt snapshot must be rejected before this point. */
async function restore(): Promise<RestoreResult> {
  const { keys, counts } = await readContent(
    (offset, length) => Promise.resolve(snapshot.subarray(offset, offset + length)),
    comparedPrefixes,
  );
  return { kind: "restored", content: { keys, counts, durationMs: 1 } };
}

describe("a corrupt snapshot", function () {
  for (const level of verificationLevels) {
    it(`is detected at level ${level} when truncated at any of 100 positions`, async () => {
      assert.equal(await isVerified(snapshot, level), true);
      for (let step = 0; step < 100; step += 1) {
        const length = Math.floor((snapshot.length * step) / 100);
        const cut = snapshot.subarray(0, length);
        assert.equal(await isVerified(cut, level), false, `cut off at ${length}`);
      }
    });

    it(`is detected at level ${level} when any of 10,000 bytes is changed`, async () => {
      for (let step = 0; step < 10_000; step += 1) {
        const at = Math.floor((snapshot.length * step) / 10_000);
        const changed = Buffer.from(snapshot);
        changed.writeUInt8(changed.readUInt8(at) ^ (1 + (step % 255)), at);
        assert.equal(await isVerified(changed, level), false, `changed at ${at}`);
      }
    });
  }
});
