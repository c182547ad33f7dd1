import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import fc from "fast-check";
import {
  decodeText,
  encodeText,
  halfWrittenPath,
  removeAbandonedHalves,
  systemFiles,
} from "../../../../../provider/adapters/system/files";
import { skipBecause } from "../../../../support/skip-because";

const modeOf = (path: string): number => statSync(path).mode & 0o777;

describe("systemFiles", () => {
  let folder: string;
  const at = (name: string): string => join(folder, name);

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "files-test-"));
  });
  afterEach(() => {
    rmSync(folder, { recursive: true, force: true });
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

  it("replaces a text with its mode and leaves nothing beside it", async () => {
    writeFileSync(at("profile"), "old", { mode: 0o644 });
    await systemFiles.writeText(at("profile"), "new", 0o600);
    assert.equal(readFileSync(at("profile"), "utf8"), "new");
    assert.equal(modeOf(at("profile")), 0o600);
    assert.deepEqual(readdirSync(folder), ["profile"]);
  });

  it("removes what a killed writer of the same text left", async () => {
    const half = at(".profile.0123456789ab.part");
    writeFileSync(half, "half");
    utimesSync(half, new Date(0), new Date(0));
    await systemFiles.writeText(at("profile"), "new", 0o600);
    assert.deepEqual(readdirSync(folder), ["profile"]);
  });

  it("gives the mode asked for, under any umask", async () => {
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

  it("leaves the old text and no rest when the new one cannot take its place", async () => {
    mkdirSync(at("profile"));
    writeFileSync(at("profile/inner"), "old");
    await assert.rejects(systemFiles.writeText(at("profile"), "new", 0o600), {
      message: new RegExp(`cannot write ${at("profile")}: `),
    });
    assert.deepEqual(readdirSync(folder), ["profile"]);
    assert.equal(readFileSync(at("profile/inner"), "utf8"), "old");
  });

  it("tells an absent file from an unreadable one", async () => {
    assert.equal(await systemFiles.readText(at("absent")), undefined);
    assert.equal(await systemFiles.size(at("absent")), undefined);
    await assert.rejects(systemFiles.readText(folder), /cannot read .*: it is a folder/);
  });

  it("says that permission is denied", async function () {
    if (process.getuid?.() === 0) skipBecause(this, "root may write everywhere");
    chmodSync(folder, 0o500);
    await assert.rejects(systemFiles.writeText(at("x"), "", 0o600), /permission denied/);
  });

  it("makes a folder with those above it and keeps one that is there", async () => {
    await systemFiles.makeDirectory(at("a/b"), 0o700);
    assert.equal(modeOf(at("a/b")), 0o700);
    mkdirSync(at("mine"), { mode: 0o755 });
    chmodSync(at("mine"), 0o755);
    await systemFiles.makeDirectory(at("mine"), 0o700);
    assert.equal(modeOf(at("mine")), 0o755);
  });

  it("reads ranges and hashes beginnings of any bytes", async () => {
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

  it("refuses to hash more than there is", async () => {
    writeFileSync(at("short"), "abc");
    await assert.rejects(systemFiles.sha256(at("short"), 4), /shorter than expected/);
  });

  it("renames and removes, also what is not there", async () => {
    writeFileSync(at("part"), "x");
    await systemFiles.rename(at("part"), at("whole"));
    assert.deepEqual(readdirSync(folder), ["whole"]);
    await systemFiles.remove(at("whole"));
    await systemFiles.remove(at("whole"));
    assert.deepEqual(readdirSync(folder), []);
    await assert.rejects(systemFiles.rename(at("absent"), at("b")), /cannot rename .*absent/);
  });

  it("writes what comes in pieces, whole or not at all, and streams it back", async () => {
    const path = at("backup");
    const pieces = [Buffer.alloc(1_500_000, 1), Buffer.alloc(0), Buffer.from("end")];
    await systemFiles.writeStream(path, iterate(pieces), 0o600);
    assert.equal(modeOf(path), 0o600);
    const read: Uint8Array[] = [];
    for await (const piece of systemFiles.stream(path)) read.push(piece);
    assert.ok(read.every(({ length }) => length <= 1_048_576));
    assert.deepEqual(Buffer.concat(read), Buffer.concat(pieces));

    const broken = systemFiles.writeStream(at("broken"), failAfter(pieces), 0o600);
    await assert.rejects(broken, { message: "the source broke" });
    assert.deepEqual(readdirSync(folder), ["backup"]);
    await assert.rejects(systemFiles.stream(at("absent"))[Symbol.asyncIterator]().next(), {
      message: `cannot read ${at("absent")}: there is no such file or folder`,
    });
  });

  it("streams to a reader that stops early, and tells a failure of what is read ahead", async () => {
    writeFileSync(at("large"), Buffer.alloc(3_000_000, 7));
    for await (const piece of systemFiles.stream(at("large"))) {
      assert.ok(piece.length < 3_000_000);
      break;
    }
    await assert.rejects(systemFiles.stream(folder)[Symbol.asyncIterator]().next(), {
      message: `cannot read ${folder}: it is a folder`,
    });
  });

  it("lists the files of a folder by name, and nothing of one that is not there", async () => {
    writeFileSync(at("b"), "12");
    writeFileSync(at("a"), "1");
    mkdirSync(at("inner"));
    const facts = await systemFiles.list(folder);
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

async function* iterate(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) yield await Promise.resolve(piece);
}

async function* failAfter(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* iterate(pieces);
  throw new Error("the source broke");
}

const hourMs = 3_600_000;

describe("half-written files", () => {
  let folder: string;
  let path: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "half-written-test-"));
    path = join(folder, "profile");
    writeFileSync(path, "whole");
  });
  afterEach(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  function leaveHalf(half: string, ageMs: number): string {
    writeFileSync(half, "half");
    const written = new Date(Date.now() - ageMs);
    utimesSync(half, written, written);
    return half;
  }

  it("lie beside the file, each under another name", () => {
    const [one, other] = [halfWrittenPath(path), halfWrittenPath(path)];
    assert.equal(dirname(one), folder);
    assert.notEqual(one, other);
  });

  it("are removed where their writer was killed, and no others", async () => {
    leaveHalf(halfWrittenPath(path), hourMs);
    const kept = [
      leaveHalf(halfWrittenPath(path), 60_000),
      leaveHalf(halfWrittenPath(`${path}.yaml`), hourMs),
      leaveHalf(join(folder, ".profile.mine.part"), hourMs),
      leaveHalf(join(folder, ".profile.part"), hourMs),
      leaveHalf(join(folder, "profile.0123456789ab.part"), hourMs),
      path,
    ];
    await removeAbandonedHalves(path);
    assert.deepEqual(
      readdirSync(folder).map((name) => join(folder, name)),
      kept.toSorted(),
    );
  });

  it("that cannot be removed do no harm", async () => {
    const half = halfWrittenPath(path);
    mkdirSync(half);
    utimesSync(half, new Date(0), new Date(0));
    await removeAbandonedHalves(path);
    await removeAbandonedHalves(join(folder, "absent", "profile"));
    assert.equal(readdirSync(folder).length, 2);
  });
});

const text = "# Köln, 東京\ntalosVersion: 1.13.0\n";
const wide = (content: string) => Buffer.from(content, "utf16le");
const stored = {
  "UTF-8": Buffer.from(text),
  "UTF-8 with a mark": Buffer.from(`\ufeff${text}`),
  "UTF-16 LE": wide(text),
  "UTF-16 BE": wide(text).swap16(),
  "UTF-16 LE with a mark": wide(`\ufeff${text}`),
  "UTF-16 BE with a mark": wide(`\ufeff${text}`).swap16(),
};

describe("the encoding of a text", () => {
  for (const [name, bytes] of Object.entries(stored)) {
    it(`is known and kept: ${name}`, () => {
      assert.equal(decodeText(bytes), text);
      assert.deepEqual(Buffer.from(encodeText(text, bytes.subarray(0, 3))), bytes);
    });
  }

  it("is UTF-8 where nothing tells", () => {
    assert.equal(decodeText(Buffer.alloc(0)), "");
    assert.equal(decodeText(Buffer.from("a")), "a");
    assert.equal(encodeText("ab", new Uint8Array()), "ab");
  });

  it("must be one of these", () => {
    const others = {
      "Latin-1": Buffer.from(text, "latin1"),
      "UTF-32": Buffer.from("fffe00006100000062000000", "hex"),
      "half a letter": wide(text).subarray(0, 7),
      "half a letter, swapped": wide(text).swap16().subarray(0, 7),
      "no text": Buffer.from("ab\0c"),
    };
    for (const [name, bytes] of Object.entries(others))
      assert.throws(() => decodeText(bytes), /neither UTF-8 nor UTF-16: save it as UTF-8/, name);
  });
});
