import { createHash } from "node:crypto";
import type { BackupPorts, Clock, Files, Reporter } from "../ports";
import { type BackupStore, StoreError } from "./ports";

/** Size and checksum of content. */
export interface Tally {
  /** Bytes. */
  readonly size: number;
  /** Hexadecimal SHA-256. */
  readonly sha256: string;
}

interface Tallied {
  /** The same content, to be read once. */
  readonly content: AsyncIterable<Uint8Array>;
  /** To be called when all of it has passed. */
  readonly tally: () => Tally;
}

/** Counts and hashes content while it is read. */
export function tallied(content: AsyncIterable<Uint8Array>): Tallied {
  const { add, tally } = startTally();
  const passing = async function* () {
    for await (const piece of content) {
      add(piece);
      yield piece;
    }
  };
  return { content: passing(), tally };
}

/** Reads all of the content. */
export async function tallyOf(content: AsyncIterable<Uint8Array>): Promise<Tally> {
  const { add, tally } = startTally();
  for await (const piece of content) add(piece);
  return tally();
}

export function tallyOfBytes(bytes: Uint8Array): Tally {
  const { add, tally } = startTally();
  add(bytes);
  return tally();
}

function startTally() {
  const hash = createHash("sha256");
  let size = 0;
  let sha256: string | undefined;
  return {
    add: (piece: Uint8Array): void => {
      hash.update(piece);
      size += piece.length;
    },
    tally: (): Tally => ({ size, sha256: (sha256 ??= hash.digest("hex")) }),
  };
}

/** Content of one piece. */
export async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}

/** Reads a written file back. Throws StoreError where it differs from what was written. */
export async function readBack(
  ports: Pick<BackupPorts, "clock" | "reporter">,
  store: Pick<BackupStore, "place" | "placeOf" | "read">,
  {
    name,
    size,
    sha256,
    signal,
  }: Tally & { readonly name: string; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const told = { what: `reading the backup back from ${store.place}`, total: size };
  const found = await tallyOf(tellPassing(ports, store.read(name, { signal }), told));
  if (found.size === size && found.sha256 === sha256) return;
  throw new StoreError(
    `the file at ${store.placeOf(name)} differs from what was written: ${String(found.size)} bytes of ${String(size)}, SHA-256 ${found.sha256} and not ${sha256}`,
  );
}

interface Transfer {
  /** Such as `storing the backup in s3://backups`. */
  readonly what: string;
  /** Bytes; undefined where that is not known. */
  readonly total?: number | undefined;
}

type TellingPorts = { readonly clock: Clock; readonly reporter: Reporter };

/** Pause between two reports: where output is no terminal, each is a line that stays. */
const tellingMs = 10_000;

/** Pause between two looks at a file that grows. */
const lookingMs = 2_000;

/** The same content; reports how much of it has passed. */
export async function* tellPassing(
  ports: TellingPorts,
  content: AsyncIterable<Uint8Array>,
  transfer: Transfer,
): AsyncGenerator<Uint8Array> {
  const tell = teller(ports, transfer);
  let passed = 0;
  for await (const piece of content) {
    passed += piece.length;
    tell(passed);
    yield piece;
  }
}

/** The result of `work`; reports meanwhile how large the file is that it writes. */
export async function tellGrowing<Result>(
  ports: TellingPorts & { readonly files: Pick<Files, "size"> },
  { path, ...transfer }: Transfer & { readonly path: string },
  work: Promise<Result>,
): Promise<Result> {
  const tell = teller(ports, transfer);
  const ended = work.then(
    () => true,
    () => true,
  );
  const pause = () => ports.clock.sleep(lookingMs).then(() => false);
  while (!(await Promise.race([ended, pause()]))) {
    tell((await ports.files.size(path).catch(() => undefined)) ?? 0);
  }
  return work;
}

function teller({ clock, reporter }: TellingPorts, transfer: Transfer): (bytes: number) => void {
  let last = { at: clock.now(), bytes: 0 };
  return (bytes) => {
    const at = clock.now();
    if (at - last.at < tellingMs) return;
    const perSecond = (bytes - last.bytes) / ((at - last.at) / 1000);
    last = { at, bytes };
    reporter.status(describe(transfer, bytes, perSecond));
  };
}

function describe({ what, total }: Transfer, bytes: number, perSecond: number): string {
  const all = total === undefined ? "" : ` of ${mebibytes(total)}`;
  return `${what}: ${mebibytes(bytes)}${all} MiB, ${mebibytes(perSecond)} MiB/s`;
}

function mebibytes(bytes: number): string {
  const amount = bytes / 1_048_576;
  return amount < 10 ? amount.toFixed(1) : amount.toFixed(0);
}
