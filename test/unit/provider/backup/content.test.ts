import { createHash } from "node:crypto";
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import fc from "fast-check";
import {
  once,
  tallied,
  tallyOf,
  tallyOfBytes,
  tellGrowing,
  tellPassing,
} from "../../../../provider/backup/content";
import type { Reporter } from "../../../../provider/ports";
import { simulate } from "../../../simulation/simulate";
import { gathered } from "./support";

async function* iterate(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) yield await Promise.resolve(piece);
}

describe("tallied", () => {
  it("hands everything on and tells its size and checksum, whatever the pieces", async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(fc.uint8Array({ maxLength: 50 })), async (pieces) => {
        const whole = Buffer.concat(pieces);
        const wanted = {
          size: whole.length,
          sha256: createHash("sha256").update(whole).digest("hex"),
        };
        const { content, tally } = tallied(iterate(pieces));
        const passed: Uint8Array[] = [];
        for await (const piece of content) passed.push(piece);
        assert.deepEqual(Buffer.concat(passed), whole);
        assert.deepEqual(tally(), wanted);
        assert.deepEqual(await tallyOf(iterate(pieces)), wanted);
        assert.deepEqual(tallyOfBytes(whole), wanted);
      }),
    );
  });
});

const mebibyte = 1_048_576;

/** Time that passes as it is told to, and all that is said. */
function stage() {
  const lines: string[] = [];
  const unwanted = (line: string): never => assert.fail(line);
  const reporter: Reporter = {
    status: (line) => void lines.push(line),
    info: unwanted,
    warn: unwanted,
  };
  return { lines, reporter };
}

describe("tellPassing", () => {
  /** So many pieces of a MiB, each so many milliseconds after the other. */
  async function pass(pieces: number, everyMs: number, total?: number) {
    const { lines, reporter } = stage();
    let time = 1_000;
    const clock = { now: () => time, sleep: () => Promise.reject(new Error("nobody waits")) };
    const content = (async function* () {
      for (let piece = 0; piece < pieces; piece += 1) {
        time += everyMs;
        yield await Promise.resolve(new Uint8Array(mebibyte).fill(piece));
      }
    })();
    const told = { what: "storing the backup in s3://backups", total };
    const passed = await gathered(tellPassing({ clock, reporter }, content, told));
    return { lines, passed };
  }

  it("leaves the content as it is", async () => {
    const { passed } = await pass(3, 20_000);
    assert.equal(passed.length, 3 * mebibyte);
    assert.deepEqual(
      [0, 1, 2].map((piece) => passed[piece * mebibyte]),
      [0, 1, 2],
    );
  });

  it("says nothing of what is over within ten seconds", async () => {
    assert.deepEqual((await pass(9, 1_100)).lines, []);
  });

  it("says every ten seconds how much has passed, of how much, and how fast it passes now", async () => {
    const { lines } = await pass(50, 500, 50 * mebibyte);
    assert.deepEqual(lines, [
      "storing the backup in s3://backups: 20 of 50 MiB, 2.0 MiB/s",
      "storing the backup in s3://backups: 40 of 50 MiB, 2.0 MiB/s",
    ]);
  });

  it("says no total that nobody knows", async () => {
    assert.deepEqual((await pass(1, 10_000)).lines, [
      "storing the backup in s3://backups: 1.0 MiB, 0.1 MiB/s",
    ]);
  });

  it("fails as the content fails", async () => {
    const { reporter } = stage();
    const clock = { now: () => 0, sleep: () => Promise.resolve() };
    const content = (async function* () {
      yield await Promise.resolve(new Uint8Array(1));
      throw new Error("the disk is gone");
    })();
    const passing = tellPassing({ clock, reporter }, content, { what: "reading" });
    await assert.rejects(gathered(passing), /the disk is gone/);
  });
});

describe("tellGrowing", () => {
  /** A file that grows by so much a second, and work that ends at a time. */
  async function grow(endsAfterMs: number, perSecond: number, work: () => string) {
    const { lines, reporter } = stage();
    const { settle, start } = simulate();
    const { clock } = start().ports;
    const from = clock.now();
    const size = () => Promise.resolve(((clock.now() - from) / 1_000) * perSecond);
    const working = clock.sleep(endsAfterMs).then(work);
    const ports = { clock, reporter, files: { size } };
    const told = { what: "taking an etcd snapshot from cp-1", path: "/backups/a.part" };
    const outcome = await settle(
      tellGrowing(ports, told, working).catch((error: unknown) => error),
    );
    return { lines, outcome, tookMs: clock.now() - from };
  }

  it("gives what the work gives, as soon as that ends", async () => {
    const { outcome, lines, tookMs } = await grow(3_000, mebibyte, () => "saved");
    assert.equal(outcome, "saved");
    assert.equal(tookMs, 3_000);
    assert.deepEqual(lines, []);
  });

  it("tells every ten seconds how much is there", async () => {
    const { lines } = await grow(25_000, 55 * mebibyte, () => "saved");
    assert.deepEqual(lines, [
      "taking an etcd snapshot from cp-1: 550 MiB, 55 MiB/s",
      "taking an etcd snapshot from cp-1: 1100 MiB, 55 MiB/s",
    ]);
  });

  it("fails as the work fails, and not as its file does", async () => {
    const { outcome } = await grow(13_000, Number.NaN, () => {
      throw new Error("talosctl is not there");
    });
    assert.match(String(outcome), /talosctl is not there/);
    const { reporter } = stage();
    const size = () => Promise.reject(new Error("not permitted"));
    const clock = { now: () => 0, sleep: () => setImmediate() };
    const later = setImmediate().then(() => setImmediate("saved"));
    const ports = { clock, reporter, files: { size } };
    assert.equal(await tellGrowing(ports, { what: "taking", path: "/a" }, later), "saved");
  });
});

describe("once", () => {
  it("gives all of it in one piece", async () => {
    const given: Uint8Array[] = [];
    for await (const piece of once(Buffer.from("etcd"))) given.push(piece);
    assert.deepEqual(given, [Buffer.from("etcd")]);
  });
});
