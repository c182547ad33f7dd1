import assert from "node:assert/strict";
import { NodePulls, type Pull } from "../../../../../../provider/run/cluster/images/node-pulls";
import { settle, virtualClock } from "../../../../../../simulator/cluster/clocks";

interface Row {
  readonly title: string;
  /** Each batch as `node image`. They start together, and every pull takes 10 ms. */
  readonly batches: readonly (readonly string[])[];
  readonly limitAt?: (now: number) => number;
  readonly startsBefore?: number;
  readonly failing?: string;
  /** `node image time inFlight`. */
  readonly started: readonly string[];
}

const rows: readonly Row[] = [
  {
    title: "keeps each node within its limit, and passes the number that share it",
    batches: [["a 1", "a 2", "a 3", "a 4", "b 1", "b 2", "c 1"]],
    started: ["a 1 0 3", "a 2 0 3", "a 3 0 3", "a 4 10 1", "b 1 0 2", "b 2 0 2", "c 1 0 1"],
  },
  { title: "pulls an image once", batches: [["a 1", "a 1"]], started: ["a 1 0 1"] },
  {
    title: "follows a limit that falls",
    batches: [["a 1", "a 2", "a 3", "a 4", "a 5"]],
    limitAt: (now) => (now === 0 ? 3 : 1),
    started: ["a 1 0 3", "a 2 0 3", "a 3 0 3", "a 4 10 1", "a 5 20 1"],
  },
  {
    title: "counts the pulls of another batch",
    batches: [
      ["a 1", "a 2"],
      ["a 3", "a 4"],
    ],
    limitAt: () => 2,
    started: ["a 1 0 2", "a 2 0 2", "a 3 10 2", "a 4 10 2"],
  },
  {
    title: "skips the rest once none may start",
    batches: [["a 1", "a 2", "a 3"]],
    limitAt: () => 1,
    startsBefore: 15,
    started: ["a 1 0 1", "a 2 10 1"],
  },
  {
    title: "throws an error only after the other pulls have ended",
    batches: [["a 1", "a 2", "b 1", "b 2"]],
    limitAt: () => 1,
    failing: "a 1",
    started: ["a 1 0 1", "b 1 0 1", "b 2 10 1"],
  },
];

function pullOf(text: string): Pull {
  const [node = "", image = ""] = text.split(" ");
  return { node, address: node, image };
}

describe("NodePulls", () => {
  for (const { title, batches, limitAt = () => 3, startsBefore = Infinity, ...row } of rows)
    it(title, async () => {
      const clock = virtualClock();
      const pulls = new NodePulls();
      const started: string[] = [];
      let running = 0;
      const work = batches.map((batch) =>
        pulls.onEachNode(batch.map(pullOf), {
          limit: () => Promise.resolve(limitAt(clock.now())),
          mayStart: () => clock.now() < startsBefore,
          pull: async ({ node, image }, inFlight) => {
            started.push(`${node} ${image} ${clock.now()} ${inFlight}`);
            running += 1;
            await new Promise<void>((resolve) => void clock.after(10, resolve));
            running -= 1;
            if (`${node} ${image}` === row.failing) throw new Error("lost");
          },
        }),
      );
      const results = await settle(clock, Promise.allSettled(work));
      assert.deepEqual(started.toSorted(), row.started);
      assert.equal(running, 0);
      assert.equal(results[0]?.status, row.failing === undefined ? "fulfilled" : "rejected");
    });
});
