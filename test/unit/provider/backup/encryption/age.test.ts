import assert from "node:assert/strict";
import fc from "fast-check";
import type { Stanza } from "age-encryption";
import {
  openCipher,
  passphraseIdentity,
  passphraseRecipient,
} from "../../../../../provider/backup/encryption/age";
import {
  type Identities,
  type Recipients,
  EncryptionError,
} from "../../../../../provider/backup/ports";
import { assertLike } from "../../../../support/assert-like";
import { contentOf, failureOf, keyPair, encryptBytes, sizes } from "./scenarios";
import { collect, inChunks } from "../support";

const isEncryptionError = (pattern: string) => (error: unknown) => {
  assert.ok(error instanceof EncryptionError);
  assertLike(error.message, pattern);
  return true;
};

describe("openCipher", function () {
  it("writes files that the library decrypts for every recipient", async () => {
    const [{ Decrypter }, cipher] = [await import("age-encryption"), await openCipher()];
    const pairs = [await keyPair(), await keyPair()];
    const to = { recipients: pairs.map(({ recipient }) => recipient), passphrase: undefined };
    for (const size of sizes) {
      const file = await encryptBytes(cipher, contentOf(size), to);
      for (const { identity } of pairs) {
        const decrypter = new Decrypter();
        decrypter.addIdentity(identity);
        assert.ok(contentOf(size).equals(await decrypter.decrypt(file)), String(size));
      }
    }
  });

  it("decrypts the library's files, for any chunking", async () => {
    const [{ Encrypter }, cipher] = [await import("age-encryption"), await openCipher()];
    const { identity, recipient } = await keyPair();
    const encrypter = new Encrypter();
    encrypter.addRecipient(recipient);
    const by = { identities: `# a key\n${identity}\n`, passphrase: undefined };
    for (const size of sizes) {
      const file = await encrypter.encrypt(contentOf(size));
      for (const chunkSize of [1_048_576, 65_536, 1_001]) {
        const content = await collect(cipher.decrypt(inChunks(file, chunkSize), by));
        assert.ok(content.equals(contentOf(size)), String(size));
      }
    }
  });

  it("never writes the same file twice", async () => {
    const cipher = await openCipher();
    const to = { recipients: [(await keyPair()).recipient], passphrase: undefined };
    const [first, second] = [
      await encryptBytes(cipher, contentOf(100), to),
      await encryptBytes(cipher, contentOf(100), to),
    ];
    assert.notDeepEqual(first.subarray(-116), second.subarray(-116));
  });

  it("returns nothing for a wrong identity, and quotes no key", async () => {
    const cipher = await openCipher();
    const to = { recipients: [(await keyPair()).recipient], passphrase: undefined };
    const file = await encryptBytes(cipher, contentOf(100), to);
    const invalid = (await keyPair()).identity;
    const by = { identities: invalid, passphrase: undefined };
    const { given, message } = await failureOf(cipher.decrypt(inChunks(file), by));
    assert.equal(given.length, 0);
    assert.ok(!message.includes("AGE-"));
  });

  it("validates recipients before reading any content", async () => {
    const cipher = await openCipher();
    let isRead = false;
    async function* content(): AsyncGenerator<Uint8Array> {
      isRead = true;
      yield await Promise.resolve(Buffer.from("secret"));
    }
    const to = { recipients: ["age1stranger"], passphrase: undefined };
    assert.throws(() => {
      cipher.assertRecipients(to);
    }, EncryptionError);
    await assert.rejects(cipher.encrypt({ size: 6, chunks: content() }, to), EncryptionError);
    assert.equal(isRead, false);
  });

  it("closes its source when the reader stops", async () => {
    const cipher = await openCipher();
    const { identity, recipient } = await keyPair();
    const to = { recipients: [recipient], passphrase: undefined };
    const file = await encryptBytes(cipher, contentOf(300_000), to);
    let isEnded = false;
    async function* content(): AsyncGenerator<Uint8Array> {
      try {
        yield* inChunks(file, 1_000);
      } finally {
        isEnded = true;
      }
    }
    const by = { identities: identity, passphrase: undefined };
    for await (const chunk of cipher.decrypt(content(), by)) {
      assert.ok(chunk.length > 0);
      break;
    }
    // Cancellation propagates asynchronously.
    await new Promise(setImmediate);
    assert.equal(isEnded, true);
  });
});

describe("an encrypted file", () => {
  const chunkBytes = 65_536;
  const size = chunkBytes + 100;

  async function scenario() {
    const [cipher, { identity, recipient }] = [await openCipher(), await keyPair()];
    const content = contentOf(size);
    const file = await encryptBytes(cipher, content, {
      recipients: [recipient],
      passphrase: undefined,
    });
    const by = { identities: identity, passphrase: undefined };
    const decrypt = (altered: Uint8Array) =>
      failureOf(cipher.decrypt(inChunks(altered, 10_000), by));
    return {
      content,
      file,
      decrypt,
      cipher,
      by,
      headerBytes: file.length - size - 2 * 16 - 16,
    };
  }

  it("fails on any flipped bit, and yields nothing from that chunk", async () => {
    const { content, file, decrypt, headerBytes } = await scenario();
    await fc.assert(
      fc.asyncProperty(fc.nat({ max: file.length * 8 - 1 }), async (bit) => {
        const at = bit >> 3;
        const altered = Buffer.from(file);
        altered.writeUInt8(altered.readUInt8(at) ^ (1 << (bit & 7)), at);
        const { given, message } = await decrypt(altered);
        if (at >= headerBytes) assert.match(message, /content.*corrupt/);
        assert.ok(given.equals(content.subarray(0, given.length)));
        const good = Math.floor((at - headerBytes - 16) / (chunkBytes + 16)) * chunkBytes;
        assert.ok(given.length <= Math.max(0, good), `${given.length} of ${good}`);
      }),
      { numRuns: 50 },
    );
  });

  it("fails when truncated at any position", async () => {
    const { content, file, decrypt } = await scenario();
    await fc.assert(
      fc.asyncProperty(fc.nat({ max: file.length - 1 }), async (length) => {
        const { given, message } = await decrypt(file.subarray(0, length));
        assert.match(message, /truncated$/);
        assert.ok(given.length < content.length);
      }),
      { numRuns: 50 },
    );
  });

  it("is distinguished from files that are not age files", async () => {
    const { decrypt } = await scenario();
    for (const other of ["", "SQLite format 3\0".repeat(10), "age-encryption.org/v2\n-> X"]) {
      const { message } = await decrypt(Buffer.from(other));
      assert.match(message, /not an age file/);
    }
  });

  it("reports why no identity can decrypt it", async () => {
    const { file, cipher } = await scenario();
    const errorFor = async (by: Identities) =>
      (await failureOf(cipher.decrypt(inChunks(file), by))).message;
    assertLike(
      await errorFor({ identities: (await keyPair()).identity, passphrase: undefined }),
      "none of the identities …",
    );
    assertLike(
      await errorFor({ identities: "\n", passphrase: "correct horse" }),
      "… needs an age identity …",
    );
  });

  it("propagates errors of the source", async () => {
    const { file, cipher, by } = await scenario();
    const failing = async function* (): AsyncGenerator<Uint8Array> {
      yield await Promise.resolve(file.subarray(0, 100_000));
      throw new Error("the disk is gone");
    };
    const to = { recipients: [(await keyPair()).recipient], passphrase: undefined };
    const { chunks: encryptedChunks } = await cipher.encrypt({ size, chunks: failing() }, to);
    await assert.rejects(collect(encryptedChunks), /^Error: the disk is gone$/);
    await assert.rejects(collect(cipher.decrypt(failing(), by)), /^Error: the disk is gone$/);
  });
});

describe("an identity file", () => {
  const read = async (identities: string) => {
    const cipher = await openCipher();
    const { identity, recipient } = await keyPair();
    const file = await encryptBytes(cipher, contentOf(10), {
      recipients: [recipient],
      passphrase: undefined,
    });
    const by = { identities: identities.replaceAll("IDENTITY", identity), passphrase: undefined };
    return collect(cipher.decrypt(inChunks(file), by));
  };

  it("is parsed as age-keygen writes it, with any line endings", async () => {
    const { identity } = await keyPair();
    const text = `# created: today\r\n# public key: age1\r\n${identity}\r\n\r\n IDENTITY`;
    assert.ok((await read(text)).equals(contentOf(10)));
  });

  it("reports an invalid line by number without quoting it", async () => {
    const { identity, recipient } = await keyPair();
    const mistyped = `${identity.slice(0, -1)}${identity.endsWith("Q") ? "P" : "Q"}`;
    for (const invalid of [mistyped, recipient, "AGE-PLUGIN-YUBIKEY-1QQQ", "-----BEGIN"]) {
      await assert.rejects(
        read(`# keys\nIDENTITY\n${invalid}\n`),
        isEncryptionError("line 3 … identity file … not an age identity"),
      );
    }
  });
});

describe("assertRecipients", () => {
  it("rejects the zero point as a key when encrypting", async () => {
    const to = { recipients: [`age1${"q".repeat(52)}5cu47z`], passphrase: undefined };
    await assert.rejects(
      encryptBytes(await openCipher(), contentOf(1), to),
      isEncryptionError("… recipients … valid key"),
    );
  });

  it("accepts recipients or a passphrase", async () => {
    const { recipient } = await keyPair();
    assert.equal(await validationErrorFor({ recipients: [recipient] }), "");
    assert.equal(await validationErrorFor({ passphrase: "correct horse" }), "");
  });

  it("rejects no recipients, an empty passphrase, and both together", async () => {
    const { recipient } = await keyPair();
    const missing = "no recipient or passphrase …";
    assertLike(await validationErrorFor({}), missing);
    assertLike(await validationErrorFor({ passphrase: "" }), missing);
    assertLike(
      await validationErrorFor({ recipients: [recipient], passphrase: "correct horse" }),
      "… passphrase … combined",
    );
  });

  it("reports an invalid recipient by position without quoting it", async () => {
    const { recipient } = await keyPair();
    const mistyped = `${recipient.slice(0, -1)}${recipient.endsWith("q") ? "p" : "q"}`;
    for (const invalid of ["ssh-ed25519 AAAA", "age1", "", mistyped, ` ${recipient}`]) {
      assertLike(
        await validationErrorFor({ recipients: [recipient, invalid] }),
        "recipient 2 … age1…",
      );
    }
  });

  it("reports a secret key without quoting it", async () => {
    const { identity } = await keyPair();
    for (const written of [identity, identity.toLowerCase()]) {
      const message = await validationErrorFor({ recipients: [written] });
      assert.match(message, /^recipient 1 is a secret key/);
      assert.ok(!message.includes(written.slice(20, 40)));
    }
  });
});

async function validationErrorFor(to: Partial<Recipients>): Promise<string> {
  const cipher = await openCipher();
  try {
    cipher.assertRecipients({ recipients: [], passphrase: undefined, ...to });
    return "";
  } catch (error) {
    assert.ok(error instanceof EncryptionError);
    return error.message;
  }
}

const fileKey = Buffer.alloc(16, 7);
const passphrase = "corrèct horse battery";

async function wrapped(): Promise<Stanza> {
  const [stanza] = await passphraseRecipient(
    await import("age-encryption"),
    passphrase,
  ).wrapFileKey(fileKey);
  return stanza ?? assert.fail();
}

describe("a passphrase", function () {
  it("wraps a file key with a fresh salt, and only the same passphrase unwraps it", async () => {
    const [first, second] = [await wrapped(), await wrapped()];
    assert.deepEqual([first.args[0], first.args[2]], ["scrypt", "18"]);
    assert.notEqual(first.args[1], second.args[1]);
    const key = await passphraseIdentity(passphrase).unwrapFileKey([first]);
    assert.ok(fileKey.equals(key ?? assert.fail()));
    assert.equal(await passphraseIdentity("wrong horse").unwrapFileKey([first]), null);
  });

  it("does not block the event loop", async () => {
    let turns = 0;
    const timer = setInterval(() => (turns += 1), 1);
    await wrapped();
    clearInterval(timer);
    assert.ok(turns > 1);
  });

  it("ignores files without a scrypt stanza", async () => {
    const { Stanza } = await import("age-encryption");
    const other = new Stanza(["X25519", "share"], new Uint8Array(32));
    assert.equal(await passphraseIdentity(passphrase).unwrapFileKey([other]), null);
  });

  it("rejects a combined, malformed or too expensive stanza before deriving a key", async () => {
    const { Stanza } = await import("age-encryption");
    const salt = Buffer.alloc(16).toString("base64").replace(/=+$/, "");
    const body = new Uint8Array(32);
    const refused = async (stanzas: Stanza[], reason: string) => {
      await assert.rejects(
        async () => passphraseIdentity(passphrase).unwrapFileKey(stanzas),
        isEncryptionError(reason),
      );
    };
    const good = new Stanza(["scrypt", salt, "18"], body);
    await refused([good, new Stanza(["X25519", "a"], body)], "… passphrase … other recipients");
    const altered = "… header … corrupt";
    for (const factor of ["0", "018", "1e1", "", "-1"]) {
      await refused([new Stanza(["scrypt", salt, factor], body)], altered);
    }
    await refused([new Stanza(["scrypt", `${salt}=`, "18"], body)], altered);
    await refused([new Stanza(["scrypt", salt.slice(2), "18"], body)], altered);
    await refused([new Stanza(["scrypt", salt, "18", "more"], body)], altered);
    await refused([new Stanza(["scrypt", salt, "18"], new Uint8Array(31))], altered);
    const tooExpensive = "… passphrase … memory …";
    await refused([new Stanza(["scrypt", salt, "21"], body)], tooExpensive);
  });
});
