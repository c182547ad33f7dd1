import assert from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { backupStores, openStore } from "../../../../../provider/backup/stores/open-stores";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import type { StoreSetting } from "../../../../../provider/model/backup-settings";
import { tempDirectory } from "../../../../support/temp-directory";
import { startFaultProxy } from "./fault-proxy";
import { settingOf } from "./s3-server";

describe("backupStores", () => {
  it("opens stores and the cipher", async () => {
    const stores = backupStores({ files: systemFiles, clock: systemClock });
    const store = await stores.open({ kind: "folder", directory: "/srv/backups" });
    assert.equal(store.placeOf("a"), "/srv/backups/a");
    const cipher = await stores.openCipher();
    assert.throws(() => {
      cipher.assertRecipients({ recipients: [], passphrase: undefined });
    });
  });
});

const open = (setting: StoreSetting) =>
  openStore(setting, { files: systemFiles, clock: systemClock });

describe("openStore", () => {
  it("opens a directory without touching it", async () => {
    const store = await open({ kind: "folder", directory: "/no/such" });
    assert.equal(store.place, "/no/such");
    assert.equal(await systemFiles.size("/no"), undefined);
  });

  it("opens a bucket without sending a request", async () => {
    const server = await startFaultProxy({ endpoint: "" }, () => ({ kind: "silence" }));
    const store = await open(settingOf(server));
    assert.equal(store.place, "s3://backups/clusters/demo");
    await store.close();
    await server.close();
    assert.deepEqual(server.seen, []);
  });

  it("opens the store of a module, with its options", async () => {
    const directory = tempDirectory();
    const source = `exports.openStore = ({ place }) => ({ place, isRemote: false,
      placeOf() {}, assertWritable() {}, write() {}, read() {}, list() {}, remove() {}, close() {} });`;
    const module = join(directory, "mine.js");
    await writeFile(module, source);
    const store = await open({ kind: "module", module, options: { place: "mine" } });
    assert.equal(store.place, "mine");
    await rm(directory, { recursive: true });
  });
});
