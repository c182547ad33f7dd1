import { createCipheriv, createDecipheriv, randomBytes, scrypt } from "node:crypto";
import type * as age from "age-encryption";
import type { Identity, Recipient, Stanza } from "age-encryption";
import {
  type Identities,
  type Recipients,
  type Cipher,
  EncryptionError,
  type SizedContent,
} from "../ports";
import { watchFailure } from "../../ports/waiting";

/** The library's errors quote keys, so they are never propagated. */
type AgeLibrary = typeof age;

/**
 * Encrypts with the age library. A passphrase costs 256 MiB of memory and about a second per file, which makes
 * guessing expensive.
 */
export async function openCipher(): Promise<Cipher> {
  const [library, { bech32 }] = await Promise.all([
    import("age-encryption"),
    import("@scure/base"),
  ]);
  return {
    assertRecipients: (to) => {
      assertRecipients(library, to);
    },
    generateIdentity: () => library.generateX25519Identity(),
    identityFrom: (key) => bech32.encodeFromBytes("AGE-SECRET-KEY-", key).toUpperCase(),
    recipientsOf: async (identities) =>
      Promise.all(identityLines(library, identities).map(library.identityToRecipient)),
    encrypt: (content, to) => encrypt(library, content, to),
    decrypt: (content, by) => decrypt(library, content, by),
  };
}

async function encrypt(
  library: AgeLibrary,
  { size, chunks }: SizedContent,
  to: Recipients,
): Promise<SizedContent> {
  assertRecipients(library, to);
  const encrypter = new library.Encrypter();
  for (const recipient of to.recipients) encrypter.addRecipient(recipient);
  if (to.passphrase !== undefined) {
    encrypter.addRecipient(passphraseRecipient(library, to.passphrase));
  }
  try {
    const encrypted = await encrypter.encrypt(ReadableStream.from(chunks));
    return { size: encrypted.size(size), chunks: encrypted };
  } catch (error) {
    if (error instanceof EncryptionError) throw error;
    // A well-formed recipient can still be an invalid key.
    throw new EncryptionError("one of the recipients is not a valid key");
  }
}

/**
 * Adds the variants that earlier releases encrypted with: they kept a byte-order mark as part of the passphrase, and
 * replaced each non-ASCII character of a Latin-1 file.
 */
function passphrasesOf({ passphrase }: Identities): ReadonlySet<string> {
  if (passphrase === undefined) return new Set();
  const replaced = passphrase.replace(/[^\0-\x7f]/g, "\ufffd");
  return new Set([passphrase, `\ufeff${passphrase}`, replaced]);
}

async function* decrypt(
  library: AgeLibrary,
  content: AsyncIterable<Uint8Array>,
  by: Identities,
): AsyncGenerator<Uint8Array> {
  const decrypter = new library.Decrypter();
  for (const identity of identityLines(library, by.identities)) decrypter.addIdentity(identity);
  for (const each of passphrasesOf(by)) decrypter.addIdentity(passphraseIdentity(each));
  let failure = new EncryptionError("it is not an age file, or its header is corrupt or truncated");
  decrypter.addIdentity({
    // Called last, if no identity matched.
    unwrapFileKey: (stanzas: readonly age.Stanza[]) => {
      failure = describeMismatch(stanzas, by);
      return null;
    },
  });
  const watched = watchFailure(content);
  const source = watched.chunks[Symbol.asyncIterator]();
  try {
    const clear = await decrypter.decrypt(
      ReadableStream.from({ [Symbol.asyncIterator]: () => source }),
    );
    failure = new EncryptionError("its content is corrupt or truncated");
    yield* clear;
  } catch (error) {
    watched.rethrow();
    throw error instanceof EncryptionError ? error : failure;
  } finally {
    // The library does not release its source when it fails, or when the reader stops early.
    void source.return?.().catch(() => undefined);
  }
}

function describeMismatch(stanzas: readonly age.Stanza[], by: Identities): EncryptionError {
  const usesPassphrase = stanzas.some(({ args }) => args[0] === "scrypt");
  if (usesPassphrase && by.passphrase === undefined) {
    return new EncryptionError("it needs a passphrase, and none was provided");
  }
  if (usesPassphrase) return new EncryptionError("the passphrase is wrong");
  if (by.identities.trim() === "")
    return new EncryptionError("it needs an age identity, and none was provided", true);
  return new EncryptionError("none of the identities can decrypt it", true);
}

/** Throws EncryptionError for an invalid recipient, or none. */
function assertRecipients(library: AgeLibrary, to: Recipients): void {
  const { recipients, passphrase } = to;
  if (recipients.length === 0 && !passphrase) {
    throw new EncryptionError("no recipient or passphrase was provided");
  }
  if (recipients.length > 0 && passphrase !== undefined) {
    // https://c2sp.org/age: a scrypt recipient stanza must be the only one.
    throw new EncryptionError("recipients and a passphrase cannot be combined");
  }
  for (const [index, recipient] of recipients.entries()) {
    assertRecipient(library, recipient, index + 1);
  }
}

// Recipients are never quoted, because one may be a secret key pasted by accident.
function assertRecipient({ Encrypter }: AgeLibrary, recipient: string, position: number): void {
  if (/^age-(secret-key|plugin)-/i.test(recipient)) {
    throw new EncryptionError(
      `recipient ${position} is a secret key; use its public key, which age-keygen -y prints`,
    );
  }
  try {
    new Encrypter().addRecipient(recipient);
  } catch {
    throw new EncryptionError(`recipient ${position} is not an age recipient such as age1…`);
  }
}

/** Parses an age identity file. Throws EncryptionError with the number of an invalid line. */
function identityLines({ Decrypter }: AgeLibrary, text: string): readonly string[] {
  const identities: string[] = [];
  for (const [index, line] of text.split("\n").entries()) {
    const identity = line.trim();
    if (identity === "" || identity.startsWith("#")) continue;
    try {
      new Decrypter().addIdentity(identity);
    } catch {
      // The library's message quotes the identity.
      throw new EncryptionError(
        `line ${index + 1} of the identity file is not an age identity`,
        true,
      );
    }
    identities.push(identity);
  }
  return identities;
}

// The scrypt stanza of age-encryption.org/v1 (https://c2sp.org/age). age-encryption 0.3.1 implements it with the same
// work factors, but calls a synchronous JavaScript scrypt that cannot be replaced. That blocks the event loop for
// seconds per file, including Lease renewals and signal handlers. Node's scrypt runs in the thread pool.

const tagBytes = 16;
const label = "age-encryption.org/v1/scrypt";
const saltBytes = 16;
/** 1 KiB × 2^18 of memory, the default of age (age v1.3.2 scrypt.go, NewScryptRecipient). */
const workFactor = 18;
/** Limits the memory that an untrusted file can demand to 1 GiB. */
const maxWorkFactor = 20;

export function passphraseRecipient(
  { Stanza }: Pick<typeof age, "Stanza">,
  passphrase: string,
): Recipient {
  return {
    wrapFileKey: async (fileKey) => {
      const salt = randomBytes(saltBytes);
      const key = await deriveKey(passphrase, salt, workFactor);
      const cipher = createCipheriv("chacha20-poly1305", key, zeroNonce(), aead);
      const body = [cipher.update(fileKey), cipher.final(), cipher.getAuthTag()];
      return [new Stanza(["scrypt", base64(salt), String(workFactor)], Buffer.concat(body))];
    },
  };
}

/** Returns null for a wrong passphrase. Throws EncryptionError if the work factor is too high. */
export function passphraseIdentity(passphrase: string): Identity {
  return {
    unwrapFileKey: async (stanzas) => {
      const stanza = stanzas.find(({ args }) => args[0] === "scrypt");
      if (stanza === undefined) return null;
      if (stanzas.length > 1)
        throw new EncryptionError("its header combines a passphrase with other recipients");
      const { salt, factor } = parametersOf(stanza);
      return unwrap(await deriveKey(passphrase, salt, factor), stanza.body);
    },
  };
}

function parametersOf({ args, body }: Stanza): { readonly salt: Buffer; readonly factor: number } {
  const [, saltText = "", factorText = ""] = args;
  const salt = Buffer.from(saltText, "base64");
  const isWellFormed =
    args.length === 3 &&
    salt.length === saltBytes &&
    base64(salt) === saltText &&
    /^[1-9]\d*$/.test(factorText) &&
    body.length === 2 * tagBytes;
  if (!isWellFormed) throw new EncryptionError("its header is corrupt");
  const factor = Number(factorText);
  if (factor > maxWorkFactor) {
    throw new EncryptionError("checking its passphrase would take more memory than allowed");
  }
  return { salt, factor };
}

function deriveKey(passphrase: string, salt: Uint8Array, factor: number): Promise<Buffer> {
  const cost = 2 ** factor;
  const bytes = 1_024 * cost;
  return new Promise((resolve, reject) => {
    scrypt(
      passphrase,
      Buffer.concat([Buffer.from(label), salt]),
      32,
      { cost, blockSize: 8, parallelization: 1, maxmem: bytes + 1_048_576 },
      (error, key) => {
        if (error === null) resolve(key);
        else
          reject(
            new EncryptionError("there is not enough memory to derive a key from the passphrase"),
          );
      },
    );
  });
}

function unwrap(key: Uint8Array, body: Uint8Array): Uint8Array | null {
  const decipher = createDecipheriv("chacha20-poly1305", key, zeroNonce(), aead);
  decipher.setAuthTag(body.subarray(-tagBytes));
  const fileKey = decipher.update(body.subarray(0, -tagBytes));
  try {
    decipher.final();
    return new Uint8Array(fileKey);
  } catch {
    return null;
  }
}

const aead = { authTagLength: tagBytes };

/** A zero nonce is safe, because each key is used only once. */
function zeroNonce(): Uint8Array {
  return new Uint8Array(12);
}

function base64(bytes: Buffer): string {
  return bytes.toString("base64").replace(/=+$/, "");
}
