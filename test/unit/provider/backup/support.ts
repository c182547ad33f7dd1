import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tmpdir } from "node:os";
import { createHash } from "node:crypto";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { systemClock } from "../../../../provider/adapters/system/clock";
import type { Reporter } from "../../../../provider/ports";
import type { Seal } from "../../../../provider/backup/encryption/encrypt";

/** Runs the test with a folder of its own. */
export async function withFolder(test: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "talos-upgrade-backup-"));
  try {
    await test(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Runs the test with the path of a file that has these bytes. */
export async function withFile(
  bytes: Uint8Array,
  test: (path: string) => Promise<void>,
): Promise<void> {
  await withFolder(async (folder) => {
    const path = join(folder, "snapshot");
    writeFileSync(path, bytes);
    await test(path);
  });
}

const nothing = (): undefined => undefined;

/** The files and the clock of this machine, and a silent reporter. */
export const unheard = {
  files: systemFiles,
  clock: systemClock,
  reporter: { status: nothing, info: nothing, warn: nothing } satisfies Reporter,
};

/** Inverts every byte: enough to tell encrypted content from clear text. */
export const turned: Seal = ({ size, pieces }) => Promise.resolve({ size, pieces: turn(pieces) });

async function* turn(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const piece of content) yield piece.map((byte) => byte ^ 255);
}

/** Content in pieces of a length. */
export async function* pieces(
  content: Uint8Array,
  pieceBytes = 1_048_576,
): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < content.length; offset += pieceBytes) {
    yield await Promise.resolve(content.subarray(offset, offset + pieceBytes));
  }
}

export async function gathered(content: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const part of content) parts.push(part);
  return Buffer.concat(parts);
}

/** Bytes without repetition, the same for each seed, in pieces of 256 KiB. */
export async function* contentOf(size: number, seed = "a"): AsyncGenerator<Uint8Array> {
  const pieceBytes = 262_144;
  for (let offset = 0; offset < size; offset += pieceBytes) {
    const length = Math.min(pieceBytes, size - offset);
    yield await Promise.resolve(pieceAt(`${seed} ${offset.toString()}`, length));
  }
}

export async function textOf(content: AsyncIterable<Uint8Array>): Promise<string> {
  return (await gathered(content)).toString();
}

function pieceAt(name: string, length: number): Uint8Array {
  return createHash("shake256", { outputLength: length }).update(name).digest();
}
