import assert from "node:assert/strict";
import { join } from "node:path";
import type { BackupStores } from "../../../../provider/backup/ports";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { buildEtcdDatabase, withChecksum } from "../../../support/bbolt-builder";
import { keyPair } from "./encryption/scenarios";
import { useRealS3 } from "./stores/real-bucket";
import { endEverywhere, inFolders, type Row, storesHere } from "./end-everywhere";
import { killableAtRequest } from "./kill-at-request";
import { cancellable } from "./kill-points";

/** With pages that the database has not taken into use: S3 gets it in two parts. */
const inSeveralParts = withChecksum(
  Buffer.concat([buildEtcdDatabase(77), Buffer.alloc(5_242_880, 1)]),
);

/** A store as a user writes one for a service that takes a file whole or not at all. */
const usersStore = `
const { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = require("node:fs");
exports.openStore = ({ folder }) => {
  mkdirSync(folder, { recursive: true });
  return {
    place: "mine://backups",
    isRemote: true,
    placeOf: (name) => "mine://backups/" + name,
    assertWritable: async () => {},
    write: async (name, content) => {
      const pieces = [];
      for await (const piece of content) pieces.push(Buffer.from(piece));
      writeFileSync(folder + "/" + name, Buffer.concat(pieces), { flag: "wx" });
    },
    read: async function* (name) { yield readFileSync(folder + "/" + name); },
    list: async () => readdirSync(folder).map((name) => {
      const { size, mtimeMs } = statSync(folder + "/" + name);
      return { name, size, modified: mtimeMs };
    }),
    remove: async (name) => (rmSync(folder + "/" + name, { force: true }), { kind: "removed" }),
    close: async () => {},
  };
};`;

/** Folders that are killed are looked at after each call; what differs elsewhere shows at every fifth. */
const stride = 5;

describe("a backup that is ended at any of its calls", () => {
  it("leaves no half of one in folders where it is killed, and nothing that the next run does not clear", async () => {
    const points = await endEverywhere(await inFolders("near", "far"));
    assert.ok(points.length > 40, String(points.length));
  });

  it("leaves no more where it is cancelled", async () => {
    const points = await endEverywhere({
      stride,
      ...(await inFolders("near", "far")),
      dying: (ports, cancelAt) => Promise.resolve(cancellable(ports, cancelAt)),
    });
    assert.ok(points.length > 40, String(points.length));
  });

  it("leaves in the backup folder itself no more in clear text than what was still to be proven where it is killed", async () => {
    const points = await endEverywhere({
      stride,
      ...(await inFolders("work")),
      isInClear: (name) => /^demo\.[0-9a-f-]+-[0-9TZ]+\.unproven(\.part)?$/.test(name),
    });
    assert.ok(points.length > 15, String(points.length));
  });

  it("leaves nothing in clear text there where it is cancelled", async () => {
    const points = await endEverywhere({
      stride,
      ...(await inFolders("work")),
      dying: (ports, cancelAt) => Promise.resolve(cancellable(ports, cancelAt)),
    });
    assert.ok(points.length > 15, String(points.length));
  });

  it("leaves no half of one in a store that a user wrote where it is killed", async () => {
    const recipients = [(await keyPair()).recipient];
    const points = await endEverywhere({
      stride,
      keepingIn: async (root) => {
        const module = join(root, ".users-store.js");
        await systemFiles.writeText(module, usersStore, 0o600);
        const options = { folder: join(root, "mine") };
        return { stores: [{ kind: "module", module, options }], recipients };
      },
      opened: storesHere,
    });
    assert.ok(points.length > 20, String(points.length));
  });
});

describe("a backup into a bucket whose process is killed", () => {
  const s3 = useRealS3();

  const inBucket = async (): Promise<Pick<Row, "keepingIn" | "opened">> => {
    const recipients = [(await keyPair()).recipient];
    const bucket = await s3.server().newBucket();
    return {
      keepingIn: (_root, round) => {
        const stores = [{ ...bucket, prefix: `round-${String(round)}` }];
        return Promise.resolve({ stores, recipients });
      },
      opened: (now) => {
        const here = storesHere(now);
        const open: BackupStores["open"] = (setting) =>
          setting.kind === "s3" ? s3.open(setting, now) : here.open(setting);
        return { ...here, open };
      },
    };
  };

  it("leaves no half of one, at whichever of its calls", async () => {
    const points = await endEverywhere({ ...(await inBucket()), stride });
    assert.ok(points.length > 20, String(points.length));
  });

  it("leaves no half of one and no part of an upload, at whichever request to S3", async () => {
    const points = await endEverywhere({
      stride,
      ...(await inBucket()),
      snapshot: inSeveralParts,
      dying: (ports, killAt) => killableAtRequest(ports, killAt, s3.server()),
      requireClear: async ({ stores: [bucket] }, at) => {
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
