import { mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tmpdir } from "node:os";
import assert from "node:assert/strict";
import type { Files } from "../../../../../provider/ports";
import { folderStore } from "../../../../../provider/backup/stores/folder-store";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { StoreError } from "../../../../../provider/backup/ports";
import { FileError } from "../../../../../provider/ports/file-error";
import { contentOf, textOf } from "../support";
import { tallyOf } from "../../../../../provider/backup/content";

const dayMs = 86_400_000;
const noon = Date.UTC(2026, 10, 23, 12);

describe("folderStore", () => {
  let parent: string;
  let directory: string;

  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), "folder-store-"));
    directory = join(parent, "backups");
  });

  afterEach(() => rm(parent, { recursive: true }));

  const storeWith = (changed: Partial<Files> = {}, now = noon) =>
    folderStore(
      { kind: "folder", directory },
      { files: { ...systemFiles, ...changed }, clock: { now: () => now } },
    );

  it("gives back what it was given, seen by its owner alone", async () => {
    const store = storeWith();
    assert.deepEqual(await store.list(), []);
    await store.write("a.snapshot", contentOf(3_000_000), { size: 3_000_000 });
    await store.write("b.json", contentOf(0), {});
    assert.deepEqual(await tallyOf(store.read("a.snapshot")), await tallyOf(contentOf(3_000_000)));
    const listed = await store.list();
    assert.deepEqual(
      listed.map(({ name, size }) => ({ name, size })),
      [
        { name: "a.snapshot", size: 3_000_000 },
        { name: "b.json", size: 0 },
      ],
    );
    assert.equal((await stat(directory)).mode & 0o777, 0o700);
    assert.equal((await stat(store.placeOf("a.snapshot"))).mode & 0o777, 0o600);
    assert.equal(await readFile(join(directory, ".gitignore"), "utf8"), "*\n");
  });

  it("is the folder, and not remote", async () => {
    const store = storeWith();
    assert.equal(store.place, directory);
    assert.equal(store.isRemote, false);
    assert.equal(store.placeOf("a"), join(directory, "a"));
    await store.close();
  });

  it("refuses a name that is there, and keeps what it has", async () => {
    const store = storeWith();
    await store.write("a", contentOf(10), {});
    await assert.rejects(
      store.write("a", contentOf(20), {}),
      new StoreError(`${directory}/a: a file with this name already exists there. It stays.`),
    );
    assert.deepEqual(await tallyOf(store.read("a")), await tallyOf(contentOf(10)));
  });

  it("refuses names that lead out of the folder", async () => {
    const store = storeWith();
    await assert.rejects(store.write("../a", contentOf(1), {}), StoreError);
    await assert.rejects(store.remove("../backups"), StoreError);
    assert.throws(() => store.read("a/b"), StoreError);
  });

  it("leaves nothing of a write that fails, is aborted or ends too early", async () => {
    const store = storeWith();
    const controller = new AbortController();
    const aborting = async function* () {
      yield* contentOf(10);
      controller.abort(new Error("stopped"));
      await new Promise(() => undefined);
    };
    const broken = async function* () {
      yield* contentOf(10);
      throw new Error("the member went away");
    };
    const { signal } = controller;
    await assert.rejects(store.write("a", aborting(), { signal }), /^Error: stopped$/);
    await assert.rejects(store.write("a", broken(), {}), /^Error: the member went away$/);
    await assert.rejects(store.write("a", contentOf(10), { size: 11 }), /10 bytes in place of 11/);
    assert.deepEqual(await readdir(directory), [".gitignore"]);
  });

  it("stops to read when it is aborted", async () => {
    const store = storeWith();
    await store.write("a", contentOf(10), {});
    const signal = AbortSignal.abort(new Error("stopped"));
    await assert.rejects(textOf(store.read("a", { signal })), /^Error: stopped$/);
  });

  it("counts a file that is gone as removed", async () => {
    const store = storeWith();
    await store.write("a", contentOf(1), {});
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    assert.deepEqual(await store.list(), []);
    await assert.rejects(textOf(store.read("a")), {
      name: "StoreError",
      message: `${directory}/a: cannot read ${directory}/a: there is no such file or folder. Check that the folder is mounted and that the file still exists.`,
    });
  });

  it("proves that it can be written and leaves no probe", async () => {
    await storeWith().assertWritable();
    assert.deepEqual(await readdir(directory), [".gitignore"]);
  });

  it("notices a disk that gives back something else", async () => {
    const store = storeWith({ readText: () => Promise.resolve("other") });
    await assert.rejects(store.assertWritable(), /reads back differently/);
  });

  it("clears what killed writers left, once it is a day old", async () => {
    const store = storeWith();
    await store.write("a.part", contentOf(1), {});
    const ours = [
      ".demo-7-20261123T013000Z.snapshot.age.0123456789ab.part",
      ".write-probe-0123456789abcdef",
    ];
    const others = [
      ".mine.part",
      "notes.0123456789ab.part",
      ".photos.db",
      ".mail.20240101",
      ".film.0123456789ab.part",
      ".write-probe-1",
    ];
    for (const name of [...ours, ...others]) {
      await writeFile(join(directory, name), "");
      await utimes(join(directory, name), noon / 1000, noon / 1000);
    }
    await storeWith({}, noon + dayMs - 1).assertWritable();
    assert.equal((await readdir(directory)).length, 2 + ours.length + others.length);
    await storeWith({}, noon + dayMs).assertWritable();
    assert.deepEqual((await readdir(directory)).sort(), [".gitignore", "a.part", ...others].sort());
  });

  const refusals: readonly (readonly [string, RegExp])[] = [
    ["ENOSPC", /the disk is full\. Free some space there, or choose a folder on another disk\.$/],
    ["EDQUOT", /the disk quota is used up\. Free some space there/],
    ["EROFS", /the file system is read-only\. Make the folder writable for the user that runs/],
    ["EACCES", /permission denied\. Make the folder writable/],
    ["EIO", /input\/output\. Check the disk, or choose another folder\.$/],
  ];
  for (const [code, words] of refusals) {
    it(`tells ${code} in words, when it is tried and when it is written`, async () => {
      const failing = (path: string) =>
        Promise.reject(
          new FileError("write", path, Object.assign(new Error("input/output"), { code })),
        );
      await assert.rejects(storeWith({ writeText: failing }).assertWritable(), words);
      await storeWith().assertWritable();
      const store = storeWith({ writeStream: failing });
      await assert.rejects(store.write("a", contentOf(1), {}), (error: unknown) => {
        assert.ok(error instanceof StoreError);
        assert.match(error.message, words);
        return error.message.startsWith(`${directory}: cannot write ${directory}/a: `);
      });
    });
  }
});
