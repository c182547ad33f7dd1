import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  answerWhileFed,
  answerWithin,
  NoAnswer,
  piecesWithin,
} from "../../../../provider/ports/waiting";

const never = <T>() => new Promise<T>(() => undefined);
const anHour = 3_600_000;

async function collect<T>(pieces: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const piece of pieces) all.push(piece);
  return all;
}

describe("answerWithin", () => {
  it("gives what comes, and passes on what fails", async () => {
    assert.equal(await answerWithin(anHour, Promise.resolve(1)), 1);
    const broken = new Error("it broke");
    await assert.rejects(answerWithin(anHour, Promise.reject(broken)), broken);
  });

  it("waits for nothing without end", async () => {
    await assert.rejects(answerWithin(1, never()), { name: "NoAnswer" });
  });

  it("tells the time in words", () => {
    assert.deepEqual(
      [30_000, 120_000].map((ms) => new NoAnswer(ms).message),
      ["no answer after 30 s", "no answer after 2 min"],
    );
  });
});

describe("answerWhileFed", () => {
  it("lets a source take its time", async () => {
    const slow = async function* () {
      yield 1;
      // More than a taker has.
      await sleep(60);
      yield 2;
    };
    assert.deepEqual(await answerWhileFed(30, slow(), collect), [1, 2]);
  });

  it("ends the content for a taker that hangs, so that it can take back what it began", async () => {
    let goOn = (): void => undefined;
    const hanging = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    let taken: unknown;
    const end = new Promise<void>((resolve) => {
      const answer = answerWhileFed(1, numbers(), async (content) => {
        try {
          for await (const piece of content) await hanging.then(() => piece);
        } catch (error) {
          taken = error;
        }
        resolve();
      });
      void assert.rejects(answer, { name: "NoAnswer" }).then(goOn);
    });
    await end;
    assert.ok(taken instanceof NoAnswer);
  });
});

describe("piecesWithin", () => {
  it("gives every piece and closes a source that is left early", async () => {
    assert.deepEqual(await collect(piecesWithin(anHour, numbers())), [1, 2]);
    let isClosed = false;
    const source = async function* () {
      try {
        yield* numbers();
      } finally {
        isClosed = true;
      }
    };
    const pieces = piecesWithin(anHour, source());
    await pieces.next();
    await pieces.return(undefined);
    assert.ok(isClosed);
  });

  it("waits for no piece without end, nor for its source to close", async () => {
    const silent = {
      [Symbol.asyncIterator]: () => ({
        next: never<IteratorResult<number>>,
        return: never<IteratorResult<number>>,
      }),
    };
    await assert.rejects(collect(piecesWithin(1, silent)), { name: "NoAnswer" });
  });
});

async function* numbers(): AsyncGenerator<number> {
  yield await Promise.resolve(1);
  yield 2;
}
