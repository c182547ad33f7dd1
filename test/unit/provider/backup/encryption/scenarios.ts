import assert from "node:assert/strict";
import { type Recipients, type Sealing, SealingError } from "../../../../../provider/backup/ports";
import { gathered, pieces } from "../support";

/** A file as it is encrypted, which must be as long as was said before. */
export async function sealed(
  sealing: Sealing,
  content: Uint8Array,
  to: Recipients,
): Promise<Buffer> {
  const told = await sealing.seal({ size: content.length, pieces: pieces(content) }, to);
  const file = await gathered(told.pieces);
  assert.equal(file.length, told.size);
  return file;
}

/** Bytes that differ from one place to the next, the same in every run. */
export function contentOf(length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  for (let offset = 0; offset < length; offset += 1)
    bytes[offset] = (offset * 31 + (offset >> 8)) & 255;
  return bytes;
}

/** Sizes where chunks of 64 KiB begin and end. */
export const sizes = [0, 1, 65_535, 65_536, 65_537, 131_072, 300_000, 2_097_152 + 7];

/** What was given out until the error, and the error. */
export async function failureOf(
  content: AsyncIterable<Uint8Array>,
): Promise<{ readonly given: Buffer; readonly message: string }> {
  const parts: Uint8Array[] = [];
  try {
    for await (const part of content) parts.push(part);
  } catch (error) {
    assert.ok(error instanceof SealingError, String(error));
    return { given: Buffer.concat(parts), message: error.message };
  }
  throw new Error("it was read to its end");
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
