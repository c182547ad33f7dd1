import assert from "node:assert/strict";
import {
  portStateOf,
  movesHealthPort,
} from "../../../../../../provider/run/upgrade/manifests/proxy-health-port";

describe("the health port of kube-proxy", () => {
  for (const [status, body, state] of [
    [200, '{"lastUpdated":"2026-01-01T00:00:00Z"}', "open"],
    [503, '{"lastUpdated":"2026-01-01T00:00:00Z"}', "open"],
    [503, "dial tcp 10.5.0.2:10256: connect: connection refused", "closed"],
    [503, "dial tcp 10.5.0.2:10256: i/o timeout", "unknown"],
    [502, "dial tcp 10.5.0.2:6443: connect: connection refused", "unknown"],
    [403, "pods/proxy is forbidden", "unknown"],
  ] as const)
    it(`is ${state} after ${status} ${body}`, () => {
      assert.equal(portStateOf({ status, body }), state);
    });

  for (const [settings, isMoved] of [
    ["--metrics-bind-address=0.0.0.0:10249", false],
    ["--healthz-bind-address=0.0.0.0:10256", false],
    ["--healthz-bind-address=127.0.0.1:10256", true],
    ["--healthz-port=0", true],
    ["healthzBindAddress: 0.0.0.0:9000", true],
  ] as const)
    it(`is ${isMoved ? "moved" : "not moved"} by ${settings}`, () => {
      assert.equal(movesHealthPort(settings), isMoved);
    });
});
