import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import fc from "fast-check";
import {
  decodeText,
  partialFilePath,
  removeAbandonedPartials,
  systemFiles,
} from "../../../../../provider/adapters/system/files";
import { skipBecause } from "../../../../support/skip-because";
import { tempDirectory } from "../../../../support/temp-directory";

const modeOf = (path: string): number => statSync(path).mode & 0o777;

describe("systemFiles", () => {
  let directory: string;
  const at = (name: string): string => join(directory, name);

  beforeEach(() => {
    directory = tempDirectory();
  });

  it("reads a file up to the limit and refuses one byte more", async () => {
    writeFileSync(at("input"), "12345");
    assert.equal(await systemFiles.readText(at("input"), 5), "12345");
    await assert.rejects(systemFiles.readText(at("input"), 4), { code: "EFBIG" });
  });

  it("refuses a huge file by default", async () => {
    writeFileSync(at("input"), "");
    truncateSync(at("input"), 8 * 1024 ** 3);
    await assert.rejects(systemFiles.readText(at("input")), { code: "EFBIG", message: /4 MiB/ });
  });

  it("applies the limit to a pipe, which reports no size", async () => {
    execFileSync("mkfifo", [at("pipe")]);
    const read = async (maxBytes: number) => {
      const written = writeFile(at("pipe"), "12345");
      return systemFiles.readText(at("pipe"), maxBytes).finally(() => written);
    };
    assert.equal(await read(5), "12345");
    await assert.rejects(read(4), { code: "EFBIG" });
  });

  it("stops reading an endless device", async () => {
    await assert.rejects(systemFiles.readText("/dev/zero"), { code: "EFBIG" });
  });

  it("writes into a device or pipe instead of replacing it", async () => {
    const pipe = join(directory, "page-pipe");
    execFileSync("mkfifo", [pipe]);
    const [text] = await Promise.all([
      readFile(pipe, "utf8"),
      systemFiles.writeText(pipe, "page", 0o600),
    ]);
    assert.deepEqual([text, statSync(pipe).isFIFO()], ["page", true]);
  });

  it("replaces a file, sets its mode and leaves no temporary file", async () => {
    writeFileSync(at("profile"), "old", { mode: 0o644 });
    await systemFiles.writeText(at("profile"), "new", 0o600);
    assert.equal(readFileSync(at("profile"), "utf8"), "new");
    assert.equal(modeOf(at("profile")), 0o600);
    assert.deepEqual(readdirSync(directory), ["profile"]);
  });

  it("removes partial files left by a killed writer", async () => {
    const partial = at(".profile.0123456789ab.part");
    writeFileSync(partial, "half");
    utimesSync(partial, new Date(0), new Date(0));
    await systemFiles.writeText(at("profile"), "new", 0o600);
    assert.deepEqual(readdirSync(directory), ["profile"]);
  });

  it("applies the requested mode under any umask", async () => {
    const umask = process.umask(0o077);
    try {
      await systemFiles.writeText(at("shared"), "text", 0o644);
      await systemFiles.makeDirectory(at("open"), 0o755);
    } finally {
      process.umask(umask);
    }
    assert.equal(modeOf(at("shared")), 0o644);
    assert.equal(modeOf(at("open")), 0o755);
  });

  it("keeps the old content and leaves no temporary file if the rename fails", async () => {
    mkdirSync(at("profile"));
    writeFileSync(at("profile/inner"), "old");
    await assert.rejects(systemFiles.writeText(at("profile"), "new", 0o600), {
      message: new RegExp(`cannot write ${at("profile")}: `),
    });
    assert.deepEqual(readdirSync(directory), ["profile"]);
    assert.equal(readFileSync(at("profile/inner"), "utf8"), "old");
  });

  it("distinguishes a missing file from an unreadable one", async () => {
    assert.equal(await systemFiles.readText(at("absent")), undefined);
    assert.equal(await systemFiles.size(at("absent")), undefined);
    await assert.rejects(systemFiles.readText(directory), { code: "EISDIR" });
  });

  it("reports denied permission", async function () {
    if (process.getuid?.() === 0) skipBecause(this, "root may write everywhere");
    chmodSync(directory, 0o500);
    await assert.rejects(systemFiles.writeText(at("x"), "", 0o600), /permission denied/);
  });

  it("creates directories recursively and keeps the mode of an existing one", async () => {
    await systemFiles.makeDirectory(at("a/b"), 0o700);
    assert.equal(modeOf(at("a/b")), 0o700);
    mkdirSync(at("mine"), { mode: 0o755 });
    chmodSync(at("mine"), 0o755);
    await systemFiles.makeDirectory(at("mine"), 0o700);
    assert.equal(modeOf(at("mine")), 0o755);
  });

  it("reads byte ranges and hashes prefixes", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.uint8Array({ maxLength: 300 }),
        fc.nat(300),
        fc.nat(300),
        async (bytes, a, b) => {
          writeFileSync(at("bytes"), bytes);
          const range = await systemFiles.readBytes(at("bytes"), a, b);
          assert.deepEqual(Buffer.from(range), Buffer.from(bytes.subarray(a, a + b)));
          const length = Math.min(a, bytes.length);
          const expected = createHash("sha256").update(bytes.subarray(0, length)).digest("hex");
          assert.equal(await systemFiles.sha256(at("bytes"), length), expected);
        },
      ),
      { numRuns: 40 },
    );
  });

  it("refuses to hash past the end of the file", async () => {
    writeFileSync(at("short"), "abc");
    await assert.rejects(systemFiles.sha256(at("short"), 4), /shorter than expected/);
  });

  it("renames files and removes them idempotently", async () => {
    writeFileSync(at("part"), "x");
    await systemFiles.rename(at("part"), at("whole"));
    assert.deepEqual(readdirSync(directory), ["whole"]);
    await systemFiles.remove(at("whole"));
    await systemFiles.remove(at("whole"));
    assert.deepEqual(readdirSync(directory), []);
    await assert.rejects(systemFiles.rename(at("absent"), at("b")), /cannot rename .*absent/);
  });

  it("writes a stream atomically and streams it back", async () => {
    const path = at("backup");
    const chunks = [Buffer.alloc(1_500_000, 1), Buffer.alloc(0), Buffer.from("end")];
    await systemFiles.writeStream(path, iterate(chunks), 0o600);
    assert.equal(modeOf(path), 0o600);
    const read: Uint8Array[] = [];
    for await (const chunk of systemFiles.stream(path)) read.push(chunk);
    assert.ok(read.every(({ length }) => length <= 1_048_576));
    assert.deepEqual(Buffer.concat(read), Buffer.concat(chunks));

    const broken = systemFiles.writeStream(at("broken"), failAfter(chunks), 0o600);
    await assert.rejects(broken, { message: "the source broke" });
    assert.deepEqual(readdirSync(directory), ["backup"]);
    await assert.rejects(systemFiles.stream(at("absent"))[Symbol.asyncIterator]().next(), {
      code: "ENOENT",
    });
  });

  it("lets a reader stop early, and reports read errors", async () => {
    writeFileSync(at("large"), Buffer.alloc(3_000_000, 7));
    for await (const chunk of systemFiles.stream(at("large"))) {
      assert.ok(chunk.length < 3_000_000);
      break;
    }
    await assert.rejects(systemFiles.stream(directory)[Symbol.asyncIterator]().next(), {
      code: "EISDIR",
    });
  });

  it("lists files sorted by name, and nothing for a missing directory", async () => {
    writeFileSync(at("b"), "12");
    writeFileSync(at("a"), "1");
    mkdirSync(at("inner"));
    const facts = await systemFiles.list(directory);
    assert.deepEqual(
      facts.map(({ name, size }) => [name, size]),
      [
        ["a", 1],
        ["b", 2],
      ],
    );
    assert.ok(facts.every(({ modified }) => modified > 0));
    assert.deepEqual(await systemFiles.list(at("absent")), []);
  });
});

async function* iterate(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}

async function* failAfter(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* iterate(chunks);
  throw new Error("the source broke");
}

const hourMs = 3_600_000;

describe("partial files", () => {
  let directory: string;
  let path: string;
  beforeEach(() => {
    directory = tempDirectory();
    path = join(directory, "profile");
    writeFileSync(path, "whole");
  });

  function leavePartial(partial: string, ageMs: number): string {
    writeFileSync(partial, "half");
    const written = new Date(Date.now() - ageMs);
    utimesSync(partial, written, written);
    return partial;
  }

  it("have unique names next to the destination", () => {
    const [one, other] = [partialFilePath(path), partialFilePath(path)];
    assert.equal(dirname(one), directory);
    assert.notEqual(one, other);
  });

  it("are removed only if abandoned", async () => {
    leavePartial(partialFilePath(path), hourMs);
    const kept = [
      leavePartial(partialFilePath(path), 60_000),
      leavePartial(partialFilePath(`${path}.yaml`), hourMs),
      leavePartial(join(directory, ".profile.mine.part"), hourMs),
      leavePartial(join(directory, ".profile.part"), hourMs),
      leavePartial(join(directory, "profile.0123456789ab.part"), hourMs),
      path,
    ];
    await removeAbandonedPartials(path);
    assert.deepEqual(
      readdirSync(directory).map((name) => join(directory, name)),
      kept.toSorted(),
    );
  });

  it("are ignored if they cannot be removed", async () => {
    const partial = partialFilePath(path);
    mkdirSync(partial);
    utimesSync(partial, new Date(0), new Date(0));
    await removeAbandonedPartials(path);
    await removeAbandonedPartials(join(directory, "absent", "profile"));
    assert.equal(readdirSync(directory).length, 2);
  });
});

describe("decodeText", () => {
  const text = "# Köln, 東京\r\ntalosVersion: 1.13.0\r\n";

  it("reads UTF-8, with or without a byte order mark", () => {
    assert.equal(decodeText(Buffer.from(text)), text);
    assert.equal(decodeText(Buffer.from(`\ufeff${text}`)), text);
  });

  for (const [name, bytes] of Object.entries({
    "Latin-1": Buffer.from(text, "latin1"),
    "UTF-16": Buffer.from(`\ufeff${text}`, "utf16le"),
    "UTF-16 without a byte order mark": Buffer.from("a: 1", "utf16le"),
  }))
    it(`rejects ${name}`, () => {
      assert.throws(() => decodeText(bytes), /UTF-8/);
    });
});
