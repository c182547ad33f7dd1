import assert from "node:assert/strict";
import { join } from "node:path";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  provenContent,
  sealedTo,
  sealFile,
  sealFor,
  sealInPlace,
} from "../../../../../provider/backup/encryption/encrypt";
import { once, tallyOfBytes } from "../../../../../provider/backup/content";
import { gathered, pieces, turned, unheard, withFolder } from "../support";

const ports = {
  files: systemFiles,
  backupStores: backupStores({ files: systemFiles, clock: systemClock }),
};

const notSealed = (why: RegExp) => (error: Error & { code?: string }) => {
  assert.equal(error.code, "BACKUP_NOT_SEALED");
  assert.match(error.message, why);
  return true;
};

describe("sealFor", () => {
  it("gives nothing where nothing is to be encrypted", async () => {
    assert.equal(await sealFor(ports, undefined), undefined);
  });

  it("refuses a recipient that is none", async () => {
    const encryption = { recipients: [`age1${"q".repeat(58)}`], passphrasePath: undefined };
    await assert.rejects(
      sealFor(ports, encryption),
      notSealed(/recipient 1 is not an age recipient/),
    );
  });

  it("does not tell a passphrase that stands where its path belongs", async () => {
    await withFolder(async (folder) => {
      for (const passphrase of ["correct horse", "correct horse".repeat(30)]) {
        const encryption = { recipients: [], passphrasePath: join(folder, passphrase) };
        await assert.rejects(sealFor(ports, encryption), (error: Error) => {
          assert.doesNotMatch(`${error.stack ?? ""} ${String(error.cause)}`, /horse/);
          return notSealed(/file of backup\.encryption\.passphrasePath/)(error);
        });
      }
    });
  });

  it("reads the passphrase from the first line of its file, and tells it to nobody", async () => {
    await withFolder(async (folder) => {
      const passphrasePath = join(folder, "passphrase");
      const encryption = { recipients: [], passphrasePath };
      await assert.rejects(sealFor(ports, encryption), notSealed(/is not there/));
      writeFileSync(passphrasePath, "\nsecond line\n");
      await assert.rejects(
        sealFor(ports, encryption),
        notSealed(/no passphrase in its first line/),
      );
      writeFileSync(passphrasePath, "correct horse\r\nrest");
      const seal = await sealFor(ports, encryption);
      assert.equal(typeof seal, "function");
      const both = { recipients: ["age1wrong"], passphrasePath };
      await assert.rejects(sealFor(ports, both), (error: Error) => {
        assert.ok(!error.message.includes("correct horse"));
        return true;
      });
    });
  });
});

const etcd = Buffer.from("etcd");

describe("sealFile", () => {
  it("writes only what is encrypted, for its owner alone, and tells its size and checksum", async () => {
    await withFolder(async (folder) => {
      const path = join(folder, "working");
      const clear = { size: etcd.length, pieces: pieces(etcd) };
      const sealed = await sealFile(unheard, { path, name: "a.snapshot", clear }, turned);
      assert.deepEqual(readdirSync(folder), ["a.snapshot.age"]);
      assert.equal(statSync(sealed.path).mode & 0o777, 0o600);
      const bytes = readFileSync(sealed.path);
      assert.deepEqual(
        bytes.map((byte) => byte ^ 255),
        etcd,
      );
      assert.deepEqual(sealed, {
        path: join(folder, "a.snapshot.age"),
        name: "a.snapshot.age",
        ...tallyOfBytes(bytes),
      });
    });
  });

  it("leaves nothing when the encryption breaks off", async () => {
    await withFolder(async (folder) => {
      const broken = async function* () {
        yield await Promise.resolve(etcd);
        throw new Error("it broke");
      };
      const clear = { size: 8, pieces: broken() };
      const file = { path: join(folder, "working"), name: "a.snapshot", clear };
      await assert.rejects(sealFile(unheard, file, turned), /it broke/);
      assert.deepEqual(readdirSync(folder), []);
    });
  });
});

const to = (recipients: readonly string[], passphrasePath?: string) =>
  sealedTo({ recipients, passphrasePath });

describe("sealedTo", () => {
  it("is the same for the same recipients, in whichever order", () => {
    assert.match(to(["age1a", "age1b"]) ?? "", /^[0-9a-f]{64}$/);
    assert.equal(to(["age1a", "age1b"]), to(["age1b", "age1a"]));
    assert.equal(to([], "/one"), to([], "/two"));
  });

  it("tells others apart, and what is not encrypted", () => {
    const all = [to(["age1a"]), to(["age1b"]), to(["age1a", "age1b"]), to([], "/one")];
    assert.equal(new Set([...all, sealedTo(undefined)]).size, 5);
    assert.equal(sealedTo(undefined), undefined);
  });
});

describe("provenContent", () => {
  it("gives what was proven, and fails at the end of anything else", async () => {
    await withFolder(async (folder) => {
      const file = { path: join(folder, "demo.unproven"), ...tallyOfBytes(etcd) };
      writeFileSync(file.path, etcd);
      const { size, pieces } = provenContent(unheard, file);
      assert.deepEqual([size, await gathered(pieces)], [4, etcd]);
      for (const other of ["etcD", "etc", "etcd2", ""]) {
        writeFileSync(file.path, other);
        await assert.rejects(
          gathered(provenContent(unheard, file).pieces),
          /demo\.unproven: it has changed since it was proven[^]*Code: BACKUP_UNPROVEN$/,
        );
      }
    });
  });
});

describe("sealInPlace", () => {
  it("leaves only what is encrypted, and tells its sums", async () => {
    await withFolder(async (folder) => {
      const path = join(folder, "working");
      const etcd = Buffer.from("etcd");
      writeFileSync(path, etcd);
      const file = { path, name: "a.snapshot", clear: { size: 4, pieces: once(etcd) } };
      const sealed = await sealInPlace(unheard, file, { seal: turned });
      const name = "a.snapshot.age";
      const sums = tallyOfBytes(etcd.map((byte) => byte ^ 255));
      assert.deepEqual(sealed, { name, path: join(folder, name), ...sums });
      assert.deepEqual(readdirSync(folder), [name]);
    });
  });
});
