import assert from "node:assert/strict";
import { PortError, type PortFailure } from "../../../../provider/ports";
import { sendRequest } from "../../../../provider/ports/services";

const request = { method: "GET", url: "http://alerts.monitoring.svc/", deadlineMs: 1 } as const;
const responds = (text: string) => () => Promise.resolve({ status: 200, text });
const fails = (kind: PortFailure["kind"]) => () =>
  Promise.reject(new PortError({ kind, message: kind }));

describe("sendRequest", () => {
  for (const [title, callService, send, expected] of [
    ["prefers the service proxy", responds("proxied"), responds("direct"), "proxied"],
    ["sends other URLs directly", () => Promise.resolve(undefined), responds("direct"), "direct"],
    ["falls back if the proxy is forbidden", fails("not-permitted"), responds("direct"), "direct"],
    ["falls back if there is no such Service", fails("not-found"), responds("direct"), "direct"],
    [
      "reports the refusal if both fail",
      fails("not-permitted"),
      fails("unreachable"),
      "not-permitted",
    ],
    [
      "does not fall back while the Service is down",
      fails("unreachable"),
      responds("direct"),
      "unreachable",
    ],
  ] as const)
    it(title, async () => {
      const kubernetes = { objects: () => Promise.resolve([]), callService };
      const outcome = await sendRequest({ kubernetes, external: { send } }, request).then(
        ({ text }) => text,
        (error: unknown) => (error as PortError).kind,
      );
      assert.equal(outcome, expected);
    });
});
