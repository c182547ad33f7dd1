import { createCipheriv, createDecipheriv, randomBytes, scrypt } from "node:crypto";
import type * as age from "age-encryption";
import type { Identity, Recipient, Stanza } from "age-encryption";
import {
  type Identities,
  type Recipients,
  type Sealing,
  SealingError,
  type SizedContent,
} from "../ports";

/** Its errors quote keys, so they are never passed on. */
type AgeLibrary = typeof age;

/**
 * Encryption with the age library, and passphrases with Node. A passphrase costs 256 MiB of memory and about a second
 * per file: that makes guessing expensive.
 */
export async function openSealing(): Promise<Sealing> {
  const library = await import("age-encryption");
  return {
    assertRecipients: (to) => {
      assertRecipients(library, to);
    },
    seal: (content, to) => seal(library, content, to),
    unseal: (content, by) => unseal(library, content, by),
  };
}

async function seal(
  library: AgeLibrary,
  { size, pieces }: SizedContent,
  to: Recipients,
): Promise<SizedContent> {
  assertRecipients(library, to);
  const encrypter = new library.Encrypter();
  for (const recipient of to.recipients) encrypter.addRecipient(recipient);
  if (to.passphrase !== undefined) {
    encrypter.addRecipient(passphraseRecipient(library, to.passphrase));
  }
  try {
    const sealed = await encrypter.encrypt(ReadableStream.from(pieces));
    return { size: sealed.size(size), pieces: sealed };
  } catch (error) {
    if (error instanceof SealingError) throw error;
    // A well-formed recipient can still be an invalid key.
    throw new SealingError("one of the recipients is not a valid key");
  }
}

/**
 * Earlier releases treated a byte-order mark as part of the passphrase, and replaced each non-ASCII character of a
 * Latin-1 file.
 */
function passphrasesOf({ passphrase }: Identities): ReadonlySet<string> {
  if (passphrase === undefined) return new Set();
  const foreign = passphrase.replace(/[^\0-\x7f]/g, "\ufffd");
  return new Set([passphrase, `\ufeff${passphrase}`, foreign]);
}

async function* unseal(
  library: AgeLibrary,
  content: AsyncIterable<Uint8Array>,
  by: Identities,
): AsyncGenerator<Uint8Array> {
  const decrypter = new library.Decrypter();
  for (const identity of identityLines(library, by.identities)) decrypter.addIdentity(identity);
  for (const each of passphrasesOf(by)) decrypter.addIdentity(passphraseIdentity(each));
  let complaint = "it was not encrypted by age, or its header was altered or cut off";
  decrypter.addIdentity({
    // Asked last, when no identity matched.
    unwrapFileKey: (stanzas: readonly age.Stanza[]) => {
      complaint = describeStranger(stanzas, by);
      return null;
    },
  });
  const watched = watchFailure(content);
  try {
    const clear = await decrypter.decrypt(ReadableStream.from(watched.content));
    complaint = "its content was altered or cut off";
    yield* clear;
  } catch (error) {
    watched.rethrow();
    throw error instanceof SealingError ? error : new SealingError(complaint);
  }
}

function describeStranger(stanzas: readonly age.Stanza[], by: Identities): string {
  const isOfPassphrase = stanzas.some(({ args }) => args[0] === "scrypt");
  if (isOfPassphrase && by.passphrase === undefined) {
    return "it needs a passphrase, and you gave none";
  }
  if (isOfPassphrase) return "the passphrase is wrong";
  if (by.identities.trim() === "") return "it needs an age identity, and you gave none";
  return "none of the identities can decrypt it";
}

/** Keeps failures of the content apart from those of the encryption. */
function watchFailure(content: AsyncIterable<Uint8Array>) {
  let failure: { readonly error: unknown } | undefined;
  const watch = async function* () {
    try {
      yield* content;
    } catch (error) {
      failure = { error };
      throw error;
    }
  };
  return {
    content: watch(),
    rethrow: () => {
      if (failure !== undefined) throw failure.error;
    },
  };
}

/** Throws SealingError for an invalid recipient, or none. */
function assertRecipients(library: AgeLibrary, to: Recipients): void {
  const { recipients, passphrase } = to;
  if (recipients.length === 0 && !passphrase) {
    throw new SealingError("there is neither a recipient nor a passphrase to encrypt to");
  }
  if (recipients.length > 0 && passphrase !== undefined) {
    // https://c2sp.org/age: a scrypt recipient stanza must be the only one.
    throw new SealingError("a file is encrypted either to recipients or with a passphrase");
  }
  for (const [index, recipient] of recipients.entries()) {
    assertRecipient(library, recipient, index + 1);
  }
}

// Recipients are never quoted: one may be an identity in the wrong place.
function assertRecipient({ Encrypter }: AgeLibrary, recipient: string, place: number): void {
  if (/^age-(secret-key|plugin)-/i.test(recipient)) {
    throw new SealingError(
      `recipient ${place} is a secret identity; write its recipient, which age-keygen -y prints`,
    );
  }
  try {
    new Encrypter().addRecipient(recipient);
  } catch {
    throw new SealingError(`recipient ${place} is not an age recipient such as age1…`);
  }
}

/** Identities in an age identity file. Throws SealingError with the number of a wrong line. */
function identityLines({ Decrypter }: AgeLibrary, text: string): readonly string[] {
  const identities: string[] = [];
  for (const [index, line] of text.split("\n").entries()) {
    const identity = line.trim();
    if (identity === "" || identity.startsWith("#")) continue;
    try {
      new Decrypter().addIdentity(identity);
    } catch {
      // The library's message quotes the identity.
      throw new SealingError(`line ${index + 1} of the identities is not an age identity`);
    }
    identities.push(identity);
  }
  return identities;
}

// The scrypt stanza of age-encryption.org/v1 (https://c2sp.org/age), with Node's scrypt: the library's own runs in
// JavaScript and would block everything for seconds, even the renewal of a lease.

const tagBytes = 16;
const label = "age-encryption.org/v1/scrypt";
const saltBytes = 16;
/** Memory: 1 KiB × 2^18, as age itself does it (age v1.3.2 scrypt.go, NewScryptRecipient). */
const workFactor = 18;
/** 1 GiB: a file from elsewhere must not demand more. */
const highestWorkFactor = 20;

export function passphraseRecipient(
  { Stanza }: Pick<typeof age, "Stanza">,
  passphrase: string,
): Recipient {
  return {
    wrapFileKey: async (fileKey) => {
      const salt = randomBytes(saltBytes);
      const key = await keyOf(passphrase, salt, workFactor);
      const cipher = createCipheriv("chacha20-poly1305", key, noNonce(), aead);
      const body = [cipher.update(fileKey), cipher.final(), cipher.getAuthTag()];
      return [new Stanza(["scrypt", base64(salt), String(workFactor)], Buffer.concat(body))];
    },
  };
}

/** Returns null for another passphrase. Throws SealingError if trying would cost too much. */
export function passphraseIdentity(passphrase: string): Identity {
  return {
    unwrapFileKey: async (stanzas) => {
      const stanza = stanzas.find(({ args }) => args[0] === "scrypt");
      if (stanza === undefined) return null;
      if (stanzas.length > 1) throw new SealingError("its header has more than a passphrase");
      const { salt, factor } = parametersOf(stanza);
      return unwrap(await keyOf(passphrase, salt, factor), stanza.body);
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
  if (!isWellFormed) throw new SealingError("its header was altered");
  const factor = Number(factorText);
  if (factor > highestWorkFactor) {
    throw new SealingError("checking its passphrase would take more memory than allowed");
  }
  return { salt, factor };
}

function keyOf(passphrase: string, salt: Uint8Array, factor: number): Promise<Buffer> {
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
        else reject(new SealingError("there is not enough memory for its passphrase"));
      },
    );
  });
}

function unwrap(key: Uint8Array, body: Uint8Array): Uint8Array | null {
  const decipher = createDecipheriv("chacha20-poly1305", key, noNonce(), aead);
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

/** Each key is used only once. */
function noNonce(): Uint8Array {
  return new Uint8Array(12);
}

function base64(bytes: Buffer): string {
  return bytes.toString("base64").replace(/=+$/, "");
}
