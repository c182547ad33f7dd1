import { ClusterError } from "../cluster-error";

/** Reads the entries of each top-level bucket. @throws ClusterError `internal` for a corrupt file. */
export function readDatabase(file: Uint8Array): Map<string, { key: Buffer; value: Buffer }[]> {
  try {
    return readBuckets(file);
  } catch (error) {
    // Out-of-bounds offsets in a corrupt file raise a RangeError.
    if (error instanceof RangeError) throw damaged(error.message);
    throw error;
  }
}

function readBuckets(file: Uint8Array): Map<string, { key: Buffer; value: Buffer }[]> {
  const bytes = Buffer.from(file);
  const meta = newestMeta(bytes);
  const buckets = leafElements(bytes, meta.root, meta.pageSize).map(({ flags, key, value }) => {
    if (flags !== 1) throw damaged("not a bucket");
    const root = Number(value.readBigUInt64LE(0));
    return [key.toString(), treeElements(bytes, root, meta.pageSize)] as const;
  });
  return new Map(buckets);
}

function newestMeta(bytes: Buffer): { root: number; pageSize: number } {
  const metas = [0, 1].map((page) => {
    const body = bytes.subarray(page * 4096 + 16, page * 4096 + 80);
    if (body.readUInt32LE(0) !== 0xed0cdaed || body.readUInt32LE(4) !== 2)
      throw damaged("bad magic or version");
    if (body.readBigUInt64LE(56) !== fnv(body.subarray(0, 56))) throw damaged("bad checksum");
    return {
      pageSize: body.readUInt32LE(8),
      root: Number(body.readBigUInt64LE(16)),
      highWater: Number(body.readBigUInt64LE(40)),
      transaction: body.readBigUInt64LE(48),
    };
  });
  const [first, second] = metas;
  if (first === undefined || second === undefined) throw damaged("no meta pages");
  const newest = first.transaction > second.transaction ? first : second;
  if (bytes.length !== newest.highWater * newest.pageSize) throw damaged("pages missing");
  return newest;
}

function damaged(reason: string): ClusterError {
  return new ClusterError("internal", `invalid database: ${reason}`);
}

function fnv(bytes: Uint8Array): bigint {
  let hash = 14695981039346656037n;
  for (const byte of bytes) {
    hash ^= BigInt(byte);
    hash = BigInt.asUintN(64, hash * 1099511628211n);
  }
  return hash;
}

function leafElements(
  bytes: Buffer,
  id: number,
  pageSize: number,
): { flags: number; key: Buffer; value: Buffer }[] {
  // Overflow pages directly follow the page.
  const page = bytes.subarray(id * pageSize);
  if (page.readBigUInt64LE(0) !== BigInt(id) || page.readUInt16LE(8) !== 2)
    throw damaged(`page ${String(id)} is not a leaf`);
  return Array.from({ length: page.readUInt16LE(10) }, (_, index) => {
    const element = page.subarray(16 + index * 16);
    const start = element.readUInt32LE(4);
    const keyEnd = start + element.readUInt32LE(8);
    return {
      flags: element.readUInt32LE(0),
      key: Buffer.from(element.subarray(start, keyEnd)),
      value: Buffer.from(element.subarray(keyEnd, keyEnd + element.readUInt32LE(12))),
    };
  });
}

function treeElements(
  bytes: Buffer,
  id: number,
  pageSize: number,
): ReturnType<typeof leafElements> {
  const page = bytes.subarray(id * pageSize);
  if (page.readUInt16LE(8) !== 1) return leafElements(bytes, id, pageSize);
  return Array.from({ length: page.readUInt16LE(10) }, (_, index) => {
    const element = page.subarray(16 + index * 16);
    const key = element.subarray(element.readUInt32LE(0)).subarray(0, element.readUInt32LE(4));
    const below = treeElements(bytes, Number(element.readBigUInt64LE(8)), pageSize);
    if (below[0]?.key.equals(key) !== true) throw damaged("branch key does not match its child");
    return below;
  }).flat();
}

/** A top-level bucket. Entries are sorted by key. */
export interface Bucket {
  readonly name: string;
  readonly entries: readonly { readonly key: Buffer; readonly value: Buffer }[];
}

/** Pages 0 and 1 are meta pages, 2 is the empty free list and 3 the root. Bucket pages follow. */
const fixedPages = { freelist: 2, root: 3, firstFree: 4 };

/** Writes a page with the next free ID, and returns that ID. */
type AddPage = (write: (id: number) => Buffer) => number;

const pageSize = 4096;

/** Page flags, and the flag of a leaf element that is a bucket (bbolt internal/common/page.go). */
const flags = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10, bucketElement: 0x01 };

/** Writes a bbolt database without free pages. Numbers are little-endian (bbolt internal/common/page.go). */
export function writeDatabase(buckets: readonly Bucket[]): Buffer {
  const pages: Buffer[] = [];
  let nextFree = fixedPages.firstFree;
  const add: AddPage = (write) => {
    const id = nextFree;
    const written = write(id);
    pages.push(written);
    nextFree += written.length / pageSize;
    return id;
  };
  const sorted = [...buckets].sort((left, right) => (left.name < right.name ? -1 : 1));
  const root = sorted.map(({ name, entries }) => ({
    flags: flags.bucketElement,
    key: Buffer.from(name),
    value: bucketHeader(
      writeTree(
        entries.map(({ key, value }) => ({ flags: 0, key, value })),
        add,
      ),
    ),
  }));
  return Buffer.concat([
    metaPage(0, nextFree),
    metaPage(1, nextFree),
    page({ id: fixedPages.freelist, flags: flags.freelist, count: 0 }, Buffer.alloc(0)),
    leafPage(fixedPages.root, root),
    ...pages,
  ]);
}

function bucketHeader(rootPage: number): Buffer {
  const header = Buffer.alloc(16);
  header.writeBigUInt64LE(BigInt(rootPage), 0);
  return header;
}

interface Element {
  readonly flags: number;
  readonly key: Buffer;
  readonly value: Buffer;
}

const leafElementSize = 16;

const branchElementSize = 16;

/** Writes the leaf pages and the branch pages above them. Returns the ID of the root page. */
function writeTree(elements: readonly Element[], add: AddPage): number {
  let level = chunks(elements, ({ key, value }) => leafElementSize + key.length + value.length).map(
    (chunk) => ({
      key: chunk[0]?.key ?? Buffer.alloc(0),
      id: add((id) => leafPage(id, chunk)),
    }),
  );
  while (level.length > 1) {
    level = chunks(level, ({ key }) => branchElementSize + key.length).map((chunk) => ({
      key: chunk[0]?.key ?? Buffer.alloc(0),
      id: add((id) => branchPage(id, chunk)),
    }));
  }
  return level[0]?.id ?? 0;
}

const pageHeaderSize = 16;

/** Groups items into pages, with at least one item per page. An empty list yields one empty chunk. */
function chunks<Item>(items: readonly Item[], sizeOf: (item: Item) => number): Item[][] {
  let last: Item[] = [];
  const all = [last];
  let size = 0;
  for (const item of items) {
    if (last.length > 0 && size + sizeOf(item) > pageSize - pageHeaderSize) {
      last = [];
      all.push(last);
      size = 0;
    }
    last.push(item);
    size += sizeOf(item);
  }
  return all;
}

function leafPage(id: number, elements: readonly Element[]): Buffer {
  const headers: Buffer[] = [];
  const contents: Buffer[] = [];
  let offset = elements.length * leafElementSize;
  for (const [index, { key, value, flags: elementFlags }] of elements.entries()) {
    const header = Buffer.alloc(leafElementSize);
    header.writeUInt32LE(elementFlags, 0);
    // The offset is relative to the element.
    header.writeUInt32LE(offset - index * leafElementSize, 4);
    header.writeUInt32LE(key.length, 8);
    header.writeUInt32LE(value.length, 12);
    headers.push(header);
    contents.push(key, value);
    offset += key.length + value.length;
  }
  const body = Buffer.concat([...headers, ...contents]);
  return page({ id, flags: flags.leaf, count: elements.length }, body);
}

function page(header: { id: number; flags: number; count: number }, body: Buffer): Buffer {
  const pages = Math.ceil((pageHeaderSize + body.length) / pageSize);
  const bytes = Buffer.alloc(pages * pageSize);
  bytes.writeBigUInt64LE(BigInt(header.id), 0);
  bytes.writeUInt16LE(header.flags, 8);
  bytes.writeUInt16LE(header.count, 10);
  bytes.writeUInt32LE(pages - 1, 12);
  body.copy(bytes, pageHeaderSize);
  return bytes;
}

function branchPage(
  id: number,
  children: readonly { readonly key: Buffer; readonly id: number }[],
): Buffer {
  let offset = children.length * branchElementSize;
  const headers = children.map(({ key, id: child }, index) => {
    const header = Buffer.alloc(branchElementSize);
    header.writeUInt32LE(offset - index * branchElementSize, 0);
    header.writeUInt32LE(key.length, 4);
    header.writeBigUInt64LE(BigInt(child), 8);
    offset += key.length;
    return header;
  });
  const body = Buffer.concat([...headers, ...children.map(({ key }) => key)]);
  return page({ id, flags: flags.branch, count: children.length }, body);
}

const magic = 0xed0cdaed;

const version = 2;

const transaction = 1n;

function metaPage(id: number, highWater: number): Buffer {
  const body = Buffer.alloc(64);
  body.writeUInt32LE(magic, 0);
  body.writeUInt32LE(version, 4);
  body.writeUInt32LE(pageSize, 8);
  body.writeBigUInt64LE(BigInt(fixedPages.root), 16);
  body.writeBigUInt64LE(BigInt(fixedPages.freelist), 32);
  body.writeBigUInt64LE(BigInt(highWater), 40);
  // The meta page with the higher transaction ID is current, here page 1.
  body.writeBigUInt64LE(transaction + BigInt(id), 48);
  body.writeBigUInt64LE(fnv1a(body.subarray(0, 56)), 56);
  return page({ id, flags: flags.meta, count: 0 }, body);
}

/** FNV-1a, 64 bits. */
function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
