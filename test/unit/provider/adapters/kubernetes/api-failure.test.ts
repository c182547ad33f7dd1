import assert from "node:assert/strict";
import { rememberSecrets } from "../../../../../provider/errors/redact";
import {
  isTransient,
  readFailure,
  toPortError,
  unlessAbsent,
} from "../../../../../provider/adapters/kubernetes/api-failure";
import { PortError } from "../../../../../provider/ports";

/** As @kubernetes/client-node throws it (dist/gen/apis/exception.js). */
const httpError = (code: number, body: unknown, headers: Record<string, string> = {}) =>
  Object.assign(new Error(`HTTP-Code: ${String(code)} Headers: secret`), { code, body, headers });

describe("readFailure", () => {
  it("keeps a denial on one line, where CI cannot take a part of it for a command", () => {
    const message = "\u001b[31mblocked\u001b[0m by:\r\n\n::error::freeze\n  kubectl get policies\n";
    const error = httpError(400, { message, details: { causes: [{ message }] } });
    const line = "blocked by: ::error::freeze kubectl get policies";
    const failure = readFailure(error);
    assert.deepEqual([failure.message, failure.causes[0]?.message], [line, line]);
    assert.equal(new PortError({ kind: "other", message }).message, line);
  });

  it("reads Kubernetes' Status, given as text or as an object", () => {
    const status = {
      message: "no",
      details: { causes: [{ reason: "DisruptionBudget", message: "needs 2" }] },
    };
    const expected = {
      code: 429,
      message: "no",
      causes: [{ reason: "DisruptionBudget", message: "needs 2" }],
      retryAfterSeconds: 7,
    };
    const headers = { "retry-after": "7" };
    assert.deepEqual(readFailure(httpError(429, JSON.stringify(status), headers)), expected);
    assert.deepEqual(readFailure(httpError(429, status, headers)), expected);
  });

  it("handles a body that is not a Status", () => {
    assert.equal(
      readFailure(httpError(502, "<html>bad gateway</html>")).message,
      "<html>bad gateway</html>",
    );
    assert.equal(readFailure(httpError(401, undefined)).message, "HTTP status 401");
  });

  it("reports a timeout", () => {
    const timeouts = [
      Object.assign(new Error("The operation was aborted"), { name: "AbortError" }),
      new DOMException("The operation was aborted due to timeout", "TimeoutError"),
    ];
    for (const timeout of timeouts) {
      const { code, message } = readFailure(timeout);
      assert.deepEqual([code, message], [undefined, "request timed out"]);
    }
  });
});

describe("toPortError", () => {
  const table: readonly (readonly [unknown, PortError["kind"]])[] = [
    [httpError(401, undefined), "not-permitted"],
    [httpError(403, undefined), "not-permitted"],
    [httpError(404, undefined), "not-found"],
    [httpError(409, undefined), "conflict"],
    [httpError(429, undefined), "unreachable"],
    [httpError(503, undefined), "unreachable"],
    [httpError(500, undefined), "other"],
    [httpError(422, undefined), "other"],
    [new Error("connect ECONNREFUSED 127.0.0.1:1"), "unreachable"],
    [new Error("self-signed certificate in certificate chain"), "not-permitted"],
  ];
  for (const [error, kind] of table) {
    it(`maps ${readFailure(error).message} to ${kind}`, () => {
      const mapped = toPortError(error, "list nodes");
      assert.equal(mapped.kind, kind);
      assert.ok(mapped.message.startsWith("list nodes: "));
      assert.ok(!mapped.message.includes("secret"));
    });
  }
  it("redacts secrets before truncating", () => {
    rememberSecrets("token: quiet-0123456789");
    for (const [length, wrap] of [
      [290, (text: string) => text],
      [1_990, (message: string) => ({ message })],
    ] as const) {
      const body = wrap(`${"x".repeat(length)} quiet-0123456789`);
      assert.doesNotMatch(toPortError(httpError(401, body), "list nodes").message, /quiet/);
    }
  });

  it("returns a PortError unchanged", () => {
    const own = new PortError({ kind: "conflict", message: "m" });
    assert.equal(toPortError(own, "call"), own);
  });
});

describe("isTransient", () => {
  it("is true for busy and restarting servers and broken connections only", () => {
    for (const code of [429, 500, 502, 503, 504])
      assert.ok(isTransient(httpError(code, "")), String(code));
    for (const code of [400, 401, 403, 404, 409])
      assert.ok(!isTransient(httpError(code, "")), String(code));
    assert.ok(isTransient(new Error("read ECONNRESET")));
    assert.ok(isTransient(new Error("request failed, reason: socket hang up")));
    assert.ok(!isTransient(new Error("connect ECONNREFUSED")));
    assert.ok(!isTransient(Object.assign(new Error("aborted"), { name: "AbortError" })));
  });
});

describe("unlessAbsent", () => {
  it("returns the value, or undefined for not-found", async () => {
    assert.equal(await unlessAbsent(Promise.resolve(1)), 1);
    const absent = new PortError({ kind: "not-found", message: "gone" });
    assert.equal(await unlessAbsent(Promise.reject<number>(absent)), undefined);
  });

  it("rethrows other errors", async () => {
    const failure = new PortError({ kind: "not-permitted", message: "no" });
    await assert.rejects(unlessAbsent(Promise.reject(failure)), failure);
    await assert.rejects(unlessAbsent(Promise.reject(new TypeError("bug"))), TypeError);
  });
});
