import { join } from "node:path";
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { folderStore } from "../../../../../provider/backup/stores/folder-store";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import type { BackupStore } from "../../../../../provider/backup/ports";
import {
  passAsIs,
  type PassingFile,
  passSealed,
  passText,
  storeFiles,
} from "../../../../../provider/backup/archive/store-files";
import { tallyOfBytes } from "../../../../../provider/backup/content";
import { gathered, turned, unheard, withFolder } from "../support";

describe("storeFiles", () => {
  it("writes the manifest last, when all else was read back", async () => {
    await withFolder(async (folder) => {
      const inner = folderStore(
        { kind: "folder", directory: join(folder, "store") },
        { files: systemFiles, clock: systemClock },
      );
      const calls: string[] = [];
      const store: BackupStore = {
        ...inner,
        write: (name, content, options) => {
          calls.push(`write ${name} ${String(options.size)}`);
          return inner.write(name, content, options);
        },
        read: (name) => {
          calls.push(`read ${name}`);
          return inner.read(name);
        },
      };
      const text = () => {
        calls.push("the manifest's text");
        return "{}\n";
      };
      await storeFiles(unheard, store, {
        files: [passText("a.snapshot", "etcd")],
        manifest: { name: "a.manifest.json", text },
      });
      assert.deepEqual(calls, [
        "write a.snapshot 4",
        "read a.snapshot",
        "the manifest's text",
        "write a.manifest.json 3",
        "read a.manifest.json",
      ]);
    });
  });
});

const etcd = Buffer.from("etcd");

/** Reads a file as a store does; it must be what is told of it. */
async function passed({ name, content, tally }: PassingFile): Promise<readonly [string, Buffer]> {
  const bytes = await gathered(content.pieces);
  assert.equal(bytes.length, content.size);
  assert.deepEqual(tally(), tallyOfBytes(bytes));
  // The manifest and the reading back both ask for the sums.
  assert.deepEqual(tally(), tallyOfBytes(bytes));
  return [name, bytes];
}

describe("a file on its way into a store", () => {
  it("passes as it lies there, encrypted, or from a text", async () => {
    await withFolder(async (folder) => {
      const file = { path: join(folder, "working"), name: "a.snapshot", ...tallyOfBytes(etcd) };
      writeFileSync(file.path, etcd);
      assert.deepEqual(await passed(passAsIs(unheard, file)), ["a.snapshot", etcd]);
      const sealed = Buffer.from(etcd.map((byte) => byte ^ 255));
      assert.deepEqual(await passed(await passSealed(unheard, file, turned)), [
        "a.snapshot.age",
        sealed,
      ]);
      assert.deepEqual(await passed(passText("a.json", "é")), ["a.json", Buffer.from("é")]);
    });
  });
});
