import assert from "node:assert/strict";
import { join } from "node:path";
import type { BackupStores } from "../../../../provider/backup/ports";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { buildEtcdDatabase, withChecksum } from "../../../support/bbolt-builder";
import { keyPair } from "./encryption/scenarios";
import { useRealS3 } from "./stores/real-bucket";
import { interruptAtEveryCall, inDirectories, type Row, localStores } from "./interrupt-backup";
import { killableAtRequest } from "./kill-at-request";
import { cancellable } from "./kill-points";

/** Padded with unused pages, so that it is uploaded in two parts. */
const inSeveralParts = withChecksum(
  Buffer.concat([buildEtcdDatabase(77), Buffer.alloc(5_242_880, 1)]),
);

/** A custom store for a service with atomic writes. */
const usersStore = `
const { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = require("node:fs");
exports.openStore = ({ directory }) => {
  mkdirSync(directory, { recursive: true });
  return {
    place: "mine://backups",
    placeOf: (name) => "mine://backups/" + name,
    assertWritable: async () => {},
    write: async (name, content) => {
      const chunks = [];
      for await (const chunk of content) chunks.push(Buffer.from(chunk));
      writeFileSync(directory + "/" + name, Buffer.concat(chunks), { flag: "wx" });
    },
    read: async function* (name) { yield readFileSync(directory + "/" + name); },
    list: async () => readdirSync(directory).map((name) => {
      const { size, mtimeMs } = statSync(directory + "/" + name);
      return { name, size, modified: mtimeMs };
    }),
    remove: async (name) => (rmSync(directory + "/" + name, { force: true }), { kind: "removed" }),
    close: async () => {},
  };
};`;

/** Kills with directory stores are tested at every call. Every fifth is enough for the variations. */
const stride = 5;

describe("a backup that is interrupted at any call", () => {
  it("leaves no partial backup in directories when killed, and nothing that the next run does not clean up", async () => {
    const points = await interruptAtEveryCall(await inDirectories("near", "far"));
    assert.ok(points.length > 40, String(points.length));
  });

  it("leaves no partial backup when cancelled", async () => {
    const points = await interruptAtEveryCall({
      stride,
      ...(await inDirectories("near", "far")),
      victim: (ports, cancelAt) => Promise.resolve(cancellable(ports, cancelAt)),
    });
    assert.ok(points.length > 40, String(points.length));
  });

  it("leaves no plaintext in the backup directory when killed", async () => {
    const points = await interruptAtEveryCall({
      stride,
      ...(await inDirectories("work")),
    });
    assert.ok(points.length > 15, String(points.length));
  });

  it("leaves no plaintext in the backup directory when cancelled", async () => {
    const points = await interruptAtEveryCall({
      stride,
      ...(await inDirectories("work")),
      victim: (ports, cancelAt) => Promise.resolve(cancellable(ports, cancelAt)),
    });
    assert.ok(points.length > 15, String(points.length));
  });

  it("leaves no partial backup in a custom store when killed", async () => {
    const recipients = [(await keyPair()).recipient];
    const points = await interruptAtEveryCall({
      stride,
      storageIn: async (root) => {
        const module = join(root, ".users-store.js");
        await systemFiles.writeText(module, usersStore, 0o600);
        const options = { directory: join(root, "mine") };
        return { stores: [{ kind: "module", module, options }], recipients };
      },
      opened: localStores,
    });
    assert.ok(points.length > 20, String(points.length));
  });
});

describe("a backup to a bucket whose process is killed", () => {
  const s3 = useRealS3();

  const inBucket = async (): Promise<Pick<Row, "storageIn" | "opened">> => {
    const recipients = [(await keyPair()).recipient];
    const bucket = await s3.server().newBucket();
    return {
      storageIn: (_root, round) => {
        const stores = [{ ...bucket, prefix: `round-${String(round)}` }];
        return Promise.resolve({ stores, recipients });
      },
      opened: (now) => {
        const here = localStores(now);
        const open: BackupStores["open"] = (setting) =>
          setting.kind === "s3" ? s3.open(setting, now) : here.open(setting);
        return { ...here, open };
      },
    };
  };

  it("leaves no partial backup, at any call", async () => {
    const points = await interruptAtEveryCall({ ...(await inBucket()), stride });
    assert.ok(points.length > 20, String(points.length));
  });

  it("leaves no partial backup or multipart upload, at any S3 request", async () => {
    const points = await interruptAtEveryCall({
      stride,
      ...(await inBucket()),
      snapshot: inSeveralParts,
      victim: (ports, killAt) => killableAtRequest(ports, killAt, s3.server()),
      assertClean: async ({ stores: [bucket] }, at) => {
        assert.ok(bucket?.kind === "s3");
        assert.deepEqual(await s3.uploadsIn(bucket), [], at);
        const keys = await s3.keysIn(bucket);
        const probes = keys.filter((key) => key.startsWith(`${bucket.prefix}/.`));
        assert.deepEqual(probes, [], at);
      },
    });
    const sent = points.filter((point) => point.includes("partNumber"));
    assert.equal(sent.length, 4, points.join("\n"));
  });
});
