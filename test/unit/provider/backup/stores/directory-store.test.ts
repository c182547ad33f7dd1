import { readdir, readFile, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import assert from "node:assert/strict";
import type { Files } from "../../../../../provider/ports";
import { directoryStore } from "../../../../../provider/backup/stores/directory-store";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { StoreError } from "../../../../../provider/backup/ports";
import { FileError } from "../../../../../provider/ports/file-error";
import { tempDirectory } from "../../../../support/temp-directory";
import { contentOf, textOf } from "../support";
import { digestOf } from "../../../../../provider/backup/content";
import { assertLike } from "../../../../support/assert-like";

const dayMs = 86_400_000;
const noon = Date.UTC(2026, 10, 23, 12);

describe("directoryStore", () => {
  let parent: string;
  let directory: string;

  beforeEach(() => {
    parent = tempDirectory();
    directory = join(parent, "backups");
  });

  const storeWith = (changed: Partial<Files> = {}, now = noon) =>
    directoryStore(
      { kind: "folder", directory },
      { files: { ...systemFiles, ...changed }, clock: { now: () => now } },
    );

  it("round-trips files with owner-only permissions", async () => {
    const store = storeWith();
    assert.deepEqual(await store.list(), []);
    await store.write("a.snapshot", contentOf(3_000_000), { size: 3_000_000 });
    await store.write("b.json", contentOf(0), {});
    assert.deepEqual(
      await digestOf(store.read("a.snapshot")),
      await digestOf(contentOf(3_000_000)),
    );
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

  it("is located at its directory", async () => {
    const store = storeWith();
    assert.equal(store.place, directory);
    assert.equal(store.placeOf("a"), join(directory, "a"));
    await store.close();
  });

  it("rejects an existing name and keeps the file", async () => {
    const store = storeWith();
    await store.write("a", contentOf(10), {});
    await assert.rejects(store.write("a", contentOf(20), {}), (error: unknown) => {
      assert.ok(error instanceof StoreError);
      assertLike(error.message, `${directory}/a: … already exists …`);
      return true;
    });
    assert.deepEqual(await digestOf(store.read("a")), await digestOf(contentOf(10)));
  });

  it("rejects names that escape the directory", async () => {
    const store = storeWith();
    await assert.rejects(store.write("../a", contentOf(1), {}), StoreError);
    await assert.rejects(store.remove("../backups"), StoreError);
    assert.throws(() => store.read("a/b"), StoreError);
  });

  it("leaves nothing after a failed, aborted or short write", async () => {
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
    await assert.rejects(store.write("a", contentOf(10), { size: 11 }), /10 bytes instead of 11/);
    assert.deepEqual(await readdir(directory), [".gitignore"]);
  });

  it("stops reading when aborted", async () => {
    const store = storeWith();
    await store.write("a", contentOf(10), {});
    const signal = AbortSignal.abort(new Error("stopped"));
    await assert.rejects(textOf(store.read("a", { signal })), /^Error: stopped$/);
  });

  it("treats a missing file as removed", async () => {
    const store = storeWith();
    await store.write("a", contentOf(1), {});
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    assert.deepEqual(await store.remove("a"), { kind: "removed" });
    assert.deepEqual(await store.list(), []);
    await assert.rejects(textOf(store.read("a")), {
      name: "StoreError",
      message: /\/a: cannot read .*\/a: .*mounted/,
    });
  });

  it("checks that it is writable and removes the probe file", async () => {
    await storeWith().assertWritable();
    assert.deepEqual(await readdir(directory), [".gitignore"]);
  });

  it("detects a disk that returns different content", async () => {
    const store = storeWith({ readText: () => Promise.resolve("other") });
    await assert.rejects(store.assertWritable(), /read back differently/);
  });

  it("removes day-old files left by killed writers", async () => {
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
    ["ENOSPC", /disk is full.*Free/],
    ["EDQUOT", /quota.*Free/],
    ["EROFS", /read-only.*writable/],
    ["EACCES", /permission.*writable/],
    ["EIO", /input\/output.*Check the disk/],
  ];
  for (const [code, pattern] of refusals) {
    it(`explains ${code} when probing and when writing`, async () => {
      const failing = (path: string) =>
        Promise.reject(
          new FileError("write", path, Object.assign(new Error("input/output"), { code })),
        );
      await assert.rejects(storeWith({ writeText: failing }).assertWritable(), pattern);
      await storeWith().assertWritable();
      const store = storeWith({ writeStream: failing });
      await assert.rejects(store.write("a", contentOf(1), {}), (error: unknown) => {
        assert.ok(error instanceof StoreError);
        assert.match(error.message, pattern);
        return error.message.startsWith(`${directory}: cannot write ${directory}/a: `);
      });
    });
  }
});
