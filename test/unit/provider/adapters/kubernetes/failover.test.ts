import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { withFailover } from "../../../../../provider/adapters/kubernetes/failover";
import { HttpFailure } from "../../../../../provider/adapters/kubernetes/http-exchange";
import {
  type LazyClient,
  readWithRetries,
} from "../../../../../provider/adapters/kubernetes/lazy-client";

/** An HTTP status that every request gets, or what the server is. */
type State = number | "up" | "down" | "another cluster";

const clock = { now: () => 0, sleep: () => Promise.resolve() };

function failoverBetween(states: Record<"preferred" | "standby", State>) {
  const writes: string[] = [];
  const clientFor = (name: keyof typeof states): LazyClient => {
    const get = (): Promise<string> => {
      const state = states[name];
      if (typeof state === "number") return Promise.reject(new HttpFailure(state, "", {}));
      return state === "down" ? Promise.reject(new Error("ECONNREFUSED")) : Promise.resolve(state);
    };
    const client = {
      get,
      getText: get,
      query: get,
      write: () => (writes.push(name), get()),
      watch: () => Promise.resolve(),
    };
    return {
      client: () => Promise.resolve(client),
      read: (call, send) => readWithRetries(clock, call, () => send(client)),
    };
  };
  const { client } = withFailover({
    preferred: clientFor("preferred"),
    standby: clientFor("standby"),
    clock,
    probe: async ({ read }) => (await read("probe", ({ get }) => get("/"))) === "up",
    onSwitch: () => undefined,
  });
  const write = async (): Promise<void> => {
    const request = {
      method: "PATCH",
      path: "/",
      contentType: "application/json",
      body: {},
    } as const;
    await (await client()).write(request).catch(() => undefined);
    await setImmediate();
  };
  return { write, writes };
}

describe("withFailover", () => {
  const cases: readonly (readonly [State, State, string])[] = [
    ["up", "up", "preferred"],
    ["down", "up", "standby"],
    [502, "up", "standby"],
    [429, "up", "preferred"],
    [401, "up", "preferred"],
    ["down", "down", "preferred"],
    ["down", "another cluster", "preferred"],
  ];
  for (const [preferred, standby, expected] of cases)
    it(`sends a write once, and the next to the ${expected} client: ${preferred}, ${standby}`, async () => {
      const { write, writes } = failoverBetween({ preferred, standby });
      await write();
      await write();
      assert.deepEqual(writes, ["preferred", expected]);
    });

  it("changes back when the standby fails", async () => {
    const states: Parameters<typeof failoverBetween>[0] = { preferred: "down", standby: "up" };
    const { write, writes } = failoverBetween(states);
    await write();
    Object.assign(states, { preferred: "up", standby: "down" });
    await write();
    await write();
    assert.deepEqual(writes, ["preferred", "standby", "preferred"]);
  });
});
