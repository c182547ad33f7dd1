import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { VerificationLevel } from "../../../../../provider/model/backup-settings";
import { differencesFrom, verifySnapshot } from "../../../../../cli/backup/restore/verify-snapshot";
import { manifestText } from "../../../../../provider/backup/manifest";
import { tempDirectory } from "../../../../support/temp-directory";
import { keyPair } from "../../../provider/backup/encryption/scenarios";
import { assertLike } from "../../../../support/assert-like";
import { machinePorts, onlyIdentity, type StoredSnapshot, storeSnapshot } from "./stored-snapshot";
import { exampleManifest } from "./example-recovery";

const bucket = { endpoint: undefined, region: undefined, pathStyle: false };

describe("verifySnapshot", () => {
  const scratch = tempDirectory();
  let plain: StoredSnapshot;
  let encrypted: StoredSnapshot;
  let identity: string;

  before(async () => {
    const pair = await keyPair();
    identity = pair.identity;
    plain = await storeSnapshot();
    encrypted = await storeSnapshot(pair.recipient);
  });

  after(() => {
    for (const stored of [plain, encrypted]) stored.remove();
  });

  const verify = (path: string, level: VerificationLevel = "read", by?: string) =>
    verifySnapshot(machinePorts, {
      location: { kind: "file", path },
      bucket,
      level,
      keys: onlyIdentity(by),
      scratch,
    });

  it("verifies a snapshot and compares it with its manifest", async () => {
    const { manifest, problems, found } = await verify(plain.path);
    assert.deepEqual([manifest, problems], ["same", []]);
    assert.equal(found?.revision, plain.manifest.etcd.revision);
    assert.ok(found.keys !== undefined && found.keys > 0);
  });

  it("decrypts an encrypted snapshot", async () => {
    const { manifest, problems, found } = await verify(encrypted.path, "checksum", identity);
    assert.deepEqual([manifest, problems], ["same", []]);
    assert.equal(found?.sha256, encrypted.manifest.snapshot.plain.sha256);
  });

  it("throws BACKUP_UNREADABLE without the right identity or a readable file", async () => {
    const unreadable = (reason: RegExp) => (error: unknown) => {
      assert.ok(error instanceof Error && "code" in error);
      assert.equal(error.code, "BACKUP_UNREADABLE");
      assert.match(error.message, reason);
      return true;
    };
    await assert.rejects(verify(encrypted.path), unreadable(/not available \(no talosconfig\)/));
    const stranger = await keyPair();
    await assert.rejects(verify(encrypted.path, "read", stranger.identity), unreadable(/\.age: /));
    await assert.rejects(verify("/nowhere/a.snapshot"), unreadable(/it does not exist/));
    await assert.rejects(verify(`${plain.path}/a.snapshot`), unreadable(/not a directory/));
    await assert.rejects(verify(plain.directory), unreadable(/It contains demo-1\.snapshot\./));
  });

  it("verifies a snapshot on a web server without revealing the signature", async () => {
    const server = createServer(({ url = "" }, response) => {
      const { pathname, searchParams } = new URL(url, "http://host");
      const path = join(encrypted.directory, basename(pathname));
      if (searchParams.get("signature") === "secret" && existsSync(path))
        response.end(readFileSync(path));
      else response.writeHead(403).end();
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    const verifyWeb = (query: string) =>
      verifySnapshot(machinePorts, {
        location: {
          kind: "web",
          url: `http://127.0.0.1:${String(port)}/b/${basename(encrypted.path)}?signature=${query}`,
        },
        bucket,
        level: "read",
        keys: onlyIdentity(identity),
        scratch,
      });
    try {
      const verification = await verifyWeb("secret");
      assert.deepEqual([verification.manifest, verification.problems], ["same", []]);
      assert.doesNotMatch(JSON.stringify(verification), /secret/);
      assert.equal(statSync(join(scratch, "snapshot")).mode & 0o777, 0o600);
      await assert.rejects(verifyWeb("old-one"), (error: Error) => {
        assert.match(error.message, /HTTP 403[^]*Code: BACKUP_UNREADABLE$/);
        assert.doesNotMatch(error.message, /old-one/);
        return true;
      });
    } finally {
      server.close();
    }
  });

  it("reports a corrupt snapshot and a mismatched manifest", async () => {
    const path = join(plain.directory, "damaged.snapshot");
    const damaged = readFileSync(plain.path);
    damaged[5_000] = (damaged[5_000] ?? 0) ^ 1;
    writeFileSync(path, damaged);
    const bad = await verify(path);
    assert.deepEqual([bad.manifest, bad.found], ["unseen", undefined]);
    assert.match(bad.problems.join(), /match the checksum/);

    writeFileSync(join(plain.directory, "other.snapshot"), plain.file);
    const other = { ...plain.manifest, etcd: { revision: 3, keys: 1 } };
    writeFileSync(join(plain.directory, "other.manifest.json"), manifestText(other));
    const differs = await verify(join(plain.directory, "other.snapshot"));
    assert.equal(differs.manifest, "differs");
    assert.equal(differs.problems.length, 2);

    writeFileSync(join(plain.directory, "db"), plain.file);
    assert.equal((await verify(join(plain.directory, "db"))).manifest, "absent");
  });

  it("throws BACKUP_UNTRIED if the restore could not run", async () => {
    const restore = () => Promise.resolve({ kind: "untried", reason: "the disk is full" } as const);
    const restorations = { ...machinePorts.restorations, restore };
    const verifying = verifySnapshot(
      { ...machinePorts, restorations },
      {
        location: { kind: "file", path: plain.path },
        bucket,
        level: "restore",
        keys: onlyIdentity(identity),
        scratch,
      },
    );
    await assert.rejects(verifying, { code: "BACKUP_UNTRIED", message: /the disk is full/ });
  });

  it("reports a failed restore as a problem", async () => {
    const { problems } = await verify(plain.path, "restore");
    assert.deepEqual(problems, ["etcd ended with 1"]);
  });
});

const { snapshot, etcd } = exampleManifest;
const same = {
  stored: { size: snapshot.size, sha256: snapshot.sha256 },
  plain: snapshot.plain,
  revision: etcd.revision,
  keys: etcd.keys,
};

describe("differencesFrom", () => {
  it("finds none in a matching snapshot", () => {
    assert.deepEqual(differencesFrom(exampleManifest, same), []);
  });

  it("lists every difference", () => {
    const other = { size: 1, sha256: "d".repeat(64) };
    const found = { stored: other, plain: other, revision: 5, keys: 6 };
    assertLike(differencesFrom(exampleManifest, found), [
      "its size is 1, but its manifest records 9000",
      `its SHA-256 is ${"d".repeat(64)}, but its manifest records ${"a".repeat(64)}`,
      "its decrypted size is 1, but its manifest records 8224",
      `… decrypted SHA-256 is ${"d".repeat(64)} … manifest … ${"b".repeat(64)}`,
      "its revision is 5, but its manifest records 4193",
      "… keys is 6 … manifest … 1287",
    ]);
  });

  it("skips the key count if either side lacks it", () => {
    assert.deepEqual(differencesFrom(exampleManifest, { ...same, keys: undefined }), []);
    const uncounted = { ...exampleManifest, etcd: { ...etcd, keys: undefined } };
    assert.deepEqual(differencesFrom(uncounted, { ...same, keys: 3 }), []);
  });
});
