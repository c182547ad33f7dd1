import assert from "node:assert/strict";
import fc from "fast-check";
import type { Stanza } from "age-encryption";
import {
  openSealing,
  passphraseIdentity,
  passphraseRecipient,
} from "../../../../../provider/backup/encryption/age";
import {
  type Identities,
  type Recipients,
  SealingError,
} from "../../../../../provider/backup/ports";
import { contentOf, failureOf, keyPair, sealed, sizes } from "./scenarios";
import { gathered, pieces } from "../support";

describe("openSealing", function () {
  it("writes what the library reads whole, to every recipient", async () => {
    const [{ Decrypter }, sealing] = [await import("age-encryption"), await openSealing()];
    const pairs = [await keyPair(), await keyPair()];
    const to = { recipients: pairs.map(({ recipient }) => recipient), passphrase: undefined };
    for (const size of sizes) {
      const file = await sealed(sealing, contentOf(size), to);
      for (const { identity } of pairs) {
        const decrypter = new Decrypter();
        decrypter.addIdentity(identity);
        assert.ok(contentOf(size).equals(await decrypter.decrypt(file)), String(size));
      }
    }
  });

  it("reads what the library wrote whole, in whichever pieces it comes", async () => {
    const [{ Encrypter }, sealing] = [await import("age-encryption"), await openSealing()];
    const { identity, recipient } = await keyPair();
    const encrypter = new Encrypter();
    encrypter.addRecipient(recipient);
    const by = { identities: `# a key\n${identity}\n`, passphrase: undefined };
    for (const size of sizes) {
      const file = await encrypter.encrypt(contentOf(size));
      for (const pieceBytes of [1_048_576, 65_536, 1_001]) {
        const content = await gathered(sealing.unseal(pieces(file, pieceBytes), by));
        assert.ok(content.equals(contentOf(size)), String(size));
      }
    }
  });

  it("never writes the same file twice", async () => {
    const sealing = await openSealing();
    const to = { recipients: [(await keyPair()).recipient], passphrase: undefined };
    const [first, second] = [
      await sealed(sealing, contentOf(100), to),
      await sealed(sealing, contentOf(100), to),
    ];
    assert.notDeepEqual(first.subarray(-116), second.subarray(-116));
  });

  it("gives nothing to a stranger, and names no key", async () => {
    const sealing = await openSealing();
    const to = { recipients: [(await keyPair()).recipient], passphrase: undefined };
    const file = await sealed(sealing, contentOf(100), to);
    const stranger = (await keyPair()).identity;
    const by = { identities: stranger, passphrase: undefined };
    const { given, message } = await failureOf(sealing.unseal(pieces(file), by));
    assert.equal(given.length, 0);
    assert.ok(!message.includes("AGE-"));
  });

  it("reads nothing of the content before its recipients are sure", async () => {
    const sealing = await openSealing();
    let isRead = false;
    async function* content(): AsyncGenerator<Uint8Array> {
      isRead = true;
      yield await Promise.resolve(Buffer.from("secret"));
    }
    const to = { recipients: ["age1stranger"], passphrase: undefined };
    assert.throws(() => {
      sealing.assertRecipients(to);
    }, SealingError);
    await assert.rejects(sealing.seal({ size: 6, pieces: content() }, to), SealingError);
    assert.equal(isRead, false);
  });

  it("ends its content when nobody reads on", async () => {
    const sealing = await openSealing();
    const { identity, recipient } = await keyPair();
    const to = { recipients: [recipient], passphrase: undefined };
    const file = await sealed(sealing, contentOf(300_000), to);
    let isEnded = false;
    async function* content(): AsyncGenerator<Uint8Array> {
      try {
        yield* pieces(file, 1_000);
      } finally {
        isEnded = true;
      }
    }
    const by = { identities: identity, passphrase: undefined };
    for await (const piece of sealing.unseal(content(), by)) {
      assert.ok(piece.length > 0);
      break;
    }
    // Streams tell each other one after the other.
    await new Promise(setImmediate);
    assert.equal(isEnded, true);
  });
});

describe("a sealed file", () => {
  const chunkBytes = 65_536;
  const size = chunkBytes + 100;

  async function scenario() {
    const [sealing, { identity, recipient }] = [await openSealing(), await keyPair()];
    const content = contentOf(size);
    const file = await sealed(sealing, content, { recipients: [recipient], passphrase: undefined });
    const by = { identities: identity, passphrase: undefined };
    const unseal = (altered: Uint8Array) => failureOf(sealing.unseal(pieces(altered, 10_000), by));
    return { content, file, unseal, sealing, by, headerBytes: file.length - size - 2 * 16 - 16 };
  }

  it("fails where a bit is another, and gives nothing out of its chunk", async () => {
    const { content, file, unseal, headerBytes } = await scenario();
    await fc.assert(
      fc.asyncProperty(fc.nat({ max: file.length * 8 - 1 }), async (place) => {
        const at = place >> 3;
        const altered = Buffer.from(file);
        altered.writeUInt8(altered.readUInt8(at) ^ (1 << (place & 7)), at);
        const { given, message } = await unseal(altered);
        assert.ok(at < headerBytes || message === "its content was altered or cut off");
        assert.ok(given.equals(content.subarray(0, given.length)));
        const good = Math.floor((at - headerBytes - 16) / (chunkBytes + 16)) * chunkBytes;
        assert.ok(given.length <= Math.max(0, good), `${given.length} of ${good}`);
      }),
      { numRuns: 50 },
    );
  });

  it("fails where it is cut off, wherever that is", async () => {
    const { content, file, unseal } = await scenario();
    await fc.assert(
      fc.asyncProperty(fc.nat({ max: file.length - 1 }), async (length) => {
        const { given, message } = await unseal(file.subarray(0, length));
        assert.match(message, /cut off$/);
        assert.ok(given.length < content.length);
      }),
      { numRuns: 50 },
    );
  });

  it("is told from what age never wrote", async () => {
    const { unseal } = await scenario();
    for (const other of ["", "SQLite format 3\0".repeat(10), "age-encryption.org/v2\n-> X"]) {
      const { message } = await unseal(Buffer.from(other));
      assert.match(message, /^it was not encrypted by age, or/);
    }
  });

  it("tells why it is given to nobody of those who ask", async () => {
    const { file, sealing } = await scenario();
    const complaint = async (by: Identities) =>
      (await failureOf(sealing.unseal(pieces(file), by))).message;
    assert.equal(
      await complaint({ identities: (await keyPair()).identity, passphrase: undefined }),
      "none of the identities can decrypt it",
    );
    assert.equal(
      await complaint({ identities: "\n", passphrase: "correct horse" }),
      "it needs an age identity, and you gave none",
    );
  });

  it("passes on what its content fails with", async () => {
    const { file, sealing, by } = await scenario();
    const failing = async function* (): AsyncGenerator<Uint8Array> {
      yield await Promise.resolve(file.subarray(0, 100_000));
      throw new Error("the disk is gone");
    };
    const to = { recipients: [(await keyPair()).recipient], passphrase: undefined };
    const { pieces: sealedPieces } = await sealing.seal({ size, pieces: failing() }, to);
    await assert.rejects(gathered(sealedPieces), /^Error: the disk is gone$/);
    await assert.rejects(gathered(sealing.unseal(failing(), by)), /^Error: the disk is gone$/);
  });
});

describe("the identities of a file", () => {
  const read = async (identities: string) => {
    const sealing = await openSealing();
    const { identity, recipient } = await keyPair();
    const file = await sealed(sealing, contentOf(10), {
      recipients: [recipient],
      passphrase: undefined,
    });
    const by = { identities: identities.replaceAll("IDENTITY", identity), passphrase: undefined };
    return gathered(sealing.unseal(pieces(file), by));
  };

  it("are read as age-keygen writes them, with any line ends", async () => {
    const { identity } = await keyPair();
    const text = `# created: today\r\n# public key: age1\r\n${identity}\r\n\r\n IDENTITY`;
    assert.ok((await read(text)).equals(contentOf(10)));
  });

  it("are told by the number of a line that is none, and never quoted", async () => {
    const { identity, recipient } = await keyPair();
    const mistyped = `${identity.slice(0, -1)}${identity.endsWith("Q") ? "P" : "Q"}`;
    for (const stranger of [mistyped, recipient, "AGE-PLUGIN-YUBIKEY-1QQQ", "-----BEGIN"]) {
      await assert.rejects(
        read(`# keys\nIDENTITY\n${stranger}\n`),
        new SealingError("line 3 of the identities is not an age identity"),
      );
    }
  });
});

describe("assertRecipients", () => {
  it("refuses the zero point when something is encrypted to it, which is no key", async () => {
    const to = { recipients: [`age1${"q".repeat(52)}5cu47z`], passphrase: undefined };
    await assert.rejects(
      sealed(await openSealing(), contentOf(1), to),
      new SealingError("one of the recipients is not a valid key"),
    );
  });

  it("takes recipients, and a passphrase", async () => {
    const { recipient } = await keyPair();
    assert.equal(await complaintAbout({ recipients: [recipient] }), "");
    assert.equal(await complaintAbout({ passphrase: "correct horse" }), "");
  });

  it("refuses nobody, an empty passphrase, and both", async () => {
    const { recipient } = await keyPair();
    const nobody = "there is neither a recipient nor a passphrase to encrypt to";
    assert.equal(await complaintAbout({}), nobody);
    assert.equal(await complaintAbout({ passphrase: "" }), nobody);
    assert.equal(
      await complaintAbout({ recipients: [recipient], passphrase: "correct horse" }),
      "a file is encrypted either to recipients or with a passphrase",
    );
  });

  it("tells the place of what is no recipient, and quotes nothing", async () => {
    const { recipient } = await keyPair();
    const mistyped = `${recipient.slice(0, -1)}${recipient.endsWith("q") ? "p" : "q"}`;
    for (const stranger of ["ssh-ed25519 AAAA", "age1", "", mistyped, ` ${recipient}`]) {
      assert.equal(
        await complaintAbout({ recipients: [recipient, stranger] }),
        "recipient 2 is not an age recipient such as age1…",
      );
    }
  });

  it("tells that an identity is secret, and does not tell it", async () => {
    const { identity } = await keyPair();
    for (const written of [identity, identity.toLowerCase()]) {
      const complaint = await complaintAbout({ recipients: [written] });
      assert.match(complaint, /^recipient 1 is a secret identity/);
      assert.ok(!complaint.includes(written.slice(20, 40)));
    }
  });
});

async function complaintAbout(to: Partial<Recipients>): Promise<string> {
  const sealing = await openSealing();
  try {
    sealing.assertRecipients({ recipients: [], passphrase: undefined, ...to });
    return "";
  } catch (error) {
    assert.ok(error instanceof SealingError);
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
  it("wraps a file key for itself alone, with another salt every time", async () => {
    const [first, second] = [await wrapped(), await wrapped()];
    assert.deepEqual([first.args[0], first.args[2]], ["scrypt", "18"]);
    assert.notEqual(first.args[1], second.args[1]);
    const key = await passphraseIdentity(passphrase).unwrapFileKey([first]);
    assert.ok(fileKey.equals(key ?? assert.fail()));
    assert.equal(await passphraseIdentity("wrong horse").unwrapFileKey([first]), null);
  });

  it("lets other things go on while it is tried", async () => {
    let turns = 0;
    const timer = setInterval(() => (turns += 1), 1);
    await wrapped();
    clearInterval(timer);
    assert.ok(turns > 1);
  });

  it("has nothing to say of a file without one", async () => {
    const { Stanza } = await import("age-encryption");
    const other = new Stanza(["X25519", "share"], new Uint8Array(32));
    assert.equal(await passphraseIdentity(passphrase).unwrapFileKey([other]), null);
  });

  it("refuses a stanza that stands beside others, is none or costs too much, before it tries", async () => {
    const { Stanza } = await import("age-encryption");
    const salt = Buffer.alloc(16).toString("base64").replace(/=+$/, "");
    const body = new Uint8Array(32);
    const refused = async (stanzas: Stanza[], reason: string) => {
      await assert.rejects(
        async () => passphraseIdentity(passphrase).unwrapFileKey(stanzas),
        new SealingError(reason),
      );
    };
    const good = new Stanza(["scrypt", salt, "18"], body);
    await refused(
      [good, new Stanza(["X25519", "a"], body)],
      "its header has more than a passphrase",
    );
    const altered = "its header was altered";
    for (const factor of ["0", "018", "1e1", "", "-1"]) {
      await refused([new Stanza(["scrypt", salt, factor], body)], altered);
    }
    await refused([new Stanza(["scrypt", `${salt}=`, "18"], body)], altered);
    await refused([new Stanza(["scrypt", salt.slice(2), "18"], body)], altered);
    await refused([new Stanza(["scrypt", salt, "18", "more"], body)], altered);
    await refused([new Stanza(["scrypt", salt, "18"], new Uint8Array(31))], altered);
    const tooDear = "checking its passphrase would take more memory than allowed";
    await refused([new Stanza(["scrypt", salt, "21"], body)], tooDear);
  });
});
