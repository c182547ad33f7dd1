import assert from "node:assert/strict";
import { answer, demandUp, play, playOn, type Procedure } from "../../../../simulator/cluster/play";
import { goDown } from "../../../../simulator/cluster/sequences/shutdown";
import { smallSimulated, simulatedError } from "./fixtures/small-world";

function* wait(...times: number[]): Procedure<string> {
  for (const time of times) yield time;
  return "told";
}

describe("play", () => {
  it("waits between the parts of a story and gives its end", () => {
    const { sim, clock } = smallSimulated();
    const ends: string[] = [];
    play(sim, wait(10, 5), (end) => ends.push(`${end} at ${String(clock.now())}`));
    clock.advance(14);
    assert.deepEqual(ends, []);
    clock.advance(1);
    assert.deepEqual(ends, ["told at 15"]);
  });
});

describe("playOn", () => {
  it("forgets a story when its node goes down, and does not go on after the boot", () => {
    const { sim, rest, worker } = smallSimulated();
    const told: string[] = [];
    const procedure = function* (): Procedure {
      told.push("begin");
      yield 1_000_000;
      told.push("end");
    };
    playOn(sim, worker(1), procedure());
    goDown(sim, worker(1), "test");
    rest();
    assert.deepEqual(told, ["begin"]);
  });

  it("forgets a story that is no longer current", () => {
    const { sim, rest, worker } = smallSimulated();
    let isCurrent = true;
    const procedure = function* (): Procedure {
      yield 10;
      assert.fail("went on");
    };
    playOn(sim, worker(1), procedure(), () => isCurrent);
    isCurrent = false;
    rest();
  });
});

describe("answer", () => {
  it("resolves with the end of the story", async () => {
    const { sim, play: settled, worker } = smallSimulated();
    assert.equal(await settled(answer(sim, worker(1), wait(3))), "told");
  });

  it("rejects as unavailable when the node goes down meanwhile, and lets the story clean up", async () => {
    const { sim, play: settled, worker } = smallSimulated();
    let isClean = false;
    const procedure = function* (): Procedure {
      try {
        yield 10;
      } finally {
        isClean = true;
      }
    };
    const promise = answer(sim, worker(1), procedure());
    goDown(sim, worker(1), "test");
    await assert.rejects(settled(promise), simulatedError("unavailable"));
    assert.equal(isClean, true);
  });

  it("rejects at once on a node that is down", async () => {
    const { sim, play: settled, worker } = smallSimulated();
    goDown(sim, worker(1), "test");
    await assert.rejects(settled(answer(sim, worker(1), wait())), simulatedError("unavailable"));
    assert.throws(() => demandUp(worker(1)), simulatedError("unavailable", /10\.5\.0\.5:50000/));
  });
});
