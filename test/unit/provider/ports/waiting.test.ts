import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  finishAll,
  withConsumerTimeout,
  withTimeout,
  ResponseTimeoutError,
  withChunkTimeout,
} from "../../../../provider/ports/waiting";

const never = <T>() => new Promise<T>(() => undefined);
const anHour = 3_600_000;

describe("withTimeout", () => {
  it("passes on results and errors", async () => {
    assert.equal(await withTimeout(anHour, Promise.resolve(1)), 1);
    const broken = new Error("it broke");
    await assert.rejects(withTimeout(anHour, Promise.reject(broken)), broken);
  });

  it("times out", async () => {
    await assert.rejects(withTimeout(1, never()), { name: "ResponseTimeoutError" });
  });

  it("formats the timeout", () => {
    assert.deepEqual(
      [30_000, 120_000].map((ms) => new ResponseTimeoutError(ms).message),
      ["no response after 30 s", "no response after 2 min"],
    );
  });
});

describe("withConsumerTimeout", () => {
  it("does not count the wait for the source", async () => {
    const slow = async function* () {
      yield 1;
      // Longer than the consumer's timeout.
      await sleep(60);
      yield 2;
    };
    assert.deepEqual(await withConsumerTimeout(30, slow(), Array.fromAsync), [1, 2]);
  });

  it("ends the stream for a consumer that hangs, so that it can clean up", async () => {
    let resume = (): void => undefined;
    const hanging = new Promise<void>((resolve) => {
      resume = resolve;
    });
    let taken: unknown;
    const end = new Promise<void>((resolve) => {
      const result = withConsumerTimeout(1, numbers(), async (content) => {
        try {
          for await (const chunk of content) await hanging.then(() => chunk);
        } catch (error) {
          taken = error;
        }
        resolve();
      });
      void assert.rejects(result, { name: "ResponseTimeoutError" }).then(resume);
    });
    await end;
    assert.ok(taken instanceof ResponseTimeoutError);
  });
});

describe("withChunkTimeout", () => {
  it("yields every chunk and closes the source on an early return", async () => {
    assert.deepEqual(await Array.fromAsync(withChunkTimeout(anHour, numbers())), [1, 2]);
    let isClosed = false;
    const source = async function* () {
      try {
        yield* numbers();
      } finally {
        isClosed = true;
      }
    };
    const chunks = withChunkTimeout(anHour, source());
    await chunks.next();
    await chunks.return(undefined);
    assert.ok(isClosed);
  });

  it("times out without waiting for the source to close", async () => {
    const silent = {
      [Symbol.asyncIterator]: () => ({
        next: never<IteratorResult<number>>,
        return: never<IteratorResult<number>>,
      }),
    };
    await assert.rejects(Array.fromAsync(withChunkTimeout(1, silent)), {
      name: "ResponseTimeoutError",
    });
  });
});

async function* numbers(): AsyncGenerator<number> {
  yield await Promise.resolve(1);
  yield 2;
}

describe("finishAll", () => {
  it("throws the first error only once all work has ended", async () => {
    const broken = new Error("it broke");
    let hasEnded = false;
    const slow = sleep(1).then(() => (hasEnded = true));
    const work = [Promise.reject(broken), slow, Promise.reject(new Error("later"))];
    await assert.rejects(finishAll(work), broken);
    assert.ok(hasEnded);
  });
});
