import { createHash } from "node:crypto";
import { type Cipher, EncryptionError } from "../../provider/backup/ports";

let generated = 0;

/**
 * Stands in for age, whose work on other threads cannot run in virtual time. It protects nothing: a file lists its
 * recipients in the first line, and the rest is inverted. But it hides the content from a search, and opens only with
 * a matching identity.
 */
export const memoryCipher: Cipher = {
  assertRecipients: () => undefined,
  generateIdentity: () => Promise.resolve(identityFrom(Buffer.from(String((generated += 1))))),
  identityFrom,
  recipientsOf: (identities) => Promise.resolve(recipientsOf(identities)),
  encrypt: ({ size, chunks }, { recipients, passphrase }) => {
    const keys = passphrase === undefined ? recipients : [recipientOf(passphrase)];
    const header = Buffer.from(`${keys.join(" ")}\n`);
    const encrypted = async function* () {
      yield header;
      for await (const chunk of chunks) yield invert(chunk);
    };
    return Promise.resolve({ size: header.length + size, chunks: encrypted() });
  },
  decrypt: async function* (content, { identities, passphrase }) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of content) chunks.push(chunk);
    const file = Buffer.concat(chunks);
    const end = file.indexOf("\n");
    const keys = file.subarray(0, end).toString().split(" ");
    const own = [...recipientsOf(identities), recipientOf(passphrase ?? "")];
    if (!own.some((key) => keys.includes(key)))
      throw new EncryptionError("none of the identities can decrypt it", true);
    yield invert(file.subarray(end + 1));
  },
};

function identityFrom(bytes: Uint8Array): string {
  return `AGE-SECRET-KEY-1${Buffer.from(bytes).toString("hex").toUpperCase()}`;
}

function recipientsOf(identities: string): readonly string[] {
  return (identities.match(/^AGE-SECRET-KEY-\w+/gm) ?? []).map(recipientOf);
}

function recipientOf(secret: string): string {
  return `age1${createHash("sha256").update(secret).digest("hex")}`;
}

function invert(bytes: Uint8Array): Uint8Array {
  const inverted = new Uint8Array(bytes.length);
  for (let index = 0; index < bytes.length; index += 1) inverted[index] = ~(bytes[index] ?? 0);
  return inverted;
}
