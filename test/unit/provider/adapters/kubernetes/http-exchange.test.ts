import assert from "node:assert/strict";
import { Agent, createServer, type RequestListener } from "node:http";
import { gzipSync } from "node:zlib";
import { exchange, HttpFailure } from "../../../../../provider/adapters/kubernetes/http-exchange";
import { refusingPort } from "../../../../support/refusing-port";

async function exchangeWith(
  listener: RequestListener,
  request: Partial<Parameters<typeof exchange>[0]> = {},
): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  try {
    return await exchange({
      method: "GET",
      url: `http://127.0.0.1:${String(port)}/path`,
      headers: {},
      body: "",
      authentication: { agent: new Agent(), headers: { authorization: "Bearer hunter2" } },
      timeoutMs: 60_000,
      ...request,
    });
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

describe("exchange", () => {
  it("sends headers and body, and returns the response body", async () => {
    const echo: RequestListener = (incoming, response) => {
      const { method, url, headers } = incoming;
      const echoed = { method, url, by: headers.authorization, type: headers["content-type"] };
      incoming.on("data", (chunk: Buffer) => {
        response.end(JSON.stringify({ ...echoed, body: chunk.toString() }));
      });
    };
    const body = await exchangeWith(echo, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: "{}",
    });
    assert.deepEqual(JSON.parse(body), {
      method: "POST",
      url: "/path",
      by: "Bearer hunter2",
      type: "application/json",
      body: "{}",
    });
  });

  it("decompresses a gzip response", async () => {
    const text = "ü".repeat(100_000);
    const packed: RequestListener = (_incoming, response) => {
      response.setHeader("content-encoding", "gzip");
      response.end(gzipSync(text));
    };
    assert.equal(await exchangeWith(packed), text);
  });

  it("rejects an error status without leaking request data", async () => {
    const refuse: RequestListener = (_incoming, response) => {
      response.writeHead(503, { "retry-after": "1" });
      response.end("busy");
    };
    await assert.rejects(exchangeWith(refuse), (error) => {
      assert.ok(error instanceof HttpFailure);
      assert.deepEqual([error.code, error.body], [503, "busy"]);
      assert.doesNotMatch(JSON.stringify(error) + error.message, /hunter2/);
      return true;
    });
  });

  it("times out before or during the response", async () => {
    const begin: RequestListener = (_incoming, response) => {
      response.write("half");
    };
    for (const listener of [begin, () => undefined]) {
      await assert.rejects(exchangeWith(listener, { timeoutMs: 100 }), { name: "TimeoutError" });
    }
  });

  it("reports why a connection failed", async () => {
    const breakOff: RequestListener = (incoming) => incoming.socket.destroy();
    await assert.rejects(exchangeWith(breakOff), /socket hang up|ECONNRESET/);
    const half: RequestListener = (incoming, response) => {
      response.writeHead(200, { "content-length": "10" });
      response.write("half");
      setImmediate(() => incoming.socket.destroy());
    };
    await assert.rejects(exchangeWith(half), /ECONNRESET/);
    const { port, stop } = await refusingPort();
    const refused = exchangeWith(() => undefined, { url: `http://127.0.0.1:${port}/` });
    await assert.rejects(refused, /ECONNREFUSED/).finally(stop);
  });
});
