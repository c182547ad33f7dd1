import assert from "node:assert/strict";
import {
  abortReason,
  throwIfAborted,
  unlessAborted,
  untilAborted,
  watchContent,
} from "../../../../../provider/backup/stores/watch-content";
import { contentOf, textOf } from "../support";
import { tallyOf } from "../../../../../provider/backup/content";

async function* piecesOf(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield await Promise.resolve(Buffer.from(text));
}

describe("watchContent", () => {
  it("passes content on as it is", async () => {
    const watched = watchContent(piecesOf("ab", "c"), { size: 3 });
    assert.equal(await textOf(watched.pieces), "abc");
    watched.rethrow();
  });

  it("ends content that is longer or shorter than was said", async () => {
    for (const size of [2, 4]) {
      const watched = watchContent(piecesOf("ab", "c"), { size });
      await assert.rejects(textOf(watched.pieces), {
        name: "StoreError",
        message: `What was to be written has 3 bytes in place of ${size.toString()}.`,
      });
      assert.throws(watched.rethrow, /3 bytes/);
    }
  });

  it("keeps the content's own error, whatever is made of it", async () => {
    const broken = async function* () {
      yield* piecesOf("a");
      throw new Error("the member went away");
    };
    const watched = watchContent(broken(), {});
    await assert.rejects(textOf(watched.pieces));
    assert.throws(watched.rethrow, /^Error: the member went away$/);
  });

  it("is not at fault for what its reader throws into it", async () => {
    const watched = watchContent(piecesOf("a", "b"), {});
    const pieces = watched.pieces[Symbol.asyncIterator]();
    await pieces.next();
    await assert.rejects(async () => pieces.throw?.(new Error("nobody reads on")));
    watched.rethrow();
  });

  it("ends at once when it is aborted while no piece comes", async () => {
    const controller = new AbortController();
    const stuck = async function* () {
      yield Buffer.from("a");
      await new Promise(() => undefined);
    };
    const watched = watchContent(stuck(), { signal: controller.signal });
    const read = textOf(watched.pieces);
    controller.abort(new Error("stopped"));
    await assert.rejects(read, /^Error: stopped$/);
    assert.throws(watched.rethrow, /^Error: stopped$/);
  });

  it("lets its source end when nobody reads on", async () => {
    let isClosed = false;
    const source = async function* () {
      try {
        yield* piecesOf("a", "b");
      } finally {
        isClosed = true;
      }
    };
    for await (const piece of watchContent(source(), {}).pieces) {
      assert.equal(piece.length, 1);
      break;
    }
    assert.equal(isClosed, true);
  });
});

describe("untilAborted", () => {
  it("passes on what comes", async () => {
    const { signal } = new AbortController();
    const expected = await tallyOf(contentOf(600_000));
    assert.deepEqual(await tallyOf(untilAborted(contentOf(600_000), signal)), expected);
    assert.deepEqual(await tallyOf(untilAborted(contentOf(600_000), undefined)), expected);
  });

  it("ends by the signal's reason, before the first piece and while none comes", async () => {
    const reason = new Error("stopped");
    await assert.rejects(textOf(untilAborted(contentOf(1), AbortSignal.abort(reason))), reason);
    const controller = new AbortController();
    const silent = async function* (): AsyncGenerator<Uint8Array> {
      await new Promise(() => undefined);
      yield Buffer.from("never");
    };
    const read = textOf(untilAborted(silent(), controller.signal));
    controller.abort(reason);
    await assert.rejects(read, reason);
  });
});

const never = new Promise<string>(() => undefined);

describe("unlessAborted", () => {
  it("gives what the promise gives, or its error", async () => {
    const { signal } = new AbortController();
    assert.equal(await unlessAborted(Promise.resolve("a"), signal), "a");
    assert.equal(await unlessAborted(Promise.resolve("a"), undefined), "a");
    await assert.rejects(unlessAborted(Promise.reject(new Error("b")), signal), /^Error: b$/);
  });

  it("gives the reason of the signal, also while the promise never answers", async () => {
    const controller = new AbortController();
    const waiting = unlessAborted(never, controller.signal);
    controller.abort(new Error("stopped here"));
    await assert.rejects(waiting, /stopped here/);
    await assert.rejects(unlessAborted(never, controller.signal), /stopped here/);
  });
});

describe("throwIfAborted", () => {
  it("throws the reason of an aborted signal alone", () => {
    throwIfAborted(undefined);
    throwIfAborted(new AbortController().signal);
    assert.throws(() => {
      throwIfAborted(AbortSignal.abort(new Error("stopped")));
    }, /^Error: stopped$/);
  });
});

describe("abortReason", () => {
  it("is an error, whatever the signal was given", () => {
    const reason = new Error("mine");
    assert.equal(abortReason(AbortSignal.abort(reason)), reason);
    assert.equal(abortReason(AbortSignal.abort("words")).message, "It was stopped.");
  });
});
