import assert from "node:assert/strict";
import { delimiter, join } from "node:path";
import { writeFileSync } from "node:fs";
import { execa } from "execa";
import { openSealing } from "../../../../../provider/backup/encryption/age";
import type { Identities, Recipients } from "../../../../../provider/backup/ports";
import type { Installation } from "../../../../../scripts/tool";
import { findAge } from "../../../../../scripts/find-tools";
import { isToolMissing } from "../../../../../scripts/tool";
import { skipBecause } from "../../../../support/skip-because";
import { gathered, pieces, withFolder } from "../support";
import { contentOf, failureOf, keyPair, sealed, sizes } from "./scenarios";

// A passphrase takes a second or more each time, as it should.
describe("what is encrypted with a passphrase", () => {
  it("is a file that the library reads, and the other way round", async () => {
    const [{ Decrypter, Encrypter }, sealing] = [
      await import("age-encryption"),
      await openSealing(),
    ];
    const passphrase = "correct horse battery";
    const content = contentOf(100_000);
    const file = await sealed(sealing, content, { recipients: [], passphrase });
    const decrypter = new Decrypter();
    decrypter.addPassphrase(passphrase);
    assert.ok(content.equals(await decrypter.decrypt(file)));
    const encrypter = new Encrypter();
    encrypter.setPassphrase(passphrase);
    const theirs = await encrypter.encrypt(content);
    const by = { identities: "", passphrase };
    assert.ok(content.equals(await gathered(sealing.unseal(pieces(theirs), by))));
    const wrong = sealing.unseal(pieces(theirs), { identities: "", passphrase: "wrong horse" });
    const { given, message } = await failureOf(wrong);
    assert.equal(given.length, 0);
    assert.ok(!message.includes("horse"));
  });

  it("is opened where an earlier release misread the passphrase in its file", async () => {
    const sealing = await openSealing();
    const [passphrase, content] = ["größer", contentOf(10)];
    for (const misread of [`\ufeff${passphrase}`, "gr\ufffd\ufffder"]) {
      const file = await sealed(sealing, content, { recipients: [], passphrase: misread });
      const by = { identities: "", passphrase };
      assert.ok(content.equals(await gathered(sealing.unseal(pieces(file), by))));
    }
  });

  it("tells a wrong passphrase, and one that is missing", async () => {
    const sealing = await openSealing();
    const to = { recipients: [], passphrase: "correct horse battery" };
    const file = await sealed(sealing, contentOf(10), to);
    const complaint = async (by: Identities) =>
      (await failureOf(sealing.unseal(pieces(file), by))).message;
    assert.equal(
      await complaint({ identities: "", passphrase: "wrong horse" }),
      "the passphrase is wrong",
    );
    assert.equal(
      await complaint({ identities: (await keyPair()).identity, passphrase: undefined }),
      "it needs a passphrase, and you gave none",
    );
  });
});

describe("what age itself writes and reads", function () {
  let found: Installation | undefined;

  before(async function () {
    try {
      found = await findAge();
    } catch (error) {
      if (!isToolMissing(error)) throw error;
      skipBecause(this, "age is not to be had here");
    }
  });

  async function runAge(
    input: Uint8Array,
    argumentList: readonly string[],
    passphrase?: string,
  ): Promise<Buffer> {
    const { binary, directory } = found ?? assert.fail();
    const { stdout } = await execa(binary, argumentList, {
      input,
      encoding: "buffer",
      stripFinalNewline: false,
      env: {
        PATH: [directory, process.env.PATH].join(delimiter),
        ...(passphrase !== undefined && { AGE_PASSPHRASE: passphrase }),
      },
    });
    return Buffer.from(stdout);
  }

  const seal = async (content: Uint8Array, to: Recipients) =>
    sealed(await openSealing(), content, to);
  const unseal = async (file: Uint8Array, by: Identities) =>
    gathered((await openSealing()).unseal(pieces(file), by));

  it("is the same with recipients, at every size", async () => {
    await withFolder(async (folder) => {
      const { identity, recipient } = await keyPair();
      const key = join(folder, "key.txt");
      writeFileSync(key, `${identity}\n`, { mode: 0o600 });
      for (const size of sizes) {
        const content = contentOf(size);
        const ours = await seal(content, { recipients: [recipient], passphrase: undefined });
        assert.ok((await runAge(ours, ["-d", "-i", key])).equals(content), `ours, ${size}`);
        const theirs = await runAge(content, ["-e", "-r", recipient]);
        const read = await unseal(theirs, { identities: identity, passphrase: undefined });
        assert.ok(read.equals(content), `theirs, ${size}`);
      }
    });
  });

  it("is the same with a passphrase", async () => {
    const passphrase = "correct horse battery";
    const content = contentOf(100_000);
    const ours = await seal(content, { recipients: [], passphrase });
    assert.ok((await runAge(ours, ["-d", "-j", "batchpass"], passphrase)).equals(content));
    const theirs = await runAge(content, ["-e", "-j", "batchpass"], passphrase);
    assert.ok((await unseal(theirs, { identities: "", passphrase })).equals(content));
  });

  it("is read by age no more than by us once it was cut off", async () => {
    await withFolder(async (folder) => {
      const { identity, recipient } = await keyPair();
      const key = join(folder, "key.txt");
      writeFileSync(key, `${identity}\n`, { mode: 0o600 });
      const to = { recipients: [recipient], passphrase: undefined };
      const file = await seal(contentOf(131_072), to);
      const cut = file.subarray(0, file.length - 65_552);
      await assert.rejects(runAge(cut, ["-d", "-i", key]), /age: error: /);
      await assert.rejects(
        unseal(cut, { identities: identity, passphrase: undefined }),
        /altered or cut off/,
      );
    });
  });
});
