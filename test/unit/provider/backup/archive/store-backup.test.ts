import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Message } from "../../../../../provider/errors/message";
import { render } from "../../../../../provider/errors/render";
import { once, digestOfBytes } from "../../../../../provider/backup/content";
import {
  storeBackup,
  requireStores,
  type PendingBackup,
} from "../../../../../provider/backup/archive/store-backup";
import { parseManifest } from "../../../../../provider/backup/manifest";
import {
  type BackupStore,
  EncryptionError,
  StoreError,
} from "../../../../../provider/backup/ports";
import type { StoreSetting } from "../../../../../provider/model/backup-settings";
import { directoryStore } from "../../../../../provider/backup/stores/directory-store";
import type { Files } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { withTempDirectory } from "../../../../support/temp-directory";
import { exampleManifest } from "../../../cli/backup/restore/example-recovery";
import { disk } from "../stored-backups";
import { invertBytes } from "../support";
import { eventLines } from "../../../../../provider/model/progress-event";

const dir = (directory: string): StoreSetting => ({ kind: "folder", directory });

describe("requireStores", () => {
  const nowhere: StoreSetting = { kind: "module", module: "gone", options: {} };
  const warning = "Cannot store a backup in /bad: /bad: access is denied.";
  const refusal =
    /\/bad, gone: \/bad: access is denied; no module store in memory\.[^]*BACKUP_STORE_UNUSABLE$/;
  const cases: readonly [string, StoreSetting[], number, string[], (RegExp | string)?][] = [
    ["checks every store", [dir("/one"), dir("/two")], 2, ["/one", "/two"]],
    ["checks nothing if no store is configured", [], 1, []],
    [
      "warns about a failing store if enough remain",
      [dir("/bad"), dir("/two")],
      1,
      ["/bad", "/two"],
      warning,
    ],
    [
      "fails if too few stores are writable",
      [dir("/bad"), nowhere, dir("/two")],
      2,
      ["/bad", "/two"],
      refusal,
    ],
  ];
  for (const [title, stores, required, checked, expected = ""] of cases) {
    it(`${title}, and closes what it opened`, async () => {
      const ports = disk(0);
      const calls: string[] = [];
      const open = async (setting: StoreSetting): Promise<BackupStore> => {
        const store = await ports.backupStores.open(setting);
        return {
          ...store,
          assertWritable: async () => {
            calls.push(store.place);
            if (store.place === "/bad") throw new StoreError("/bad: access is denied.");
            return Promise.resolve();
          },
          close: () => Promise.resolve(void calls.push(`closed ${store.place}`)),
        };
      };
      const backupStores = { ...ports.backupStores, open };
      const checking = requireStores({ ...ports, backupStores }, { stores, required });
      if (expected instanceof RegExp) await assert.rejects(checking, expected);
      else await checking;
      assert.equal(ports.lines.join("\n"), expected instanceof RegExp ? "" : expected);
      assert.deepEqual(
        calls,
        checked.flatMap((place) => [place, `closed ${place}`]),
      );
    });
  }
});

const base = "demo-7-20261123T013000Z";
const clear = Buffer.from("the snapshot");
const encrypted = clear.map((byte) => byte ^ 255);

function localFile(directory: string, ending: string, content: Uint8Array) {
  const name = `${base}.${ending}`;
  const path = join(directory, name);
  writeFileSync(path, content, { mode: 0o600 });
  return { path, name, ...digestOfBytes(content) };
}

interface Given {
  /** Store directories, relative to the backup directory. */
  readonly stores: readonly string[];
  /** Default: all. */
  readonly required?: number;
  /** Whether the snapshot is still to be encrypted. */
  readonly isEncrypted?: boolean;
}

function pendingBackup(
  directory: string,
  { stores, required, isEncrypted = false }: Given,
): PendingBackup {
  const configuration = localFile(
    directory,
    "cp-1.machine-configuration.yaml",
    Buffer.from("machine: {}"),
  );
  return {
    directory,
    base,
    files: {
      snapshot: localFile(directory, "snapshot", clear),
      machineConfigurations: [{ node: "cp-1", ...configuration }],
    },
    facts: { ...exampleManifest, encryption: isEncrypted ? "age" : "none" },
    encrypt: isEncrypted ? invertBytes : undefined,
    plain: digestOfBytes(clear),
    storage: {
      stores: stores.map((name) => dir(join(directory, name))),
      required: required ?? Math.max(1, stores.length),
    },
  };
}

type Defect = (store: BackupStore) => BackupStore;

/** Opens each directory as a store, with the defect of the same name if there is one. */
function portsWith(defects: Readonly<Record<string, Defect>> = {}, changed: Partial<Files> = {}) {
  const lines: string[] = [];
  const log = (line: Message): void => void lines.push(render(line));
  const open = (setting: StoreSetting): Promise<BackupStore> => {
    assert.equal(setting.kind, "folder");
    const store = directoryStore(setting, { files: systemFiles, clock: systemClock });
    const defect = Object.entries(defects).find(([name]) => setting.directory.endsWith(name));
    return Promise.resolve(defect?.[1](store) ?? store);
  };
  return {
    lines,
    files: { ...systemFiles, ...changed },
    clock: systemClock,
    reporter: { emit: eventLines(log), info: log, warn: log },
    backupStores: { open, openCipher: () => Promise.reject(new Error("unexpected encryption")) },
  };
}

/** All files under a directory, without their base name. */
function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== ".gitignore")
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)))
    .map((path) => path.replace(`${base}.`, ""))
    .sort();
}

/** The files of a complete backup in each of these stores. */
const completeIn = (stores: readonly string[], snapshot = "snapshot") =>
  stores
    .flatMap((store) =>
      ["cp-1.machine-configuration.yaml", "manifest.json", snapshot].map((name) =>
        join(store, name),
      ),
    )
    .sort();

/** Asserts that the manifest matches the stored files and contains no local path. */
function requireManifest(snapshotPath: string, content: Uint8Array, nodes = ["cp-1"]): void {
  assert.deepEqual(readFileSync(snapshotPath), Buffer.from(content));
  const directory = dirname(snapshotPath);
  const text = readFileSync(join(directory, `${base}.manifest.json`), "utf8");
  assert.ok(!text.includes(directory) && !text.includes('"path"'), text);
  const manifest = parseManifest(text);
  const name = relative(directory, snapshotPath);
  assert.deepEqual(manifest, {
    ...exampleManifest,
    encryption: name.endsWith(".age") ? "age" : "none",
    snapshot: { name, ...digestOfBytes(content), plain: digestOfBytes(clear) },
    machineConfigurations: nodes.map((node) => {
      const file = `${base}.${node}.machine-configuration.yaml`;
      return { node, name: file, ...digestOfBytes(readFileSync(join(directory, file))) };
    }),
  });
}

/** Ways in which a store can fail. */
const defects: Readonly<Record<string, Defect>> = {
  rejects: (store) => ({
    ...store,
    write: () => Promise.reject(new StoreError("access is denied")),
  }),
  loses: (store) => ({
    ...store,
    write: async (name, content, options) => {
      await store.write(name, content, options);
      await store.remove(name);
    },
  }),
  corrupts: (store) => ({ ...store, read: () => once(Buffer.from("something else")) }),
  truncates: (store) => ({
    ...store,
    read: async function* (name) {
      for await (const chunk of store.read(name)) yield chunk.subarray(0, chunk.length - 1);
    },
  }),
};

describe("storeBackup", () => {
  // Title, settings, expected locations, and the number of encrypted files written to the backup directory.
  const kept: readonly [string, Given, string[], number][] = [
    ["in the backup directory if no store is configured", { stores: [] }, ["."], 0],
    ["in every store, and removes the local copy", { stores: ["one", "two"] }, ["one", "two"], 0],
    ["encrypted in the backup directory", { stores: [], isEncrypted: true }, ["."], 1],
    [
      "in a single store, encrypting while streaming",
      { stores: ["one"], isEncrypted: true },
      ["one"],
      0,
    ],
    [
      "in several stores, encrypting once",
      { stores: ["one", "."], isEncrypted: true },
      [".", "one"],
      1,
    ],
  ];
  for (const [title, given, stores, localWrites] of kept) {
    it(`stores the backup ${title}`, async () => {
      await withTempDirectory(async (directory) => {
        let written = 0;
        const writeStream: Files["writeStream"] = (...file) => {
          written += 1;
          return systemFiles.writeStream(...file);
        };
        const places = await storeBackup(
          portsWith({}, { writeStream }),
          pendingBackup(directory, given),
        );
        const name = given.isEncrypted === true ? "snapshot.age" : "snapshot";
        assert.deepEqual(
          places,
          stores.map((store) => join(directory, store, `${base}.${name}`)),
        );
        assert.deepEqual(filesIn(directory), completeIn(stores, name));
        for (const place of places)
          requireManifest(place, given.isEncrypted === true ? encrypted : clear);
        assert.equal(written, localWrites);
      });
    });
  }

  it("keeps the backup if a store is a symbolic link to the backup directory", async () => {
    await withTempDirectory(async (directory) => {
      const store = `${directory}-link`;
      symlinkSync(directory, store);
      try {
        const backup = pendingBackup(directory, { stores: [], isEncrypted: true });
        rmSync(backup.files.machineConfigurations[0]?.path ?? "");
        const files = { ...backup.files, machineConfigurations: [] };
        const storage = { stores: [dir(store)], required: 1 };
        await storeBackup(portsWith(), { ...backup, files, storage });
        assert.deepEqual(filesIn(directory), ["manifest.json", "snapshot.age"]);
      } finally {
        rmSync(store);
      }
    });
  });

  for (const [name, defect] of Object.entries(defects)) {
    const refused: readonly [string, Given, RegExp, string[]][] = [
      [
        "is kept locally and in the working store",
        { stores: ["good", name] },
        /1 of 2 required stores/,
        completeIn([".", "good"]),
      ],
      [
        "is kept locally, encrypted, if there is no other store",
        { stores: [name], isEncrypted: true },
        /0 of 1 required stores/,
        completeIn(["."], "snapshot.age"),
      ],
    ];
    for (const [title, given, message, left] of refused) {
      it(`cleans up a store that ${name} files: the backup ${title}`, async () => {
        await withTempDirectory(async (directory) => {
          const ports = portsWith({ [name]: defect });
          await assert.rejects(
            storeBackup(ports, pendingBackup(directory, given)),
            (error: Error) => {
              assert.match(error.message, message);
              assert.match(error.message, /Code: BACKUP_NOT_KEPT$/);
              assert.ok(error.message.includes(`${join(directory, name)}: `));
              assert.ok(error.message.includes(`${join(directory, base)}.snapshot`));
              return true;
            },
          );
          assert.deepEqual(filesIn(directory), left);
          if (given.isEncrypted === true)
            requireManifest(join(directory, `${base}.snapshot.age`), encrypted);
        });
      });
    }

    it(`skips a store that ${name} files if another store is enough`, async () => {
      await withTempDirectory(async (directory) => {
        const ports = portsWith({ [name]: defect });
        await storeBackup(ports, pendingBackup(directory, { stores: [name, "good"], required: 1 }));
        assert.deepEqual(filesIn(directory), completeIn(["good"]));
        const warning = `Cannot store the backup in ${join(directory, name)}`;
        assert.ok(ports.lines.some((line) => line.startsWith(warning)));
      });
    });
  }

  const encrypt = () => Promise.reject(new EncryptionError("it is no key"));
  const failures: readonly [string, string, Partial<PendingBackup>, RegExp][] = [
    ["the snapshot changed after verification", "The snapshot", {}, /BACKUP_UNPROVEN$/],
    ["it cannot be encrypted", "the snapshot", { encrypt }, /^EncryptionError: it is no key$/],
  ];
  for (const [title, content, change, message] of failures) {
    for (const stores of [[], ["store"]]) {
      it(`keeps only the plaintext if ${title}, for ${stores.join() || "no"} store`, async () => {
        await withTempDirectory(async (directory) => {
          const backup = pendingBackup(directory, { stores, isEncrypted: true });
          writeFileSync(backup.files.snapshot.path, content);
          const storage = storeBackup(portsWith(), { ...backup, ...change });
          await assert.rejects(storage, (error) => message.test(String(error)));
          assert.equal(readFileSync(backup.files.snapshot.path, "utf8"), content);
          assert.deepEqual(filesIn(directory), ["cp-1.machine-configuration.yaml", "snapshot"]);
        });
      });
    }
  }

  it("keeps only the plaintext if the encrypted file reads back differently", async () => {
    await withTempDirectory(async (directory) => {
      const stream = (path: string) =>
        path.endsWith(".age") ? once(Buffer.from("something else")) : systemFiles.stream(path);
      const backup = pendingBackup(directory, { stores: [], isEncrypted: true });
      await assert.rejects(storeBackup(portsWith({}, { stream }), backup), /differs from what was/);
      assert.deepEqual(readFileSync(backup.files.snapshot.path), clear);
      assert.deepEqual(filesIn(directory), ["cp-1.machine-configuration.yaml", "snapshot"]);
    });
  });
});
