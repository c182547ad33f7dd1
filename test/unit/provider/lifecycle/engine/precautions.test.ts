import assert from "node:assert/strict";
import { backupSubjectOf, factsOfCluster } from "../../../../../provider/backup/subject";
import type {
  Dependencies,
  Progress,
} from "../../../../../provider/lifecycle/connect/dependencies";
import { previewBackup } from "../../../../../provider/lifecycle/engine/precautions";
import type { Request } from "../../../../../provider/model/request";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { assertLike } from "../../../../support/assert-like";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { controlPlaneIn, disk, backupDir, put, workstation } from "../../backup/stored-backups";
import { expectedFingerprint } from "../../../../../provider/backup/encryption/encrypt";

const now = 10_000_000;
const snapshot = buildSnapshot();

async function found(change: Partial<Request>): Promise<readonly string[]> {
  const ports = disk(now);
  const cluster = { name: "demo", uid: snapshot.clusterUid };
  await put(ports.files, "demo-7-young", {
    ...factsOfCluster(backupSubjectOf(snapshot)),
    configured: controlPlaneIn(snapshot),
    cluster,
    takenAt: now - 1_000,
    encryption: "age",
    sealedTo: await expectedFingerprint(ports, { encryption: undefined }),
  });
  const before = new Map(ports.files.contents);
  const { backupStorage } = buildRequest();
  const request = buildRequest({
    backupDirectory: backupDir,
    backupStorage: { ...backupStorage, maxAgeMs: 60_000 },
    ...change,
  });
  const planned = makePlan(snapshot, request);
  const dependencies = { ...ports, ...workstation } as unknown as Dependencies;
  const progress: Progress = {
    ...ports.reporter,
    overview: () => undefined,
    end: () => Promise.resolve(),
  };
  const findings = await previewBackup(request, { snapshot, planned }, { dependencies, progress });
  assert.deepEqual(new Map(ports.files.contents), before, "a preview writes nothing");
  return findings.map(({ code, message }) => `${code}: ${message}`);
}

describe("previewBackup", () => {
  it("names the backup that would be reused", async () => {
    assertLike(await found({}), [
      "backup-only-local: … reuse … demo-7-young of 1970-01-01T02:46:39.000Z…",
    ]);
  });

  it("names the destinations of a new backup", async () => {
    const { backupStorage } = buildRequest();
    assertLike(await found({ backupStorage }), [
      `backup-only-local: … ${backupDir}. … only on this machine…`,
    ]);
    const stores = [
      { kind: "folder", directory: "/mnt/nas" },
      { kind: "module", module: "./vault.js", options: {} },
    ] as const;
    const encryption = { recipients: ["age1a"], passphrasePath: undefined };
    assertLike(await found({ backupStorage: { ...backupStorage, stores, encryption } }), [
      "backup-planned: … /mnt/nas and ./vault.js…",
    ]);
  });

  it("finds nothing if nothing is pending", async () => {
    const { talos, kubernetes } = factsOfCluster(backupSubjectOf(snapshot)).versions;
    assert.deepEqual(await found({ talosVersion: talos, kubernetesVersion: kubernetes }), []);
  });

  it("rejects invalid encryption settings", async () => {
    const { backupStorage } = buildRequest();
    const encryption = { recipients: [], passphrasePath: "/no/such/file" };
    await assert.rejects(found({ backupStorage: { ...backupStorage, encryption } }), {
      code: "BACKUP_NOT_SEALED",
    });
  });
});
