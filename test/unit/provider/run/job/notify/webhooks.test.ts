import assert from "node:assert/strict";
import { type Webhook, webhookRequest } from "../../../../../../provider/run/job/notify/webhooks";

const webhook: Webhook = {
  kind: "webhook",
  url: "https://chat.example/hook",
  headers: {},
  body: { message: "{{message}}", reason: "{{reason}}" },
};

describe("webhookRequest", () => {
  for (const [text, expected] of [
    ["denied, @channel and (@here)", "denied, @ channel and (@ here)"],
    ["ask _@alice", "ask _@ alice"],
    ["![x](https://example.org)", "![x] (https://example.org)"],
    ["\u001b[31mred\r", "\\u001b[31mred\\u000d"],
    ["first\nsecond", undefined],
    [`pulumi config set allow '["overrule:coredns@1.13.4"]'`, undefined],
    ["talosctl patch machineconfig -p @multipath.yaml", undefined],
    ["registry.example/app@sha256:abc of admin@example.org", undefined],
  ] as const)
    it(`sends ${JSON.stringify(text)} ${expected === undefined ? "unchanged" : "inert"}`, () => {
      const { body } = webhookRequest(webhook, {
        moment: "refused",
        cluster: "demo",
        summary: text,
        reason: text,
      });
      const sent = expected ?? text;
      assert.deepEqual(body, { message: `demo: ${sent}`, reason: sent });
    });
});
