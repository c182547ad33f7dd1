import assert from "node:assert/strict";
import { join } from "node:path";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  verifiedContent,
  expectedFingerprint,
  encryptFile,
  openEncryption,
  encryptAndRemove,
} from "../../../../../provider/backup/encryption/encrypt";
import { once, digestOfBytes } from "../../../../../provider/backup/content";
import { tempDirectory, withTempDirectory } from "../../../../support/temp-directory";
import { collect, inChunks, invertBytes, quietPorts } from "../support";
import type { BackupEncryption } from "../../../../../provider/model/backup-settings";
import { succeeds } from "../../../../../provider/ports/waiting";
import { keyPair } from "./scenarios";

const ports = {
  files: systemFiles,
  backupStores: backupStores({ files: systemFiles, clock: systemClock }),
};

const encryptionFailed = (why: RegExp) => (error: Error & { code?: string }) => {
  assert.equal(error.code, "BACKUP_NOT_SEALED");
  assert.match(error.message, why);
  return true;
};

const openWith = (encryption: BackupEncryption) => openEncryption(ports, { encryption }, undefined);

describe("openEncryption", () => {
  const clusterKey = new Uint8Array(32).fill(7);
  // Whether there is a key file, the cluster's key and backup.encryption; then which keys decrypt the backup.
  const rows = [
    [true, true, false, ["user", "cluster"]],
    [false, true, false, ["cluster"]],
    [true, false, false, ["user"]],
    [false, false, false, undefined],
    [true, true, true, ["configured"]],
  ] as const;
  for (const [hasFile, hasClusterKey, isConfigured, expected] of rows)
    it(`encrypts to ${expected?.join(" and ") ?? "nothing"}`, async () => {
      const cipher = await ports.backupStores.openCipher();
      const [user, configured] = [await keyPair(), await keyPair()];
      const keyPath = join(tempDirectory(), "key.txt");
      if (hasFile) writeFileSync(keyPath, `# a comment\n${user.identity}\n`);
      const encryption = isConfigured
        ? { recipients: [configured.recipient], passphrasePath: undefined }
        : undefined;
      const settings = { encryption, keyPath };
      const opened = await openEncryption(ports, settings, hasClusterKey ? clusterKey : undefined);
      if (expected === undefined) {
        assert.equal(opened, undefined);
        return;
      }
      assert.ok(opened);
      const file = await collect((await opened.encrypt({ size: 4, chunks: once(etcd) })).chunks);
      const all = {
        user: user.identity,
        cluster: cipher.identityFrom(clusterKey),
        configured: configured.identity,
      };
      const fitting: string[] = [];
      for (const [name, identities] of Object.entries(all)) {
        const decrypted = collect(
          cipher.decrypt(once(file), { identities, passphrase: undefined }),
        );
        if (await succeeds(decrypted)) fitting.push(name);
      }
      assert.deepEqual(fitting, expected);
      // A backup that lacks the cluster's key is not reused.
      const isAsExpected = opened.fingerprint === (await expectedFingerprint(ports, settings));
      assert.equal(isAsExpected, hasClusterKey);
    });

  for (const content of ["", "# nothing\n", "AGE-SECRET-KEY-1DAMAGED\n"])
    it(`refuses a key file with ${JSON.stringify(content)}, and does not quote it`, async () => {
      const keyPath = join(tempDirectory(), "key.txt");
      writeFileSync(keyPath, content);
      const opening = openEncryption(ports, { encryption: undefined, keyPath }, clusterKey);
      await assert.rejects(opening, encryptionFailed(/^(?![^]*DAMAGED)[^]*key\.txt/));
    });

  it("rejects an invalid recipient", async () => {
    const encryption = { recipients: [`age1${"q".repeat(58)}`], passphrasePath: undefined };
    await assert.rejects(openWith(encryption), encryptionFailed(/recipient 1 .*age recipient/));
  });

  it("does not reveal a passphrase given as passphrasePath", async () => {
    await withTempDirectory(async (dir) => {
      for (const passphrase of ["correct horse", "correct horse".repeat(30)]) {
        const encryption = { recipients: [], passphrasePath: join(dir, passphrase) };
        await assert.rejects(openWith(encryption), (error: Error) => {
          assert.doesNotMatch(`${error.stack ?? ""} ${String(error.cause)}`, /horse/);
          return encryptionFailed(/file of backup\.encryption\.passphrasePath/)(error);
        });
      }
    });
  });

  it("reads the passphrase from the file's first line and never reveals it", async () => {
    await withTempDirectory(async (dir) => {
      const passphrasePath = join(dir, "passphrase");
      const encryption = { recipients: [], passphrasePath };
      await assert.rejects(openWith(encryption), encryptionFailed(/does not exist/));
      writeFileSync(passphrasePath, "\nsecond line\n");
      await assert.rejects(openWith(encryption), encryptionFailed(/no passphrase/));
      writeFileSync(passphrasePath, "correct horse\r\nrest");
      assert.ok(await openWith(encryption));
      const both = { recipients: ["age1wrong"], passphrasePath };
      await assert.rejects(openWith(both), (error: Error) => {
        assert.ok(!error.message.includes("correct horse"));
        return true;
      });
    });
  });
});

const etcd = Buffer.from("etcd");

describe("encryptFile", () => {
  it("writes only ciphertext, with mode 0600, and returns its size and checksum", async () => {
    await withTempDirectory(async (dir) => {
      const clear = { size: etcd.length, chunks: inChunks(etcd) };
      const encrypted = await encryptFile(
        quietPorts,
        { directory: dir, name: "a.snapshot", clear },
        invertBytes,
      );
      assert.deepEqual(readdirSync(dir), ["a.snapshot.age"]);
      assert.equal(statSync(encrypted.path).mode & 0o777, 0o600);
      const bytes = readFileSync(encrypted.path);
      assert.deepEqual(
        bytes.map((byte) => byte ^ 255),
        etcd,
      );
      assert.deepEqual(encrypted, {
        path: join(dir, "a.snapshot.age"),
        name: "a.snapshot.age",
        ...digestOfBytes(bytes),
      });
    });
  });

  it("leaves no file if encryption fails", async () => {
    await withTempDirectory(async (dir) => {
      const broken = async function* () {
        yield await Promise.resolve(etcd);
        throw new Error("it broke");
      };
      const clear = { size: 8, chunks: broken() };
      const file = { directory: dir, name: "a.snapshot", clear };
      await assert.rejects(encryptFile(quietPorts, file, invertBytes), /it broke/);
      assert.deepEqual(readdirSync(dir), []);
    });
  });
});

const to = (recipients: readonly string[], passphrasePath?: string) =>
  expectedFingerprint(ports, { encryption: { recipients, passphrasePath } });

describe("expectedFingerprint", () => {
  it("does not depend on the order of recipients", async () => {
    assert.match(await to(["age1a", "age1b"]), /^[0-9a-f]{64}$/);
    assert.equal(await to(["age1a", "age1b"]), await to(["age1b", "age1a"]));
    assert.equal(await to([], "/one"), await to([], "/two"));
  });

  it("differs between recipients", async () => {
    const defaults = expectedFingerprint(ports, { encryption: undefined });
    const all = [to(["age1a"]), to(["age1b"]), to(["age1a", "age1b"]), to([], "/one"), defaults];
    assert.equal(new Set(await Promise.all(all)).size, 5);
  });
});

describe("verifiedContent", () => {
  it("streams the verified content, and fails at the end if it changed", async () => {
    await withTempDirectory(async (dir) => {
      const file = { path: join(dir, "demo.unproven"), ...digestOfBytes(etcd) };
      writeFileSync(file.path, etcd);
      const { size, chunks } = verifiedContent(quietPorts, file);
      assert.deepEqual([size, await collect(chunks)], [4, etcd]);
      for (const other of ["etcD", "etc", "etcd2", ""]) {
        writeFileSync(file.path, other);
        await assert.rejects(
          collect(verifiedContent(quietPorts, file).chunks),
          /demo\.unproven: .*changed[^]*Code: BACKUP_UNPROVEN$/,
        );
      }
    });
  });
});

describe("encryptAndRemove", () => {
  it("leaves only the encrypted file, and returns its size and checksum", async () => {
    await withTempDirectory(async (dir) => {
      const path = join(dir, "working");
      const etcd = Buffer.from("etcd");
      writeFileSync(path, etcd);
      const file = {
        path,
        directory: dir,
        name: "a.snapshot",
        clear: { size: 4, chunks: once(etcd) },
      };
      const encrypted = await encryptAndRemove(quietPorts, file, { encrypt: invertBytes });
      const name = "a.snapshot.age";
      const sums = digestOfBytes(etcd.map((byte) => byte ^ 255));
      assert.deepEqual(encrypted, { name, path: join(dir, name), ...sums });
      assert.deepEqual(readdirSync(dir), [name]);
    });
  });
});
