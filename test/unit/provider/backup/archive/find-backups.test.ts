import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { findBackups } from "../../../../../provider/backup/archive/find-backups";
import type { BackedUpCluster } from "../../../../../provider/backup/archive/read-backups";
import type { StoreSetting } from "../../../../../provider/model/backup-settings";
import { buildRequest } from "../../../../support/request-builder";
import { backupDir, disk, put } from "../stored-backups";

const [authority, otherAuthority] = ["a".repeat(64), "b".repeat(64)];
const ours = { name: "demo", uid: "ours", talosAuthority: authority };

function requestWith(...stores: readonly StoreSetting[]) {
  const backupStorage = { ...buildRequest().backupStorage, stores };
  return { backupDirectory: backupDir, previousBackupDirectory: "/previous", backupStorage };
}

describe("findBackups", () => {
  const rows: readonly [string, BackedUpCluster, string][] = [
    ["its UID and CA", ours, "ours old"],
    ["its UID", { uid: "ours" }, "clone ours old"],
    ["its CA", { talosAuthority: authority }, "rebuilt ours"],
    ["nothing", {}, ""],
  ];
  for (const [known, cluster, expected] of rows)
    it(`finds [${expected}] of a cluster known by ${known}`, async () => {
      const ports = disk(0);
      const clusters = {
        old: { name: "demo", uid: "ours" },
        ours,
        rebuilt: { ...ours, uid: "other" },
        clone: { ...ours, talosAuthority: otherAuthority },
        namesake: { ...ours, uid: "other", talosAuthority: otherAuthority },
      };
      for (const [takenAt, [base, each]] of Object.entries(clusters).entries())
        await put(ports.files, base, { cluster: each, takenAt });
      const { backups, foreign } = await findBackups(ports, { request: requestWith(), cluster });
      assert.equal(backups.map(({ base }) => base).join(" "), expected);
      assert.equal(foreign, 5 - backups.length);
    });

  it("searches the stores, the backup directory and the previous one, and offers no incomplete backup", async () => {
    const ports = disk(0);
    for (const [takenAt, at] of ["/previous", "/nas", backupDir, "/nas"].entries())
      await put(ports.files, String(takenAt), { cluster: ours, takenAt, at });
    await ports.files.remove("/nas/3.snapshot");
    const request = requestWith({ kind: "folder", directory: "/nas" });
    const { backups } = await findBackups(ports, { request, cluster: ours });
    assert.deepEqual(
      backups.map(({ snapshotLocation }) => snapshotLocation),
      [`${backupDir}/2.snapshot`, "/nas/1.snapshot", "/previous/0.snapshot"],
    );
  });

  it("names a store that fails or hangs, and still finds the others' backups", async () => {
    const { files, backupStores } = disk(0);
    await put(files, "local", { cluster: ours });
    let now = 0;
    const sleep = (ms: number) => setImmediate().then(() => void (now += ms));
    const open: typeof backupStores.open = (setting) =>
      setting.kind === "folder" && setting.directory === "/hangs"
        ? new Promise(() => undefined)
        : backupStores.open(setting);
    const request = requestWith(
      { kind: "folder", directory: "/hangs" },
      { kind: "module", module: "fails", options: {} },
    );
    const { backups, unread } = await findBackups(
      { backupStores: { ...backupStores, open }, clock: { now: () => now, sleep } },
      { request, cluster: ours, deadlineMs: 5_000 },
    );
    assert.deepEqual(
      [backups.map(({ base }) => base), unread.map(({ place }) => place)],
      [["local"], ["/hangs", "fails"]],
    );
  });
});
