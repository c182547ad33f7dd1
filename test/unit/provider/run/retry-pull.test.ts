import assert from "node:assert/strict";
import { isPermanentPullFailure } from "../../../../provider/run/retry-pull";
import { armFault } from "../../../../simulator/cluster/faults";
import { simulatedStack } from "../../../simulation/simulated-stack";
import { buildCommandResult } from "../../../support/command-result-builder";

describe("isPermanentPullFailure", () => {
  const rows = [
    ['failed to resolve reference "r.example/a:1": r.example/a:1: not found', true],
    ["unexpected status from HEAD request to https://r.example/v2/a: 401 Unauthorized", true],
    ["failed to fetch anonymous token: unexpected status: 403 Forbidden", true],
    ["pull access denied, repository does not exist or may require authorization", true],
    ["unexpected status from HEAD request: 502 Bad Gateway", false],
    ["unexpected status from GET request: 429 Too Many Requests", false],
    ["read: connection reset by peer", false],
    ["rpc error: code = Unavailable desc = connection error", false],
  ] as const;
  for (const [stderr, expected] of rows)
    it(`is ${expected} for: ${stderr}`, () => {
      assert.equal(isPermanentPullFailure(buildCommandResult({ exitCode: 1, stderr })), expected);
    });
});

describe("pullWithRetries", () => {
  const rows = [
    { title: "outlasts a registry's outage of a minute", outageMs: 60_000, code: "done" },
    { title: "gives up if the outage lasts", outageMs: 3_600_000, code: "IMAGE_NOT_PULLED" },
  ];
  for (const { title, outageMs, code } of rows)
    it(`${title}, on Talos 1.14`, async () => {
      const running = { talosVersion: "1.14.7", kubernetesVersion: "1.36.7" };
      const stack = simulatedStack({ controlPlanes: 1, workers: 1, workloads: [], ...running });
      const request = { ...running, allow: ["control-plane-downtime"] };
      await stack.job(request);
      const clear = armFault(stack.sim, { kind: "pull-fails", node: "demo-worker-1" });
      stack.clock.after(outageMs, clear);
      assert.equal((await stack.job({ ...request, talosVersion: "1.14.8" })).code, code);
    });
});
