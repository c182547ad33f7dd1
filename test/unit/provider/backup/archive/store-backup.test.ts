import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { once, tallyOfBytes } from "../../../../../provider/backup/content";
import {
  keepBackup,
  requireStores,
  type UnkeptBackup,
} from "../../../../../provider/backup/archive/store-backup";
import { parseManifest } from "../../../../../provider/backup/manifest";
import { type BackupStore, SealingError, StoreError } from "../../../../../provider/backup/ports";
import type { StoreSetting } from "../../../../../provider/backup/settings";
import { folderStore } from "../../../../../provider/backup/stores/folder-store";
import type { Files } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { exampleManifest } from "../../../cli/backup/restore/example-recovery";
import { disk } from "../stored-backups";
import { turned, withFolder } from "../support";

const folder = (directory: string): StoreSetting => ({ kind: "folder", directory });

describe("requireStores", () => {
  const nowhere: StoreSetting = { kind: "module", module: "gone", options: {} };
  const warning = "Cannot store a backup in /bad: /bad: access is denied.";
  const refusal =
    /\/bad, gone: \/bad: access is denied; no module store in memory\.[^]*BACKUP_STORE_UNUSABLE$/;
  const cases: readonly [string, StoreSetting[], number, string[], (RegExp | string)?][] = [
    ["asks every store", [folder("/one"), folder("/two")], 2, ["/one", "/two"]],
    ["asks nothing where no store is named", [], 1, []],
    ["warns of one too many", [folder("/bad"), folder("/two")], 1, ["/bad", "/two"], warning],
    ["refuses too few", [folder("/bad"), nowhere, folder("/two")], 2, ["/bad", "/two"], refusal],
  ];
  for (const [title, stores, required, asked, told = ""] of cases) {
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
      if (told instanceof RegExp) await assert.rejects(checking, told);
      else await checking;
      assert.equal(ports.lines.join("\n"), told instanceof RegExp ? "" : told);
      assert.deepEqual(
        calls,
        asked.flatMap((place) => [place, `closed ${place}`]),
      );
    });
  }
});

const base = "demo-7-20261123T013000Z";
const clear = Buffer.from("the snapshot");
const sealed = clear.map((byte) => byte ^ 255);

function localFile(directory: string, ending: string, content: Uint8Array) {
  const name = `${base}.${ending}`;
  const path = join(directory, name);
  writeFileSync(path, content, { mode: 0o600 });
  return { path, name, ...tallyOfBytes(content) };
}

interface Given {
  /** Names of folders in the backup folder, which is `.` itself. */
  readonly stores: readonly string[];
  /** Default: all. */
  readonly required?: number;
  /** Whether the snapshot is still to be encrypted. */
  readonly isSealed?: boolean;
}

function unkept(directory: string, { stores, required, isSealed = false }: Given): UnkeptBackup {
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
    facts: { ...exampleManifest, encryption: isSealed ? "age" : "none" },
    seal: isSealed ? turned : undefined,
    plain: tallyOfBytes(clear),
    keeping: {
      stores: stores.map((name) => folder(join(directory, name))),
      required: required ?? Math.max(1, stores.length),
    },
  };
}

type Defect = (store: BackupStore) => BackupStore;

/** Opens each folder as a store. One that is called like a defect has it. */
function portsWith(defects: Readonly<Record<string, Defect>> = {}, changed: Partial<Files> = {}) {
  const lines: string[] = [];
  const say = (line: string): void => void lines.push(line);
  const open = (setting: StoreSetting): Promise<BackupStore> => {
    assert.equal(setting.kind, "folder");
    const store = folderStore(setting, { files: systemFiles, clock: systemClock });
    const defect = Object.entries(defects).find(([name]) => setting.directory.endsWith(name));
    return Promise.resolve(defect?.[1](store) ?? store);
  };
  return {
    lines,
    files: { ...systemFiles, ...changed },
    clock: systemClock,
    reporter: { status: say, info: say, warn: say },
    backupStores: { open, openSealing: () => Promise.reject(new Error("nothing is sealed")) },
  };
}

/** All files below a folder, without the start that their names share. */
function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== ".gitignore")
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)))
    .map((path) => path.replace(`${base}.`, ""))
    .sort();
}

/** A whole backup in each of these stores. */
const wholeIn = (stores: readonly string[], snapshot = "snapshot") =>
  stores
    .flatMap((store) =>
      ["cp-1.machine-configuration.yaml", "manifest.json", snapshot].map((name) =>
        join(store, name),
      ),
    )
    .sort();

/** The manifest beside a snapshot must tell what lies there, and no path of this machine. */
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
    snapshot: { name, ...tallyOfBytes(content), plain: tallyOfBytes(clear) },
    machineConfigurations: nodes.map((node) => {
      const file = `${base}.${node}.machine-configuration.yaml`;
      return { node, name: file, ...tallyOfBytes(readFileSync(join(directory, file))) };
    }),
  });
}

/** What a store does wrong. */
const defects: Readonly<Record<string, Defect>> = {
  refuses: (store) => ({
    ...store,
    write: () => Promise.reject(new StoreError("access is denied")),
  }),
  forgets: (store) => ({
    ...store,
    write: async (name, content, options) => {
      await store.write(name, content, options);
      await store.remove(name);
    },
  }),
  alters: (store) => ({ ...store, read: () => once(Buffer.from("something else")) }),
  cuts: (store) => ({
    ...store,
    read: async function* (name) {
      for await (const piece of store.read(name)) yield piece.subarray(0, piece.length - 1);
    },
  }),
};

describe("keepBackup", () => {
  // Its stores, where it is then, and how often something encrypted is written into the backup folder.
  const kept: readonly [string, Given, string[], number][] = [
    ["in the backup folder where no store is named", { stores: [] }, ["."], 0],
    ["in every store, and no longer here", { stores: ["one", "two"] }, ["one", "two"], 0],
    ["encrypted, here", { stores: [], isSealed: true }, ["."], 1],
    ["encrypted on the way to a single store", { stores: ["one"], isSealed: true }, ["one"], 0],
    ["encrypted once for several", { stores: ["one", "."], isSealed: true }, [".", "one"], 1],
  ];
  for (const [title, given, stores, sealedHere] of kept) {
    it(`keeps it ${title}`, async () => {
      await withFolder(async (directory) => {
        let written = 0;
        const writeStream: Files["writeStream"] = (...file) => {
          written += 1;
          return systemFiles.writeStream(...file);
        };
        const places = await keepBackup(portsWith({}, { writeStream }), unkept(directory, given));
        const name = given.isSealed === true ? "snapshot.age" : "snapshot";
        assert.deepEqual(
          places,
          stores.map((store) => join(directory, store, `${base}.${name}`)),
        );
        assert.deepEqual(filesIn(directory), wholeIn(stores, name));
        for (const place of places)
          requireManifest(place, given.isSealed === true ? sealed : clear);
        assert.equal(written, sealedHere);
      });
    });
  }

  it("keeps machine configurations off other machines in clear text", async () => {
    await withFolder(async (directory) => {
      const exposed = portsWith({ remote: (store) => ({ ...store, isRemote: true }) });
      const [place = ""] = await keepBackup(exposed, unkept(directory, { stores: ["remote"] }));
      assert.match(exposed.lines.join("\n"), /to .*remote unencrypted, .*set backup\.encryption/);
      assert.deepEqual(filesIn(directory), ["remote/manifest.json", "remote/snapshot"]);
      requireManifest(place, clear, []);
    });
  });

  it("leaves it whole in a store that is the backup folder by another path", async () => {
    await withFolder(async (directory) => {
      const store = `${directory}-link`;
      symlinkSync(directory, store);
      try {
        const backup = unkept(directory, { stores: [], isSealed: true });
        rmSync(backup.files.machineConfigurations[0]?.path ?? "");
        const files = { ...backup.files, machineConfigurations: [] };
        const keeping = { stores: [folder(store)], required: 1 };
        await keepBackup(portsWith(), { ...backup, files, keeping });
        assert.deepEqual(filesIn(directory), ["manifest.json", "snapshot.age"]);
      } finally {
        rmSync(store);
      }
    });
  });

  for (const [name, defect] of Object.entries(defects)) {
    const refused: readonly [string, Given, RegExp, string[]][] = [
      [
        "stays here and in the good store",
        { stores: ["good", name] },
        /1 of 2 required stores/,
        wholeIn([".", "good"]),
      ],
      [
        "stays here, encrypted, where there is no other store",
        { stores: [name], isSealed: true },
        /0 of 1 required stores/,
        wholeIn(["."], "snapshot.age"),
      ],
    ];
    for (const [title, given, message, left] of refused) {
      it(`takes back what it wrote into a store that ${name}: the backup ${title}`, async () => {
        await withFolder(async (directory) => {
          const ports = portsWith({ [name]: defect });
          await assert.rejects(keepBackup(ports, unkept(directory, given)), (error: Error) => {
            assert.match(error.message, message);
            assert.match(error.message, /Code: BACKUP_NOT_KEPT$/);
            assert.ok(error.message.includes(`${join(directory, name)}: `));
            assert.ok(error.message.includes(`stays at ${join(directory, base)}.snapshot`));
            return true;
          });
          assert.deepEqual(filesIn(directory), left);
          if (given.isSealed === true)
            requireManifest(join(directory, `${base}.snapshot.age`), sealed);
        });
      });
    }

    it(`goes on without a store that ${name} where another one is enough`, async () => {
      await withFolder(async (directory) => {
        const ports = portsWith({ [name]: defect });
        await keepBackup(ports, unkept(directory, { stores: [name, "good"], required: 1 }));
        assert.deepEqual(filesIn(directory), wholeIn(["good"]));
        const warning = `Cannot store the backup in ${join(directory, name)}`;
        assert.ok(ports.lines.some((line) => line.startsWith(warning)));
      });
    });
  }

  const seal = () => Promise.reject(new SealingError("it is no key"));
  const spoilt: readonly [string, string, Partial<UnkeptBackup>, RegExp][] = [
    ["the snapshot changed since it was proven", "The snapshot", {}, /BACKUP_UNPROVEN$/],
    ["it cannot be encrypted", "the snapshot", { seal }, /^SealingError: it is no key$/],
  ];
  for (const [title, content, change, message] of spoilt) {
    for (const stores of [[], ["store"]]) {
      it(`keeps only the clear text where ${title}, for ${stores.join() || "no"} store`, async () => {
        await withFolder(async (directory) => {
          const backup = unkept(directory, { stores, isSealed: true });
          writeFileSync(backup.files.snapshot.path, content);
          const keeping = keepBackup(portsWith(), { ...backup, ...change });
          await assert.rejects(keeping, (error) => message.test(String(error)));
          assert.equal(readFileSync(backup.files.snapshot.path, "utf8"), content);
          assert.deepEqual(filesIn(directory), ["cp-1.machine-configuration.yaml", "snapshot"]);
        });
      });
    }
  }

  it("keeps only the clear text where what is encrypted reads back differently", async () => {
    await withFolder(async (directory) => {
      const stream = (path: string) =>
        path.endsWith(".age") ? once(Buffer.from("something else")) : systemFiles.stream(path);
      const backup = unkept(directory, { stores: [], isSealed: true });
      await assert.rejects(keepBackup(portsWith({}, { stream }), backup), /differs from what was/);
      assert.deepEqual(readFileSync(backup.files.snapshot.path), clear);
      assert.deepEqual(filesIn(directory), ["cp-1.machine-configuration.yaml", "snapshot"]);
    });
  });
});
