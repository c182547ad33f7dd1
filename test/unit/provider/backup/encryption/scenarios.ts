import assert from "node:assert/strict";
import {
  type Recipients,
  type Cipher,
  EncryptionError,
} from "../../../../../provider/backup/ports";
import { collect, inChunks } from "../support";

/** Encrypts content, and checks that the result has the announced size. */
export async function encryptBytes(
  cipher: Cipher,
  content: Uint8Array,
  to: Recipients,
): Promise<Buffer> {
  const result = await cipher.encrypt({ size: content.length, chunks: inChunks(content) }, to);
  const file = await collect(result.chunks);
  assert.equal(file.length, result.size);
  return file;
}

/** Deterministic, non-uniform bytes. */
export function contentOf(length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  for (let offset = 0; offset < length; offset += 1)
    bytes[offset] = (offset * 31 + (offset >> 8)) & 255;
  return bytes;
}

/** Sizes around the boundaries of 64 KiB chunks. */
export const sizes = [0, 1, 65_535, 65_536, 65_537, 131_072, 300_000, 2_097_152 + 7];

/** Returns the output before the error, and the error's message. */
export async function failureOf(
  content: AsyncIterable<Uint8Array>,
): Promise<{ readonly given: Buffer; readonly message: string }> {
  const parts: Uint8Array[] = [];
  try {
    for await (const part of content) parts.push(part);
  } catch (error) {
    assert.ok(error instanceof EncryptionError, String(error));
    return { given: Buffer.concat(parts), message: error.message };
  }
  throw new Error("expected an error");
}

interface KeyPair {
  readonly identity: string;
  readonly recipient: string;
}

export async function keyPair(): Promise<KeyPair> {
  const age = await import("age-encryption");
  const identity = await age.generateX25519Identity();
  return { identity, recipient: await age.identityToRecipient(identity) };
}
