import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { copyEntriesToNodes } from "../../../../../../provider/run/upgrade/node/node-copies";

describe("copyEntriesToNodes", () => {
  const nodes = Array.from({ length: 104 }, (_, index) => ({
    node: `worker-${index}`,
    isControlPlane: false,
    from: "1.13.0",
    image: `factory.talos.dev/metal-installer/${"0".repeat(64)}:v1.13.4`,
  }));

  for (const [kind, requests, warnings] of [
    ["not-permitted", 100, 1],
    ["other", 100, 1],
    ["unreachable", 200, 0],
  ] as const)
    it(`sends ${requests} requests in two turns, and warns ${warnings} times, if each fails as ${kind}`, async () => {
      const seen = { requests: 0, warnings: 0 };
      const annotateNode = () => {
        seen.requests += 1;
        return Promise.reject(new PortError({ kind, message: "denied" }));
      };
      const run = {
        hopRecord: { current: { nodes } },
        progress: { caches: new Map() },
        ports: { kubernetes: { annotateNode }, reporter: { warn: () => (seen.warnings += 1) } },
      } as unknown as RunState;
      await copyEntriesToNodes(run);
      await copyEntriesToNodes(run);
      assert.deepEqual(seen, { requests, warnings });
    });
});
