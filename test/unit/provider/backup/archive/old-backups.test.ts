import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { findBackups } from "../../../../../provider/backup/archive/find-backups";
import { oldBackupFindings } from "../../../../../provider/backup/archive/old-backups";
import { renderScreen } from "../../../../../provider/errors/screen";
import { buildRequest } from "../../../../support/request-builder";
import { tempDirectory } from "../../../../support/temp-directory";
import { backupDir, disk, put } from "../stored-backups";

const cluster = { name: "demo", uid: "uid-1" };
const other = { name: "demo", uid: "uid-2" };
const old = { cluster, takenAt: 1, configured: ["cp"] };
const newer = { ...old, takenAt: 2, encryption: "age" } as const;

/** The line of each finding's remedy that deletes something, or "" if it has none. */
async function deletions(
  ports: ReturnType<typeof disk>,
  previous: string,
  isRunUnfinished = false,
) {
  const request = buildRequest({ backupDirectory: backupDir, previousBackupDirectory: previous });
  const found = await findBackups(ports, { request, cluster });
  const given = { request, clusterUid: cluster.uid, found, isRunUnfinished };
  const findings = await oldBackupFindings(given, ports.files);
  return findings.map(
    ({ remedy }) => /^ +(rm .*)/m.exec(renderScreen(remedy, undefined))?.[1] ?? "",
  );
}

describe("oldBackupFindings", () => {
  const rows: readonly [string, Parameters<typeof put>[2], boolean?][] = [
    ["no other backup exists", undefined],
    ["the other backup is older", { ...newer, takenAt: 0 }],
    ["the newer backup is another cluster's", { ...newer, cluster: other }],
    ["the newer backup lacks the machine configurations", { ...newer, configured: [] }],
    ["the newer backup is unencrypted too", { ...newer, encryption: "none" }],
    ["the newer backup is in the previous directory too", { ...newer, at: "/previous" }],
    ["a run is unfinished", newer, true],
  ];
  for (const [title, another, isRunUnfinished] of rows)
    it(`names them, but offers no deletion if ${title}`, async () => {
      const ports = disk(0);
      await put(ports.files, "demo-1", { ...old, at: "/previous" });
      if (another !== undefined) await put(ports.files, "demo-2", another);
      assert.deepEqual([...new Set(await deletions(ports, "/previous", isRunUnfinished))], [""]);
    });

  it("offers no deletion if the newer backup is incomplete", async () => {
    const ports = disk(0);
    await put(ports.files, "demo-1", { ...old, at: "/previous" });
    await put(ports.files, "demo-2", newer);
    await ports.files.remove(`${backupDir}/demo-2.snapshot`);
    assert.deepEqual(await deletions(ports, "/previous"), [""]);
  });

  it("finds nothing if all backups are encrypted and in the current directory", async () => {
    const ports = disk(0);
    await put(ports.files, "demo-2", newer);
    await put(ports.files, "demo-1", { ...old, cluster: other, at: "/previous" });
    assert.deepEqual(await deletions(ports, "/previous"), []);
  });

  it("offers to delete only the unencrypted backups of a directory that is in use", async () => {
    const ports = disk(0);
    await put(ports.files, "demo-0", { ...newer, takenAt: 0 });
    await put(ports.files, "demo-1", old);
    await put(ports.files, "demo-2", newer);
    await ports.files.writeText(`${backupDir}/durations-uid-1.json`, "{}", 0o600);
    assert.deepEqual(await deletions(ports, "/previous"), [`rm ${backupDir}/demo-1.*`]);
  });

  it("prints a command that deletes this cluster's files and no others", async () => {
    const at = join(tempDirectory(), "it's my. Project");
    const ports = disk(0);
    await put(ports.files, "demo-1", { ...old, at });
    await put(ports.files, "demo-11", { ...old, cluster: other, at });
    await put(ports.files, "demo-2", newer);
    const foreign = ["durations-uid-2.json", "notes.txt"];
    for (const name of [...foreign, "talosctl-uid-1.log", "demo.uid-1-20260101T000000Z.bad"])
      await ports.files.writeText(join(at, name), "", 0o600);
    mkdirSync(at);
    const paths = [...ports.files.contents.keys()].filter((path) => dirname(path) === at);
    for (const path of paths) writeFileSync(path, "");
    const [command = ""] = await deletions(ports, at);
    execFileSync("sh", ["-c", command]);
    const ofOther = paths
      .map((path) => basename(path))
      .filter((name) => name.startsWith("demo-11"));
    assert.deepEqual(readdirSync(at).sort(), [...ofOther, ...foreign].sort());
  });
});
