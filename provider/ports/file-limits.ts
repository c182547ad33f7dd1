import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import type { Readable } from "node:stream";

const mebibyte = 1024 * 1024;

/** The largest input files, in bytes. A larger file is refused before it is read. Listed in docs/command-line.md. */
export const fileLimits = {
  /** Credentials, keys, settings and every other file that has no limit of its own. */
  default: 4 * mebibyte,
  savedCluster: 8 * mebibyte,
  machineConfiguration: 8 * mebibyte,
  report: 16 * mebibyte,
  /** Holds every resource of a stack, not only ours. */
  stateExport: 64 * mebibyte,
} as const;

/** `4 MiB`. */
export function describeLimit(bytes: number): string {
  return bytes % mebibyte === 0 ? `${bytes / mebibyte} MiB` : `${bytes} bytes`;
}

/**
 * Throws an error with the code EFBIG for a file above the limit. Pipes and devices report no size, and a file may
 * grow, so the bytes are also counted as they arrive.
 */
export async function readUpTo(source: string | Readable, maxBytes: number): Promise<Buffer> {
  const tooLarge = (): Error =>
    Object.assign(new Error(`it is larger than the limit of ${describeLimit(maxBytes)}`), {
      code: "EFBIG",
    });
  const isPath = typeof source === "string";
  if (isPath && (await stat(source)).size > maxBytes) throw tooLarge();
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of (isPath
    ? createReadStream(source)
    : source) as AsyncIterable<Uint8Array>) {
    size += chunk.length;
    if (size > maxBytes) throw tooLarge();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
