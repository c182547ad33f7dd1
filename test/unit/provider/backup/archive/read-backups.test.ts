import assert from "node:assert/strict";
import type { Message } from "../../../../../provider/errors/message";
import { render } from "../../../../../provider/errors/render";
import {
  listStore,
  manifestIfAny,
  readBackups,
  readManifest,
  warnOfUnread,
} from "../../../../../provider/backup/archive/read-backups";
import { StoreError } from "../../../../../provider/backup/ports";
import { maxManifestLength, manifestText } from "../../../../../provider/backup/manifest";
import { assertLike } from "../../../../support/assert-like";
import { buildManifest } from "../../../../support/manifest-builder";
import { disk, backupDir, put } from "../stored-backups";

describe("listStore", () => {
  it("lists the backups of every cluster, newest first, with their locations", async () => {
    const { files, backupStores } = disk(0);
    await put(files, "demo-1", { takenAt: 1_000 });
    await put(files, "other-2", { takenAt: 2_000, cluster: { name: "other", uid: "elsewhere" } });
    const [listing] = await listStore(backupStores, { kind: "folder", directory: backupDir });
    assert.ok(listing?.kind === "listed");
    assert.equal(listing.place, backupDir);
    assert.deepEqual(
      listing.backups.map(({ base, snapshotLocation }) => [base, snapshotLocation]),
      [
        ["other-2", `${backupDir}/other-2.snapshot`],
        ["demo-1", `${backupDir}/demo-1.snapshot`],
      ],
    );
  });

  it("reports an unreadable manifest along with the readable backups", async () => {
    const { files, backupStores } = disk(0);
    await put(files, "demo-1");
    await put(files, "demo-2");
    const open: typeof backupStores.open = async (setting) => {
      const store = await backupStores.open(setting);
      const read: typeof store.read = (name) => {
        if (name === "demo-2.manifest.json") throw new StoreError("it is in an archive");
        return store.read(name);
      };
      return { ...store, read };
    };
    const listings = await listStore({ open }, { kind: "folder", directory: backupDir });
    const [listed, failed] = listings;
    assert.ok(listed?.kind === "listed");
    assert.deepEqual(
      listed.backups.map(({ base }) => base),
      ["demo-1"],
    );
    const place = `${backupDir}/demo-2.manifest.json`;
    assert.deepEqual(failed, { kind: "failed", place, reason: "it is in an archive" });
  });

  it("reports a store that cannot be opened", async () => {
    const open = () => Promise.reject(new StoreError("it is not mounted"));
    assert.deepEqual(await listStore({ open }, { kind: "folder", directory: "/gone" }), [
      { kind: "failed", place: "/gone", reason: "it is not mounted" },
    ]);
  });
});

const { uid } = buildManifest().cluster;

describe("readBackups", () => {
  it("returns the cluster's backups, newest first, and skips files without a valid manifest", async () => {
    const { files, backupStores } = disk(0);
    await put(files, "old", { takenAt: 1_000 });
    await put(files, "new", { takenAt: 2_000 });
    await put(files, "other", { cluster: { name: "demo", uid: "another" } });
    await files.writeText(`${backupDir}/stranger.snapshot`, "etcd", 0o600);
    await files.writeText(`${backupDir}/broken.manifest.json`, "{", 0o600);
    await files.writeText(
      `${backupDir}/huge.manifest.json`,
      " ".repeat(maxManifestLength + 1),
      0o600,
    );
    const store = await backupStores.open({ kind: "folder", directory: backupDir });
    const found = await readBackups(store, { uid });
    assert.deepEqual(
      found.map(({ base, manifest }) => [base, manifest.takenAt]),
      [
        ["new", 2_000],
        ["old", 1_000],
      ],
    );
    const names = ["new.snapshot", "new.manifest.json"].map((name) => `${backupDir}/${name}`);
    const sizes = await Promise.all(names.map((name) => files.size(name)));
    assert.equal(found[0]?.size, (sizes[0] ?? 0) + (sizes[1] ?? 0));
  });

  it("detects missing and truncated files", async () => {
    const { files, backupStores } = disk(0);
    await put(files, "complete");
    await put(files, "cut");
    await files.writeText(`${backupDir}/cut.snapshot`, "etcd", 0o600);
    await put(files, "gone");
    await files.remove(`${backupDir}/gone.snapshot`);
    const store = await backupStores.open({ kind: "folder", directory: backupDir });
    const found = await readBackups(store, { uid });
    const complete = found.filter(({ isComplete }) => isComplete).map(({ base }) => base);
    assert.deepEqual([found.length, complete], [3, ["complete"]]);
  });

  it("ignores a manifest that lists another backup's files", async () => {
    const { files, backupStores } = disk(0);
    await put(files, "mine");
    const file = { name: "mine.snapshot", size: 1, sha256: "ab".repeat(32) };
    await put(files, "liar", { snapshot: { ...file, plain: file } });
    const store = await backupStores.open({ kind: "folder", directory: backupDir });
    const found = await readBackups(store, { uid });
    assert.deepEqual(
      found.map(({ base }) => base),
      ["mine"],
    );
  });
});

/** A store that returns this text in two chunks, or fails if it is undefined. */
function storeOf(text: string | undefined) {
  return {
    read: async function* () {
      await Promise.resolve();
      if (text === undefined) throw new StoreError("there is no such file");
      yield Buffer.from(text.slice(0, 10));
      yield Buffer.from(text.slice(10));
    },
  };
}

describe("readManifest", () => {
  it("parses only valid manifests", async () => {
    const read = (text: string) => readManifest(storeOf(text), "a.manifest.json");
    assert.deepEqual(await read(manifestText(buildManifest())), buildManifest());
    assert.equal(await read("{}"), undefined);
    assert.equal(await read(" ".repeat(maxManifestLength + 1)), undefined);
  });

  it("rejects on a store error, which manifestIfAny ignores", async () => {
    await assert.rejects(readManifest(storeOf(undefined), "a"), StoreError);
    assert.equal(await manifestIfAny(storeOf(undefined), "a"), undefined);
    assert.equal(await manifestIfAny(storeOf("x"), undefined), undefined);
    const broken = {
      read: async function* () {
        await Promise.resolve();
        yield Buffer.alloc(0);
        throw new TypeError("ours");
      },
    };
    await assert.rejects(manifestIfAny(broken, "a"), TypeError);
  });
});

describe("warnOfUnread", () => {
  it("names the first unreadable manifest and counts the others", () => {
    const lines: string[] = [];
    const warn = (line: Message): void => void lines.push(render(line));
    const report = warnOfUnread({ warn }, { placeOf: (name) => `s3://b/${name}` });
    const gone = { name: "a.manifest.json", reason: "the file is not there." };
    report([]);
    report([gone]);
    report([gone, { name: "b.manifest.json", reason: "no" }]);
    assertLike(lines, [
      "s3://b/a.manifest.json cannot … kept: the file is not there.",
      "s3://b/a.manifest.json and 1 more … kept: the file is not there.",
    ]);
  });
});
