import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { tmpdir } from "node:os";
import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Identities } from "../../../../../provider/backup/ports";
import type { ProofLevel } from "../../../../../provider/backup/settings";
import { differencesFrom, verifySnapshot } from "../../../../../cli/backup/restore/verify-snapshot";
import { manifestText } from "../../../../../provider/backup/manifest";
import { keyPair } from "../../../provider/backup/encryption/scenarios";
import { machinePorts, type StoredSnapshot, storeSnapshot } from "./stored-snapshot";
import { exampleManifest } from "./example-recovery";

const bucket = { endpoint: undefined, region: undefined, pathStyle: false };

describe("verifySnapshot", () => {
  const scratch = mkdtempSync(join(tmpdir(), "verify-"));
  let plain: StoredSnapshot;
  let sealed: StoredSnapshot;
  let identities: Identities;

  before(async () => {
    const { identity, recipient } = await keyPair();
    identities = { identities: identity, passphrase: undefined };
    plain = await storeSnapshot();
    sealed = await storeSnapshot(recipient);
  });

  after(() => {
    for (const stored of [plain, sealed]) stored.remove();
    rmSync(scratch, { recursive: true });
  });

  const verify = (path: string, level: ProofLevel = "read", by?: Identities) =>
    verifySnapshot(machinePorts, {
      location: { kind: "file", path },
      bucket,
      level,
      identities: by,
      scratch,
    });

  it("proves a snapshot and compares it with its manifest", async () => {
    const { manifest, problems, found } = await verify(plain.path);
    assert.deepEqual([manifest, problems], ["same", []]);
    assert.equal(found?.revision, plain.manifest.etcd.revision);
    assert.ok(found.keys !== undefined && found.keys > 0);
  });

  it("decrypts one that is encrypted", async () => {
    const { manifest, problems, found } = await verify(sealed.path, "checksum", identities);
    assert.deepEqual([manifest, problems], ["same", []]);
    assert.equal(found?.sha256, sealed.manifest.snapshot.plain.sha256);
  });

  it("needs the identity for that, and the right one", async () => {
    const unreadable = (reason: RegExp) => (error: unknown) => {
      assert.ok(error instanceof Error && "code" in error);
      assert.equal(error.code, "BACKUP_UNREADABLE");
      assert.match(error.message, reason);
      return true;
    };
    await assert.rejects(verify(sealed.path), unreadable(/neither identity nor passphrase/));
    const stranger = await keyPair();
    const wrong = { identities: stranger.identity, passphrase: undefined };
    await assert.rejects(verify(sealed.path, "read", wrong), unreadable(/\.age: /));
    await assert.rejects(verify("/nowhere/a.snapshot"), unreadable(/it is not there/));
    await assert.rejects(verify(`${plain.path}/a.snapshot`), unreadable(/not a folder/));
    await assert.rejects(verify(plain.folder), unreadable(/It has demo-1\.snapshot\./));
  });

  it("proves what a web server gives, and tells no signature", async () => {
    const server = createServer(({ url = "" }, response) => {
      const { pathname, searchParams } = new URL(url, "http://host");
      const path = join(sealed.folder, basename(pathname));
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
          url: `http://127.0.0.1:${String(port)}/b/${basename(sealed.path)}?signature=${query}`,
        },
        bucket,
        level: "read",
        identities,
        scratch,
      });
    try {
      const verification = await verifyWeb("secret");
      assert.deepEqual([verification.manifest, verification.problems], ["same", []]);
      assert.doesNotMatch(JSON.stringify(verification), /secret/);
      assert.equal(statSync(join(scratch, "snapshot")).mode & 0o777, 0o600);
      await assert.rejects(verifyWeb("old-one"), (error: Error) => {
        assert.match(error.message, /answers 403[^]*Code: BACKUP_UNREADABLE$/);
        assert.doesNotMatch(error.message, /old-one/);
        return true;
      });
    } finally {
      server.close();
    }
  });

  it("tells what is wrong with a snapshot, and with its manifest", async () => {
    const path = join(plain.folder, "damaged.snapshot");
    const damaged = readFileSync(plain.path);
    damaged[5_000] = (damaged[5_000] ?? 0) ^ 1;
    writeFileSync(path, damaged);
    const bad = await verify(path);
    assert.deepEqual([bad.manifest, bad.found], ["unseen", undefined]);
    assert.match(bad.problems.join(), /does not match the checksum/);

    writeFileSync(join(plain.folder, "other.snapshot"), plain.file);
    const other = { ...plain.manifest, etcd: { revision: 3, keys: 1 } };
    writeFileSync(join(plain.folder, "other.manifest.json"), manifestText(other));
    const differs = await verify(join(plain.folder, "other.snapshot"));
    assert.equal(differs.manifest, "differs");
    assert.equal(differs.problems.length, 2);

    writeFileSync(join(plain.folder, "db"), plain.file);
    assert.equal((await verify(join(plain.folder, "db"))).manifest, "absent");
  });

  it("gives no verdict where the restore could not be tried", async () => {
    const restore = () => Promise.resolve({ kind: "untried", reason: "the disk is full" } as const);
    const restorations = { ...machinePorts.restorations, restore };
    const verifying = verifySnapshot(
      { ...machinePorts, restorations },
      {
        location: { kind: "file", path: plain.path },
        bucket,
        level: "restore",
        identities,
        scratch,
      },
    );
    await assert.rejects(verifying, { code: "BACKUP_UNTRIED", message: /the disk is full/ });
  });

  it("counts a restore that fails as a problem", async () => {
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
  it("finds none in what the manifest tells of", () => {
    assert.deepEqual(differencesFrom(exampleManifest, same), []);
  });

  it("names everything that differs", () => {
    const other = { size: 1, sha256: "d".repeat(64) };
    const found = { stored: other, plain: other, revision: 5, keys: 6 };
    assert.deepEqual(differencesFrom(exampleManifest, found), [
      "its size is 1, and 9000 in its manifest",
      `its SHA-256 is ${"d".repeat(64)}, and ${"a".repeat(64)} in its manifest`,
      "its decrypted size is 1, and 8224 in its manifest",
      `its decrypted SHA-256 is ${"d".repeat(64)}, and ${"b".repeat(64)} in its manifest`,
      "its revision is 5, and 4193 in its manifest",
      "its number of keys is 6, and 1287 in its manifest",
    ]);
  });

  it("compares no keys where either side did not count them", () => {
    assert.deepEqual(differencesFrom(exampleManifest, { ...same, keys: undefined }), []);
    const uncounted = { ...exampleManifest, etcd: { ...etcd, keys: undefined } };
    assert.deepEqual(differencesFrom(uncounted, { ...same, keys: 3 }), []);
  });
});
