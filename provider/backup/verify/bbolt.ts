/** Reads `length` bytes at `offset`; fewer at the end of the file. */
export type ReadRange = (offset: number, length: number) => Promise<Uint8Array>;

/** A bbolt database, read page by page. */
export interface BboltFile {
  readonly read: ReadRange;
  /** In bytes. */
  readonly pageSize: number;
  /** Page id of the root bucket's tree. */
  readonly root: bigint;
  /** One more than the highest page id in use. */
  readonly highWaterMark: bigint;
  readonly transaction: bigint;
}

/** The message describes the corruption and its location, never stored content. */
export class BboltError extends Error {
  override readonly name = "BboltError";
}

// Layout of the file: bbolt v1.4.3 internal/common/{page,meta}.go. All numbers are little-endian.
const magic = 0xed0cdaed;
const version = 2;
const pageHeaderBytes = 16;
const metaBytes = 64;
const checksummedBytes = 56;

/** bbolt also tries these when the first meta page is corrupt. */
const possiblePageSizes = Array.from({ length: 15 }, (_, power) => 1024 << power);

/** Opens the newest valid state. Throws BboltError if neither meta page is valid. */
export async function openBbolt(read: ReadRange): Promise<BboltFile> {
  const first = await readMeta(read, 0);
  const second = await readSecondMeta(read, first?.pageSize);
  const metas = [first, second].filter((meta) => meta !== undefined);
  const newest = metas.sort((left, right) => Number(right.transaction - left.transaction))[0];
  if (newest === undefined) {
    throw new BboltError("it is not a bbolt database: neither of its two meta pages is valid");
  }
  return newest;
}

async function readSecondMeta(
  read: ReadRange,
  pageSize: number | undefined,
): Promise<BboltFile | undefined> {
  for (const size of pageSize === undefined ? possiblePageSizes : [pageSize]) {
    const meta = await readMeta(read, size);
    if (meta?.pageSize === size) return meta;
  }
  return undefined;
}

async function readMeta(read: ReadRange, offset: number): Promise<BboltFile | undefined> {
  const bytes = await read(offset + pageHeaderBytes, metaBytes);
  if (bytes.length < metaBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const isValid =
    view.getUint32(0, true) === magic &&
    view.getUint32(4, true) === version &&
    view.getBigUint64(checksummedBytes, true) === fnv64a(bytes.subarray(0, checksummedBytes));
  if (!isValid) return undefined;
  const pageSize = view.getUint32(8, true);
  if (!possiblePageSizes.includes(pageSize)) return undefined;
  return {
    read,
    pageSize,
    root: view.getBigUint64(16, true),
    highWaterMark: view.getBigUint64(40, true),
    transaction: view.getBigUint64(48, true),
  };
}

/** 64-bit FNV-1a, the checksum of meta pages. */
export function fnv64a(bytes: Uint8Array): bigint {
  return bytes.reduce(
    (hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n),
    0xcbf29ce484222325n,
  );
}

/** The cache holds 16 MiB in total. */
const blockBytes = 64 * 1024;
const maxCachedBlocks = 256;

/** Adds an LRU cache of blocks, so that adjacent pages need only one read. */
export function withBlockCache(read: ReadRange): ReadRange {
  const blocks = new Map<number, Uint8Array>();
  const blockAt = async (index: number): Promise<Uint8Array> => {
    const cached = blocks.get(index);
    const block = cached ?? (await read(index * blockBytes, blockBytes));
    // A Map keeps insertion order, so the first block is the least recently used.
    blocks.delete(index);
    blocks.set(index, block);
    const oldest = blocks.keys().next();
    if (blocks.size > maxCachedBlocks && oldest.done !== true) blocks.delete(oldest.value);
    return block;
  };
  return async (offset, length) => {
    const first = Math.floor(offset / blockBytes);
    const last = Math.floor((offset + length - 1) / blockBytes);
    if (last > first) return read(offset, length);
    const start = offset - first * blockBytes;
    return (await blockAt(first)).subarray(start, start + length);
  };
}

/** A key with its value, or a bucket with its header as value. */
export interface LeafEntry {
  readonly isBucket: boolean;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

interface BranchEntry {
  readonly key: Uint8Array;
  readonly page: bigint;
}

type Page =
  | { readonly kind: "branch"; readonly entries: readonly BranchEntry[] }
  | { readonly kind: "leaf"; readonly entries: readonly LeafEntry[] };

// bbolt v1.4.3 internal/common/page.go and bucket.go.
const headerBytes = 16;
const elementBytes = 16;
const branchFlag = 0x01;
const leafFlag = 0x02;
const bucketFlag = 0x01;

/** etcd's pages are far smaller, so a larger length is corrupt. */
const maxPageBytes = 64 * 1024 * 1024;

/** Reads a page and its overflow. Throws BboltError. */
export async function readPage(file: BboltFile, id: bigint): Promise<Page> {
  const name = `page ${String(id)}`;
  if (id < 2n || id >= file.highWaterMark) {
    throw new BboltError(`${name} is outside the database`);
  }
  const offset = Number(id) * file.pageSize;
  const first = await file.read(offset, file.pageSize);
  if (first.length < file.pageSize) throw new BboltError(`${name} is truncated`);
  if (viewOf(first).getBigUint64(0, true) !== id)
    throw new BboltError(`${name} has the wrong page ID`);
  const length = (viewOf(first).getUint32(12, true) + 1) * file.pageSize;
  if (length > maxPageBytes) throw new BboltError(`${name} has an invalid length`);
  const bytes = length === file.pageSize ? first : await file.read(offset, length);
  if (bytes.length < length) throw new BboltError(`${name} is truncated`);
  return parsePage(bytes, name);
}

/** `bytes` include the page's header; `name` is for messages. Throws BboltError. */
export function parsePage(bytes: Uint8Array, name: string): Page {
  if (bytes.length < headerBytes) throw new BboltError(`${name} is truncated`);
  const flags = viewOf(bytes).getUint16(8, true);
  const count = viewOf(bytes).getUint16(10, true);
  const offsets = Array.from({ length: count }, (_, index) => headerBytes + index * elementBytes);
  if (flags === leafFlag) {
    return { kind: "leaf", entries: offsets.map((offset) => leafEntry(bytes, offset, name)) };
  }
  if (flags === branchFlag) {
    return { kind: "branch", entries: offsets.map((offset) => branchEntry(bytes, offset, name)) };
  }
  throw new BboltError(`${name} is neither branch nor leaf`);
}

function leafEntry(bytes: Uint8Array, offset: number, name: string): LeafEntry {
  const element = viewOf(slice(bytes, offset, { length: elementBytes, name }));
  const start = offset + element.getUint32(4, true);
  const keyLength = element.getUint32(8, true);
  return {
    isBucket: (element.getUint32(0, true) & bucketFlag) !== 0,
    key: slice(bytes, start, { length: keyLength, name }),
    value: slice(bytes, start + keyLength, { length: element.getUint32(12, true), name }),
  };
}

function branchEntry(bytes: Uint8Array, offset: number, name: string): BranchEntry {
  const element = viewOf(slice(bytes, offset, { length: elementBytes, name }));
  const start = offset + element.getUint32(0, true);
  return {
    key: slice(bytes, start, { length: element.getUint32(4, true), name }),
    page: element.getBigUint64(8, true),
  };
}

function slice(
  bytes: Uint8Array,
  start: number,
  part: { readonly length: number; readonly name: string },
): Uint8Array {
  if (start + part.length > bytes.length) {
    throw new BboltError(`an entry of ${part.name} points outside of it`);
  }
  return bytes.subarray(start, start + part.length);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

// bbolt v1.4.3 internal/common/bucket.go.
const bucketHeaderBytes = 16;

/** No real tree is this deep, so a longer path is a cycle. */
const maxDepth = 64;

/** Names of the top-level buckets, in order. Throws BboltError. */
export async function topLevelBuckets(file: BboltFile): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const entries of leavesBelow(file, await readPage(file, file.root))) {
    for (const entry of entries) if (entry.isBucket) names.push(latinText(entry.key));
  }
  return names;
}

/** The highest key of a top-level bucket; undefined if the bucket is absent or empty. */
export async function lastKey(file: BboltFile, bucket: string): Promise<Uint8Array | undefined> {
  const root = await rootOf(file, bucket);
  return root === undefined ? undefined : lastKeyBelow(file, root);
}

/**
 * Yields the entries of a top-level bucket in key order, one leaf page at a time, or nothing if the bucket is absent.
 * Throws BboltError for a page that is corrupt, reached twice, or out of order.
 */
export async function* bucketLeaves(
  file: BboltFile,
  bucket: string,
): AsyncGenerator<readonly LeafEntry[], void> {
  const root = await rootOf(file, bucket);
  if (root === undefined) return;
  let last: Uint8Array | undefined;
  for await (const entries of leavesBelow(file, root)) {
    for (const { key } of entries) {
      if (last !== undefined && Buffer.compare(last, key) >= 0) {
        throw new BboltError(`the keys of its bucket "${bucket}" are out of order`);
      }
      last = key;
    }
    yield entries;
  }
}

async function rootOf(file: BboltFile, bucket: string): Promise<Page | undefined> {
  for await (const entries of leavesBelow(file, await readPage(file, file.root))) {
    const found = entries.find((entry) => entry.isBucket && latinText(entry.key) === bucket);
    if (found !== undefined) return rootPageOf(file, found.value);
  }
  return undefined;
}

/** A small bucket is stored inline in its value, after the bucket header. */
async function rootPageOf(file: BboltFile, bucket: Uint8Array): Promise<Page> {
  if (bucket.length < bucketHeaderBytes) throw new BboltError("a bucket's header is truncated");
  const root = new DataView(bucket.buffer, bucket.byteOffset).getBigUint64(0, true);
  if (root !== 0n) return readPage(file, root);
  return parsePage(bucket.subarray(bucketHeaderBytes), "inline");
}

async function lastKeyBelow(file: BboltFile, root: Page): Promise<Uint8Array | undefined> {
  let page = root;
  for (let depth = 0; depth < maxDepth; depth++) {
    if (page.kind === "leaf") return page.entries.at(-1)?.key;
    const last = page.entries.at(-1);
    if (last === undefined) throw new BboltError("a branch page is empty");
    page = await readPage(file, last.page);
  }
  throw new BboltError("its page tree contains a cycle");
}

/** A tree has one path to each page. Following shared pages would take exponential time. */
interface Descent {
  readonly seen: Set<bigint>;
  readonly depth: number;
}

async function* leavesBelow(
  file: BboltFile,
  page: Page,
  { seen, depth }: Descent = { seen: new Set(), depth: 0 },
): AsyncGenerator<readonly LeafEntry[], void> {
  if (depth >= maxDepth) throw new BboltError("its page tree contains a cycle");
  if (page.kind === "leaf") {
    yield page.entries;
    return;
  }
  for (const entry of page.entries) {
    if (seen.has(entry.page)) throw new BboltError("its page tree contains a cycle");
    seen.add(entry.page);
    yield* leavesBelow(file, await readPage(file, entry.page), { seen, depth: depth + 1 });
  }
}

export function latinText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}
