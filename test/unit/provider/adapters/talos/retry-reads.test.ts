import assert from "node:assert/strict";
import { retryingReads } from "../../../../../provider/adapters/talos/retry-reads";
import { PortError } from "../../../../../provider/ports";

describe("retryingReads", () => {
  type Outcome = "responds" | "is dropped" | "times out" | "is refused";

  /** Each attempt has the next outcome. `attempts` counts them. */
  function open(outcomes: readonly Outcome[]) {
    const state = { now: 0, attempts: 0 };
    const call = (_node: string): Promise<string> => {
      const outcome = outcomes[state.attempts++];
      if (outcome === "times out") state.now += 10_000;
      if (outcome === "responds") return Promise.resolve("response");
      const kind = outcome === "is refused" ? "not-permitted" : "unreachable";
      return Promise.reject(new PortError({ kind, message: "failed" }));
    };
    const clock = { now: () => state.now, sleep: () => Promise.resolve() };
    return { state, port: retryingReads({ version: call, install: call }, clock) };
  }

  const rows = [
    ["version", ["is dropped", "is dropped", "responds"], "response"],
    ["version", ["is dropped", "is dropped", "is dropped"], "failed"],
    ["version", ["times out"], "failed"],
    ["version", ["is refused"], "failed"],
    ["install", ["is dropped"], "failed"],
  ] as const;
  for (const [method, outcomes, expected] of rows)
    it(`ends ${method} with "${expected}" if it ${outcomes.join(", ")}`, async () => {
      const { port, state } = open(outcomes);
      assert.equal(await port[method]("a").catch(({ message }: Error) => message), expected);
      assert.equal(state.attempts, outcomes.length);
    });

  it("makes single attempts on a node that is down, until it responds", async () => {
    const down = ["is dropped", "is dropped", "is dropped", "is dropped"] as const;
    const { port, state } = open([...down, "responds", "is dropped", "responds"]);
    const attempts: number[] = [];
    for (let read = 0; read < 4; read += 1) {
      await port.version("a").catch(() => undefined);
      attempts.push(state.attempts);
    }
    assert.deepEqual(attempts, [3, 4, 5, 7]);
  });
});
