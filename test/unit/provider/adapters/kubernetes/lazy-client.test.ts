import assert from "node:assert/strict";
import {
  lazyClient,
  readWithRetries,
} from "../../../../../provider/adapters/kubernetes/lazy-client";
import type { Clock } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { type ApiResponse, startApiServer, statusBody } from "./fake-api-server";

describe("lazyClient", () => {
  it("opens one client and retries transient failures", async () => {
    const responses: ApiResponse[] = [
      { status: 503, body: statusBody(503, "starting") },
      { status: 200, body: { items: [], metadata: {} } },
    ];
    const server = await startApiServer(() => responses.shift() ?? "hangUp");
    try {
      const { client, read } = lazyClient(server.kubeconfig, { clock: systemClock });
      assert.equal(await client(), await client());
      const nodes = await read("list nodes", ({ get }) => get("/api/v1/nodes"));
      assert.deepEqual(nodes, { items: [], metadata: {} });
      assert.equal(server.requests.length, 2);
    } finally {
      server.stop();
    }
  });

  it("names the call in its error", async () => {
    const server = await startApiServer(() => ({ status: 403, body: statusBody(403, "no") }));
    try {
      const { read } = lazyClient(server.kubeconfig, { clock: systemClock });
      await assert.rejects(
        read("list nodes", ({ get }) => get("/api/v1/nodes")),
        { kind: "not-permitted", message: "list nodes: no" },
      );
    } finally {
      server.stop();
    }
  });

  it("releases the limiter between attempts", async () => {
    const order: string[] = [];
    const responses: ApiResponse[] = [
      { status: 503, body: statusBody(503, "starting") },
      { status: 200, body: {} },
    ];
    const server = await startApiServer(() => responses.shift() ?? "hangUp");
    try {
      const { read } = lazyClient(server.kubeconfig, {
        clock: {
          ...systemClock,
          sleep: () => {
            order.push("sleep");
            return Promise.resolve();
          },
        },
        limiter: async (request) => {
          order.push("turn");
          return request().finally(() => order.push("over"));
        },
      });
      await read("list nodes", ({ get }) => get("/api/v1/nodes"));
      assert.deepEqual(order, ["turn", "over", "sleep", "turn", "over"]);
    } finally {
      server.stop();
    }
  });

  it("rejects an invalid kubeconfig without quoting it", async () => {
    const { client } = lazyClient("secret: [", { clock: systemClock });
    await assert.rejects(client(), (error: Error) => !error.message.includes("secret"));
  });
});

const httpError = (code: number, headers: Record<string, string> = {}) =>
  Object.assign(new Error("x"), { code, body: `code ${String(code)}`, headers });

function recordingClock(): Clock & { readonly slept: number[] } {
  const slept: number[] = [];
  return {
    slept,
    now: () => 0,
    sleep: (ms) => {
      slept.push(ms);
      return Promise.resolve();
    },
  };
}

function failing(errors: readonly Error[]): () => Promise<string> {
  const left = [...errors];
  return () => {
    const error = left.shift();
    return error === undefined ? Promise.resolve("value") : Promise.reject(error);
  };
}

describe("readWithRetries", () => {
  it("retries transient failures with increasing delays", async () => {
    const clock = recordingClock();
    const read = failing([httpError(503), new Error("read ECONNRESET")]);
    assert.equal(await readWithRetries(clock, "read", read), "value");
    assert.deepEqual(clock.slept, [250, 1_000]);
  });

  it("honors Retry-After up to 5 s", async () => {
    const clock = recordingClock();
    const read = failing([
      httpError(429, { "retry-after": "3" }),
      httpError(429, { "retry-after": "900" }),
    ]);
    await readWithRetries(clock, "read", read);
    assert.deepEqual(clock.slept, [3_000, 5_000]);
  });

  it("gives up after three retries", async () => {
    const clock = recordingClock();
    let reads = 0;
    const read = () => {
      reads += 1;
      return Promise.reject(httpError(503));
    };
    await assert.rejects(readWithRetries(clock, "list nodes", read), {
      kind: "unreachable",
      message: "list nodes: code 503",
    });
    assert.equal(reads, 4);
  });

  it("does not retry permanent failures", async () => {
    const clock = recordingClock();
    await assert.rejects(readWithRetries(clock, "read", failing([httpError(403)])), {
      kind: "not-permitted",
    });
    assert.deepEqual(clock.slept, []);
  });
});
