import assert from "node:assert/strict";
import {
  isPermanentPullFailure,
  pullWithRetries,
} from "../../../../../../provider/run/cluster/images/retry-pull";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { simulate } from "../../../../../simulation/simulate";
import { simulatedStack } from "../../../../../simulation/simulated-stack";
import { buildCommandResult } from "../../../../../support/command-result-builder";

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
  for (const { stderr, failures, attempts, exitCode } of [
    {
      stderr: 'failed to resolve reference "a:1": a:1: not found',
      failures: 3,
      attempts: 4,
      exitCode: 0,
    },
    {
      stderr: 'failed to resolve reference "a:1": a:1: not found',
      failures: 4,
      attempts: 4,
      exitCode: 1,
    },
    { stderr: "401 Unauthorized", failures: 4, attempts: 4, exitCode: 1 },
    { stderr: "502 Bad Gateway", failures: 4, attempts: 5, exitCode: 0 },
  ])
    it(`makes ${attempts} attempts if ${failures} would fail with: ${stderr}`, async () => {
      const { settle, start } = simulate();
      const { clock, talosctl } = start().ports;
      let made = 0;
      const pullImage = () => {
        made += 1;
        return Promise.resolve(buildCommandResult(made > failures ? {} : { exitCode: 1, stderr }));
      };
      const ports = { clock, talosctl: { ...talosctl, pullImage } };
      const pull = { address: "192.0.2.1", image: "r.example/a:1" };
      const result = await settle(pullWithRetries(ports, pull, { deadlineMs: 600_000 }));
      assert.deepEqual([made, result.exitCode], [attempts, exitCode]);
    });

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
