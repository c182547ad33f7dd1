import assert from "node:assert/strict";
import {
  abortReason,
  throwIfAborted,
  unlessAborted,
  untilAborted,
  watchContent,
} from "../../../../../provider/backup/stores/watch-content";
import { contentOf, textOf } from "../support";
import { digestOf } from "../../../../../provider/backup/content";

async function* chunksOf(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield await Promise.resolve(Buffer.from(text));
}

describe("watchContent", () => {
  it("passes content through unchanged", async () => {
    const watched = watchContent(chunksOf("ab", "c"), { size: 3 });
    assert.equal(await textOf(watched.chunks), "abc");
    watched.rethrow();
  });

  it("fails if the content is longer or shorter than expected", async () => {
    for (const size of [2, 4]) {
      const watched = watchContent(chunksOf("ab", "c"), { size });
      await assert.rejects(textOf(watched.chunks), {
        name: "StoreError",
        message: new RegExp(` 3 bytes instead of ${size.toString()}\\.$`),
      });
      assert.throws(watched.rethrow, /3 bytes/);
    }
  });

  it("remembers the content's own error", async () => {
    const broken = async function* () {
      yield* chunksOf("a");
      throw new Error("the member went away");
    };
    const watched = watchContent(broken(), {});
    await assert.rejects(textOf(watched.chunks));
    assert.throws(watched.rethrow, /^Error: the member went away$/);
  });

  it("ignores errors that the reader throws into it", async () => {
    const watched = watchContent(chunksOf("a", "b"), {});
    const chunks = watched.chunks[Symbol.asyncIterator]();
    await chunks.next();
    await assert.rejects(async () => chunks.throw?.(new Error("nobody reads on")));
    watched.rethrow();
  });

  it("fails immediately if aborted while stalled", async () => {
    const controller = new AbortController();
    const stuck = async function* () {
      yield Buffer.from("a");
      await new Promise(() => undefined);
    };
    const watched = watchContent(stuck(), { signal: controller.signal });
    const read = textOf(watched.chunks);
    controller.abort(new Error("stopped"));
    await assert.rejects(read, /^Error: stopped$/);
    assert.throws(watched.rethrow, /^Error: stopped$/);
  });

  it("closes its source when the reader stops", async () => {
    let isClosed = false;
    const source = async function* () {
      try {
        yield* chunksOf("a", "b");
      } finally {
        isClosed = true;
      }
    };
    for await (const chunk of watchContent(source(), {}).chunks) {
      assert.equal(chunk.length, 1);
      break;
    }
    assert.equal(isClosed, true);
  });
});

describe("untilAborted", () => {
  it("passes content through", async () => {
    const { signal } = new AbortController();
    const expected = await digestOf(contentOf(600_000));
    assert.deepEqual(await digestOf(untilAborted(contentOf(600_000), signal)), expected);
    assert.deepEqual(await digestOf(untilAborted(contentOf(600_000), undefined)), expected);
  });

  it("fails with the abort reason, before the first chunk and while stalled", async () => {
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
  it("returns the promise's result or error", async () => {
    const { signal } = new AbortController();
    assert.equal(await unlessAborted(Promise.resolve("a"), signal), "a");
    assert.equal(await unlessAborted(Promise.resolve("a"), undefined), "a");
    await assert.rejects(unlessAborted(Promise.reject(new Error("b")), signal), /^Error: b$/);
  });

  it("rejects with the abort reason, even if the promise never settles", async () => {
    const controller = new AbortController();
    const waiting = unlessAborted(never, controller.signal);
    controller.abort(new Error("stopped here"));
    await assert.rejects(waiting, /stopped here/);
    await assert.rejects(unlessAborted(never, controller.signal), /stopped here/);
  });
});

describe("throwIfAborted", () => {
  it("throws only for an aborted signal", () => {
    throwIfAborted(undefined);
    throwIfAborted(new AbortController().signal);
    assert.throws(() => {
      throwIfAborted(AbortSignal.abort(new Error("stopped")));
    }, /^Error: stopped$/);
  });
});

describe("abortReason", () => {
  it("returns an Error for any reason", () => {
    const reason = new Error("mine");
    assert.equal(abortReason(AbortSignal.abort(reason)), reason);
    assert.equal(abortReason(AbortSignal.abort("words")).message, "The operation was aborted.");
  });
});
