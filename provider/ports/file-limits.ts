const mebibyte = 1024 * 1024;

/** The largest input files, in bytes. A larger file is refused before it is read. Listed in docs/command-line.md. */
export const fileLimits = {
  /** Credentials, keys, settings and every other file that has no limit of its own. */
  default: 4 * mebibyte,
  savedCluster: 8 * mebibyte,
  report: 16 * mebibyte,
  /** Holds every resource of a stack, not only ours. */
  stateExport: 64 * mebibyte,
} as const;

/** `4 MiB`. */
export function describeLimit(bytes: number): string {
  return bytes % mebibyte === 0 ? `${bytes / mebibyte} MiB` : `${bytes} bytes`;
}
